"""producer --wait ends when its tasks can give no result, and only then."""
import subprocess

import pika

import worker_support
from result_support import ResultCase

STILL_PENDING = "no reply yet"


class QuorumCase(ResultCase):
    def declare(self):
        self.produce()
        self.channel.confirm_delivery()


class Lost(QuorumCase):
    def test_expired_tasks_are_named_and_saved(self):
        _, err = self.wait("--ttl", "1ms", "--rejects", self.home / "left", input="a\nb\n", expect=75)
        self.assertIn("without a result: task 1 (line 1), task 2 (line 2)", err)
        self.assertIn("the failed queue has grown", err)
        self.assertEqual((self.home / "left").read_text(), "a\nb\n")

    def test_a_deleted_queue_ends_the_wait(self):
        producer, _ = self.start_producer("a")
        self.hear(producer, "no worker is taking tasks")
        self.channel.queue_delete(self.queue)
        self.assertIn("the queue was deleted", self.finish(producer, 75)[1])

    def test_input_continues_after_a_purge_beside_a_task_of_another_producer(self):
        gate = self.gate()
        self.publish(b"other")
        self.start("--reply", self.queue, "--shell", f"{gate.shell()}; cat")
        gate.await_begun()
        producer, _ = self.start_producer("--keep-order", "--wait-grace", "1s", stdin=subprocess.PIPE)
        producer.stdin.write(b"purged\n")
        self.until_count(1)
        self.channel.queue_purge(self.queue)
        self.hear(producer, "without a result: task 1 (line 1)")
        gate.let_go(2)
        producer.stdin.write(b"next\n")
        self.assertEqual(self.finish(producer, 75)[0], b"next\n")

    def test_a_worker_without_reply_ends_the_wait_within_three_connections(self):
        self.broker = self.add_user('<<"max-connections">> => 3', ".*")
        self.start(self.queue, "true")
        self.assertIn("without --reply has run them", self.wait("a", expect=75)[1])


class NotLost(QuorumCase):
    def answer(self, producer, task):
        self.channel.basic_publish("", task.reply_to, b"A", pika.BasicProperties(correlation_id=task.correlation_id))
        self.assertEqual(self.finish(producer, 0)[0], b"A")

    def test_a_running_task_is_awaited(self):
        gate = self.gate()
        self.start("--reply", self.queue, "--shell", f"{gate.shell()}; cat")
        producer, _ = self.start_producer("a")
        self.hear(producer, STILL_PENDING)
        gate.let_go()
        self.assertEqual(self.finish(producer, 0)[0], b"a\n")

    def test_the_retry_of_a_worker_that_has_left_is_awaited(self):
        self.rungs_ms = (600_000,)  # where a delay of 17 minutes starts
        worker = self.start("--reply", "--retry", "17m", self.queue, "false")
        producer, _ = self.start_producer("a")
        worker_support.until(lambda: self.exists(self.rung(*self.rungs_ms)), "the retry queue")
        worker.terminate()
        self.hear(producer, "waiting for the retries")
        self.hear(producer, STILL_PENDING)
        self.until_count(1, self.rung(*self.rungs_ms))
        self.answer(producer, self.take(self.rung(*self.rungs_ms))[1])

    def test_a_moved_task_is_awaited_despite_an_earlier_failure(self):
        self.taskwire("producer", self.failed, "earlier")
        spare = self.other_queue("spare")
        producer, _ = self.start_producer("a")
        self.until_count(1)
        self.taskwire("move", self.queue, spare)
        self.assertIn("task 1", self.hear(producer, "missing from"))
        self.answer(producer, self.take(spare)[1])

    def test_a_pause_is_reported(self):
        self.taskwire("pause", self.queue)
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")
        self.start("--reply", self.queue, "cat")
        self.hear(self.start_producer("a")[0], f"'{self.queue}' is paused")

    def test_a_worker_without_reply_is_reported_beside_a_delayed_task(self):
        self.rungs_ms = (3_600_000,)
        self.produce("--delay", "1h", "other")
        self.start(self.queue, "true")
        self.hear(self.start_producer("a")[0], "lacks --reply")

    def test_a_foreign_consumer_is_awaited(self):
        producer, _ = self.start_producer("a")
        _, task, _ = next(self.channel.consume(self.queue))
        self.hear(producer, "1 consumer did not answer the roll call")
        self.answer(producer, task)

    def test_a_task_that_was_fetched_from_a_classic_queue_is_awaited(self):
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True)
        producer, _ = self.start_producer("a")
        self.until_count(1)
        _, task, _ = self.channel.basic_get(self.queue)
        self.hear(producer, "missing from")
        self.answer(producer, task)


if __name__ == "__main__":
    worker_support.main()
