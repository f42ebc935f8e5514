"""Tests changes of the timing (the profile of heartbeat and lease times) in a running cluster. No VIP may
be held by two nodes at once, or move needlessly."""

import json
import os
import time

import pytest

from cluster import DONE, USAGE, Cluster, wait_until
from waits import stays

INITIAL_TIMING = "{interval: 100ms, suspect: 1200ms, promise: 1500ms, margin: 20ms, election: 1300ms}"
SLOWER = ("timing.interval=200ms", "timing.suspect=2500ms", "timing.promise=3s", "timing.election=2600ms")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=INITIAL_TIMING) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(1), "--name", "web", "--wait")
        yield cluster


def is_timing_change_complete(cluster, at=None):
    return "timing_change" not in (at or cluster.any()).vipctl("settings")


def test_timing_change_moves_no_vip_and_fences_no_node(cluster, tmp_path):
    owner, node = cluster.owner("web"), cluster.any()
    with cluster.witness(cluster.vip4(1)) as witness:
        assert node.vipctl("settings", "set", *SLOWER)["changed"] is True
        assert node.vipctl("settings", "set", *SLOWER)["changed"] is False
        exported = node.vipctl_raw("export").stdout
        assert "timing: {interval: 200ms, suspect: 2500ms, promise: 3s, margin: 20ms, election: 2600ms}" in " ".join(exported.split())
        document = tmp_path / "cluster.yaml"
        document.write_text(exported)
        assert node.vipctl("diff", "-f", str(document))["changes"] == []
        document.write_text("settings: {timing: {interval: 100ms, suspect: 1300ms, promise: 1600ms, election: 1400ms}}\n")
        diff = node.vipctl("diff", "-f", str(document))
        (change,) = diff["changes"]
        assert [row["key"] for row in change["attributes"]] == ["timing"], change
        node.vipctl("apply", "-f", str(document))
        assert node.vipctl("settings")["timing"]["suspect_ms"] == 1300
        node.vipctl("rollback", str(diff["revision"]))
        assert node.vipctl("settings")["timing"]["suspect_ms"] == 2500
        wait_until(lambda: is_timing_change_complete(cluster), "the change is over")
        witness.assert_single()
    events = node.vipctl("history")
    assert [row["subject"] for row in events if row["kind"] == "timing"][0] == "interval 200ms, suspect 2500ms, promise 3000ms"
    assert cluster.owner("web") == owner and cluster.list_fences() == []


@pytest.mark.release
def test_timing_change_waits_for_a_paused_owner(cluster):
    owner = cluster.owner("web")
    others = [node for node in cluster if node is not owner]
    with cluster.witness(cluster.vip4(1)) as witness:
        owner.stop()
        change = ("settings", "set", "timing=default")
        wait_until(lambda: others[0].vipctl_raw(*change).returncode == DONE, "the timing is changed")
        cluster.wait_held("web", but=(owner.name,))
        changing = lambda: others[0].vipctl("settings").get("timing_change", {})  # noqa: E731
        change = wait_until(lambda: (now := changing()).get("awaits") == [owner.name] and now, "it waits for the owner alone")
        assert f"node {owner.name}" in change["why"], change
        assert f"node {owner.name}" in others[0].vipctl_raw("settings").stdout
        owner.cont()
        wait_until(lambda: is_timing_change_complete(cluster), "the change is over")
        witness.assert_single()
    assert owner.vipctl("settings")["timing"]["profile"] == "default"


def test_invalid_timing_is_rejected(cluster):
    node = cluster.any()
    told = node.vipctl("settings")["timing"]
    for wrong, words in (("timing=fats", ["fast"]), ("timing.interval=1ms", ["5ms"]), ("timing.interval=2s", ["suspect", "4000ms"]),
                         ("timing.promise=11m", ["at most 10m"]), ("timing.intervall=1s", ["timing.interval"])):
        done = node.vipctl_raw("settings", "set", wrong)
        assert done.returncode == USAGE and all(word in done.stderr for word in words), done
    assert node.vipctl("settings")["timing"] == told


def test_cluster_can_be_bootstrapped_with_bounds_for_automatic_timing():
    with Cluster(1, profile="{fastest: default, slowest: wan}") as founded:
        timing = founded.start().wait_formed()["a"].vipctl("settings")["timing"]
        assert (timing["mode"], timing["fastest"], timing["slowest"]) == ("auto", "default", "wan"), timing
        assert timing["interval_ms"] == 100, timing


def test_in_a_new_cluster_only_the_owner_of_stateless_vips_gets_a_short_lease():
    with Cluster(3, profile=None) as founded:
        node = founded.start().wait_formed().any()
        settings = node.vipctl("settings")
        assert [settings["timing"][key] for key in ("mode", "now", "fastest", "slowest")] == ["auto", "fast", "fast", "wan"], settings
        assert settings["min_lease"] == "patient"
        founded.add_vip(founded.vip4(1), "--name", "web", "--wait")
        wait_until(lambda: min(get_promises_ms(node).values()) >= 500, "every node has half a second")
        node.vipctl("vip", "set", "web", "--stateless", "yes")
        # Without real-time priority, the lease is that of timing.fastest.
        expected_ms = 60 if os.sched_getscheduler(node.pid) & ~os.SCHED_RESET_ON_FORK == os.SCHED_RR else 125

        def is_short_or_explained():
            status = json.loads(node.vipctl_raw("status", "-o", "json").stdout)
            return status.get("failover_ms", 500) <= expected_ms or "limited_by" in status.get("timing", {})

        wait_until(is_short_or_explained, "the owner has chosen its lease")


def get_promises_ms(node):
    return {row["name"]: row["promise_ms"] for row in node.vipctl("node", "list")}


def pause(node, seconds):
    node.stop()
    time.sleep(seconds)  # This is the length of the fault.
    node.cont()


@pytest.mark.release
@pytest.mark.short_lease
@pytest.mark.parametrize("n_nodes", [2, 3])
@pytest.mark.parametrize("who", ["owner", "others"])
def test_a_first_short_pause_ends_no_lease_of_an_exclusive_vip(n_nodes, who):
    with Cluster(n_nodes, profile=None) as founded:
        first = founded.start().wait_formed().add_vip(founded.vip4(1), "--name", "web")
        owner = founded.any(but=[first.name])
        founded.move("web", owner)
        paused = [node for node in founded if (node is owner) == (who == "owner")]
        for node in paused:
            node.stop()
        time.sleep(0.3)  # This is the length of the fault.
        for node in paused:
            node.cont()
        founded.wait_formed()
        stays(lambda: "lease-lost" not in owner.log_text())
        assert founded.wait_held("web") == [owner] and founded.list_fences() == []


def test_a_pause_lengthens_the_lease_of_that_node_alone(cluster, tmp_path):
    node, late = cluster["a"], cluster["b"]
    for wrong, words in ((("timing=auto", "timing.interval=50ms"), ["cannot be set together with automatic timing"]),
                         (("timing.fastest=30ms",), ["50ms"]),
                         (("timing.fastest=wan", "timing.slowest=fast"), ["fastest is wan"])):
        done = node.vipctl_raw("settings", "set", *wrong)
        assert done.returncode == USAGE and all(word in done.stderr for word in words), done
    node.vipctl("settings", "set", "timing=auto", "timing.fastest=default")
    assert node.vipctl("settings")["timing"]["fastest"] == "default"
    # doctor reads the node's own copy of the cluster state, which may lag behind the leader's.
    wait_until(lambda: "timing is auto" in node.vipctl_raw("doctor").stdout, "doctor says so")
    wait_until(lambda: late.vipctl_raw("doctor").stdout.count("timing is auto"), "b has applied the setting")
    with cluster.witness(cluster.vip4(1)) as witness:
        pause(late, 1.8)
        cluster.wait_formed()
        wait_until(lambda: node.vipctl("settings")["timing"].get("limited_by") == "b", "a single pause is remembered")
        promises = get_promises_ms(node)
        assert promises["b"] > 2500 > max(promises["a"], promises["c"]), promises
        assert '"slows-timing"' in node.vipctl_raw("explain", "node", "b", "-o", "json").stdout
        n_lost = late.log_text().count("lease-lost")
        assert n_lost > 0
        pause(late, 1)
        cluster.wait_formed()
        stays(lambda: late.log_text().count("lease-lost") == n_lost)
        witness.assert_single()
    timing = node.vipctl("settings")["timing"]
    assert (timing["cause"], timing["interval_ms"]) == ("slowed-by-pause", 100), timing
    document = tmp_path / "cluster.yaml"
    document.write_text(node.vipctl_raw("export").stdout)
    assert "timing: {fastest: default, slowest: wan}" in document.read_text()
    assert node.vipctl("diff", "-f", str(document))["changes"] == []
    document.write_text("settings: {timing: auto}\n")
    node.vipctl("apply", "-f", str(document))
    assert "settings: {}\n" in node.vipctl_raw("export").stdout
    node.vipctl("settings", "set", "timing=wan")
    assert "mode" not in node.vipctl("settings")["timing"]
