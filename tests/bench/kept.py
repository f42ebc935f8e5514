"""Counts the instructions that a request costs with a stateless VIP, watched or not, and on a kept connection.

It runs in a guest (guest.py)."""

import contextlib
import json
import os
import socket
import subprocess
import sys
import time
from statistics import median

import guest
import services
from connections import run_traffic, wait_until_connected
from programs import clusters

import kernel  # isort: skip  # `programs` has put tests/e2e on the path.

N_REQUESTS = 500
SETTLE_S = 3  # The nodes load their programs and learn of a connection within this time.
PROBE_PORT = 8404
PROBE_TIMEOUT_S = 0.5  # A client repeats its SYN only after this time.
EXCLUSIVE, STATELESS, KEPT, DIRECT = "Exclusive VIP", "Stateless VIP", "Kept connection", "Service in mode `direct`"
WATCHED, LAST_RELEASE = "Watched stateless VIP", "The same VIP in the last release"

EXCLUSIVE_BEFORE = "Exclusive VIP in the last release"
CONNECT, CONNECT_BEFORE = "Exclusive VIP, new connection", "The same connection in the last release"


def count_new_connection(cluster, vip, rounds):
    """Returns the instructions of all hosts for one connection. It takes the mean, because the server may close its end during
    this connection or during the next one."""
    counts = []
    for _ in range(rounds):
        with run_traffic(cluster.client, "cost", vip.split("/")[0], services.PORT, "connect", N_REQUESTS) as client:
            counts.append(json.loads(client.stdout.readline())["mean_ns"])
    return median(counts)


def count_instructions(cluster, vip, rounds, move=lambda: None):
    """Returns the instructions of all hosts for one request, or None if the connections do not survive `move`."""
    with contextlib.ExitStack() as stack:
        time.sleep(SETTLE_S)
        arguments = ("cost", vip.split("/")[0], services.PORT, "later", N_REQUESTS)
        clients = [stack.enter_context(run_traffic(cluster.client, *arguments)) for _ in range(rounds)]
        for client in clients:
            wait_until_connected(client)
        time.sleep(SETTLE_S)
        move()
        counts = []
        for client in clients:
            print(file=client.stdin, flush=True)
            report = client.stdout.readline()
            if not report:
                return None
            counts.append(json.loads(report)["p10_ns"])
    return median(counts)


def is_watched(cluster, node, vip):
    """Returns whether the node holds back the first refusal of a port that has served a client."""

    def connect():
        socket.create_connection((vip.split("/")[0], PROBE_PORT), PROBE_TIMEOUT_S).close()

    with kernel.inside(node.netns, lambda: socket.create_server(("", PROBE_PORT))):
        kernel.inside(cluster.client, connect)
    try:
        kernel.inside(cluster.client, connect)
    except ConnectionRefusedError:
        return False
    except TimeoutError:
        return True
    raise AssertionError("a closed port has accepted a client")


@contextlib.contextmanager
def open_cluster():
    """Yields a cluster, and an exclusive VIP on node a. The server always runs on that node."""
    with clusters.Cluster(3, profile="default") as cluster, run_traffic(cluster["a"].netns, "serve", services.PORT):
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--name", "web")
        cluster.move(vip, cluster["a"])
        yield cluster, vip


def require_rare_check(cluster, vip):
    """The check passes on all nodes, and does not run again while instructions are counted."""
    a = cluster["a"]
    a.vipctl("check", "add", "rare", "--file", "/dev/null", "--every", "1h", "--rise", "1")
    a.vipctl("vip", "set", "web", "--require", "rare")
    clusters.wait_until(lambda: list(a.rows("check", "list")[0]["nodes"].values()) == ["passes"] * 3, "all nodes pass the check")
    cluster.move(vip, a)  # Another node may have passed first.


def count_in_this_version(rounds):
    """Node b forwards to the server for the kept connection and for the service."""
    with open_cluster() as (cluster, vip):
        a, b, _ = cluster
        counts = {EXCLUSIVE: count_instructions(cluster, vip, rounds), CONNECT: count_new_connection(cluster, vip, rounds)}

        a.vipctl("vip", "set", "web", "--stateless", "yes", "--wait")
        counts[STATELESS] = count_instructions(cluster, vip, rounds)
        assert not is_watched(cluster, a, vip), "a VIP without a check is watched"

        require_rare_check(cluster, vip)
        counts[WATCHED] = count_instructions(cluster, vip, rounds)
        assert is_watched(cluster, a, vip), "the VIP with a check is not watched"
        a.vipctl("vip", "set", "web", "--require", "none", "--wait")

        def move_to_b():
            cluster.move(vip, b)
            time.sleep(SETTLE_S)

        counts[KEPT] = count_instructions(cluster, vip, rounds, move_to_b)

        a.vipctl("vip", "set", "web", "--stateless", "no", "--wait")
        a.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", str(services.PORT), "--to", a.ip4, "--mode", "direct",
                 "--wait")
        counts[DIRECT] = count_instructions(cluster, vip, rounds)
    return counts


def count_in_last_release(rounds):
    with open_cluster() as (cluster, vip):
        counts = {EXCLUSIVE_BEFORE: count_instructions(cluster, vip, rounds), CONNECT_BEFORE: count_new_connection(cluster, vip, rounds)}
        cluster["a"].vipctl("vip", "set", "web", "--stateless", "yes", "--wait")
        require_rare_check(cluster, vip)
        return counts | {LAST_RELEASE: count_instructions(cluster, vip, rounds)}


def measure_inside_guest(rounds):
    """The last release needs a process of its own, because the harness reads VIPD_BIN only once."""
    counts = count_in_this_version(rounds)
    os.symlink(clusters.BIN / "tests", f"{guest.EARLIER_BUILD}/tests")
    command = [sys.executable, __file__, str(rounds), "--last-release"]
    counts |= json.loads(subprocess.check_output(command, env=os.environ | {"VIPD_BIN": guest.EARLIER_BUILD}))
    ways = (EXCLUSIVE, EXCLUSIVE_BEFORE, CONNECT, CONNECT_BEFORE, STATELESS, WATCHED, LAST_RELEASE, KEPT, DIRECT)
    return [{"way": way, "instructions": counts[way]} for way in ways]


def measure(earlier, rounds):
    lacking = guest.describe_missing_programs()
    if lacking:
        raise SystemExit(lacking)
    return json.loads(guest.run_script_in_guest(f"kept.py {rounds}", earlier).strip().splitlines()[-1])


if __name__ == "__main__":
    measure_here = count_in_last_release if "--last-release" in sys.argv else measure_inside_guest
    json.dump(measure_here(int(sys.argv[1])), sys.stdout)
