#!/usr/bin/env python3
"""Runs the everyday jobs at every site, on brokers of its own. $TASKWIRE_BROKER_ROOT chooses their version."""
import argparse
import asyncio
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

import known_failures
import report
from admin import Admin
from jobs import JOBS
from judge import judge
from sites import SITES
from trial import Trial

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "chaos"))
from chaos_support import Broker  # noqa: E402

JOB_NAMES, SITE_NAMES = [each.name for each in JOBS], [each.name for each in SITES]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a taskwire program, or a git revision to build")
    parser.add_argument("--against", metavar="EARLIER", help="print the differences from this program or revision")
    parser.add_argument("--job", action="append", choices=JOB_NAMES, metavar="JOB", help="only this job; repeatable")
    parser.add_argument("--site", action="append", choices=SITE_NAMES, help="only this site; repeatable")
    parser.add_argument("--parallel", type=int, default=16, metavar="N", help="jobs at a time (default: 16)")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each process, with its costs and its log")
    return parser.parse_args()


def find_or_build(program):
    if os.path.isfile(program):
        return os.path.abspath(program)
    build = subprocess.run([HERE / "build_release.sh", program], stdout=subprocess.PIPE, text=True)
    if build.returncode != 0:
        sys.exit(build.returncode)
    return build.stdout.strip()


def start_sites(sites, folder, cleanup):
    """Returns the administrator of each site."""
    script = HERE.parent / "support" / "broker.sh"
    brokers = {}
    for conf in dict.fromkeys(site.conf for site in sites):
        home = str(folder / f"broker-{len(brokers)}")
        cleanup.callback(subprocess.run, [script, "stop", home])
        brokers[conf] = Broker(script, home, conf=conf)
    return [Admin(brokers[site.conf], site) for site in sites]


async def execute(trials, parallel):
    async def take_turns(remaining):
        for trial in remaining:
            await trial.execute()

    remaining = iter(trials)
    await asyncio.gather(*(take_turns(remaining) for _ in range(parallel)))


def run_jobs(program, folder, options):
    """Prints the table of jobs and sites, and returns the findings of each trial."""
    jobs = [each for each in JOBS if each.name in (options.job or JOB_NAMES)]
    sites = [each for each in SITES if each.name in (options.site or SITE_NAMES)]
    version = re.search(r"(\d+)\.(\d+)\.(\d+)", subprocess.check_output([program, "--version"], text=True))
    with contextlib.ExitStack() as cleanup:
        admins = start_sites(sites, folder, cleanup)
        print("== taskwire {} on RabbitMQ {}.{}".format(version[0], *admins[0].version), flush=True)
        trials = [Trial(program, job, site, admin, folder / f"{job.name}@{site.name}")
                  for job in jobs if job.since <= tuple(map(int, version.groups()))
                  for site, admin in zip(sites, admins)]
        asyncio.run(execute(trials, options.parallel))
    if options.verbose:
        for trial in trials:
            report.print_processes(trial)
    results = {trial: judge(trial) for trial in trials}
    report.print_table(results, jobs, sites)
    return results


def main():
    signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))  # so that the brokers are stopped
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell ignores it for background commands
    options = parse_options()
    known = known_failures.read(HERE / "known-failures", JOB_NAMES, SITE_NAMES)
    program, earlier = find_or_build(options.program), options.against and find_or_build(options.against)
    with tempfile.TemporaryDirectory() as folder:
        results = run_jobs(program, pathlib.Path(folder, "now"), options)
        if earlier:
            return report.print_differences(run_jobs(earlier, pathlib.Path(folder, "earlier"), options), results)
        return report.print_surprises(results, known)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
