"""Tests what status, explain and a refused change say about stateless VIPs without a quorum."""

import pytest

import control
from cluster import NO_QUORUM, Cluster, wait_until
from pairs import Pair
from stories import cut_power
from waits import eventually


def add_vips(cluster, **kinds):
    """Adds VIPs by name, with "yes" for a stateless one, and waits until every node has stored them."""
    for number, (name, is_stateless) in enumerate(kinds.items(), 1):
        cluster.add_vip(f"10.77.1.{number}/16", "--name", name, "--stateless", is_stateless)
    index = cluster["a"].vipctl("status")["index"]
    wait_until(lambda: all((control.ask(node.control, "daemon") or {}).get("index", 0) >= index for node in cluster), "all have the VIPs")


def read_first_lines(node):
    headline, next_step, *_ = [*node.vipctl_raw("status").stdout.splitlines(), "", ""]
    return [headline.partition(": ")[2], next_step]


@pytest.mark.release
def test_the_last_host_of_a_pair_says_nothing_about_exclusive_vips():
    with Pair() as pair:
        a, b = pair.form()
        add_vips(pair, web="yes")
        cut_power([b])
        a.kill()
        a.start()
        eventually(lambda: read_first_lines(a), [
            "no quorum; node b is unreachable; VIP web is served by a, without redundancy",
            "Start b. If it is switched off and you need to make changes, run: vipctl takeover b",
        ])  # fmt: skip
        explanation = a.vipctl_raw("explain", "vip", "web").stdout
        assert "is held by a without a quorum" in explanation and "leader" not in explanation, explanation
        refusal = a.vipctl_raw("vip", "add", "10.77.1.9/16")
        assert refusal.returncode == NO_QUORUM and "no quorum: b is unreachable" in refusal.stderr, refusal.stderr
        texts = [a.vipctl_raw("status").stdout, a.vipctl_raw("doctor").stdout, explanation, refusal.stderr]
        for text in texts:
            assert "exclusive" not in text and "VIPs may be down" not in text and "VIPs are down" not in text, text


def test_the_last_of_three_hosts_names_the_vip_that_is_down():
    with Cluster(3) as cluster:
        cluster.start().wait_formed()
        add_vips(cluster, web="yes", db="no")
        cut_power([cluster["a"], cluster["b"]])
        cluster["c"].kill()
        cluster["c"].start()
        eventually(lambda: read_first_lines(cluster["c"]), [
            "no quorum; VIP db is down unless a or b serves it; VIP web is served by c",
            "Start a or b. If they are all switched off, run: vipctl takeover a b",
        ])  # fmt: skip


def test_a_firewall_between_the_nodes_is_no_reason_for_a_takeover():
    with Pair() as pair:
        a, _ = pair.form()
        pair.block("a", "b")

        def advises_repair():
            next_step = read_first_lines(a)[1]
            return next_step.startswith("Host b is switched on") and "takeover" not in next_step

        eventually(advises_repair)
        a.kill()
        a.start()
        eventually(advises_repair)


@pytest.mark.release
def test_a_node_that_receives_no_udp_is_named_with_a_next_step():
    with Cluster(3) as cluster:
        a, b, _ = cluster.start().wait_formed()
        a.exec("nft", "table inet own { chain input { type filter hook input priority 0; udp dport 7400 drop; }; }")
        eventually(lambda: read_first_lines(b), lambda lines: "node a receives no heartbeats" in lines[0] and "UDP" in lines[1])


@pytest.mark.release
def test_vips_on_two_nodes_do_not_read_as_a_split_brain():
    with Pair() as pair:
        a, b = pair.form()
        add_vips(pair, web="yes", shop="yes")
        pair.move("web", a)
        pair.move("shop", b)
        pair.block("a", "b")
        eventually(lambda: read_first_lines(a)[0], "no quorum; node b is unreachable; VIPs web and shop are served")
