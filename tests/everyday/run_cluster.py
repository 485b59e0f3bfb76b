#!/usr/bin/env python3
"""Runs everyday jobs on three nodes while one is lost. $TASKWIRE_BROKER_ROOT chooses their version."""
import argparse
import asyncio
import contextlib
import pathlib
import sys
import tempfile

import network
import report
from admin import Admin
from cluster_jobs import COLUMNS, JOBS
from judge import judge
from nodes import FAULTS, Cluster
from outage import HANG_S, ClusterTrial, Outage
from run import find_or_build, run_and_exit, version_of
from sites import NODE_LOSS, Site

FAULT_NAMES, JOB_NAMES = [each.name for each in FAULTS], [each.name for each in JOBS]
SKIPPED = 77


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a taskwire program, or a git revision to build")
    parser.add_argument("--beside", metavar="EARLIER", help="add a worker of this program or revision to the jobs")
    parser.add_argument("--fault", action="append", choices=FAULT_NAMES, help="only this fault; repeatable")
    parser.add_argument("--job", action="append", choices=JOB_NAMES, help="only this job; repeatable")
    parser.add_argument("--down", type=int, default=90, metavar="SECONDS",
                        help="keep the node down for at least this long (default: 90)")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each process, with its log")
    options = parser.parse_args()
    if not 0 <= options.down <= HANG_S:
        parser.error(f"--down must be between 0 and {HANG_S}")
    return options


def run_jobs(program, earlier, fault, options):
    """Returns the fault's row of the table, and whether all checks have passed."""
    try:
        network.enter()
    except OSError as error:
        print(f"skipped: cannot make a network namespace, which takes root: {error}")
        sys.exit(SKIPPED)
    with contextlib.ExitStack() as cleanup:
        folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        cluster = Cluster(cleanup)
        site = Site(fault.name, messages=NODE_LOSS)
        admin = Admin(cluster.witness, site)
        print("== {} on RabbitMQ {}.{}".format(fault.name, *admin.version), flush=True)
        outage = Outage(cluster, fault, options.down)
        trials = [ClusterTrial(outage, earlier, program, job, site, admin, folder / job.name)
                  for job in JOBS if job.name in (options.job or JOB_NAMES)]
        asyncio.run(outage.run(trials))
        results = {trial: judge(trial) for trial in trials}
        for trial, findings in results.items():
            if findings or options.verbose:
                report.print_processes(trial)
        for trial, findings in results.items():
            report.print_findings(trial, findings, "FAILED: ")
        sys.stdout.flush()
    has_passed = not any(results.values())
    return row_of(outage, trials, has_passed), has_passed


def row_of(outage, trials, has_passed):
    counts = [sum(map(count, trials)) for count in (lambda trial: len(trial.tasks), ClusterTrial.lost_count,
                                                    ClusterTrial.failed_count, ClusterTrial.repeat_count)]
    seconds = {column: f"{value:.1f} s" for trial in trials for column, value in trial.seconds.items()}
    return [outage.fault.name, *map(str, counts), *(seconds.get(each, "-") for each in COLUMNS),
            f"{outage.end_time - outage.start_time:.0f} s", "ok" if has_passed else "FAILED"]


def main():
    options = parse_options()
    program, earlier = find_or_build(options.program), options.beside and find_or_build(options.beside)
    for each in filter(None, (program, earlier)):
        print("taskwire {}.{}.{}: {}".format(*version_of(each), each), flush=True)
    rows, verdicts = zip(*(run_jobs(program, earlier, fault, options)
                           for fault in FAULTS if fault.name in (options.fault or FAULT_NAMES)))
    report.print_rows([["fault", "tasks", "lost", "failed", "repeats", *COLUMNS, "down", "checks"], *rows])
    return all(verdicts)


if __name__ == "__main__":
    run_and_exit(main)
