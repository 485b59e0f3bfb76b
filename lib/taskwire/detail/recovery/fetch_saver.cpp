#include <taskwire/detail/recovery/fetch_saver.hpp>

#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/proto/connection.hpp>

namespace taskwire::detail {

std::shared_ptr<fetch_saver> fetch_saver::make(completion_queue& queue, std::string queue_name) {
    auto created = std::make_shared<fetch_saver>();
    const auto hand_over = [weak = std::weak_ptr{created}](delivery&& message) {
        if (const auto self = weak.lock())
            self->unsaved_.push_back(std::move(message));
    };
    created->saver_ = delivery_saver::make(queue, std::move(queue_name), {}, {hand_over});
    return created;
}

bool fetch_saver::is_near_limit(const proto::event::reply& reply) {
    return reply.message != nullptr &&
           detail::is_near_limit(proto::decoded<spec::basic::get_ok>(reply.arguments).redelivered,
                                 reply.message->properties.headers.value_or(table_view{}));
}

bool fetch_saver::intercept(channel_core& channel, const proto::event::reply& reply,
                            const declared_queue& declared) {
    const auto method = proto::decoded<spec::basic::get_ok>(reply.arguments);
    message_count_ = method.message_count;
    proto::content content = *reply.message;
    content.body_memory = nullptr; // the program may get the reply too
    delivery message{reply.channel, method, content};
    return saver_->intercept(channel.shared_from_this(), message, declared);
}

bool fetch_saver::answer_with_unsaved(const proto::connection& machine, reply_callback& done) {
    std::erase_if(unsaved_, [&](const delivery& each) {
        return saver_->has_taken_over(each) ||
               !machine.is_unacknowledged(each.channel(), each.delivery_tag());
    });
    if (unsaved_.empty())
        return false;
    const delivery message = std::move(unsaved_.front());
    unsaved_.pop_front();
    saver_->on_taken(message);
    const auto method = proto::encode_method(
        spec::basic::get_ok{message.delivery_tag(), message.redelivered(), message.exchange(),
                            message.routing_key(), message_count_});
    const proto::content content{message.properties(), {}, message.body()};
    const proto::event::reply reply{message.channel(), 0, method.id, method.arguments, &content};
    done({}, &reply);
    return true;
}

} // namespace taskwire::detail
