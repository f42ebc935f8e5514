"""An upper bound on wall time fails on a busy machine, so a test may have one only in a release (tests/e2e/harness/bounds.py)."""

import ast
import pathlib

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
STOPWATCHES = ("monotonic", "monotonic_ns", "perf_counter", "outage_ms", "ping_outage_ms")


def mentions(tree, attributes=(), names=()):
    return any((isinstance(node, ast.Attribute) and node.attr in attributes) or (isinstance(node, ast.Name) and node.id in names)
               for node in ast.walk(tree))


def is_for_releases(trees):
    return any("mark.release" in ast.unparse(tree) for tree in trees)


def list_measured_names(function):
    """Returns the variables that get their values directly from a stopwatch."""
    assignments = (node for node in ast.walk(function) if isinstance(node, ast.Assign) and mentions(node.value, STOPWATCHES))
    return {target.id for node in assignments for target in node.targets if isinstance(target, ast.Name)}


def bounds_wall_time(condition, measured):
    """Returns whether the condition requires that a measured time is less than something that was not measured."""
    for comparison in (node for node in ast.walk(condition) if isinstance(node, ast.Compare)):
        is_measured = [mentions(operand, STOPWATCHES, measured) for operand in (comparison.left, *comparison.comparators)]
        for operator, left, right in zip(comparison.ops, is_measured, is_measured[1:]):
            if isinstance(operator, (ast.Lt, ast.LtE)) and left and not right:
                return True
            if isinstance(operator, (ast.Gt, ast.GtE)) and right and not left:
                return True
    return False


def list_upper_bounds(source):
    """Returns the number of each line that bounds wall time in CI."""
    statements = ast.parse(source).body
    if is_for_releases(node for node in statements if isinstance(node, ast.Assign) and mentions(node, names=["pytestmark"])):
        return []
    lines = []
    for function in (node for node in statements if isinstance(node, ast.FunctionDef) and not is_for_releases(node.decorator_list)):
        measured = list_measured_names(function)
        assertions = (node for node in ast.walk(function) if isinstance(node, ast.Assert) and not mentions(node, names=["is_timed"]))
        lines += [node.lineno for node in assertions if bounds_wall_time(node.test, measured)]
    return lines


@pytest.mark.parametrize("source, is_bound", [
    ("def test(): assert time.monotonic() - start < 10", True),
    ("def test(): assert is_held and 10 >= witness.of(vip).outage_ms()", True),
    ("def test(): outages = [seen.ping_outage_ms()]; assert max(outages) < 10", True),
    ("def test(): assert time.monotonic() - start >= 10", False),
    ("def test(): took = time.monotonic() - start; assert n_renewals <= took / 3", False),
    ("def test(is_timed): assert not is_timed or seen.outage_ms() < 10", False),
    ("@pytest.mark.release\ndef test(): assert seen.outage_ms() < 10", False),
    ("pytestmark = [pytest.mark.release]\ndef test(): assert seen.outage_ms() < 10", False),
])
def test_an_upper_bound_is_recognised(source, is_bound):
    assert bool(list_upper_bounds(source)) == is_bound


def test_no_test_in_ci_bounds_wall_time():
    paths = sorted(TOP.glob("tests/e2e/**/test_*.py"))
    assert paths
    places = [f"{path.relative_to(TOP)}:{line}" for path in paths for line in list_upper_bounds(path.read_text())]
    assert not places, f"assert a count or an order of events, or use timed_in_release, at {', '.join(places)}"
