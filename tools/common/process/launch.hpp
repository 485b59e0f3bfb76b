#pragma once

#include <common/process/child.hpp>
#include <common/process/output_pipe.hpp>
#include <common/process/spawn.hpp>

namespace taskwire::tools {

/// Calls spawn() with the stdin and the metadata of `spec` (see make_input_file), and with the
/// output to two pipes that are opened here. All promises of spawn() hold.
system_failure launch(const child_spec& spec, output_pipe& standard_output,
                      output_pipe& standard_error, spawned_process& out);

} // namespace taskwire::tools
