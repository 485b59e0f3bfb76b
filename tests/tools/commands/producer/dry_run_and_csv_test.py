"""taskwire producer --dry-run. Its output also shows that --csv and --records agree with Python's parsers."""
import csv
import io
import json
import os
import random
import select
import subprocess
import unittest

from harness.paths import TASKWIRE

ROWS = [{"name": "Zoë 🙂", "note": 'a,b;"c"\nd'}, {"name": "Bo", "note": ""}]


def dry_run(data, *options, expect=0):
    done = subprocess.run([TASKWIRE, "producer", "--dry-run", *options], input=data, capture_output=True, timeout=60,
                          env={"AMQP_URL": "amqp://127.0.0.1:1"})
    assert done.returncode == expect, (data, done.returncode, done.stderr)
    return done.stdout, done.stderr.decode()


def objects(data, *options):
    return [json.loads(each) for each in dry_run(data, *options)[0].splitlines()]


def as_csv(names, rows, **dialect):
    text = io.StringIO(newline="")
    csv.writer(text, **dialect).writerows([names, *rows])
    return text.getvalue()


class DryRun(unittest.TestCase):
    def test_random_tables_agree_with_pythons_reader(self):
        rng = random.Random(46)
        for _ in range(300):
            names = [f"name {number}" for number in range(rng.randint(2, 6))]
            rows = [["".join(rng.choices('ab1 ,;\t|"\'\\\r\nä€', k=rng.randint(0, 6))) for _ in names]
                    for _ in range(rng.randint(0, 50))]
            separator = rng.choice(",;\t|")
            text = as_csv(names, rows, delimiter=separator, quoting=rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL]))
            expected = [each for each in csv.DictReader(io.StringIO(text, newline=""), delimiter=separator)
                        if any(each.values())]
            self.assertEqual(objects(text.encode(), "--csv"), expected, text)

    def test_random_records_agree_with_pythons_reader(self):
        rng = random.Random(46)

        def value(depth):
            simple = [None, True, rng.random(), rng.getrandbits(70), "".join(rng.choices('a "\\]}{[,\nä', k=4))]
            return rng.choice(simple) if depth == 0 else rng.choice(
                [rng.choice(simple), [value(depth - 1) for _ in range(rng.randint(0, 3))], {"k": value(depth - 1)}])
        for _ in range(100):
            records = [{"v": value(3)} for _ in range(rng.randint(0, 9))]
            style = {"indent": rng.choice([None, 0, 2]), "ensure_ascii": rng.random() < 0.5}
            for text in (json.dumps(records, **style), "\n".join(json.dumps(each, **style) for each in records)):
                self.assertEqual(objects(text.encode(), "--records"), records, text)
            text = json.dumps({"before": value(3), "k": {"k": records, "after": value(3)}}, **style)
            self.assertEqual(objects(text.encode(), "--records-at", ".k.k"), records, text)

    def test_records_in_one_line_have_different_ids(self):
        self.assertEqual(dry_run(b"[1,2,3,\n4]", "--records", "--id", "line", "--print", "id")[0], b"1\n1-2\n1-3\n2\n")

    def test_quiet_does_not_hide_skipped_input(self):
        self.assertIn("skipped as a title", dry_run(b"Guests\n\na,b\n1,2\n", "-q", "--csv")[1])
        self.assertIn("stdin is not read", dry_run(b"a\n", "-q", "--", "q", "-")[1])

    def test_encodings(self):
        table = as_csv(list(ROWS[0]), [each.values() for each in ROWS], delimiter="\t")
        for option, text in (("--csv", table), ("--records", json.dumps(ROWS, ensure_ascii=False))):
            for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
                self.assertEqual(objects(("\ufeff" + text).encode(encoding), option, "--encoding", "cp1252"), ROWS)
                self.assertEqual(objects(text.encode(encoding), option, "--encoding", encoding), ROWS)
            for encoding in ("utf-16-le", "utf-16-be"):
                out, err = dry_run(text.encode(encoding), option, expect=65)
                self.assertEqual(out, b"")
                self.assertRegex(err, "(?s)NUL byte.*UTF-16.*--encoding.*-print0")
        for encoding, wrong in (("utf-16-be", "utf-16"), ("utf-16-le", "utf-16be")):
            _, err = dry_run(table.encode(encoding), "--csv", "--encoding", wrong, expect=65)
            self.assertIn("utf-16le or utf-16be", err)
        self.assertEqual(objects("a\n5 € für\n".encode("cp1252"), "--csv", "--encoding", "CP1252"), [{"a": "5 € für"}])

    def test_bad_rows_are_named_and_the_others_shown(self):
        out, err = dry_run(b"a,b\n1,2\n3\n4,5\n", "--csv", "q", expect=65)
        self.assertEqual(len(out.splitlines()), 2)
        self.assertIn("line 3: the row has only 1 of 2 cells", err)
        self.assertIn("task 1 (line 1): it is larger", dry_run(b'["abc"]', "--records", "--max-size", "2", expect=1)[1])

    def test_other_input(self):
        self.assertEqual(dry_run(b"", "q", "a", "b")[0], b"a\nb\n")
        self.assertEqual(dry_run(b"a\nb\0c", "-0")[0], b"a\nb\0c\0")
        task, = objects(b"a\n", "--print", "json", "--id", "line", "-H", "k=v")
        self.assertEqual((task["body"], task["id"], task["headers"]), ("a", "1", {"k": "v", "taskwire-line": True}))

    def test_it_stops_where_a_real_run_would(self):
        options = ["--max-size", "1", "--stop-on-error", "q"]
        self.assertEqual(dry_run(b"a\nbb\nc\n", *options, expect=75)[0], b"a\n")
        self.assertEqual(dry_run(b"", *options, "a", "bb", "c", expect=75)[0], b"a\n")
        self.assertEqual(dry_run(b"", *options, "a", "bb", expect=1)[0], b"a\n")

    def test_it_waits_for_a_non_blocking_stdin(self):
        source, sink = os.pipe()
        os.set_blocking(source, False)
        with subprocess.Popen([TASKWIRE, "producer", "--dry-run"], stdin=source, stdout=subprocess.PIPE) as process:
            with open(sink, "wb", buffering=0) as pipe:
                for number in range(100):
                    pipe.write(b"task number %d\n" % number)
                    self.assertEqual(process.stdout.readline(), b"task number %d\n" % number)
            self.assertEqual(process.wait(60), 0)
        os.close(source)

    def test_a_pause_ends_the_csv_sample(self):
        with subprocess.Popen([TASKWIRE, "producer", "--dry-run", "--csv"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as process:
            process.stdin.write(b"a,b\n1,2\n3,")
            self.assertTrue(select.select([process.stdout], [], [], 60)[0])
            self.assertEqual(process.communicate(b"4\n", 60)[0], b'{"a":"1","b":"2"}\n{"a":"3","b":"4"}\n')

    def test_rows_that_are_held_at_a_pause_are_reported(self):
        with subprocess.Popen([TASKWIRE, "producer", "-q", "--dry-run", "--csv"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
            process.stdin.write(b"name\nLee, Ann\n")
            self.assertTrue(select.select([process.stderr], [], [], 60)[0])
            tasks, messages = process.communicate(b"Bo\nCy\n", 60)
            self.assertEqual((tasks.count(b'{"name"'), messages.count(b"paused after line 2")), (3, 1))

    def test_repeated_complaints_are_counted(self):
        text = b"id;city\n" + b"1;S\xe3o Paulo\n2;Rome\nid;city\n" * 100 + b"3\n"
        messages = dry_run(text, "--csv", "-q", expect=65)[1]
        for each in ("--encoding", "repeats the header"):
            self.assertEqual(messages.count(each), 6)
            self.assertRegex(messages, "95 more like this.*" + each)
            self.assertEqual(dry_run(text, "--csv", "-v", expect=65)[1].count(each), 100)
        self.assertIn("line 302: the row has only 1 of 2 cells", messages)

    def test_no_header_line_is_advised_below_unsent_rows(self):
        messages = dry_run(b"a,b\nbad\n1,2\nb,a\n3,4\n", "--csv", "--stop-on-error", expect=65)[1]
        self.assertIn("publish the unsent rows above", messages)
        self.assertNotIn("--header-line", messages)

    def test_jsonl_points_to_records(self):
        for data in (b'{"id": 1, "path": "a"}', b'{"id": 1}', b'[{"a": 1}]', b'{\n"a": 1\n}'):
            self.assertIn("use --records instead of --jsonl", dry_run(data, "--jsonl", expect=65)[1])
        self.assertNotIn("--records", dry_run(b'{"body": 1, "dealy": 1}', "--jsonl", expect=65)[1])

    def test_options_that_do_not_go_together(self):
        for options, text in ((["--csv", "-d", ";"], "did you mean --separator"), (["--csv", "--records"], "only one"),
                              (["--csv", "--records-at", ".a"], "only one of --csv, --records-at"),
                              (["--csv", "q", "a.csv"], "write < FILE"), (["--ragged"], "needs --csv"),
                              (["--keep-order"], "needs --wait"), (["--reply-queue-type", "quorum"], "needs --wait"),
                              (["--wait", "--reply-to", "r"], "which sets it"),
                              (["--wait", "--cc", "q"], "each copy would reply"),
                              (["--csv", "--columns", "a,a"], "twice"), (["--csv", "--encoding", "sjis"], "iconv")):
            self.assertIn(text, dry_run(b"", *options, expect=64)[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
