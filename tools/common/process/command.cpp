#include <common/process/command.hpp>

#include <cerrno>
#include <string_view>

namespace taskwire::tools {

bool is_program_missing(int error) {
    return error == ENOENT || error == ENOTDIR || error == EACCES || error == EPERM ||
           error == ENOEXEC || error == ELOOP || error == ENAMETOOLONG || error == ELIBBAD;
}

bool is_lasting(int error) {
    return error == EPERM || error == EACCES || error == ENOSYS || error == EROFS ||
           error == ENOENT || error == ENOTDIR;
}

std::vector<std::string> paths_of(const std::vector<std::string>& argv,
                                  const std::vector<std::string>& environment) {
    const std::string program = argv.empty() ? std::string() : argv.front();
    if (program.empty() || program.contains('/'))
        return {program};
    constexpr std::string_view prefix = "PATH=";
    std::string_view search = "/usr/local/bin:/usr/bin:/bin";
    for (const std::string& variable : environment) {
        if (variable.starts_with(prefix)) {
            search = std::string_view(variable).substr(prefix.size());
            break;
        }
    }
    std::vector<std::string> paths;
    while (true) {
        const std::size_t colon = search.find(':');
        const std::string_view folder = search.substr(0, colon);
        // An empty entry means the current folder.
        paths.push_back(folder.empty() ? program : std::string(folder) + "/" + program);
        if (colon == std::string_view::npos)
            return paths;
        search.remove_prefix(colon + 1);
    }
}

} // namespace taskwire::tools
