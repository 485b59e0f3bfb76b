#pragma once

#include <doctest/doctest.h>

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

namespace taskwire::tools::test {

/// A folder that is deleted with its content.
class temporary_folder {
  public:
    temporary_folder() { REQUIRE(::mkdtemp(path_.data()) != nullptr); }
    temporary_folder(const temporary_folder&) = delete;
    temporary_folder& operator=(const temporary_folder&) = delete;
    ~temporary_folder() {
        for (const std::string& file : files_)
            ::unlink(file.c_str());
        ::rmdir(path_.c_str());
    }
    std::string file(const std::string& name, const std::string& content, mode_t mode) {
        const std::string path = path_ + "/" + name;
        std::ofstream(path) << content;
        REQUIRE(::chmod(path.c_str(), mode) == 0);
        files_.push_back(path);
        return path;
    }
    const std::string& path() const { return path_; }

  private:
    std::string path_ = "/tmp/taskwire-child-test-XXXXXX";
    std::vector<std::string> files_;
};

} // namespace taskwire::tools::test
