#pragma once

#include <cli/option.hpp>
#include <cli/program.hpp>

/// The subcommands that inspect and steer queues. Each run_… returns the exit status, or throws
/// what `run_program` reports. Each …_table has the options with their defaults, for the manual.
namespace taskwire::tools::admin {

int run_status(const invocation& call);
command_table status_table();

int run_top(const invocation& call);
command_table top_table();

int run_wait(const invocation& call);
command_table wait_table();

int run_peek(const invocation& call);
command_table peek_table();

int run_move(const invocation& call);
command_table move_table();

int run_cancel(const invocation& call);
command_table cancel_table();

int run_purge(const invocation& call);
command_table purge_table();

int run_delete(const invocation& call);
command_table delete_table();

int run_pause(const invocation& call);
command_table pause_table();

int run_resume(const invocation& call);
command_table resume_table();

} // namespace taskwire::tools::admin
