"""The Celery application of ../handlers.py. As a program it publishes tasks: handler_celery.py COUNT BODY"""
import os
import sys

import celery
import kombu

from handler import work

app = celery.Celery(broker=os.environ["AMQP_URL"])
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=32, task_ignore_result=True, task_default_queue="q",
                task_queues=[kombu.Queue("q", no_declare=True)])
task = app.task(name="work")(work)

if __name__ == "__main__":
    for _ in range(int(sys.argv[1])):
        task.delay(sys.argv[2])
