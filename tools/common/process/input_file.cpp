#include <common/process/input_file.hpp>

#include <common/io/descriptor.hpp>
#include <common/process/body_file.hpp>
#include <common/process/temporary_folder.hpp>

#include <sys/mman.h>

#include <cerrno>
#include <fcntl.h>

namespace taskwire::tools {

namespace {

unique_fd make_sealed_memfd(const char* name, std::string_view content, std::string_view end) {
    unique_fd file(::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (!file || !write_all(file.get(), content) || !write_all(file.get(), end))
        return {};
    constexpr int seals = F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL;
    if (::lseek(file.get(), 0, SEEK_SET) != 0 || ::fcntl(file.get(), F_ADD_SEALS, seals) != 0)
        return {};
    return file;
}

} // namespace

unique_fd make_input_file(const char* name, std::string_view content, std::string_view end) {
    unique_fd file = make_sealed_memfd(name, content, end);
    const int refusal = errno;
    if (!file && (refusal == EPERM || refusal == ENOSYS)) {
        body_file named;
        if (!named.write(temporary_folder() + "/taskwire-", content, end))
            file.reset(::open(named.path().c_str(), O_RDONLY | O_CLOEXEC));
        errno = refusal;
    }
    return file;
}

} // namespace taskwire::tools
