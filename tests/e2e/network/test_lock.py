"""Tests vipd while another process holds the kernel's rtnl lock, which guards all network configuration and may be held for seconds."""

import pathlib
import signal

import pytest

import attached
from cluster import CALM, HARNESS, PATIENCE_S, TOP, Cluster, ip_batch, wait_until
from restarts import LONG_LEASE, client_can_ping, restart_without_acks
from rtnl_lock import hold_rtnl_lock
from waits import after, eventually, stays
from witness import compiled

TIMING = "{interval: 100ms, suspect: 1s, promise: 1500ms, margin: 20ms, election: 1200ms}"
LONGER_THAN_LIFETIME_S = 6
SLOW_KERNEL_MESSAGE = "the kernel was slow"
LEASE_GAINED_MESSAGE = " lease-gained: "
LEASE_LOST_MESSAGE = " lease-lost: "
# rtnl_requests.c prints these three messages.
START_REQUEST_MESSAGE = "before the event loop"
LOOP_STARTED_MESSAGE = "the event loop has started"
LOOP_REQUEST_MESSAGE = "on the event loop"


@pytest.mark.exclusive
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
                wait_until(lambda: not any(other.has(vip) for other in cluster for vip in vips), "removed everywhere")
            wait_until(lambda: any(SLOW_KERNEL_MESSAGE in other.log_text()[marks[other.name] :] for other in cluster), "it is logged")
            stays(lambda: not any(LEASE_LOST_MESSAGE in other.log_text()[marks[other.name] :] for other in cluster))


@pytest.mark.release
@pytest.mark.exclusive
def test_stateless_vips_outlast_a_busy_kernel():
    """The exclusive VIP's address expires, and the kernel then also deletes addresses that were renewed while it waited for the lock."""
    with Cluster(3, profile=None) as cluster:
        cluster.start().wait_formed()
        stateless, exclusive = [cluster.vip4(0), cluster.vip4(1), cluster.vip6(0)], cluster.vip4(2)
        owner = cluster.add_vip(exclusive, "--prefer", "a")
        for vip in stateless:
            cluster.add_vip(vip, "--stateless", "--prefer", "a")
        with cluster.witness(*stateless) as witness:
            for vip in stateless:
                cluster.wait_served(witness, vip)
            with hold_rtnl_lock(owner.netns, LONGER_THAN_LIFETIME_S):
                pass
            stays(lambda: all(owner.has(vip) for vip in stateless), until=after(2))
            assert [change for vip in stateless for change in witness.of(vip).changes if not change[2]] == []


@pytest.mark.release
@pytest.mark.exclusive
def test_moving_a_vip_with_a_service_does_not_wait_for_the_rtnl_lock():
    with Cluster(3, profile=TIMING) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip, "--name", "web", "--no-probe")
        successor = next(node for node in cluster if node is not owner)
        owner.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "53/udp", "--to", "10.77.0.250:9000", "--wait")
        logged = len(owner.log_text())
        with hold_rtnl_lock(owner.netns):
            successor.vipctl("vip", "move", "web", "--to", successor.name)
        wait_until(lambda: cluster.owner("web") is successor, "the VIP has moved")
        wait_until(lambda: SLOW_KERNEL_MESSAGE in owner.log_text()[logged:], "the delay is logged")
        stays(lambda: LEASE_LOST_MESSAGE not in owner.log_text()[logged:])


@pytest.mark.release
@pytest.mark.exclusive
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


@pytest.mark.release
@pytest.mark.exclusive
def test_wait_option_waits_for_a_change_of_the_interface_that_the_rtnl_lock_delays():
    """The test reads /proc/net/if_inet6, because that file does not wait for the lock."""
    vip_in_proc = "fd770000000000000000000000010001"

    with Cluster(1) as cluster:
        (node,) = cluster
        ip_batch([f"link add r-a master br0 up type veth peer name lan1 netns {node.netns}"], cluster.bridge)
        ip_batch(["link set lan1 up", "addr add fd77::77/64 dev lan1 nodad"], node.netns)
        node.extra["interfaces"] = "[eth0, lan1]"
        cluster.start().wait_formed().add_vip(cluster.vip6(0), "--name", "web", "--dev", "eth0", "--no-probe")
        wait_until(lambda: all(link["up"] for link in node.vipctl("node", "show", "a")["links"]), "both interfaces are up")
        with hold_rtnl_lock(node.netns):
            node.vipctl("vip", "set", "web", "--dev", "lan1", "--wait")
            lines = pathlib.Path(f"/proc/{node.pid}/net/if_inet6").read_text().splitlines()
        assert [line.split()[-1] for line in lines if line.startswith(vip_in_proc)] == ["lan1"]


@pytest.mark.release
@pytest.mark.exclusive
def test_restarted_daemon_votes_while_the_rtnl_lock_delays_its_packet_fence():
    with Cluster(3, profile=LONG_LEASE) as cluster:
        cluster.start().wait_formed()
        leader = cluster.leader()
        owner, third = (node for node in cluster if node is not leader)
        address = cluster.vip4(0).split("/")[0]
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--nodes", owner.name)
        held_since = cluster.vip("web")["since_ms"]
        restart_without_acks(owner)
        logged = len(owner.log_text())

        third.stop()  # From now on, the leader needs the restarted node for a quorum.
        with hold_rtnl_lock(owner.netns, seconds=6) as holder:
            owner.exec("nft", "delete", "table", "inet", "deaf")
            wait_until(lambda: LEASE_GAINED_MESSAGE in owner.log_text()[logged:], "the new daemon has a lease")
            leader.vipctl("vip", "add", cluster.vip4(1), "--name", "spare", "--disabled")
            assert client_can_ping(cluster, address)
            assert holder.poll() is None
            holder.kill()
        third.cont()

        assert list(cluster.wait_held("web")) == [owner]
        assert cluster.vip("web")["since_ms"] == held_since
        wait_until(lambda: client_can_ping(cluster, address), "the VIP replies under the new packet fence")


def test_event_loop_makes_no_request_that_takes_the_rtnl_lock():
    """The requests that a daemon makes before its event loop runs show that the library notices such requests."""
    library = compiled(TOP / "build" / "e2e", HARNESS / "rtnl_requests.c", ["-shared", "-fPIC"])

    def start(node):
        node.start(before=("env", f"LD_PRELOAD={library}"))

    def count_load_balancers():
        return sum(attached.has_balancer(node, "lo") for node in cluster)

    def add_service(node):
        node.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.250:9000", "--wait")
        wait_until(lambda: count_load_balancers() == len(cluster.nodes), "every node has attached the load balancer")

    with Cluster(3, profile=CALM) as cluster:
        for node in cluster:
            start(node)
        cluster.wait_formed()
        owner = cluster.add_vip(cluster.vip4(0), "--name", "web", "--route", "198.51.100.0/24 via 10.77.0.251")
        cluster.add_vip(cluster.vip6(0), "--name", "six", "--vmac", "7")
        add_service(owner)

        for number in (signal.SIGUSR2, signal.SIGKILL):
            owner.signal(number)
            owner.process.wait(PATIENCE_S)
            start(owner)
            cluster.wait_formed().wait_held("web", "six")

        owner.vipctl("drain", owner.name, "--wait")
        owner.vipctl("service", "del", "site", "--wait")
        wait_until(lambda: count_load_balancers() == 0, "every node has detached the load balancer")
        owner.vipctl("vip", "del", "six", "--wait")
        add_service(owner)
        for node in cluster:
            node.terminate()
        assert count_load_balancers() == 0

        for node in cluster:
            eventually(lambda: START_REQUEST_MESSAGE in node.log_text())
            eventually(lambda: LOOP_STARTED_MESSAGE in node.log_text())
            stays(lambda: LOOP_REQUEST_MESSAGE not in node.log_text())
