#pragma once

#include <asio/any_io_executor.hpp>

/// Members of Asio's executor that the archive has compiled, but under names that differ from one
/// compiler to the next: their signatures hold expressions. A program of another compiler finds
/// them here; else the archive's win.
/// *Source*: Asio 1.22, any_io_executor.hpp, which declares these specialisations.

template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::require(const asio::execution::blocking_t::never_t& wanted, int) const {
    return base_type::require(wanted);
}
template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::prefer(const asio::execution::blocking_t::possibly_t& wanted, int) const {
    return base_type::prefer(wanted);
}
template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::prefer(const asio::execution::outstanding_work_t::tracked_t& wanted,
                              int) const {
    return base_type::prefer(wanted);
}
template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::prefer(const asio::execution::outstanding_work_t::untracked_t& wanted,
                              int) const {
    return base_type::prefer(wanted);
}
template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::prefer(const asio::execution::relationship_t::fork_t& wanted, int) const {
    return base_type::prefer(wanted);
}
template <>
[[gnu::weak]] asio::any_io_executor
asio::any_io_executor::prefer(const asio::execution::relationship_t::continuation_t& wanted,
                              int) const {
    return base_type::prefer(wanted);
}
