#!/usr/bin/env python3
"""The C++ blocks of a page as one program, which must print what their comments say.

Usage: snippets.py write PAGE SOURCE
       snippets.py check PAGE PROGRAM     (AMQP_URL: a broker)
"""
import os
import pathlib
import re
import subprocess
import sys

HEAD = """#include <iostream>
#include <taskwire/blocking.hpp>
int main(int, char** argv) {
const char* url = argv[1];
"""


def main(command, page, target):
    code = "".join(re.findall(r"```cpp\n(.*?)```", pathlib.Path(page).read_text(), re.S))
    if command == "write":
        pathlib.Path(target).write_text(HEAD + code + "}\n")
        return
    promised = ", ".join(re.findall(r"// prints (.*)", code)).split(", ")
    printed = subprocess.check_output([target, os.environ["AMQP_URL"]], text=True, timeout=120)
    if printed.splitlines() != promised:
        sys.exit(f"the page says {promised}, its code prints {printed.splitlines()}")


if __name__ == "__main__":
    main(*sys.argv[1:])
