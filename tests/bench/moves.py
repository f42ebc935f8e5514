"""Planned moves as a client sees them that pings each millisecond, in a new cluster: how many of its pings get no answer."""

import time
from statistics import median

from programs import chosen, clusters

DEADLINE_S = 40
PINGS = 20  # that a node has answered before a move, and the next one after it


def answers(witness, vip, name):
    last = witness.of(vip).pings[-PINGS:]
    return len(last) == PINGS and all(node == name for _, _, node in last)


def watched(cluster, vips, *command):
    """(lost pings of the VIP that loses most, for how long two nodes answered)"""

    def owners():
        found = [node.name for node in cluster.wait_held(*vips, timeout=DEADLINE_S)]
        clusters.wait_until(lambda: all(answers(witness, *pair) for pair in zip(vips, found)), DEADLINE_S, "the owners answer")
        return found

    with cluster.witness(*vips, ping_ms=1) as witness:
        before, since = owners(), time.monotonic_ns() - PINGS * 1000000
        cluster.any().vipctl(*command, "--wait")
        clusters.wait_until(lambda: owners() != before, DEADLINE_S, f"{command} moves a VIP")
        found = max(witness.of(vip).lost_pings(since) for vip in vips), witness.double_ms()
    cluster.witnesses.remove(witness)
    return found


def measure(rounds):
    found = {way: [] for way in ("vip move", "drain", "failback", "rebalance")}
    with clusters.Cluster(3, profile="auto") as cluster:
        vipctl = chosen(cluster.start().wait_formed()).any().vipctl
        one, other = vips = [cluster.vip4(number).split("/")[0] for number in range(2)]
        vipctl("vip", "add", *vips, "--wait")
        for number in range(rounds):
            home = cluster.nodes[number % 3].name
            found["vip move"].append(watched(cluster, [one], "vip", "move", one))
            vipctl("vip", "set", one, "--unpin", "--prefer", home, "--failback", "auto")
            clusters.wait_until(lambda home=home: cluster.owner(one) is cluster[home], DEADLINE_S, "it is on the node that it prefers")
            found["drain"].append(watched(cluster, [one], "drain", home))
            found["failback"].append(watched(cluster, [one], "undrain", home))
            vipctl("vip", "set", one, "--prefer", "")
            vipctl("vip", "move", other, "--to", home, "--wait")
            vipctl("vip", "set", other, "--unpin")
            found["rebalance"].append(watched(cluster, vips, "rebalance"))
    return [{"by": way, "rounds": rounds, "lost": median(lost), "lost_worst": max(lost), "twice_ms": max(twice)}
            for way, (lost, twice) in ((way, zip(*each)) for way, each in found.items())]  # fmt: skip
