#include <taskwire/observer.hpp>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/printable.hpp>

namespace taskwire {

void observed_publish::add_header(std::string_view name, const table_value& value) {
    if (!headers().contains(name))
        set_header(name, value);
}

/// It works on a copy, because `name` may be a view into the present headers.
void observed_publish::set_header(std::string_view name, const table_value& value) {
    table updated{headers()};
    updated.erase(name).append(name, value);
    if (!changed_)
        changed_ = std::make_unique<spec::basic::properties>(properties_);
    changed_->headers = updated;
}

void detail::end_abandoned(publish_observation& unfinished) noexcept {
    const cancellation_deferred uninterrupted;
    unfinished.end({publish_outcome::kind::unknown, make_error_code(std::errc::operation_canceled),
                    "abandoned before its outcome"});
}

void detail::end_abandoned(handler_observation& unfinished) noexcept {
    const cancellation_deferred uninterrupted;
    unfinished.end(to_exception(
        failure_with(make_error_code(std::errc::operation_canceled), "the handler was abandoned")));
}

void detail::report_observer_exception() {
    const auto thrown = std::current_exception();
    if (!thrown)
        throw;
    print_to_stderr("the observer has thrown: " + printable(what_of(thrown)));
}

} // namespace taskwire
