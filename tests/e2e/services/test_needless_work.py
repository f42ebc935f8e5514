"""Tests that equal checks run once."""

import socket
import time

import kernel
from cluster import CALM, Cluster
from stories import DaemonStage
from waits import eventually

VIP = "10.77.1.1"
N_SERVICES = 12
EVERY_S = 0.2


def test_equal_checks_of_a_backend_run_once_and_reach_every_service():
    with Cluster(1, CALM) as cluster:
        (node,) = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--name", "web")
        names = [f"s{number}" for number in range(N_SERVICES)]

        def list_states():
            return {node.vipctl("service", "show", name)["backends"][0]["state"] for name in names}

        def count_runs_in_an_interval():
            start = time.monotonic()
            for _ in range(10):
                server.accept()[0].close()
            return 10 * EVERY_S / (time.monotonic() - start)

        with kernel.inside(node.netns, lambda: socket.create_server((node.ip4, 8080), backlog=socket.SOMAXCONN)) as server:
            server.settimeout(30)
            for port, name in enumerate(names, 1000):
                node.vipctl("service", "add", name, "--allow", "all", "--vip", "web", "--port", port, "--to", f"{node.ip4}:8080",
                            "--every", f"{EVERY_S * 1000:.0f}ms")  # fmt: skip
            eventually(list_states, {"up"})
            eventually(count_runs_in_an_interval, lambda n_runs: n_runs < 2, every=0.01)
            DaemonStage(cluster).play("stall a 1")  # After it, all checks are due in the same turn.
            eventually(count_runs_in_an_interval, lambda n_runs: n_runs < 2, every=0.01)
        eventually(list_states, {"down"})
