#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

#include <taskwire/proto/block_pool.hpp>

namespace taskwire::proto {
namespace {

using capacities = std::vector<std::size_t>;

/// Takes blocks of these sizes, all at once, and gives them back.
void use_blocks(block_pool& pool, const capacities& sizes) {
    std::vector<byte_buffer> blocks;
    for (const auto size : sizes)
        blocks.emplace_back(pool.take(size)).append("used");
    for (auto& block : blocks)
        pool.give_back(std::move(block));
}

capacities capacities_of(const std::vector<byte_buffer>& blocks) {
    capacities result(blocks.size());
    std::ranges::transform(blocks, result.begin(), &byte_buffer::capacity);
    return result;
}

TEST_CASE("a spare block serves a body that fills more than half of it") {
    block_pool pool{1'000'000};
    use_blocks(pool, {100'000});
    CHECK(pool.take_spare(50'000).capacity() == 0);
    CHECK(pool.take_spare(200'000).capacity() == 0);
    const auto block = pool.take_spare(50'001);
    CHECK(block.capacity() == 100'000);
    CHECK(block.empty());
    CHECK(pool.clear().empty());
}

TEST_CASE("bodies of growing sizes do not fill the pool") {
    block_pool pool{1'000'000};
    for (std::size_t size = 20'000; size <= 30'000; size += 1'000)
        use_blocks(pool, {size});
    CHECK(capacities_of(pool.clear()) == capacities{30'000});
}

TEST_CASE("a growing body leaves only its smaller blocks in the pool") {
    block_pool pool{100'000'000};
    byte_buffer body;
    body.append("start");
    for (const std::size_t capacity : {8'000'000U, 16'000'000U, 32'000'000U})
        grow_body(body, capacity, &pool);
    CHECK(body.view() == "start");
    CHECK(capacities_of(pool.clear()) == capacities{8'000'000});
}

TEST_CASE("a full pool keeps the newest blocks") {
    block_pool pool{100'000};
    use_blocks(pool, {20'000, 30'000, 40'000, 60'000, 100'001, 1'000});
    CHECK(capacities_of(pool.clear()) == capacities{40'000, 60'000});

    block_pool large_pool{1'000'000'000};
    use_blocks(large_pool, capacities(1'100, 20'000));
    CHECK(large_pool.clear().size() == 1'024);
}

TEST_CASE("a trim removes the blocks that were not used since the last one") {
    block_pool pool{1'000'000};
    use_blocks(pool, {20'000, 500'000});
    CHECK(pool.trim().empty());
    use_blocks(pool, {20'000});
    CHECK(capacities_of(pool.trim()) == capacities{500'000});
    CHECK(pool.is_active());
    CHECK(capacities_of(pool.trim()) == capacities{20'000});
    CHECK_FALSE(pool.is_active());
}

TEST_CASE("a pool that is not trimmed any more keeps no block") {
    block_pool pool{1'000'000};
    auto block = pool.take(20'000);
    while (pool.is_active())
        pool.trim();
    pool.give_back(std::move(block));
    CHECK(pool.clear().empty());
}

TEST_CASE("threads that share a pool never share a block") {
    block_pool pool{100'000};
    std::atomic<int> overwritten_count = 0;
    const auto work = [&](std::string_view mark) {
        for (int round = 0; round < 10'000; ++round) {
            auto block = pool.take(20'000);
            block.append(mark);
            if (round % 100 == 0)
                pool.trim();
            overwritten_count += block.view() == mark ? 0 : 1;
            pool.give_back(std::move(block));
        }
    };
    std::thread other{work, "other"};
    work("first");
    other.join();
    CHECK(overwritten_count == 0);
}

} // namespace
} // namespace taskwire::proto
