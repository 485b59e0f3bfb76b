#!/usr/bin/env python3
"""A worker, a scheduler and producer --wait while the password or the token in --url-file changes.

$ROTATION_COUNT sets the number of changes.
"""
import base64
import hmac
import json
import os
import pathlib
import signal
import subprocess
import time

import worker_support
from admin_support import AdminCase
from method_proxy import MethodProxy
from worker_support import PATIENCE_S, OwnBrokerCase, until

ROTATION_COUNT = int(os.environ.get("ROTATION_COUNT", "2"))
SIGNING_KEY = "a-key-that-is-made-up-for-this-test"
TOKEN_LIFE_S = 16


class SecretCase(AdminCase):
    rungs_ms = (100,)

    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.folder.name)
        self.proxy = MethodProxy(self.broker)
        self.addCleanup(self.proxy.stop)
        self.secrets = []
        self.produce()

    def store(self, secret):
        self.secrets.append(secret)
        (self.home / "new").write_text(self.proxy.url.replace("guest:guest", f"{self.queue}:{secret}"))
        (self.home / "new").replace(self.home / "url")

    def launch(self, subcommand, *arguments):
        with open(self.home / subcommand, "wb") as log:
            process = subprocess.Popen(
                [*self.program(subcommand)[:2], "-v", "--url-file", self.home / "url", *arguments],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self.addCleanup(self.end, process)
        return process

    def log(self, subcommand="worker"):
        return (self.home / subcommand).read_text()

    def until_logged(self, text, subcommand="worker", count=1):
        until(lambda: self.log(subcommand).count(text) >= count, f"'{text}' from the {subcommand}")

    def launch_worker(self):
        """Each task fails once, so the worker needs its second connection to publish the retry."""
        self.worker = self.launch("worker", "--reply", "--retry", "100ms", self.queue, "--shell",
                                  '[ "$TASK_ATTEMPT" -ge 2 ] && cat')
        self.until_logged("working on")

    def check_worker(self):
        self.produce("task")
        self.assertEqual(self.worker.stdout.readline(), "task\n")

    def launch_all(self):
        self.ticks = self.queue + "-ticks"
        self.channel.queue_declare(self.ticks, durable=True)
        for each in (self.ticks, self.ticks + ".schedule"):
            self.addCleanup(self.channel.queue_delete, each)
        self.launch("schedule", "@every 1s", self.ticks, "tick")
        self.producer = self.launch("producer", "--wait", self.queue)
        self.launch_worker()
        self.check_all("first")

    def check_all(self, task):
        signal.alarm(3 * PATIENCE_S)
        print(task, file=self.producer.stdin, flush=True)
        self.assertEqual(self.producer.stdout.readline(), f"{task}\n", self.log("producer"))
        before = self.count(self.ticks)
        until(lambda: self.count(self.ticks) > before, "a scheduled run")

    def finish_all(self):
        """Lets the producer finish, checks that no log has a secret, and returns all logs."""
        self.finish(self.producer, 0)
        logs = "".join(self.log(each) for each in ("worker", "schedule", "producer"))
        for each in self.secrets:
            self.assertNotIn(each, logs)
        return logs


class Passwords(SecretCase):
    def setUp(self):
        super().setUp()
        self.add_user("", ".*")
        self.store("pw")
        self.secrets.clear()  # too short to search for

    def change(self, password):
        self.rabbitmqctl("change_password", self.queue, password)

    def test_all_reconnect_with_the_new_password(self):
        self.launch_all()
        for number in range(ROTATION_COUNT):
            self.change(f"secret-{number}")
            self.store(f"secret-{number}")
            self.proxy.reset_connections()
            self.check_all(number)
        self.finish_all()

    def test_a_new_user_name_is_reported_with_the_user_that_open_connections_keep(self):
        self.launch_worker()
        (self.home / "new").write_text(self.proxy.url)
        (self.home / "new").replace(self.home / "url")
        self.until_logged(f"keep the old user '{self.queue}'; restart")
        self.check_worker()

    def test_a_file_that_is_ahead_of_the_broker_or_broken_does_no_harm(self):
        self.launch_worker()
        (self.home / "url").write_text("amqp://user:half-written")
        self.until_logged("no longer holds a valid URL")
        self.store("ahead")
        self.proxy.reset_connections()
        self.until_logged("login refused with the new credentials")
        self.assertRegex(self.log(), "stay for now: .*ACCESS_REFUSED")
        self.check_worker()
        self.change("ahead")
        self.until_logged("using the new credentials")
        self.check_worker()
        self.assertEqual(self.log().count("connection lost"), 1)
        self.assertNotIn("half-written", self.log())

    def test_with_a_stale_file_work_continues_on_the_open_connection(self):
        self.launch_worker()
        self.change("unknown")
        self.check_worker()
        self.until_status(workers=1)
        self.assertIn("cannot open a second connection: login refused", self.log())
        self.proxy.reset_connections()
        until(lambda: any("login refused" in each and "trying again" in each for each in self.log().splitlines()),
              "a warning about the login")


class Tokens(SecretCase, OwnBrokerCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.do("ctl", "eval", f"""A = rabbitmq_auth_backend_oauth2, {{ok, _}} = application:ensure_all_started(A),
            application:set_env(rabbit, auth_backends, [rabbit_auth_backend_internal, rabbit_auth_backend_oauth2]),
            application:set_env(A, resource_server_id, <<"rabbitmq">>),
            Key = #{{<<"alg">> => <<"HS256">>, <<"kty">> => <<"oct">>,
                    <<"k">> => base64url:encode(<<"{SIGNING_KEY}">>)}},
            application:set_env(A, key_config, [{{signing_keys, #{{<<"k">> => {{map, Key}}}}}}]).""")

    def store_token(self, life_s=TOKEN_LIFE_S, key=SIGNING_KEY):
        """Returns the token's expiry time."""
        def encode(data):
            return base64.urlsafe_b64encode(data).rstrip(b"=")

        claims = {"sub": "app", "aud": ["rabbitmq"], "exp": int(time.time()) + life_s,
                  "scope": [f"rabbitmq.{each}:*/*" for each in ("configure", "write", "read")]}
        signed = b".".join(encode(json.dumps(each).encode()) for each in ({"alg": "HS256", "kid": "k"}, claims))
        self.store((signed + b"." + encode(hmac.digest(key.encode(), signed, "sha256"))).decode())
        return claims["exp"]

    def test_all_outlive_their_tokens_without_a_reconnect(self):
        expiry = self.store_token(2 * TOKEN_LIFE_S)
        self.launch_all()
        self.store_token(key="forged")
        self.until_logged("login refused with the new credentials")
        for number in range(ROTATION_COUNT):
            old_expiry, expiry = expiry, self.store_token(expiry - int(time.time()) + TOKEN_LIFE_S)
            self.connection.sleep(max(0, old_expiry + 1 - time.time()))
            self.check_all(number)
        self.assertNotIn("connection lost", self.finish_all())


if __name__ == "__main__":
    worker_support.main()
