"""Fixtures of the end-to-end tests, their time limits, and what is reported of a cluster when a test fails.
`pytest -n 8 --dist loadgroup` runs the tests in eight workers (pytest-xdist; docs/dev/testing.md)."""

import contextlib
import os
import pathlib
import shlex
import signal
import sys
import time

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).with_name("harness")))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "web"))
import cluster as clusters  # noqa: E402
import inconclusive  # noqa: E402
import isolation  # noqa: E402
import scheduling  # noqa: E402
import stalls  # noqa: E402
from desk import Desk, maintained  # noqa: E402
from reporting import Durations, Reporter  # noqa: E402
from scene import Scene  # noqa: E402
from shared_clusters import list_shared_clusters, restoring_configuration  # noqa: E402
from stall_watcher import Span, StallWatcher, read_stalls  # noqa: E402


LIMIT_S = 300  # of a test, and of what its fixtures do before and after it, each
ENDS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
TEST_START = pytest.StashKey[float]()
PROCESSOR_S = pytest.StashKey[float]()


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


def get_processor_s():
    """Returns the processor time of this process, and of the children that have ended."""
    return sum(os.times()[:4])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_setup(item):
    item.stash[TEST_START] = time.time()
    item.stash[PROCESSOR_S] = get_processor_s()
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


def ignore_end_signals():
    for number in ENDS:
        signal.signal(number, lambda *_: None)


def end_in_order(_number, _frame):
    """The fixtures are torn down. Once: the terminal and the parent may both tell, and the second one would disturb that."""
    ignore_end_signals()
    raise KeyboardInterrupt


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_sessionfinish():
    """The run is ending already, so a signal could only interrupt its cleanup and its report."""
    ignore_end_signals()
    yield


def pytest_addoption(parser):
    scheduling.add_options(parser)


def lead_run(config):
    """Prepares the process that starts the workers, or that runs all tests itself."""
    stalls.check_environment()
    obstacle = clusters.run(clusters.TOP / "tests/machine").stdout.strip()
    if obstacle:
        raise pytest.UsageError(f"the end-to-end tests cannot run here: {obstacle}")
    isolation.isolate()
    watcher = StallWatcher()
    config.add_cleanup(watcher.close)
    if config.getoption("numprocesses", None):  # A process that runs tests keeps one thread.
        watcher.watch_lock()
    config.pluginmanager.register(Reporter(config, watcher))
    config.pluginmanager.register(Workers())
    if "E2E_DURATIONS" in os.environ:
        config.pluginmanager.register(Durations(pathlib.Path(os.environ["E2E_DURATIONS"])))


def pytest_configure(config):
    os.environ.pop("SUDO_USER", None)  # The history would name whoever runs the tests.
    config.addinivalue_line("filterwarnings", "error::pytest.PytestUnknownMarkWarning")
    config.addinivalue_line("markers", "release: tests/run runs it only with --release")
    config.addinivalue_line("markers", f"limit(seconds): fails after it, instead of after {LIMIT_S} s")
    config.addinivalue_line("markers", "short_lease: its failure is inconclusive if a node lost its lease in a measured stall")
    for number in ENDS:  # SIGINT is ignored in the background of a shell, and a tour could not even trap the one that it is to survive
        signal.signal(number, end_in_order)
    for program in (clusters.VIPD, clusters.VIPCTL):
        if not program.exists():
            raise pytest.UsageError(f"{program} is not there: build first, or set VIPD_BIN to a build directory")
    if not hasattr(config, "workerinput"):
        lead_run(config)
    config.pluginmanager.register(scheduling)
    if "STALLS" in os.environ and not config.getoption("numprocesses", None):
        config.pluginmanager.register(stalls)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    if call.when == "teardown":
        report.processor_s = get_processor_s() - item.stash.get(PROCESSOR_S, get_processor_s())
    if report.failed:
        remains = [cluster.collect_remains() for cluster in clusters.Cluster.live] + clusters.Cluster.failed
        report.sections += [(f"cluster {each.prefix}", each.tails) for each in remains]
        if item.get_closest_marker("short_lease") and call.excinfo is not None and call.when != "teardown":
            excuse = inconclusive.find_excuse(call.excinfo.value, remains, read_stalls(), Span(item.stash[TEST_START], time.time()))
            if excuse:
                report.outcome = "skipped"
                report.longrepr = (str(item.path), item.location[1] + 1, excuse)
    clusters.Cluster.failed.clear()


@pytest.fixture(autouse=True)
def reset_shared_clusters(request):
    """So no test can come to depend on the configuration that an earlier one has left."""
    with contextlib.ExitStack() as stack:
        for cluster in list_shared_clusters(request):
            stack.enter_context(restoring_configuration(cluster))
        yield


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


class Workers:
    """Starts each worker in namespaces of its own, and ends all of them when the run is interrupted."""

    def __init__(self):
        self.pids = []

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_setupnodes(self, specs):
        for spec in specs:
            spec.python = shlex.quote(isolation.__file__)

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_newgateway(self, gateway):
        # Not asked of the process itself (_rinfo()): where that is slow to come back from the answer, execnet gives it the tests
        # in a thread that may not handle signals.
        self.pids.append(gateway._io.popen.pid)

    def pytest_keyboard_interrupt(self):
        for pid in self.pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node):
        if getattr(node, "workeroutput", {}).get("exitstatus") == pytest.ExitCode.INTERRUPTED:
            self.pytest_keyboard_interrupt()  # pytest-xdist 3.6 waits until the others have ended their tests
