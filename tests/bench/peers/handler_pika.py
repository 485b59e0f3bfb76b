"""One of the two pika loops of ../handlers.py: no retries and no reconnects."""
import os

import pika

from handler import work


def on_message(channel, method, _properties, body):
    work(body)
    channel.basic_ack(method.delivery_tag)


if __name__ == "__main__":
    consuming = pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])).channel()
    consuming.basic_qos(prefetch_count=32)
    consuming.basic_consume("q", on_message)
    consuming.start_consuming()
