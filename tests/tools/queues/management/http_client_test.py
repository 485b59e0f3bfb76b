#!/usr/bin/env python3
"""The HTTP client behind --api-url, against the management plugin and against servers that misbehave."""
import base64
import contextlib
import itertools
import json
import os
import pathlib
import socketserver
import ssl
import subprocess
import threading
import unittest
import unittest.mock
import urllib.parse

import pika

import worker_support
from api_support import ApiCase
from harness.paths import BROKER_SH, CERTIFICATES
from worker_support import PATIENCE_S, until

OK = b"HTTP/1.1 200 OK\r\n\r\n"


class Client(ApiCase):
    @classmethod
    def setUpClass(cls):
        port = int(subprocess.check_output([BROKER_SH, "free-port"]))
        cls.https_url = f"https://127.0.0.1:{port}"
        cls.conf = "\n".join("management.ssl." + each for each in (
            "ip = 127.0.0.1", f"port = {port}", f"cacertfile = {CERTIFICATES}/ca.pem",
            f"certfile = {CERTIFICATES}/server.pem", f"keyfile = {CERTIFICATES}/server.key"))
        with unittest.mock.patch.dict(os.environ, TASKWIRE_BROKER_TLS=CERTIFICATES):
            super().setUpClass()

    def ask(self, url, *options, expect=0):
        output = "".join(self.taskwire("topology", self.queue, "--api-url", url, *options, expect=expect))
        self.assertNotIn("secret", output)
        return output

    def serve(self, respond, certificate=None):
        """Starts a server that sends the pieces of respond(target) and fills `self.logins`. Returns its URL."""
        logins = self.logins = []

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                lines = list(itertools.takewhile(bytes.strip, self.rfile))
                if not lines:
                    return
                logins.append(base64.b64decode(lines[-1].removeprefix(b"Authorization: Basic ")))
                with contextlib.suppress(ConnectionError):
                    self.wfile.writelines(respond(lines[0].split()[1].decode()))

        server = socketserver.TCPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{CERTIFICATES}/{certificate}.pem", f"{CERTIFICATES}/{certificate}.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"{'https' if certificate else 'http'}://127.0.0.1:{server.server_address[1]}"

    def forward(self, target, login=b"guest:guest"):
        return json.dumps(self.http("GET", target.partition("/api/")[2], login=login)).encode()

    def test_the_environment_and_a_config_file_that_workers_share(self):
        config = pathlib.Path(self.folder.name, "config")
        config.write_text(f"api-url = {self.api_url}\n")
        self.work("--config", str(config), "--create", "--exit-when-empty", self.queue, "cat")
        self.assertIn("no policy", self.taskwire("topology", self.queue, "--config", str(config))[0])
        out, _ = self.taskwire("topology", self.queue, env=os.environ | {"TASKWIRE_API_URL": self.api_url})
        self.assertIn("no policy", out)

    def test_logins(self):
        reader_url = self.api_url.replace("//", "//reader:secret%2F%40@")
        self.assertIn("check the password", self.ask(reader_url, expect=77))
        self.http("PUT", "users/reader", {"password": "secret/@", "tags": ""})
        self.assertIn("rabbitmqctl set_user_tags reader management", self.ask(reader_url, expect=77))
        self.http("PUT", "users/reader", {"password": "secret/@", "tags": "management"})
        self.assertIn("access to vhost '/'", self.ask(reader_url, expect=77))
        self.http("PUT", "permissions/%2F/reader", {"configure": "", "write": "", "read": ""})
        self.http("PUT", f"operator-policies/%2F/{self.queue}", {"pattern": self.queue, "definition": {"expires": 9}})
        self.assertIn("finding: operator policy", self.ask(reader_url, expect=1))

    def test_it_follows_a_rotated_login(self):
        url_file = pathlib.Path(self.folder.name, "url")
        for user in "old", "new":
            self.http("PUT", f"users/{user}", {"password": "secret", "tags": "management"})
            self.http("PUT", f"permissions/%2F/{user}", dict.fromkeys(("configure", "write", "read"), ".*"))
        url_file.write_text(self.broker.replace("guest:guest", "old:secret"))
        self.produce("task")
        url = self.serve(lambda target: (OK, self.forward(target)))
        process = subprocess.Popen([*self.program("wait")[:2], "--url-file", url_file, "--api-url", url, self.queue],
                                   stderr=subprocess.DEVNULL)
        self.addCleanup(self.end, process)
        until(lambda: b"old:secret" in self.logins, "the first request")
        url_file.write_text(self.broker.replace("guest:guest", "new:secret"))
        until(lambda: b"new:secret" in self.logins, "the new login")

    def test_another_cluster_is_refused_but_not_another_node(self):
        self.produce("task")
        self.http("PUT", "users/plain", {"password": "secret", "tags": "management"})
        self.http("PUT", "permissions/%2F/plain", {"configure": "", "write": "", "read": ""})
        other = b'{"cluster_name":"rabbit@other"}'
        url = self.serve(lambda target: (OK, other if "/overview" in target else self.forward(target, b"plain:secret")))
        for command in ("topology",), ("status",), ("wait",), ("move", self.failed):
            _, err = self.taskwire(*command, self.queue, "--api-url", url, expect=78)
            self.assertIn("belongs to cluster 'rabbit@other'", err)
        self.addCleanup(self.http, "PUT", "cluster-name", self.http("GET", "cluster-name"))
        self.http("PUT", "cluster-name", {"name": self.http("GET", "overview")["node"] + ".example.com"})
        self.ask(url)

    def test_tls(self):
        self.assertIn("?cacertfile=", self.ask(self.https_url, expect=69))
        self.ask(f"{self.https_url}?cacertfile={CERTIFICATES}/ca.pem")
        self.broker = self.node.do("tls-url").strip()
        self.ask(self.https_url)
        for certificate, words in ("wrong-name", "elsewhere.example"), ("expired", "expired"):
            self.assertIn(words, self.ask(self.serve(lambda _: [OK], certificate), expect=69))

    def test_wrong_ports_and_paths(self):
        self.assertIn("AMQP port", self.ask(f"http://127.0.0.1:{self.node.port}", expect=69))
        self.assertIn("check --api-url", self.ask(self.https_url.replace("https", "http"), expect=69))
        self.assertIn("check --api-url", self.ask(self.api_url.replace("http", "https"), expect=69))
        self.assertIn("check --api-url", self.ask(self.api_url + "/elsewhere", expect=78))

    def test_pages_and_encoded_names(self):
        vhost = urllib.parse.quote("ü/ +?#%", safe="")
        self.http("PUT", "vhosts/" + vhost)
        self.broker += vhost
        self.queue = "zä/&+"
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            channel = connection.channel()
            for number in range(500):
                channel.queue_declare(self.rung(1000 + number), exclusive=True)
            channel.queue_declare(self.rung(77), durable=True, arguments=self.rung_arguments(77))
            channel.queue_declare(self.rung(78), durable=True)
            self.assertIn(self.rung(77), self.ask(self.api_url, "--prune"))

            def move_it_to_the_first_page(target):
                if target.endswith("page=2") and "retry" in target:
                    channel.queue_delete(self.rung(1000))
                return OK, self.forward(target)

            self.assertIn(self.rung(77), self.ask(self.serve(move_it_to_the_first_page), "--prune"))

    def test_a_proxy_with_a_prefix_and_chunks(self):
        def respond(target):
            self.assertRegex(target, "^/mq/api/")
            yield b"HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
            yield from (b"1\r\n%c\r\n" % each for each in self.forward(target))
            yield b"0\r\n\r\n"

        self.ask(self.serve(respond) + "/mq/")

    def test_a_proxy_that_decodes_the_vhost(self):
        self.http("PUT", "vhosts/other")
        self.addCleanup(self.http, "DELETE", "vhosts/other")
        for kind, path, body in (("policies", "p", {"pattern": "x", "definition": {"max-length": 1}}),
                                 ("operator-policies", "p", {"pattern": "x", "definition": {"max-length": 1}}),
                                 ("vhost-limits", "max-queues", {"value": 9}),
                                 ("queues", self.queue, {"durable": True})):
            with self.subTest(kind):
                url = self.serve(lambda target: (OK, self.forward(target.replace(f"/{kind}/%2F", f"/{kind}/"))))
                self.ask(url)
                self.http("PUT", f"{kind}/other/{path}", body)
                self.assertIn("answered for vhost 'other'", self.ask(url, expect=78))

    def test_bad_responses(self):
        self.declare()
        deep = b'{"filtered_count":1,"items":[{"name":"q","arguments":{"a":%s}}]}' % (b"[" * 10**5 + b"]" * 10**5)
        for pieces, status, words in (
                ([f"HTTP/1.1 302 Found\r\nLocation: {self.api_url}\r\n\r\n".encode()], 78, "not followed"),
                ([b"HTTP/1.1 503 Busy\r\n\r\n"], 69, "status 503"),
                ([b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n[]"], 69, "without a complete response"),
                ([b"220 mail\r\n"], 69, "not HTTP"),
                ([OK] + [bytes(1 << 20)] * 65, 69, "exceeds 64 MiB"),
                ([OK, b"<html>"], 78, "not that of RabbitMQ"),
                ([OK, b'{"filtered_count":1,"items":[7]}'], 78, "not that of RabbitMQ"),
                ([OK, deep], 78, "not that of RabbitMQ"),
                ([OK, b'{"filtered_count":0,"items":[]}'], 78, "the same broker")):
            with self.subTest(words):
                url = self.serve(lambda target: pieces if "/queues/" in target else (OK, self.forward(target)))
                self.assertIn(words, self.ask(url, expect=status))

    def test_a_slow_response_meets_the_deadline_and_ps_shows_no_password(self):
        asked, ended = threading.Event(), threading.Event()

        def trickle(_target):
            asked.set()
            yield OK
            while not ended.wait(0.1):
                yield b" "

        url = self.serve(trickle).replace("//", "//me:secret@")
        self.addCleanup(ended.set)
        process = subprocess.Popen(self.program("topology", self.queue, "--api-url", url, "--connect-timeout", "2s"),
                                   stderr=subprocess.PIPE)
        self.addCleanup(self.end, process)
        self.assertTrue(asked.wait(PATIENCE_S))
        self.assertIn("--api-url\0***\0", pathlib.Path(f"/proc/{process.pid}/cmdline").read_text())
        self.assertIn("no complete response within 6s", self.finish(process, 69)[1])


if __name__ == "__main__":
    worker_support.main()
