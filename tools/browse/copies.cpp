#include <browse/copies.hpp>

#include <task_format/headers.hpp>

#include <taskwire/wire.hpp>

#include <cstddef>
#include <utility>

namespace taskwire::tools::browse {

namespace {

/// Properties of up to this size fit a frame of 8 KiB, the smallest that a client can ask for.
constexpr std::size_t small_properties_size_max = 8'000;

} // namespace

/// A copy that may be too large is sent alone, so that its second attempt keeps its place.
asio::awaitable<void> publish_copy(carrier& by, std::string_view queue, message_copy& copy,
                                   std::string_view body,
                                   std::function<void(const publish_outcome&)> done) {
    co_await by.ready();
    if (wire::measure(copy.properties()).size <= small_properties_size_max) {
        by.publish(queue, copy.properties(), body, std::move(done));
        co_return;
    }
    co_await by.drain();
    auto outcome = co_await by.publish(queue, copy, body);
    if (outcome.code() == errc::header_exceeds_frame_max) {
        copy.headers().erase(seen_by_header);
        auto again = co_await by.publish(queue, copy, body);
        outcome = std::move(again);
    }
    done(outcome);
}

} // namespace taskwire::tools::browse
