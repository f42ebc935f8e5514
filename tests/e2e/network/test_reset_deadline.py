"""Tests that a planned move resets the VIP's TCP connections in time, even while a worker thread is busy
creating the eBPF maps of services."""

import subprocess
import sys

import pytest

import witness as witnesses
from cluster import CALM, HARNESS, TOP, Cluster, wait_until
from idle_connections import SERVER, SOON, Client
from reported import list_findings


def test_connections_are_reset_while_service_maps_are_being_created():
    library = witnesses.compiled(TOP / "build" / "e2e", HARNESS / "held_maps.c", ["-shared", "-fPIC"])
    with Cluster(3, profile=CALM) as cluster:
        old = cluster["a"]
        hold = old.folder / "hold"
        old.start(before=("env", f"LD_PRELOAD={library}", f"HELD_MAPS={hold}"))
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--prefer", "a=100")
        if list_findings(old, "reset-unsupported", "doctor"):
            pytest.skip("this kernel has no CONFIG_INET_DIAG_DESTROY")
        cluster.add_vip(cluster.vip4(1), "--name", "web", "--prefer", "c=100")
        command = ["ip", "netns", "exec", old.netns, sys.executable, "-c", SERVER, old.name]
        with witnesses.spawn(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as server:
            try:
                assert server.stdout.readline() == b"ready\n"
                client = Client(cluster, cluster.vip4(0))
                hold.touch()
                cluster["b"].vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "81", "--to", "10.77.0.250")
                wait_until(lambda: hold.stat().st_size > 0, "the worker for tables is busy")

                cluster["b"].vipctl("vip", "move", "db", "--to", "b")
                assert client.wait_reset(SOON) is not None
                client.close()
            finally:
                hold.unlink(missing_ok=True)
                server.kill()
