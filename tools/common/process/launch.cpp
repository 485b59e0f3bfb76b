#include <common/process/launch.hpp>

#include <common/process/input_file.hpp>
#include <common/process/input_pipe.hpp>

#include <fcntl.h>

#include <cerrno>
#include <csignal>
#include <utility>

namespace taskwire::tools {

namespace {

/// Some launchers start us with SIGCHLD ignored; then the kernel does not keep a child's exit
/// status.
void stop_ignoring_children() {
    struct sigaction action{};
    if (::sigaction(SIGCHLD, nullptr, &action) == 0 && action.sa_handler == SIG_IGN) {
        action.sa_handler = SIG_DFL;
        ::sigaction(SIGCHLD, &action, nullptr);
    }
}

system_failure open_input(const child_spec& spec, unique_fd& out) {
    if (spec.input != nullptr)
        return spec.input->open(out);
    if (spec.source != stdin_source::body) {
        const int access = spec.source == stdin_source::empty ? O_RDONLY : O_WRONLY;
        out.reset(::open("/dev/null", access | O_CLOEXEC));
        return {out ? 0 : errno, "open /dev/null"};
    }
    out = make_input_file("taskwire-body", spec.body, spec.body_end);
    return {out ? 0 : errno, "memfd_create"};
}

} // namespace

system_failure launch(const child_spec& spec, output_pipe& standard_output,
                      output_pipe& standard_error, spawned_process& out) {
    stop_ignoring_children();
    unique_fd input;
    if (const system_failure failure = open_input(spec, input))
        return failure;
    if (spec.input_copy != nullptr) {
        spec.input_copy->reset(::fcntl(input.get(), F_DUPFD_CLOEXEC, 0));
        if (!*spec.input_copy)
            return {errno, "fcntl"};
    }
    unique_fd metadata_file = make_input_file("taskwire-metadata", spec.metadata);
    if (!metadata_file)
        return {errno, "memfd_create"};
    unique_fd output_writer;
    unique_fd error_writer;
    if (const system_failure failure = standard_output.open(output_writer))
        return failure;
    if (const system_failure failure = standard_error.open(error_writer))
        return failure;
    return spawn(spec.argv, spec.environment,
                 {std::move(input), std::move(output_writer), std::move(error_writer),
                  std::move(metadata_file)},
                 out);
}

} // namespace taskwire::tools
