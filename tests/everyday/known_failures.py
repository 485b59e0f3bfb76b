"""Reads the files `known-failures` and `accepted-limits`. The head of the first describes their format."""
import dataclasses
import fnmatch
import re


def is_listed(name, patterns):
    return any(fnmatch.fnmatchcase(name, each) for each in patterns.split(","))


@dataclasses.dataclass
class KnownFailure:
    place: str  # FILE:LINE
    jobs: str
    sites: str
    versions: str
    checks: str
    frequency: str
    text: str = ""

    def applies_to(self, trial):
        return (is_listed(trial.job.name, self.jobs) and is_listed(trial.site.name, self.sites)
                and is_listed("{}.{}".format(*trial.admin.version), self.versions))

    def covers(self, trial, check, text):
        return self.applies_to(trial) and check in self.checks.split(",") and re.search(self.text, text)


def read(path, job_names, site_names):
    entries = []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        fields = line.split(maxsplit=5)
        if len(fields) < 5 or fields[4] not in ("always", "sometimes"):
            raise SystemExit(f"{path}:{number}: expected JOBS SITES VERSIONS CHECKS always|sometimes [PATTERN]")
        for patterns, names in zip(fields, (job_names, site_names)):
            for pattern in patterns.split(","):
                if not fnmatch.filter(names, pattern):
                    raise SystemExit(f"{path}:{number}: '{pattern}' is none of {', '.join(names)}")
        entry = KnownFailure(f"{path.name}:{number}", *fields)
        for version in entry.versions.split(","):
            if "*" not in version and not re.fullmatch(r"\d+\.\d+", version):
                raise SystemExit(f"{path}:{number}: '{version}' is not a version such as 3.10 or 4.*")
        try:
            re.compile(entry.text)
        except re.error as error:
            raise SystemExit(f"{path}:{number}: '{entry.text}' is not a regular expression: {error}")
        entries.append(entry)
    return entries
