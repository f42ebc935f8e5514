"""Tests that run beside each other (conftest.py): who is to be alone is, and nothing stays of a run, whatever ended it."""

import os
import pathlib
import signal
import subprocess

import pytest

from cluster import ip, wait_until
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
            fresh.write_text(f"{os.getpid()} {cluster.folder} {cluster['a'].pid}")
            fresh.rename(told)
            while True:  # signal.pause() misses one that comes just before it, or to another thread
                select.select([], [], [], 0.05)
"""


def begin(folder, text):
    (folder / "test_inner.py").write_text(text)
    return spawn(
        ["/usr/bin/python3", "-m", "pytest", "-p", "no:cacheprovider", "-p", "conftest", "-n", "2", "--dist", "loadgroup", folder],
        env={**os.environ, "PYTHONPATH": str(HERE.parent)}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        text=True,
    )  # fmt: skip


def test_who_is_to_be_alone_is(tmp_path):
    process = begin(tmp_path, TIMES)
    text = process.communicate()[0]
    assert process.returncode == 0 and "8 passed" in text.splitlines()[-1], text
    rows = [(name, float(start), float(end)) for name, start, end in map(str.split, (tmp_path / "times").read_text().splitlines())]
    beside = {(a[0], b[0]) for a in rows for b in rows if a is not b and a[1] < b[2] and b[1] < a[2]}
    assert beside == {("test_any", "test_any")}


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
    os.kill(int(rows[0][0]) if whom == "one of them" else process.pid, number)
    if whom == "one of them" and number == signal.SIGKILL:
        wait_until(lambda: not os.path.exists(f"/proc/{rows[0][2]}"), "its daemon is gone")
        process.send_signal(signal.SIGINT)
    text = process.communicate()[0]
    assert process.returncode != 0, text
    for pid, folder, daemon in rows:
        gone = lambda: not os.path.exists(folder) and not os.path.exists(f"/proc/{daemon}")  # noqa: B023,E731
        wait_until(lambda g=gone: g() and f"vipd-e2e-{pid}-" not in ip("netns", "list").stdout, f"all of {pid} is gone")  # noqa: B023
