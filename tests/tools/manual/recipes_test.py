"""The examples of the README, the recipes, the tutorial and the handlers, run from their text in their own vhost."""
import concurrent.futures
import os
import pathlib
import re
import subprocess
import tempfile
import unittest
import uuid

import kubernetes.client
import pika
import yaml

from harness.broker import shared_broker
from harness.paths import SOURCE, TASKWIRE, WORKER

FRAMES = [str(each) for each in range(30)]
RENDER = """#!/bin/sh
frame=$(cat)
echo "$frame" >>rendered
case $frame in
    bad) exit 65 ;;
    bad-then-stop) kill -TERM $PPID; exit 65 ;;
esac
"""


def blocks(language, pages=("README.md", "tools/docs/recipes.md")):
    text = "".join((SOURCE / each).read_text() for each in pages)
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.S | re.M)


def as_model(value, kind):
    """Raises unless the value fits that type of Kubernetes' API, whose client is generated from its schema."""
    if kind.startswith("list["):
        return [as_model(each, kind[5:-1]) for each in as_model(value, "list")]
    if not kind.startswith("V1"):
        assert type(value).__name__ == kind, f"{value!r} is no {kind}"
        return value
    model = getattr(kubernetes.client, kind)
    names = {key: name for name, key in model.attribute_map.items()}
    return model(**{names[key]: as_model(each, model.openapi_types[names[key]]) for key, each in value.items()})


class PageCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        vhost = uuid.uuid4().hex
        shared_broker.do("ctl", "add_vhost", vhost)
        cls.addClassCleanup(shared_broker.do, "ctl", "delete_vhost", vhost)
        shared_broker.do("ctl", "set_permissions", "-p", vhost, "guest", ".*", ".*", ".*")
        cls.url = shared_broker.url + vhost

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {"HOME": str(self.home), "AMQP_URL": self.url,
                    "PATH": f"{os.path.dirname(TASKWIRE)}:{os.environ['PATH']}"}

    def shell(self, line):
        done = subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=self.home, env=self.env, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
        self.assertEqual(done.returncode, 0, f"{line}\n{done.stderr}")
        return done.stdout

    def check_handler(self, language, command):
        self.shell(f"taskwire producer --create {language} 21 many 0")
        self.assertEqual(self.shell(f"taskwire worker --stay-open {'' if language == 'sh' else '--jsonl'} "
                                    f"--retry none --exit-when-empty {language} {command}; echo $?"), "42\n0\n1\n")
        self.assertRegex(self.shell(f"taskwire failed {language} --json"), r'"error":"exit status 1: \S')


class Recipes(PageCase):
    def reject_orders(self):
        with pika.BlockingConnection(pika.URLParameters(self.url)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.queue_declare("orders.dlq", durable=True)
            channel.queue_declare("orders", durable=True, arguments={
                "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders.dlq"})
            for body in (b"order 1", b"order 2"):
                channel.basic_publish("", "orders", body)
                channel.basic_reject(channel.basic_get("orders")[0].delivery_tag, requeue=False)

    def replay(self, sessions):
        """Checks that each command prints what the page shows; returns their number."""
        steps = re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", "".join(sessions), re.M)
        for line, shown in steps:
            self.assertEqual(self.shell(line), shown, line)
        return len(steps)

    def test_each_session_prints_what_it_shows(self):
        self.reject_orders()
        self.assertGreater(self.replay(blocks("console")), 20)

    def test_the_tutorial_prints_what_it_shows(self):
        self.assertGreater(self.replay(blocks("console", ["tools/docs/tutorial.md"])), 20)

    def test_the_page_on_handlers_prints_what_it_shows(self):
        page = ["tools/docs/handlers.md"]
        (self.home / "tasks.py").write_text(blocks("python", page)[1])
        self.assertEqual(self.replay(blocks("console", page)), 4)

    def test_the_page_on_records_prints_what_it_shows(self):
        self.assertEqual(self.replay(blocks("console", ["tools/docs/records.md"])), 3)

    def test_each_handler_works_and_survives_an_error(self):
        for language, program in dict(sh="sh", python="python3", javascript="node", php="php", ruby="ruby",
                                      perl="perl").items():
            with self.subTest(language):
                (self.home / "handler").write_text(blocks(language, ["tools/docs/handlers.md"])[0])
                self.check_handler(language, f"{program} handler")

    def run_pod(self, pod):
        """Runs the containers in order; returns the first exit status that is not 0, or else 0."""
        for each in (*pod.init_containers, *pod.containers):
            status = subprocess.run([*(each.command or WORKER), *each.args], cwd=self.home, timeout=60,
                                    env=self.env, stderr=subprocess.DEVNULL).returncode
            if status != 0:
                break
        return status

    def run_job(self, *bodies):
        """Plays Kubernetes' controller of an indexed Job; returns the Job's final condition."""
        manifest = yaml.safe_load(*blocks("yaml"))
        # These two fields are newer than the schema of Debian's client.
        retry_count = manifest["spec"].pop("backoffLimitPerIndex")
        eviction, failure = manifest["spec"].pop("podFailurePolicy")["rules"]
        self.assertEqual(eviction, {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]})
        self.assertEqual((failure["action"], failure["onExitCodes"]["operator"]), ("FailIndex", "In"))
        job = as_model(manifest, "V1Job").spec
        self.assertEqual((job.completion_mode, job.template.spec.restart_policy), ("Indexed", "Never"))

        def index_succeeds(_index):
            for _ in range(1 + retry_count):
                status = self.run_pod(job.template.spec)
                if status == 0 or status in failure["onExitCodes"]["values"]:
                    break
            return status == 0

        render = self.home / "render"
        render.write_text(RENDER)
        render.chmod(0o755)
        self.addCleanup(self.shell, "taskwire failed frames rm all --yes")
        self.shell(f"taskwire producer --create frames {' '.join(bodies)}")
        with concurrent.futures.ThreadPoolExecutor(job.parallelism) as pool:
            is_complete = all(list(pool.map(index_succeeds, range(job.completions))))
        self.assertEqual(sorted((self.home / "rendered").read_text().split()), sorted(bodies))
        return "Complete" if is_complete else "Failed"

    def test_the_job_is_complete_if_all_tasks_succeed(self):
        self.assertEqual(self.run_job(*FRAMES), "Complete")

    def test_the_job_runs_all_tasks_and_fails_if_one_fails(self):
        self.assertEqual(self.run_job("bad", *FRAMES), "Failed")

    def test_the_job_fails_if_a_task_fails_in_a_pod_that_dies(self):
        self.assertEqual(self.run_job("bad-then-stop", *FRAMES), "Failed")

    def test_the_line_for_cron(self):
        self.shell('taskwire producer --create reports sales; echo "$AMQP_URL" >.amqp-url; cp /bin/cat report')
        del self.env["AMQP_URL"]
        line = blocks("crontab")[0].splitlines()[-1]
        self.assertEqual(self.shell(line.split(maxsplit=5)[5] + " 2>&1"), "sales\n")

    def test_the_commands_of_the_unit(self):
        unit = (SOURCE / "tools/packaging/taskwire-worker@.service").read_text()
        line = " && ".join(re.findall(r"^ExecStart\w*=(.*)", unit, re.M))
        line = line.replace("%i", "mails").replace("${CREDENTIALS_DIRECTORY}", ".").replace("/etc/taskwire", ".")
        self.shell('taskwire producer --create mails hi; echo "$AMQP_URL" >url; echo "once = true" >mails.conf')
        del self.env["AMQP_URL"]
        self.assertEqual(self.shell(line + " || echo refused"), "refused\n")
        self.assertEqual(self.shell('echo "shell = tr a-z A-Z" >>mails.conf; ' + line), "HI\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
