#include <common/console/password_mask.hpp>

#include <algorithm>
#include <cctype>
#include <map>
#include <mutex>
#include <set>

#include <taskwire/detail/task_format/url_passwords.hpp>

namespace taskwire::tools {

namespace {

constexpr std::string_view scheme_end = "://";

std::mutex passwords_mutex;
/// The key is the text that precedes these passwords in their URLs.
std::map<std::string, std::set<std::string>> passwords_by_prefix;

/// `url` starts after its "://". A password may contain any character, because users forget to
/// escape them.
void remember_login_password(std::string_view url, bool is_http) {
    const std::string_view login = url.substr(0, url.rfind('@'));
    const std::size_t colon = login.find_first_of(":/[");
    if (login.size() == url.size() || colon == std::string_view::npos || login[colon] != ':')
        return;
    const std::string_view password = login.substr(colon + 1);
    if (password.starts_with("5672/") || password.starts_with("5671/"))
        return; // AMQP's own ports, after which parse_uri() accepts an '@' in the vhost
    const std::size_t digit_count = password.find_first_not_of("0123456789");
    if (is_http && digit_count > 0 && digit_count < password.size() &&
        password.substr(digit_count) == "/")
        return; // a port, as in http://host:80/@name
    passwords_by_prefix[std::string(colon == 0 ? "//:" : login.substr(0, colon + 1))].emplace(
        password);
}

/// The parameter `password` is the passphrase of a private key.
void remember_key_passphrase(std::string_view url) {
    const std::string prefix = "password=";
    if (const std::size_t position = url.find(prefix); position != std::string_view::npos) {
        url.remove_prefix(position + prefix.size());
        passwords_by_prefix[prefix].emplace(url.substr(0, url.find('&')));
    }
}

/// The number of bytes at the start of `text` that show the password, or its first part.
std::size_t shown_password_size(std::string_view text, std::string_view password) {
    std::size_t size = 0;
    for (std::size_t position = 0; position < text.size() && !password.empty(); ++position) {
        if (text[position] == password.front()) {
            password.remove_prefix(1);
            size = position + 1;
        } else if (text[position] != '\\' && text[position] != '\'') { // quoting adds these
            break;
        }
    }
    const bool is_another_word = !password.empty() && size < text.size() &&
                                 std::isalnum(static_cast<unsigned char>(text[size])) != 0;
    return is_another_word ? 0 : size;
}

} // namespace

void remember_passwords(std::string_view text) {
    const std::scoped_lock lock(passwords_mutex);
    for (std::size_t position = text.find(scheme_end); position != std::string_view::npos;) {
        const std::string_view before = text.substr(0, position);
        text.remove_prefix(position + scheme_end.size());
        position = text.find(scheme_end);
        std::string_view url = text.substr(0, position);
        url = url.substr(0, url.find_first_of("\r\n"));
        remember_login_password(url, before.ends_with("http") || before.ends_with("https"));
        remember_key_passphrase(url);
    }
}

std::string mask_passwords(std::string_view message) {
    std::string text(message);
    const std::scoped_lock lock(passwords_mutex);
    for (const auto& [prefix, passwords] : passwords_by_prefix) {
        for (std::size_t position = text.find(prefix); position != std::string::npos;
             position = text.find(prefix, position)) {
            position += prefix.size();
            std::size_t size = 0;
            for (const std::string& each : passwords)
                size = std::max(size,
                                shown_password_size(std::string_view(text).substr(position), each));
            if (size > 0)
                text.replace(position, size, "***");
        }
    }
    return detail::mask_url_passwords(std::move(text));
}

} // namespace taskwire::tools
