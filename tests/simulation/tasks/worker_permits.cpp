// The worker's connection for the permits of shared limits.
#include <simulation/tasks/worker.hpp>

#include <memory>

namespace taskwire::simulation::tasks {

using tools::scheduling::permit_pool;

std::unique_ptr<line> worker::connect_for_permits() {
    if (options_.scheduling.shared_limits.empty())
        return nullptr;
    const auto on_loss = [this] { on_permits_lost(); };
    return std::make_unique<line>(all_, self_, host_, [this] { carry_out(); }, on_loss, [] {});
}

void worker::request_permits() {
    if (!permit_line_ || permit_line_->session() == 0)
        return;
    for (permit_pool& pool : scheduler_.permit_pools()) {
        if (const auto request = pool.next_request(self_.now()))
            send_permit_request(pool, *request);
        wake_at(pool.request_at(), permits_armed_for_, [] {});
    }
}

void worker::send_permit_request(permit_pool& pool, tools::scheduling::permit_request request) {
    const auto answer = std::make_shared<std::uint64_t>();
    permit_line_->call([&limits = limits_, session = permit_line_->session(),
                        is_rate = pool.limit().is_rate(), request,
                        answer] { *answer = limits.answer(session, is_rate, request); },
                       [this, &pool, answer](bool is_answered) {
                           if (!is_answered)
                               return; // on_permits_lost() follows
                           pool.on_answer(*answer, self_.now());
                           scheduler_.on_deadline(self_.now());
                           carry_out();
                       });
}

void worker::on_permits_lost() {
    for (permit_pool& pool : scheduler_.permit_pools())
        pool.on_failure(self_.now());
    scheduler_.on_deadline(self_.now());
    carry_out();
}

} // namespace taskwire::simulation::tasks
