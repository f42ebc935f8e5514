"""Tests the documentation: every link has a target, and the pages that source files name exist."""

import pathlib
import re
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]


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


def test_anchors_mentioned_in_messages_exist():
    texts = [(TOP / name).read_text() for name in list_tracked_files("src/*.[ch]", "cluster-examples/*.yml")]
    named = {link for text in texts for link in re.findall(r"\b(docs/[\w/-]+\.md)#([\w-]+)", text)}
    assert named and [(page, anchor) for page, anchor in named if anchor not in list_heading_anchors(TOP / page)] == []


def test_client_header_lists_every_api_operation():
    """Every API operation that a client may request must be listed in the client library's header."""
    named = set(re.findall(r'^    \{ "([a-z.]+)", ', (TOP / "src/api/dispatch/operation.c").read_text(), re.MULTILINE)) - {"mark"}
    verbs = {name for name in named if name.startswith(".")}
    plain_kinds = (TOP / "src/table/object.c").read_text().split("[OBJECT_VIP]")[0]
    named = (named - verbs) | {kind + verb for kind in re.findall(r'\.command = "(\w+)"', plain_kinds) for verb in verbs}
    header = (TOP / "include/vipd/client.h").read_text()
    told = set(re.findall(r"[a-z.]+", " ".join(re.findall(r"^ \*   ([a-z][a-z., ]+)(?: \(own\))?(?:[:,]| ->|$)", header, re.MULTILINE))))
    assert len(named) > 70 and named - told == set()


def test_the_daemon_knows_every_included_program():
    listed = re.findall(r'\{PURPOSE_(\w+), "(.+?)", "(.+?)"\}', (TOP / "src/base/included_programs.c").read_text())
    files = [(path.parent.name.removesuffix("s"), path.name) for path in (TOP / "src/programs").glob("*/*") if path.is_file()]
    assert set(listed) == {(purpose.upper(), name, f"{purpose}-{name}") for purpose, name in files}
