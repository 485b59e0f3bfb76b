"""Writes a test that prints each enumerator of each public enumeration, and expects its name.

Usage: enum_names.py OUTPUT INCLUDE_FOLDER...
"""
import pathlib
import re
import sys

# A comment, the start of a scope, an access specifier, or a brace.
TOKEN = re.compile(r"//[^\n]*|\benum class (\w+)[^{;]*\{([^}]*)\}"
                   r"|\b(namespace|class|struct) (?:TASKWIRE_\w+ )?([\w:]+)[^{};()<>]*\{|(public|private):|[{}]")


def public_enumerations(text):
    """Yields the qualified name and the enumerators of each."""
    scopes = []  # [name, is_public]
    for token in TOKEN.finditer(text):
        name, body, keyword, scope, access = token.groups()
        if name and all(is_public for _, is_public in scopes):
            # An enumerator that is defined as another one has that one's name.
            items = [item.strip() for item in re.sub(r"//.*", "", body).split(",")]
            yield ("::".join([*(outer for outer, _ in scopes), name]),
                   [item.split()[0] for item in items if item and not re.search(r"= [a-z_]+$", item)])
        elif scope:
            scopes.append([scope, keyword != "class" and not scope.endswith("detail")])
        elif access:
            scopes[-1][1] = access == "public"
        elif token.group() == "{":
            scopes.append(["", False])
        elif token.group() == "}":
            scopes.pop()


def main(output, *folders):
    includes, checks = [], []
    for folder in map(pathlib.Path, folders):
        for header in sorted(folder.glob("taskwire/**/*.hpp")):
            if "detail" in header.relative_to(folder).parts:
                continue
            for name, enumerators in public_enumerations(header.read_text()):
                includes.append(f"#include <{header.relative_to(folder)}>")
                spell = str.upper if name.endswith("reply_code") else str  # as RabbitMQ prints them
                checks += [f'    check({name}::{each}, "{spell(each)}");' for each in enumerators]
    assert len(includes) > 20, "the headers were not understood"
    lines = ["#include <doctest/doctest.h>", "#include <sstream>", *sorted(set(includes)),
             "template <class Enum> void check(Enum value, const std::string& name) {",
             "    std::ostringstream stream;", "    stream << value;", "    CHECK(stream.str() == name);",
             "    CHECK(std::string{to_string(value)} == name);",
             '    CHECK(std::format("{}", value) == name);', "}",
             'TEST_CASE("each public enumerator is printed by its name") {', *checks, "}"]
    pathlib.Path(output).write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
