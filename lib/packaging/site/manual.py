"""Prepares the manual for Sphinx: its navigation, and a page for every file that it links to."""
import pathlib
import posixpath
import re
import shutil

from sphinx.errors import ConfigError

MANUAL = ("README.md", "lib/README.md", "lib/CHANGELOG.md", "lib/docs/**/*.md", "tools/docs/**/*.md")
IMAGES = (".svg", ".png")
LEXERS = {".cpp": "cpp", ".hpp": "cpp", ".py": "python", ".sh": "sh", ".yml": "yaml", ".json": "json"}
# Sphinx's highlighter does not know these languages of GitHub's.
UNKNOWN_LANGUAGE = re.compile(r"^( *```)crontab$", re.M)
# Code is matched first, so that a lambda is not taken for a link.
CODE_OR_LINK = re.compile(r"(?P<ticks>`+).*?(?P=ticks)|\]\((?P<path>[^\s():#]+)(?P<anchor>#[^\s()]*)?\)", re.S)
# For files that are outside the manual, but are linked from it.
UNLISTED = "---\norphan: true\nnosearch: true\n---\n"


def page_name(path: str) -> str:
    if path == "README.md":
        return "index"
    # Web servers and archives tend to leave out hidden folders.
    return path.removesuffix(".md").lstrip(".")


def resolve(source: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(source), link))


def links(source: str, text: str) -> list[str]:
    return [resolve(source, match["path"]) for match in CODE_OR_LINK.finditer(text) if match["path"]]


def table_rows(source: str, text: str) -> list[list[str]]:
    """The links of each table row that starts with one."""
    return [links(source, row) for row in re.findall(r"^\| *\[.*", text, re.M)]


def section(text: str, title: str) -> str:
    return text.partition(f"\n## {title}\n")[2].partition("\n## ")[0]


def toctree(entries: list[str], caption: str = "") -> str:
    options = ":hidden:\n" + (f":caption: {caption}\n" if caption else "")
    return "\n```{toctree}\n" + options + "\n" + "\n".join(entries) + "\n```\n"


def navigation(root: pathlib.Path) -> tuple[dict[str, str], set[str]]:
    """Returns the tables of contents by file, and the files that they list.

    Each row under "Pages" in README.md is an entry. Below it come the rows of that page's own
    section "Documentation", and the other links of the row.
    """
    text = section((root / "README.md").read_text(encoding="utf-8"), "Pages")
    listed = {"README.md"} | {row[0] for row in table_rows("README.md", text)}
    trees = {"README.md": toctree(["/api/taskwire"])}
    for group in text.split("\n### ")[1:]:
        entries = []
        labels = re.findall(r"^\| *\[(.*?)\]", group, re.M)
        for label, (parent, *others) in zip(labels, table_rows("README.md", group)):
            entries.append(f"{label} </{page_name(parent)}>")
            own_rows = table_rows(parent, section((root / parent).read_text(encoding="utf-8"), "Documentation"))
            children = [path for path in dict.fromkeys([row[0] for row in own_rows] + others) if path not in listed]
            listed.update(children)
            if children:
                trees[parent] = toctree(["/" + page_name(path) for path in children])
        trees["README.md"] += toctree(entries, group.partition("\n")[0])
    return trees, listed


def as_markdown(root: pathlib.Path, path: str) -> str:
    file = root / path
    if file.is_dir():
        return f"# {path}\n\n" + "".join(f"- [`{each.name}`]({file.name}/{each.name})\n"
                                         for each in sorted(file.iterdir()) if each.name != "__pycache__")
    text = file.read_text(encoding="utf-8")
    if file.suffix == ".md":
        return UNKNOWN_LANGUAGE.sub(r"\1", text)
    return f"# `{path}`\n\n`````{LEXERS.get(file.suffix, '')}\n{text.rstrip()}\n`````\n"


def relink(source: str, text: str) -> str:
    """Points each link at the page of its file."""
    def replace(match: re.Match[str]) -> str:
        if not match["path"] or match["path"].endswith(IMAGES):
            return match[0]
        target = page_name(resolve(source, match["path"])) + ".md"
        return f"]({posixpath.relpath(target, posixpath.dirname(page_name(source)) or '.')}{match['anchor'] or ''})"

    return CODE_OR_LINK.sub(replace, text)


def pages(root: pathlib.Path, folder: pathlib.Path) -> dict[str, str]:
    """Returns the Markdown of each page by its name, and copies the images into the folder."""
    manual = {file.relative_to(root).as_posix() for pattern in MANUAL for file in root.glob(pattern)}
    trees, listed = navigation(root)
    if missing := sorted(manual - listed):
        raise ConfigError(f'add {", ".join(missing)} to "Pages" in README.md or to "Documentation" in lib/README.md')
    result = {}
    pending = sorted(manual)
    while pending:
        path = pending.pop()
        if page_name(path) in result:
            continue
        text = as_markdown(root, path)
        for target in links(path, text):
            if not (root / target).exists():
                raise ConfigError(f"{path} links to {target}, which does not exist")
            if target.endswith(IMAGES):
                (folder / target).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(root / target, folder / target)
            else:
                pending.append(target)
        result[page_name(path)] = ("" if path in manual else UNLISTED) + relink(path, text) + trees.get(path, "")
    return result
