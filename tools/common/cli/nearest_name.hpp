#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// The one of `names` that was probably meant by `typed`: two letters are wrong at most, or the end
/// is missing. "" if none is near, or several are.
std::string nearest_name(std::string_view typed, const std::vector<std::string>& names);

/// True if a command line may be printed with `name` in place of `typed`: that is a synonym, has
/// one wrong letter in four or more, or lacks only the end of the last word.
bool is_surely_meant(std::string_view typed, std::string_view name);

} // namespace taskwire::tools
