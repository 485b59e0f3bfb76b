"""Links the C++ names in the library's guides to the API reference, which exists only on the site."""
import posixpath
import re

# The namespace in which a guide's names are looked up first.
SCOPES = {"lib/docs/blocking": "blocking::", "lib/docs/tutorials": "blocking::", "lib/docs/testing": "testing::",
          "lib/docs/event-loops": "loop_client::"}
# The guides also use these words for something other than the name in the namespace `taskwire`.
AMBIGUOUS = {"delivery_mode", "error", "error()", "reply", "taskwire", "timestamp"}
# Code blocks, headings and links are matched first, so that they stay as they are.
TOKEN = re.compile(r"^ *```.*?^ *```|(?P<heading>^#[^\n]*)|\[[^\[\]]*\]\([^()]*\)|`(?P<code>[^`]+)`", re.S | re.M)


def is_guide(page: str) -> bool:
    """The page coming-from is left out, because it has the names of other clients."""
    return page.startswith(("lib/README", "lib/docs/")) and page != "lib/docs/coming-from"


def add_links(page: str, text: str, urls: dict[str, str]) -> str:
    """Links the first mention of each name in a section, such as `publisher` or `consumer.run`."""
    folder = posixpath.relpath("api", posixpath.dirname(page))
    linked: set[str] = set()

    def replace(match: re.Match[str]) -> str:
        if match["heading"]:
            linked.clear()
        if not match["code"] or match["code"] in AMBIGUOUS:
            return match[0]
        name = match["code"].removesuffix("()").replace(".", "::")
        url = urls.get(SCOPES.get(page, "") + name) or urls.get(name.removeprefix("taskwire::"))
        if not url or url in linked:
            return match[0]
        linked.add(url)
        return f'<a href="{folder}/{url}">{match[0]}</a>'

    return TOKEN.sub(replace, text)
