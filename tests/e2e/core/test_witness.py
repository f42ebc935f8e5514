"""The witness can fail: it sees a planted second holder, and invents none. No daemon runs here."""

import os
import signal
import time

import pytest

from cluster import Cluster, ip, ip_batch, wait_until


@pytest.fixture(scope="module")
def nodes():
    with Cluster(3) as cluster:
        yield cluster


def put(node, address):
    ip("-n", node.netns, "addr", "add", address, "dev", "eth0", *(["nodad"] if ":" in address else []))


def take(node, address):
    ip("-n", node.netns, "addr", "del", address, "dev", "eth0")


def answers(witness, address, node):
    return sum(len(seen) for (who, _), seen in witness.of(address).answers.items() if who == node.name)


def wait_answers(witness, address, node, more=10):
    before = answers(witness, address, node)
    wait_until(lambda: answers(witness, address, node) >= before + more, f"{node.name} answers for {address}")


@pytest.mark.parametrize("number, which", [(1, "vip4"), (2, "vip6")])
def test_a_second_holder_is_seen(nodes, number, which):
    address = getattr(nodes, which)(number)
    bare = address.split("/")[0]
    with nodes.witness(bare) as witness:
        put(nodes["a"], address)
        wait_answers(witness, bare, nodes["a"])
        assert witness.double_ms() == 0
        put(nodes["b"], address)
        wait_until(lambda: witness.double_ms() > 10, "10 ms in which both surely held it")
        take(nodes["a"], address)
        wait_answers(witness, bare, nodes["b"])
        take(nodes["b"], address)
        assert witness.overlap_ms() > 10
        with pytest.raises(AssertionError, match="held twice"):
            witness.assert_single()
    assert {kind for _, kind in witness.of(bare).answers} == {"arp" if which == "vip4" else "nd", "echo"}


def test_a_second_holder_of_a_moment_is_seen_by_the_kernels_order(nodes):
    """Far shorter than the period: only the order of the kernel's changes can tell."""
    address = nodes.vip4(3)
    with nodes.witness(address) as witness:
        put(nodes["a"], address)
        wait_answers(witness, address, nodes["a"])
        ip_batch([f"addr add {address} dev eth0", f"addr del {address} dev eth0"], nodes["b"].netns)
        take(nodes["a"], address)
        wait_until(lambda: len(witness.of(address).changes) >= 4, "the changes")
        assert 0 < witness.overlap_ms()


def test_what_the_witness_did_not_see_is_told(nodes):
    """It is kept from running while a node holds the address all along."""
    address = nodes.vip4(7)
    with nodes.witness(address) as witness:
        put(nodes["a"], address)
        wait_answers(witness, address, nodes["a"])
        os.kill(witness.process.pid, signal.SIGSTOP)
        time.sleep(0.5)  # the length of the pause
        os.kill(witness.process.pid, signal.SIGCONT)
        wait_answers(witness, address, nodes["a"])
        seen = witness.of(address)
        outage = seen.outage_ms()
        seen.unseen = ()
        assert seen.outage_ms() >= 450 and outage < seen.outage_ms() / 2
        take(nodes["a"], address)


@pytest.mark.parametrize("number, which", [(4, "vip4"), (5, "vip6")])
def test_a_hand_over_is_no_second_holder(nodes, number, which):
    address = getattr(nodes, which)(number)
    with nodes.witness(address) as witness:
        for giver, taker in (("c", "a"), ("a", "b"), ("b", "a"), ("a", "c")):
            if nodes[giver].has(address):
                take(nodes[giver], address)
            put(nodes[taker], address)
            wait_answers(witness, address, nodes[taker])
        take(nodes["c"], address)
        witness.assert_single()
        assert witness.double_ms() == 0 and witness.overlap_ms() == 0
        assert witness.of(address).outage_ms() is not None


def test_an_outage_is_measured(nodes):
    """Nobody holds it for a while that the witness itself shows: the figures are at least as long."""
    address = nodes.vip4(6)
    with nodes.witness(address) as witness:
        put(nodes["a"], address)
        wait_answers(witness, address, nodes["a"])
        wait_until(lambda: any(node == "a" for _, _, node in witness.of(address).pings), "the client reaches a")
        take(nodes["a"], address)
        wait_until(lambda: not witness.answering(address, within_ms=200), "silence")
        last = witness.of(address).last_answer("a")
        put(nodes["b"], address)
        nodes["b"].exec("arping", "-q", "-U", "-c", "1", "-I", "eth0", address.split("/")[0])
        wait_answers(witness, address, nodes["b"])
        wait_until(lambda: any(node == "b" for _, _, node in witness.of(address).pings), "the client reaches b")
        seen = witness.of(address)
        seen.unseen = ()  # should the witness have paused in that very time: it is the figures that are compared
        true_ms = (seen.first_answer("b", last) - last) / 1e6
        assert true_ms > 190
        # A busy machine may have made the witness itself pause before or after, for longer than that.
        assert seen.outage_ms(since=last, until=seen.first_answer("b", last)) == pytest.approx(true_ms, abs=0.01)
        assert seen.outage_ms() >= true_ms - 0.01 and seen.ping_outage_ms() >= 190
        assert any(node == "b" for _, node in seen.announces)
        take(nodes["b"], address)
        wait_until(lambda: witness.holders(address) == [], "gone")
        witness.assert_single()
