#include <common/process/body_file.hpp>

#include <common/io/descriptor.hpp>

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <unistd.h>

namespace taskwire::tools {

system_failure body_file::write(const std::string& prefix, std::string_view body,
                                std::string_view end) {
    remove();
    std::string path = prefix + "XXXXXX";
    const unique_fd file(::mkostemp(path.data(), O_CLOEXEC));
    if (!file)
        return {errno, "cannot create a file in $TMPDIR, /tmp or /dev/shm"};
    path_ = path;
    const bool is_written = write_all(file.get(), body) && write_all(file.get(), end);
    return is_written ? system_failure{} : system_failure{errno, "write"};
}

void body_file::remove() {
    if (!path_.empty()) {
        ::unlink(path_.c_str());
        path_.clear();
    }
}

} // namespace taskwire::tools
