"""Measures how a VIP is affected by host problems that should cause little or no outage: slow disks,
restarts, memory pressure and pauses.

Each trial uses a new cluster with one VIP, which a client pings once per millisecond. A trial's
function returns a list of figures, in the order in which its row in TRIALS names them."""

import contextlib
import functools
import os
import pathlib
import signal
import sys
import time
from statistics import median

import outage
from programs import clusters, side_by_side

import disks  # This module is in tests/e2e, which importing `programs` has added to the path.

DEADLINE_S = 60
LEASE_MS = 120  # lease duration of the timing profile `fast`
LANES = 4  # number of trials that run at the same time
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


def wait_seconds(seconds):
    """Waits for a fixed time that is part of the trial."""
    until = time.monotonic() + seconds
    clusters.wait_until(lambda: time.monotonic() > until, "the time has passed", timeout=seconds + clusters.PATIENCE_S)


class Client:
    """Measures outages of a VIP as a pinging client sees them. The measurement starts as soon as only the
    owner answers."""

    def __init__(self, witness, vip, owner):
        self.witness, self.vip, self.owner = witness, vip, owner
        self.wait_until_only_this_node_answers(owner)
        self.since = time.monotonic_ns()

    def wait_until_only_this_node_answers(self, node):
        clusters.wait_until(lambda: outage.alone(self.witness, self.vip, node), f"{node.name} alone answers", every=0.05)

    def wait_until_another_node_answers(self):
        clusters.wait_until(lambda: outage.taken_over(self.witness, self.vip, self.owner, self.since), "another node answers",
                            every=0.05)  # fmt: skip
        wait_seconds(0.3)

    def gap_ms(self):
        return self.witness.of(self.vip).ping_outage_ms(since=self.since - 50 * 1000000)

    def lost_pings(self):
        return self.witness.of(self.vip).lost_pings(self.since)

    def count_moves(self):
        """Returns how often the node that answers has changed."""
        names = [self.owner.name] + [name for heard, _, name in self.witness.of(self.vip).pings if heard > self.since]
        return sum(before != after for before, after in zip(names, names[1:]))


@contextlib.contextmanager
def observe_vip(cluster, vip, owner):
    with cluster.witness(vip, ping_ms=outage.PROBE_MS) as witness:
        yield Client(witness, vip, owner)
    cluster.witnesses.remove(witness)


def place_vip(cluster, owner):
    vip = cluster.vip4(0)
    cluster.add_vip(vip, "--name", "web")
    cluster.move(vip, owner)
    cluster.any().vipctl("vip", "set", "web", "--unpin")
    return vip


def pick_follower(cluster):
    leader = cluster.leader()
    return next(node for node in cluster if node is not leader)


@contextlib.contextmanager
def observe_vipd_vip(cluster, owner):
    """Places a VIP on `owner`, and yields a Client that pings it. Afterwards it asserts that two nodes
    never answered at once."""
    with observe_vip(cluster, place_vip(cluster, owner), owner) as client:
        yield client
        client.witness.assert_single()


@contextlib.contextmanager
def observe_keepalived_vip():
    """Starts keepalived, and yields the client and the first keepalived instance, which has the address."""
    with contextlib.closing(outage.Keepalived(None)) as system:
        with observe_vip(system.cluster, system.vip, system.ready(None)) as client:
            yield client, system.all[0]


# These trials measure failover, drains and configuration changes while the nodes' disks are slow.


def measure_failover_with_slow_disks(sync_ms, leads):
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = cluster.leader() if leads else pick_follower(cluster)
        with observe_vipd_vip(cluster, owner) as client:
            for disk in all_disks.values():
                disk.set(sync_ms=sync_ms)
            owner.carry(False)
            client.wait_until_another_node_answers()
            return [client.gap_ms()]


def measure_drain_with_slow_disks(sync_ms):
    """Drains the owner while all other nodes have a slow disk, and returns the number of lost pings."""
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = pick_follower(cluster)
        with observe_vipd_vip(cluster, owner) as client:
            for node in cluster:
                all_disks[node].set(sync_ms=0 if node is owner else sync_ms)
            owner.vipctl("drain", owner.name)
            client.wait_until_another_node_answers()
            return [client.lost_pings()]


def measure_config_changes_with_slow_disks():
    with clusters.Cluster(3, profile="fast") as cluster:
        all_disks = disks.start_with_disks(cluster)
        owner = pick_follower(cluster)
        with observe_vipd_vip(cluster, owner) as client:
            for disk in all_disks.values():
                disk.set(sync_ms=CHANGE_SYNC_MS)
            owner.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.250")
            owner.vipctl("node", "add", "d", "10.77.0.4:7400")
            wait_seconds(2)
            return [client.count_moves(), client.lost_pings()]


# These trials restart the daemon on the VIP's owner.


def measure_owner_daemon_restarts():
    with clusters.Cluster(3, profile="fast") as cluster:
        owner = pick_follower(cluster.start().wait_formed())
        with observe_vipd_vip(cluster, owner) as client:
            owner.signal(signal.SIGUSR2)
            owner.process.wait(DEADLINE_S)
            owner.start()
            cluster.wait_formed()
            wait_seconds(0.3)
            return [client.count_moves(), client.lost_pings()]


def measure_keepalived_restarts():
    with observe_keepalived_vip() as (client, first):
        first.terminate()
        first.start()
        client.wait_until_only_this_node_answers(first.node)
        return [client.count_moves(), client.lost_pings()]


# These trials put the daemon under memory pressure.


@contextlib.contextmanager
def create_low_memory_cgroup(name):
    """Creates a cgroup that imitates a host with little memory and no swap, and yields its cgroup.procs file."""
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


def copy_daemon_within_cgroup(procs, folder):
    """Copies vipd and its libraries with a process that runs in the cgroup, and returns the path of the
    copied vipd. The page cache of the copies is then charged to that cgroup, so its memory pressure
    can evict them."""
    libraries = [line.split()[2] for line in clusters.run("ldd", clusters.VIPD).stdout.splitlines() if "=> /" in line]
    folder.mkdir()
    clusters.run("sh", "-c", f'echo 0 >{procs} && exec cp -L "$@"', "sh", clusters.VIPD, *libraries, folder)
    os.sync()
    return folder / "vipd"


def run_memory_leaks_until_killed(procs):
    ended = clusters.run(sys.executable, "-c", LEAK, procs, check=False)
    assert ended.returncode == -signal.SIGKILL, f"the kernel did not kill the leak: {ended}"
    wait_seconds(1)


def measure_memory_pressure():
    with clusters.Cluster(3, profile="fast") as cluster, create_low_memory_cgroup(cluster.prefix) as procs:
        owner = cluster["a"]
        vipd = copy_daemon_within_cgroup(procs, cluster.folder / "programs")
        owner.start(before=("env", f"LD_LIBRARY_PATH={vipd.parent}"), vipd=vipd)
        procs.write_text(str(owner.pid))
        cluster.start().wait_formed()
        with observe_vipd_vip(cluster, owner) as client:
            run_memory_leaks_until_killed(procs)
            return [client.count_moves(), client.lost_pings()]


def measure_keepalived_memory_pressure():
    with observe_keepalived_vip() as (client, first), create_low_memory_cgroup(first.node.netns) as procs:
        for pid in clusters.run("pgrep", "-g", first.process.pid).stdout.split():
            procs.write_text(pid)
        run_memory_leaks_until_killed(procs)
        return [client.count_moves(), client.lost_pings()]


# These trials pause the daemon on the VIP's owner.


def pause_and_resume(stop, resume):
    stop()
    wait_seconds(PAUSE_S)
    resume()
    wait_seconds(1)


def measure_owner_daemon_pauses():
    """Pauses the owner's daemon twice. The first pause makes the node ask for a longer lease, and is not counted."""
    with clusters.Cluster(3, profile="auto") as cluster:
        owner = pick_follower(cluster.start().wait_formed())
        wait_seconds(2)
        pause_and_resume(owner.stop, owner.cont)
        with observe_vipd_vip(cluster.wait_formed(), owner) as client:
            pause_and_resume(owner.stop, owner.cont)
            return [client.count_moves(), client.lost_pings()]


def measure_keepalived_pauses():
    with observe_keepalived_vip() as (client, first):
        pause_and_resume(first.stop, first.cont)
        return [client.count_moves(), client.lost_pings()]


NO_DISRUPTION = [("moves", 0), ("lost pings", 0)]

# Each row has the trial's name, a list of (measure, target), the function for vipd, and the function for keepalived or None.
TRIALS = [
    ("Power loss, disk syncs take 200 ms", [("outage (ms)", LEASE_MS + 200)],
     lambda: measure_failover_with_slow_disks(200, leads=False), None),
    ("Power loss of the leader, disk syncs take 200 ms", [("outage (ms)", LEASE_MS + 5 * 200)],
     lambda: measure_failover_with_slow_disks(200, leads=True), None),
    ("Drain, disk syncs take 400 ms", [("lost pings", 3)], lambda: measure_drain_with_slow_disks(400), None),
    ("Adding a service and a node, disk syncs take 200 ms", NO_DISRUPTION, measure_config_changes_with_slow_disks, None),
    ("Restart of the daemon", NO_DISRUPTION, measure_owner_daemon_restarts, measure_keepalived_restarts),
    ("Memory exhausted", NO_DISRUPTION, measure_memory_pressure, measure_keepalived_memory_pressure),
    ("Second pause of 1.5 s", NO_DISRUPTION, measure_owner_daemon_pauses, measure_keepalived_pauses),
]


def run_trials(trials, rounds):
    """Returns for each trial the values of each of its figures."""
    return [list(zip(*(trial() for _ in range(rounds)))) for trial in trials]


def measure(rounds):
    possible = [row for row in TRIALS if MEMORY.exists() or measure_memory_pressure not in row]
    if possible != TRIALS:
        print(f"  memory pressure is left out, as there is no cgroup v1 controller at {MEMORY}", flush=True)
    trials = [trial for row in possible for trial in row[2:] if trial]
    lanes = [trials[n::LANES] for n in range(LANES)]
    figures = dict(zip(sum(lanes, []), side_by_side([functools.partial(run_trials, lane, rounds) for lane in lanes])))
    rows = []
    for trouble, measures, trial, rival_trial in possible:
        for n, (name, target) in enumerate(measures):
            own = figures[trial][n]
            rows.append({"trouble": trouble, "measure": name, "target": target, "vipd": median(own), "vipd_worst": max(own),
                         "keepalived": median(figures[rival_trial][n]) if rival_trial else None})
    return rows
