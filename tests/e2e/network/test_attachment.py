"""Tests how the eBPF programs are attached: other software gets the qdiscs, and a daemon with only the rights of its systemd unit replaces
the programs of the previous one without their descriptors."""

import contextlib
import json
import pathlib
import shutil
import signal
import time

import pytest

import attached
import tcx_programs
from attachment_hosts import (VIP, add_namespace, add_pods, hold_vip, needs_tcx, restart_unprivileged, serve_vip, start_as_root,
                              start_unprivileged, start_with_fd_store, wait_for_pass_over_interfaces, wait_service_answers)
from bounds import timed_in_release
from cluster import PATIENCE_S, TOP, ip, ip_batch, wait_until
from reported import list_findings
from restarts import client_can_ping, lengthen_leases
from waits import stays
from witness import compiled

CNI_PATH = pathlib.Path("/usr/lib/cni")


def start_without_tcx(node):
    node.start(before=attached.without_tcx())


def run_cni_plugin(node, netns, plugin, **settings):
    variables = ("CNI_COMMAND=ADD", f"CNI_CONTAINERID={netns}", f"CNI_NETNS=/run/netns/{netns}", "CNI_IFNAME=eth0", f"CNI_PATH={CNI_PATH}")
    network = {"cniVersion": "0.4.0", "name": "pods", "type": plugin, **settings}
    done = node.exec("env", *variables, CNI_PATH / plugin, input=json.dumps(network), check=False)
    assert done.returncode == 0, done.stdout
    return json.loads(done.stdout)


@contextlib.contextmanager
def assert_no_ping_is_lost(cluster):
    def wait_for_reply():
        now_ns = time.monotonic_ns()
        wait_until(lambda: any(sent_ns > now_ns for sent_ns, _ in witness.of(VIP).ping_seqs), "a new ping is answered")

    with cluster.witness(VIP, period_ms=50, ping_ms=5) as witness:
        wait_for_reply()
        yield
        wait_for_reply()
        assert witness.of(VIP).lost_pings() == 0


@pytest.mark.skipif(not (CNI_PATH / "bandwidth").exists(), reason="the CNI plugins are missing: tests/install container")
@pytest.mark.parametrize("start", [start_unprivileged, start_without_tcx])
def test_container_with_a_bandwidth_limit_gets_its_network(start):
    with serve_vip(start, interfaces=None) as node:
        pod = add_namespace(node.cluster, "pod")
        ipam = {"type": "static", "addresses": [{"address": "10.88.0.2/24", "gateway": "10.88.0.1"}], "routes": [{"dst": "0.0.0.0/0"}]}
        result = run_cni_plugin(node, pod, "bridge", bridge="cni0", isGateway=True, ipam=ipam)
        wait_for_pass_over_interfaces(node)
        run_cni_plugin(node, pod, "bandwidth", prevResult=result, egressRate=10**7, egressBurst=10**6)
        wait_for_pass_over_interfaces(node)
        wait_service_answers(pod)
        assert attached.has_fence(node, "cni0")
        assert node.vipctl("status")["fence"] == "kernel"
        wait_until(lambda: not list_findings(node, "packet-fence", "doctor"), "a pass without the deleted interface")


def test_without_tcx_a_guest_interface_has_filters_only_outside_a_bridge():
    with serve_vip(start_without_tcx) as node:
        ip_batch(["link add br0 up type bridge", "link add veth0 up type veth peer name uplink", "link set uplink up"], node.netns)
        wait_until(lambda: attached.has_balancer(node, "veth0"), "the interface has both programs")
        ip_batch(["link add br1 up type bridge", "link set uplink master br1", "link set veth0 master br0"], node.netns)
        wait_until(lambda: "veth0" not in attached.find_clsact_interfaces(node), "the qdisc is free")
        assert attached.has_fence(node, "uplink")
        ip("-n", node.netns, "link", "set", "veth0", "nomaster")
        wait_until(lambda: attached.has_fence(node, "veth0"), "the packet fence is back")


@pytest.mark.release
@needs_tcx
def test_traffic_shaper_gets_the_ingress_qdisc_and_the_fence_outlives_the_daemon():
    with serve_vip(start_unprivileged) as node:
        for dev in ("eth0", "lo"):
            node.exec("tc", "qdisc", "add", "dev", dev, "handle", "ffff:", "ingress")
        wait_service_answers(node.cluster.watcher)
        wait_service_answers(node.netns)

        node.kill()
        wait_until(lambda: not node.has(VIP), "the address has expired")
        ip("-n", node.netns, "addr", "add", f"{VIP}/32", "dev", "eth0")
        wait_until(lambda: not client_can_ping(node.cluster, VIP), "the lease has expired")
        assert not any(client_can_ping(node.cluster, VIP) for _ in range(4))  # These pings outlast the margin of the address's lifetime.

        shutil.rmtree(node.data)  # Even a daemon that knows nothing of the killed one replaces its programs.
        ip("-n", node.netns, "addr", "del", f"{VIP}/32", "dev", "eth0")
        start_unprivileged(node)
        node.cluster.wait_formed().add_vip(f"{VIP}/16")
        wait_until(lambda: client_can_ping(node.cluster, VIP), "the VIP answers")


@needs_tcx
def test_interface_that_moves_into_a_container_takes_no_program_along():
    """Docker creates both ends of a veth pair on the host. Unlike a qdisc, a tcx program survives the move to another namespace."""
    with hold_vip(start_unprivileged, interfaces=None) as node:
        ip("-n", node.netns, "link", "add", "veth0", "up", "type", "veth", "peer", "name", "veth1")
        wait_for_pass_over_interfaces(node)
        assert attached.list_kinds(node, "veth1") == []
        assert attached.has_fence(node, "veth0")


@needs_tcx
@pytest.mark.exclusive
@timed_in_release
def test_restart_without_a_descriptor_store_loses_no_ping(is_timed):
    with hold_vip(start_unprivileged, n_nodes=3) as node:
        if not is_timed:
            lengthen_leases(node.cluster)
        guests = [f"link add veth{i} up master docker0 type veth peer name guest{i}" for i in range(40)]
        ip_batch(["link add docker0 up type bridge", *guests], node.netns)
        wait_for_pass_over_interfaces(node)
        for _ in range(2):
            with assert_no_ping_is_lost(node.cluster):
                restart_unprivileged(node)
        assert attached.list_kinds(node, "eth0") == attached.list_kinds(node, "veth39") == ["fence"]
        stays(lambda: node.has(VIP))


@needs_tcx
@pytest.mark.exclusive
@timed_in_release
def test_restart_that_would_outlast_the_lease_moves_the_vips_first(is_timed):
    """Without the descriptors, the next daemon would wait for the kernel at least twice on each of these interfaces."""
    with hold_vip(start_unprivileged, n_nodes=3) as node:
        add_pods(node, 120 if is_timed else 25)
        wait_for_pass_over_interfaces(node)
        with node.cluster.witness(VIP, period_ms=50, ping_ms=5) as witness:
            wait_until(lambda: witness.of(VIP).ping_seqs, "a ping is answered")
            restart_unprivileged(node)
            assert not is_timed or witness.of(VIP).ping_outage_ms() < 800
        first_run = node.log_text().rpartition("--- start")[0]
        assert "restart-too-slow" in first_run and "released VIP" in first_run
        assert node.cluster.wait_held("web") != [node]


@pytest.mark.release
@needs_tcx
@pytest.mark.exclusive
@pytest.mark.parametrize("n_pods", [40, pytest.param(500, marks=pytest.mark.release)])
@pytest.mark.parametrize("start", [start_as_root, start_with_fd_store])
def test_restart_with_descriptors_examines_no_pod_before_it_holds_its_vips(start, n_pods):
    """The new daemon may read tc filters only as often as a few interfaces need. By then, its own programs must be on all of them."""
    library = compiled(TOP / "build" / "e2e", TOP / "tests/e2e/harness/filter_dump_quota.c", ["-shared", "-fPIC"])
    with serve_vip(start) as node:
        library = shutil.copy(library, node.cluster.folder)
        pods = add_pods(node, n_pods)
        wait_until(lambda: attached.has_balancer(node, pods[-1]), "all interfaces have both programs")
        wait_for_pass_over_interfaces(node)
        earlier_ids = set(attached.read_records(node))
        node.signal(signal.SIGUSR2)
        node.process.wait(PATIENCE_S)
        start(node, before=("env", f"LD_PRELOAD={library}"))
        node.cluster.wait_formed().wait_held("web")
        for side in tcx_programs.SIDES:
            own_ids = tcx_programs.list_program_ids(node, "eth0", side)
            assert len(own_ids) == 2 and earlier_ids.isdisjoint(own_ids)
            assert [pod for pod in pods if tcx_programs.list_program_ids(node, pod, side) != own_ids] == []


@needs_tcx
@pytest.mark.exclusive
@pytest.mark.release  # The daemon waits only for 10 s.
def test_a_restart_waits_until_new_interfaces_have_the_fence():
    """Otherwise the next daemon would remove the VIPs."""

    def list_unfenced(names):
        return [pod for pod in names if not tcx_programs.list_program_ids(node, pod, tcx_programs.SIDES[0])]

    with serve_vip(start_as_root) as node:
        node.stop()
        pods = add_pods(node, 120)
        node.cont()
        wait_until(lambda: len(list_unfenced([pods[0], pods[-1]])) < 2, "the daemon has begun to attach")
        node.signal(signal.SIGUSR2)
        node.process.wait(PATIENCE_S)
        assert list_unfenced(pods) == []


@pytest.mark.release
@needs_tcx
def test_restarts_remove_the_qdiscs_and_programs_of_earlier_daemons_and_of_nobody_else():
    with serve_vip(start_without_tcx) as node:
        ip("-n", node.netns, "link", "add", "side0", "up", "type", "veth", "peer", "name", "side1")
        wait_for_pass_over_interfaces(node)
        assert attached.find_clsact_interfaces(node) == {"lo", "eth0", "side0"}
        restart_unprivileged(node)
        wait_until(lambda: not attached.find_clsact_interfaces(node), "the qdiscs are gone")

        tcx_programs.attach_program(node, "accepts")
        restart_unprivileged(node)
        assert [attached.list_kinds(node, side=side) for side in tcx_programs.SIDES] == [["fence", "balance", "unknown"]] * 2
        wait_service_answers(node.cluster.watcher)

        assert node.terminate() == 0
        assert (attached.list_kinds(node), attached.list_kinds(node, "lo"), attached.read_records(node)) == (["unknown"], [], {})
