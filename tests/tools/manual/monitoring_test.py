"""The dashboard and the alert rules, judged by promtool and by a Prometheus that scrapes a worker and a scheduler."""
import collections
import json
import math
import pathlib
import re
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

import yaml

import worker_support
from harness.paths import BROKER_SH, PRODUCER, SOURCE, TASKWIRE
from harness.process import spawn
from worker_support import PATIENCE_S, WorkerCase, until

DOCS = SOURCE / "tools/docs"
ALERTS = DOCS / "monitoring/alerts.yml"
RULES = yaml.safe_load(ALERTS.read_text())["groups"][0]["rules"]
DASHBOARD = json.loads((DOCS / "monitoring/dashboard.json").read_text())

# An hour of samples, one per minute, in promtool's notation.
DONE, RETRIED = (f'taskwire_tasks_total{{outcome="{each}"}}' for each in ("done", "retried"))
UP = 'up{job="taskwire"}'
HEALTHY = {
    UP: "1x58 0 0", 'up{job="other"}': "0x60", "taskwire_ready": "1x58 0 0", DONE: "0+9x60", RETRIED: "0+1x60",
    "taskwire_tasks_ready": "5x60", "taskwire_tasks_failed": "1x59 0", "taskwire_task_wait_seconds_sum": "0+600x60",
    "taskwire_task_wait_seconds_count": "0+10x60", "taskwire_schedule_ready": "1x58 0 0",
    "taskwire_schedule_reload_failed": "0x60", "taskwire_schedule_skipped_total": "3x60"}
INCIDENTS = [  # the only alert that fires after that hour, and the series that differ
    (None, {}),
    (None, {DONE: "7x60", RETRIED: "0x60", "taskwire_tasks_ready": "0x60"}),
    ("TaskwireDown", {UP: "0x60"}),
    ("TaskwireWorkerNotReady", {"taskwire_ready": "0x60"}),
    ("TaskwireTasksFailed", {"taskwire_tasks_failed": "1x58 stale"}),
    ("TaskwireHighFailureRate", {RETRIED: "0+4x60"}),
    ("TaskwireQueueStalled", {DONE: "7x60", RETRIED: "0x60"}),
    ("TaskwireLongWait", {"taskwire_task_wait_seconds_sum": "0+10000x60"}),
    ("TaskwireSchedulerNotReady", {"taskwire_schedule_ready": "0x60"}),
    ("TaskwireScheduleReloadFailed", {"taskwire_schedule_reload_failed": "0x59 1"}),
    ("TaskwireRunsSkipped", {"taskwire_schedule_skipped_total": "0x59 1"}),
    ("TaskwireRunsSkipped", {"taskwire_schedule_skipped_total": "_x58 4 4 4"})]


def free_address():
    return f"127.0.0.1:{int(subprocess.check_output([BROKER_SH, 'free-port']))}"


def get(address, path):
    """Returns "" while the server is starting."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(f"http://{address}{path}", timeout=PATIENCE_S) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        assert error.code == 503, f"{path}: {error.read()}"
    except urllib.error.URLError as error:
        assert isinstance(error.reason, ConnectionRefusedError), error
    return ""


class Rules(unittest.TestCase):
    def test_each_alert_fires_in_its_incident_and_in_no_other(self):
        subprocess.run(["promtool", "check", "rules", "--lint-fatal", ALERTS], check=True)
        self.assertEqual({alert for alert, _ in INCIDENTS if alert}, {each["alert"] for each in RULES})
        tests = [{
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in (HEALTHY | changes).items()],
            "promql_expr_test": [{
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "1h",
                "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []}]}
            for alert, changes in INCIDENTS]
        with tempfile.NamedTemporaryFile("w") as file:
            yaml.safe_dump({"rule_files": [str(ALERTS)], "tests": tests}, file)
            subprocess.run(["promtool", "test", "rules", file.name], check=True)


class ScrapedCase(WorkerCase):
    """A task's body is its exit status."""
    rungs_ms = (3_600_000,)

    def start_worker(self):
        self.worker_address = free_address()
        self.start("--health", self.worker_address, "--retry", "1h", self.queue, "--shell", "exit $(cat)")
        until(lambda: get(self.worker_address, "/ready"), "the worker")

    def until_counts(self, **expected):
        def counts():
            found = re.findall(r"^taskwire_tasks_(waiting|failed)\S+ (\d+)", get(self.worker_address, "/metrics"), re.M)
            return {name: int(count) for name, count in found}
        until(lambda: counts() == expected, expected)


class Counts(ScrapedCase):
    def missing_queue_errors(self):
        return re.findall(rf"no queue '({self.queue}\.(?:failed|retry)[^']*)'", self.broker_log())

    def test_a_new_worker_counts_earlier_failures(self):
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--create", self.queue, "65"], check=True)
        self.work("--once", self.queue, "--shell", "exit $(cat)", expect=1)
        self.start_worker()
        self.until_counts(waiting=0, failed=1)

    def test_a_new_worker_counts_earlier_retries_and_delays_on_any_queue(self):
        self.given(b"1", b"1", b"65")
        self.work("--max-tasks", "3", "--retry", "1h", self.queue, "--shell", "exit $(cat)", expect=1)
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--delay", "20m", self.queue, "0"],
                       check=True)
        self.addCleanup(self.channel.queue_delete, self.rung(600_000))
        self.start_worker()
        self.until_counts(waiting=3, failed=1)

    def test_a_missing_queue_is_asked_about_once(self):
        self.declare()
        self.start_worker()
        self.assertEqual(self.missing_queue_errors(), [])
        self.until_counts(waiting=0)
        self.assertEqual(set(collections.Counter(self.missing_queue_errors()).values()), {1})
        self.publish(b"1", b"1", b"65")
        self.until_counts(waiting=2, failed=1)
        earlier_count = len(self.missing_queue_errors())
        for each in (self.rung(3_600_000), self.failed):
            self.channel.queue_delete(each)
        self.until_counts(waiting=0)
        self.publish(b"1")
        self.until_counts(waiting=1)  # this shows that the worker has counted again
        self.assertEqual(self.missing_queue_errors()[earlier_count:].count(self.failed), 1)
        self.assertEqual(self.missing_queue_errors().count(self.rung(10_000)), 1)
        self.assertEqual(get(self.worker_address, "/ready"), "ok\n")


class Queries(ScrapedCase):
    def spawn(self, *command):
        spawn(self, command, stdin=subprocess.DEVNULL, cwd=self.folder.name)

    def start_scheduler(self):
        self.scheduler_address = free_address()
        self.addCleanup(self.channel.queue_delete, f"{self.queue}.schedule")
        self.spawn(TASKWIRE, "schedule", "-q",
                   "--url", self.broker, "--health", self.scheduler_address, "@every 1s", self.queue, "0")
        until(lambda: get(self.scheduler_address, "/ready"), "the scheduler")

    def start_prometheus(self):
        config = yaml.safe_load(re.search(r"```yaml\n(.*?)```", (DOCS / "watching.md").read_text(), re.S)[1])
        config["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        config["scrape_configs"][0]["static_configs"] = [{"targets": [self.worker_address, self.scheduler_address]}]
        pathlib.Path(self.folder.name, "prometheus.yml").write_text(yaml.safe_dump(config))
        pathlib.Path(self.folder.name, ALERTS.name).symlink_to(ALERTS)
        self.prometheus_address = free_address()
        self.spawn("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=warn",
                   f"--web.listen-address={self.prometheus_address}")
        until(lambda: get(self.prometheus_address, "/-/ready"), "Prometheus")

    def api(self, path, parameters=()):
        return json.loads(get(self.prometheus_address, f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}"))["data"]

    def await_series(self, query):
        """Returns the first result that has only finite values."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            result = self.api("query", {"query": query})["result"]
            if result and all(math.isfinite(float(each["value"][1])) for each in result):
                return result
            time.sleep(0.2)
        self.fail(f"no data for {query}")

    def check_dashboard(self):
        variables = {"$__rate_interval": "1m"}
        for each in DASHBOARD["templating"]["list"]:
            if each["type"] == "query":
                selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", each["query"]).groups()
                variables[f"${each['name']}"] = "|".join(self.api(f"label/{label}/values", {"match[]": selector}))
        values = {}
        for panel in DASHBOARD["panels"]:
            for target in panel["targets"]:
                series = self.await_series(re.sub(r"\$\w+", lambda name: variables[name[0]], target["expr"]))[0]
                self.assertLessEqual(set(re.findall(r"{{(\w+)}}", target["legendFormat"])), set(series["metric"]))
                values[panel["title"]] = float(series["value"][1])
        self.assertEqual([values[each] for each in ("Waiting tasks", "Failed tasks", "Workers")], [2, 1, 1])

    def check_rules(self):
        for rule in RULES:
            for selector in re.findall(r"\b(?:up|taskwire_\w+)(?:{.*?})?", rule["expr"]):
                self.await_series(selector)
            # With `bool`, a comparison has a result even if it is false.
            series = self.await_series(re.sub(r" (==|>) ", r" \1 bool ", rule["expr"]))[0]
            labels = re.findall(r"\$labels\.(\w+)", rule["annotations"]["summary"])
            self.assertLessEqual(set(labels), set(series["metric"]))
        alert, = self.await_series('ALERTS{alertname="TaskwireTasksFailed", alertstate="firing"}')
        self.assertEqual(alert["metric"]["queue"], self.queue)

    def test_each_query_has_data(self):
        self.start_worker()
        self.publish(b"1", b"1", b"65")
        self.until_count(1, self.failed)
        self.start_scheduler()
        self.until_counts(waiting=2, failed=1)
        self.start_prometheus()
        self.await_series("sum(up) == 2")
        self.check_dashboard()
        self.check_rules()


if __name__ == "__main__":
    worker_support.main()
