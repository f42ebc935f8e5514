"""Reads the arrays, constants and comments of the C source from which the manual's tables are written."""

import ast
import collections
import functools
import operator
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
MANUAL_COMMENT = r"/\*\* ((?s:.*?))\*/"
STRING = r'"(?:[^"\\]|\\.)*"'
DEFINE = re.compile(r"^#define ([A-Z][A-Z0-9_]+) +(.+?)(?: */\*.*)?$", re.MULTILINE)
CONSTEXPR = re.compile(r"^(?:static )?constexpr [\w ]+ ([A-Z][A-Z0-9_]+) = (.+?);", re.MULTILINE)
OPERATORS = {ast.Mult: operator.mul, ast.LShift: operator.lshift, ast.Add: operator.add, ast.Sub: operator.sub}
STANDARD_CONSTANTS = {"UINT16_MAX": 2**16 - 1, "UINT32_MAX": 2**32 - 1}
DURATION_UNITS = [("d", 86400000), ("h", 3600000), ("m", 60000), ("s", 1000), ("ms", 1)]


def read_source(file):
    return (TOP / "src" / file).read_text()


def unwrap_comment(text):
    return " ".join(re.sub(r"\n *\*", " ", text).split())


@functools.cache
def index_defines():
    """Returns the text of each macro and constant by its name and its file."""
    defines = collections.defaultdict(dict)
    for path in [*TOP.glob("src/**/*.[ch]"), *TOP.glob("include/**/*.h")]:
        source = path.read_text()
        for name, text in DEFINE.findall(source) + CONSTEXPR.findall(source):
            defines[name][str(path)] = text
    return defines


def evaluate_constant(name, file=""):
    """Returns the value of a macro. `file` is the end of its file's path, and is needed if several files define the name."""
    if name in STANDARD_CONSTANTS:
        return STANDARD_CONSTANTS[name]
    values = {evaluate_expression(text) for path, text in index_defines()[name].items() if path.endswith(file)}
    assert len(values) == 1, f"{name} must have one value in the source, but has {values or 'none'}"
    return values.pop()


def evaluate_expression(text):
    """Returns the value of a C expression such as ((size_t)48 << 20)."""

    def evaluate_node(node):
        if isinstance(node, ast.BinOp):
            return OPERATORS[type(node.op)](evaluate_node(node.left), evaluate_node(node.right))
        if isinstance(node, ast.Name):
            return evaluate_constant(node.id)
        return ast.literal_eval(node)

    return evaluate_node(ast.parse(re.sub(r"\(size_t\)|(?<=\d)[uUlL]+\b", "", text), mode="eval").body)


def evaluate_string(text):
    """Returns the value of adjacent string literals."""
    return "".join(ast.literal_eval(literal) for literal in re.findall(STRING, text))


def format_duration(ms):
    """Writes a duration as documents do. A fraction of a second is kept, as in 1.5s."""
    if ms == 0 or (ms > 1000 and ms % 1000 != 0):
        return f"{ms / 1000:g}s"
    return next(f"{ms // length}{unit}" for unit, length in DURATION_UNITS if ms % length == 0)


def split_list(text):
    """Returns the items of the list in brackets with which the text begins. Only the manual's comments are kept."""
    items, depth = [""], 0
    for token in re.findall(rf"/\*.*?\*/|{STRING}|'.'|.", text, re.DOTALL):
        depth += (token in "({") - (token in ")}")
        if depth == 0:
            break
        if depth == 1 and token == ",":
            items.append("")
        elif not token.startswith("/* "):
            items[-1] += token
    items[0] = items[0][1:]
    return [item.strip() for item in items if item.strip()]


def list_array_rows(file, name):
    """Yields the manual's comment, the designator and the text of each row of an array. The first two may be empty."""
    source = read_source(file)
    start = re.search(rf"\b{name}\[\w*\] = (?=\{{)", source).end()
    for item in split_list(source[start:]):
        comment, designator, text = re.fullmatch(rf"(?:{MANUAL_COMMENT}\s*)?(?:\[(\w+)\] =\s*)?(.*)", item, re.DOTALL).groups("")
        yield unwrap_comment(comment), designator, text


def list_catalogue_rows(source):
    """Yields the manual's comment, which may be empty, and the arguments of each row X(...)."""
    comment = ""
    for match in re.finditer(rf"{MANUAL_COMMENT}|^X(?=\()", source, re.MULTILINE):
        if match[1]:
            comment = unwrap_comment(match[1])
        else:
            yield comment, split_list(source[match.end():])
            comment = ""


def name_fields(items, positions):
    """Returns the items of an initializer by the names of their fields. `positions` names the first fields of the struct."""
    fields = dict(zip(positions, (item for item in items if not item.startswith(".")), strict=False))
    return fields | dict(re.fullmatch(r"\.([\w.]+) =\s*(.*)", item, re.DOTALL).groups() for item in items if item.startswith("."))
