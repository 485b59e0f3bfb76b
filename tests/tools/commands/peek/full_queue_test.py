"""taskwire peek on a full queue, which refuses the copy of a task."""
import worker_support
from admin_support import AdminCase


class Peek(AdminCase):
    def test_a_task_whose_copy_is_nacked_stays(self):
        """A requeue takes the queue over its length limit, so the queue is still full while peek holds a task."""
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        self.channel.confirm_delivery()
        consumer = self.connection.channel()
        consumer.basic_qos(prefetch_count=1)
        consumer.basic_consume(self.queue, lambda *_: None)
        self.publish(b"held")
        self.until_count(0)
        self.publish(b"a")
        first = self.channel.basic_get(self.queue)[0]
        self.publish(b"b")
        self.channel.basic_nack(first.delivery_tag)
        self.until_count(2)
        self.taskwire("peek", "--copy", "-n", "1", self.queue)
        self.until_count(2)
        self.assertEqual(sorted(self.bodies()), ["a", "b"])


if __name__ == "__main__":
    worker_support.main()
