#pragma once

#include <common/input/json_object.hpp>
#include <common/task_format/format.hpp>

#include <taskwire/spec.gen.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A reader for the tasks of --jsonl; docs/json-lines.md has the fields. It does no I/O.
/// *Lifetimes*: body() and settings() refer to the line and the reader, until the next line.
class json_task_reader {
  public:
    /// `frame_max` is the connection's option: bytes, or 0 if the broker decides.
    explicit json_task_reader(task_defaults defaults, std::uint32_t frame_max = 0);

    /// Parses a line. Returns nothing if it is a valid task, and otherwise what is wrong.
    std::optional<line_fault> read(std::string_view line);

    std::string_view body() const { return body_; }
    const task_overrides& settings() const { return own_; }

  private:
    std::optional<line_fault> read_line(std::string_view line);
    // On an error, each returns what is wrong.
    std::expected<void, std::string> restore_originals(const json_member& delivery);
    std::expected<void, std::string> restore_original(json_member& member,
                                                      const json_member& original);
    std::expected<void, std::string> read_member(json_member& member);
    std::expected<void, std::string> read_body(const json_member& member);
    std::expected<void, std::string> read_headers(const json_member& member);
    std::expected<void, std::string> read_expiration(json_member& member);
    std::expected<void, std::string> read_start(const json_member& member);
    std::expected<void, std::string> read_routing_key(const json_member& member);
    std::optional<line_fault> check_whole() const;

    task_defaults defaults_;
    std::size_t frame_max_;
    json_object object_;
    json_object delivery_; // the member of that name
    std::string decoded_;  // from base64
    std::string_view body_;
    bool has_body_ = false;
    std::size_t timed_at_ = 0; // the position in the line of the last TTL or delay field
    task_overrides own_;
};

} // namespace taskwire::tools
