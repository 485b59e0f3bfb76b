#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <taskwire/proto/publish_window.hpp>

namespace taskwire::test {

inline constexpr time_point start{std::chrono::hours{1}};

/// A window with an owner that sends the messages it allows, on one channel after another.
struct publishing {
    explicit publishing(const publisher_options& options = {}) : window(options) { open(); }

    void open() {
        sequence = 0;
        window.on_opened(now);
        send_waiting();
    }
    void lose(const proto::close_reason& why = {errc::connection_lost, {}, false, {}}) {
        window.on_lost(why, true, now);
    }
    void lose_channel(const proto::close_reason& why) { window.on_lost(why, false, now); }

    void publish(std::string name, std::size_t size = 1, bool immediate = false) {
        proto::ticket which{};
        if (is_open && window.admits(size)) {
            which = window.add_sent({size, immediate}, ++sequence, now);
            on_wire.push_back(name);
        } else if (window.may_wait(size)) {
            which = window.add({size, immediate}, now);
        } else {
            return outcomes.push_back(name + " does not fit");
        }
        if (which >= names.size())
            names.resize(which + 1);
        names[which] = std::move(name);
    }
    void send_waiting() {
        while (const auto next = window.next_to_send()) {
            window.sent(*next, ++sequence);
            on_wire.push_back(names[*next]);
        }
    }
    void settle(std::uint64_t first, std::uint64_t last, bool nacked = false) {
        window.on_settled(first, last, nacked);
        note_ended();
    }
    void cancel(std::string_view name) {
        for (proto::ticket which = 0; which < names.size(); ++which)
            if (names[which] == name)
                return window.cancel(which);
        FAIL("no such message");
    }

    void note_ended() {
        while (const auto each = window.poll())
            outcomes.push_back(names[each->which] + " " + to_string(each->what));
    }
    /// The outcomes since the last call.
    std::vector<std::string> ended() {
        note_ended();
        return std::exchange(outcomes, {});
    }
    /// The messages sent since the last call.
    std::vector<std::string> sent() {
        if (is_open)
            send_waiting();
        return std::exchange(on_wire, {});
    }

    proto::publish_window window;
    time_point now = start;
    bool is_open = true;
    std::uint64_t sequence = 0;
    std::vector<std::string> names; ///< by ticket
    std::vector<std::string> on_wire;
    std::vector<std::string> outcomes;
};

using words = std::vector<std::string>;

inline publisher_options again() {
    publisher_options options;
    options.on_loss = on_loss::publish_again;
    return options;
}

/// The broker closes because of a publish.
inline proto::close_reason blamed(reply_code code, std::string text) {
    return {code, std::move(text), true, spec::basic::publish::id};
}

inline proto::close_reason too_large(std::size_t limit) {
    return blamed(reply_code::precondition_failed,
                  "PRECONDITION_FAILED - message size " + std::to_string(limit + 1) +
                      " is larger than configured max size " + std::to_string(limit));
}

} // namespace taskwire::test
