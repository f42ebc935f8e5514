"""Who answers for a VIP, and who does not: firewalls of its node, an interface that is down, another cluster in the subnet."""

import secrets
import time

import pytest

from cluster import CALM, Cluster, ip, ip_batch, run, wait_until

SOON = 30
TOLD_S = 9  # a VIP that is not reached is told of earlier
VIPS = {"one": "10.77.1.1/16", "two": "10.77.1.2/16", "six": "fd77::1:1/64"}


@pytest.fixture(scope="module")
def cluster():
    """a has two interfaces in the subnet."""
    with Cluster(3, profile=CALM, separate=True) as made:
        a = made["a"]
        ip_batch([f"link add r-a type veth peer name lan1 netns {a.netns}", "link set r-a master br0 up"], made.bridge)
        ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], a.netns)
        a.extra["interfaces"] = "[eth0, lan1]"
        made.start().wait_formed()
        for name, address in VIPS.items():
            a.vipctl("vip", "add", address, "--name", name, "--nodes", "a", "--dev", "eth0", "--wait")
        yield made


def reached(cluster):
    return {row["name"]: row["reached"] for row in cluster.any().rows("vip", "list")}


def filtered(node, *rules, hook="input"):
    text = "\n".join(rules)
    run("ip", "netns", "exec", node.netns, "nft", "-f", "-",
        input=f"table inet late {{\nchain late {{ type filter hook {hook} priority 0;\n{text}\n}}\n}}\n")  # fmt: skip


@pytest.mark.parametrize(
    ("rules", "silent"),
    [
        (["ip daddr 10.77.1.1 tcp dport 80 accept", "ip daddr 10.77.1.1 drop"], {"one"}),
        (["iifname eth1 accept", "icmp type echo-request drop", "ip protocol tcp tcp dport 7400 drop"], {"one", "two"}),
        (["ip6 daddr fd77::1:1 tcp dport != 80 drop", "ip6 daddr fd77::1:1 icmpv6 type echo-request drop"], {"six"}),
    ],
    ids=["of a VIP", "of IPv4", "of an IPv6 VIP"],
)
def test_a_firewall_for_a_part(cluster, rules, silent):
    """Clients reach the service, and the node answers by its other addresses: that the VIP answers no question is no fault."""
    node = cluster["a"]
    wait_until(lambda: set(reached(cluster).values()) == {True}, SOON, "all are reached", every=0.1)
    before = len(node.vipctl("history"))
    filtered(node, *rules)
    wait_until(lambda: {name for name, answers in reached(cluster).items() if answers is not True} == silent, SOON, "silence", every=0.1)
    seen, start = [], time.monotonic()
    wait_until(lambda: seen.append(reached(cluster)) or time.monotonic() > start + TOLD_S, SOON, "it would be told", every=0.1)
    run("ip", "netns", "exec", node.netns, "nft", "delete", "table", "inet", "late")
    wait_until(lambda: seen.append(reached(cluster)) or set(seen[-1].values()) == {True}, SOON, "all are reached again", every=0.1)
    assert not any(answers is False for rows in seen for answers in rows.values())
    assert len(node.vipctl("history")) == before


def test_a_firewall_that_drops_the_answers(cluster):
    """Its rules know the node's own addresses alone: whatever a client asks, it gets no answer. That is a fault, and the node knows it."""
    node, dropped = cluster["a"], {"one", "six"}
    wait_until(lambda: set(reached(cluster).values()) == {True}, SOON, "all are reached", every=0.1)
    filtered(node, "icmpv6 type { 135, 136 } accept", "ip saddr 10.77.1.1 drop", "ip6 saddr fd77::1:1 drop", hook="output")
    wait_until(lambda: {name for name, answers in reached(cluster).items() if answers is False} == dropped, SOON, "they are not", every=0.1)
    for name in dropped:
        assert "a firewall on a drops what it answers" in cluster.vip(name)["why"]
    run("ip", "netns", "exec", node.netns, "nft", "delete", "table", "inet", "late")
    wait_until(lambda: set(reached(cluster).values()) == {True}, SOON, "all are reached again", every=0.1)


def test_an_interface_that_is_down(cluster):
    """Linux keeps its addresses, and would answer for them by the other one."""
    node, asked = cluster["a"], ["ip", "netns", "exec", cluster.client, "arping", "-c", "2", "-w", "2", "-I", "eth0", "10.77.1.2"]

    def answers():
        return "Unicast reply" in run(*asked, check=False).stdout

    cluster.any().vipctl("vip", "set", "two", "--dev", "lan1", "--wait")
    assert "10.77.1.2" in node.addresses("lan1")
    wait_until(answers, SOON, "it answers")
    ip("-n", node.netns, "link", "set", "lan1", "down")
    wait_until(lambda: cluster.vip("two")["state"] == "unheld", SOON, "nobody holds it")
    assert "10.77.1.2" in node.addresses("lan1")
    assert not answers()
    ip("-n", node.netns, "link", "set", "lan1", "up")
    wait_until(answers, SOON, "it answers again")
    wait_until(lambda: cluster.vip("two")["state"] == "held", SOON, "it is held again")


def test_another_cluster_in_the_subnet():
    """It has another key and the same VIP, and answers for it while the VIP's own node is cut off: that counts for nothing."""
    with Cluster(6, profile=CALM, separate=True, founders=3) as both:
        key = both.folder / "their-key"
        key.touch(mode=0o600)
        key.write_text(secrets.token_hex(32) + "\n")
        theirs = both.nodes[3:]
        peers = "{" + ", ".join(f'{node.name}: "{node.endpoint}"' for node in theirs) + "}"
        for node in theirs:
            node.write_config(cluster="theirs", peers=peers, **{"key-file": key})
        a, b, d = both.start()["a"], both["b"], both["d"]
        for node in (a, d):
            wait_until(lambda at=node: [row["status"] for row in at.rows("node", "list")] == ["up"] * 3, SOON, "a cluster of three")
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a", "--wait")
        wait_until(lambda: both.vip("one", at=b)["reached"], SOON, "it is reached")
        d.vipctl("vip", "add", "10.77.1.1/16", "--name", "same")
        wait_until(lambda: "another host" in (both.vip("same", at=d).get("why") or ""), SOON, "they leave it to its holder")
        a.carry(False)
        wait_until(lambda: both.vip("same", at=d)["state"] == "held", SOON, "they take it: nobody answers")
        since = time.monotonic()

        def stays_unreached():
            """An answer counts as long as the VIP's own node was heard a moment ago."""
            nonlocal since
            since = since if both.vip("one", at=b)["reached"] is False else time.monotonic()
            return time.monotonic() > since + TOLD_S

        wait_until(stays_unreached, SOON, "their answers do not count", every=0.1)
        a.carry(True)
        rows = [("one", b), ("same", d)]
        wait_until(lambda: any(both.vip(name, at=at).get("foreign") for name, at in rows), SOON, "somebody is told that both have it")
