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
from sites import LIMITED_SITES, SITES
from trial import Trial

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "support"))
from harness.broker import own_broker  # noqa: E402

JOB_NAMES, SITE_NAMES = [each.name for each in JOBS], [each.name for each in SITES + LIMITED_SITES]
NAME = os.path.basename(sys.argv[0])


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"jobs: {', '.join(JOB_NAMES)}")
    parser.add_argument("program", help="a taskwire program, or a git revision to build")
    parser.add_argument("--against", metavar="EARLIER", help="print the differences from this program or revision")
    parser.add_argument("--job", action="append", choices=JOB_NAMES, metavar="JOB", help="only this job; repeatable")
    parser.add_argument("--site", action="append", choices=SITE_NAMES, help="only this site; repeatable")
    parser.add_argument("--parallel", type=int, default=16, metavar="N", help="jobs at a time (default: 16)")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each process, with its costs and its log")
    options = parser.parse_args()
    if options.parallel < 1:
        parser.error("--parallel must be at least 1")
    return options


def find_or_build(program):
    if os.path.isfile(program):
        return os.path.abspath(program)
    build = subprocess.run([HERE / "build_release.sh", program], stdout=subprocess.PIPE, text=True)
    if build.returncode != 0:
        sys.exit(build.returncode)
    return build.stdout.strip()


def version_of(program):
    try:
        output = subprocess.check_output([program, "--version"], text=True, timeout=120)
    except (OSError, subprocess.SubprocessError) as error:
        sys.exit(f"{NAME}: expected an executable taskwire program: {error}")
    if not (version := re.match(r"taskwire (\d+)\.(\d+)\.(\d+)", output)):
        sys.exit(f"{NAME}: expected a taskwire program, but '{program} --version' prints {output[:60]!r}")
    return tuple(map(int, version.groups()))


def start_sites(sites, cleanup):
    """Returns the administrator of each site."""
    brokers = {}
    for conf in dict.fromkeys(site.conf for site in sites):
        brokers[conf] = cleanup.enter_context(own_broker(conf=conf))
    return [Admin(brokers[site.conf], site) for site in sites]


async def execute(trials, parallel):
    async def take_turns(remaining):
        for trial in remaining:
            await trial.execute()

    remaining = iter(trials)
    await asyncio.gather(*(take_turns(remaining) for _ in range(parallel)))


def run_jobs(program, version, folder, options, known):
    """Prints the table of jobs and sites, and returns the findings of each trial."""
    jobs = [each for each in JOBS if each.name in (options.job or JOB_NAMES)]
    sites = [each for each in SITES + LIMITED_SITES if each.name in options.site] if options.site else SITES
    folder.mkdir()
    with contextlib.ExitStack() as cleanup:
        admins = start_sites(sites, cleanup)
        print("== taskwire {}.{}.{} on RabbitMQ {}.{}: {}".format(*version, *admins[0].version, program), flush=True)
        trials = [Trial(program, job, site, admin, folder / f"{job.name}@{site.name}")
                  for job in jobs for site, admin in zip(sites, admins)]
        asyncio.run(execute(trials, options.parallel))
    if options.verbose:
        for trial in trials:
            report.print_processes(trial)
    results = {trial: judge(trial) for trial in trials}
    report.print_table(results, jobs, sites, known)
    return results


def main():
    options = parse_options()
    known = [entry for name in ("known-failures", "accepted-limits")
             for entry in known_failures.read(HERE / name, JOB_NAMES, SITE_NAMES)]
    program, earlier = find_or_build(options.program), options.against and find_or_build(options.against)
    version, earlier_version = version_of(program), earlier and version_of(earlier)
    with tempfile.TemporaryDirectory() as folder:
        results = run_jobs(program, version, pathlib.Path(folder, "now"), options, known)
        if earlier:
            earlier_results = run_jobs(earlier, earlier_version, pathlib.Path(folder, "earlier"), options, known)
            return report.print_differences(earlier_results, results)
        return report.print_surprises(results, known, is_partial=bool(options.job or options.site))


def run_and_exit(suite):
    signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))  # so that the brokers are stopped
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell ignores it for background commands
    try:
        sys.exit(0 if suite() else 1)
    except KeyboardInterrupt:
        print(f"{NAME}: interrupted", file=sys.stderr)
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)  # so that a shell loop ends too


if __name__ == "__main__":
    run_and_exit(main)
