#include <common/input/input_reader.hpp>

#include <nlohmann/json.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "target.hpp"

namespace {

using namespace taskwire;
using tools::input_format;

struct reading {
    std::vector<std::string> bodies;
    std::string notes;             // line numbers, warnings and faults
    std::string saved;             // the records without a fault, as --rejects would have them
    bool has_short_sample = false; // a pause in the input has cut the sample short

    friend bool operator==(const reading&, const reading&) = default;
};

reading read_all(const tools::input_options& options, std::string_view stream,
                 std::size_t piece_size, bool pauses = false) {
    tools::input_reader reader(options);
    reading result;
    std::string warnings;
    std::set<std::pair<std::uint64_t, std::uint64_t>> ids;
    bool is_in_record = false;
    std::string unparsed;
    bool is_pause = true;
    for (bool is_last = false; !is_last;) {
        is_pause = pauses && !is_pause;
        const std::string piece(
            stream.substr(0, is_pause ? 0 : piece_size)); // ASan sees a stale view
        stream.remove_prefix(piece.size());
        is_last = piece.empty() && !is_pause;
        const tools::record_batch& batch = reader.read(
            piece, is_pause ? tools::more_input::paused : tools::more_after(piece.size()));
        if (is_pause && (batch.fault || batch.unparsed != unparsed))
            result.has_short_sample = true;
        if (!batch.unparsed.empty() && batch.preamble.empty() && batch.records.empty())
            fuzz::hold(batch.unparsed.starts_with(unparsed), "a sample only grows");
        unparsed = batch.unparsed;
        for (const tools::record& each : batch.records) {
            fuzz::hold(each.begins != std::exchange(is_in_record, !each.ends),
                       "pieces are in order");
            if (!each.begins)
                continue;
            fuzz::hold(ids.emplace(each.line, each.number_in_line).second, "ids differ");
            result.notes += std::to_string(each.line) + each.fault + "\n";
            if (each.fault.empty() && !each.too_large) {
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
    if (has(13)) {
        options.records.size_max = 24;
        options.size_margin = 0;
    }
    if (has(14)) {
        options.csv.quoting = has(15) ? tools::csv_quoting::on : tools::csv_quoting::off;
        options.records_at = tools::parse_json_path(has(15) ? ".a[1].b" : ".a").value();
    }
    return options;
}

/// If nlohmann::json finds an array at `.a`, its elements must equal the records.
void compare_with_parser(std::string_view stream, const std::vector<std::string>& bodies) {
    int key_count = 0;
    bool is_deep = false; // comparing a deep document would need much stack
    const auto watch = [&](int depth, nlohmann::json::parse_event_t event,
                           const nlohmann::json& value) {
        key_count +=
            depth == 1 && event == nlohmann::json::parse_event_t::key && value == "a" ? 1 : 0;
        is_deep = is_deep || depth > 20;
        return true;
    };
    const auto document = nlohmann::json::parse(stream, watch, false);
    if (is_deep || key_count != 1 || !document.is_object() || !document.at("a").is_array())
        return;
    const nlohmann::json& expected = document.at("a");
    fuzz::hold(expected.size() == bodies.size(), "each element is a record");
    for (std::size_t index = 0; index < bodies.size(); ++index)
        fuzz::hold(expected[index] == (expected[index].is_string()
                                           ? nlohmann::json(bodies[index])
                                           : nlohmann::json::parse(bodies[index])),
                   "a record is its element");
}

/// The first two bytes choose the options and the size of the pieces; the rest is a file.
void run(fuzz::input in) {
    const std::string_view bytes = in.rest();
    if (bytes.size() < 3)
        return;
    const tools::input_options options = options_from(
        static_cast<unsigned char>(bytes[0]) + (256U * static_cast<unsigned char>(bytes[1])));
    const std::string_view stream = bytes.substr(2);
    const reading whole = read_all(options, stream, stream.size());
    const std::size_t piece_size =
        1 + (stream.size() / 16) + (static_cast<unsigned char>(bytes[1]) % 32U);
    fuzz::hold(read_all(options, stream, piece_size) == whole, "the cuts change nothing");
    const reading paused = read_all(options, stream, piece_size, true);
    fuzz::hold(paused.has_short_sample || paused == whole, "a pause can only end the sample");
    if (options.format == input_format::csv) {
        for (const reading* const result : {&whole, &paused})
            for (const std::string& each : result->bodies)
                fuzz::hold(each.starts_with('{') && nlohmann::json::accept(each),
                           "a row is a JSON object");
        return;
    }
    if (options.records_at && options.records_at->size() == 1 && options.size_margin > 0 &&
        options.encoding == tools::text_encoding::utf8 &&
        stream.find('\0') == std::string_view::npos)
        compare_with_parser(stream, whole.bodies);
    const tools::input_options utf8{.format = input_format::json_records,
                                    .records_at = options.records_at};
    fuzz::hold(read_all(utf8, whole.saved, whole.saved.size()).bodies == whole.bodies,
               "saved records give the same tasks");
}

} // namespace

// Each row repeats the names of the header, so the tasks can be far larger than the file.
const fuzz::target fuzz::fuzzed{run, 1'048'576, 4'096};
