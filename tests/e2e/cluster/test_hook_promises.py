"""Every take is followed by a release, also across a crash, and before-release gets its whole timeout in a planned move."""

import sqlite3
import time

import pytest

from cluster import CALM, wait_until
from hook_scripts import events, notes, script, wait_events, with_hooks
from waits import stays

TAKE_AND_RELEASE = "after-take=note,after-release=note"
LEASE_S = 3  # of CALM


@pytest.fixture(scope="module")
def cluster():
    with with_hooks(CALM) as made:
        yield made


def add_vip_on_a(cluster, name, number, hooks):
    cluster.wait_formed()
    cluster["b"].vipctl("vip", "add", cluster.vip4(number), "--name", name, "--prefer", "a=100", "--hook", hooks, "--wait")
    assert cluster.wait_held(name)[0].name == "a"


def has_stored_release(node, name):
    """Returns whether the node's data directory has the record of an owed after-release hook for the VIP."""
    database = sqlite3.connect(f"file:{node.data}/vipd.db?mode=ro", uri=True)
    try:
        rows = database.execute("SELECT value FROM meta WHERE CAST(key AS TEXT) LIKE 'owed-releases-%'").fetchall()
    finally:
        database.close()
    return any(name.encode() in value for value, in rows)


def crash_owner(cluster, name):
    """Kills the daemon of node a after it has taken the VIP, and waits until another node holds the VIP."""
    wait_events(cluster, "a", name, ["after-take"])
    wait_until(lambda: has_stored_release(cluster["a"], name), "the take is on the disk")
    cluster["a"].kill()
    cluster.wait_held(name, but=["a"])


def test_a_crashed_daemon_runs_after_release_at_its_next_start_and_only_then(cluster):
    add_vip_on_a(cluster, "crashed", 0, TAKE_AND_RELEASE)
    crash_owner(cluster, "crashed")
    cluster["a"].start()
    wait_events(cluster, "a", "crashed", ["after-take", "after-release"])
    release = notes(cluster, "a", "crashed")[1]
    assert release["here"] == 0
    assert release["json"]["reason"] == "again"
    assert (release["json"]["address"], release["json"]["length"], release["json"]["dev"]) == ("10.77.1.1", 16, "eth0")
    wait_until(lambda: not has_stored_release(cluster["a"], "crashed"), "the record is deleted")


def test_after_release_runs_without_a_majority_and_for_a_deleted_vip(cluster):
    add_vip_on_a(cluster, "deleted", 1, TAKE_AND_RELEASE)
    crash_owner(cluster, "deleted")
    cluster["b"].vipctl("vip", "del", "deleted", "--wait")
    cluster.isolate("a")
    try:
        cluster["a"].start()
        wait_events(cluster, "a", "deleted", ["after-take", "after-release"])
    finally:
        cluster.heal()


@pytest.mark.release
def test_an_orderly_stop_leaves_no_release_to_run_again(cluster):
    cluster.wait_formed()
    cluster["b"].vipctl("vip", "add", cluster.vip4(2), "--name", "stopped", "--nodes", "a", "--hook", TAKE_AND_RELEASE, "--wait")
    wait_events(cluster, "a", "stopped", ["after-take"])
    cluster["a"].terminate()
    cluster["a"].start()
    wait_until(lambda: events(cluster, "a", "stopped")[-1] == "after-take", "a has taken the VIP again")
    assert events(cluster, "a", "stopped") == ["after-take", "after-release", "after-take"]


@pytest.mark.release
def test_a_release_hook_that_a_stop_cuts_short_runs_at_the_next_start(cluster):
    ready = cluster.notes / "ready"
    script(cluster, "stuck", f"#!/bin/sh\n[ -e {ready} ] || sleep 1000\nexec {cluster.scripts}/note\n")
    add_vip_on_a(cluster, "cut", 9, "after-take=note,after-release=stuck,timeout=60s")
    wait_events(cluster, "a", "cut", ["after-take"])
    cluster["a"].terminate()
    ready.touch()
    cluster["a"].start()
    wait_until(lambda: "after-release" in events(cluster, "a", "cut"), "the hook runs")


@pytest.mark.release
def test_before_release_may_take_longer_than_a_lease(cluster):
    go_on = cluster.notes / "go-on"
    script(cluster, "patient", f"#!/bin/sh\nuntil [ -e {go_on} ]; do sleep 0.1; done\nexec {cluster.scripts}/note\n")
    add_vip_on_a(cluster, "slow", 3, "before-release=patient,timeout=60s")
    fences = sum(row["kind"] == "fence" for row in cluster["b"].vipctl("history"))
    address = cluster.vip4(3)

    with cluster.witness(address) as witness:
        cluster["b"].vipctl("vip", "move", "slow", "--to", "b")
        until = time.monotonic() + 2 * LEASE_S
        while time.monotonic() < until:
            stays(lambda: cluster["a"].has(address))
            time.sleep(0.1)
        wait_until(lambda: witness.answering(address) == ["a"], "a still answers")
        stays(lambda: not cluster["b"].has(address))
        go_on.touch()
        assert cluster.wait_served(witness, address, but=["a"]).name == "b"
        witness.assert_single()

    assert [(row["json"]["event"], row["here"]) for row in notes(cluster, "a", "slow")] == [("before-release", 1)]
    assert sum(row["kind"] == "fence" for row in cluster["b"].vipctl("history")) <= fences
