"""Tests the documentation: every link has a target, source files refer only to pages that exist, and each
limit in docs/reference/limits.md has the same value as in the source code."""

import ast
import operator
import pathlib
import re
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
OPERATORS = {ast.Mult: operator.mul, ast.LShift: operator.lshift, ast.Add: operator.add, ast.Sub: operator.sub}
DEFINITION = re.compile(r"^#define ([A-Z][A-Z0-9_]+) +(.+?)(?: */\*.*)?$", re.MULTILINE)
LIMIT = re.compile(r"^\| .+ \| ([\d; ]+) <!-- ((?:`[A-Z_0-9]+`(?:, )?)+)(?: in `(?:src/)?(.+)`)? --> \|$", re.MULTILINE)


def list_tracked_files(*patterns):
    return subprocess.run(["git", "ls-files", *patterns], cwd=TOP, check=True, capture_output=True, text=True).stdout.split()


def read_page_without_code_blocks(page):
    return re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)


def list_heading_anchors(page):
    """Returns the link anchors that GitHub generates from the page's headings."""
    titles = re.findall(r"^#+ +(.+)$", read_page_without_code_blocks(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", title)).strip().lower().replace(" ", "-") for title in titles}


def find_broken_links(page):
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", read_page_without_code_blocks(page)):
        target = page.parent / path if path else page
        if not target.exists() or (anchor and anchor not in list_heading_anchors(target)):
            yield f"{page.relative_to(TOP)}: {path}#{anchor}"


def evaluate_c_constant(text):
    """Returns the value of a C expression such as ((size_t)48 << 20), or None if it cannot be evaluated."""

    def evaluate_node(node):
        if isinstance(node, ast.BinOp):
            return OPERATORS[type(node.op)](evaluate_node(node.left), evaluate_node(node.right))
        return ast.literal_eval(node)

    try:
        return evaluate_node(ast.parse(re.sub(r"\(size_t\)|(?<=\d)[uUlL]+", "", text), mode="eval").body)
    except (SyntaxError, ValueError, KeyError):
        return None


def test_every_markdown_link_has_a_target():
    assert [link for name in list_tracked_files("*.md") for link in find_broken_links(TOP / name)] == []


def list_linked_pages(page):
    paths = re.findall(r"\]\((?!https?:)([^)#\s]+\.md)", read_page_without_code_blocks(page))
    return {(page.parent / path).resolve() for path in paths}


def test_the_index_reaches_every_page():
    """The index lists each page itself, except for the design pages, which may be one link further."""
    index = TOP / "docs/README.md"
    listed = list_linked_pages(index)
    designs = {target for page in listed for target in list_linked_pages(page) if target.parent.name == "design"}
    assert {TOP / name for name in list_tracked_files("docs/*.md")} - listed - designs == {index}


def test_pages_mentioned_in_source_files_exist():
    names = list_tracked_files("src", "include", "tests", "cluster-examples", "CMakeLists.txt", ":!tests/layers", ":!tests/fuzz/corpus")
    texts = {name: (TOP / name).read_text(errors="replace") for name in names if not name.endswith((".png", ".svg", ".md"))}
    named = {(name, page) for name, text in texts.items() for page in re.findall(r"\bdocs/[\w/-]+\.md\b", text)}
    assert len(named) > 50 and [(name, page) for name, page in named if not (TOP / page).exists()] == []


def test_client_header_lists_every_api_operation():
    """Every API operation that a client may request must be listed in the client library's header."""
    named = set(re.findall(r'^    \{ "([a-z.]+)", ', (TOP / "src/api/dispatch/operation.c").read_text(), re.MULTILINE)) - {"mark"}
    verbs = {name for name in named if name.startswith(".")}
    plain_kinds = (TOP / "src/table/object.c").read_text().split("[OBJECT_VIP]")[0]
    named = (named - verbs) | {kind + verb for kind in re.findall(r'\.command = "(\w+)"', plain_kinds) for verb in verbs}
    header = (TOP / "include/vipd/client.h").read_text()
    told = set(re.findall(r"[a-z.]+", " ".join(re.findall(r"^ \*   ([a-z][a-z., ]+)(?: \(own\))?(?:[:,]| ->|$)", header, re.MULTILINE))))
    assert len(named) > 70 and named - told == set()


def test_documented_limits_match_the_source():
    found = {}
    for name in list_tracked_files("src/*.[ch]", "include/*.h"):
        for key, text in DEFINITION.findall((TOP / name).read_text()):
            found.setdefault(key, {})[name] = evaluate_c_constant(text)
    rows = LIMIT.findall((TOP / "docs/reference/limits.md").read_text())
    assert len(rows) > 25
    for numbers, names, file in rows:
        for stated, name in zip(numbers.split("; "), re.findall(r"\w+", names), strict=True):
            values = {value for path, value in found.get(name, {}).items() if path.endswith(file)}
            assert int(stated) in values, f"docs/reference/limits.md has {name} as {stated}, the source {values or 'does not have it'}"


def test_the_review_knows_every_included_provider():
    listed = re.search(r"INCLUDED_PROVIDERS\[\] = \{(.*?)\}", (TOP / "src/api/review/host_rules.c").read_text(), re.DOTALL).group(1)
    assert set(re.findall(r'"(.+?)"', listed)) == {path.name for path in (TOP / "src/programs/providers").iterdir() if path.is_file()}
