#pragma once

#include <common/cli/exit_code.hpp>

#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools {

/// An argument and what was probably meant by it.
struct correction {
    std::string wrong;
    std::vector<std::string> right; // none: nobody knows
};

/// What is wrong with the command line, the environment or the configuration file, in one clause.
/// Passwords are never in its text.
class usage_error : public std::runtime_error {
  public:
    explicit usage_error(const std::string& text, exit_code code = exit_code::usage)
        : std::runtime_error(text), code_(code) {}
    usage_error(const std::string& text, correction meant) : usage_error(text) {
        meant_ = std::move(meant);
    }

    exit_code code() const { return code_; }
    const correction& meant() const { return meant_; }

  private:
    exit_code code_;
    correction meant_;
};

} // namespace taskwire::tools
