"""A stall makes a test of a short lease inconclusive, and excuses nothing else (inconclusive.py)."""

import datetime
import re

import pytest

from cluster import Remains
from inconclusive import find_excuse
from stall_watcher import Span
from test_beside import begin

# Each of these tests fails after its owner has lost the lease in a recorded stall.
STALLED = """
import signal, time, pytest
from cluster import SHORT_LEASE, Cluster, SafetyViolation, ip, wait_until
from stall_watcher import Span, record_stall

@pytest.fixture
def cluster():
    with Cluster(3, SHORT_LEASE) as made:
        made.start().wait_formed()
        node, start = made["a"], time.time()
        node.stop()
        made.wait_fenced(node, at=made["b"])
        node.cont()
        wait_until(lambda: "lease-lost" in node.log_text())
        record_stall(Span(start, time.time()))
        yield made.wait_formed()

@pytest.mark.short_lease
def test_moved(cluster):
    assert False

def test_unmarked(cluster):
    assert False

@pytest.mark.short_lease
def test_lost_change(cluster):
    raise SafetyViolation

@pytest.mark.short_lease
def test_crash(cluster):
    cluster["b"].signal(signal.SIGABRT)
    cluster["b"].process.wait()
    cluster["b"].start()
    assert False

@pytest.mark.short_lease
def test_two_holders(cluster):
    witness = cluster.witness("10.77.3.3")
    for name in "ab":
        ip("-n", cluster[name].netns, "addr", "add", "10.77.3.3/16", "dev", "eth0")
    wait_until(witness.double_ms)
    assert False
"""

NOON = datetime.datetime(2026, 1, 1, 12).timestamp()
LOG = "12:00:10.000 warn lease-lost: this node has lost its lease\n"


@pytest.mark.release
def test_only_a_lost_lease_is_excused(tmp_path):
    text = begin(tmp_path, STALLED, "-rf").communicate()[0]
    assert re.findall(r"^INCONCLUSIVE \S*::(\w+): node \w lost its lease", text, re.MULTILINE) == ["test_moved"], text
    failed = set(re.findall(r"^FAILED \S*::(\w+)", text, re.MULTILINE))
    assert failed == {"test_unmarked", "test_lost_change", "test_crash", "test_two_holders"}, text


@pytest.mark.parametrize("stall, test_start_s, is_excused", [
    pytest.param((9.4, 9.9), 0, True, id="the stall ends the lease"),
    pytest.param((9.85, 9.9), 0, False, id="it is too short for that"),
    pytest.param((5, 6), 0, False, id="it has long been over"),
    pytest.param((11, 12), 0, False, id="it comes later"),
    pytest.param((9.4, 9.9), 15, False, id="it belongs to an earlier test"),
])
def test_a_stall_must_explain_the_lost_lease(stall, test_start_s, is_excused):
    remains = [Remains("prefix", "default", "", {"a": LOG}, [])]
    stalls = [Span(NOON + stall[0], NOON + stall[1])]
    assert (find_excuse(AssertionError(), remains, stalls, Span(NOON + test_start_s, NOON + 20)) is not None) == is_excused
