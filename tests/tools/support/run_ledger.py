"""A file in which the commands of several workers record when they start and end."""
import bisect
import collections
import itertools
import pathlib
import time

Run = collections.namedtuple("Run", "start end worker")


class RunLedger:
    def __init__(self, folder, name="runs"):
        self.path = pathlib.Path(folder, name)
        self.path.touch()
        self.killed_at = {}  # by the worker's pid

    def command(self, work=":"):
        note = f"echo $PPID $$ ${{EPOCHREALTIME/,/.}} >>{self.path}"
        return ["bash", "-c", f"{note}; {work}; status=$?; {note}; exit $status"]

    def runs(self):
        times = collections.defaultdict(list)
        for line in self.path.read_text().split("\n")[:-1]:
            worker, command, timestamp = line.split()
            times[int(worker), command].append(float(timestamp))
        return sorted(Run(start, end or max(start, self.killed_at.get(worker, time.time())), worker)
                      for (worker, _), timestamps in times.items()
                      for start, end in itertools.zip_longest(timestamps[::2], timestamps[1::2]))

    def starts(self):
        return [each.start for each in self.runs()]

    def greatest_overlap(self):
        steps = sorted(step for each in self.runs() for step in ((each.start, 1), (each.end, -1)))
        return max(itertools.accumulate(change for _, change in steps))

    def mean_overlap(self, begin, end):
        return sum(max(0, min(each.end, end) - max(each.start, begin)) for each in self.runs()) / (end - begin)

    def most_starts_in(self, seconds):
        starts = self.starts()
        return max(bisect.bisect_left(starts, start + seconds) - index for index, start in enumerate(starts))
