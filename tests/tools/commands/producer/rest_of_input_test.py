"""After an early stop, --rejects holds all that was not published, or the producer says what is missing."""
import json
import pathlib
import resource
import signal
import subprocess

import worker_support
from admin_support import AdminCase
from harness.process import spawn
from worker_support import PATIENCE_S

COUNT = 50_000  # several chunks of input
LINES = "".join(f"{number}\n" for number in range(COUNT))


class Rest(AdminCase):
    def setUp(self):
        super().setUp()
        self.input, self.rejects = (pathlib.Path(self.folder.name, name) for name in ("all", "left"))
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-max-length": 3, "x-overflow": "reject-publish"})

    def publish_file(self, text, *options, expect=75, **more):
        """The queue nacks the fourth task, which stops the producer."""
        self.input.write_text(text)
        with self.input.open() as stdin:
            return self.taskwire("producer", "-W", "1", "--stop-on-error", "--rejects", self.rejects, *options,
                                 self.queue, input=None, stdin=stdin, expect=expect, **more)

    def test_the_rest_of_a_file_is_saved(self):
        self.assertIn(f"{COUNT - 4} tasks not sent, and saved in", self.publish_file(LINES)[1])
        self.assertTrue(self.rejects.read_text() == LINES.removeprefix("0\n1\n2\n"))

    def test_rows_keep_their_header(self):
        rows = [f'{number},"two\nlines"\n' for number in range(COUNT)]
        self.publish_file("id,text\n" + "".join(rows), "--csv")
        self.assertTrue(self.rejects.read_text() == "id,text\n" + "".join(rows[3:]))

    def test_records_of_an_array_are_saved_one_per_line(self):
        records = [{"id": number} for number in range(COUNT)]
        self.publish_file(json.dumps(records, indent=1), "--records")
        self.assertTrue([json.loads(each) for each in self.rejects.read_text().splitlines()] == records[3:])

    def test_with_wait_it_follows_the_tasks_without_results(self):
        self.publish_file(LINES, "--wait", "--wait-timeout", "2s")
        self.assertTrue(self.rejects.read_text() == LINES)

    def test_a_stream_gets_it_too(self):
        self.rejects = "/dev/stdout"
        text = LINES * 10
        self.assertTrue(self.publish_file(text)[0] == text.removeprefix("0\n1\n2\n"))

    def test_all_is_saved_if_the_producer_cannot_start(self):
        self.channel.queue_delete(self.queue)
        self.publish_file(LINES, expect=78)
        self.assertTrue(self.rejects.read_text() == LINES)
        err = self.taskwire("producer", "-q", "--rejects", self.rejects, self.queue, input="other\n", expect=78)[1]
        self.assertIn("none of the input was added", err)
        self.assertTrue(self.rejects.read_text() == LINES)

    def test_the_rest_of_a_pipe_is_reported_as_missing(self):
        err = self.taskwire("producer", "-q", "-W", "1", "--stop-on-error", "--rejects", self.rejects, self.queue,
                            input=LINES, expect=75)[1]
        last = int(self.rejects.read_text().split()[-1]) + 1
        self.assertRegex(err, f"up to line {last} are saved in .*; any later ones are missing")

    def test_a_fault_in_the_rest_is_reported(self):
        records = "".join(f'{{"id":{number}}}\n' for number in range(COUNT))
        err = self.publish_file(records + "[{]", "--records", "-q")[1]
        self.assertIn("any later ones are missing", err)

    def test_a_full_disk_is_reported(self):
        def limit_file_size():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, 100_000))

        err = self.publish_file(LINES, "-q", preexec_fn=limit_file_size)[1]
        self.assertIn("the rest of the input is missing", err)

    def test_a_signal_ends_the_saving(self):
        self.input.write_text(LINES * 100)
        with self.input.open() as stdin:
            producer = spawn(self, self.program("producer", "-q", "-W", "1", "--stop-on-error", "--rejects",
                                                "/dev/stdout", self.queue),
                             stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        producer.stdout.read(1)
        producer.terminate()
        self.assertIn("any later ones are missing", self.finish(producer, 75)[1])

    def test_an_endless_body_is_refused(self):
        with open("/dev/zero", "rb") as zeros:
            for options in ([], ["--dry-run"]):
                done = subprocess.run(self.program("producer", "-w", *options, self.queue), stdin=zeros, text=True,
                                      capture_output=True, timeout=PATIENCE_S)
                self.assertEqual(done.returncode, 1, done.stderr)
                self.assertIn("larger than --max-size", done.stderr)


if __name__ == "__main__":
    worker_support.main()
