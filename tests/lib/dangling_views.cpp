// What clang reports thanks to the lifetime attributes, and what it does not. It is only compiled,
// with `-Xclang -verify`.
#include <taskwire/blocking.hpp>

taskwire::delivery next();
taskwire::message_properties make_properties();
void use(std::string_view text);

void dangling() {
    const auto body = next().body();             // expected-warning {{temporary}}
    const auto bytes = next().body_bytes();      // expected-warning {{temporary}}
    const auto key = next().routing_key();       // expected-warning {{temporary}}
    const auto headers = next().headers();       // expected-warning {{temporary}}
    const auto properties = next().properties(); // expected-warning {{temporary}}
    // expected-warning@+1 {{will be destroyed}}
    const taskwire::table_view fields = taskwire::table{};
    // expected-warning@+1 {{temporary}}
    const taskwire::spec::basic::properties view = make_properties();
}

std::string_view returned() {
    const auto message = next();
    return message.body(); // expected-warning {{stack memory}}
}

std::string_view sound(const taskwire::blocking::client& client) {
    use(next().body());
    const std::string body{next().body()};
    const taskwire::message_properties copy{next()};
    const auto attempt = next().headers().get<int>("attempt");
    return client.request(taskwire::spec::queue::declare{})->queue;
}
