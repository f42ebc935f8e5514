"""Counts the instructions that a request costs with a stateless VIP, and on a kept connection. It runs in a guest (guest.py)."""

import contextlib
import json
import sys
import time
from statistics import median

import guest
import services
from connections import run_traffic, wait_until_connected
from programs import clusters

N_REQUESTS = 500
SETTLE_S = 3  # The nodes load their programs and learn of a connection within this time.
EXCLUSIVE, STATELESS, KEPT, DIRECT = "Exclusive VIP", "Stateless VIP", "Kept connection", "Service in mode `direct`"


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


def measure_inside_guest(rounds):
    """The server always runs on node a. Node b forwards to it for the kept connection and for the service."""
    with clusters.Cluster(3, profile="default") as cluster, run_traffic(cluster["a"].netns, "serve", services.PORT):
        a, b, _ = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--name", "web")
        cluster.move(vip, a)
        counts = {EXCLUSIVE: count_instructions(cluster, vip, rounds)}

        a.vipctl("vip", "set", "web", "--stateless", "yes", "--wait")
        counts[STATELESS] = count_instructions(cluster, vip, rounds)

        def move_to_b():
            cluster.move(vip, b)
            time.sleep(SETTLE_S)

        counts[KEPT] = count_instructions(cluster, vip, rounds, move_to_b)

        a.vipctl("vip", "set", "web", "--stateless", "no", "--wait")
        a.vipctl("service", "add", "web", "--vip", "web", "--port", str(services.PORT), "--to", a.ip4, "--mode", "direct", "--wait")
        counts[DIRECT] = count_instructions(cluster, vip, rounds)
    return [{"way": way, "instructions": count} for way, count in counts.items()]


def measure(rounds):
    lacking = guest.describe_missing_programs()
    if lacking:
        raise SystemExit(lacking)
    return json.loads(guest.run_script_in_guest(f"kept.py {rounds}").strip().splitlines()[-1])


if __name__ == "__main__":
    json.dump(measure_inside_guest(int(sys.argv[1])), sys.stdout)
