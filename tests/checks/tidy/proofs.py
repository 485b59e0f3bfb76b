"""The tests and mutations that the pages name must exist.

In the pages below a paragraph `Tests: …` names ctests, doctest cases and methods of Python tests, a
paragraph `Mutations: …` entries of mutations.toml, each name in backquotes.
"""
import re
import tomllib

GUARANTEES = "tests/GUARANTEES.md"
PAGES = (GUARANTEES, "tests/FAULTS.md")
CASE = re.compile(r'TEST_CASE(?:\(|_TEMPLATE\(|_FIXTURE\(\w+,)\s*((?:"(?:\\.|[^"\\])*"\s*)+)')
METHOD = re.compile(r"^    def (test_\w+)", re.MULTILINE)
CTEST = re.compile(r"taskwire_add_test\(([\w.-]+)\s")


def known_tests(root):
    names = set()
    for folder in ("tests", "fuzz"):
        for path in (root / folder).rglob("*"):
            if path.name.endswith("_test.cpp"):
                names.update("".join(re.findall(r'"((?:\\.|[^"\\])*)"', literals))
                             for literals in CASE.findall(path.read_text()))
            elif path.name.endswith("_test.py"):
                names.update(METHOD.findall(path.read_text()))
            elif path.name == "CMakeLists.txt":
                names.update(CTEST.findall(path.read_text()))
    return names


def known_mutations(root):
    with open(root / "tests/checks/mutations/mutations.toml", "rb") as file:
        return {each["name"] for each in tomllib.load(file)["mutation"]}


def missing(root):
    """Yields each name that does not exist, each mutation that no page names, and each guarantee
    without a section of its own."""
    known = {"Tests": known_tests(root), "Mutations": known_mutations(root)}
    named = set()
    for page in PAGES:
        text = (root / page).read_text()
        for kind, names in re.findall(r"^(Tests|Mutations): (.*?)(?:\n\n|\Z)", text,
                                      re.MULTILINE | re.DOTALL):
            for name in re.findall(r"`([^`]+)`", " ".join(names.split())):
                named.add(name)
                if name not in known[kind]:
                    yield f"{page}: {kind}: there is no `{name}`"
    for name in sorted(known["Mutations"] - named):
        yield f"mutations.toml: no page names `{name}`; delete it, or name it in {GUARANTEES}"
    section = (root / "README.md").read_text().split("## What is guaranteed\n")[1].split("\n## ")[0]
    promised = re.findall(r"^\d+(?=\. )", section, re.MULTILINE)
    proved = re.findall(r"^## (\d+)\. ", (root / GUARANTEES).read_text(), re.MULTILINE)
    if promised != proved:
        yield f"{GUARANTEES}: proves {proved}, but README.md promises {promised}"
