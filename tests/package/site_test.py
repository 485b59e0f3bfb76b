"""The site of the target `docs`, as the package taskwire-doc installs it."""
import html.parser
import json
import pathlib
import re
import tempfile
import unittest
import urllib.parse

from harness.paths import BUILD, SOURCE
from package_support import run

PROTO_MANUAL = (SOURCE / "proto/README.md").read_text(encoding="utf-8")
PUBLIC_MACHINES = [header for header in SOURCE.glob("proto/taskwire/proto/*.hpp")
                   if re.search(f"[`/]{header.name}`", PROTO_MANUAL)]


class Page(html.parser.HTMLParser):
    def __init__(self, file):
        super().__init__()
        self.anchors, self.links, self.resources = set(), set(), set()
        self.source = file.read_text(encoding="utf-8")
        self.feed(self.source)

    def handle_starttag(self, tag, attrs):
        for name, value in attrs:
            if name == "id":
                self.anchors.add(value)
            elif name in ("href", "src", "action", "data", "srcset"):
                (self.links if tag == "a" else self.resources).add(value)


def public_names(header):
    """Yields (scope, name) of classes and functions. It relies on the indentation, and not on Doxygen."""
    namespaces, owner, is_public = [], None, True
    for line in header.read_text(encoding="utf-8").splitlines():
        line = re.sub(r"//(?! namespace).*|\[\[\w+\]\] |TASKWIRE_[A-Z]+ ", "", line).rstrip()
        scope = "::".join(namespaces)
        is_visible = scope.startswith("taskwire") and "detail" not in scope
        if match := re.fullmatch(r"namespace ([\w:]+) {", line):
            namespaces.append(match[1])
        elif line.startswith("} // namespace"):
            namespaces.pop()
        elif match := re.match(r"(class|struct) (\w+)(?: final)?(?: : .*)? {(.*)", line):
            if is_visible:
                yield scope, match[2]
            if not match[3]:
                owner, is_public = match[2], match[1] == "struct"
        elif line == "};":
            owner, is_public = None, True
        elif match := re.fullmatch(r" {0,2}(public|protected|private):", line):
            is_public = match[1] == "public"
        elif is_visible and is_public and "detail::" not in line.partition("{")[0]:
            match = re.match(("    " if owner else "") + r"(?!.*operator)\w[^=(){]*[ &*](\w+)\(", line)
            if match and match[1] not in ("decltype", "void", "requires"):
                yield f"{scope}::{owner}" if owner else scope, match[1]


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir=BUILD)))
        run("cmake", "--build", BUILD, "--target", "docs")
        run("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", folder, "-D", "CPACK_COMPONENTS_ALL=doc")
        cls.package, = folder.glob("taskwire-doc_*_all.deb")
        run("dpkg-deb", "--extract", cls.package, folder / "root")
        cls.site = folder / "root/usr/share/doc/taskwire/html"
        cls.pages = {file: Page(file) for file in cls.site.rglob("*.html")}
        cls.index = json.loads((cls.site / "searchindex.js").read_text().removeprefix("Search.setIndex(")[:-1])

    def is_in_site(self, file, url):
        parts = urllib.parse.urlsplit(url)
        target = (file.parent / urllib.parse.unquote(parts.path)).resolve() if parts.path else file
        return (not parts.scheme and not parts.netloc and target.is_relative_to(self.site) and target.is_file()
                and (not parts.fragment or urllib.parse.unquote(parts.fragment) in self.pages[target].anchors))

    def test_every_link_and_anchor_resolves(self):
        self.assertIn("tools/docs/tutorial.html", self.pages[self.site / "index.html"].links)
        self.assertEqual([(file.name, url) for file, page in self.pages.items() for url in page.links
                          if not re.match("https?://", url) and not self.is_in_site(file, url)], [])

    def test_everything_is_loaded_from_the_site(self):
        resources = {file: page.resources for file, page in self.pages.items()}
        for file in self.site.rglob("*.css"):
            resources[file] = re.findall(r"""(?:url\(|@import (?!url))["']?+(?!data:)([^"')]+)""", file.read_text())
        self.assertEqual([(file.name, url) for file, urls in resources.items() for url in urls
                          if not self.is_in_site(file, url)], [])
        # Browsers refuse modules from file://.
        self.assertEqual([file.name for file, page in self.pages.items() if '<script type="module"' in page.source], [])

    def test_the_reference_has_no_detail(self):
        self.assertEqual([file.name for file, page in self.pages.items() if file.parent.name == "api"
                          and re.search(r"detail::|(::|-)detail\b", file.name + page.source)], [])

    def test_of_the_machines_the_reference_has_only_those_that_the_manual_names(self):
        listed = {name for file, page in self.pages.items() if file.parent.name == "api"
                  for name in re.findall(r"taskwire/proto/(\w+\.hpp)", page.source)}
        self.assertEqual(listed, {header.name for header in PUBLIC_MACHINES})

    def test_every_public_class_and_function_is_on_a_page(self):
        headers = [*SOURCE.glob("lib/taskwire/*.hpp"), *SOURCE.glob("proto/taskwire/*.hpp"), *PUBLIC_MACHINES]
        names = {name for header in headers for name in public_names(header)}
        self.assertLessEqual({("taskwire", "client"), ("taskwire::blocking::publisher", "publish")}, names)
        names.add(("taskwire::consumer", "ack"))  # inherited from a class in `detail`

        def is_documented(scope, name):
            if self.site / "api" / f"{scope}::{name}.html".replace("::", "-") in self.pages:
                return True
            if re.fullmatch(r"taskwire::spec::\w+::\w+", scope):  # a method's struct is on its namespace's page
                scope = scope.rpartition("::")[0]
            page = self.pages.get(self.site / "api" / f"{scope}.html".replace("::", "-"))
            return page and (f"<strong>{name}</strong>" in page.source or f">struct {name} {{" in page.source)

        self.assertEqual([name for name in sorted(names) if not is_documented(*name)], [])

    def test_the_main_functions_come_first_and_operators_last(self):
        source = self.pages[self.site / "api/taskwire-consumer.html"].source
        names = ["consumer", "open", "next", "ack", "close", "operator bool"]
        self.assertEqual(sorted(names, key=lambda name: source.index(f"<strong>{name}</strong>")), names)

    def test_the_guides_link_to_the_reference_of_their_api(self):
        for guide, target in (("README", "publisher"), ("docs/blocking", "blocking-"), ("docs/event-loops", "loop_")):
            links = self.pages[self.site / f"lib/{guide}.html"].links
            self.assertTrue(any(f"/api/taskwire-{target}" in url for url in links), guide)

    def test_no_build_file_is_a_page(self):
        self.assertEqual([file.name for file in self.pages if "CMakeLists" in file.name], [])

    def test_a_base_class_has_its_access(self):
        self.assertIn(" : public std::system_error;", self.pages[self.site / "api/taskwire-error.html"].source)

    def test_the_search_finds_api_names_and_words_of_the_manual(self):
        pages = self.index["docnames"]
        self.assertIn("api/taskwire-publisher", [pages[page] for page, _ in self.index["alltitles"]["publish_again"]])
        for term, expected in (("idempot", "index"), ("stay-open", "lib/CHANGELOG")):  # the index has stems
            self.assertIn(expected, [pages[page] for page in self.index["terms"][term]])

    def test_lintian_finds_no_error(self):
        print(run("lintian", "--allow-root", "--fail-on", "error", self.package))


if __name__ == "__main__":
    unittest.main(verbosity=2)
