"""An upper bound on wall time fails on a busy machine, so a test may have one only in a release (tests/e2e/harness/bounds.py)."""

import ast
import pathlib
import re

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
STOPWATCHES = ("monotonic", "monotonic_ns", "perf_counter", "outage_ms", "ping_outage_ms")
PATIENCE_S = 120  # as in tests/e2e/harness/cluster.py
WAITS_FOR_AN_END = ("wait", "communicate", "join", "result")
SECONDS_PER_UNIT = {"ms": 0.001, "": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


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


def list_literals(nodes):
    return [node.value if isinstance(node, ast.Constant) else None for node in nodes]


def waits_briefly_for_an_end(call):
    """Returns whether the call gives a process or a thread less than PATIENCE_S to end."""
    if call.func.attr not in WAITS_FOR_AN_END:
        return False
    timeouts = list_literals(call.args[:1] + [keyword.value for keyword in call.keywords if keyword.arg == "timeout"])
    return any(isinstance(timeout, (int, float)) and timeout < PATIENCE_S for timeout in timeouts)


def expects_quick_success(call):
    """Returns whether the call requires that vipctl succeeds within less than PATIENCE_S."""
    words = list_literals(call.args)
    if call.func.attr != "vipctl" or "--timeout" not in words[:-1] or any(keyword.arg == "code" for keyword in call.keywords):
        return False
    duration = re.fullmatch(r"(\d+)([a-z]*)", str(words[words.index("--timeout") + 1]))
    return duration is not None and int(duration[1]) * SECONDS_PER_UNIT[duration[2]] < PATIENCE_S


def list_short_timeouts(source):
    """Returns the number of each line on which a short literal timeout can fail a test. A timeout in a loop's condition only paces it."""
    nodes = list(ast.walk(ast.parse(source)))
    in_loop_conditions = {part for node in nodes if isinstance(node, ast.While) for part in ast.walk(node.test)}
    calls = (node for node in nodes if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute))
    return [call.lineno for call in calls
            if call not in in_loop_conditions and (waits_briefly_for_an_end(call) or expects_quick_success(call))]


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


@pytest.mark.parametrize("source, is_short", [
    ("process.wait(5)", True),
    ("process.communicate(timeout=60)", True),
    ("thread.join(0.5)", True),
    ("node.vipctl('drain', 'a', '--wait', '--timeout', '10s')", True),
    ("node.vipctl('drain', 'a', '--wait', '--timeout', '1m')", True),
    ("process.wait(PATIENCE_S)", False),
    ("process.wait(600)", False),
    ("while not is_done.wait(0.2): poll()", False),
    ("', '.join(names)", False),
    ("node.vipctl('drain', 'a', '--wait', '--timeout', '5m')", False),
    ("node.vipctl('drain', 'a', '--wait', '--timeout', BELOW_FLOW_EXPIRY)", False),
    ("node.vipctl('drain', 'a', '--wait', '--timeout', '2s', code=TIMED_OUT)", False),
])
def test_a_short_timeout_is_recognised(source, is_short):
    assert bool(list_short_timeouts(source)) == is_short


def test_no_test_fails_after_a_short_timeout():
    paths = sorted(TOP.glob("tests/e2e/**/*.py"))
    assert paths
    places = [f"{path.relative_to(TOP)}:{line}" for path in paths for line in list_short_timeouts(path.read_text())]
    advice = "use PATIENCE_S of harness/cluster.py, leave out --timeout, or name what a shorter timeout must stay below"
    assert not places, f"{advice}, at {', '.join(places)}"
