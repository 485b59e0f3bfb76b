#include <input/input_reader.hpp>

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

#include "target.hpp"

namespace {

using namespace taskwire;
using tools::input_format;

struct reading {
    std::vector<std::string> bodies;
    std::string notes; // line numbers, warnings and faults
    std::string saved; // the records without a fault, as --rejects would have them

    friend bool operator==(const reading&, const reading&) = default;
};

reading read_all(const tools::input_options& options, std::string_view stream,
                 std::size_t piece_size) {
    tools::input_reader reader(options);
    reading result;
    std::string warnings;
    for (bool is_last = false; !is_last;) {
        const std::string piece(stream.substr(0, piece_size)); // so that ASan sees a stale view
        stream.remove_prefix(piece.size());
        is_last = piece.empty();
        const tools::record_batch& batch = reader.read(piece, tools::more_after(piece.size()));
        for (const tools::record& each : batch.records) {
            result.notes += std::to_string(each.line) + each.fault + "\n";
            if (each.fault.empty()) {
                result.bodies.emplace_back(each.body);
                result.saved += each.framed;
            }
        }
        for (const std::string& each : batch.warnings)
            warnings += each;
        if (batch.fault) {
            result.notes += batch.fault->problem;
            break;
        }
    }
    result.notes += warnings;
    return result;
}

tools::input_options options_from(unsigned bits) {
    const auto has = [bits](unsigned bit) { return ((bits >> bit) & 1U) != 0; };
    tools::input_options options{.format = has(0) ? input_format::json_records : input_format::csv};
    options.csv.allows_ragged_rows = has(1);
    options.csv.lacks_header = has(2) && has(3);
    options.records.keep_empty = has(4);
    if (has(2) && !has(3))
        options.csv.header_line = 2;
    if (has(5))
        options.csv.separator = ',';
    if (has(6))
        options.csv.columns = {"a", "3"};
    if (has(7))
        options.encoding = tools::text_encoding::windows_1252;
    return options;
}

/// The first byte chooses the options, the second is the size of the pieces, the rest is a file.
void run(fuzz::input in) {
    const std::string_view bytes = in.rest();
    if (bytes.size() < 3)
        return;
    const tools::input_options options = options_from(static_cast<unsigned char>(bytes[0]));
    const std::string_view stream = bytes.substr(2);
    const reading whole = read_all(options, stream, stream.size());
    const std::size_t piece_size =
        1 + (stream.size() / 16) + (static_cast<unsigned char>(bytes[1]) % 32U);
    fuzz::hold(read_all(options, stream, piece_size) == whole, "the cuts change nothing");
    if (options.format == input_format::csv) {
        for (const std::string& each : whole.bodies)
            fuzz::hold(each.starts_with('{') && nlohmann::json::accept(each),
                       "a row is a JSON object");
        return;
    }
    const tools::input_options utf8{.format = input_format::json_records};
    fuzz::hold(read_all(utf8, whole.saved, whole.saved.size()).bodies == whole.bodies,
               "saved records give the same tasks");
}

} // namespace

// Each row repeats the names of the header, so the tasks can be far larger than the file.
const fuzz::target fuzz::fuzzed{run, 1'048'576, 4'096};
