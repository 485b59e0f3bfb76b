#!/usr/bin/env python3
"""Command lines do under the worker what they do under GNU parallel or bash: the same arguments, stdin and files."""
import os
import pathlib
import subprocess
import tempfile

import worker_support
from admin_support import AdminCase
from worker_support import PATIENCE_S

NAMES = ["plain.txt", "two  words.tar.gz", "it's.txt", 'say "hi".txt', "$HOME.$(touch ran)", "`touch ran`.x", "*.txt",
         "new\nline.txt", "back\\slash.n", "in.d/no extension", "in.d/a;b&c.é"]

# `show` prints its arguments, and `stdin` its input.
PROGRAMS = {"show": """printf '<%s>' "$@"; echo""", "stdin": "printf '['; cat; echo ']'"}

# Each is run by GNU parallel and by --shell.
PARALLEL_LINES = r"""
show {}
show {.} {/} {//} {/.}
show before{}after {}{}
show --input={} --output=out/{/.}.png
show {//}/small/{/}
show {} {}{,.bak}
show {.}.{jpg,png}
show {} | tr a-z A-Z
show {} && show {.} || show never
show {}; show {/}
(show {}) | stdin
{ show {}; show {//}; } >>log
show "$(basename {})"
show "$(dirname {})/x" "$(show {/})"
name={}; show "$name" "${name%.*}"
names=({} {.}); show "${#names[@]}" "${names[@]}"
NAME={/} printenv NAME
for each in {} {/}; do show "$each"; done
for number in {1..3}; do show {} $number; done
case {} in *.txt) show text {} ;; *) show other ;; esac
if [ -f {} ]; then show file {}; fi
[[ -f {} && {} == *.txt ]] || show other {}
job() { show "$1" {/}; }; job {}
show {} # it's a comment
show 'single' {} "double" \' $'\t'
stdin <{}
stdin <<<{}
stdin < <(show {})
cat {} | stdin
cat {} >{.}.copy
cat {} {} >>{//}/all
wc -c {} 2>&1
cp {} {.}.bak
mv {} {//}/moved-{/}
mkdir -p out/{//} && cp {} out/{}
gzip -n <{} >{}.gz; zcat {}.gz >{.}.unpacked
diff <(cat {}) {} && show same {}
ln -s {/} {}.link; readlink {}.link
touch {.}.{tmp,bak}; rm {.}.{tmp,bak}; show {}
awk 'NR == 1 { print length($0) }' {}
perl -e 'print "$ARGV[0]\n"' {}
sh -c 'show "$1"' sh {}
show $(($(wc -c <{}) * 2))
""".strip().splitlines() + ["show {}\nshow {.}", "show {} \\\n    {/}"]

# Each is run by `parallel --quote`, and as COMMAND.
COMMANDS = [["show", "{}"], ["show", "{.}", "{/}", "{//}", "{/.}"], ["show", "a b {}", "'{/}'", '"{.}"', "$x{}"],
            ["cp", "{}", "{.}.bak"], ["mv", "{}", "{//}/moved-{/.}"], ["sh", "-c", 'stdin <"$1"', "sh", "{}"]]

# Each is run by bash and by --shell, with the name on stdin. Bash has $1 where the worker has {}.
BASH_LINES = r"""
stdin
echo "$(cat)"
echo 'a\tb\\c' {a,b}{1..2}
read -r name && show "$name"
IFS=. read -r stem extension; show "$stem" "$extension"
while IFS=';' read -ra cells; do show "${cells[@]}"; done
cat | while read -r name; do show "$name"; done
greet "$(cat)"
find . -name plain.txt -exec show {} \;
xargs -d '\n' -I{} show before{}
parallel --will-cite -k -j1 show {} {.}
show "{}"
show "a {} b" "'{}'" "\"{}\""
show "${unset:-{}}"
show "$(show "{}")"
show "`basename "{}"`"
""".strip().splitlines() + ["stdin <<END\n<{}> '{}'\nEND", "stdin <<'END'\nit's\nEND\nshow \"{}\""]


class Equivalence(AdminCase):
    def setUp(self):
        super().setUp()
        programs = pathlib.Path(self.folder.name)
        for name, text in PROGRAMS.items():
            (programs / name).write_text(f"#!/bin/sh\n{text}\n")
            (programs / name).chmod(0o755)
        self.environment = os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(programs),
                                         "PARALLEL_SHELL": "/bin/bash", "BASH_FUNC_greet%%": '() { show hi "$1"; }'}

    def effect(self, *runs):
        """Runs each command with its stdin in a new folder; returns their stdout, and all files."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder.name))
        (folder / "in.d").mkdir()
        for name in NAMES:
            (folder / name).write_text(f"the text of {name}\n")
        out = b""
        for command, stdin in runs:
            done = subprocess.run(command, input=stdin.encode(), capture_output=True, cwd=folder,
                                  env=self.environment, timeout=PATIENCE_S)
            self.assertEqual(done.returncode, 0, done.stderr)
            out += done.stdout
        return out, {each.relative_to(folder): each.read_bytes() for each in folder.rglob("*") if each.is_file()}

    def under_worker(self, *command):
        self.channel.queue_delete(self.queue)
        self.declare()
        self.publish(*NAMES, headers={"taskwire-line": True})
        return self.effect((self.program("worker", "--retry", "none", "--max-tasks", str(len(NAMES)), self.queue,
                                         *command), ""))

    def under_parallel(self, *command):
        return self.effect((["parallel", "--will-cite", "-0", "-j1", "-k", *command], "\0".join(NAMES)))

    def test_shell_lines_work_as_in_gnu_parallel(self):
        for line in PARALLEL_LINES:
            with self.subTest(line):
                self.assertEqual(self.under_worker("--shell", line), self.under_parallel(line))

    def test_commands_work_as_in_gnu_parallel(self):
        for command in COMMANDS:
            with self.subTest(command):
                self.assertEqual(self.under_worker(*command), self.under_parallel("--quote", *command))

    def test_shell_lines_work_as_in_bash(self):
        for line in BASH_LINES:
            has_own_braces = any(each in line for each in ("-exec", "xargs", "parallel"))
            script = line if has_own_braces else line.replace("{}", "$1")
            with self.subTest(line):
                self.assertEqual(self.under_worker("--shell", line),
                                 self.effect(*((["bash", "-c", script, "bash", name], name + "\n") for name in NAMES)))


if __name__ == "__main__":
    worker_support.main()
