"""Tests that a node's verdicts on backends use what the cluster knows."""

import contextlib
import http.client
import select
import shutil
import socket

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, PATIENCE_S, Cluster, ip_batch
from service_probes import serve_folder
from waits import after, eventually, stays, wait_listening

VIP, GATEWAY, BACKEND = "10.77.1.1", "10.80.0.100", "10.80.0.201"
UNFIT_WARNING = "warning: service site has no working backend if b holds its VIP"
SETTLED_S = 12  # With the default check, a standby's verdict counts for the redundancy after ten seconds.


def request_page(connection):
    connection.request("GET", "/")
    with connection.getresponse() as response:
        response.read()
        return response.status


def connect(cluster):
    connection = http.client.HTTPConnection(VIP, 80, timeout=PATIENCE_S)
    connection.auto_open = False
    kernel.inside(cluster.client, connection.connect)
    return contextlib.closing(connection)


def try_to_connect(cluster):
    """Returns the error of a new connection, or None. The client gives up before it repeats its SYN."""
    try:
        kernel.inside(cluster.client, lambda: socket.create_connection((VIP, 80), timeout=0.5)).close()
    except (TimeoutError, ConnectionRefusedError) as error:
        return type(error)
    return None


def test_a_new_backend_gets_no_client_before_its_first_check():
    """Both backends accept connections. Only the first one ever answers its check, and the test decides when."""
    with Cluster(1, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        node = cluster["a"]
        host = BackendHost(cluster, stack, "server", ["10.77.0.201/16"])

        def listen(port):
            server = stack.enter_context(kernel.inside(host.netns, lambda: socket.create_server(("", port))))
            server.settimeout(PATIENCE_S)
            return server

        working, hanging = listen(8080), listen(8081)
        cluster.start().wait_formed()
        node.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--wait")
        node.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.201:8081",
                    "--http", "/", "--every", "1h", "--time", "10m")
        first_check, _ = (stack.enter_context(server.accept()[0]) for server in (working, hanging))
        # The host refuses the clients until the load balancer has taken the port.
        assert eventually(lambda: try_to_connect(cluster), lambda error: error is not ConnectionRefusedError) is TimeoutError

        first_check.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        for _ in range(30):
            stack.enter_context(connect(cluster))
        assert select.select([hanging], [], [], 0)[0] == []


def list_lost_services(node):
    return [(row["node"], row.get("service")) for row in node.vipctl("status")["losses"]]


@pytest.mark.skipif(not shutil.which("nginx"), reason="packages are missing: tests/install all")
def test_a_new_owner_starts_from_the_verdicts_of_the_old_one():
    """The nodes have no address in the backend's subnet, so only the owner reaches the backend."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a, b = cluster["a"], cluster["b"]
        ip_batch(["link add inside up type bridge mcast_snooping 0"], cluster.bridge)
        for node in cluster:
            node.extra["interfaces"] = "[eth0, eth1]"
            ip_batch([f"link add i-{node.name} up master inside type veth peer name eth1 netns {node.netns}"], cluster.bridge)
            node.link("up", "eth1")
        server = BackendHost(cluster, stack, "server", [f"{BACKEND}/24"], bridge="inside")
        server.ip(f"route add default via {GATEWAY}")
        server.start_nginx(80)
        wait_listening(server.netns, ":80")
        cluster.start().wait_formed()
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--group", "front", "--wait")
        a.vipctl("vip", "add", f"{GATEWAY}/24", "--name", "gateway", "--dev", "eth1", "--group", "front", "--wait")
        cluster.move("web", a)
        cluster.wait_held("web", "gateway")
        a.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", BACKEND, "--all-failed", "refuse",
                 "--wait")
        eventually(b.log_text, lambda log: "backend-fails" in log)
        stays(lambda: list_lost_services(a), [], until=after(SETTLED_S), every=1)
        with connect(cluster) as connection:
            assert request_page(connection) == 200
            cluster.move("web", b)
            assert request_page(connection) == 200
        with connect(cluster) as connection:
            assert request_page(connection) == 200
        eventually(lambda: a.vipctl("service", "show", "web")["backends"][0]["state"], "up", every=0.2)
        assert not {"backend-fails", "service-down"} & {row["kind"] for row in a.vipctl("history", "--service", "web")}


@pytest.mark.release
def test_a_standby_that_reaches_no_backend_is_no_redundancy(tmp_path):
    (tmp_path / "index.html").write_text("hello")
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster
        backend = "10.77.0.201"
        ip_batch([f"addr add {backend}/16 dev eth0"], cluster.client)
        serve_folder(cluster.client, f"{backend}:8080", tmp_path)
        ip_batch([f"route add unreachable {backend}"], b.netns)
        cluster.start().wait_formed()
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100,b=50", "--wait")
        a.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{backend}:8080", "--every", "1s",
                 "--wait")
        eventually(lambda: list_lost_services(a), [("a", "site")], every=0.3)
        (prediction,) = a.vipctl("plan", "--fail", "a")["services"]
        assert "fail their check on b" in prediction["text"]
        assert a.vipctl("status")["losses"][0]["standby"] == "b"
        assert "b may take over" in a.vipctl_raw("status").stdout
        for words in [("node", "drain", "a"), ("vip", "move", "web", "--to", "b"), ("maintenance", "run", "--force")]:
            command = ("--", "true") if words[0] == "maintenance" else ()
            assert UNFIT_WARNING in a.vipctl_raw(*words, "--dry-run", *command).stderr, words
        for words in [("node", "drain", "c"), ("vip", "move", "web", "--to", "c")]:
            assert "warnings" not in a.vipctl(*words, "--dry-run"), words

        for change, undo in [
            (("vip", "set", "web", "--nodes", "a,c"), ("vip", "set", "web", "--nodes", "all")),
            (("vip", "set", "web", "--route", f"{backend}/32 dev eth0 metric 5"), ("vip", "set", "web", "--route", "none")),
        ]:
            a.vipctl(*change)
            eventually(lambda: a.vipctl("status")["survives"], True, f"the service survives after {change}")
            a.vipctl(*undo)
            eventually(lambda: list_lost_services(a), [("a", "site")])

        assert UNFIT_WARNING in a.vipctl_raw("node", "drain", "a").stderr
        a.vipctl("node", "drain", "a", "--wait")
        a.vipctl("node", "undrain", "a", "--wait")
        cluster.move("web", a)
        eventually(lambda: list_lost_services(a), [("a", "site")], every=0.3)
        ip_batch([f"route del unreachable {backend}"], b.netns)
        eventually(lambda: a.vipctl("status")["survives"], True, every=0.3)


@pytest.mark.release
def test_the_plan_counts_the_connections_that_the_next_owner_cannot_forward(tmp_path):
    (tmp_path / "index.html").write_text("hello")
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster
        reached, missed = "10.77.0.201", "10.77.0.202"
        for backend in (reached, missed):
            ip_batch([f"addr add {backend}/16 dev eth0"], cluster.client)
            serve_folder(cluster.client, f"{backend}:8080", tmp_path)
        ip_batch([f"route add unreachable {missed}"], b.netns)
        cluster.start().wait_formed()
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100,b=50", "--wait")
        a.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{reached}:8080,{missed}:8080",
                 "--every", "1s")

        def predict():
            return a.vipctl("plan", "--fail", "a")["services"][0]["text"]

        eventually(predict, lambda text: f"to {missed}:8080 would end" in text and "through b" in text, every=0.3)
        assert list_lost_services(a) == []


def test_a_fenced_node_gets_no_new_connections(tmp_path):
    """The check is too slow to notice the failure."""
    (tmp_path / "index.html").write_text("hello")
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster
        for node in cluster:
            serve_folder(node.netns, "8080", tmp_path)
        cluster.start().wait_formed()
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a,b", "--wait")
        cluster.move("web", a)
        backends = ",".join(f"{node.ip4}:8080" for node in cluster)
        a.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", backends, "--every", "1h", "--wait")
        eventually(b.log_text, lambda log: log.count("backend-passes") == 3)
        a.carry(False)
        a.kill()
        cluster.wait_held("web", but=["a"])
        for _ in range(30):
            kernel.inside(cluster.client, lambda: socket.create_connection((VIP, 80), PATIENCE_S)).close()
