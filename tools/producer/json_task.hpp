#pragma once

#include <producer/json_object.hpp>
#include <producer/postponement.hpp>

#include <taskwire/spec.gen.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::producer {

/// What a task has of its own. For all that is absent here, the options hold.
struct own_settings {
    spec::basic::properties properties;
    std::optional<std::string_view> routing_key;
    task_start start;
    bool has_any = false;
};

/// A reader for the tasks of --jsonl; docs/json-lines.md has the fields. It does no I/O.
/// *Lifetimes*: the options are borrowed. body() and settings() refer to the line and the reader,
/// until the next line.
class json_task_reader {
  public:
    explicit json_task_reader(const producer_options& options) : options_(options) {}

    /// Nothing if the line is a task.
    std::optional<line_fault> read(std::string_view line);

    std::string_view body() const { return body_; }
    const own_settings& settings() const { return own_; }

  private:
    // Each returns what is wrong, "" if nothing is.
    std::string read_member(json_member& member);
    std::string read_body(const json_member& member);
    std::string read_headers(const json_member& member);
    std::string read_expiration(json_member& member);
    std::string read_start(const json_member& member);
    std::string read_routing_key(const json_member& member);
    std::optional<line_fault> check_whole() const;

    const producer_options& options_;
    json_object object_;
    std::string decoded_; // from base64
    std::string_view body_;
    bool has_body_ = false;
    std::size_t timed_at_ = 0; // the place of the last field with a time
    own_settings own_;
};

} // namespace taskwire::tools::producer
