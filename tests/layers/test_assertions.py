"""A bare assertion on a log or a kernel races with the event that precedes it. tests/e2e/harness/waits.py has the alternatives."""

import ast
import pathlib

import pytest

E2E = pathlib.Path(__file__).resolve().parents[1] / "e2e"
SECOND_SOURCES = ("log_text", "has", "addresses")

# The files of tests/lint/released keep the bare assertions that they have, but get no more.
OLD_BARE_ASSERTIONS = {
    "cluster/test_disk.py": 4,
    "cluster/test_far_behind.py": 2,
    "cluster/test_findings.py": 1,
    "cluster/test_maintenance.py": 1,
    "cluster/test_membership.py": 14,
    "cluster/test_refusals.py": 3,
    "cluster/test_versions.py": 1,
    "core/test_basic.py": 8,
    "core/test_checks.py": 1,
    "core/test_failover.py": 2,
    "core/test_planned.py": 4,
    "core/test_restart.py": 2,
    "integrations/test_from_keepalived.py": 1,
    "network/test_by_hand.py": 4,
    "network/test_foreign.py": 5,
    "network/test_links.py": 11,
    "scale/test_limits.py": 1,
    "security/test_keys.py": 1,
}


def reads_second_source(expression):
    calls = (node for node in ast.walk(expression) if isinstance(node, ast.Call))
    return any(isinstance(call.func, ast.Attribute) and call.func.attr in SECOND_SOURCES for call in calls)


def list_variables_from_second_sources(scope):
    for node in ast.walk(scope):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Call(func=ast.Attribute(attr=method))) if method in SECOND_SOURCES:
                yield name


def uses_variable(expression, names):
    return any(isinstance(node, ast.Name) and node.id in names for node in ast.walk(expression))


def list_bare_assertions(source):
    """Returns the number of each line that asserts on one of the SECOND_SOURCES, directly or through a variable."""
    lines = []
    for scope in ast.parse(source).body:
        names = set(list_variables_from_second_sources(scope))
        assertions = (node for node in ast.walk(scope) if isinstance(node, ast.Assert))
        lines += [node.lineno for node in assertions if reads_second_source(node.test) or uses_variable(node.test, names)]
    return lines


@pytest.mark.parametrize("line, is_bare", [
    ("assert node.has(vip)", True),
    ("assert not any(vip in node.addresses() for node in cluster)", True),
    ("assert 'hold' in cluster['a'].log_text()", True),
    ("def test(): log = node.log_text(); assert 'hold' in log", True),
    ("def test(): log = eventually(node.log_text, is_complete); assert 'hold' in log", False),
    ("eventually(lambda: node.has(vip))", False),
    ("assert node.running, node.log_text()", False),
])
def test_a_bare_assertion_is_recognised(line, is_bare):
    assert bool(list_bare_assertions(line)) == is_bare


def test_no_test_has_a_new_bare_assertion():
    paths = sorted(E2E.glob("**/*.py"))
    assert paths
    problems = []
    for path in paths:
        name = str(path.relative_to(E2E))
        lines = list_bare_assertions(path.read_text())
        n_old = OLD_BARE_ASSERTIONS.get(name, 0)
        if len(lines) > n_old:
            problems.append(f"{name} has bare assertions in the lines {lines}, and may have {n_old}: use eventually() or stays()")
        elif len(lines) < n_old:
            problems.append(f"{name} has only {len(lines)} bare assertions left: lower its number in OLD_BARE_ASSERTIONS")
    assert not problems, "\n".join(problems)
