"""A worker that stops while the broker's disk is slow."""
import os

import worker_support
from stay_open_support import DONE, StayOpenCase, loop
from worker_support import Gate, OwnBrokerCase, until


class SlowDisk(StayOpenCase, OwnBrokerCase):
    def setUp(self):
        super().setUp()
        self.gate = Gate(self.folder.name)
        self.addCleanup(self.gate.close)
        self.trigger = os.path.join(self.node.folder, self.queue)  # a broker in a chroot sees only its own folder

    def fill(self, count):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.publish(*[b"task"] * count)
        self.until_count(count)

    def stall_disk(self, overrun_ms):
        """Suspends the broker's write-ahead log until `overrun_ms` after free_disk()."""
        self.addCleanup(self.free_disk)
        self.node.do("ctl", "eval", f"""sys:suspend(ra_log_wal), spawn(fun Await() ->
            case filelib:is_file("{self.trigger}") of
                true -> timer:sleep({overrun_ms}), sys:resume(ra_log_wal);
                false -> timer:sleep(5), Await()
            end end).""")

    def free_disk(self):
        open(self.trigger, "w").close()

    def test_a_stop_awaits_the_deliveries_that_a_quorum_queue_owes(self):
        self.fill(200)
        process = self.launch("--prefetch", "64", *loop(f"{self.gate.shell()}; {DONE}"))
        self.until_count(200 - 64)
        self.stall_disk(300)
        self.gate.let_go(40)
        self.gate.await_begun(41)
        process.terminate()
        self.hear(process, "shutting down")
        self.gate.let_go()
        self.free_disk()
        self.finish(process, expect=0)
        self.assert_untouched(200 - 41)

    def finish_tasks_on_stalled_disk(self, left):
        """Runs 80 tasks, so slowly that each is acknowledged separately. Returns the worker."""
        process = self.launch("--prefetch", "80", "--max-tasks", "80",
                              *loop(f"{self.gate.shell()}; sleep 0.005; {DONE}"))
        self.until_count(left)
        self.gate.let_go()  # the worker cancels its consumer before the first acknowledgement
        self.gate.await_begun(2)
        self.stall_disk(1000)
        self.gate.let_go(79)
        self.gate.await_begun(78)
        return process

    def assert_clean_exit(self, process, left, other_consumers=0):
        self.free_disk()
        self.finish(process, expect=0)
        until(lambda: self.channel.queue_declare(self.queue, passive=True).method.consumer_count == other_consumers,
              "the end of the worker's consumer")
        self.assertEqual(self.count(), left)

    def test_a_clean_exit_loses_no_acknowledgement(self):
        self.fill(80)
        self.assert_clean_exit(self.finish_tasks_on_stalled_disk(0), 0)

    def test_the_proof_does_not_count_against_a_waiting_task(self):
        self.fill(86)
        self.channel.basic_get(self.queue)  # a quorum queue counts this channel as a consumer
        self.assert_clean_exit(self.finish_tasks_on_stalled_disk(5), 5, other_consumers=1)
        self.assert_untouched(5)

    def test_a_worker_that_cannot_be_sure_does_not_exit_with_0(self):
        self.fill(80)
        _, err = self.finish(self.finish_tasks_on_stalled_disk(0), expect=75)
        self.assertIn("has not confirmed the last acknowledgements", err)


if __name__ == "__main__":
    worker_support.main()
