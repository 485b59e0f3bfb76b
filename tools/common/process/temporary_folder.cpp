#include <common/process/temporary_folder.hpp>

#include <cstdlib>
#include <unistd.h>

namespace taskwire::tools {

std::string temporary_folder() {
    const char* const chosen = std::getenv("TMPDIR");
    std::string first = chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
    for (const std::string& folder : {first, std::string("/tmp"), std::string("/dev/shm")})
        if (::access(folder.c_str(), W_OK | X_OK) == 0)
            return folder;
    return first;
}

} // namespace taskwire::tools
