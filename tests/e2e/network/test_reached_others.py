"""Tests reachability probes with firewalls on the owner, with an interface that is down, and with another cluster in the subnet."""

import secrets
import time

import pytest

from cluster import CALM, Cluster, ip, ip_batch, run, wait_until
from reported import list_findings
from waits import eventually, stays

REPORT_DELAY_S = 9  # An unreachable VIP is reported within this time.
VIPS = {"one": "10.77.1.1/16", "two": "10.77.1.2/16", "six": "fd77::1:1/64"}


@pytest.fixture(scope="module")
def cluster():
    """Starts a cluster in which node a has two interfaces in the VIPs' subnet."""
    with Cluster(3, profile=CALM, separate=True) as made:
        a = made["a"]
        ip_batch([f"link add r-a type veth peer name lan1 netns {a.netns}", "link set r-a master br0 up"], made.bridge)
        ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], a.netns)
        a.extra["interfaces"] = "[eth0, lan1]"
        made.start().wait_formed()
        for name, address in VIPS.items():
            a.vipctl("vip", "add", address, "--name", name, "--nodes", "a", "--dev", "eth0", "--wait")
        yield made


def get_reachability(cluster):
    return {row["name"]: row["reached"] for row in cluster.any().rows("vip", "list")}


def add_firewall_rules(node, *rules, hook="input"):
    text = "\n".join(rules)
    run("ip", "netns", "exec", node.netns, "nft", "-f", "-",
        input=f"table inet late {{\nchain late {{ type filter hook {hook} priority 0;\n{text}\n}}\n}}\n")  # fmt: skip


@pytest.mark.release
@pytest.mark.parametrize(
    ("rules", "silent"),
    [
        (["ip daddr 10.77.1.1 tcp dport 80 accept", "ip daddr 10.77.1.1 drop"], {"one"}),
        (["iifname eth1 accept", "icmp type echo-request drop", "ip protocol tcp tcp dport 7400 drop"], {"one", "two"}),
        (["ip6 daddr fd77::1:1 tcp dport != 80 drop", "ip6 daddr fd77::1:1 icmpv6 type echo-request drop"], {"six"}),
    ],
    ids=["of a VIP", "of IPv4", "of an IPv6 VIP"],
)
def test_firewall_that_drops_probes_of_some_vips_is_not_a_fault(cluster, rules, silent):
    """Clients reach the service, and the node answers on its other addresses. So it is not a fault that the VIP answers no probe."""
    node = cluster["a"]
    wait_until(lambda: set(get_reachability(cluster).values()) == {True}, "all are reached", every=0.1)
    start_ms = time.time() * 1000  # An earlier outage may be recorded after this time.
    add_firewall_rules(node, *rules)
    wait_until(lambda: {name for name, answers in get_reachability(cluster).items() if answers is not True} == silent, "silence",
               every=0.1)
    seen, start = [], time.monotonic()
    wait_until(lambda: seen.append(get_reachability(cluster)) or time.monotonic() > start + REPORT_DELAY_S, "it would be told",
               every=0.1)
    run("ip", "netns", "exec", node.netns, "nft", "delete", "table", "inet", "late")
    wait_until(lambda: seen.append(get_reachability(cluster)) or set(seen[-1].values()) == {True}, "all are reached again",
               every=0.1)
    assert not any(answers is False for rows in seen for answers in rows.values())
    assert [row for row in node.vipctl("history") if row["at_ms"] > start_ms] == []


def test_firewall_that_drops_replies_of_a_vip_is_reported(cluster):
    """The firewall allows only the node's own source addresses, so no client gets a reply from the VIP.
    That is a fault, which the node itself can detect."""
    node, dropped = cluster["a"], {"one", "six"}
    wait_until(lambda: set(get_reachability(cluster).values()) == {True}, "all are reached", every=0.1)
    add_firewall_rules(node, "icmpv6 type { 135, 136 } accept", "ip saddr 10.77.1.1 drop", "ip6 saddr fd77::1:1 drop", hook="output")
    wait_until(lambda: {name for name, answers in get_reachability(cluster).items() if answers is False} == dropped, "they are not",
               every=0.1)
    for name in dropped:
        wait_until(lambda at=name: cluster.vip(at).get("cause") == "unreachable-output-firewall", "the owner reports the cause")
    run("ip", "netns", "exec", node.netns, "nft", "delete", "table", "inet", "late")
    wait_until(lambda: set(get_reachability(cluster).values()) == {True}, "all are reached again", every=0.1)


def test_vip_on_a_down_interface_is_not_answered_on_another(cluster):
    """Linux keeps the addresses of an interface that is down, and would answer ARP for them on the other interface."""
    node, asked = cluster["a"], ["ip", "netns", "exec", cluster.client, "arping", "-c", "2", "-w", "2", "-I", "eth0", "10.77.1.2"]

    def vip_answers_arp():
        return "Unicast reply" in run(*asked, check=False).stdout

    cluster.any().vipctl("vip", "set", "two", "--dev", "lan1", "--wait")
    stays(lambda: "10.77.1.2" in node.addresses("lan1"))
    wait_until(vip_answers_arp, "it answers")
    ip("-n", node.netns, "link", "set", "lan1", "down")
    wait_until(lambda: cluster.vip("two")["state"] == "unheld", "nobody holds it")
    stays(lambda: "10.77.1.2" in node.addresses("lan1"))
    assert not vip_answers_arp()
    ip("-n", node.netns, "link", "set", "lan1", "up")
    wait_until(vip_answers_arp, "it answers again")
    wait_until(lambda: cluster.vip("two")["state"] == "held", "it is held again")


@pytest.mark.release
def test_probe_replies_from_another_cluster_are_ignored():
    """The other cluster has a different key and the same VIP address. While the VIP's owner in this
    cluster is cut off, the other cluster's replies to probes must not make the VIP count as reachable."""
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
            wait_until(lambda at=node: [row["status"] for row in at.rows("node", "list")] == ["up"] * 3, "a cluster of three")
            wait_until(lambda at=node: both.can_hold(at.name, at), "the cluster knows the node's interface")
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a", "--wait")
        wait_until(lambda: both.vip("one", at=b)["reached"], "it is reached")
        d.vipctl("vip", "add", "10.77.1.1/16", "--name", "same", "--when-free")
        wait_until(lambda: both.vip("same", at=d).get("cause") == "address-conflict", "they leave it to its holder")
        a.carry(False)
        wait_until(lambda: both.vip("same", at=d)["state"] == "held", "they take it: nobody answers")
        since = time.monotonic()

        def has_vip_stayed_unreachable():
            """Returns whether the VIP has been reported as unreachable for REPORT_DELAY_S without a
            break. It may be reported as reachable at first, because replies to probes still count for
            a moment after the last contact with its owner."""
            nonlocal since
            since = since if both.vip("one", at=b)["reached"] is False else time.monotonic()
            return time.monotonic() > since + REPORT_DELAY_S

        wait_until(has_vip_stayed_unreachable, "their answers do not count", every=0.1)
        a.carry(True)
        rows = [("one", b), ("same", d)]
        wait_until(lambda: any(both.vip(name, at=at).get("foreign") for name, at in rows), "somebody is told that both have it")


@pytest.mark.release
def test_doctor_names_firewallds_filter_for_a_vip_that_has_never_answered():
    with Cluster(3, profile=CALM) as cluster:
        a, _, _ = cluster.start().wait_formed()
        add_firewall_rules(a, "icmpv6 type { nd-router-advert, nd-neighbor-solicit } accept",
                           "meta nfproto ipv6 fib saddr . mark . iif oif missing drop", hook="prerouting")  # fmt: skip
        a.vipctl("vip", "add", VIPS["six"], "--name", "six", "--nodes", "a", "--vmac", "yes", "--wait")
        eventually(lambda: "IPv6_rpfilter" in str(a.vipctl("status")["problems"]), every=0.5)
        a.exec("nft", "delete", "table", "inet", "late")
        eventually(lambda: list_findings(a, "vip-never-answered", "doctor"), [], every=0.5)
