#!/usr/bin/python3
"""False alarms: moves that nobody needed, because a node that lives was taken for dead.

Three clusters, one for each timing, live through the same trouble at the same time, with VIPs on all of their nodes. Nobody
dies, so every fence and every move in the history is one too many; but for the control, in which a node of each cluster is
stopped: there they must be counted. Troubles of the network trouble only their own clusters, and are measured beside each other.

A cluster of its own has all that a node does besides: every kind of health check, hooks, diffs and exports, on processors that others
keep busy. Run as a program, this measures that alone: `tests/bench/alarms.py SECONDS`, ten minutes for a result that says something."""

import contextlib
import json
import math
import os
import re
import subprocess
import sys
import time

import stops
from programs import CALM_S, clusters, side_by_side, witnesses

PROFILES = ["auto", "fast", "default"]
CONTROL = "a node stopped"
BESIDE = ["10 %", "containers"]
ALONE = ["busy", CONTROL]
# What containers do to a host, without end: links come and go, and namespaces with them. Whoever changes a host's network keeps
# others from it meanwhile.
CONTAINERS = """while :; do
    ip link add c0 type veth peer name c1; ip link set c0 up; ip link set c1 up
    unshare -n sh -c 'for i in 1 2 3 4 5 6 7 8; do ip link add type veth; done'
    ip link del c0
done"""
AT_WORK = "all at work"
BUSY_EACH = 4  # processes that only compute, for each processor
# name, options; each every 200 ms, or as often as it may be
CHECKS = [("http", "--http", "http://127.0.0.1:8080/"), ("tcp", "--tcp", "127.0.0.1:8080"), ("process", "--process", "python3"),
          ("file", "--file", "/"), ("ping", "--ping", "127.0.0.1"), ("exec", "--exec", "well", "--every", "1s")]  # fmt: skip
# Takes requests and connections, silently.
SERVER = """import http.server as h
class H(h.SimpleHTTPRequestHandler):
    def do_GET(self): self.send_response(200); self.end_headers()
    def log_message(self, *words): pass
h.ThreadingHTTPServer(("127.0.0.1", 8080), H).serve_forever()"""
VIPS = 12
HALF_INTERVAL_MS = 50  # of the timing `default`
LOGGED_MS = 25  # how long its loop worked without a pause: each longer time
DAY_S = 24 * 3600
CONTROL_S = 8  # longer than any promise and election


@contextlib.contextmanager
def beside(*command):
    """A program that goes on until the end of the trouble."""
    others = witnesses.spawn(command, stdout=subprocess.DEVNULL)
    try:
        yield
        if others.poll() is not None:
            raise SystemExit(f"{command[0]} did not run through: tests/install installs what is needed")
    finally:
        others.terminate()
        others.wait()


def busy():
    """stress-ng, with two processes that only compute for each processor."""
    return beside("stress-ng", "--quiet", "--cpu", str(2 * os.cpu_count()))


@contextlib.contextmanager
def stopped(all_of_them):
    """The control: a node of each cluster that does lose its VIPs, and has to be counted."""
    victims = []
    for cluster in all_of_them:
        holder = max(cluster.any().vipctl("node", "list"), key=lambda row: (row["vips"] > 0, not row["leader"]))
        victims.append(cluster[holder["name"]])
        victims[-1].stop()
    try:
        yield
    finally:
        for victim in victims:
            victim.cont()


@contextlib.contextmanager
def losing(all_of_them, percent):
    for cluster in all_of_them:
        cluster.lose(percent)
    try:
        yield
    finally:
        for cluster in all_of_them:
            cluster.heal()


def trouble_of(name, all_of_them):
    if name == CONTROL:
        return stopped(all_of_them)
    if name == "containers":
        hosts = contextlib.ExitStack()
        for cluster in all_of_them:
            hosts.enter_context(beside("ip", "netns", "exec", cluster.any().netns, "sh", "-c", CONTAINERS))
        return hosts
    return busy() if name == "busy" else losing(all_of_them, int(name.split()[0]))


def counted(cluster):
    """{kind: number of such entries in the history}"""
    counts = {}
    for row in cluster.any().vipctl("history", "--limit", "0"):
        counts[row["kind"]] = counts.get(row["kind"], 0) + 1
    return counts


def settle(cluster):
    cluster.leader()
    cluster.wait_formed()
    clusters.wait_until(lambda: cluster.any().vipctl("status")["vips"]["held"] == VIPS, "all held")


def live_through(troubles, minutes, profiles=PROFILES):
    """One after the other, by clusters of their own."""
    rows = []
    with contextlib.ExitStack() as stack:
        all_of_them = [stack.enter_context(clusters.Cluster(3, profile=profile)) for profile in profiles]
        for cluster in all_of_them:
            cluster.start().wait_formed()
            is_stateless = "yes" if cluster.profile == "auto" else "no"  # Only stateless VIPs get the shortest lease.
            cluster.any().vipctl("vip", "add", *[cluster.vip4(i) for i in range(VIPS)], "--stateless", is_stateless, "--wait")
        if "auto" in profiles:
            time.sleep(CALM_S)  # The trouble must meet the shortest lease.
        for trouble in troubles:
            for cluster in all_of_them:
                settle(cluster)
            before = [counted(cluster) for cluster in all_of_them]
            long_s = CONTROL_S if trouble == CONTROL else minutes * 60
            with trouble_of(trouble, all_of_them), stops.watched() as stopped_for:
                time.sleep(long_s)  # the length of the measurement
            for profile, cluster, first in zip(profiles, all_of_them, before):
                settle(cluster)
                now = counted(cluster)
                more = {kind: n - first.get(kind, 0) for kind, n in now.items()}
                rows.append({"trouble": trouble, "profile": profile, "minutes": long_s / 60,
                             "moves": more.get("move", 0), "fences": more.get("fence", 0),
                             "machine_stopped_ms": round(stopped_for.longest_ms(), 1)})  # fmt: skip
                if rows[-1]["moves"] and trouble != CONTROL:
                    print(f"a needless move: {rows[-1]}\n{stopped_for.text()}\n{cluster.tails()}", flush=True)
    return rows


def metric(node, name):
    """The sum of its samples of that name."""
    lines = node.vipctl_raw("metrics").stdout.splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith((f"vipd_{name} ", f"vipd_{name}{{")))


def longest_ms(node, histogram, most=math.inf):
    """The bounds between which the longest time of the histogram was, of those of at most `most`."""
    found = (0.0, 0.0)
    before, bound = 0.0, 0.0
    for line in node.vipctl_raw("metrics").stdout.splitlines():
        if line.startswith(f"vipd_{histogram}_seconds_bucket"):
            lower, bound, count = bound, float(line.split('le="')[1].split('"')[0]) * 1000, float(line.split()[-1])
            found = (lower, bound) if count > before and bound <= most else found
            before = count
    return found


def seconds_of(clock):
    """Since 1970, of a time of day in the last 24 hours."""
    hours, minutes, seconds = (float(part) for part in clock.split(":"))
    now = time.time()
    today = time.localtime(now)
    return now - (today.tm_hour * 3600 + today.tm_min * 60 + today.tm_sec + now % 1 - hours * 3600 - minutes * 60 - seconds) % DAY_S


def worked_ms(node, stopped):
    """How long its event loop worked at most without a pause. What it logs has the machine's stops in it."""
    longest = 1000 * metric(node, "loop_work_longest_seconds")
    turns = [(seconds_of(at), float(ms)) for at, ms in re.findall(r"^([\d:.]+) .*worked_ms=(\d+)", node.log_text(), re.MULTILINE)]
    own = [ms - stopped.within_ms(end - ms / 1000, end) for end, ms in turns]
    return max(own + [longest if longest <= LOGGED_MS else longest_ms(node, "loop_work", LOGGED_MS)[1]])


def scripts(cluster):
    folder = cluster.folder / "programs.d"
    folder.mkdir(mode=0o755)
    (folder / "well").write_text("#!/bin/sh\nexit 0\n")
    (folder / "well").chmod(0o755)
    for node in cluster:
        node.extra["checks-dir"] = node.extra["hooks-dir"] = folder
        node.extra["log"] = "info"  # for worked_ms()


@contextlib.contextmanager
def all_at_work(cluster):
    """What people run beside VIPs, on each node and without a pause."""
    document = cluster.folder / "cluster.yaml"
    document.write_text(cluster.any().vipctl_raw("export").stdout)
    with contextlib.ExitStack() as stack:
        stack.enter_context(beside("stress-ng", "--quiet", "--cpu", str(BUSY_EACH * os.cpu_count())))
        for node in cluster:
            vipctl = f"{clusters.VIPCTL} -s {node.control}"
            work = f"while :; do {vipctl} diff -f {document}; {vipctl} export; {vipctl} vip move hooked --to {node.name} --wait; done"
            stack.enter_context(beside("sh", "-c", f"exec >/dev/null 2>&1; {work}"))  # no subshell: it would outlive its end
        yield


def needless(cluster):
    """Moves of VIPs that nobody asked for, fences, lost leases."""
    rows = cluster.any().vipctl("history", "--limit", "0")
    moves = sum(row["kind"] == "move" and row["subject"] != "hooked" for row in rows)
    return moves, sum(row["kind"] == "fence" for row in rows), sum(metric(node, "leases_lost_total") for node in cluster)


def at_work(minutes, profile="default"):
    with clusters.Cluster(3, profile=profile) as cluster, contextlib.ExitStack() as servers:
        scripts(cluster)
        cluster.start().wait_formed()
        for node in cluster:
            servers.enter_context(beside("ip", "netns", "exec", node.netns, "/usr/bin/python3", "-c", SERVER))
        node = cluster.any()
        node.vipctl("vip", "add", *[cluster.vip4(i) for i in range(VIPS)], "--wait")
        node.vipctl("vip", "add", cluster.vip4(VIPS), "--name", "hooked", "--hook", "before-take=well,after-release=well", "--wait")
        for name, *options in CHECKS:
            every = [] if "--every" in options else ["--every", "200ms", "--time", "200ms"]
            node.vipctl("check", "add", name, *options, *every)
        first = needless(cluster)
        with all_at_work(cluster), stops.watched() as stopped:
            time.sleep(minutes * 60)  # the length of the measurement
        moves, fences, leases = (now - before for now, before in zip(needless(cluster), first))
        late_over, late = max(longest_ms(node, "loop_delay") for node in cluster)
        return [{"trouble": AT_WORK, "profile": profile, "minutes": minutes, "moves": moves, "fences": fences, "leases": leases,
                 "late_ms": late, "late_over_ms": late_over, "worked_ms": round(max(worked_ms(node, stopped) for node in cluster), 1),
                 "machine_stopped_ms": round(stopped.longest_ms(), 1)}]  # fmt: skip


def measure(minutes):
    return side_by_side([lambda name=name: live_through([name], minutes) for name in BESIDE]) + live_through(ALONE, minutes)


if __name__ == "__main__":
    row, = at_work(float(sys.argv[1]) / 60)
    print(json.dumps(row))
    if row["worked_ms"] > HALF_INTERVAL_MS:
        raise SystemExit(f"the event loop worked for more than {HALF_INTERVAL_MS} ms without a pause")
