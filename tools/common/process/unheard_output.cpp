#include <common/process/unheard_output.hpp>

#include <asio/buffer.hpp>
#include <asio/error.hpp>

#include <array>

namespace taskwire::tools {

void unheard_output::add(unique_fd pipe) {
    const place added = pipes_.emplace(pipes_.end(), executor_, pipe.release());
    added->non_blocking(true);
    read(added);
}

void unheard_output::stop() {
    is_stopped_ = true;
    pipes_.clear();
}

void unheard_output::read(place from) {
    from->async_wait(
        asio::posix::stream_descriptor::wait_read, [this, from](asio::error_code error) {
            if (is_stopped_)
                return;
            std::array<char, std::size_t{1} << 16U> dropped; // NOLINT(*-member-init): never read
            from->read_some(asio::buffer(dropped), error);
            if (error && error != asio::error::would_block)
                pipes_.erase(from);
            else
                read(from);
        });
}

} // namespace taskwire::tools
