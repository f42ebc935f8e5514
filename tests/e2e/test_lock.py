"""Tests vipd while another process holds the kernel's rtnl lock, which guards all network configuration and may be held for seconds."""

import contextlib
import pathlib
import subprocess

import pytest

from cluster import CALM, TOP, Cluster, wait_until
from witness import compiled, spawn

TIMING = "{interval: 100ms, suspect: 1s, promise: 1500ms, margin: 20ms, election: 1200ms}"
HELD_S = 2.2  # The lock is held for one and a half lease durations.
SLOW_KERNEL_MESSAGE = "the kernel was slow"
LEASE_LOST_MESSAGE = "this node has lost its lease"
LOOP_REQUEST_MESSAGE = "on the event loop"  # rtnl_requests.c prints it.

# This program makes the kernel hold the rtnl lock for the given number of seconds. The kernel holds the lock
# while it copies out the address list (SIOCGIFCONF), and the program stalls that copy with a userfaultfd
# page.
HOLDER = """
import ctypes, fcntl, mmap, os, platform, socket, struct, sys, threading, time
UFFDIO_API, UFFDIO_REGISTER, SIOCGIFCONF = 0xC018AA3F, 0xC020AA00, 0x8912
faults = ctypes.CDLL(None).syscall(323 if platform.machine() == "x86_64" else 282, 0)
if faults < 0:
    sys.exit(print("this kernel has no userfaultfd"))
page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
at = ctypes.addressof(ctypes.c_char.from_buffer(page))
fcntl.ioctl(faults, UFFDIO_API, struct.pack("QQQ", 0xAA, 0, 0))
fcntl.ioctl(faults, UFFDIO_REGISTER, struct.pack("QQQQ", at, mmap.PAGESIZE, 1, 0))
threading.Thread(target=fcntl.ioctl, args=(socket.socket(), SIOCGIFCONF, struct.pack("iP", mmap.PAGESIZE, at))).start()
os.read(faults, 32)
print("held", flush=True)
time.sleep(float(sys.argv[1]))
os.close(faults)
"""


@contextlib.contextmanager
def hold_rtnl_lock(netns):
    with spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", HOLDER, str(HELD_S)], stdout=subprocess.PIPE, text=True) as holder:
        said = holder.stdout.readline().strip()
        if "userfaultfd" in said:
            pytest.skip(said)
        assert said == "held"
        yield


@pytest.mark.alone
def test_held_rtnl_lock_causes_no_lease_loss():
    with Cluster(3, profile=TIMING) as cluster:
        cluster.start().wait_formed()
        node = cluster.any()
        vips = [cluster.vip4(number) for number in range(6)]
        for change in ("add", "del"):
            marks = {other.name: len(other.log_text()) for other in cluster}
            with hold_rtnl_lock(node.netns):
                node.vipctl("vip", change, *vips, *["--no-probe"][: change == "add"])
            if change == "add":
                cluster.wait_held(*vips)
            else:
                wait_until(lambda: not any(other.has(vip) for other in cluster for vip in vips), 15, "removed everywhere")
            told = "".join(other.log_text()[marks[other.name] :] for other in cluster)
            assert SLOW_KERNEL_MESSAGE in told and LEASE_LOST_MESSAGE not in told


@pytest.mark.alone
def test_moving_a_vip_with_a_service_does_not_wait_for_the_rtnl_lock():
    with Cluster(3, profile=TIMING) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip, "--name", "web", "--no-probe")
        successor = next(node for node in cluster if node is not owner)
        owner.vipctl("service", "add", "site", "--vip", "web", "--port", "53/udp", "--to", "10.77.0.250:9000", "--wait")
        logged = len(owner.log_text())
        with hold_rtnl_lock(owner.netns):
            successor.vipctl("vip", "move", "web", "--to", successor.name)
        wait_until(lambda: cluster.owner("web") is successor, 15, "the VIP has moved")
        assert SLOW_KERNEL_MESSAGE in owner.log_text()[logged:] and LEASE_LOST_MESSAGE not in owner.log_text()[logged:]


@pytest.mark.alone
def test_wait_option_waits_for_a_route_that_the_rtnl_lock_delays():
    """The test reads /proc/net/route, because that file does not wait for the lock."""
    gateway_in_proc = "FB004D0A"  # 10.77.0.251

    with Cluster(3, profile=TIMING) as cluster:
        cluster.start().wait_formed()
        owner = cluster.add_vip(cluster.vip4(0), "--name", "web", "--no-probe")
        routes = pathlib.Path(f"/proc/{owner.process.pid}/net/route")
        for route, is_expected in (("198.51.100.0/24 via 10.77.0.251", True), ("none", False)):
            with hold_rtnl_lock(owner.netns):
                owner.vipctl("vip", "set", "web", "--route", route, "--wait")
                assert (gateway_in_proc in routes.read_text()) == is_expected


def test_event_loop_makes_no_request_that_takes_the_rtnl_lock():
    """A starting daemon may make such requests, which also shows that the library notices them."""
    library = compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("rtnl_requests.c"), ["-shared", "-fPIC"])

    def count_load_balancers():
        return sum("vipd_balance" in node.exec("tc", "filter", "show", "dev", "lo", "ingress").stdout for node in cluster)

    with Cluster(3, profile=CALM) as cluster:
        for node in cluster:
            node.start(before=("env", f"LD_PRELOAD={library}"))
        cluster.wait_formed()
        logs_at_start = {node: node.log_text() for node in cluster}
        assert all(LOOP_REQUEST_MESSAGE in log for log in logs_at_start.values())

        owner = cluster.add_vip(cluster.vip4(0), "--name", "web", "--route", "198.51.100.0/24 via 10.77.0.251")
        cluster.add_vip(cluster.vip6(0), "--name", "six", "--vmac", "7")
        owner.vipctl("service", "add", "site", "--vip", "web", "--port", "80", "--to", "10.77.0.250:9000", "--wait")
        wait_until(lambda: count_load_balancers() == len(cluster.nodes), 15, "every node has attached the load balancer")
        owner.vipctl("drain", owner.name, "--wait")
        owner.vipctl("service", "del", "site", "--wait")
        wait_until(lambda: count_load_balancers() == 0, 15, "every node has detached the load balancer")
        owner.vipctl("vip", "del", "web", "six", "--wait")

        for node, log_at_start in logs_at_start.items():
            assert LOOP_REQUEST_MESSAGE not in node.log_text().removeprefix(log_at_start)
