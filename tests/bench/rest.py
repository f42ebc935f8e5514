"""What a cluster costs while nothing happens: processor, memory, what goes over its network, what goes to the disk.

The nodes speak over a network of their own (eth1), so that what they say to each other and what they announce to the
clients (eth0) are counted apart. The VIPs are spread over all nodes. The figures are of the node that costs the most.
Leading and owning a VIP both cost time, so a single VIP is always added on the leader.

A virtual machine on a busy host takes up to ten times as long for the same work, for half a minute at a time, and nothing in
it tells: so each node's share of the processor is that of its least look, and the median stands beside it."""

import contextlib
import itertools
import pathlib
import resource
import statistics
import time

from programs import CALM_S, clusters, sleep_until
from scale import BATCH_S

SETTLE_S = 180
QUIET_S = 3
QUIET_MAX_S = 45
REFRESH_S = 2 / 30  # frames a second for one VIP: two each 60 s, with room
FOLLOW_UPS_PER_S = 5  # Refreshes and other frames can leave so few of a port's 12 frames a second to the follow-ups of a burst.
REFRESH_PERIOD_S = 60  # The refreshes of many VIPs are not spread evenly, so only a whole period shows their cost.
LOOK_S = 2
# An idle daemon tests its disk at most once in ten seconds: one page, and those of inodes. A log entry takes many times as much.
TEST_WRITE_BYTES = 4 * resource.getpagesize()


def cpu_s(pid):
    """Of all its threads, to the nanosecond: a look is too short for the ticks of /proc/PID/stat."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def sample(node):
    pid = node.pid
    status = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines())
    io = dict(line.split(": ") for line in pathlib.Path(f"/proc/{pid}/io").read_text().splitlines())
    net = {}
    for line in node.exec("cat", "/proc/net/dev").stdout.splitlines()[2:]:
        dev, _, counters = line.partition(":")
        fields = [int(field) for field in counters.split()]
        net[dev.strip()] = {"bytes": fields[8], "packets": fields[9]}  # sent
    return {
        "at": time.monotonic(),
        "cpu_s": cpu_s(pid),
        "wakeups": wakeups(pid),
        "memory_mb": int(status["VmRSS"].split()[0]) / 1024,
        "own_mb": int(status["RssAnon"].split()[0]) / 1024,
        "disk_bytes": int(io["write_bytes"]),
        "packets": net["eth1"]["packets"],
        "bytes": net["eth1"]["bytes"],
        "announced": net["eth0"]["packets"],
    }


def spent(before, after):
    seconds = after["at"] - before["at"]
    return {
        "cpu_percent": (after["cpu_s"] - before["cpu_s"]) / seconds * 100,
        "wakeups_s": (after["wakeups"] - before["wakeups"]) / seconds,
        "memory_mb": after["memory_mb"],
        "own_mb": after["own_mb"],
        "packets_s": (after["packets"] - before["packets"]) / seconds,
        "kbytes_s": (after["bytes"] - before["bytes"]) / seconds / 1000,
        "announced_s": (after["announced"] - before["announced"]) / seconds,
        "disk_bytes": after["disk_bytes"] - before["disk_bytes"],
    }


def most(before, after):
    """Each figure of the node that has the highest."""
    each = [spent(*node) for node in zip(before, after)]
    return {key: max(one[key] for one in each) for key in each[0]}


def held(cluster):
    return cluster.any().vipctl("status")["vips"]["held"]


def quiet(cluster, vips):
    """Everything is held, nobody has anything to write, and the first announcements are over."""
    if held(cluster) != vips:
        return False
    before = [sample(node) for node in cluster]
    time.sleep(QUIET_S)  # the length of a look
    looks = [spent(one, sample(node)) for one, node in zip(before, cluster)]
    return all(look["disk_bytes"] <= TEST_WRITE_BYTES and look["announced_s"] < REFRESH_S * vips + 5 for look in looks)


def wakeups(pid):
    return sum(
        int(line.split()[1])
        for path in pathlib.Path(f"/proc/{pid}/task").glob("*/status")
        for line in path.read_text().splitlines()
        if line.startswith("voluntary_ctxt_switches")
    )


def measure(nodes, vips, seconds, quiet_s=QUIET_MAX_S, timing="default", awaits_follow_ups=False):
    look_s = min(seconds, LOOK_S)
    with clusters.Cluster(nodes, separate=True, profile=timing) as cluster:
        cluster.start().wait_formed(timeout=SETTLE_S)
        started = time.monotonic()
        if vips:
            preference = ["--prefer", cluster.leader().name] if vips == 1 else []
            cluster.any().vipctl("vip", "add", *[cluster.vip4(i) for i in range(vips)], *preference, "--no-probe",
                                 "--timeout", f"{BATCH_S - 20}s", timeout=BATCH_S)
        clusters.wait_until(lambda: held(cluster) == vips, "all held", timeout=SETTLE_S)
        if awaits_follow_ups:
            time.sleep(vips / nodes / FOLLOW_UPS_PER_S)  # Nothing shows their end, and their rate resembles that of the refreshes.
            seconds = look_s = REFRESH_PERIOD_S
        assert vips != 1 or cluster.wait_held(cluster.vip4(0)) == [cluster.leader()]
        with contextlib.suppress(clusters.Timeout):  # on a machine as busy as that something always happens: the figures tell
            clusters.wait_until(lambda: quiet(cluster, vips), "quiet", timeout=max(quiet_s, clusters.PATIENCE_S))
        if timing == "auto":
            sleep_until(started + CALM_S)
        samples = [[sample(node) for node in cluster]]
        for _ in range(max(1, round(seconds / look_s))):
            time.sleep(look_s)
            samples.append([sample(node) for node in cluster])
    looks = [[spent(*node)["cpu_percent"] for node in zip(before, after)] for before, after in itertools.pairwise(samples)]
    cpu = list(zip(*looks))  # of each node: where there are many, one of them is disturbed in every look
    case = {"timing": timing, "nodes": nodes, "vips": vips, "seconds": seconds}
    medians = [statistics.median(of_node) for of_node in cpu]
    return case | most(samples[0], samples[-1]) | {
        "cpu_percent": max(map(min, cpu)), "cpu_median_percent": max(medians), "cpu_total_percent": sum(medians)}  # fmt: skip
