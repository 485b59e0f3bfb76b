#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include <taskwire/frame.hpp>
#include <taskwire/proto/event.hpp>

#include "target.hpp"

namespace taskwire::fuzz {

/// A model of the broker's outstanding delivery tags. It checks that a written basic.ack with
/// `multiple` covers only deliveries that the owner has acknowledged, and that neither a basic.nack
/// nor a close overtakes a delayed acknowledgement.
class broker_tags {
  public:
    void on_open_queued(proto::channel_id where) { opening_epochs_.push_back(where.epoch); }
    void on_delivery(proto::channel_id where, std::uint64_t tag) {
        auto& tags = channels_[where.epoch];
        if (tag > tags.last) // a broker's tags ascend
            tags.unacknowledged.insert(tags.last = tag);
    }
    void on_owner_ack(proto::channel_id where, const spec::basic::ack& method) {
        channels_[where.epoch].erase(method.delivery_tag, method.multiple);
    }
    void on_delayed_ack(proto::channel_id where, std::uint64_t tag) {
        channels_[where.epoch].delayed.insert(tag);
    }
    void on_written(const frame& written) {
        namespace basic = spec::basic;
        if (decoded<spec::channel::open>(written)) {
            epochs_[written.channel] = opening_epochs_.front();
            opening_epochs_.pop_front();
        }
        auto& tags = channels_[epochs_[written.channel]];
        check_delayed(tags.delayed, written);
        if (const auto ack = decoded<basic::ack>(written); ack && ack->multiple)
            hold(tags.unacknowledged.empty() || *tags.unacknowledged.begin() > ack->delivery_tag,
                 "an acknowledgement covers only what the owner has acknowledged");
        if (const auto nack = decoded<basic::nack>(written))
            tags.erase(nack->delivery_tag, nack->multiple);
        if (const auto reject = decoded<basic::reject>(written))
            tags.erase(reject->delivery_tag, false);
        if (decoded<basic::recover>(written) || decoded<basic::recover_async>(written))
            tags.unacknowledged.clear();
    }

  private:
    struct channel_tags {
        void erase(std::uint64_t tag, bool multiple) {
            std::erase_if(unacknowledged, [&](std::uint64_t each) {
                return each == tag || (multiple && (tag == 0 || each < tag));
            });
        }

        std::set<std::uint64_t> unacknowledged; ///< by the owner, and outstanding at the broker
        std::set<std::uint64_t> delayed;        ///< acknowledged with a delay, and not written yet
        std::uint64_t last = 0;
    };

    static void check_delayed(std::set<std::uint64_t>& delayed, const frame& written) {
        if (const auto ack = decoded<spec::basic::ack>(written))
            delayed.erase(delayed.lower_bound(ack->multiple ? 0 : ack->delivery_tag),
                          delayed.upper_bound(ack->delivery_tag));
        if (const auto nack = decoded<spec::basic::nack>(written); nack && nack->multiple)
            hold(delayed.empty() || *delayed.begin() > nack->delivery_tag,
                 "a nack covers no delayed acknowledgement");
        if (decoded<spec::channel::close>(written))
            hold(delayed.empty(), "a close sends the delayed acknowledgements first");
    }

    template <class Method>
    static std::optional<Method> decoded(const frame& written) {
        if (written.type != frame_type::method ||
            wire::load<std::uint32_t>(written.payload.data()) != Method::id.packed())
            return std::nullopt;
        Method method;
        wire::reader in{written.payload.substr(4)};
        hold(wire::decode(in, method), "a written method can be read");
        return method;
    }

    std::map<std::uint64_t, channel_tags> channels_; ///< by epoch
    std::map<std::uint16_t, std::uint64_t> epochs_;  ///< by channel number, as written so far
    std::deque<std::uint64_t> opening_epochs_;
};

} // namespace taskwire::fuzz
