#include <common/console/journal.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <format>

namespace taskwire::tools {

bool is_journal(int descriptor) {
    const char* const stream = std::getenv("JOURNAL_STREAM");
    struct stat file{};
    return stream != nullptr && ::fstat(descriptor, &file) == 0 &&
           stream == std::format("{}:{}", file.st_dev, file.st_ino);
}

std::string with_journal_priority(std::string_view level, std::string lines) {
    static const bool is_for_journal = is_journal(STDERR_FILENO);
    if (!is_for_journal || (level != "error" && level != "warning"))
        return lines;
    std::string result;
    for (const char each : lines) {
        if (result.empty() || result.ends_with('\n'))
            result += level == "error" ? "<3>" : "<4>";
        result += each;
    }
    return result;
}

} // namespace taskwire::tools
