"""Troubles of a host that should cost little or nothing: slow disks, restarts, memory pressure and pauses.

Each trial has a new cluster with one VIP, which a client pings each millisecond. Each function of a trial returns its figures in the
order of its measures in TRIALS."""

import contextlib
import os
import pathlib
import signal
import sys
import time
from statistics import median

import outage
from programs import chosen, clusters

import disks  # in tests/e2e, which `programs` has put on the path

DEADLINE_S = 60
LEASE_MS = 120  # of the timing `fast`
RESTARTS_N = 10
LEAKS_N = 3
PAUSES_N = 4
PAUSE_S = 1.5
CHANGE_SYNC_MS = 200
MEMORY = pathlib.Path("/sys/fs/cgroup/memory")
HOST_MEMORY_BYTES = 96 << 20

LEAK = """
import pathlib, sys
pathlib.Path(sys.argv[1]).write_text("0")
pathlib.Path("/proc/self/oom_score_adj").write_text("1000")
blocks = []
for _ in range(1024):
    blocks.append(b"x" * (1 << 20))
"""


def hold(seconds):
    """Lets time pass that is a part of the trial."""
    until = time.monotonic() + seconds
    clusters.wait_until(lambda: time.monotonic() > until, seconds + 1, "the time has passed")


class Client:
    """What the client sees from the moment at which the owner alone answers."""

    def __init__(self, witness, vip, owner):
        self.witness, self.vip, self.owner = witness, vip, owner
        self.wait_alone(owner)
        self.since = time.monotonic_ns()

    def wait_alone(self, node):
        clusters.wait_until(lambda: outage.alone(self.witness, self.vip, node), DEADLINE_S, f"{node.name} alone answers", every=0.05)

    def wait_taken_over(self):
        clusters.wait_until(lambda: outage.taken_over(self.witness, self.vip, self.owner, self.since), DEADLINE_S, "another node answers",
                            every=0.05)  # fmt: skip
        hold(0.3)

    def gap_ms(self):
        return self.witness.of(self.vip).ping_outage_ms(since=self.since - 50 * 1000000)

    def lost_pings(self):
        return self.witness.of(self.vip).lost_pings(self.since)

    def moves(self):
        """Returns how often the node that answers has changed."""
        names = [self.owner.name] + [name for heard, _, name in self.witness.of(self.vip).pings if heard > self.since]
        return sum(before != after for before, after in zip(names, names[1:]))


@contextlib.contextmanager
def client_of(cluster, vip, owner):
    with cluster.witness(vip, ping_ms=outage.PROBE_MS) as witness:
        yield Client(witness, vip, owner)
    cluster.witnesses.remove(witness)


def place_vip(cluster, owner):
    vip = cluster.vip4(0)
    cluster.add_vip(vip, "--name", "web")
    cluster.move(vip, owner)
    cluster.any().vipctl("vip", "set", "web", "--unpin")
    return vip


def follower(cluster):
    leader = cluster.leader()
    return next(node for node in cluster if node is not leader)


@contextlib.contextmanager
def vipd_client(cluster, owner):
    """Like client_of(), and no VIP may have had two holders in the end."""
    with client_of(cluster, place_vip(cluster, owner), owner) as client:
        yield client
        client.witness.assert_single()


@contextlib.contextmanager
def keepalived_client():
    """Yields the client, and the first keepalived, which has the address."""
    with contextlib.closing(outage.Keepalived(None)) as system:
        with client_of(system.cluster, system.vip, system.ready(None)) as client:
            yield client, system.all[0]


# -- slow disks --


def owner_dies(sync_ms, leads):
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = cluster.leader() if leads else follower(cluster)
        with vipd_client(cluster, owner) as client:
            for disk in all_disks.values():
                disk.set(sync_ms=sync_ms)
            owner.carry(False)
            client.wait_taken_over()
            return [client.gap_ms()]


def keepalived_owner_dies():
    """It has no disk to wait for, and no leader."""
    with keepalived_client() as (client, first):
        first.node.carry(False)
        client.wait_taken_over()
        return [client.gap_ms()]


def drain(sync_ms):
    """All nodes but the owner have the slow disk."""
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = follower(cluster)
        with vipd_client(cluster, owner) as client:
            for node in cluster:
                all_disks[node].set(sync_ms=0 if node is owner else sync_ms)
            owner.vipctl("drain", owner.name)
            client.wait_taken_over()
            return [client.lost_pings()]


def change_members_and_services():
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = follower(cluster)
        with vipd_client(cluster, owner) as client:
            for disk in all_disks.values():
                disk.set(sync_ms=CHANGE_SYNC_MS)
            owner.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", "10.77.0.250")
            owner.vipctl("node", "add", "d", "10.77.0.4:7400")
            hold(2)
            return [client.moves(), client.lost_pings()]


# -- restarts --


def restart():
    with clusters.Cluster(3, profile="fast") as cluster:
        owner = follower(cluster.start().wait_formed())
        with vipd_client(cluster, owner) as client:
            for _ in range(RESTARTS_N):
                owner.signal(signal.SIGUSR2)
                owner.process.wait(DEADLINE_S)
                owner.start()
                cluster.wait_formed()
            return [client.moves(), client.lost_pings(), client.gap_ms()]


def keepalived_restart():
    with keepalived_client() as (client, first):
        for _ in range(RESTARTS_N):
            first.terminate()
            first.start()
            client.wait_alone(first.node)
        return [client.moves(), client.lost_pings(), client.gap_ms()]


# -- memory pressure --


@contextlib.contextmanager
def small_host(name):
    """Yields the file that puts a process on a host with little memory and no swap."""
    folder = MEMORY / name
    folder.mkdir()
    try:
        (folder / "memory.limit_in_bytes").write_text(str(HOST_MEMORY_BYTES))
        (folder / "memory.swappiness").write_text("0")
        yield folder / "cgroup.procs"
    finally:
        for pid in (folder / "cgroup.procs").read_text().split():
            with contextlib.suppress(ProcessLookupError):
                (MEMORY / "cgroup.procs").write_text(pid)
        folder.rmdir()


def copy_daemon(procs, folder):
    """Returns a copy of vipd beside its libraries. Their pages count for the host that has written them, which can thus drop them."""
    libraries = [line.split()[2] for line in clusters.run("ldd", clusters.VIPD).stdout.splitlines() if "=> /" in line]
    folder.mkdir()
    clusters.run("sh", "-c", f'echo 0 >{procs} && exec cp -L "$@"', "sh", clusters.VIPD, *libraries, folder)
    os.sync()
    return folder / "vipd"


def leak_repeatedly(procs):
    for _ in range(LEAKS_N):
        ended = clusters.run(sys.executable, "-c", LEAK, procs, check=False)
        assert ended.returncode == -signal.SIGKILL, f"the kernel did not kill the leak: {ended}"
        hold(1)


def leak():
    with clusters.Cluster(3, profile="fast") as cluster, small_host(cluster.prefix) as procs:
        owner = cluster["a"]
        vipd = copy_daemon(procs, cluster.folder / "programs")
        owner.start(before=("env", f"LD_LIBRARY_PATH={vipd.parent}"), vipd=vipd)
        procs.write_text(str(owner.pid))
        cluster.start().wait_formed()
        with vipd_client(cluster, owner) as client:
            leak_repeatedly(procs)
            return [client.moves(), client.lost_pings()]


def keepalived_leak():
    with keepalived_client() as (client, first), small_host(first.node.netns) as procs:
        for pid in clusters.run("pgrep", "-g", first.process.pid).stdout.split():
            procs.write_text(pid)
        leak_repeatedly(procs)
        return [client.moves(), client.lost_pings()]


# -- pauses --


def pause(stop, resume):
    stop()
    hold(PAUSE_S)
    resume()
    hold(3)


def pauses():
    """The first pause teaches the cluster, and is not counted."""
    with clusters.Cluster(3, profile="auto") as cluster:
        first = follower(chosen(cluster.start().wait_formed()))
        pause(first.stop, first.cont)
        owner = follower(cluster.wait_formed())
        with vipd_client(cluster, owner) as client:
            for _ in range(PAUSES_N - 1):
                pause(owner.stop, owner.cont)
            return [client.moves(), client.lost_pings()]


def keepalived_pauses():
    with keepalived_client() as (client, first):
        for _ in range(PAUSES_N - 1):
            pause(first.stop, first.cont)
        return [client.moves(), client.lost_pings()]


NO_TRACE = [("moves", 0), ("lost pings", 0)]

# (trouble, [(measure, target)], the trial of vipd, that of keepalived or None)
TRIALS = [
    ("owner dies, syncs of 200 ms", [("outage, ms", LEASE_MS + 200)], lambda: owner_dies(200, leads=False), keepalived_owner_dies),
    ("owner dies, syncs of 1 s", [("outage, ms", LEASE_MS + 1000)], lambda: owner_dies(1000, leads=False), keepalived_owner_dies),
    ("leading owner dies, syncs of 200 ms", [("outage, ms", LEASE_MS + 5 * 200)],
     lambda: owner_dies(200, leads=True), keepalived_owner_dies),
    ("leading owner dies, syncs of 1 s", [("outage, ms", LEASE_MS + 5 * 1000)],
     lambda: owner_dies(1000, leads=True), keepalived_owner_dies),
    ("drain, syncs of 400 ms", [("lost pings", 3)], lambda: drain(400), None),
    ("drain, syncs of 2 s", [("lost pings", 3)], lambda: drain(2000), None),
    ("service add and node add, syncs of 200 ms", NO_TRACE, change_members_and_services, None),
    ("ten restarts", [*NO_TRACE, ("longest gap, ms", None)], restart, keepalived_restart),
    ("three leaks", NO_TRACE, leak, keepalived_leak),
    ("three pauses of 1.5 s after the first", NO_TRACE, pauses, keepalived_pauses),
]


def measure(rounds):
    """vipd has that many rounds of each trial. keepalived has one, as its timers make it vary little."""
    rows = []
    rival_figures = {None: [None] * len(NO_TRACE)}
    for trouble, measures, trial, rival_trial in TRIALS:
        if trial is leak and not MEMORY.exists():
            print(f"  {trouble}: left out, as there is no cgroup v1 controller at {MEMORY}", flush=True)
            continue
        figures = list(zip(*(trial() for _ in range(rounds))))
        if rival_trial not in rival_figures:
            rival_figures[rival_trial] = rival_trial()
        for (name, target), own, rival in zip(measures, figures, rival_figures[rival_trial]):
            rows.append({"trouble": trouble, "measure": name, "target": target,
                         "vipd": median(own), "vipd_worst": max(own), "keepalived": rival})
        print(f"  {trouble}: {figures}", flush=True)
    return rows
