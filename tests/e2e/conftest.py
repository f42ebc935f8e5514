"""Fixtures of the end-to-end tests, what is printed of a cluster when a test fails, and how tests run beside each other:
`pytest -n 4 --dist loadgroup` has four processes for them (pytest-xdist; docs/dev/testing.md)."""

import atexit
import collections
import contextlib
import fcntl
import os
import pathlib
import re
import signal
import sys
import tempfile
import textwrap
import time

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).with_name("harness")))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "web"))
import cluster as clusters  # noqa: E402
import witness as witnesses  # noqa: E402
from desk import Desk, maintained  # noqa: E402
from isolation import isolate  # noqa: E402
from scene import Scene  # noqa: E402
from stall_watcher import StallWatcher  # noqa: E402


LIMIT_S = 300  # of a test, and of what its fixtures do before and after it, each
SLOWEST_FILES_N = 15
SLOT_POLL_S = 0.05
ENDS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Hung(clusters.Timeout):
    """Whatever it waited for has no deadline of its own."""


def limit_of(item):
    marker = item.get_closest_marker("limit")
    return marker.args[0] if marker else LIMIT_S


@contextlib.contextmanager
def limited(item, what):
    limit_s = limit_of(item)

    def hung(_number, _frame):
        raise Hung(f"{item.nodeid}: {what} has not ended after {limit_s} s; where it hangs is told above")

    before = signal.signal(signal.SIGALRM, hung)
    signal.alarm(limit_s)
    try:
        yield
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGALRM, before)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_setup(item):
    with limited(item, "its set up"):
        yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item):
    with limited(item, "the test"):
        yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item):
    with limited(item, "its tear down"):
        yield


def end_in_order(_number, _frame):
    """The fixtures are torn down. Once: the terminal and the parent may both tell, and the second one would disturb that."""
    for number in ENDS:
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def pytest_configure(config):
    os.environ.pop("SUDO_USER", None)  # The history would name whoever runs the tests.
    config.addinivalue_line("markers", "slow: takes more than a few seconds; left out by tests/run --quick")
    config.addinivalue_line("markers", "release: tests/run runs it only with --release")
    config.addinivalue_line("markers", f"limit(seconds): fails after it, instead of after {LIMIT_S} s")
    config.addinivalue_line("markers", "weight(slots): it takes the place of that many ordinary tests in a parallel run")
    config.addinivalue_line("markers", "alone: it loads the machine, or measures what others would disturb; no other test runs beside it")
    for number in ENDS:  # SIGINT is ignored in the background of a shell, and a tour could not even trap the one that it is to survive
        signal.signal(number, end_in_order)
    if hasattr(config, "workerinput"):
        witnesses.die_with_parent(signal.SIGTERM)
        lock, parent = lock_of(config.workerinput["testrunuid"]), os.getppid()
        atexit.register(lambda: os.getppid() == parent or lock.unlink(missing_ok=True))  # else the parent does it
    else:
        obstacle = clusters.run(clusters.TOP / "tests/machine").stdout.strip()
        if obstacle:
            raise pytest.UsageError(f"the end-to-end tests cannot run here: {obstacle}")
        isolate()
        config.pluginmanager.register(Teller(config))
        if "E2E_DURATIONS" in os.environ:
            config.pluginmanager.register(Durations(pathlib.Path(os.environ["E2E_DURATIONS"])))
    for program in (clusters.VIPD, clusters.VIPCTL):
        if not program.exists():
            raise pytest.UsageError(f"{program} is not there: build first, or set VIPD_BIN to a build directory")


def shares(item):
    """Whether it uses something that its module has once, like a cluster."""
    return any(definitions[-1].scope == "module" for definitions in item._fixtureinfo.name2fixturedefs.values())


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Tests that share something go to one process, one after the other. What takes longest begins first; those that are to be
    alone come last."""
    groups = collections.defaultdict(list)
    for item in items:
        if item.get_closest_marker("alone"):
            item.add_marker(pytest.mark.xdist_group("alone"))
        elif shares(item):
            item.add_marker(pytest.mark.xdist_group(item.path.stem))
        marker = item.get_closest_marker("xdist_group")
        groups[marker.args[0] if marker else item.nodeid].append(item)

    def order(name):
        group = groups[name]
        return name == "alone", -max(map(limit_of, group)), -len(group), not any(i.get_closest_marker("slow") for i in group)

    items[:] = [item for name in sorted(groups, key=order) for item in groups[name]]


def lock_of(run):
    return pathlib.Path(tempfile.gettempdir()) / f"vipd-e2e-{run}.lock"


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    """Who is to be alone waits for all others of this run, and they for it."""
    workerinput = getattr(item.config, "workerinput", None)
    if workerinput is None:
        yield
        return
    alone = item.get_closest_marker("alone")
    with open(lock_of(workerinput["testrunuid"]), "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        weight = item.get_closest_marker("weight")
        take_slots(lock, weight.args[0] if weight else 1, workerinput["workercount"])
        with nothing_beside() if alone else contextlib.nullcontext():
            yield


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
def nothing_beside():
    """What tests/run computes at the same time (E2E_BESIDE has its process groups) stands still."""
    groups = [int(group) for group in os.environ.get("E2E_BESIDE", "").split()]

    def tell(number):
        for group in groups:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(group, number)

    tell(signal.SIGSTOP)
    try:
        yield
    finally:
        tell(signal.SIGCONT)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    if report.failed:
        told = [(cluster.prefix, cluster.tails()) for cluster in clusters.Cluster.live] + clusters.Cluster.last_words
        for prefix, text in told:
            report.sections.append((f"cluster {prefix}", text))
    clusters.Cluster.last_words.clear()


@pytest.fixture
def say(record_property):
    """Prints a line of figures when the test is over."""
    return lambda text: record_property("said", text)


@pytest.fixture(scope="module")
def the_scene(request):
    """A cluster that the tests of a module break in turn, with the module's PROFILE."""
    the_scene = Scene(getattr(request.module, "PROFILE", clusters.CALM))
    yield the_scene
    the_scene.close()


@pytest.fixture
def scene(the_scene, say):
    with maintained(the_scene, say):
        yield the_scene


@pytest.fixture
def desk(tmp_path):
    """The command of a maintenance."""
    with Desk(tmp_path) as made:
        yield made


class Durations:
    """Writes the seconds of each test, with its fixtures, to a file, and prints the sums of the slowest test files."""

    def __init__(self, path):
        self.path = path
        self.seconds = collections.Counter()

    def pytest_runtest_logreport(self, report):
        self.seconds[report.nodeid] += report.duration

    def pytest_terminal_summary(self, terminalreporter):
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.write_text("".join(f"{seconds:.2f}\t{test}\n" for test, seconds in self.seconds.most_common()))
        files = collections.Counter()
        for test, seconds in self.seconds.items():
            files[test.partition("::")[0]] += seconds
        terminalreporter.section("slowest files")
        for file, seconds in files.most_common(SLOWEST_FILES_N):
            terminalreporter.line(f"{seconds:6.0f} s {file}")
        folders = collections.Counter()
        for file, seconds in files.items():
            folders[os.path.dirname(file)] += seconds
        for folder, seconds in folders.most_common():
            terminalreporter.line(f"{seconds:6.0f} s {folder}/")
        terminalreporter.line(f"{files.total():6.0f} s in all; {self.path} has each test")


class Teller:
    """In the process that tells what the others do, and cleans up after them, whatever ended them."""

    def __init__(self, config):
        self.config = config
        self.workers = []
        self.run = None
        self.stalls = StallWatcher() if config.getoption("numprocesses", None) else None  # A process that runs tests keeps one thread.

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_newgateway(self, gateway):
        # Not asked of the process itself (_rinfo()): where that is slow to come back from the answer, execnet gives it the tests
        # in a thread that may not handle signals.
        self.workers.append(gateway._io.popen.pid)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node):
        self.run = node.workerinput["testrunuid"]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        report.nodeid = re.sub(r"@\w+$", "", report.nodeid)  # without its group, which nobody can select it by
        terminal = self.config.pluginmanager.getplugin("terminalreporter")
        if report.failed:  # pytest names the failures only at the end, which a run that is killed never reaches.
            crash = getattr(report.longrepr, "reprcrash", None)
            terminal.write(f"\n    {report.nodeid} failed: {crash or report.longrepr}\n", flush=True)
            if self.workers:  # A parallel run is a long one, so the details cannot wait for its end.
                report.sections.append(("stalls", self.stalls.describe_last(report.duration) or "There was none."))
                details = [report.longreprtext, *(f"--- {title}\n{text}" for title, text in report.sections)]
                terminal.write(textwrap.indent("\n".join(details), "    | ") + "\n", flush=True)
        if report.when == "teardown":
            for text in (text for name, text in report.user_properties if name == "said"):
                terminal.write(f"\n    {report.nodeid.split('::')[-1]}: {text}", flush=True)

    def pytest_keyboard_interrupt(self):
        for pid in self.workers:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node):
        if getattr(node, "workeroutput", {}).get("exitstatus") == pytest.ExitCode.INTERRUPTED:
            self.pytest_keyboard_interrupt()  # pytest-xdist 3.6 waits until the others have ended their tests

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_sessionfinish(self):
        yield  # until they have ended
        for pid in self.workers:
            clusters.Cluster.clean_up_after(pid)
        lock_of(self.run).unlink(missing_ok=True)
