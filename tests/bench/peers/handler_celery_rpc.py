"""Celery with results, for ../paths.py. As a program it makes calls: handler_celery_rpc.py COUNT BODY"""
import os
import sys
import time

import celery
import celery.result

app = celery.Celery(broker=os.environ["AMQP_URL"], backend="rpc://")
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=128, result_persistent=True)


@app.task(name="echo")
def echo(body):
    return body


if __name__ == "__main__":
    count, body = int(sys.argv[1]), sys.argv[2]
    echo.delay(body).get(timeout=60)  # the worker has started
    start = time.monotonic()
    results = celery.result.ResultSet([echo.delay(body) for _ in range(count)])
    assert results.join_native(timeout=60) == [body] * count
    print(count / (time.monotonic() - start))
