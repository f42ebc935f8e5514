"""Tests that the status line "Redundancy: OK" is true. Also tests that a node whose
kernel rejects an eBPF program keeps doing the work that does not need that program."""

import contextlib
import re

import pytest

from cluster import CALM, FAILED, PATIENCE_S, PORT, UNSAFE, Cluster, wait_until
from desk import SETTLE, Desk, BackgroundVipctl
from rejected_programs import (
    FENCE, VERIFIER_LINE, run_vip_with_service, service_accepts_connections, start_with_rejected_program, wait_warning,
)
from restarts import client_can_ping
from waits import eventually

UNFIT = 5  # the exit status of a vipd whose host lacks something
SERVICES = "vipd_balance"


def restart_with_rejected_program(node, name):
    node.terminate()
    start_with_rejected_program(node, name)


def wait_unsurvivable_losses(node, wanted):
    """Waits until the status lists exactly the given nodes as those whose failure the cluster would not
    survive."""

    def unsurvivable_losses_match():
        status = node.vipctl("status")
        return status["survives"] is (not wanted) and {loss["node"] for loss in status["losses"]} == set(wanted)

    wait_until(unsurvivable_losses_match, f"the losses are {wanted}")


def wait_problem(asked, cause, node):
    def is_listed():
        return (cause, node.name) in [(row["cause"], row.get("node")) for row in asked.vipctl("status")["problems"]]

    wait_until(is_listed, f"{node.name} has the problem {cause}")


def drop_incoming_packets(node, *matches):
    rules = "".join(f"{match} drop\n" for match in matches)
    node.exec("nft", "-f", "-", input=f"table inet own {{\n chain in {{\n type filter hook input priority 0\n{rules}}}\n}}\n")


def test_voter_behind_a_firewall_does_not_count_towards_survival():
    with Cluster(3, profile=CALM) as cluster:
        a, _, c = cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--prefer", "a=100", "--nodes", "a,c")
        a.vipctl("leader", "transfer", "a", "--wait")
        wait_unsurvivable_losses(a, [])
        drop_incoming_packets(c, f"udp dport {PORT}")
        wait_problem(a, "node-cannot-receive", c)
        wait_unsurvivable_losses(a, ["a", "b"])

        assert "\nvipd_survives 0\n" in a.vipctl_raw("metrics").stdout
        plan = a.vipctl("plan", "--fail", "a")
        assert (plan["quorum"], plan["voters_left"]) == (False, 1)
        refused = a.vipctl_raw("maintenance", "run", "--", "true")
        assert refused.returncode == UNSAFE and "c cannot exchange messages with a majority of the voters" in refused.stderr, refused
        a.vipctl("drain", "a", code=UNSAFE)

        c.exec("nft", "delete", "table", "inet", "own")
        wait_unsurvivable_losses(a, [])


@pytest.mark.in_ci("udp")
@pytest.mark.parametrize("protocol", ["udp", "tcp"])
def test_two_followers_that_cannot_reach_each_other_need_the_leader(protocol):
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0))
        a.vipctl("leader", "transfer", "a", "--wait")
        wait_unsurvivable_losses(a, [])
        drop_incoming_packets(c, f"ip saddr {b.ip4} meta l4proto {protocol}")
        wait_problem(a, "path-broken", b)
        wait_unsurvivable_losses(a, ["a"])
        refused = a.vipctl_raw("maintenance", "run", "--", "true")
        assert refused.returncode == UNSAFE and "b and c cannot exchange messages" in refused.stderr, refused

        c.exec("nft", "delete", "table", "inet", "own")
        wait_unsurvivable_losses(a, [])


def test_nodes_without_the_packet_fence_vote_but_hold_no_vips():
    """This imitates a kernel update that has reached two of three nodes."""
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vips = [cluster.vip4(0), cluster.vip4(1), cluster.vip6(0)]
        for vip, node in zip(vips, cluster):
            cluster.add_vip(vip, "--prefer", f"{node.name}=100")
        with cluster.witness(*vips) as witness:
            restart_with_rejected_program(b, FENCE)
            wait_warning(a, "node b: cannot load the packet fence", VERIFIER_LINE)
            c.kill()  # Node c is killed, so it still owns its VIP when it returns.
            start_with_rejected_program(c, FENCE)
            status = wait_warning(a, "node c: cannot load the packet fence", VERIFIER_LINE)
            assert not any("interface" in text for text in status["warnings"]), status["warnings"]
            wait_until(lambda: all(witness.answering(vip) == ["a"] for vip in vips), "a answers for all VIPs")
            witness.assert_single()
        wait_until(lambda: not any(node.has(vip) for node in (b, c) for vip in vips), "b and c have no VIP")
        eventually(lambda: b.vipctl("status")["fence"] == "none" and VERIFIER_LINE in b.log_text())
        wait_unsurvivable_losses(a, ["a"])
        assert a.vipctl("explain", "node", "b")["cause"] == "no-packet-fence"
        assert "cannot load the packet fence" in a.vipctl_raw("vip", "move", vips[0].split("/")[0], "--to", "b").stderr
        assert [row["subject"] for row in a.vipctl("history") if row["kind"] == "fence-refused"] == ["b", "c"]

        b.restart()
        wait_unsurvivable_losses(a, [])
        cluster.move(vips[0], b)


def test_the_only_node_for_a_vip_does_not_hold_it_without_a_packet_fence():
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--name", "web", "--nodes", "b")
        b.kill()
        start_with_rejected_program(b, FENCE)
        wait_warning(a, "VIP web is not held by any node", "its owner b cannot load the packet fence")
        wait_until(lambda: not b.has(vip), "the address that the killed daemon left is gone")


@pytest.mark.release
def test_a_host_whose_verifier_rejects_only_the_shortcut_has_the_whole_fence():
    with Cluster(1) as cluster:
        node, vip = cluster["a"], cluster.vip4(0)
        start_with_rejected_program(node, "vipd_in$")
        cluster.wait_formed().add_vip(vip)
        eventually(lambda: client_can_ping(cluster, vip.partition("/")[0]))


def test_a_host_without_a_packet_fence_does_not_become_a_member():
    with Cluster(1) as cluster:
        start_with_rejected_program(cluster["a"], FENCE)
        assert cluster["a"].process.wait(PATIENCE_S) == UNFIT
        eventually(lambda: re.search(rf"the verifier of Linux \S+ rejects prog 'vipd_in\w*': {VERIFIER_LINE}", cluster["a"].log_text()))


@pytest.mark.release
def test_a_node_that_cannot_forward_services_is_the_last_choice_as_owner():
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a, b, c = cluster
        start_with_rejected_program(b, SERVICES)
        cluster.start().wait_formed()
        stack.enter_context(run_vip_with_service(cluster, owner="b"))
        wait_warning(a, "node b: services do not work", VERIFIER_LINE)
        (owner,) = cluster.wait_held("web", but=["b"])
        wait_until(lambda: service_accepts_connections(cluster), "a client is served")
        assert ("b", "cannot-forward-services") in [(row.get("from"), row.get("cause")) for row in a.vipctl("history", "--vip", "web")]
        reasons = {row["node"]: row["cause"] for row in a.vipctl("explain", "vip", "web")["nodes"]}
        assert reasons["b"] == "cannot-forward-services"

        owner.kill()
        other = c if owner is a else a
        assert cluster.wait_held("web", but=[owner.name]) == [other]
        wait_until(lambda: service_accepts_connections(cluster), "a client is served")

        start_with_rejected_program(owner, SERVICES)
        wait_unsurvivable_losses(other, [other.name])
        other.vipctl("drain", other.name, code=UNSAFE)
        other.vipctl("drain", other.name, "--force", "--wait")
        cluster.wait_held("web", but=[other.name])


@pytest.mark.release
def test_a_service_on_an_owner_that_cannot_forward_it_is_reported_as_down():
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a, b, _ = cluster
        b.extra["fence"] = "nftables"
        cluster.start().wait_formed()
        stack.enter_context(run_vip_with_service(cluster, owner="a"))
        wait_until(lambda: service_accepts_connections(cluster), "a client is served")

        assert "forward" not in a.vipctl_raw("vip", "set", "web", "--nodes", "a,b").stderr
        assert "forward service shop" in a.vipctl_raw("vip", "set", "web", "--nodes", "b", "--wait").stderr
        wait_until(lambda: cluster.vip("web")["outage"], "the outage is recorded")
        assert not service_accepts_connections(cluster)
        wait_warning(a, "VIP web is held, but not serving", "b cannot forward service shop")
        explanation = a.vipctl("explain", "service", "shop")
        assert (explanation["cause"], explanation["backend"]) == ("cannot-forward-services", None)

        a.vipctl("vip", "set", "web", "--nodes", "all", "--wait")
        wait_until(lambda: service_accepts_connections(cluster), "a client is served again")
        wait_until(lambda: cluster.vip("web")["served"], "the outage has ended")


@pytest.mark.release
@pytest.mark.parametrize("rejected", [FENCE, SERVICES])
def test_a_maintenance_stops_at_the_first_node_whose_kernel_rejects_an_ebpf_program(rejected, tmp_path):
    with Cluster(3, profile=CALM) as cluster, Desk(tmp_path) as desk, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        stack.enter_context(run_vip_with_service(cluster, owner="a"))
        asked = cluster.leader()  # The maintenance handles the leader last.
        run = BackgroundVipctl(asked, "maintenance", "run", *SETTLE, "--restart", "--return-timeout", "10s", "--", desk.command)
        stack.callback(run.process.kill)
        name = desk.asks()
        restart_with_rejected_program(cluster[name], rejected)
        wait_until(lambda: cluster[name].rows("node", "list"), f"{name} runs again")
        desk.let_go(name)
        assert run.code() == FAILED and VERIFIER_LINE in run.text, run.text
        assert desk.ran == [name]
        wait_until(lambda: service_accepts_connections(cluster), "a client is served")
