"""Compares the processor time of idle nodes with that of keepalived, which runs on the same hosts at the same time."""

import contextlib
import pathlib
import statistics
import time

from programs import CALM_S, clusters, sleep_until
from rest import LOOK_S, cpu_s
from rival import Keepalived

ADVERT_S = 0.02
TARGETS = {"exclusive": 1.5, "stateless": 2}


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
    return {"nodes": nodes, "kind": kind, "vipd": own, "keepalived": rival}


def measure(rounds):
    return [measure_cluster(nodes, kind, rounds) for kind in TARGETS for nodes in (2, 3)]


def make_table(rows):
    columns = ["VIP", "Nodes", "vipd (% of a core)", "keepalived (% of a core)"]
    return columns, [[row["kind"], row["nodes"], row["vipd"], row["keepalived"]] for row in rows]


def compare(rows):
    return [(f"{row['nodes']} idle nodes, {row['kind']} VIP, to keepalived", row["vipd"] / row["keepalived"], TARGETS[row["kind"]])
            for row in rows]  # fmt: skip
