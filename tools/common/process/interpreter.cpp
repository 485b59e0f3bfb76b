#include <common/process/interpreter.hpp>

#include <elf.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <string_view>

namespace taskwire::tools {

namespace {

constexpr std::string_view blanks = " \t";

std::string first_word(std::string_view line) {
    line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
    return std::string(line.substr(0, line.find_first_of(blanks)));
}

/// Copies a structure out of a file's beginning; zeros if it is not in there.
template <typename Structure>
Structure structure_at(std::string_view file, std::size_t position) {
    Structure result{};
    if (position < file.size() && file.size() - position >= sizeof result)
        std::memcpy(&result, file.data() + position, sizeof result);
    return result;
}

template <typename Header, typename Segment>
std::string loader_of(std::string_view file) {
    const auto header = structure_at<Header>(file, 0);
    for (std::size_t number = 0; number < header.e_phnum; ++number) {
        const auto segment = structure_at<Segment>(file, header.e_phoff + number * sizeof(Segment));
        if (segment.p_type == PT_INTERP && segment.p_offset < file.size()) {
            file.remove_prefix(segment.p_offset);
            return std::string(file.substr(0, file.find('\0')));
        }
    }
    return {};
}

} // namespace

std::string interpreter_of(const std::string& path) {
    std::string begin(4096, '\0');
    std::ifstream file(path, std::ios::binary);
    file.read(begin.data(), static_cast<std::streamsize>(begin.size()));
    begin.resize(static_cast<std::size_t>(file.gcount()));
    if (begin.starts_with("#!"))
        return first_word(std::string_view(begin).substr(2, begin.find('\n') - 2));
    if (!begin.starts_with(ELFMAG))
        return {};
    return begin[EI_CLASS] == ELFCLASS32 ? loader_of<Elf32_Ehdr, Elf32_Phdr>(begin)
                                         : loader_of<Elf64_Ehdr, Elf64_Phdr>(begin);
}

} // namespace taskwire::tools
