// The small programs of lib/examples in one: small_examples NAME [ARGUMENT...]
// All their headers come first, so that none is read inside a namespace.
#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <map>

#include <asio/connect.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/read.hpp>
#include <asio/read_until.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <asio/thread_pool.hpp>
#include <asio/write.hpp>
#include <taskwire/printable.hpp>
#include <taskwire/taskwire.hpp>

// NOLINTBEGIN(bugprone-suspicious-include)
namespace back_pressure {
#include <examples/back_pressure.cpp>
}
namespace callbacks {
#include <examples/callbacks.cpp>
}
namespace dead_letters {
#include <examples/dead_letters.cpp>
}
namespace dial_http {
#include <examples/dial_http.cpp>
}
namespace dial_socks5 {
#include <examples/dial_socks5.cpp>
}
namespace dial_unix {
#include <examples/dial_unix.cpp>
}
namespace futures {
#include <examples/futures.cpp>
}
namespace rpc {
#include <examples/rpc.cpp>
}
namespace service {
#include <examples/service.cpp>
}
namespace stream {
#include <examples/stream.cpp>
}
namespace topics {
#include <examples/topics.cpp>
}
// NOLINTEND(bugprone-suspicious-include)

int main(int argc, char** argv) {
    const std::map<std::string_view, int (*)(int, char**)> programs{
        {"back_pressure", back_pressure::main},
        {"callbacks", callbacks::main},
        {"dead_letters", dead_letters::main},
        {"dial_http", dial_http::main},
        {"dial_socks5", dial_socks5::main},
        {"dial_unix", dial_unix::main},
        {"futures", futures::main},
        {"rpc", rpc::main},
        {"service", service::main},
        {"stream", stream::main},
        {"topics", topics::main},
    };
    return argc < 2 ? 2 : programs.at(argv[1])(argc - 1, argv + 1);
}
