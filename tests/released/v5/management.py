"""The JSON and exit statuses of main eb07a5e with --api-url, on a broker of its own that has the
management plugin. The broker of $AMQP_URL is another one.
"""
import os
import subprocess
import sys
import tempfile

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path.insert(0, os.path.join(TESTS, "released", "v3"))
from support import Case, main, objects, v1  # noqa: E402

OTHER_BROKER = v1.URL
SETTINGS = {"TASKWIRE_BROKER_API": "1", "TASKWIRE_BROKER_CONF": "cluster_name = released"}


def broker(command, folder, *arguments):
    return subprocess.check_output([os.path.join(TESTS, "support", "broker.sh"), command, folder, *arguments],
                                   env=os.environ | SETTINGS, text=True, timeout=300).strip()


class Management(Case):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.addClassCleanup(broker, "stop", cls.node)
        broker("start", cls.node)
        v1.URL = os.environ["AMQP_URL"] = broker("url", cls.node)
        cls.api = ("--api-url", broker("api-url", cls.node))

    def setUp(self):
        super().setUp()
        self.declare_work_queue()

    def test_status_prints_a_line_for_each_work_queue_and_knows_all_retry_queues(self):
        waiting = self.declare_waiting(self.queue + ".retry.7654321", 7_654_321)
        self.leave(waiting, "retry", v1.FAILURE)
        self.until(lambda: self.count(waiting) == 1, "the retry")
        [found] = objects(self.taskwire("status", "--json", *self.api))
        self.assert_has({"queue": self.queue, "state": "available", "ready": 0, "waiting": 1, "failed": 0}, found)

    def test_a_policy_that_loses_tasks_is_1(self):
        self.taskwire("topology", *self.api, self.queue)
        broker("ctl", self.node, "set_policy", self.queue, f"^{self.queue}$", '{"expires": 3600000}')
        self.taskwire("topology", *self.api, self.queue, expect=1)

    def test_a_refused_login_is_77(self):
        self.taskwire("wait", "--api-url", self.api[1].replace("//", "//guest:wrong@"), self.queue, expect=77)

    def test_the_api_of_another_broker_is_78(self):
        self.taskwire("topology", "--url", OTHER_BROKER, *self.api, self.queue, expect=78)


if __name__ == "__main__":
    main()
