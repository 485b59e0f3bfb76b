#include <sys/mman.h>
#include <unistd.h>

#include <thread>
#include <vector>

#include "ledger.hpp"

// NOLINTNEXTLINE(bugprone-reserved-identifier): null without AddressSanitizer
extern "C" [[gnu::weak]] int __asan_address_is_poisoned(const volatile void*);

/// The memory that a client recycles. `bench-guard` counts the page faults that this saves.
namespace taskwire::test {
namespace {

std::string large_body(std::size_t number) {
    std::string body(16'000 + number * 77'777 % 300'000, static_cast<char>('a' + number % 26));
    return body;
}

/// True if AddressSanitizer would report an access. Without it, true if the page is not resident.
bool is_released(const char* address) {
    if (&__asan_address_is_poisoned != nullptr)
        return __asan_address_is_poisoned(address) != 0;
    const auto page_size = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
    const char* const page = address - reinterpret_cast<std::uintptr_t>(address) % page_size;
    unsigned char residency = 0;
    return ::mincore(const_cast<char*>(page), 1, &residency) != 0 || (residency & 1U) == 0;
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a large delivery outlives later ones and its client, on any thread", Api,
                       asio_api, blocking_api, loop_api) {
        constexpr std::size_t count = 30;
        site place;
        const auto queue = place.new_queue();
        for (std::size_t number = 0; number < count; ++number)
            place.fill(queue, {large_body(number)});
        std::vector<delivery> kept;
        std::vector<std::future<void>> destructions;
        {
            Api program{place.broker.options()};
            program.consume(queue, {.prefetch_count = 2});
            for (std::size_t number = 0; number < count; ++number) {
                auto message = next_of(program);
                CHECK((message.body() == large_body(number)));
                program.ack(message);
                if (number % 3 == 0)
                    kept.push_back(std::move(message));
                else
                    destructions.push_back(
                        aside([last = std::move(message)]() mutable { last = {}; }));
            }
            program.close();
        }
        for (std::size_t index = 0; index < kept.size(); ++index)
            CHECK((kept[index].body() == large_body(3 * index)));
    }

    TEST_CASE_TEMPLATE("an idle client gives the memory of a large body back", Api, asio_api,
                       blocking_api, loop_api) {
        testing::broker broker;
        broker.fill("images", {std::string(1'000'000, 'x')});
        Api program{broker.options()};
        program.consume("images", {});
        auto message = next_of(program);
        const char* const middle = &message.body()[500'000];
        CHECK_FALSE(is_released(middle));
        message = {};
        if (&__asan_address_is_poisoned != nullptr)
            CHECK(is_released(middle)); // at once, so that a dangling view is found
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (!is_released(middle) && std::chrono::steady_clock::now() < deadline)
            std::this_thread::sleep_for(20ms); // the kernel has no event for this
        CHECK(is_released(middle));
        program.close();
    }
}

} // namespace
} // namespace taskwire::test
