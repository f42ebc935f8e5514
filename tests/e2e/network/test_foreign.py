"""Another host has, or announces, an address of the cluster: it is seen, told with its hardware address, and dealt with as the
VIP's policy says. The cluster's own moves are no conflicts."""

import pytest

import control
from cluster import CALM, CONFLICT, FAILED, TIMED_OUT, USAGE, Cluster, wait_until
from other_hosts import MAC, Rogue, foreign, kinds, unheld, warned


@pytest.fixture(scope="module")
def ground():
    with Cluster(3, profile=CALM) as cluster:
        cluster.rogue = Rogue(cluster)
        cluster.start().wait_formed()
        yield cluster


@pytest.fixture
def fresh(ground):
    for row in ground.any().rows("vip", "list"):
        ground.any().vipctl("vip", "del", row["name"], "--wait")
    ground.since = max(row["number"] for row in ground.any().rows("history"))
    return ground


def fences(cluster):
    return [row for row in cluster.any().rows("history") if row["kind"] == "fence" and row["number"] > cluster.since]


def checks(node):
    """What the node's doctor finds: {check: whether it is well}"""
    return {row["check"]: row["ok"] for row in control.ask(node.control, "doctor")["rows"]}


@pytest.mark.in_ci("vip6")
@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_a_taken_address_is_not_taken(fresh, which):
    address = getattr(fresh, which)(40)
    with fresh.rogue.has(address):
        fresh.any().vipctl("vip", "add", address, "--name", "web", "--when-free", "--wait", "--timeout", "2s", code=TIMED_OUT)
        row = unheld(fresh, "web")
        assert MAC in row["why"] and row["owner"] in row["why"]
        assert (row["foreign"]["mac"], row["foreign"]["outcome"]) == (MAC, "taken")
        assert not any(node.has(address) for node in fresh)
        wait_until(lambda: all(warned(fresh, "web")), "in each node's status")
        wait_until(lambda: not checks(fresh.any())["foreign"], "and in a node's own table")
        fresh.any().vipctl("doctor", code=FAILED)
        assert MAC in fresh.any().vipctl_raw("vip", "show", "web").stdout
        assert MAC in fresh.any().vipctl_raw("history", "--vip", "web").stdout
        wait_until(lambda: MAC in fresh[row["owner"]].log_text(), "and in its log")
    fresh.wait_held("web")
    wait_until(lambda: kinds(fresh, "web") == [("taken", MAC), ("end", MAC)], "the conflict is over")
    wait_until(lambda: not any(warned(fresh, "web")) and not foreign(fresh, "web"), "nothing is warned of")
    assert fences(fresh) == []  # a VIP that is not taken is no reason to fence


@pytest.mark.in_ci("vip4")
@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_two_hosts_ask_at_the_same_time(fresh, which):
    """Nobody has the address, and both are about to take it: the cluster gives way (RFC 5227 2.1.1), and asks again later."""
    address = getattr(fresh, which)(45)
    with fresh.rogue.announces(address, 5, "probes"):
        fresh.any().vipctl("vip", "add", address, "--name", "web", "--when-free", "--wait", "--timeout", "2s", code=TIMED_OUT)
        row = unheld(fresh, "web")
        assert (row["foreign"]["mac"], row["foreign"]["outcome"]) == (MAC, "taken")
        assert not any(node.has(address) for node in fresh)
        explained = fresh.any().vipctl_raw("explain", "vip", "web").stdout
        assert MAC in explained and "Address conflict: none" not in explained
    fresh.wait_held("web")
    wait_until(lambda: kinds(fresh, "web") == [("taken", MAC), ("end", MAC)], "the conflict is over")
    with fresh.rogue.announces(address, 5, "probes"):
        before = fresh.vip("web")["moved"]
        fresh.any().vipctl("vip", "move", "web", "--wait")  # asking for what is held, or on its way, is no claim
        assert fresh.vip("web")["moved"] > before and fresh.vip("web")["state"] == "held"
        assert kinds(fresh, "web") == [("taken", MAC), ("end", MAC)]
    assert fences(fresh) == []


def test_a_taken_address_is_taken_when_told_to(fresh):
    address = fresh.vip4(41)
    with fresh.rogue.has(address):
        fresh.add_vip(address, "--name", "web", "--no-probe")
        assert kinds(fresh, "web") in ([], [("defended", MAC)])  # After a second, the owner looks for other hosts.
        assert fresh.vip("web")["probe"] is False
        other = fresh.vip4(42)
        with fresh.rogue.has(other):
            fresh.any().vipctl("vip", "add", other, "--name", "late")
            wait_until(lambda: kinds(fresh, "late") == [("taken", MAC)], "found")
            fresh.any().vipctl("vip", "set", "late", "--probe", "False", "--wait")
            assert fresh.owner("late").has(other)
    fresh.any().vipctl("vip", "set", "late", "--probe", "maybe", code=USAGE)
    fresh.any().vipctl("vip", "set", "late", "--conflict", "fight", code=USAGE)


def test_an_announced_vip_is_defended(fresh):
    address = fresh.vip4(43)
    owner = fresh.add_vip(address, "--name", "web")
    with fresh.witness(address) as eye:
        with fresh.rogue.announces(address):
            wait_until(lambda: kinds(fresh, "web") == [("defended", MAC)], "the conflict is in the history")
            wait_until(lambda: all(warned(fresh, "web")), "in each node's status")
            told = len(eye.of(address).announces)
            wait_until(lambda: len(eye.of(address).announces) > told + 20, "more announcements, of both")
            assert fresh.wait_held("web") == [owner] and owner.has(address)  # each announcement closes the gate for a moment
            row = fresh.vip("web")
            assert (row["foreign"]["mac"], row["foreign"]["outcome"]) == (MAC, "defended")
            wait_until(lambda: MAC in owner.log_text(), "and in its log")
        defences = [at for at, node in eye.of(address).announces if node == owner.name]
        assert defences, "the owner announced it again"
        wait_until(lambda: eye.answering(address) == [owner.name], "the owner answers")
    assert kinds(fresh, "web") == [("defended", MAC)]  # once, however many packets
    assert fences(fresh) == []


def test_an_announced_vip_is_yielded(fresh):
    address = fresh.vip4(44)
    owner = fresh.add_vip(address, "--name", "web", "--conflict", "yield")
    assert fresh.vip("web")["conflict"] == "yield"
    with fresh.rogue.has(address), fresh.rogue.announces(address):
        wait_until(lambda: kinds(fresh, "web") == [("yielded", MAC)], "the conflict is in the history")
        wait_until(lambda: not owner.has(address), "given up")
        row = fresh.vip("web")
        assert row["state"] == "unheld" and MAC in row["why"]
        assert (row["foreign"]["mac"], row["foreign"]["outcome"]) == (MAC, "yielded")
        wait_until(lambda: all(warned(fresh, "web")), "in each node's status")
    fresh.any().vipctl("vip", "disable", "web", "--wait")
    fresh.any().vipctl("vip", "enable", "web", "--wait")  # the user says so: at once
    assert fresh.owner("web").has(address)
    assert not foreign(fresh, "web")
    assert fences(fresh) == []


@pytest.mark.release
def test_a_yielded_vip_comes_back(fresh):
    address = fresh.vip4(45)
    fresh.add_vip(address, "--name", "web", "--conflict", "yield")
    with fresh.rogue.announces(address):
        wait_until(lambda: kinds(fresh, "web") == [("yielded", MAC)], "the conflict is in the history")
    fresh.wait_held("web")
    wait_until(lambda: kinds(fresh, "web") == [("yielded", MAC), ("end", MAC)], "the conflict is over")


@pytest.mark.release
def test_own_moves_are_no_conflicts(fresh):
    """Ten planned moves, a drain and a crash, with announcements of every owner on the link."""
    address = fresh.vip4(46)
    fresh.add_vip(address, "--name", "web")
    names = [node.name for node in fresh]
    for number in range(10):
        fresh.any().vipctl("vip", "move", "web", "--to", names[number % 3], "--wait")
    owner = fresh.owner("web")
    owner.kill()
    fresh.wait_held("web", but=(owner.name,))
    owner.start()
    fresh.wait_formed()
    fresh.any().vipctl("drain", fresh.owner("web").name, "--wait")
    for name in names:
        fresh.any().vipctl("undrain", name)
    fresh.wait_held("web")
    assert kinds(fresh, "web") == []
    assert not any(warned(fresh, "web")) and not foreign(fresh, "web")
    told = [line for node in fresh for line in node.log_text().splitlines() if f"={address}" in line]
    assert told and not any("address conflict" in line for line in told)


def test_a_name_in_use_is_still_a_conflict(fresh):
    """The other meaning of the word: exit code 7 is for names and addresses of the cluster itself."""
    fresh.add_vip(fresh.vip4(47), "--name", "web")
    fresh.any().vipctl("vip", "add", fresh.vip4(48), "--name", "web", code=CONFLICT)
