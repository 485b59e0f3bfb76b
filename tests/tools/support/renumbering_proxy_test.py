"""RenumberingProxy between pika and a real broker."""
import pika

import worker_support
from method_proxy import MethodProxy
from renumbering_proxy import RenumberingProxy


class Renumbering(worker_support.WorkerCase):
    def setUp(self):
        super().setUp()
        self.observer = MethodProxy(self.broker)
        self.addCleanup(self.observer.stop)
        self.proxy = RenumberingProxy(self.observer.url)
        self.addCleanup(self.proxy.stop)

    def connect(self):
        connection = pika.BlockingConnection(pika.URLParameters(self.proxy.url))
        self.addCleanup(connection.close)
        return connection

    def broker_numbers(self):
        return sorted(number for _, number in self.observer.channels)

    def test_a_number_is_not_reused_after_the_client_closes_the_channel(self):
        connection = self.connect()
        connection.channel(1).close()
        connection.channel(1)
        self.assertEqual(self.broker_numbers(), [2])

    def test_a_number_is_not_reused_after_the_broker_closes_the_channel(self):
        connection = self.connect()
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "NOT_FOUND"):
            connection.channel(1).queue_declare(self.queue, passive=True)
        connection.channel(1)
        self.assertEqual(self.broker_numbers(), [2])

    def test_a_message_passes_between_connections_that_are_numbered_separately(self):
        publisher, consumer = self.connect().channel(7), self.connect().channel(9)
        self.assertEqual(self.broker_numbers(), [1, 1])
        body = bytes(range(256)) * 1024  # several frames
        publisher.queue_declare(self.queue, durable=True)
        publisher.confirm_delivery()
        publisher.basic_publish("", self.queue, body)
        self.assertEqual(consumer.basic_get(self.queue, auto_ack=True)[2], body)


if __name__ == "__main__":
    worker_support.main()
