#!/usr/bin/env python3
"""The roll call and --exit-when-empty on a cluster of three nodes, of which one is lost."""
import pathlib
import signal
import socket
import subprocess
import threading

import pika

import worker_support
from admin_support import AdminCase
from harness.process import spawn
from worker_support import OwnBrokerCase, until


class LostNode(OwnBrokerCase, AdminCase):
    """The queue and the operating commands use the first node. Workers first connect to the node `lost`."""
    node_count = 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        _, cls.lost = cls.peers

    def setUp(self):
        super().setUp()
        self.standby = self.queue + ".reply.standby-roll-call"
        self.is_down = False
        self.addCleanup(self.bring_back)

    def lose(self, fault):
        self.is_down = True
        self.lost.do(fault)

    def bring_back(self):
        if self.is_down:
            self.lost.do("resume")
        self.is_down = False

    def spawn(self, *arguments, url=None):
        command = self.program(*arguments)
        command[3] = url or self.broker
        return spawn(self, command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)

    def worker_on_lost_node(self, *arguments, login="guest:guest"):
        return self.spawn("worker", self.queue, *arguments,
                          url=f"{self.lost.url},{self.url}".replace("guest:guest", login))

    def add_limited_user(self):
        """Adds a user whose permissions do not name the standby queue, and returns the login."""
        name = self.queue
        configure = rf"^{name}\\.((lease|reply)\\..+|roll-call|paused|schedule)$"
        read = rf"^({name}|{name}\\.failed|{name}\\.((retry|lease|reply)\\..+|roll-call|schedule))$"
        self.node.call(f"""U = <<"{name}">>, M = rabbit_auth_backend_internal, ok = M:add_user(U, <<"pw">>, U),
            ok = M:set_permissions(U, <<"/">>, <<"{configure}">>, <<"^amq\\\\.default$">>, <<"{read}">>, U).""")
        return f"{name}:pw"

    def test_commands_reach_the_workers_while_the_node_of_the_roll_call_is_stopped(self):
        gate, login = self.gate(), self.add_limited_user()
        self.produce()
        self.broker = self.url.replace("guest:guest", login)
        self.worker_on_lost_node("--ordinary-queues", "--shell", gate.shell(), login=login)
        self.until_status(workers=1)
        self.start("--ordinary-queues", self.queue, "--shell", gate.shell())
        self.until_status(workers=2)
        self.assertFalse(self.exists(self.standby))

        self.lose("stop")
        self.until_status(workers=2, running=0, other_consumers=0)
        self.assertIn("is paused; 2 workers confirmed", self.taskwire("pause", self.queue)[1])
        ids = self.taskwire("producer", "--print", "id", self.queue, "first", "second")[0].split()
        self.assertIn("first", self.taskwire("peek", "-n", "1", self.queue)[0])
        self.assertIn("is active; 2 workers confirmed", self.taskwire("resume", self.queue)[1])
        gate.await_begun(2)
        self.assertIn("1 running", self.taskwire("cancel", self.queue, ids[0])[1])
        gate.let_go()
        self.assertIn("holds 1 failed task", self.taskwire("wait", self.queue, expect=1)[1])

        self.bring_back()
        until(lambda: not self.exists(self.standby), "the end of the standby queue")
        self.until_status(workers=2, running=0, other_consumers=0)

    def test_wait_sees_a_fetched_task_through_the_stop_and_the_return_of_that_node(self):
        """A classic queue counts no consumer for a task taken with basic.get, so only the roll call shows the task."""
        gate = self.gate()
        self.given(b"task")
        with pika.BlockingConnection(pika.URLParameters(self.lost.url)) as connection:
            connection.channel().queue_declare(f"{self.queue}.roll-call", durable=True, auto_delete=True,
                                               arguments={"x-queue-type": "classic", "x-expires": 60_000})
        worker = self.start("--poll", "--once", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.until_status(running=1, consumers=0)
        waiting = self.spawn("wait", self.queue)
        self.lose("stop")
        self.until_status(running=1, consumers=0)
        self.bring_back()
        until(lambda: not self.exists(self.standby), "the end of the standby queue")
        self.taskwire("wait", "--timeout", "2s", self.queue, expect=75)
        self.assertIsNone(waiting.poll())

        self.lose("stop")
        gate.let_go()
        self.finish(worker, expect=0)
        self.finish(waiting, expect=0)  # although no worker is left to use the standby queue
        self.assertIn("may miss workers", self.taskwire("delete", "-y", self.queue, expect=69)[1])

    def test_a_worker_waits_for_the_tasks_of_a_killed_node(self):
        gate, done = self.gate(), pathlib.Path(self.folder.name, "done")
        self.produce(*"abcde")
        if self.version >= (4, 3):
            self.node.do("ctl", "set_policy", self.queue, f"^{self.queue}$", '{"consumer-disconnected-timeout":15000}')
        handler = (f'while read -r ticket body; do [ "$body" != a ] || (exec <&-; {gate.shell()}); '
                   f'echo "$body" >>{done}; echo "task-done $ticket 0"; done')
        worker = self.worker_on_lost_node("--stay-open", "--prefetch", "5", "--exit-when-empty", "--shell", handler)
        gate.await_begun()
        self.until_status(running=1, prefetched=4)
        self.lose("kill")
        self.assertIn(f"connection lost: 127.0.0.1:{self.lost.port} has disconnected;", self.hear(worker, "lost"))
        gate.let_go()
        _, err = self.finish(worker, expect=0)
        self.assertEqual(sorted(done.read_text().split()), list("abcde"), err)
        self.assertEqual("a dead node may still hold tasks" in err, self.version >= (4, 3), err)
        self.assertEqual(self.count(), 0)
        self.assertIn("forget_cluster_node", self.taskwire("delete", "-y", self.queue, expect=75)[1])

    def test_a_worker_does_not_wait_for_the_tasks_of_a_node_that_was_stopped(self):
        """Another client gets the worker's task, with a consumer that does not answer the roll call."""
        gate, taken = self.gate(), []
        self.produce("task")
        worker = self.worker_on_lost_node("--exit-when-empty", "--shell", gate.shell())
        gate.await_begun()
        self.channel.basic_consume(self.queue, lambda *delivery: taken.append(delivery), auto_ack=True)
        worker.send_signal(signal.SIGSTOP)  # so that the worker does not get the task back
        self.lose("stop")
        until(lambda: self.connection.process_data_events() or taken, "the redelivery")
        worker.send_signal(signal.SIGCONT)
        self.hear(worker, "reconnected")
        gate.let_go()
        self.assertNotIn("dead node", self.finish(worker, expect=0)[1])

    def test_commands_reach_the_workers_while_the_node_of_the_roll_call_is_dead(self):
        gate = self.gate()
        self.produce()
        self.worker_on_lost_node("--shell", gate.shell())
        self.until_status(workers=1)
        self.lose("kill")
        self.start(self.queue, "--shell", gate.shell())
        self.until_status(workers=2)
        task_id = self.taskwire("producer", "--print", "id", self.queue, "task")[0].strip()
        gate.await_begun()
        self.assertIn("1 running", self.taskwire("cancel", self.queue, task_id)[1])
        waiting = self.spawn("wait", self.queue)
        self.assertIn("node", self.hear(waiting, "cannot know whether"))
        self.assertIn("is paused; 2 workers confirmed", self.taskwire("pause", self.queue)[1])
        self.until_status(workers=2, silent_workers=0)  # the unresponsive roll-call queue has been replaced

        self.bring_back()
        self.assertIn("holds 1 failed task", self.finish(waiting, expect=1)[1])
        self.until_status(workers=2, running=0, other_consumers=0)
        self.assertFalse(self.exists(self.standby))

    def test_a_host_that_is_down_delays_only_the_first_connection(self):
        attempts = []
        with socket.create_server(("127.0.0.1", 0)) as listener:
            def hang_up():
                while len(attempts) < 10:
                    attempts.append(listener.accept()[0])
                    attempts[-1].close()

            threading.Thread(target=hang_up, daemon=True).start()
            self.produce()
            first = f"amqp://guest:guest@127.0.0.1:{listener.getsockname()[1]}/"
            self.spawn("worker", self.queue, "true", url=f"{first},{self.url}")
            self.until_status(workers=1)  # to answer, the worker opens a second connection
            self.assertEqual(len(attempts), 1)


if __name__ == "__main__":
    worker_support.main()
