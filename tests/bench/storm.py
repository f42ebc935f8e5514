"""Compares a standby's processor time in a storm of requests for a VIP with that in a storm for another address."""

import time
from statistics import median

from programs import CALM_S, clusters
from rest import cpu_s

import arp_storm  # This module is in tests/e2e, which importing `programs` has added to the path.

LOOK_S = 2.5
PERIOD_S = 10  # The daemon examines a storm again after this time, which costs it more if the senders are many.
TARGET = 1.2
MANY_SENDERS = 1000
# Each row has a name, the VIP, the other address, and the number of senders.
STORMS = [
    ("ARP from one host", "10.77.1.1", "10.77.2.1", 1),
    ("Neighbour solicitations from one host", "fd77::1:1", "fd77::2:1", 1),
    (f"ARP from {MANY_SENDERS:,} hosts", "10.77.1.1", "10.77.2.1", MANY_SENDERS),
]


def measure_percent(cluster, node, address, n_senders):
    before_s, start = cpu_s(node.pid), time.monotonic()
    arp_storm.send_storm(cluster.client, address, LOOK_S if n_senders == 1 else PERIOD_S, n_senders)
    return 100 * (cpu_s(node.pid) - before_s) / (time.monotonic() - start)


def measure(rounds):
    rows = []
    with clusters.Cluster(3, profile="auto") as cluster:
        holder = cluster.start().wait_formed().leader()
        standby = next(node for node in cluster if node is not holder)
        holder.vipctl("vip", "add", cluster.vip4(0), cluster.vip6(0), "--prefer", f"{holder.name}=100", "--wait")
        for vip in (cluster.vip4(0), cluster.vip6(0)):
            cluster.move(vip, holder)
        time.sleep(CALM_S)
        for name, vip, other, n_senders in STORMS:
            looks = [[measure_percent(cluster, standby, address, n_senders) for address in (vip, other)] for _ in range(rounds)]
            for_vip, for_other = (median(values) for values in zip(*looks, strict=True))
            rows.append({"storm": name, "vip": for_vip, "other": for_other})
    return rows


def make_table(rows):
    columns = ["Storm", "For a VIP (% of a core)", "For another address (% of a core)"]
    return columns, [[row["storm"], row["vip"], row["other"]] for row in rows]


def compare(rows):
    return [(f"{row['storm']}: a VIP, to another address", row["vip"] / row["other"], TARGET) for row in rows]
