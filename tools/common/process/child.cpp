#include <common/process/child_process.hpp>

#include <common/process/launch.hpp>

#include <asio/post.hpp>

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <format>
#include <system_error>
#include <utility>

namespace taskwire::tools {

std::string explain_exec(const child_result& result) {
    std::string text;
    if (const std::string_view interpreter = result.interpreter; !interpreter.empty()) {
        // Files from Windows end their lines with \r, which no terminal shows.
        text =
            std::format("its interpreter '{}{}': ", interpreter.substr(0, interpreter.find('\r')),
                        interpreter.ends_with('\r') ? "\\r" : "");
    }
    return text + std::generic_category().message(result.error);
}

void child::process::begin(const std::shared_ptr<process>& self) {
    self_ = self;
    if (const system_failure failure = start_process()) {
        result_.how = ending::could_not_start;
        result_.error = failure.error;
        result_.failed_call = failure.call;
        asio::post(executor_, [self] { self->tell(); });
        return;
    }
    await_exit();
    await_output(out_);
    await_output(err_);
    if (spec_.timeout.count() > 0)
        await_timeout();
}

system_failure child::process::start_process() {
    started_at_ = clock::now();
    spawned_process spawned;
    const system_failure failure = launch(spec_, out_, err_, spawned);
    spec_.body = spec_.body_end = {}; // valid only during start()
    spec_.metadata = {};
    if (failure)
        return failure;
    // From here on the command runs, so nothing may fail.
    pid_ = spawned.pid;
    if (spec_.family)
        spec_.family->add(pid_, [this] { tell_of(child_notice::stopped); });
    exec_error_ = std::move(spawned.exec_error);
    asio::error_code unwatched;
    pidfd_.assign(spawned.pidfd.get(), unwatched);
    if (!unwatched)
        spawned.pidfd.release();
    return {};
}

void child::process::await_exit() {
    if (!pidfd_.is_open())
        return look_for_exit();
    pidfd_.async_wait(descriptor::wait_read, [self = self_.lock()](const asio::error_code& error) {
        if (!error)
            self->on_exit();
    });
}

/// For a process without a pidfd that can be watched.
void child::process::look_for_exit() {
    siginfo_t state{};
    const int failed =
        ::waitid(P_PID, static_cast<id_t>(pid_), &state, WEXITED | WNOHANG | WNOWAIT);
    if (failed != 0 || state.si_pid != 0)
        return on_exit();
    exit_timer_.expires_after(exit_interval_.next());
    exit_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error)
            self->look_for_exit();
    });
}

void child::process::await_timeout() {
    stop_timer_.expires_after(spec_.timeout);
    stop_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error && self->stage_ == stage::running && self->stopping_ == stopping::no) {
            self->terminate();
            self->stopping_ = stopping::timed_out;
            self->result_.timeout = self->spec_.timeout;
        }
    });
}

void child::process::await_output(output_pipe& pipe) {
    if (spec_.may_read && !spec_.may_read(stream_of(pipe))) {
        unread_.push_back(&pipe);
        return;
    }
    pipe.async_wait([self = self_.lock(), &pipe](const asio::error_code& error) {
        if (error || self->stage_ == stage::abandoned || !pipe.is_open())
            return;
        const bool has_more = pipe.read(self->sink_of(pipe));
        if (self->stage_ == stage::abandoned) // by the sink
            return;
        if (has_more) {
            self->await_output(pipe);
            return;
        }
        pipe.close();
        if (&pipe == &self->out_ && self->spec_.on_stdout_end)
            self->spec_.on_stdout_end();
        self->finish_if_complete();
    });
}

void child::process::read_on() {
    for (output_pipe* pipe : std::exchange(unread_, {}))
        if (pipe->is_open())
            await_output(*pipe);
}

/// The end of the stream is left for await_output() to find.
void child::process::drain(output_stream which) {
    output_pipe& pipe = which == output_stream::standard_output ? out_ : err_;
    if (pipe.is_open())
        pipe.drain(sink_of(pipe));
}

output_pipe::sink child::process::sink_of(const output_pipe& pipe) {
    return [this, stream = stream_of(pipe)](std::string_view bytes) {
        // The sink itself may have abandoned us before.
        if (spec_.sink && stage_ != stage::abandoned)
            spec_.sink(stream, bytes);
    };
}

child child::start(const asio::any_io_executor& executor, child_spec spec, done_handler done) {
    auto started = std::make_shared<process>(executor, std::move(spec), std::move(done));
    started->begin(started);
    return child(std::move(started));
}

child& child::operator=(child&& other) noexcept {
    if (this != &other) {
        abandon();
        process_ = std::move(other.process_);
    }
    return *this;
}

child::~child() {
    abandon();
}

void child::abandon() noexcept {
    if (process_) {
        process_->abandon();
        process_.reset();
    }
}

bool child::running() const {
    return process_ && process_->running();
}

pid_t child::pid() const {
    return process_ ? process_->pid() : 0;
}

void child::send(int signal) const {
    if (process_)
        process_->send(signal);
}

void child::read_on() {
    if (process_)
        process_->read_on();
}

void child::drain(output_stream which) {
    if (process_)
        process_->drain(which);
}

void child::terminate() {
    if (process_)
        process_->terminate();
}

} // namespace taskwire::tools
