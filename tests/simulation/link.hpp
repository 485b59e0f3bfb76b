#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <simulation/scenario.hpp>
#include <taskwire/proto/ring.hpp>

namespace taskwire::simulation {

/// One direction of a TCP connection: bytes go in, and come out later, in pieces.
class pipe {
  public:
    pipe(const scenario& network, dice& roll) : network_(network), roll_(roll) {}

    /// The bytes that a socket would take now: none until a good part of its buffer is free.
    std::size_t room() const {
        const auto free =
            network_.socket_capacity - std::min<std::size_t>(under_way(), network_.socket_capacity);
        return free >= network_.socket_capacity / 4 ? free : 0;
    }
    std::size_t under_way() const { return bytes_.size() - taken_; }
    /// True if the reader has taken every byte that was ever written.
    bool is_caught_up() const { return under_way() == 0 && !finished_ && !has_dropped_; }
    /// True if the writer has ever had to wait for room.
    bool was_full() const { return was_full_; }
    void write(std::string_view bytes, time_point now);
    /// The writer has ended, for any reason: the reader learns it after all bytes.
    void finish(time_point now);

    /// When the next piece arrives.
    time_point due() const;
    /// Takes a piece that is due; empty: the writer has finished.
    std::string_view take();

    void stall(time_point until) { stalled_until_ = until; }
    /// The bytes in flight are lost; with `for_good` also all later ones, and the end.
    void drop(bool for_good);

  private:
    struct piece {
        time_point at;
        std::size_t size = 0;
    };

    void send(std::size_t size, time_point now);

    const scenario& network_;
    dice& roll_;
    std::string bytes_;
    std::size_t taken_ = 0;
    proto::ring<piece> pieces_;
    time_point last_at_;
    time_point stalled_until_;
    bool finished_ = false; ///< the end is in flight, or has arrived
    bool mute_ = false;
    bool has_dropped_ = false;
    bool was_full_ = false;
};

/// An acknowledgement as the application meant it, to compare with the broker's view of it; or the
/// cancel of a consumer, which no later acknowledgement may overtake.
struct meant_ack {
    std::uint64_t deliveries = 0; ///< sum of their numbers, which the broker put into them
    std::uint64_t count = 0;
    /// Consecutive acknowledgements may share a frame if they have the same group, other than 0.
    std::uint64_t merge_group = 0;
    bool is_of_close = false; ///< sent by a close, not by the application
    /// The end of its `ack_delay`. Consecutive acknowledgements with one may change their order.
    time_point deadline = never;
    std::uint64_t tag = 0; ///< of a delayed one

    bool is_cancel() const { return count == 0; }
    bool is_delayed() const { return deadline != never; }
};

/// What the manual promises for a consumer whose channel the program is closing.
struct promised_end {
    bool keeps_order = false;
    std::vector<std::uint64_t> unseen; ///< the numbers of deliveries that must lose no attempt
};

/// A TCP connection between a client and the broker.
struct link {
    link(const scenario& network, dice& roll)
        : to_broker(network, roll), to_client(network, roll) {}

    pipe to_broker;
    pipe to_client;
    bool faulty = false;          ///< was stalled or silenced: either end may give up
    bool has_met_silence = false; ///< a silent queue has blocked one of its channels
    bool has_met_alarm = false;
    std::map<std::uint16_t, std::deque<meant_ack>> acks_under_way; ///< by channel
    std::map<std::uint16_t, promised_end> promised_ends;           ///< likewise

    void go_silent() {
        faulty = true;
        to_broker.drop(true);
        to_client.drop(true);
    }
    void reset(time_point now) {
        to_broker.drop(false);
        to_client.drop(false);
        to_broker.finish(now);
        to_client.finish(now);
    }
};

} // namespace taskwire::simulation
