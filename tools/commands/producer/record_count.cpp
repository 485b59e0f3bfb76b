#include <commands/producer/record_count.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr off_t countable_size = off_t{256} << 20U;
constexpr off_t parsable_size = off_t{16} << 20U;
constexpr std::size_t block_size = std::size_t{64} * 1024;

} // namespace

std::optional<std::uint64_t> count_records(int descriptor, const input_options& options) {
    struct stat status{};
    if (::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode))
        return std::nullopt;
    off_t at = ::lseek(descriptor, 0, SEEK_CUR);
    if (at < 0 || status.st_size - at > (options.is_structured() ? parsable_size : countable_size))
        return std::nullopt;
    input_reader reader(options);
    std::vector<char> chunk(block_size);
    std::uint64_t count = 0;
    while (true) {
        const ssize_t got = ::pread(descriptor, chunk.data(), chunk.size(), at);
        if (got < 0)
            return std::nullopt;
        const std::string_view bytes(chunk.data(), static_cast<std::size_t>(got));
        const record_batch& batch = reader.read(bytes, more_after(bytes.size()));
        if (!batch.records.empty())
            count = batch.records.back().number;
        if (got == 0 || batch.fault)
            return count;
        at += got;
    }
}

} // namespace taskwire::tools::producer
