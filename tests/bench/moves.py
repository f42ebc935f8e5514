"""Counts the pings that a client loses during planned moves in a new cluster. The client pings once per millisecond."""

import time
from statistics import median

from programs import clusters

MANY_VIPS = 1000
PINGS = 20  # number of pings that the old owner must answer before a move, and the new owner after it


def node_answered_last_pings(witness, vip, name):
    last = witness.of(vip).pings[-PINGS:]
    return len(last) == PINGS and all(node == name for _, _, node in last)


def measure_move(cluster, vips, *command):
    """Runs a vipctl command that moves VIPs. Returns the highest number of lost pings of any VIP, and the milliseconds during which two
    nodes answered."""

    def wait_until_owners_answer_pings():
        found = [node.name for node in cluster.wait_held(*vips)]
        clusters.wait_until(lambda: all(node_answered_last_pings(witness, *pair) for pair in zip(vips, found)),
                            "the owners answer")
        return found

    with cluster.witness(*vips, ping_ms=1) as witness:
        before, since = wait_until_owners_answer_pings(), time.monotonic_ns() - PINGS * 1000000
        cluster.any().vipctl(*command, "--wait")
        clusters.wait_until(lambda: wait_until_owners_answer_pings() != before, f"{command} moves a VIP")
        found = max(witness.of(vip).lost_pings(since) for vip in vips), witness.double_ms()
    cluster.witnesses.remove(witness)
    return found


def measure_drains_of_many_vips(rounds):
    """Drains a node that has MANY_VIPS. They move in batches, so the client pings the first, the middle and the last one."""
    with clusters.Cluster(3, profile="default") as cluster:
        vipctl = cluster.start().wait_formed().any().vipctl
        vips = [cluster.vip4(number) for number in range(MANY_VIPS)]
        source, target = "a", "b"
        vipctl("drain", target)
        vipctl("vip", "add", *vips, "--nodes", "a,b", "--no-probe", "--wait")
        found = []
        for _ in range(rounds):
            vipctl("undrain", target, "--wait")
            found.append(measure_move(cluster, [vips[0], vips[MANY_VIPS // 2], vips[-1]], "drain", source))
            source, target = target, source
        return found


def measure(rounds):
    found = {way: [] for way in ("vip move", "vip move, IPv6", "drain", "failback", "rebalance")}
    with clusters.Cluster(3, profile="auto") as cluster:
        vipctl = cluster.start().wait_formed().any().vipctl
        one, other = vips = [cluster.vip4(number).split("/")[0] for number in range(2)]
        vipctl("vip", "add", *vips, "--wait")
        for number in range(rounds):
            home = cluster.nodes[number % 3].name
            found["vip move"].append(measure_move(cluster, [one], "vip", "move", one))
            vipctl("vip", "set", one, "--unpin", "--prefer", home, "--failback", "auto")
            clusters.wait_until(lambda home=home: cluster.owner(one) is cluster[home], "it is on the node that it prefers")
            found["drain"].append(measure_move(cluster, [one], "drain", home))
            found["failback"].append(measure_move(cluster, [one], "undrain", home))
            vipctl("vip", "set", one, "--prefer", "")
            vipctl("vip", "move", other, "--to", home, "--wait")
            vipctl("vip", "set", other, "--unpin")
            found["rebalance"].append(measure_move(cluster, vips, "rebalance"))
        six = cluster.vip6(0).split("/")[0]
        vipctl("vip", "add", six, "--wait")
        found["vip move, IPv6"] = [measure_move(cluster, [six], "vip", "move", six) for _ in range(rounds)]
    found[f"drain of {MANY_VIPS:,} VIPs, for each VIP"] = measure_drains_of_many_vips(rounds)
    return [{"by": way, "rounds": rounds, "lost": median(lost), "lost_worst": max(lost), "twice_ms": max(twice)}
            for way, (lost, twice) in ((way, zip(*each)) for way, each in found.items())]  # fmt: skip
