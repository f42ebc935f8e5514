"""Tests how the daemon uses the nftables fence: when it takes it, across restarts, and next to other users of nftables."""

import array
import contextlib
import os
import signal
import socket

import pytest

import attached
import tcx_programs
import witness as witnesses
from cluster import CALM, HARNESS, PATIENCE_S, TOP, VIPD, Cluster, wait_until
from rejected_programs import (
    FENCE, VERIFIER_LINE, run_vip_with_service, service_accepts_connections, start_with_rejected_program, wait_warning,
)
from reported import has_logged
from restarts import lengthen_leases


@contextlib.contextmanager
def cluster_with_owner(before=()):
    """Yields a cluster, its node b with the nftables fence, two VIPs that b holds, and a witness of them."""
    with Cluster(3, profile=CALM) as cluster:
        owner = cluster["b"]
        owner.extra["fence"] = "nftables"
        owner.start(before=before)
        cluster.start().wait_formed()
        vips = [cluster.vip4(0), cluster.vip6(0)]
        for vip in vips:
            cluster.add_vip(vip, "--prefer", "b=100")
        with cluster.witness(*vips) as witness:
            wait_answered_by(owner, witness, vips)
            yield cluster, owner, vips, witness
            witness.assert_single()


def wait_answered_by(node, witness, vips):
    for vip in vips:
        node.cluster.move(vip, node)
        wait_until(lambda vip=vip: witness.answering(vip) == [node.name], f"{node.name} answers for {vip}")


def list_tables(node):
    """Returns the names of the fence's tables in the family inet."""
    lines = node.exec("nft", "list", "tables").stdout.splitlines()
    return [line.split()[2] for line in lines if line.startswith("table inet vipd_fence_")]


def kill_and_keep_addresses(node, vips):
    """Afterwards, only the fence can keep the host from answering."""
    node.stop()
    node.make_eternal(*vips)
    node.kill()


def test_a_node_whose_kernel_rejects_ebpf_falls_back_and_is_the_last_choice_for_services():
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster
        start_with_rejected_program(b, FENCE, fence=None)
        cluster.start().wait_formed()
        status = b.vipctl("status")
        assert status["fence"] == "nftables" and VERIFIER_LINE in status["fence_why"]
        with run_vip_with_service(cluster, owner="b"):
            wait_warning(a, "node b: services do not work", "nftables")
            cluster.wait_held("web", but=["b"])
            wait_until(lambda: service_accepts_connections(cluster), "a client is served")
            assert cluster.add_vip(cluster.vip4(1), "--nodes", "b") is b


def test_a_restart_keeps_the_vips_and_a_stop_removes_the_tables():
    with cluster_with_owner() as (cluster, owner, vips, witness):
        lengthen_leases(cluster)
        (earlier,) = list_tables(owner)[:1]
        n_changes = [len(witness.of(vip).changes) for vip in vips]
        owner.signal(signal.SIGUSR2)
        assert owner.process.wait(PATIENCE_S) == 0
        owner.start()
        wait_until(lambda: earlier not in list_tables(owner), "the earlier tables are gone")
        wait_answered_by(owner, witness, vips)
        assert has_logged(owner, "adopt")
        assert all(added for vip, n in zip(vips, n_changes) for _, _, added in witness.of(vip).changes[n:])

        assert owner.terminate() == 0
        assert owner.exec("nft", "list", "ruleset").stdout == ""


def test_addresses_are_not_adopted_if_their_fence_was_flushed():
    with cluster_with_owner() as (cluster, owner, vips, witness):
        witness.stop()  # Until the next start, nothing fences these addresses.
        kill_and_keep_addresses(owner, vips)
        owner.exec("nft", "flush", "ruleset")
        owner.start()
        cluster.wait_formed()
        assert has_logged(owner, "leftover")
        assert not has_logged(owner, "adopt")


def test_a_killed_node_can_come_back_with_another_kind_of_fence():
    with cluster_with_owner() as (cluster, owner, vips, witness):
        for fence in ("kernel", "nftables", "addresses"):
            kill_and_keep_addresses(owner, vips)
            owner.write_config(fence=fence)
            owner.start()
            cluster.wait_formed()
            wait_answered_by(owner, witness, vips)
            assert owner.vipctl("status")["fence"] == fence
            assert bool(list_tables(owner)) == (fence == "nftables")


def test_a_node_does_not_advertise_a_vip_that_was_added_by_hand():
    with cluster_with_owner() as (cluster, node, vips, witness):
        wait_answered_by(cluster["a"], witness, vips)
        wait_until(lambda: not node.has(vips[0]), "b has released the VIP")
        witness.stop()
        node.stop()  # Its lease lasts for three more seconds.
        node.exec("ip", "addr", "add", vips[0], "dev", "eth0")
        with cluster.witness(vips[0]) as second:
            wait_until(lambda: len(second.of(vips[0]).answers.get(("a", "arp"), [])) > 20, "the owner answers")
            assert ("b", "arp") not in second.of(vips[0]).answers


@pytest.mark.release
def test_a_kernel_without_persistent_tables_gets_its_spare_tables_back_after_a_flush():
    source = HARNESS / "no_persistent_tables.c"
    library = witnesses.compiled(TOP / "build" / "e2e", source, ["-shared", "-fPIC"])

    def is_spare_filled():
        names = [name for name in list_tables(owner) if name.endswith("_spare")]
        return names and "elements" in owner.exec("nft", "list", "set", "arp", names[0], "ready", check=False).stdout

    with cluster_with_owner(before=("env", f"LD_PRELOAD={library}")) as (cluster, owner, vips, witness):
        owner.exec("nft", "flush", "ruleset")
        wait_until(is_spare_filled, "the spare tables are back")
        wait_answered_by(owner, witness, vips)
        kill_and_keep_addresses(owner, vips)
        for vip in vips:
            cluster.wait_served(witness, vip, but=["b"])
        assert [name.endswith("_spare") for name in list_tables(owner)] == [True]


def receive_kept_descriptor(manager, name):
    """Reads notifications as systemd does, until one stores a descriptor under the name. Returns the descriptor."""
    while True:
        text, control, _, _ = manager.recvmsg(4096, 4096)
        fds = [fd for _, _, data in control for fd in array.array("i", data)]
        if f"FDNAME={name}".encode() in text.split(b"\n"):
            return fds[0]
        for fd in fds:
            os.close(fd)


@pytest.mark.release
def test_the_service_manager_keeps_the_tables_through_a_death_and_a_flush(tmp_path):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(PATIENCE_S)
        with cluster_with_owner(before=("env", f"NOTIFY_SOCKET={tmp_path / 'notify'}")) as (cluster, owner, vips, witness):
            with open(receive_kept_descriptor(manager, "nftables"), "rb") as kept:
                kill_and_keep_addresses(owner, vips)
                owner.exec("nft", "flush", "ruleset")
                for vip in vips:
                    cluster.wait_served(witness, vip, but=["b"])

                # A daemon that does not get the socket cannot delete the closed fence, and so must hold nothing.
                owner.start()
                wait_warning(owner, "cannot delete the nftables packet fence of the previous vipd process")
                wait_until(lambda: not cluster.can_hold("b"), "the table has the fault")
                owner.kill()

                script = 'exec 3<&0 </dev/null; LISTEN_PID=$$ LISTEN_FDS=1 LISTEN_FDNAMES=nftables exec "$@"'
                with open(owner.log, "ab") as log:
                    command = ["ip", "netns", "exec", owner.netns, "sh", "-c", script, "sh", VIPD, "-c", owner.config]
                    owner.process = witnesses.spawn(command, stdin=kept, stdout=log, stderr=log)
                cluster.wait_formed()
                wait_answered_by(owner, witness, vips)


@pytest.mark.release
def test_a_node_only_votes_while_lo_is_down_and_then_updates_its_fence():
    with cluster_with_owner() as (cluster, owner, vips, witness):
        deleted, added = cluster.vip4(1), cluster.vip4(2)
        cluster.add_vip(deleted, "--nodes", "b")
        owner.link("down", "lo")
        wait_warning(cluster["a"], "node b", "needs the interface lo")
        for vip in vips:
            cluster.wait_served(witness, vip, but=["b"])
        owner.vipctl("vip", "delete", deleted)
        cluster.add_vip(added)
        assert owner.vipctl("status")["fence"] == "none"

        def has_current_vips():
            words = owner.exec("nft", "list", "ruleset").stdout.replace(",", " ").split()
            return added.partition("/")[0] in words and deleted.partition("/")[0] not in words

        owner.link("up", "lo")
        wait_until(has_current_vips, "the fence has the current VIPs")
        wait_until(lambda: not any("needs the interface lo" in str(node.vipctl("status")) for node in cluster), "no fault")
        wait_answered_by(owner, witness, vips)


def test_a_node_that_starts_while_lo_is_down_only_votes():
    with cluster_with_owner() as (cluster, owner, vips, witness):
        owner.kill()
        owner.link("down", "lo")
        owner.start()
        wait_warning(cluster["a"], "node b", "needs the interface lo")
        for vip in vips:
            cluster.wait_served(witness, vip, but=["b"])


@pytest.mark.in_ci("nftables")
@pytest.mark.parametrize("fence", ["kernel", "nftables"])
def test_clean_removes_everything_that_a_killed_daemon_has_left(fence):
    def describe_host():
        commands = ("ip -br link", "ip -br address", "ip route show table all", "ip rule", "ip -6 rule", "nft list ruleset", "tc qdisc",
                    "tc filter show dev eth0 ingress", "tc filter show dev eth0 egress", "tc filter show dev lo ingress", "ip link show lo")
        return [node.exec(*command.split()).stdout for command in commands] + list_tcx_programs(node)

    with Cluster(1, profile=CALM) as cluster:
        (node,) = cluster
        node.extra["fence"] = fence
        before = describe_host()
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--route", "192.0.2.0/24 via 10.77.0.250")
        cluster.add_vip(cluster.vip4(1), "--vmac", "7")
        if fence == "kernel":
            node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.250:8080")
            wait_until(lambda: attached.has_balancer(node, "lo"), "services")
            wait_until(lambda: all(len(ids) == 2 for ids in list_tcx_programs(node)), "two programs at each tcx hook")
        node.kill()
        assert describe_host() != before
        node.exec(VIPD, "--clean")
        assert describe_host() == before


def list_tcx_programs(node):
    if not tcx_programs.kernel_supports_tcx():
        return []
    return [tcx_programs.list_program_ids(node, side=side) for side in tcx_programs.SIDES]
