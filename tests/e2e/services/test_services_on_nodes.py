"""Tests services whose backends are the nodes' own addresses, also on another link than the VIP's."""

import contextlib
import json
import socket

import control
import kernel
import pytest
from cluster import CALM, PATIENCE_S, Cluster, wait_until
from restarts import lengthen_leases
from service_probes import serve_folder
from waits import eventually

VIP = "10.77.1.1"
BELOW_FLOW_EXPIRY = "20s"  # A connection whose end was missed would count for a minute.


@pytest.fixture
def site(tmp_path):
    (tmp_path / "index.html").write_text("hello")
    with Cluster(3, profile=CALM, separate=True) as cluster:
        for node in cluster:
            node.extra["interfaces"] = "[eth0, eth1]"
        cluster.start().wait_formed()
        serve_folder(cluster["c"].netns, "8080", tmp_path)
        cluster["a"].vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "b,c", "--wait")
        cluster["a"].vipctl("vip", "move", "web", "--to", "b", "--wait")
        yield cluster, f"{cluster['c'].cluster_ip4}:8080"


def restart_with_fence(node, fence):
    node.extra["fence"] = fence
    node.write_config()
    node.restart()
    node.cluster.wait_formed()
    return node


def can_connect(cluster):
    with contextlib.suppress(OSError), kernel.inside(cluster.client, lambda: socket.create_connection((VIP, 80), 1)):
        return True
    return False


def fetch_page(cluster):
    with kernel.inside(cluster.client, lambda: socket.create_connection((VIP, 80), PATIENCE_S)) as connection:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        with connection.makefile("rb") as response:
            return response.read()


def test_the_first_service_forwards_when_apply_has_waited(site, tmp_path):
    cluster, backend = site
    document = tmp_path / "cluster.yaml"
    document.write_text(f'services:\n  web: {{vips: [web], ports: [80], to: ["{backend}"], allow: all}}\n')
    cluster["a"].vipctl("apply", "-f", document, "--wait")
    assert fetch_page(cluster).endswith(b"hello")


@pytest.mark.release
def test_wait_covers_the_node_of_a_backend_that_may_not_hold_the_vip(site, tmp_path):
    """Such a node checks no backend, but the clients' packets reach its own only through its eBPF programs."""
    cluster, _ = site
    a, b = cluster["a"], cluster["b"]
    serve_folder(a.netns, "8080", tmp_path)
    lengthen_leases(cluster)
    b.vipctl("leader", "transfer", "b", "--wait")

    def is_waiting_for_a():
        state = control.ask(b.control, "wait", {"service": "web", "until": "service.add"})
        assert not state["settled"]
        return "node a " in state["why"]

    a.stop()
    b.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{a.ip4}:8080")
    eventually(is_waiting_for_a, True)
    a.cont()
    b.vipctl("service", "set", "web", "--port", "80,81", "--wait")
    assert fetch_page(cluster).endswith(b"hello")


@pytest.mark.in_ci("a-nftables")
@pytest.mark.parametrize(("name", "fence"), [("a", "nftables"), ("a", "addresses"), ("c", "nftables")])
def test_a_backend_on_a_node_that_cannot_run_services_is_reached_by_snat(site, tmp_path, name, fence):
    """The VIP allows c as an owner, but not a."""
    cluster, _ = site
    node = restart_with_fence(cluster[name], fence)
    serve_folder(node.netns, "8081", tmp_path)
    node.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{node.ip4}:8081", "--wait")
    wait_until(lambda: can_connect(cluster), "the owner has learnt of the node's fault")
    assert fetch_page(cluster).endswith(b"hello")
    eventually(lambda: node.vipctl("service", "show", "web")["backends"][0]["state"], "up")


@pytest.mark.release
def test_a_backend_on_such_a_node_needs_the_vip_in_mode_direct(site, tmp_path):
    cluster, _ = site
    a = restart_with_fence(cluster["a"], "nftables")
    serve_folder(a.netns, "80", tmp_path)
    a.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", a.ip4, "--mode", "direct")
    eventually(lambda: a.vipctl("service", "show", "web")["backends"][0]["why"] or "", lambda why: "interface lo" in why)


def test_a_backend_gets_new_connections_right_after_its_daemon_has_stopped(site, tmp_path):
    """The node is not fenced yet, but its eBPF programs are gone."""
    cluster, _ = site
    a, b = cluster["a"], cluster["b"]
    serve_folder(a.netns, "8080", tmp_path)
    lengthen_leases(cluster)
    b.vipctl("leader", "transfer", "b", "--wait")  # So the owner answers `node show` from its own table.
    b.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{a.ip4}:8080", "--wait")
    a.terminate()
    eventually(lambda: b.vipctl("node", "show", "a")["leaving"], True)
    assert fetch_page(cluster).endswith(b"hello")


@pytest.mark.release
def test_closed_connections_do_not_count_when_their_backend_becomes_the_owner(site):
    cluster, backend = site
    a = cluster["a"]
    a.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{backend},{a.cluster_ip4}:8080", "--wait")

    def read_states():
        return {row["state"] for row in a.vipctl("service", "show", "web")["backends"]}

    wait_until(lambda: read_states() == {"up", "down"}, "only the backend on c is used", every=0.2)
    for _ in range(10):
        assert fetch_page(cluster).endswith(b"hello")
    a.vipctl("vip", "move", "web", "--to", "c", "--wait")
    a.vipctl("service", "drain", "web", backend, "--force", "--wait", "--timeout", BELOW_FLOW_EXPIRY)


def test_a_backend_that_joins_the_cluster_loses_no_client():
    with Cluster(2, CALM, founders=1) as cluster:
        a, b = cluster
        cluster.start("a")
        wait_until(lambda: cluster.can_hold("a"))
        cluster.add_vip(f"{VIP}/16", "--name", "web", "--nodes", "a")
        with kernel.inside(b.netns, lambda: socket.create_server(("", 80), backlog=socket.SOMAXCONN)) as server:
            a.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", b.ip4, "--wait")

            def does_server_see_client():
                with kernel.inside(cluster.client, lambda: socket.create_connection((VIP, 80), PATIENCE_S)) as client:
                    retransmissions = client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104)[100:]
                    assert not any(retransmissions), "a SYN was lost"
                    client.sendall(b"?")
                    while True:
                        connection, (peer, _) = server.accept()
                        with connection, contextlib.suppress(ConnectionResetError):
                            if connection.recv(1):  # A check sends nothing.
                                return peer == client.getsockname()[0]

            assert not does_server_see_client()
            a.vipctl("node", "add", "b", b.endpoint)
            b.extra["join"] = json.dumps([a.endpoint])
            b.write_config()
            b.start()
            wait_until(does_server_see_client, "b sees the client's own address", every=0.005)
