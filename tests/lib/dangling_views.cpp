// What clang reports thanks to the lifetime attributes, and what it does not. It is only compiled,
// with `-Xclang -verify`.
#include <taskwire/blocking.hpp>

taskwire::delivery next();
void use(std::string_view text);

void dangling() {
    const std::string_view body = next().body(); // expected-warning {{will be destroyed}}
    // expected-warning@+1 {{will be destroyed}}
    const taskwire::table_view fields = taskwire::table{};
}

std::string_view returned() {
    const auto message = next();
    return message.body(); // expected-warning {{stack memory}}
}

std::string_view sound(const taskwire::blocking::client& client) {
    use(next().body());
    const auto body = next().body();
    const auto properties = next().properties();
    const taskwire::message_properties copy{next()};
    const auto attempt = next().headers().get<int>("attempt");
    return client.request(taskwire::spec::queue::declare{})->queue;
}
