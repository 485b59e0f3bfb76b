#pragma once

#include <common/process/spawn.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools {

/// A task's body or metadata under a name that its command and all that this starts can open,
/// whatever becomes of its descriptors. Only our own user can read it. It is deleted with the
/// object.
class body_file {
  public:
    body_file() = default;
    body_file(const body_file&) = delete;
    body_file& operator=(const body_file&) = delete;
    ~body_file() { remove(); }

    /// Writes a new file, whose path begins with `prefix`: `body`, then `end`.
    system_failure write(const std::string& prefix, std::string_view body,
                         std::string_view end = {});

    const std::string& path() const { return path_; }

  private:
    void remove();

    std::string path_;
};

} // namespace taskwire::tools
