"""Writes the API reference from Doxygen's XML: a page for each namespace and class, without `detail`."""
import html
import pathlib
import re
import subprocess
import tempfile
from xml.etree.ElementTree import Element, parse

from sphinx.errors import ConfigError

from manual import toctree

HTML_TAGS = {"para": "p", "computeroutput": "code", "emphasis": "em", "bold": "strong", "itemizedlist": "ul",
             "orderedlist": "ol", "listitem": "li", "verbatim": "pre"}
SECTIONS = {"typedef": "Types", "enum": "Enumerations", "variable": "Values", "function": "Functions",
            "friend": "Functions"}
UNSPECIFIED = "<em>unspecified</em>"
LINE_WIDTH = 84
# These functions come first on a page, in the order in which a program calls them.
MAIN_FUNCTIONS = ("connect", "open", "open_no_ack", "open_publisher", "open_consumer", "open_channel", "publish",
                  "publish_again", "ready", "consume", "next", "next_within", "run", "ack", "ack_up_to", "nack",
                  "nack_up_to", "reject")
INTRODUCTION = """
These names are in the namespace `taskwire`. Start with [`client`](taskwire-client.md) for Asio,
[`blocking::client`](taskwire-blocking-client.md) for ordinary threads, or
[`loop_client`](taskwire-loop_client.md) for a daemon or your own event loop. The AMQP methods are in
[`spec`](taskwire-spec.md). [The library's manual](../lib/README.md) explains how to use them.
"""
SPEC_INTRODUCTION = """
Each struct is a method of AMQP 0-9-1, with the fields of its specification. The manual explains those for
[declaring queues](../lib/README.md#declaring-queues), [publishing](../lib/README.md#outcomes) and
[message properties](../lib/docs/messages.md#properties).
"""


def plain(element: Element | None) -> str:
    return "" if element is None else "".join(element.itertext()).strip()


def full_name(compound: Element) -> str:
    return plain(compound.find("compoundname"))


def short_name(compound: Element) -> str:
    return full_name(compound).removeprefix("taskwire::")


def attribute(element: Element, path: str, name: str) -> str:
    return element.findall(path)[0].get(name, "")


def is_public(compound: Element) -> bool:
    scopes = full_name(compound).split("::")
    return (compound.get("kind") in ("namespace", "class", "struct", "concept") and scopes[0] == "taskwire"
            and "detail" not in scopes and compound.get("prot", "public") == "public")


def is_inline(compound: Element) -> bool:
    """Concepts and the many structs of the AMQP methods are on the page of their namespace."""
    kind = compound.get("kind")
    return kind == "concept" or (kind == "struct" and attribute(compound, "location", "file").endswith(".gen.hpp"))


def page_name(name: str) -> str:
    return re.sub(r"\W+", "-", name).strip("-")


def raw(text: str) -> str:
    return f"\n```{{raw}} html\n{text}\n```\n" if text else ""


def entry(identifier: str, declaration: str, description: str = "") -> str:
    return f'<pre class="declaration" id="{identifier}">{declaration}</pre>\n{description}\n'


def rank(compound: Element, member: Element) -> tuple[int, int]:
    """Sorts constructors first and operators last. Fields keep their order, which initialisers must follow."""
    name = plain(member.find("name"))
    if SECTIONS[member.attrib["kind"]] != "Functions" or name == full_name(compound).rpartition("::")[2]:
        return 0, 0
    if name in MAIN_FUNCTIONS:
        return 1, MAIN_FUNCTIONS.index(name)
    return (3 if re.match(r"operator\b|~", name) else 2), 0


class Reference:
    def __init__(self, compounds: list[Element]) -> None:
        self.compounds = {compound.attrib["id"]: compound for compound in compounds}
        self.public = sorted(filter(is_public, compounds), key=full_name)
        self.urls = {}
        for compound in self.public:
            name, identifier = full_name(compound), compound.attrib["id"]
            page = page_name(name.rpartition("::")[0] if is_inline(compound) else name) + ".html"
            self.urls[identifier] = f"{page}#{identifier}" if is_inline(compound) else page
            for member in self.members(compound):
                self.urls[member.attrib["id"]] = f"{page}#{member.attrib['id']}"

    def members(self, compound: Element) -> list[Element]:
        """What users can call, in the order of the header, and then what a base in `detail` adds."""
        members = [member for member in compound.iter("memberdef") if member.get("prot") == "public"
                   and (member.get("kind") != "friend" or plain(member.find("argsstring")).startswith("("))
                   and not any("detail::" in plain(parameter) for parameter in member.findall("param/type"))]
        members.sort(key=lambda member: (attribute(member, "location", "file"),
                                         int(attribute(member, "location", "line"))))
        for base in compound.findall("basecompoundref[@prot='public']"):
            if "detail::" in plain(base):
                if "refid" not in base.attrib:
                    raise ConfigError(f"add the header of {plain(base)} to INPUT in the Doxyfile")
                members += self.members(self.compounds[base.attrib["refid"]])
        return members

    def markup(self, element: Element | None) -> str:
        if element is None:
            return ""
        text = html.escape(element.text or "", quote=False)
        for child in element:
            text += self.markup(child) + html.escape(child.tail or "", quote=False)
        if url := self.urls.get(element.get("refid", "")):
            return f'<a href="{url}">{text}</a>'
        if tag := HTML_TAGS.get(element.tag):
            return f"<{tag}>{text}</{tag}>"
        return {"ndash": "--", "mdash": "---", "sp": " "}.get(element.tag, text)

    def code(self, element: Element | None) -> str:
        """A type or an expression, with the spacing of the headers."""
        if "detail::" in plain(element):
            return UNSPECIFIED
        text = " ".join(self.markup(element).split())
        if element is not None and element.tag == "type":
            text = re.sub(r"(?<=&lt;) | (?=&gt;|&amp;|\*)", "", text)
        return text

    def description(self, element: Element) -> str:
        """The whole comment. Doxygen splits its first sentence off."""
        brief, rest = (self.markup(element.find(part)).strip() for part in ("briefdescription", "detaileddescription"))
        text = brief.removesuffix("</p>") + " " + rest.removeprefix("<p>") if brief and rest else brief + rest
        return re.sub(r" (?=<em>[\w ]+</em>:)", "<br>", text)  # a line for each of "*Lifetimes*:" and the like

    def parameter(self, element: Element) -> str:
        name = plain(element.find("declname")) + plain(element.find("array"))
        default = self.code(element.find("defval"))
        return f"{self.code(element.find('type'))} {name}".strip() + (f" = {default}" if default else "")

    def template_head(self, element: Element) -> str:
        if element.find("templateparamlist") is None:
            return ""
        parameters = ", ".join(map(self.parameter, element.findall("templateparamlist/param")))
        constraint = self.code(element.find("requiresclause"))
        clause = "" if constraint in ("", UNSPECIFIED) else f"    requires {constraint}\n"
        return f"template &lt;{parameters}&gt;\n{clause}"

    def declaration(self, member: Element) -> str:
        kind, type_name = member.get("kind"), self.code(member.find("type"))
        name = f"<strong>{html.escape(plain(member.find('name')))}</strong>"
        if kind == "enum":
            return f"enum {'class ' if member.get('strong') == 'yes' else ''}{name};"
        if kind == "typedef":
            return f"{self.template_head(member)}using {name} = {type_name};"
        words = [word for word in ("static", "explicit") if member.get(word) == "yes"]
        head = " ".join(filter(None, [*words, type_name, name]))
        if kind == "variable":
            value = self.code(member.find("initializer"))
            separator = " = " if value == UNSPECIFIED else " " if value.startswith("=") else ""
            return f"{self.template_head(member)}{head}{separator}{value};"
        parameters = [self.parameter(parameter) for parameter in member.findall("param")]
        arguments = plain(member.find("argsstring"))
        qualifiers = "".join(f" {word}" for word in ("const", "noexcept") if member.get(word) == "yes")
        qualifiers += {"lvalue": " &amp;", "rvalue": " &amp;&amp;"}.get(member.get("refqual", ""), "")
        qualifiers += "".join(f" = {word}" for word in re.findall(r"= ?(delete|default|0)$", arguments))
        is_long = len(plain(member.find("type")) + plain(member.find("name")) + arguments) > LINE_WIDTH
        parameter_list = "\n    " + ",\n    ".join(parameters) if is_long and parameters else ", ".join(parameters)
        return f"{self.template_head(member)}{head}({parameter_list}){qualifiers};"

    def member_entry(self, member: Element) -> str:
        description = self.description(member)
        if values := member.findall("enumvalue"):
            description += '<dl class="enumerators">' + "".join(
                f"<dt><code>{plain(value.find('name'))} {self.code(value.find('initializer'))}</code></dt>"
                f"<dd>{self.description(value)}</dd>" for value in values) + "</dl>"
        return entry(member.attrib["id"], self.declaration(member), description)

    def member_sections(self, compound: Element) -> str:
        """Overloads share a heading. The search finds headings."""
        sections: dict[str, dict[str, str]] = {title: {} for title in SECTIONS.values()}
        for member in sorted(self.members(compound), key=lambda member: rank(compound, member)):
            entries, name = sections[SECTIONS[member.attrib["kind"]]], plain(member.find("name"))
            text = self.member_entry(member)
            if compound.get("kind") == "namespace" and not attribute(member, "location", "file").endswith(".gen.hpp"):
                text = text.replace("</pre>", f' <small>// {attribute(member, "location", "file")}</small></pre>', 1)
            entries[name] = entries.get(name, "") + text
        return "".join(f"\n## {title}\n" + "".join(f"\n### `{name}`\n{raw(text)}" for name, text in entries.items())
                       for title, entries in sections.items() if entries)

    def inline_section(self, compound: Element) -> str:
        if compound.get("kind") == "concept":
            text = entry(compound.attrib["id"], f"{self.template_head(compound)}concept {short_name(compound)};",
                         self.description(compound))
        else:
            fields, others = [], []
            for member in self.members(compound):
                line = f'<span id="{member.attrib["id"]}">{self.declaration(member)}</span>'
                if member.get("kind") == "variable" and member.get("static") == "no":
                    fields.append(f"    {line}\n")
                else:
                    others.append(line)
            name = full_name(compound).rpartition("::")[2]
            text = self.description(compound) + entry(compound.attrib["id"], f"struct {name} {{\n{''.join(fields)}}};")
            text += '<details><summary>Constants and functions</summary><pre class="declaration">'
            text += "\n".join(others) + "</pre></details>"
        return f"\n## `{short_name(compound).removeprefix('spec::')}`\n{raw(text)}"

    def summary(self, title: str, compounds: list[Element]) -> str:
        rows = "".join(f'<dt><a href="{self.urls[each.attrib["id"]]}"><code>{html.escape(short_name(each))}</code></a>'
                       f'</dt> <dd>{self.markup(each.find("briefdescription")).strip()}</dd>' for each in compounds)
        return f"\n## {title}\n" + raw(f'<dl class="summary">{rows}</dl>') if rows else ""

    def page(self, compound: Element) -> str:
        name = full_name(compound)
        inner = [each for each in self.public if full_name(each).rpartition("::")[0] == name]
        text = "# API reference\n" if name == "taskwire" else f"# `{short_name(compound)}`\n"
        if compound.get("kind") != "namespace":
            bases = [f"{base.get('prot')} {self.code(base)}" for base in compound.findall("basecompoundref")
                     if "detail::" not in plain(base)]
            header = attribute(compound, "location", "file")
            text += raw(entry("declaration", f"#include &lt;{header}&gt;\n\n{self.template_head(compound)}"
                              f"{compound.get('kind')} {html.escape(name)}{' : ' if bases else ''}{', '.join(bases)};"))
        text += INTRODUCTION if name == "taskwire" else raw(self.description(compound))
        if name.split("::")[:2] == ["taskwire", "spec"]:
            text += SPEC_INTRODUCTION
        namespaces = [each for each in inner if each.get("kind") == "namespace"]
        text += self.summary("Namespaces", namespaces)
        text += self.summary("Classes", [each for each in inner if each not in namespaces and not is_inline(each)])
        text += "".join(self.inline_section(each) for each in inner if is_inline(each))
        if namespaces:  # the navigation lists namespaces, but not classes
            text += toctree([page_name(full_name(each)) for each in namespaces])
        return "---\norphan: true\n---\n" + text + self.member_sections(compound)

    def pages(self) -> dict[str, str]:
        """Returns the Markdown of each page by its name."""
        return {f"api/{page_name(full_name(each))}": self.page(each) for each in self.public if not is_inline(each)}

    def urls_by_name(self) -> dict[str, str]:
        """The names lack `taskwire::`. An overloaded name leads to its first declaration."""
        urls = {short_name(each): self.urls[each.attrib["id"]] for each in self.public}
        for compound in self.public:
            page = urls[short_name(compound)].partition("#")[0]
            for member in self.members(compound):
                name = f"{full_name(compound)}::{plain(member.find('name'))}".removeprefix("taskwire::")
                urls.setdefault(name, f"{page}#{member.attrib['id']}")
        return urls


def read(root: pathlib.Path, doxyfile: pathlib.Path) -> Reference:
    with tempfile.TemporaryDirectory() as folder:
        settings = f'{doxyfile.read_text(encoding="utf-8")}OUTPUT_DIRECTORY = "{folder}"\n'
        subprocess.run(["doxygen", "-"], input=settings, text=True, cwd=root, check=True)
        files = sorted(pathlib.Path(folder).glob("xml/*.xml"))
        return Reference([compound for file in files for compound in parse(file).findall("compounddef")])
