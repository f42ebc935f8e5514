"""A pytest plugin that decides which tests run when, and beside which others (docs/dev/testing.md)."""

import collections
import contextlib
import fcntl
import os
import pathlib
import tempfile
import time

import pytest
from _pytest.runner import runtestprotocol

import witness as witnesses
from cluster import TOP, Cluster

STORED_DURATIONS = pathlib.Path(__file__).resolve().parents[1] / "durations.tsv"
SHORT_TEST_S = 1
LONG_TEST_S = 10  # --quick leaves out the tests that take longer.
SLOT_POLL_S = 0.05
NEEDS_DAEMONS = "it needs a cluster or another process"


def add_options(parser):
    parser.addoption("--quick", action="store_true", help=f"leave out the tests whose stored duration exceeds {LONG_TEST_S} s")
    parser.addoption("--by-itself", action="store_true", help="give each test new fixtures, as if it were the only one")
    parser.addoption("--without-daemons", action="store_true", help="like --quick, and end each test that starts a cluster or a server")


def pytest_configure(config):
    config.addinivalue_line("markers", "exclusive: it holds the rtnl lock or floods the machine, so no other test runs beside it")
    config.addinivalue_line("markers", "weight(slots): it takes the place of that many ordinary tests in a parallel run")
    config.addinivalue_line("markers", "late: it needs a build that tests/run makes beside the other tests, so it starts after them")
    config.addinivalue_line("markers", "in_ci(ids): CI runs only these cases of a parametrised test, and a release runs the others")
    if config.getoption("without_daemons"):
        Cluster.__init__ = witnesses.start_process = leave_for_later


def leave_for_later(*_arguments, **_options):
    pytest.skip(NEEDS_DAEMONS)


@pytest.hookimpl(hookwrapper=True)
def pytest_pycollect_makeitem():
    """Gives the marker `release` to the cases of a test that its marker `in_ci` does not name."""
    cases = (yield).get_result()
    marker = cases[0].get_closest_marker("in_ci") if cases and isinstance(cases, list) else None
    if marker is None:
        return
    unknown = set(marker.args) - {case.callspec.id for case in cases}
    if unknown:
        raise ValueError(f"{cases[0].originalname} has no cases {sorted(unknown)}")
    for case in cases:
        if case.callspec.id not in marker.args:
            case.add_marker(pytest.mark.release)


def get_stored_duration_s(durations, item):
    """A test without a stored duration counts as short."""
    return durations.get(f"{os.path.relpath(item.path, TOP)}::{item.name}", SHORT_TEST_S)


def read_stored_durations():
    """Returns the seconds of the longer tests by name."""
    rows = (line.split("\t") for line in STORED_DURATIONS.read_text().splitlines())
    return {row[-1]: float(row[0]) for row in rows}


def uses_module_fixture(item):
    return any(definitions[-1].scope == "module" for definitions in item._fixtureinfo.name2fixturedefs.values())


def assign_group(item):
    """Returns the name of the tests that run in one worker, one after the other."""
    if item.get_closest_marker("exclusive"):
        item.add_marker(pytest.mark.xdist_group("exclusive"), append=False)
    elif uses_module_fixture(item) and not item.config.getoption("by_itself"):
        item.add_marker(pytest.mark.xdist_group(item.path.stem))
    marker = item.get_closest_marker("xdist_group")
    return marker.args[0] if marker else item.nodeid


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """The longest groups start first, so that all workers end at about the same time."""
    durations = read_stored_durations()
    if config.getoption("quick") or config.getoption("without_daemons"):
        config.hook.pytest_deselected(items=[item for item in items if get_stored_duration_s(durations, item) > LONG_TEST_S])
        items[:] = [item for item in items if get_stored_duration_s(durations, item) <= LONG_TEST_S]
    groups = collections.defaultdict(list)
    for item in items:
        groups[assign_group(item)].append(item)

    def get_rank(name):
        is_late = any(item.get_closest_marker("late") for item in groups[name])
        return name == "exclusive", is_late, -sum(get_stored_duration_s(durations, item) for item in groups[name])

    items[:] = [item for name in sorted(groups, key=get_rank) for item in groups[name]]


def take_slots(lock, n_wanted, n_slots):
    """Waits for free slots, which are locked bytes of the open file `lock`. Closing the file frees them.

    One process at a time collects slots, and locks the byte after them meanwhile. So light tests cannot starve a heavy one, and two
    heavy ones cannot block each other."""
    fcntl.lockf(lock, fcntl.LOCK_EX, 1, n_slots)
    taken = set()
    while True:
        for slot in range(n_slots):
            with contextlib.suppress(BlockingIOError):
                fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, slot)
                taken.add(slot)
            if len(taken) == min(n_wanted, n_slots):
                fcntl.lockf(lock, fcntl.LOCK_UN, 1, n_slots)
                return
        time.sleep(SLOT_POLL_S)


@contextlib.contextmanager
def hold_slots(item):
    """An exclusive test waits until all others have ended, and they wait for it."""
    workerinput = getattr(item.config, "workerinput", None)
    if workerinput is None or item.config.getoption("without_daemons"):
        yield
        return
    with open(pathlib.Path(tempfile.gettempdir()) / f"vipd-e2e-{workerinput['testrunuid']}.lock", "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if item.get_closest_marker("exclusive") else fcntl.LOCK_SH)
        weight = item.get_closest_marker("weight")
        take_slots(lock, weight.args[0] if weight else 1, workerinput["workercount"])
        yield


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item, nextitem):
    with hold_slots(item):
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        # pytest keeps only the fixtures that the next test needs.
        runtestprotocol(item, nextitem=None if item.config.getoption("by_itself") else nextitem)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
