#pragma once

#include <taskwire/message.hpp>

#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::failed {

/// What the failed queue tells about a task, without its whole body: in the `task-*` headers of a
/// worker, or in the `x-death` of a broker that gave it up.
struct failed_task {
    /// The message id. A task without one is named by the SHA-256 of its body.
    std::string id = {};
    bool is_named_by_hash = false;
    std::string error = {};                     // one line; "" if nobody says why
    std::uint64_t failed_at_s = 0;              // since 1970; 0: unknown
    std::optional<std::uint64_t> attempts = {}; // absent: no worker has noted any
    std::optional<int> exit_status = {};        // as in a shell
    std::uint64_t body_size = 0;
    std::string body_start = {}; // printable, in one line; body_start_size_max bytes at most
};

inline constexpr std::size_t body_start_size_max = 32;

failed_task describe(const delivery& task);

/// One object for `ls --json`.
nlohmann::ordered_json to_json(const failed_task& task);

/// The same with all properties and headers, the end of stderr among them.
nlohmann::ordered_json details_of(const delivery& task);

} // namespace taskwire::tools::failed
