"""Prints results: dictionaries from each trial to the judge's findings."""
import re
import shlex

import budgets


def title(trial):
    return f"{trial.job.name} at {trial.site.name}"


def checks_of(findings):
    return {check for check, _ in findings}


def split_findings(trial, findings, known_failures):
    """Returns the new findings and the known ones."""
    known = [each for each in findings if any(entry.covers(trial, *each) for entry in known_failures)]
    return [each for each in findings if each not in known], known


def print_findings(trial, findings, prefix=""):
    for check in sorted(checks_of(findings)):
        texts = [text for each, text in findings if each == check]
        more = f" (and {len(texts) - 2} more)" if len(texts) > 2 else ""
        print(f"{prefix}{title(trial)}: {check}: {' | '.join(texts[:2])}{more}")


def print_processes(trial):
    print(f"--- {title(trial)}")
    for process in trial.processes:
        costs = ", ".join(f"{measure} {used}/{budget}" for measure, used, budget in budgets.costs(process))
        print(f"$ taskwire {shlex.join(process.arguments)}")
        print(f"  status {process.status}, {process.task_count} tasks, {process.duration_s:.1f} s; {costs}")
        for line in re.sub(r"\x1b\[[\d;]*m", "", process.stderr()).splitlines()[-20:]:
            print(f"    {line}")


def print_table(results, jobs, sites, known_failures):
    """A cell has the numbers of new and known failed checks."""
    cells = {}
    for trial, findings in results.items():
        new, known = split_findings(trial, findings, known_failures)
        print_findings(trial, known, "known: ")
        print_findings(trial, new, "NEW: ")
        verdict = [f"{len(checks_of(group))} {label}" for group, label in ((new, "NEW"), (known, "known")) if group]
        if trial.refused:
            verdict.append("refused")
        cells[trial.job.name, trial.site.name] = ", ".join(verdict) or "ok"
    rows = [["", *(site.name for site in sites)]]
    rows += [[job.name, *(cells[job.name, site.name] for site in sites)] for job in jobs]
    print_rows(rows)


def print_rows(rows):
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("  ".join(map(str.ljust, row, widths)).rstrip())


def print_surprises(results, known_failures, is_partial):
    """Returns whether exactly the known failures occurred. A partial run cannot show that one is fixed."""
    is_as_known = True
    for trial, findings in results.items():
        new, _ = split_findings(trial, findings, known_failures)
        if new:
            print_processes(trial)
            print_findings(trial, new, "FAILED: ")
            is_as_known = False
    for known in known_failures:
        trials = [each for each in results if known.applies_to(each) and each.is_complete]
        if trials and not any(known.covers(trial, *each) for trial in results for each in results[trial]):
            if known.frequency == "always" and not is_partial:
                print(f"FAILED: {known.place}: {known.checks} passes now; remove the line")
                is_as_known = False
            else:
                print(f"{known.place}: {known.checks} passed this time")
    return is_as_known


def print_differences(earlier_results, results):
    """Returns whether no job has become worse."""
    earlier_trials = {title(each): each for each in earlier_results}
    worse_count = better_count = 0
    for trial, findings in results.items():
        if earlier := earlier_trials.get(title(trial)):
            worse = [each for each in findings if each[0] not in checks_of(earlier_results[earlier])]
            better = [each for each in earlier_results[earlier] if each[0] not in checks_of(findings)]
            if trial.refused and not earlier.refused:
                worse.append(("refused", trial.refused[0].warnings()[-1]))
            print_findings(trial, worse, "only now: ")
            print_findings(trial, better, "only earlier: ")
            worse_count += len(checks_of(worse))
            better_count += len(checks_of(better))
    print(f"{worse_count} checks fail only now, and {better_count} only in the earlier release")
    return worse_count == 0
