#pragma once

#include <string>
#include <string_view>

/// Keeps the passwords of the program's own URLs out of its messages, even if a URL was given to
/// the wrong option. The passwords are remembered for the whole process.
/// *Thread safety*: any thread.
namespace taskwire::tools {

/// Remembers the password of each URL in `text`, which is an argument, a variable or a file of
/// settings. The URLs need not be valid.
void remember_passwords(std::string_view text);

/// Replaces each remembered password with ***, also if the message has cut or escaped it. Only a
/// password that follows its `USER:` or `password=` is replaced: masking the word "guest"
/// everywhere would reveal that it is the password. The password of any well-formed URL is
/// replaced too.
std::string mask_passwords(std::string_view message);

} // namespace taskwire::tools
