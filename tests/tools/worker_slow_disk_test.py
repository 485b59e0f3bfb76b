"""A worker that stops while the broker's disk is slow."""
import os

import worker_support
from worker_stay_open_test import DONE, StayOpenCase, loop
from worker_support import Gate, OwnBrokerCase


class SlowDisk(StayOpenCase, OwnBrokerCase):
    def test_a_stop_awaits_the_deliveries_that_a_quorum_queue_owes(self):
        """The broker's write-ahead log stalls from before the acknowledgements until 0.3 s after the stop."""
        gate = Gate(self.folder.name)
        stopped = os.path.join(self.node.folder, "stopped")  # a broker in a chroot sees only its own folder
        self.addCleanup(gate.close)
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.publish(*[b"task"] * 200)
        process = self.launch("--prefetch", "64", *loop(f"{gate.shell()}; {DONE}"))
        self.until_count(200 - 64)
        self.node.do("ctl", "eval", f"""sys:suspend(ra_log_wal), spawn(fun Await() ->
            case filelib:is_file("{stopped}") of
                true -> timer:sleep(300), sys:resume(ra_log_wal);
                false -> timer:sleep(5), Await()
            end end).""")
        gate.let_go(40)
        gate.await_begun(41)
        process.terminate()
        self.hear(process, "shutting down")
        gate.let_go()
        with open(stopped, "x"):
            self.finish(process, expect=0)
        self.assert_untouched(200 - 41)


if __name__ == "__main__":
    worker_support.main()
