"""The programs of applications.md and the compiled handlers, run from their text."""
import collections
import email.utils
import glob
import http.server
import json
import os
import shutil
import socket
import subprocess
import threading
import time
import unittest

import pika

from harness.broker import shared_broker
from harness.paths import SOURCE
from recipes_test import PageCase, blocks


class ApplicationCase(PageCase):
    def save(self, name, language, index=0, page="applications"):
        (self.home / name).write_text(blocks(language, [f"tools/docs/{page}.md"])[index])

    def start(self, *command, **options):
        process = self.enterContext(subprocess.Popen(command, cwd=self.home, env=self.env, text=True, **options))
        self.addCleanup(process.kill)
        return process

    def create_mails(self, **arguments):
        def request(name, **options):
            with pika.BlockingConnection(pika.URLParameters(self.url)) as connection:
                getattr(connection.channel(), name)("mails", **options)
        request("queue_declare", durable=True, arguments=arguments)
        self.addCleanup(request, "queue_delete")

    def check_submitter(self, program):
        self.assertRegex(self.shell(f"! {program} 0 2>&1"), "UnroutableError|does not exist")
        self.create_mails()
        self.start("taskwire", "worker", "-q", "--reply", "mails", "--shell", 'date +%s.%N; exit "$(cat)"')
        start = time.time()
        self.assertGreaterEqual(float(self.shell(f"{program} 0")), start + 2)
        self.assertIn("exit status 65", self.shell(f"! {program} 65 2>&1"))


class Hook(http.server.BaseHTTPRequestHandler):
    """Answers the first request for each key with the status that its body names, and later requests with 200."""
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        seen = self.server.seen[self.path, self.headers["Idempotency-Key"], body]
        seen.append(time.time())
        self.server.connections.add(self.client_address)
        status = int(body[:3]) if len(seen) == 1 else 200
        self.send_response_only(status if self.headers["Authorization"] == "Bearer 1" else 401)
        self.send_header("Retry-After", "2" if status == 429 else email.utils.formatdate(time.time() + 3, usegmt=True))
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "8")
        self.end_headers()
        self.wfile.write(b"it\nsays\n")
        self.close_connection = status == 201  # unannounced, as after an idle timeout


class Python(ApplicationCase):
    def test_a_delayed_task_and_its_result(self):
        self.save("submit.py", "python")
        self.check_submitter("/usr/bin/python3 submit.py")

    def test_delivery_to_a_url(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hook))
        server.seen, server.connections = collections.defaultdict(list), set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.save("deliver.py", "python", 1)
        self.env["HOOK_AUTHORIZATION"] = "Bearer 1"
        request_counts = {b"200\xff": 1, b"201": 1, b"500": 2, b"307": 2, b"429": 2, b"503": 2,
                          b"400": 1, b"413": 1, b"415": 1, b"422": 1}
        (self.home / "bodies").write_bytes(b"\n".join(request_counts))
        self.shell("taskwire producer --create --id line hooks <bodies")
        self.shell("taskwire worker --stay-open --jsonl --retry 100ms --exit-when-empty hooks python3 deliver.py "
                   f"'http://127.0.0.1:{server.server_port}/hook?a=1'; test $? = 1")
        self.assertEqual({key: len(times) for key, times in server.seen.items()}, {
            ("/hook?a=1", str(line), body): count for line, (body, count) in enumerate(request_counts.items(), 1)})
        for (_, _, body), times in server.seen.items():
            if body in (b"429", b"503"):
                self.assertGreater(times[1] - times[0], 1.99)
        self.assertEqual(len(server.connections), 2)
        failed = self.shell("taskwire failed hooks ls --json").splitlines()
        self.assertCountEqual([json.loads(each)["error"] for each in failed],
                              [f"exit status 65: HTTP {each} it says" for each in (400, 413, 415, 422)])

    def test_a_request_that_times_out_is_not_repeated_immediately(self):
        self.save("deliver.py", "python", 1)
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.shell("sed -i 's/timeout=25)/timeout=0.2); server.connect()/' deliver.py")
            self.assertIn("task-done t 1 TimeoutError", self.shell(
                f"""python3 deliver.py http://127.0.0.1:{silent.getsockname()[1]} <<<'{{"ticket":"t","body":""}}'"""))
            silent.setblocking(False)
            silent.accept()[0].close()
            self.assertRaises(BlockingIOError, silent.accept)


class Others(ApplicationCase):
    """These need the packages of `packages.sh recipes`."""

    def test_a_delayed_task_and_its_result_in_node(self):
        for name in ("package.json", "package-lock.json"):  # Debian has no amqplib
            shutil.copy(SOURCE / "tests/bench/peers" / name, self.home)
        subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=self.home, check=True,
                       timeout=300)
        self.save("submit.mjs", "javascript")
        self.shell("sed s/mails/unserved/ submit.mjs >unserved.mjs && taskwire producer --create unserved")
        waiting = self.start("node", "unserved.mjs", "0", stderr=subprocess.PIPE)
        self.shell("taskwire worker --once unserved true")  # this worker does not reply
        shared_broker.do("ctl", "close_all_connections", "-p", self.url.rpartition("/")[2], "test")
        self.assertIn("disconnected", waiting.communicate(timeout=60)[1])
        self.check_submitter("node submit.mjs")
        self.assertEqual(self.shell("! node submit.mjs 65 2>&1 >/dev/null"), "exit status 65\n")

    def test_the_compiled_handlers(self):
        for language, build in dict(cpp="c++ -Wall -Wextra -Werror -o handler", go="go build").items():
            with self.subTest(language):
                self.save(f"handler.{language}", language, page="handlers")
                self.shell(f"rm -f handler && {build} handler.{language}")
                self.check_handler(language, "./handler")
                self.assertRegex(self.shell("""./handler <<<'{"ticket":"t","body":"12abc"}'"""), "^task-done t 1")

    def start_postgresql(self):
        """Starts a private server that listens only on a socket in its folder. PostgreSQL refuses to run as root."""
        folder = self.home / "postgresql"
        folder.mkdir()
        pg_ctl = f"{max(glob.glob('/usr/lib/postgresql/*/bin/pg_ctl'))} -D {folder}"
        if os.geteuid() == 0:
            self.home.chmod(0o755)
            shutil.chown(folder, "nobody")
            pg_ctl = "setpriv --reuid nobody " + pg_ctl
        self.shell(f"{pg_ctl} init -o '--no-sync -U test -E UTF8'")
        self.shell(f"{pg_ctl} start -l {folder}/log -o '-F -c listen_addresses= -k {folder}'")
        self.addCleanup(self.shell, f"{pg_ctl} stop -m immediate")
        self.env.update(PGHOST=str(folder), PGUSER="test", PGDATABASE="postgres")

    def test_the_outbox_loses_no_row(self):
        self.start_postgresql()
        self.save("relay", "bash")
        self.save("table.sql", "sql")
        self.shell("psql -f table.sql -c 'CREATE TABLE pin (id uuid REFERENCES outbox)'")
        late = self.start("psql", "-qAt", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        print("BEGIN; INSERT INTO outbox (body) VALUES ('late') RETURNING id;", file=late.stdin, flush=True)
        rows = {(late.stdout.readline().strip(), "late")}
        self.shell("psql -c 'INSERT INTO outbox (body) SELECT n || chr(10) || chr(92) || chr(34) || chr(233) "
                   "FROM generate_series(1, 150) n'")

        def pairs(command):
            return {(each["id"], each["body"]) for each in map(json.loads, self.shell(command).splitlines())}

        select = "psql -Atc 'SELECT to_json(outbox) FROM outbox'"
        drain = "taskwire worker --to-stdout --jsonl --exit-when-empty mails"
        committed = pairs(select)
        self.shell("! bash relay")  # there is no queue
        self.create_mails(**{"x-max-length": 100, "x-overflow": "reject-publish"})
        # The database refuses the deletion, after the broker has confirmed the tasks.
        self.shell("psql -c 'INSERT INTO pin SELECT id FROM outbox' && ! bash relay && psql -c 'DELETE FROM pin'")
        self.assertEqual(pairs(select), committed)
        published = pairs(drain)
        self.shell("! bash relay")  # the queue takes only a part
        self.assertEqual((len(published), pairs(drain), pairs(select)), (100, published, committed - published))
        late.communicate("COMMIT;", timeout=60)
        self.shell("bash relay")
        self.assertEqual((published | pairs(drain), pairs(select)), (rows | committed, set()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
