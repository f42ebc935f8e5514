"""A bare assertion on a log or a kernel races with the event that precedes it. tests/e2e/harness/waits.py has the alternatives."""

import ast
import pathlib

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
SECOND_SOURCES = ("log_text", "has", "addresses")


def reads_second_source(expression):
    calls = (node for node in ast.walk(expression) if isinstance(node, ast.Call))
    return any(isinstance(call.func, ast.Attribute) and call.func.attr in SECOND_SOURCES for call in calls)


def list_bare_assertions(source):
    """Returns the number of each line that asserts on one of the SECOND_SOURCES."""
    return [node.lineno for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Assert) and reads_second_source(node.test)]


@pytest.mark.parametrize("line, is_bare", [
    ("assert node.has(vip)", True),
    ("assert not any(vip in node.addresses() for node in cluster)", True),
    ("assert 'hold' in cluster['a'].log_text()", True),
    ("eventually(lambda: node.has(vip))", False),
    ("assert node.running, node.log_text()", False),
])
def test_a_bare_assertion_is_recognised(line, is_bare):
    assert bool(list_bare_assertions(line)) == is_bare


def test_no_linted_test_has_a_bare_assertion():
    released = {TOP / name for name in (TOP / "tests/lint/released").read_text().split()}
    paths = sorted(set(TOP.glob("tests/e2e/**/*.py")) - released)
    assert paths
    places = [f"{path.relative_to(TOP)}:{line}" for path in paths for line in list_bare_assertions(path.read_text())]
    assert not places, f"use eventually() or stays() at {', '.join(places)}"
