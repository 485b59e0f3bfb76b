#pragma once

#include <common/io/output.hpp>
#include <common/io/unique_fd.hpp>

#include <taskwire/asio.hpp>

#include <asio/io_context.hpp>
#include <asio/strand.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include <fcntl.h>
#include <unistd.h>

namespace taskwire::tools {

/// An output to a pipe, whose reader takes as much as a test wants.
struct read_output {
    read_output() {
        int ends[2] = {-1, -1};
        if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0) {
            reader.reset(ends[0]);
            writer.reset(ends[1]);
            out.emplace(executor, writer.get());
        }
    }

    /// Runs the event loop until `size` bytes are read, but not for long.
    std::string read(std::size_t size) {
        std::string found;
        std::array<char, 65'536> chunk{};
        const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{20};
        while (found.size() < size && std::chrono::steady_clock::now() < until) {
            context.restart();
            context.run_one_for(std::chrono::milliseconds{10});
            const ssize_t got =
                ::read(reader.get(), chunk.data(), std::min(size - found.size(), chunk.size()));
            found.append(chunk.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
        }
        return found;
    }
    void run_for(std::chrono::milliseconds time) {
        context.restart();
        context.run_for(time);
    }

    asio::io_context context;
    strand executor = asio::make_strand(asio::any_io_executor(context.get_executor()));
    unique_fd reader;
    unique_fd writer;
    std::optional<output> out;
};

} // namespace taskwire::tools
