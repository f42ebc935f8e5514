"""Clients on every node read and write while nodes are paused, isolated and killed. The replies that they get must be linearizable.

The environment variables HISTORY_SECONDS and HISTORY_SEED set the duration and the random seed.
"""

import json
import os
import random
import threading
import time

from cluster import DONE, NOT_FOUND, SHORT_LEASE, Cluster, wait_until
from histories import UNKNOWN, Operation, is_linearizable, find_lost_updates

SECONDS = float(os.environ.get("HISTORY_SECONDS", "16"))
SEED = int(os.environ.get("HISTORY_SEED", "1"))
CLIENTS = 5
REGISTERS = 3  # number of VIPs whose preference is written and read
ELEMENTS = 2  # number of VIPs that are added and deleted
NOTHING_DONE = (2, 3, 4, 6, 7)


def test_linearizability_checker_detects_violations():
    def make_history(*operations):
        return [Operation(*operation) for operation in operations]

    good = make_history((0, 1, "write", 1), (0.5, 3, "read", 0), (2, 3, "read", 1), (4, UNKNOWN, "write", 2),
                        (5, 6, "read", 1), (7, 8, "read", 2))
    assert is_linearizable(good, 0)
    assert not is_linearizable(good + make_history((9, 10, "read", 1)), 0)  # The register returns to an old value.
    assert not is_linearizable(make_history((0, 1, "write", 1), (2, 3, "read", 0)), 0)  # A read misses an acknowledged write.
    # The first write appears to have been applied a second time.
    assert not is_linearizable(make_history((0, 1, "write", 1), (2, 3, "write", 2), (4, 5, "read", 1)), 0)
    assert find_lost_updates([(3, 9)], [3, 5, 9]) == [(3, 9)] and not find_lost_updates([(3, 9)], [3, 9, 12])


class Clients:
    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.operations = {f"r{i}": [] for i in range(REGISTERS)} | {f"e{i}": [] for i in range(ELEMENTS)}
        self.conditional, self.changes, self.bad = [], [], []
        self.until = 0

    def run_timed_command(self, node, *words):
        """Runs a vipctl command, and returns its start time, end time, exit code and JSON reply."""
        begin = time.monotonic()
        done = node.vipctl_raw(*words, "--timeout", "2s", "-o", "json")
        try:
            answer = json.loads(done.stdout) if done.stdout.strip() else None
        except json.JSONDecodeError:
            answer = None
        return begin, time.monotonic(), done.returncode, answer

    def read(self, node, name):
        begin, end, code, answer = self.run_timed_command(node, "vip", "show", name)
        if code == DONE and not answer.get("local"):
            value = answer.get("prefer", {}).get("a", 0) if name[0] == "r" else True
            self.operations[name].append(Operation(begin, end, "read", value))
        elif code == NOT_FOUND:
            self.operations[name].append(Operation(begin, end, "read", False))

    def record_write(self, node, name, value, *words):
        begin, end, code, answer = self.run_timed_command(node, *words)
        if code == DONE and answer["changed"]:
            self.changes.append(answer["index"])
        if code not in NOTHING_DONE:
            self.operations[name].append(Operation(begin, end if code == DONE else UNKNOWN, "write", value))

    def apply_document_if_revision_unchanged(self, node, number):
        """Exports the cluster document, changes a setting in it, and applies it on condition that the
        cluster's revision has not changed since the export."""
        _, _, code, answer = self.run_timed_command(node, "export")
        if code != DONE or answer.get("local"):
            return
        text, revision = "".join(answer["text"]), answer["revision"]
        path = self.folder / f"{number}.yaml"
        path.write_text(text.replace("count: 7", "count: 6") if "count: 7" in text else text.replace("count: 6", "count: 7"))
        _, _, code, answer = self.run_timed_command(node, "apply", "-f", str(path), "--if-rev", str(revision))
        if code == DONE and answer["changed"]:
            if not answer.get("changes") or answer["revision"] != answer["index"]:
                self.bad.append(answer)
            self.conditional.append((revision, answer["revision"]))
            self.changes.append(answer["revision"])

    def run(self, number):
        luck = random.Random(f"{SEED} {number}")
        names, written = list(self.operations), 0
        while time.monotonic() < self.until:
            node, name, what = luck.choice(self.cluster.nodes), luck.choice(names), luck.random()
            if what < 0.5:
                self.read(node, name)
            elif what < 0.6:
                self.apply_document_if_revision_unchanged(node, number)
            elif name[0] == "r":
                written += 1
                value = written * CLIENTS + number
                self.record_write(node, name, value, "vip", "set", name, "--prefer", f"a={value}")
            elif luck.random() < 0.5:
                self.record_write(node, name, True, "vip", "add", self.cluster.vip4(100 + int(name[1:])), "--name", name, "--disabled")
            else:
                self.record_write(node, name, False, "vip", "del", name)


def inject_random_fault(cluster, luck):
    """Injects one random fault, waits, and repairs it."""
    node = cluster.leader() if luck.random() < 0.7 else luck.choice(cluster.nodes)
    fault, lasts = luck.choice(["stop", "stop", "cut", "deaf", "kill"]), luck.choice([0.3, 1.5, 2.6, 4.1])
    end = time.monotonic() + lasts
    others = [other.name for other in cluster if other is not node]
    if fault == "stop":
        node.stop()
    elif fault == "kill":
        node.kill()
    else:
        cluster.block(others, [node.name], one_way=fault == "deaf")
    wait_until(lambda: time.monotonic() >= end, "the end of a fault", every=0.05)
    if fault == "stop":
        node.cont()
    elif fault == "kill":
        node.start()
    else:
        cluster.heal()


def test_client_histories_are_linearizable_under_faults(tmp_path, say):
    with Cluster(5, profile=SHORT_LEASE) as cluster:
        cluster.start().wait_formed()
        for i in range(REGISTERS):
            cluster.any().vipctl("vip", "add", cluster.vip4(i), "--name", f"r{i}", "--disabled")
        cluster.any().vipctl("settings", "set", "announce.count=6")
        clients, luck = Clients(cluster, tmp_path), random.Random(SEED)
        clients.until = time.monotonic() + SECONDS
        threads = [threading.Thread(target=clients.run, args=(number,)) for number in range(CLIENTS)]
        for thread in threads:
            thread.start()
        while time.monotonic() < clients.until:
            inject_random_fault(cluster, luck)
        for thread in threads:
            thread.join()
    assert not clients.bad, f"an apply was told something else than its own: {clients.bad}"
    assert not find_lost_updates(clients.conditional, clients.changes), (clients.conditional, clients.changes)
    for name, operations in clients.operations.items():
        told = "\n".join(map(str, sorted(operations, key=lambda o: o.begin)))
        assert is_linearizable(operations, 0 if name[0] == "r" else False), f"{name}, seed {SEED}:\n{told}"
    n = sum(map(len, clients.operations.values()))
    say(f"seed {SEED}: {n} operations, {len(clients.changes)} changes, {len(clients.conditional)} of them conditional")
    assert n > 50 and clients.changes
