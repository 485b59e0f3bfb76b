#pragma once

#include <unistd.h>

#include <cstdio>
#include <string>

namespace taskwire::test {

/// Redirects stderr to a file while it lives.
class captured_stderr {
  public:
    captured_stderr() { ::dup2(::fileno(file_), STDERR_FILENO); }
    captured_stderr(const captured_stderr&) = delete;
    captured_stderr& operator=(const captured_stderr&) = delete;
    ~captured_stderr() {
        ::dup2(original_, STDERR_FILENO);
        ::close(original_);
        static_cast<void>(std::fclose(file_));
    }

    std::string text() const {
        std::string bytes(4'096, '\0');
        const auto size = ::pread(::fileno(file_), bytes.data(), bytes.size(), 0);
        return bytes.substr(0, static_cast<std::size_t>(size));
    }

  private:
    std::FILE* file_ = std::tmpfile();
    int original_ = ::dup(STDERR_FILENO);
};

} // namespace taskwire::test
