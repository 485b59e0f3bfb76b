"""A variable or parameter is named by a noun, so none is called `which`, `of` or the like.

exempt_names.txt counts the names that are older than this rule.
"""
import ast
import pathlib
import re

VAGUE = "(?:which|on|of|what|by|over|how)_?"
EXEMPTIONS = pathlib.Path(__file__).with_name("exempt_names.txt")
NOT_CODE = re.compile(r"""//.*|/\*[\s\S]*?\*/|R"(\w*)\([\s\S]*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'""")
# clang-format attaches & and * to a type, and sets an operator off by spaces.
CPP_DECLARATION = re.compile(
    r"\b(?!(?:return|co_return|co_await|throw|else|case|delete|namespace|struct|class)\b)"
    rf"\w+(?:\(\))?[)>&*.]*\s+({VAGUE})(?=\s*[=;,){{\[]|\s:\s|\([^)])"
    rf"|(?:auto[&\s]*\[(?:\w+,\s*)*)({VAGUE})(?=[,\]])"
    rf"|(?:\[|,\s*)&?({VAGUE})(?= = [^;\n]*\](?:\(|\s))")


def cpp_variables(text):
    code = NOT_CODE.sub(lambda found: '""' + "\n" * found[0].count("\n"), text)
    for found in CPP_DECLARATION.finditer(code):
        yield code.count("\n", 0, found.end()) + 1, found[found.lastindex]


def python_variables(text):
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.arg):
            yield node.lineno, node.arg
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            yield node.lineno, node.id
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            yield node.lineno, node.attr
        elif isinstance(node, ast.ExceptHandler) and node.name:
            yield node.lineno, node.name


def vague_variables(path):
    """Returns the line and the name of each."""
    finder = {".cpp": cpp_variables, ".hpp": cpp_variables, ".py": python_variables}.get(path.suffix)
    if not finder or ".gen." in path.name:
        return []
    return sorted(each for each in finder(path.read_text(encoding="utf-8")) if re.fullmatch(VAGUE, each[1]))


def exemptions():
    rows = (line.split() for line in EXEMPTIONS.read_text().splitlines() if not line.startswith("#"))
    return {name: int(count) for name, count in rows}


def offences(root, paths):
    allowed = exemptions()
    for path in paths:
        name = path.relative_to(root).as_posix()
        variables = vague_variables(path)
        count_max = allowed.pop(name, 0)
        if len(variables) < count_max:
            yield f"{EXEMPTIONS.name}: lower the count of {name} to {len(variables)}"
        elif len(variables) > count_max:
            note = f" ({count_max} in this file are exempt)" if count_max else ""
            yield from (f"{name}:{line}: name `{word}` with a noun for what it holds{note}" for line, word in variables)
    yield from (f"{EXEMPTIONS.name}: {name} does not exist" for name in allowed)
