#pragma once

#include <concepts>
#include <cstddef>
#include <new>
#include <type_traits>
#include <utility>

namespace taskwire::detail {

template <class... Args>
struct callback_table {
    void (*call)(void* self, Args... args);
    void (*relocate)(void* from, void* to) noexcept;
    void (*destroy)(void* self) noexcept;
};

/// A callable that may be empty, such as a `std::function` or a pointer to a function.
template <class Function>
concept nullable =
    std::constructible_from<Function, std::nullptr_t> && std::constructible_from<bool, Function>;

/// A function to be called at most once, move-only, without allocation while its target takes
/// `Size` bytes or less. std::move_only_function would allocate for a typical completion handler,
/// and takes 224 instructions instead of 92.
template <std::size_t Size, class... Args>
class sized_callback {
  public:
    /// Not defaulted: `{}` would clear the place.
    sized_callback() noexcept {} // NOLINT(modernize-use-equals-default)

    template <class Function>
        requires(!std::same_as<std::remove_cvref_t<Function>, sized_callback> &&
                 std::invocable<Function&, Args...>)
    sized_callback(Function&& function) {
        if constexpr (nullable<std::remove_cvref_t<Function>>)
            if (!function)
                return;
        emplace(std::forward<Function>(function));
    }

    /// Replaces the target by one that is made in place.
    template <class Function>
    void emplace(Function&& function) {
        reset();
        using target = std::decay_t<Function>;
        if constexpr (fits<target>) {
            ::new (static_cast<void*>(place_)) target(std::forward<Function>(function));
            table_ = &inplace_table<target>;
        } else {
            ::new (static_cast<void*>(place_))
                target*(new target(std::forward<Function>(function)));
            table_ = &boxed_table<target>;
        }
    }

    /// Takes the target that `make` returns, without moving it.
    template <class Factory>
    sized_callback(std::in_place_t /*tag*/, const Factory& make) {
        using target = decltype(make());
        if constexpr (fits<target>) {
            ::new (static_cast<void*>(place_)) target(make());
            table_ = &inplace_table<target>;
        } else {
            emplace(make());
        }
    }

    sized_callback(sized_callback&& other) noexcept { take(other); }
    sized_callback& operator=(sized_callback&& other) noexcept {
        if (this != &other) {
            reset();
            take(other);
        }
        return *this;
    }
    ~sized_callback() { reset(); }

    explicit operator bool() const { return table_ != nullptr; }

    /// Calls the target and forgets it.
    void operator()(Args... args) {
        sized_callback self{std::move(*this)};
        self.table_->call(self.place_, std::forward<Args>(args)...);
    }

    /// Calls the target where it is: for a callback that stays in place meanwhile, and is not
    /// called again.
    void call_in_place(Args... args) { table_->call(place_, std::forward<Args>(args)...); }

    /// Destroys the target.
    void reset() noexcept {
        if (table_ != nullptr)
            std::exchange(table_, nullptr)->destroy(place_);
    }

  private:
    template <class Target>
    static constexpr bool fits =
        sizeof(Target) <= Size && alignof(Target) <= alignof(std::max_align_t) &&
        std::is_nothrow_move_constructible_v<Target>;

    template <class Target>
    static Target& as(void* self) {
        return *std::launder(static_cast<Target*>(self));
    }

    template <class Target>
    static constexpr callback_table<Args...> inplace_table{
        // NOLINTNEXTLINE(performance-unnecessary-value-param): a target may take it
        [](void* self, Args... args) { as<Target>(self)(std::forward<Args>(args)...); },
        [](void* from, void* to) noexcept {
            ::new (to) Target(std::move(as<Target>(from)));
            as<Target>(from).~Target();
        },
        [](void* self) noexcept { as<Target>(self).~Target(); },
    };

    /// The place holds an owning pointer. A unique_ptr would add dozens of functions to compile for
    /// each type of target.
    template <class Target>
    static constexpr callback_table<Args...> boxed_table{
        // NOLINTNEXTLINE(performance-unnecessary-value-param): a target may take it
        [](void* self, Args... args) { (*as<Target*>(self))(std::forward<Args>(args)...); },
        [](void* from, void* to) noexcept { ::new (to) Target*(as<Target*>(from)); },
        [](void* self) noexcept { delete as<Target*>(self); },
    };

    void take(sized_callback& other) noexcept {
        table_ = std::exchange(other.table_, nullptr);
        if (table_ != nullptr)
            table_->relocate(other.place_, place_);
    }

    alignas(std::max_align_t) std::byte place_[Size];
    const callback_table<Args...>* table_ = nullptr;
};

template <class... Args>
using callback = sized_callback<160, Args...>;

} // namespace taskwire::detail
