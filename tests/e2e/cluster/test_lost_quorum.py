"""Tests nodes without a quorum: what they report, an administrator's takeover, and the return of the other nodes."""

import json

import pytest

from cluster import CALM, HARNESS, NOT_FOUND, TOP, UNSAFE, Cluster, wait_until
from pairs import WAIT_S, Pair
from stories import cut_power, restore_power
from witness import compiled

YIELDED = 1  # the exit status after which systemd restarts the daemon


def power_on_with_logged_syncs(node):
    library = compiled(TOP / "build" / "e2e", HARNESS / "logged_syncs.c", ["-shared", "-fPIC"])
    restore_power([node])
    node.start(before=("env", f"LD_PRELOAD={library}"))


def wait_for_advice(node, command):
    def list_commands():
        return [problem.get("command", "").split("  #")[0] for problem in node.vipctl("status")["problems"]]

    wait_until(lambda: command in list_commands(), f"status advises {command}", every=0.1)


def get_addresses(node):
    return {row["address"] for row in node.rows("vip", "list")}


def add_receiver(cluster, node, name):
    """Returns a function that lists the receiver's messages about a lost quorum."""

    def read_messages():
        messages = [json.loads(line) for line in inbox.read_text().split("\n")[:-1]]
        return [message for message in messages if any(alert["labels"]["alertname"] == "VipdNoQuorum" for alert in message["alerts"])]

    inbox = cluster.folder / f"{name}.inbox"
    inbox.touch()
    for member in cluster:
        program = member.extra["hooks-dir"] / name
        program.write_text(f"#!/bin/sh\ncat >>{inbox}\n")
        program.chmod(0o755)
    node.vipctl("notify", "add", name, "--exec", name, "--severity", "critical")
    return read_messages


@pytest.mark.release
def test_one_of_three_nodes_boots_shows_its_state_and_takes_over():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip, lost = cluster.vip4(0), cluster.vip4(1)
        cluster.add_vip(vip, "--prefer", "b")
        wait_until(lambda: b.has(vip), "b has stored the VIP")
        cut_power([b])
        cluster.wait_formed().add_vip(lost)
        cut_power([a, c])
        Pair.power_on(b)

        wait_for_advice(b, "vipctl takeover a c")
        assert [(row["address"], row["state"], row["local"]) for row in b.rows("vip", "list")] == [(vip, "unknown", True)]
        assert [row["name"] for row in b.rows("node", "list") if row["status"] == "up"] == ["b"]
        assert vip in b.vipctl_raw("export").stdout
        assert b.vipctl_raw("takeover", "a", "x").returncode == NOT_FOUND
        assert b.vipctl_raw("takeover", "a").returncode == UNSAFE
        assert b.vipctl("takeover", "a", "c", "--dry-run")["last_event_ms"] > 0
        with cluster.witness(vip) as witness:
            assert b.vipctl("takeover", "a", "c")["peers"] == ["a", "c"]
            assert cluster.wait_served(witness, vip) is b
            for node in (a, c):
                power_on_with_logged_syncs(node)
                cluster.wait_formed()
                (saved,) = node.data.glob("superseded-*.yaml")
                assert lost in saved.read_text() and get_addresses(node) == {vip}
                wait_until(lambda: f"fsync by worker: {saved.resolve()}" in node.log_text(), "a worker syncs the file")
            witness.assert_never_on_two()


def test_the_survivor_with_the_newest_log_takes_over_and_the_last_voter_yields():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip, lost = cluster.vip4(0), cluster.vip4(1)
        assert c.terminate() == 0
        cluster.wait_formed().add_vip(vip)
        assert b.terminate() == 0
        cluster.add_vip(lost)
        cut_power([a])
        b.start()
        c.start()

        wait_for_advice(b, "vipctl takeover a")
        assert c.vipctl_raw("takeover", "a", "b", "--force").returncode == UNSAFE
        with cluster.witness(vip) as witness:
            assert c.vipctl("takeover", "a")["node"] == "b"
            cluster.wait_served(witness, vip)
            Pair.power_on(a)
            assert a.process.wait(WAIT_S) == YIELDED
            (saved,) = a.data.glob("split-brain-*.yaml")
            assert lost in saved.read_text()
            a.start()
            cluster.wait_formed()
            assert all(node.running for node in cluster) and get_addresses(a) == {vip}
            witness.assert_never_on_two()


@pytest.mark.release
def test_a_takeover_by_hand_wins_against_an_arbiters():
    with Pair("gateway") as pair:
        a, b = pair.form()
        vip, later = pair.vip4(0), pair.vip4(1)
        pair.add_vip(vip)
        pair.move(vip, b)
        cut_power([b])
        wait_until(lambda: a.has(vip), "a takes over")
        cut_power([a])
        pair.power_on(b)
        wait_for_advice(b, "vipctl takeover a")
        b.vipctl("takeover", "a")
        pair.add_vip(later)
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)
            pair.power_on(a)
            assert a.process.wait(WAIT_S) == YIELDED
            a.start()
            pair.wait_paired()
            assert get_addresses(a) == {vip, later}
            witness.assert_never_on_two()


@pytest.mark.release
def test_a_node_that_boots_without_a_quorum_sends_a_critical_notification():
    with Pair(profile=CALM) as pair:
        a, b = pair.form()
        read_messages = add_receiver(pair, a, "pager")
        pair.add_vip(pair.vip4(0))
        pair.power_off(a)
        b.kill()
        b.start()
        (message,) = wait_until(read_messages, "b sends a message", every=0.2)
        assert (message["severity"], message["status"]) == ("critical", "firing") and "vipctl takeover a" in message["text"]
        b.vipctl("takeover", "a")
        wait_until(lambda: [each["status"] for each in read_messages()] == ["firing", "resolved"], "b reports the end")


@pytest.mark.release
@pytest.mark.parametrize("keeps_running", [False, pytest.param(True, marks=pytest.mark.release)])
def test_a_node_that_missed_its_demotion_advises_a_takeover_and_notifies(keeps_running):
    with Cluster(3, CALM) as cluster:
        for node in cluster:
            node.extra["hooks-dir"] = node.folder / "hooks.d"
            node.extra["hooks-dir"].mkdir(mode=0o755)
        a, b, c = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        read_known = add_receiver(cluster, a, "known")
        cluster.add_vip(vip, "--prefer", "a")
        wait_until(lambda: a.has(vip), "a has stored the VIP")
        if keeps_running:
            cluster.isolate("a")
        else:
            cut_power([a])
        cluster.wait_held(vip, but=["a"])
        read_unknown = add_receiver(cluster, b, "unknown")
        assert c.terminate() == 0  # This makes b the only voter.
        cut_power([b])
        if keeps_running:
            cluster.heal()
        else:
            Pair.power_on(a)
        c.start()

        wait_until(lambda: read_known() and read_unknown(), "both receivers are alerted", every=0.2)
        assert len(read_known()) == 1
        wait_for_advice(a, "vipctl takeover b")
        assert get_addresses(a) == {vip}
        a.vipctl("takeover", "b")
        cluster.wait_held(vip, but=["b"])
