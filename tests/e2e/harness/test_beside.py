"""Tests that run beside each other (scheduling.py, isolation.py): an exclusive one runs alone, workers share nothing, and nothing
stays of a run, whatever ended it."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import pytest

from cluster import wait_until
from waits import eventually
from witness import spawn

HERE = pathlib.Path(__file__).parent

TIMES = """
import pathlib, time, pytest

@pytest.fixture(autouse=True)
def times(request):
    start = time.monotonic()
    yield
    with open(pathlib.Path(__file__).with_name("times"), "a") as file:
        file.write(f"{request.node.originalname} {start} {time.monotonic()}\\n")

@pytest.mark.parametrize("number", range(2))
@pytest.mark.exclusive
def test_alone(number):
    time.sleep(0.2)

@pytest.mark.parametrize("number", range(6))
def test_any(number):
    here = pathlib.Path(__file__).parent
    (here / f"begun-{number}").touch()
    while len(list(here.glob("begun-*"))) < 2:  # the first one waits for another
        time.sleep(0.01)
"""

HEAVY = """
import pathlib, time, pytest

@pytest.mark.parametrize("number", range(6))
@pytest.mark.weight(2)
def test_heavy(number):
    running = pathlib.Path(__file__).with_name("running")
    running.mkdir()
    time.sleep(0.2)  # Another test that starts meanwhile fails.
    running.rmdir()
"""

# Each of two processes has a cluster, and waits for its end; who comes after one that was killed does not.
WAITS = """
import os, pathlib, select, pytest
from cluster import Cluster

@pytest.mark.parametrize("number", range(2))
def test_waits(number):
    told = pathlib.Path(__file__).with_name(f"told-{number}")
    if not told.exists():
        with Cluster(1) as cluster:
            cluster.start()
            fresh = told.with_suffix(".new")
            fresh.write_text(f"{os.readlink('/proc/self/ns/pid')} {os.getpid()} {cluster.folder}")
            fresh.rename(told)
            while True:  # signal.pause() misses one that comes just before it, or to another thread
                select.select([], [], [], 0.05)
"""

PRIVATE = """
import os, pathlib, subprocess, pytest
from cluster import wait_until

@pytest.mark.parametrize("number", range(2))
def test_private(number):
    here = pathlib.Path(__file__).parent
    pathlib.Path(f"/root/mark-{number}").touch()
    with subprocess.Popen(["sleep", "1234"]) as own:
        (here / f"begun-{number}").touch()
        wait_until(lambda: len(list(here.glob("begun-*"))) == 2)
        found = subprocess.run(["pgrep", "-fx", "sleep 1234"], capture_output=True, text=True).stdout
        (here / f"looked-{number}").touch()
        wait_until(lambda: len(list(here.glob("looked-*"))) == 2)
        own.kill()
    assert found.split() == [str(own.pid)]
    assert not os.path.exists(f"/root/mark-{1 - number}")
"""

DEPENDENT = """
import pytest

@pytest.fixture(scope="module")
def shared():
    return []

def test_first(shared):
    shared.append(1)

def test_second(shared):
    assert shared
"""

MIXED = """
from cluster import Cluster
from witness import spawn

def test_cluster():
    Cluster(1)

def test_server():
    spawn(["true"])

def test_text():
    assert False
"""


def list_processes(namespace):
    """Returns our pid of each process in a PID namespace, by the pid that it has there."""
    found = {}
    for entry in pathlib.Path("/proc").glob("[0-9]*"):
        # If the process is reaped meanwhile, readlink() fails with EACCES.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            status = (entry / "status").read_text()
            if os.readlink(entry / "ns/pid") == namespace and "\nState:\tZ" not in status:
                found[int(re.search(r"^NSpid:.*\t(\d+)$", status, re.MULTILINE)[1])] = int(entry.name)
    return found


def begin(folder, text, *options):
    (folder / "test_inner.py").write_text(text)
    inherited = {name: value for name, value in os.environ.items() if name not in ("STALLS", "E2E_DURATIONS")}
    return spawn(
        ["/usr/bin/python3", "-m", "pytest", "-p", "no:cacheprovider", "-p", "conftest", "-n", "2", "--dist", "loadgroup", *options, folder],
        env={**inherited, "PYTHONPATH": str(HERE.parent)}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        text=True,
    )  # fmt: skip


def test_who_is_to_be_alone_is(tmp_path):
    process = begin(tmp_path, TIMES)
    text = process.communicate()[0]
    assert process.returncode == 0 and "8 passed" in text.splitlines()[-1], text
    rows = [(name, float(start), float(end)) for name, start, end in map(str.split, (tmp_path / "times").read_text().splitlines())]
    beside = {(a[0], b[0]) for a in rows for b in rows if a is not b and a[1] < b[2] and b[1] < a[2]}
    assert beside == {("test_any", "test_any")}


@pytest.mark.release
def test_two_heavy_tests_do_not_fit_into_two_slots(tmp_path):
    process = begin(tmp_path, HEAVY)
    text = process.communicate()[0]
    assert process.returncode == 0 and "6 passed" in text.splitlines()[-1], text


@pytest.mark.parametrize("whom", ["one of them", "their parent"])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_nothing_stays(tmp_path, whom, number):
    process = begin(tmp_path, WAITS)
    told = [tmp_path / f"told-{number}" for number in range(2)]
    wait_until(lambda: all(file.exists() for file in told) or process.poll() is not None, "two clusters")
    assert process.poll() is None, process.stdout.read()
    rows = [file.read_text().split() for file in told]
    namespace, worker, _ = rows[0]
    os.kill(list_processes(namespace)[int(worker)] if whom == "one of them" else process.pid, number)
    if whom == "one of them" and number == signal.SIGKILL:
        eventually(lambda: list_processes(namespace), {}, "its daemon is gone")
        process.send_signal(signal.SIGINT)
    text = process.communicate()[0]
    assert process.returncode != 0, text
    for namespace, _, folder in rows:
        eventually(lambda: list_processes(namespace), {}, "all processes of the worker are gone")  # noqa: B023
        assert number == signal.SIGKILL or not os.path.exists(folder)  # Otherwise it goes with the /tmp of the run.


def test_workers_share_no_process_and_no_home(tmp_path):
    process = begin(tmp_path, PRIVATE)
    text = process.communicate()[0]
    assert process.returncode == 0 and "2 passed" in text.splitlines()[-1], text


@pytest.mark.release
def test_a_test_that_needs_another_one_fails_by_itself(tmp_path):
    assert [begin(tmp_path, DEPENDENT, *options).wait() for options in ([], ["--by-itself"])] == [0, 1]


def test_a_run_without_daemons_ends_the_tests_that_need_one(tmp_path):
    text = begin(tmp_path, MIXED, "--without-daemons").communicate()[0]
    assert "1 failed, 2 skipped" in text.splitlines()[-1], text
