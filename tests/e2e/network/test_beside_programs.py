"""Tests that third-party eBPF programs on a node's interfaces, such as those of a container network, disable neither the packet fence
nor services."""

import contextlib
import signal

import pytest

import tcx_programs as programs
from cluster import CALM, PATIENCE_S, Cluster, ip, wait_until
from traffic import SERVER, start_script
from waits import stays, wait_listening

pytestmark = pytest.mark.skipif(not programs.kernel_supports_tcx(), reason="the kernel has no tcx hook (Linux 6.6)")

SERVER_AT = "10.77.0.201"

# This client opens one connection after another, and prints "answered" or the error for each.
POLLING_CLIENT = """
import socket, sys, time
while True:
    try:
        with socket.create_connection((sys.argv[1], 80), 5) as one:
            one.sendall(b"x\\n")
            print("answered" if one.recv(100).endswith(b"x\\n") else "ended", flush=True)
    except OSError as error:
        print(error, flush=True)
    time.sleep(0.01)
"""


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        yield cluster


def displace_fence_and_wait_for_repair(node):
    """Attaches a third-party tcx program in front of all others, and waits until vipd has put the packet
    fence first again."""
    for side in programs.SIDES:
        wait_until(lambda side=side: programs.list_program_ids(node, side=side), "the fence is there")
    before = [programs.list_program_ids(node, side=side)[0] for side in programs.SIDES]
    programs.attach_program(node, "accepts", first=True)
    wait_until(lambda: [programs.list_program_ids(node, side=side)[0] for side in programs.SIDES] == before,
               "the fence is first again")


@pytest.mark.in_ci("first-accepts", "while it hangs-redirects")
@pytest.mark.parametrize("what", ["accepts", "redirects"])
@pytest.mark.parametrize("when", ["before", "first", "while it hangs"])
def test_hung_node_stays_fenced_despite_other_tcx_programs(cluster, what, when):
    vip = cluster.vip4(0)
    cluster.add_vip(vip)
    owner = cluster.wait_held(vip)[0]
    wait_until(lambda: all(programs.list_program_ids(owner, side=side) for side in programs.SIDES),
               "the fence is before all filters")
    with cluster.witness(vip) as witness:
        if when != "while it hangs":
            programs.attach_program(owner, what)
        if when == "first":
            displace_fence_and_wait_for_repair(owner)
        owner.stop()
        # The address no longer expires, so only the packet fence can stop the node from answering for it.
        owner.make_eternal(vip)
        if when == "while it hangs":
            programs.attach_program(owner, what)
        cluster.wait_served(witness, vip, but=[owner.name])
        stays(lambda: owner.has(vip))
        owner.cont()
        wait_until(lambda: not owner.has(vip), "it lets go of the address")
        witness.assert_single()


@pytest.mark.in_ci("redirects")
@pytest.mark.parametrize("what", ["accepts", "redirects"])
def test_services_keep_working_with_third_party_tcx_programs(what):
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        ip("-n", cluster.client, "addr", "add", f"{SERVER_AT}/16", "dev", "eth0")
        stack.enter_context(start_script(cluster.client, SERVER, SERVER_AT, 8080))
        wait_listening(cluster.client, ":8080")
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{SERVER_AT}:8080", "--wait")
        owner = cluster.owner("web")
        for side in programs.SIDES:  # The two programs are the packet fence and, after it, the program for services.
            wait_until(lambda side=side: len(programs.list_program_ids(owner, side=side)) == 2,
                       "the programs are before all filters")
        asks = stack.enter_context(start_script(cluster.watcher, POLLING_CLIENT, "10.77.1.1"))

        def assert_connections_succeed():
            assert [asks.stdout.readline() for _ in range(30)] == ["answered\n"] * 30

        assert_connections_succeed()
        programs.attach_program(owner, what)
        assert_connections_succeed()
        owner.signal(signal.SIGUSR2)  # `systemctl restart` sends this signal.
        owner.process.wait(PATIENCE_S)
        owner.start()
        cluster.wait_formed()
        cluster.wait_held("web")
        assert_connections_succeed()


@pytest.mark.release
def test_node_whose_fence_is_repeatedly_displaced_gets_no_vips(cluster):
    """A program that keeps attaching itself first would leave the packet fence effective only half of the time."""
    vip = cluster.vip4(0)
    cluster.add_vip(vip)
    owner = cluster.wait_held(vip)[0]
    # The daemon forgets one displacement for each round without one, so a test that is delayed needs more than three.
    for _ in range(10):
        displace_fence_and_wait_for_repair(owner)
        if not cluster.can_hold(owner.name):
            break
    cluster.wait_held(vip, but=[owner.name])
    told = lambda: [text for text in owner.vipctl("status")["warnings"] if "keeps attaching itself" in text]  # noqa: E731
    assert "no VIP is placed there" in wait_until(told, "the reason is told")[0]
