"""Sphinx's settings for the site. The CMake target `docs` builds it, from an empty source folder."""
import pathlib
import re
import sys
from typing import Any

from sphinx.search.en import SearchEnglish

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
sys.path.insert(0, str(HERE))

import api_links  # noqa: E402
import manual  # noqa: E402
import reference  # noqa: E402

project = "taskwire"
extensions = ["myst_parser"]
myst_heading_anchors = 6
smartquotes = False  # it would turn --option into a dash
highlight_language = "none"
suppress_warnings = ["misc.highlighting_failure"]

html_theme = "furo"
html_static_path = ["site.css"]
html_css_files = ["site.css"]
html_search_scorer = str(HERE / "search.js")
html_show_search_summary = False  # a page from file:// may not read other pages
html_show_copyright = False
html_copy_source = False
html_use_index = False

# Debian's furo.js is a module, which browsers do not load from file://. The theme works without it.
UNUSED_SCRIPTS = ("scripts/furo.js", "scripts/gumshoe-patched.js", "jquery.js", "underscore.js",
                  "_sphinx_javascript_frameworks_compat.js")


class EnglishWithOptions(SearchEnglish):
    """Indexes an option such as --stay-open as one word too. search.js splits queries to match."""

    def split(self, text: str) -> list[str]:
        return super().split(text) + re.findall(r"--(\w+(?:-\w+)+)", text)


def write_sources(app: Any, config: Any) -> None:
    config.html_title = f"taskwire {config.release}"
    folder = pathlib.Path(app.srcdir)
    api = reference.read(ROOT, HERE / "Doxyfile")
    urls = api.urls_by_name()
    for name, text in (manual.pages(ROOT, folder) | api.pages()).items():
        if api_links.is_guide(name):
            text = api_links.add_links(name, text, urls)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / f"{name}.md").write_text(text, encoding="utf-8")


def omit_scripts(app: Any, page: str, template: str, context: dict[str, Any], tree: Any) -> None:
    context["script_files"] = [script for script in context["script_files"] if not script.endswith(UNUSED_SCRIPTS)]


def tidy_theme(app: Any, error: Exception | None) -> None:
    if error:
        return
    static = pathlib.Path(app.outdir, "_static")
    for script in UNUSED_SCRIPTS:
        (static / script).unlink(missing_ok=True)
    # Debian's furo.css imports normalize.css from a web server's root; site.css stands in for it.
    style = static / "styles/furo.css"
    style.write_text(re.sub(r"@import url\(/.*?\);", "", style.read_text(encoding="utf-8")), encoding="utf-8")
    pathlib.Path(app.outdir, ".buildinfo").unlink()


def setup(app: Any) -> None:
    app.add_search_language(EnglishWithOptions)
    app.connect("config-inited", write_sources)
    app.connect("html-page-context", omit_scripts)
    app.connect("build-finished", tidy_theme)
