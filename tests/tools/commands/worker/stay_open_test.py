#!/usr/bin/env python3
"""taskwire worker --stay-open: the protocol, recycling and prefetch, and children that misbehave."""
import json
import os
import re
import signal
import subprocess
import sys
import time

import signals
import worker_support
from harness.paths import PRODUCER, TASKWIRE
from harness.process import is_running
from stay_open_support import DONE, StayOpenCase, loop
from worker_support import Gate, children_of, until


def python(statements, before=""):
    return ["--", sys.executable, "-c", f"import json, os, sys, time\n{before}\nfor line in sys.stdin:\n {statements}"]


class Protocol(StayOpenCase):
    def test_one_child_serves_all_tasks_and_exits_at_the_end_of_stdin(self):
        self.given(b"a b", b"", b"c")
        out, err = self.serve("--shell", loop(f'printf "%s" "$$ $ticket $body;"; {DONE}')[1] + "; echo bye")
        pids, tickets, bodies = zip(*re.findall(r"(\d+) ([a-z0-9]+) (.*?);", out))
        self.assertEqual((len(set(pids)), len(set(tickets)), bodies), (1, 3, ("a b", "", "c")))
        self.assertTrue(out.endswith(";bye\n"), out)
        self.assertIn("3 ok", err)

    def test_a_json_request_has_the_task_its_ticket_and_its_queue(self):
        self.given(b"two\nlines" * 100_000, message_id="m", headers={"to": "ann"})
        out, _ = self.serve("--jsonl", *python(
            'print(line, "task-done", json.loads(line)["ticket"], 0, flush=True)'))
        task = json.loads(out)
        self.assertEqual((task["body"], task["id"], task["headers"], task["queue"]),
                         ("two\nlines" * 100_000, "m", {"to": "ann"}, self.queue))

    def test_a_body_with_the_terminator_is_unfit(self):
        self.given(b"a\nb", b"a\0b")
        script = """while IFS= read -rd '' request; do echo "${request#* }"; echo "task-done ${request%% *} 0"; done"""
        self.assertEqual(self.serve("-0", "bash", "-c", script, expect=1)[0], "a\nb\n")
        self.assertRegex(self.failure()["task-error"], "^unfit .* NUL .*use --jsonl")

    def test_a_status_means_what_an_exit_status_means(self):
        self.given(b"3", b"65 bad input", b"99", b"0")
        script = loop('echo "why $body" >&2; echo "task-done $ticket $body"')
        out, err = self.serve("--retry", "none", "--stop-codes", "99", *script, expect=1)
        self.assertEqual([(each["task-error"], each["task-exit"], each["task-stderr"])
                          for each in (self.failure(), self.failure())],
                         [("exit status 3: why 3", 3, "why 3\n"),
                          ("exit status 65: bad input", 65, "why 65 bad input\n")])
        self.assertEqual((out, self.count()), ("", 1), err)

    def test_a_time_after_status_75_replaces_the_delay_of_the_retry(self):
        self.given(b"task")
        out, err = self.serve("--retry", "1h", "--jsonl", *python(
            'task = json.loads(line); print(time.time()); '
            'print("task-done", task["ticket"], 0 if "headers" in task else "75 2.5s, busy", flush=True)'))
        first, second = map(float, out.split())
        self.assertGreaterEqual(second - first, 2.5)
        self.assertIn("exit status 75: 2.5s, busy; attempt 2 in 2.5s", err)

    def test_output_belongs_to_its_task(self):
        for name in "ab":
            self.given(name.encode(), message_id=name)
        script = loop(f'printf "out $body"; echo "err $body" >&2; {DONE}')
        out, err = self.serve("--output", "tag", "--log-format", "json", *script)
        self.assertEqual(re.findall(r"(\w) \| out (\w)\n", out), [("a", "a"), ("b", "b")])
        records = [each for each in map(json.loads, err.splitlines()) if "task" in each]
        self.assertEqual([(each["task"], each["event"], each.get("message")) for each in records],
                         [("a", "printed", "err a"), ("a", "over", None),
                          ("b", "printed", "err b"), ("b", "over", None)])

    def test_what_makes_no_sense_is_refused(self):
        for arguments, text in ((["--batch", "2", "q", "cat"], "--batch cannot be combined"),
                                (["q"], "needs a COMMAND"),
                                (["q", "echo", "{}"], "{} cannot be used"), (["q", "cat", "{file}"], "{file} cannot"),
                                (["--final-newline", "q", "cat"], "--final-newline cannot be combined"),
                                (["-j", "4", "--prefetch", "2", "q", "cat"], "at least --jobs (4)"),
                                (["--child-max-memory", "500", "q", "cat"], "such as 500M")):
            self.assertIn(text, self.work("--stay-open", *arguments, expect=64)[1])
        self.assertIn("needs --stay-open", self.work("--child-max-tasks", "1", "q", "cat", expect=64)[1])


class Lifetime(StayOpenCase):
    def test_the_timeout_leaves_out_the_start(self):
        self.given(b"0", b"100", b"0")
        _, err = self.serve("--timeout", "1s", "--retry", "none", "--shell",
                            "sleep 1.2; " + loop(f"sleep $body; {DONE}")[1], expect=1)
        self.assertIn("2 ok, 1 failed", err)
        self.assertEqual(self.failure()["task-error"], "timeout after 1s")

    def test_the_start_timeout_covers_the_start_behind_a_relay(self):
        self.given(b"task")
        _, err = self.serve("--timeout", "100ms", "--start-timeout", "1m", "--retry", "none", "--shell",
                            f"cat | {{ sleep 0.5; {loop(DONE)[1]}; }}")
        self.assertIn("1 ok, 0 failed", err)

    def test_the_processes_of_a_child_end_with_it(self):
        self.given(b"kill -9 $$", b"true")
        out, err = self.serve("--retry", "none", "--kill-after", "500ms", "--shell",
                              "trap '' TERM; sleep 100 >&- 2>&- & echo $!; " + loop(f"eval $body; {DONE}")[1], expect=1)
        self.assertIn("signal 9", self.failure()["task-error"])
        self.assertEqual([is_running(int(pid)) for pid in out.split()], [False, False])
        self.assertEqual(err.count("terminating the processes"), 2, err)

    def test_the_processes_of_a_child_may_finish_after_its_clean_exit(self):
        self.given(b"task")
        stored = os.path.join(self.folder.name, "stored")
        _, err = self.serve("--kill-after", "1h", "--shell", f"{loop(DONE)[1]}; (sleep 2; touch {stored}) &")
        self.assertTrue(os.path.exists(stored))
        self.assertRegex(err, r"\A1 ok, 0 failed")

    def test_a_failure_or_a_hurried_stop_does_not_wait_for_them(self):
        self.declare()
        for options, status in (([], 3), (["--drain-timeout", "1s"], 0)):
            with self.subTest(status=status):
                self.publish(b"task")
                out, err = self.serve("--kill-after", "1h", *options, "--shell",
                                      f"sleep 100 >&- 2>&- & echo $!; {loop(DONE)[1]}; exit {status}")
                self.assertFalse(is_running(int(out)))
                self.assertIn("terminating the processes", err)

    def test_a_child_that_exits_between_tasks_costs_nothing(self):
        self.given(*[b"task"] * 30)
        _, err = self.serve("--shell", f"read -r ticket body; {DONE}")
        self.assertRegex(err, r"\A30 ok, 0 failed")

    def test_a_child_that_fails_to_start_is_restarted(self):
        self.given(b"task")
        flag = os.path.join(self.folder.name, "flag")
        _, err = self.serve("--shell", f"if mkdir {flag} 2>&-; then echo no database >&2; exit 3; fi; " + loop(DONE)[1])
        self.assertIn("exit status 3 before it read a request: no database", err)
        self.assertIn("1 ok, 0 failed", err)

    def test_children_are_recycled_by_count_and_by_memory(self):
        # After a memory check, the worker skips further checks for twenty times as long as the check took. A task must
        # outlast that pause.
        report = 'print(os.getpid(), "task-done", line.split()[0], 0, flush=True)'
        for limit, work in ((["--child-max-tasks", "2"], ""),
                            (["--child-max-memory", "100M"], 'kept.append(b"x" * 60_000_000); time.sleep(0.5); ')):
            self.given(*[b"task"] * 6)
            pids = self.serve(*limit, *python(work + report, "kept = []"))[0].split()
            self.assertEqual([pids.count(each) for each in pids], [2] * 6, limit)

    def test_memory_that_a_child_shares_with_its_processes_counts_once(self):
        self.given(b"a", b"b")
        out, err = self.serve("--child-max-memory", "150M", *python(
            'print(os.getpid(), "task-done", line.split()[0], 0, flush=True); time.sleep(0.3)',
            before='import multiprocessing; model = b"x" * 50_000_000; pool = multiprocessing.Pool(3)'))
        self.assertEqual(len(set(out.split())), 1, err)

    def test_the_drain_timeout_ends_a_child_that_ignores_the_end_of_stdin(self):
        self.given(b"task")
        worker = self.launch("--drain-timeout", "100ms", "--kill-after", "1h", "--shell",
                             loop(f"echo ran; {DONE}")[1] + "; sleep 3600")
        worker.stdout.readline()
        self.until_count(0)
        worker.terminate()
        worker.communicate(timeout=30)

    def test_usr2_loads_new_code_after_the_running_task(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.given(b"a", b"b")
        process = self.launch("--max-tasks", "2", *loop(f"{gate.shell()}; echo $$; {DONE}"))
        gate.await_begun()
        process.send_signal(signal.SIGUSR2)
        self.hear(process, "USR2")
        gate.let_go(2)
        out, err = self.finish(process, expect=0)
        self.assertEqual(len(set(out.split())), 2)
        self.assertIn("2 ok, 0 failed", err)

    def test_a_second_signal_ends_a_child_that_ignores_the_end_of_stdin(self):
        self.declare()
        process = self.launch("--kill-after", "1h", "--shell", "echo up >&2; cat; echo eof >&2; sleep 1000")
        self.hear(process, "up")
        process.terminate()
        self.hear(process, "eof")
        signals.send_another(process, signal.SIGTERM)
        self.finish(process, expect=128 + signal.SIGTERM)


class Prefetch(StayOpenCase):
    def hold(self, *arguments):
        """Returns a worker whose two children are each running a task."""
        self.gate = Gate(self.folder.name)
        self.addCleanup(self.gate.close)
        self.given(*[b"task"] * 20)
        process = self.launch("-j", "2", *arguments, *loop(f"{self.gate.shell()}; {DONE}"))
        self.gate.await_begun(2)
        return process

    def test_the_default_is_one_task_for_each_slot(self):
        self.hold()
        self.until_count(18)

    def test_the_death_of_a_child_costs_only_its_running_task(self):
        process = self.hold("--prefetch", "8", "--retry", "none", "--exit-when-empty")
        self.until_count(12)
        os.kill(int(children_of(process)[-1]), signal.SIGKILL)
        self.hear(process, "signal 9")
        self.gate.let_go(20)
        self.assertIn("19 ok, 1 failed", self.finish(process, expect=1)[1])

    def test_a_task_costs_one_write_and_one_read_of_each_pipe(self):
        """The kernel's counts leave out sockets."""
        def count_calls():
            self.publish(*[b"task"] * 500, b"last")
            process.stdout.readline()
            with open(f"/proc/{process.pid}/io", encoding="ascii") as file:
                return [int(line.split()[1]) for line in file if line.startswith(("syscr", "syscw"))]

        self.declare()
        process = self.launch("-q", "--prefetch", "64", *loop(f'[ "$body" = task ] || echo; {DONE}'))
        before = count_calls()
        reads, writes = (end - start for start, end in zip(before, count_calls()))
        self.assertLess(reads, 2.1 * 500)
        self.assertLess(writes, 1.1 * 500)

    def test_stderr_belongs_to_its_task_while_the_next_one_waits(self):
        """Stdout is ready first, and a read of it can find an answer that is newer than the last poll of stderr."""
        self.given(*[str(number).encode() for number in range(300)])
        self.serve("-q", "--prefetch", "64", "--retry", "none",
                   *loop('echo; echo "$body" >&2; echo "task-done $ticket 65"'), expect=1)
        self.assertCountEqual([self.failure().get("task-stderr") for _ in range(300)],
                              [f"{number}\n" for number in range(300)])

    def test_stops_at_full_speed_charge_no_task(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.publish(*[b"task"] * 3000)
        self.until_count(3000)
        done = 0
        for _ in range(4):
            process = self.launch("-j", "2", "--prefetch", "64", *loop(f"echo; {DONE}"))
            for _ in range(50):
                process.stdout.readline()
            process.terminate()
            done += int(re.search(r"(\d+) ok", self.finish(process, expect=0)[1])[1])
        self.until_count(3000 - done)
        out, _ = self.work("--jsonl", "--exit-when-empty", self.queue)
        self.assertEqual(re.findall(rb'"redelivered":true|task-crashes|task-redelivered', out), [])


class Misbehaviour(StayOpenCase):
    """The mistakes of a handler; see tools/docs/handlers.md."""

    def fails(self, error, *command):
        """Checks that two tasks fail with `error`. The second failure shows that the child was replaced."""
        self.given(b"a", b"b")
        _, err = self.serve("--retry", "none", *command, expect=1)
        for _ in range(2):
            self.assertRegex(self.failure()["task-error"], error)
        return err

    def succeeds(self, *command):
        self.given(b"a", b"b")
        out, err = self.serve(*command)
        self.assertIn("2 ok, 0 failed", err)
        return out, err

    def test_cat(self):
        self.fails("^exit status 0 without an answer: .*did not flush", "cat")

    def test_a_wrong_ticket(self):
        self.fails("without an answer: .*with the request's ticket", *loop('echo "task-done x$ticket 0"'))

    def test_an_exit_without_an_answer(self):
        self.fails("^exit status 0 without an answer: bye$", *loop("echo bye >&2; exit 0"))

    def test_a_malformed_answer(self):
        self.fails("^protocol error: .* found 'ok'$", *loop('echo "task-done $ticket ok"'))

    def test_closed_stdout(self):
        self.fails("^protocol error: the child closed its stdout", *loop("exec >&-; sleep 1000"))

    def test_sigstop(self):
        err = self.fails("^timeout after 500ms", "--timeout", "500ms", *loop("kill -STOP $$"))
        self.assertIn("a signal has stopped its command", err)
        self.assertEqual(err.count("--start-timeout"), 1)

    def test_no_flush(self):
        _, err = self.succeeds(*python('print("task-done", line.split()[0], 0)',
                                       "sys.stdout = open(1, 'w', closefd=False)"))
        self.assertIn("probably did not flush", err)

    def test_no_flush_beside_a_busy_thread(self):
        self.given(b"task")
        process = self.launch(*python("pass", "import threading as t; t.Thread(target=time.sleep, args=[99]).start()"))
        self.hear(process, "probably did not flush")

    def test_an_inner_command_that_reads_stdin(self):
        self.assertRegex(self.succeeds(*loop(f"cat; {DONE}"))[1], "inner command 'cat' .* </dev/null")

    def test_a_pipeline_that_waits_for_input_while_it_works_is_left_alone(self):
        self.assertRegex(self.succeeds("--shell", "cat | " + loop(f"sleep 1; {DONE}")[1])[1], r"\A2 ok")

    def test_a_child_whose_work_goes_on_elsewhere_is_left_alone(self):
        later = f"sh -c 'ticket=$0; sleep 0.7; {DONE}' $ticket </dev/null"
        timer = 'import signal as s; s.signal(s.SIGALRM, lambda *_: print("task-done", line.split()[0], 0, flush=True))'
        for place, command in (("another session", loop(f"setsid {later} & :")),
                               ("an orphan", loop(f"setsid -f {later}")),
                               ("a timer", python("s.setitimer(s.ITIMER_REAL, 0.7)", timer))):
            with self.subTest(place):
                self.given(b"task")
                self.assertNotIn("Closing its stdin", self.serve("--retry", "none", *command)[1])

    def test_two_answers(self):
        out, _ = self.succeeds(*loop(f'{DONE}; echo "task-done $ticket 1"'))
        self.assertRegex(out, r"\A(task-done \w+ 1\n){2}\Z")

    def test_an_answer_split_across_writes(self):
        self.assertEqual(self.succeeds(*loop("""for part in task- done " $ticket" ' ' 0; do
            printf %s "$part"; sleep 0.02; done; echo"""))[0], "")

    def test_ignoring_the_end_of_stdin(self):
        self.succeeds("--kill-after", "200ms", "--shell", "trap '' TERM; " + loop(DONE)[1] + "; sleep 1000")

    def test_a_gigabyte_without_a_newline(self):
        self.given(b"task")
        process = self.start("--stay-open", self.queue, *loop(f"head -c 1G /dev/zero; {DONE}; echo sent >&2"),
                             stdout=subprocess.DEVNULL)
        self.hear(process, "sent")
        with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
            peak_kib = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
        process.terminate()
        self.assertIn("1 ok", self.finish(process, expect=0)[1])
        self.assertLess(peak_kib, 500_000 if os.environ.get("TASKWIRE_SANITIZE") else 50_000)

    def test_children_that_never_get_going(self):
        self.given(*[b"task"] * 3)
        started = time.monotonic()
        cases = {"read no request within --start-timeout": ["--start-timeout", "200ms", "--output", "discard", "yes"],
                 "closed its stdin": ["--shell", "exec <&-; sleep 1000"],
                 "ended with exit status 1 before it read a request": ["false"]}
        for text, process in [(text, self.launch(*command)) for text, command in cases.items()]:
            self.assertEqual(self.finish(process, expect=78)[1].count(text), 4)
        self.assertGreater(time.monotonic() - started, 7)
        self.assert_untouched(3)


class Observability(StayOpenCase):
    def test_the_trace_context_reaches_the_command(self):
        parent = "00-" + "a" * 32 + "-" + "b" * 16 + "-01"
        self.declare()
        for value in (parent, "not a context"):
            subprocess.run([*PRODUCER, "-qu", self.broker, self.queue, "task"], check=True,
                           env={**os.environ, "TRACEPARENT": value, "TRACESTATE": "k=v"})
        out, _ = self.work("--exit-when-empty", self.queue, "--shell", 'echo "$TRACEPARENT $TRACESTATE"')
        self.assertEqual(out.decode(), f"{parent} k=v\n \n")

    def test_an_invalid_trace_context_is_dropped_and_two_are_never_mixed(self):
        parent = "00-" + "a" * 32 + "-" + "b" * 16 + "-01"
        invalid = [parent.replace("a", "0"), parent.replace("b", "0"), "ff" + parent[2:], parent + "-more"]
        self.declare()
        for value in invalid:
            subprocess.run([*PRODUCER, "-qu", self.broker, self.queue, "task"], check=True,
                           env={**os.environ, "TRACEPARENT": value})
            self.assertNotIn("traceparent", self.take()[1].headers or {})
        for headers in ({"traceparent": parent}, {"tracestate": "k=v"},
                        *({"traceparent": value, "tracestate": "k=v"} for value in invalid)):
            self.publish(b"task", headers=headers)
        out, _ = self.work("--max-tasks", "6", self.queue, "--shell", 'echo "$TRACEPARENT $TRACESTATE"',
                           env={**os.environ, "TRACEPARENT": "own", "TRACESTATE": "own=1"})
        self.assertEqual(out.decode().splitlines(), [f"{parent} "] + ["own own=1"] * 5)

    def test_the_metrics_have_the_time_that_tasks_waited(self):
        self.given(b"task", timestamp=int(time.time()) - 100)
        self.publish(b"without a timestamp")
        socket = os.path.join(self.folder.name, "health")
        self.launch("--health", socket, *loop(DONE))

        def metrics():
            return subprocess.run([TASKWIRE, "check", f"unix:{socket}:/metrics"], capture_output=True,
                                  text=True).stdout

        until(lambda: 'outcome="done"} 2' in metrics(), "both tasks")
        buckets = dict(re.findall(r'task_wait_seconds_bucket.*le="(.*?)"} (\d+)', metrics()))
        self.assertEqual((buckets["60"], buckets["300"], buckets["+Inf"]), ("0", "1", "1"))


if __name__ == "__main__":
    worker_support.main()
