#include <taskwire/detail/async/body_pool.hpp>

#if defined(__linux__)
#include <sys/mman.h>
#include <unistd.h>
#endif

#include <vector>

#include <taskwire/proto/address_sanitizer.hpp>

namespace taskwire::detail {
namespace {

/// glibc keeps a freed block resident if anything above it in the heap is still in use.
void return_to_kernel([[maybe_unused]] std::vector<proto::byte_buffer> blocks) {
#if defined(__linux__)
    const auto page_size = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
    for (auto& block : blocks) {
        void* start = block.data();
        std::size_t size = block.capacity();
        if (std::align(page_size, page_size, start, size) != nullptr)
            ::madvise(start, size - size % page_size, MADV_DONTNEED);
    }
#endif
}

} // namespace

void pooled_body::recycler::operator()(pooled_body* body) const noexcept {
    const std::unique_ptr<pooled_body> owner{body};
    if (const auto home = body->pool.lock())
        home->give_back(std::move(body->block));
}

/// AddressSanitizer finds a view that outlives its delivery only if the memory is freed.
body_pool::body_pool(std::size_t spare_bytes_max)
    : blocks_(std::make_shared<proto::block_pool>(
          proto::has_address_sanitizer() ? 0 : spare_bytes_max)) {}

pooled_body::pointer body_pool::adopt(proto::byte_buffer block) const {
    return pooled_body::pointer{new pooled_body{std::move(block), blocks_}};
}

pooled_body::pointer body_pool::copy(std::string_view body) const {
    auto block = blocks_ ? blocks_->take(body.size()) : proto::byte_buffer{};
    block.append(body);
    return adopt(std::move(block));
}

void body_pool::trim(time_point now) {
    if (now < trim_at_)
        return;
    trim_at_ = never;
    return_to_kernel(blocks_->trim());
}

void body_pool::clear() {
    trim_at_ = never;
    if (blocks_)
        return_to_kernel(blocks_->clear());
}

} // namespace taskwire::detail
