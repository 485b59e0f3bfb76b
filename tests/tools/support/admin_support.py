"""What the tests of the operating commands share."""
import json
import subprocess
import unittest.mock

from harness.paths import BROKER_DIR, BROKER_SH, TASKWIRE
from method_proxy import MethodProxy
from scripted_broker import PUBLISH
from worker_support import PATIENCE_S, Gate, WorkerCase, until

# A worker opens a connection to answer a roll call. On a loaded machine that can take longer than the default.
WITHIN = ("--within", "10s")


class AdminCase(WorkerCase):
    def program(self, subcommand, *arguments):
        return [TASKWIRE, subcommand, "--url", self.broker, *arguments]

    def taskwire(self, *arguments, expect=0, **options):
        """Returns stdout and stderr."""
        done = subprocess.run(self.program(*arguments), capture_output=True, text=True, timeout=PATIENCE_S,
                              **({"input": ""} | options))
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stdout, done.stderr

    def through_proxy(self, refuses, *arguments, expect=0):
        """Like taskwire(), but through a MethodProxy with the callback `refuses`."""
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        proxy.refuses = refuses
        with unittest.mock.patch.object(self, "broker", proxy.url):
            return self.taskwire(*arguments, expect=expect)

    def produce(self, *arguments):
        self.taskwire("producer", "--create", self.queue, *arguments)

    def status(self, *options):
        return json.loads(self.taskwire("status", "--json", self.queue, *options)[0])

    def until_status(self, **expected):
        """Waits until `status --json` has these values. For `workers`, give their number."""
        def matches():
            found = self.status()
            return all((len(found[name]) if name == "workers" else found[name]) == value
                       for name, value in expected.items())
        until(matches, f"the status {expected}")

    def gate(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        return gate

    def rabbitmqctl(self, *arguments):
        done = subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "-q", *arguments],
                              check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        return done.stdout

    def add_user(self, limits, configure):
        """Returns the new user's URL. `limits` is the content of an Erlang map."""
        self.rabbitmqctl("eval", f"""U = <<"{self.queue}">>, All = <<".*">>, M = rabbit_auth_backend_internal,
            M:add_user(U, <<"pw">>, U), M:set_permissions(U, <<"/">>, <<"{configure}">>, All, All, U),
            M:set_user_limits(U, #{{{limits}}}, U).""")
        return self.broker.replace("guest:guest", f"{self.queue}:pw")

    def set_policy(self, pattern, definition):
        self.rabbitmqctl("set_policy", self.queue, pattern, json.dumps(definition))
        self.addCleanup(self.rabbitmqctl, "clear_policy", self.queue)

    def starts_a_pass(self, method_id, frame):
        """Tells a MethodProxy's callback whether a command is about to read through the queue.

        After counting the tasks and before reading one, a command publishes an unroutable message to detect an alarm.
        """
        return method_id == PUBLISH and self.queue.encode() not in frame

    def bodies(self, queue=None):
        return [self.take(queue)[2].decode() for _ in range(self.count(queue))]
