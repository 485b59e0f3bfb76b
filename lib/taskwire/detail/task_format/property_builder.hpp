#pragma once

#include <taskwire/detail/task_format/postponement.hpp>

#include <taskwire/spec.gen.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace taskwire::detail::task_format {

/// The properties that all tasks of one sender have in common.
struct task_properties {
    std::vector<std::pair<std::string, std::string>> headers;
    std::vector<std::string> cc; // additional routing keys
    std::vector<std::string> bcc;
    std::string type; // here and below: "" = absent
    std::string content_type;
    std::string correlation_id;
    std::string reply_to;
    std::string app_id;
    std::optional<std::uint8_t> priority;
    std::optional<std::chrono::milliseconds> ttl;
    bool transient = false;
    std::optional<std::chrono::milliseconds> call_timeout = {}; // see call_timeout_header
    bool is_line = false;                                       // see line_header
};

/// Builds each task's AMQP properties from the common ones.
/// *Lifetimes*: the result of make() refers to this object and to `id`.
class property_builder {
  public:
    explicit property_builder(const task_properties& common);

    /// `file` is "" if the task does not come from one. Units: seconds since 1970.
    const spec::basic::properties& make(std::string_view id, std::uint64_t now_s,
                                        std::string_view file, const postponement& until = {});

    /// Overrides the last result of make() with a task's own properties and headers, except for
    /// the id. The result also refers to `own`.
    const spec::basic::properties& overlay(const spec::basic::properties& own);

    /// Names the largest common header, to explain why the headers do not fit into a frame.
    /// Returns "" if there are none.
    std::string describe_largest_header() const;

  private:
    task_properties common_;
    table headers_;
    table own_headers_; // of one task
    spec::basic::properties result_;
    std::vector<std::string_view> own_names_; // for overlay(), which reuses its memory
    table overlaid_headers_;
    spec::basic::properties overlaid_;
};

} // namespace taskwire::detail::task_format
