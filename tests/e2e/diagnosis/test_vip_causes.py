"""Rows of VIPs, nodes, backends and events carry a stable `cause` next to each message for people.
test_operators_day.py has the causes that follow from the faults of a node."""

import json

import pytest

from cluster import CALM, Cluster, wait_until


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        yield cluster


def add_held_vip(cluster, number, name, *options):
    cluster.any().vipctl("vip", "add", cluster.vip4(number), "--name", name, *options, "--wait")


def list_explained_objects(value):
    """Returns every object in the JSON `value` that has a non-empty `why` or `because`."""
    if isinstance(value, list):
        return [found for item in value for found in list_explained_objects(item)]
    if not isinstance(value, dict):
        return []
    nested = list_explained_objects(list(value.values()))
    return [value, *nested] if value.get("why") or value.get("because") else nested


def list_messages_without_cause(node, commands):
    missing = []
    for command in commands:
        answer = json.loads(node.vipctl_raw("-o", "json", *command.split()).stdout)
        assert "error" not in answer, (command, answer)
        missing += [(command, row.get("why") or row["because"]) for row in list_explained_objects(answer) if not row.get("cause")]
    return missing


def test_backend_without_listener_fails_its_check(cluster):
    add_held_vip(cluster, 2, "front")
    backend = cluster["b"].endpoint.rsplit(":", 1)[0]
    cluster.any().vipctl("service", "add", "web", "--allow", "all", "--vip", "front", "--port", "80", "--to", f"{backend}:81")

    def has_failed():
        return cluster.any().vipctl("service", "show", "web")["backends"][0]["cause"] == "check-fails"

    wait_until(has_failed, "the backend's failure", every=0.2)
    assert cluster.any().vipctl("explain", "service", "web")["backends"][0]["cause"] == "all-failed"
    assert cluster.any().vipctl("explain", "service", "web", "--client", "2001:db8::1")["cause"] == "no-vip-of-family"


def test_past_move_keeps_its_cause_when_the_configuration_changes(cluster):
    node, flag = cluster.any(), cluster.folder / "ready"
    flag.touch()
    node.vipctl("check", "add", "ready", "--file", str(flag), "--every", "1s", "--fall", "1", "--all-failed", "release")
    add_held_vip(cluster, 5, "checked", "--nodes", "a", "--require", "ready")

    def list_moves_for_faults():
        rows = node.rows("history", "--vip", "checked")
        return [(row["cause"], row["why"]) for row in rows if row.get("reason") == "health"]

    flag.unlink()
    wait_until(list_moves_for_faults, "the release of the VIP", every=0.2)
    [(cause, why)] = list_moves_for_faults()
    assert cause == "check-failed" and "ready" in why

    node.vipctl("vip", "set", "checked", "--require", "none", "--wait")
    assert list_moves_for_faults() == [(cause, why)]
    node.vipctl("check", "del", "ready")
    assert list_moves_for_faults() == [(cause, why)]


@pytest.mark.release
def test_every_why_and_because_has_a_cause():
    commands = [
        "status", "settings", "doctor", "vip list", "node list", "explain vip bound", "explain node a", "explain node c",
        "explain service web", "history", "service list", "notify list", "notify show pager", "maintenance status",
    ]  # fmt: skip
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = cluster["a"]
        add_held_vip(cluster, 1, "front")
        missing = list_messages_without_cause(node, ["maintenance run --dry-run -- false"])
        node.vipctl_raw("maintenance", "run", "--nodes", "b", "--", "false")
        assert node.vipctl("maintenance", "status")["why"]

        add_held_vip(cluster, 2, "bound", "--nodes", "c")
        backend = cluster["b"].endpoint.rsplit(":", 1)[0]
        node.vipctl("service", "add", "web", "--allow", "all", "--vip", "front", "--port", "80", "--to", f"{backend}:81")
        node.vipctl("notify", "add", "pager", "--webhook", f"http://{backend}:81/")
        cluster["c"].kill()
        wait_until(lambda: cluster.vip("bound").get("cause") == "owner-fenced", "the fencing of c", every=0.2)
        wait_until(lambda: node.vipctl("notify", "show", "pager").get("why"), "a failed delivery", every=0.2)

        # The change of the timing cannot finish while c is down.
        node.vipctl("settings", "set", "timing=auto", "timing.slowest=fast")
        wait_until(lambda: "timing_change" in node.vipctl("settings"), "the change of the timing", every=0.2)
        missing += list_messages_without_cause(node, commands)

        node.vipctl("maintenance", "abort")
        missing += list_messages_without_cause(node, ["maintenance status"])
        assert missing == []
