"""Enters the times of the tests that passed in one run of ctest into tests/times.txt.

Usage: record_times.py JUNIT-REPORT
"""
import pathlib
import sys
from xml.etree import ElementTree

TIMES = pathlib.Path(__file__).resolve().parents[1] / "times.txt"
HEADER = "# TEST SECONDS, beside other tests on two cores. Written by tests/run.sh --record.\n"


def main(report: str) -> None:
    seconds = {name: int(time) for name, time in map(str.split, TIMES.read_text().splitlines()[1:])}
    for test in ElementTree.parse(report).iter("testcase"):
        if test.attrib["status"] == "run":
            seconds[test.attrib["name"]] = round(float(test.attrib["time"]))
    TIMES.write_text(HEADER + "".join(f"{name} {time}\n" for name, time in sorted(seconds.items())))


if __name__ == "__main__":
    main(*sys.argv[1:])
