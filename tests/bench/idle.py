"""Compares the processor time of idle nodes with that of keepalived, which runs on the same hosts at the same time.
It also compares a cluster that has many VIPs with one that has a single VIP, again at the same time."""

import contextlib
import itertools
import pathlib
import statistics
import time

from programs import CALM_S, clusters, sleep_until, start_daemons
from rest import LOOK_S, REFRESH_PERIOD_S, cpu_s
from rival import Keepalived

ADVERT_S = 0.02
TARGETS = {"exclusive": 1.5, "stateless": 1.5}
MANY_VIPS = 1000
MANY_VIPS_TARGETS = {"exclusive": 1.3, "stateless": 1.5}
FOLLOW_UPS_S = 110  # After this time, the repeated announcements and the first probes of so many VIPs are over.


def list_family(pid):
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return [pid, *(member for child in children for member in list_family(int(child)))]


def read_cpu_s(pids):
    return sum(cpu_s(member) for pid in pids for member in list_family(pid))


def measure_cluster(nodes, kind, rounds):
    with clusters.Cluster(nodes, profile="auto") as cluster, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        started = time.monotonic()
        cluster.add_vip(cluster.vip4(0), "--stateless", "yes" if kind == "stateless" else "no")
        rivals = [Keepalived(node, cluster.vip4(1), 100 + number, ADVERT_S) for number, node in enumerate(cluster)]
        for rival in rivals:
            stack.callback(rival.close)
            rival.start()
        sleep_until(started + CALM_S)
        systems = [node.pid for node in cluster], [rival.process.pid for rival in rivals]
        looks = []
        for _ in range(rounds):
            before = [read_cpu_s(pids) for pids in systems]
            time.sleep(LOOK_S)
            looks.append([(read_cpu_s(pids) - used) / LOOK_S * 100 for pids, used in zip(systems, before, strict=True)])
    own, rival = (statistics.median(percents) for percents in zip(*looks, strict=True))
    return {"nodes": nodes, "kind": kind, "vips": 1, "vipd": own, "keepalived": rival}


def measure_many_vips():
    with contextlib.ExitStack() as stack:
        pids = {}
        for kind, count in itertools.product(TARGETS, (1, MANY_VIPS)):
            cluster = start_daemons(stack.enter_context(clusters.Cluster(3, profile="auto")))
            vips = [cluster.vip4(number) for number in range(count)]
            cluster.any().vipctl("vip", "add", *vips, "--stateless", "yes" if kind == "stateless" else "no", "--wait")
            pids[kind, count] = [node.pid for node in cluster]
        time.sleep(FOLLOW_UPS_S)
        before = {case: read_cpu_s(pids[case]) for case in pids}
        time.sleep(REFRESH_PERIOD_S)
        percents = {case: (read_cpu_s(pids[case]) - before[case]) / REFRESH_PERIOD_S * 100 for case in pids}
    return [{"nodes": 3, "kind": kind, "vips": MANY_VIPS, "vipd": percents[kind, MANY_VIPS], "one_vip": percents[kind, 1]}
            for kind in TARGETS]  # fmt: skip


def measure(rounds):
    return [measure_cluster(nodes, kind, rounds) for kind in TARGETS for nodes in (2, 3)] + measure_many_vips()


def make_table(rows):
    columns = ["VIP", "Nodes", "VIPs", "vipd (% of a core)", "keepalived (% of a core)"]
    return columns, [[row["kind"], row["nodes"], row["vips"], row["vipd"], row.get("keepalived")] for row in rows]


def compare_row(row):
    if row["vips"] > 1:
        return f"{row['vips']:,} idle {row['kind']} VIPs, to one", row["vipd"] / row["one_vip"], MANY_VIPS_TARGETS[row["kind"]]
    return f"{row['nodes']} idle nodes, {row['kind']} VIP, to keepalived", row["vipd"] / row["keepalived"], TARGETS[row["kind"]]


def compare(rows):
    return [compare_row(row) for row in rows]
