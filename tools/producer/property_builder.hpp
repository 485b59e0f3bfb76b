#pragma once

#include <producer/postponement.hpp>

#include <taskwire/spec.gen.hpp>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace taskwire::tools::producer {

/// A builder that makes each task's AMQP properties from the common ones.
/// *Lifetimes*: the result of make() refers to this object and to `id`.
class property_builder {
  public:
    explicit property_builder(const task_properties& common);

    /// `file` is "" if the task does not come from one. Units: seconds since 1970.
    const spec::basic::properties& make(std::string_view id, std::uint64_t now_s,
                                        std::string_view file, const postponement& until = {});

    /// Lays a task's own properties and headers over the last result of make(), but for the id.
    /// The result refers to them, too.
    const spec::basic::properties& overlay(const spec::basic::properties& own);

    /// Which header of all tasks is the largest, for when they do not fit into a frame; "" if
    /// there are none.
    std::string describe_largest_header() const;

  private:
    task_properties common_;
    std::string expiration_;
    table headers_;
    table own_headers_; // of one task
    spec::basic::properties result_;
    std::vector<std::string_view> own_names_; // for overlay(), which reuses its memory
    table overlaid_headers_;
    spec::basic::properties overlaid_;
};

} // namespace taskwire::tools::producer
