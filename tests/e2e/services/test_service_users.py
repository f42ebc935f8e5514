"""Tests services in the ways that users of keepalived, HAProxy or a cloud's load balancer would use them."""

import contextlib
import itertools
import socket
import subprocess

import kernel
import pytest
from cluster import CALM, DONE, NOT_FOUND, PATIENCE_S, TIMED_OUT, USAGE, Cluster, ip, wait_until
from reported import list_findings
from waits import wait_listening
from witness import spawn

BACKENDS = (201, 202, 203)
SOURCE_PORTS = range(20000, 20200)  # They are below the ports that the kernel gives to other connections.

# This server sends its own address, and then echoes everything that it receives.
SERVER = """
import socketserver, sys, threading
class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.sendall(f"{self.request.getsockname()[0]}\\n".encode())
        while heard := self.request.recv(4096):
            self.request.sendall(heard)
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128
for number in sys.argv[1:]:
    for port in (80, 8080):
        threading.Thread(target=Server((f"10.77.0.{number}", port), Echo).serve_forever).start()
print("ready", flush=True)
"""


@pytest.fixture(scope="module")
def running_cluster():
    """Starts a cluster with the VIPs web and other, and three servers on the client's host. Each test creates its own services."""
    with Cluster(3, profile=CALM) as cluster:
        for number in BACKENDS:
            ip("-n", cluster.client, "addr", "add", f"10.77.0.{number}/16", "dev", "eth0")
        command = ["ip", "netns", "exec", cluster.client, "/usr/bin/python3", "-c", SERVER, *map(str, BACKENDS)]
        server = spawn(command, stdout=subprocess.PIPE)
        assert server.stdout.readline()
        cluster.start().wait_formed()
        for number, name in ((1, "web"), (2, "other")):
            cluster["a"].vipctl("vip", "add", f"10.77.1.{number}/16", "--name", name, "--wait")
        yield cluster
        server.kill()
        server.wait()


@pytest.fixture
def node(running_cluster):
    yield running_cluster["a"]
    for row in running_cluster["a"].rows("service", "list"):
        running_cluster["a"].vipctl("service", "del", row["name"])


def connect_to_service(cluster, vip="10.77.1.1", port=80, source=0):
    """Opens a connection from the witness's host. Returns the socket and the address of the backend that accepted it."""

    def open_connection():
        one = socket.socket()
        one.settimeout(10)
        one.bind(("", source))
        one.connect((vip, port))
        return one, one.recv(100).decode().strip()

    return kernel.inside(cluster.watcher, open_connection)


def get_backend_weights(node, name="shop"):
    row = next(row for row in node.rows("service", "list") if row["name"] == name)
    return {f"{each['address'].rsplit('.', 1)[1]}:{each['port']}": each["weight"] for each in row["backends"]}


def run_expecting_error(node, code, *args):
    done = node.vipctl_raw(*args)
    assert done.returncode == code, done
    return done.stderr


def test_single_backends_can_be_added_and_removed(node):
    """With --add and --remove, a user need not repeat the whole pool, and does not undo another administrator's concurrent change."""
    change = ["service", "set", "shop"]
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201,10.77.0.202:8080=50")
    node.vipctl(*change, "--add", "10.77.0.203")
    assert get_backend_weights(node) == {"201:80": 100, "202:8080": 50, "203:80": 100}
    node.vipctl(*change, "--add", "10.77.0.203=7,10.77.0.202:8080")  # The first backend gets a new weight, and the second keeps its weight.
    assert get_backend_weights(node) == {"201:80": 100, "202:8080": 50, "203:80": 7}
    node.vipctl(*change, "--remove", "10.77.0.203", "--add", "10.77.0.203:8080")
    assert get_backend_weights(node) == {"201:80": 100, "202:8080": 50, "203:8080": 100}
    assert "10.77.0.9" in run_expecting_error(node, NOT_FOUND, *change, "--remove", "10.77.0.9")
    assert "localhost" in run_expecting_error(node, USAGE, *change, "--add", "localhost")
    assert "needs a backend" in run_expecting_error(node, USAGE, *change, "--remove", "10.77.0.201,10.77.0.202,10.77.0.203")
    assert len(get_backend_weights(node)) == 3
    assert [row["changed"] for row in node.rows("history") if row["kind"] == "service-set"][-1] == ["to"]


def test_dry_run_predicts_which_connections_a_change_ends(running_cluster, node):
    """Removing a port or a VIP from a service ends its connections, exactly as the dry run predicts."""
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80,81", "--to", "10.77.0.201:80,10.77.0.202:80",
                "--wait")
    with contextlib.closing(connect_to_service(running_cluster)[0]) as one:
        wait_until(lambda: count_open_connections(node) == 1, "it is counted")
        planned = {}
        for args in (["--vip", "other"], ["--vip", "web,other"], ["--port", "8080"], ["--port", "80"], ["--port", "80-82"]):
            planned[args[1]] = node.vipctl("service", "set", "shop", *args, "--dry-run")["services"][0]["ended"]
        assert planned == {"other": 1, "web,other": 0, "8080": 1, "80": 1, "80-82": 0}, planned
        one.sendall(b"still")
        assert one.recv(100) == b"still"
        node.vipctl("service", "set", "shop", "--vip", "other", "--wait")
        with pytest.raises(ConnectionResetError):  # The reset arrives although the client sends nothing.
            one.recv(100)


def count_open_connections(node):
    return sum(each["connections"] for each in node.vipctl("service", "show", "shop")["backends"])


def test_explain_predicts_the_backend_of_a_client(running_cluster, node):
    """`explain service` must be right for clients outside the cluster, clients on the VIP's owner, IPv6
    clients, and a VIP that no node holds."""
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201,10.77.0.202,10.77.0.203",
                "--wait")

    def explain_service_for_client(client):
        return node.vipctl("explain", "service", "shop", "--client", client)

    for port in SOURCE_PORTS[:6]:
        one, backend = connect_to_service(running_cluster, source=port)
        one.close()
        assert explain_service_for_client(f"10.77.0.199:{port}")["backend"] == f"{backend}:80"
    owner = running_cluster.owner("web")
    # In `explain service`, a loopback client address stands for processes on the VIP's owner.
    backend_for_loopback = explain_service_for_client("127.0.0.1:40001")["backend"]
    assert backend_for_loopback == explain_service_for_client(f"{owner.ip4}:40001")["backend"] is not None
    assert explain_service_for_client("[fd77::9]:40001")["cause"] == "no-vip-of-family"
    node.vipctl("vip", "disable", "web", "--wait")
    unserved = explain_service_for_client("10.77.0.199:40001")
    assert (unserved["cause"], unserved["backend"]) == ("vip-unheld", None)
    assert "no node holds web" in node.vipctl_raw("service", "list", "-o", "table").stdout
    node.vipctl("vip", "enable", "web", "--wait")


def test_protocol_names_are_case_insensitive(node):
    row = node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "25,53/UDP", "--to", "10.77.0.201")["service"]
    assert (row["ports"], row["protocol"]) == ([25, 53], "udp")


def test_health_check_on_another_port_is_shown(node):
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201", "--check-port", "8080")
    assert "check: port 8080 every 1s" in node.vipctl_raw("service", "show", "shop", "-o", "table").stdout
    assert "up to the interval" in run_expecting_error(node, USAGE, "service", "set", "shop", "--time", "2s")


def test_history_can_be_filtered_by_service(node):
    """The service has the same name as a VIP, whose events must not appear."""
    node.vipctl("service", "add", "web", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201")
    node.vipctl("service", "set", "web", "--sticky", "client")
    for command in ("history", "events"):
        assert [row["kind"] for row in node.vipctl(command, "--service", "web")][-2:] == ["service-add", "service-set"]
        assert {row["kind"].split("-")[0] for row in node.vipctl(command, "--service", "web")} == {"service"}
    assert "other" in run_expecting_error(node, NOT_FOUND, "history", "--service", "other")


def test_a_backend_that_was_replaced_is_checked_before_it_is_used(running_cluster, node):
    """This imitates a deployment: the backend is drained, stopped, and undrained before its new server is up."""
    ask = ["ip", "netns", "exec", running_cluster.watcher, "curl", "-s", "-f", "-m", "5", "-o", "/dev/null", "http://10.77.1.1:81/GPL-2"]
    undrain = ["service", "undrain", "shop", "10.77.0.201"]
    with contextlib.ExitStack() as stack:
        old = start_web_server(stack, running_cluster, 201)
        start_web_server(stack, running_cluster, 202)
        node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "81", "--to", "10.77.0.201,10.77.0.202",
                    "--fall", "100", "--wait")
        wait_until(lambda: get_backend_states(node) == ["up", "up"], "both are up")
        node.vipctl("service", "drain", "shop", "10.77.0.201", "--wait")
        old.kill()
        listeners = ["ip", "netns", "exec", running_cluster.client, "ss", "-Hlnt", "src", "10.77.0.201:81"]
        wait_until(lambda: not subprocess.check_output(listeners), "the server's children have closed its socket too")
        node.vipctl(*undrain)
        assert [subprocess.run(ask, check=False).returncode for _ in range(12)] == [0] * 12
        assert "does not pass its check" in run_expecting_error(node, TIMED_OUT, *undrain, "--wait", "--timeout", "3s")
        start_web_server(stack, running_cluster, 201)
        node.vipctl(*undrain, "--wait")
        assert get_backend_states(node) == ["up", "up"]


def start_web_server(stack, cluster, number):
    command = ["busybox", "httpd", "-f", "-p", f"10.77.0.{number}:81", "-h", "/usr/share/common-licenses"]
    server = spawn(["ip", "netns", "exec", cluster.client, *command], stderr=subprocess.DEVNULL)
    stack.callback(server.wait)
    stack.callback(server.kill)
    wait_listening(cluster.client, f"10.77.0.{number}:81")
    return server


def get_backend_states(node):
    return [backend["state"] for backend in node.vipctl("service", "show", "shop")["backends"]]


def apply_services(node, *services):
    """Applies a document with these lines as its services. Returns the warnings that name a backend."""
    path = node.cluster.folder / "services.yaml"
    path.write_text("services:\n" + "".join(f"  {service}\n" for service in services))
    done = node.vipctl_raw("apply", "--prune", "-f", path, "--wait", "--timeout", f"{PATIENCE_S}s")
    assert done.returncode == DONE, done
    return [line for line in done.stderr.splitlines() if "backend" in line]


def describe_service(name, port, backend_port, vip="web"):
    return f"{name}: {{vips: [{vip}], ports: [{port}], to: ['10.77.0.201:{backend_port}'], allow: all, check: {{every: 3s, timeout: 3s}}}}"


def test_document_warns_of_failing_backends_of_the_services_that_it_changes(node):
    working, refusing = describe_service("shop", 80, 8080), describe_service("blog", 81, 82)
    assert apply_services(node, working) == []
    (warning,) = apply_services(node, working, refusing)
    assert "service blog: backend 10.77.0.201:82: " in warning and "connection refused" in warning

    assert apply_services(node, describe_service("shop", 88, 8080), refusing) == [], "blog has not changed"
    *named, summary = apply_services(node, *(describe_service(f"app{number}", 90 + number, 82) for number in range(7)))
    assert len(named) == 5 and " 7 " in summary


def test_document_does_not_warn_of_the_backends_of_a_disabled_vip(node):
    node.vipctl("vip", "add", "10.77.1.9/16", "--name", "later", "--disabled", "--wait")
    assert apply_services(node, describe_service("shop", 80, 8080, vip="later")) == []
    node.vipctl("service", "del", "shop")
    node.vipctl("vip", "del", "later", "--wait")


def test_service_change_warns_of_failing_backends_at_once(node):
    """A problem that no node can overcome is reported even without --wait."""
    change = ["service", "set", "shop"]
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201,10.77.0.202", "--wait")
    assert node.vipctl_raw(*change, "--check-port", "8080", "--wait").stderr == ""
    node.vipctl(*change, "--check-port", "82", "--fall", "100")  # With --wait, this would fail, because it breaks the service.
    done = node.vipctl_raw(*change, "--fall", "99", "--wait", "--timeout", "60s")
    assert done.returncode == DONE and "backend 10.77.0.201:80: its last check failed: connection refused (2 of 2 " in done.stderr, done

    # vipctl waits only briefly for the warning about the missing program, because the change itself is
    # already made. So the test repeats the command until the warning appears.
    def missing_program_is_reported():
        done = node.vipctl_raw(*change, "--exec", "nosuch")
        assert done.returncode == DONE, done
        return "program nosuch: " in done.stderr

    wait_until(missing_program_is_reported, "it says that there is no such program")


def test_allow_list_applies_to_processes_on_the_owner(running_cluster, node):
    """--allow also applies to the owner's own processes, and `explain` knows which source address they use."""
    own, outside = running_cluster.owner("web"), running_cluster.watcher
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201", "--wait")

    def connect_from(netns):
        one = kernel.inside(netns, lambda: socket.create_connection(("10.77.1.1", 80), 1))
        one.settimeout(PATIENCE_S)  # The kernel accepts a connection, but the greeting needs the server's process.
        return one

    def gets_reply(netns):
        try:
            with connect_from(netns) as one:
                return one.recv(100) == b"10.77.0.201\n"
        except OSError:
            return False

    def is_client_allowed(client):
        return node.vipctl("explain", "service", "shop", "--client", client)["allowed"]

    for who, address in ((own.netns, f"{own.ip4}/32"), (outside, "10.77.0.199/32")):
        with connect_from(own.netns) as first, connect_from(outside) as second:
            assert first.recv(100) == second.recv(100) == b"10.77.0.201\n"
            node.vipctl("service", "set", "shop", "--allow", address, "--wait")
            assert (gets_reply(own.netns), gets_reply(outside)) == (who == own.netns, who == outside)
            assert (is_client_allowed("127.0.0.1"), is_client_allowed("10.77.0.199")) == (who == own.netns, who == outside)
            for one, netns in ((first, own.netns), (second, outside)):
                one.settimeout(10 if netns != who else 0.5)
                # The reset arrives although the client sends nothing.
                with pytest.raises(ConnectionResetError if netns != who else TimeoutError):
                    one.recv(100)
        node.vipctl("service", "set", "shop", "--allow", "all", "--wait")


def test_ipv6_backend_that_seems_to_include_a_port_causes_a_warning(running_cluster, node):
    running_cluster["a"].vipctl("vip", "add", "fd77::1:1/64", "--name", "six")
    add = ["service", "add", "shop", "--allow", "all", "--vip", "six", "--port", "80", "--to"]
    assert node.vipctl(*add, "[fd77::201]:80,fd77::202,fd77::192:168:0:11").get("warnings") is None
    for how in (["--dry-run"], []):
        warned = node.vipctl("service", "set", "shop", "--to", "fd77::201:80", *how)
        assert ["for port 80, write [fd77::201]:80" in text for text in warned["warnings"]] == [True]


def test_explain_without_a_client_port_lists_all_possible_backends(running_cluster, node):
    """An operator who hears that a client gets no reply rarely knows the client's source port."""
    ask = ["explain", "service", "shop"]
    node.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", "10.77.0.201,10.77.0.202",
                "--allow", "10.77.0.0/16", "--wait")  # fmt: skip
    for answer in (node.vipctl(*ask), node.vipctl(*ask, "--client", "10.77.0.199")):
        assert (answer["any"], answer["backend"], answer["why"]) == (True, None, None)
        assert [row["used"] for row in answer["backends"]] == [True, True]
    assert node.vipctl(*ask, "--client", "192.0.2.9")["cause"] == "client-not-allowed"
    assert "nobody" in run_expecting_error(node, USAGE, *ask, "--client", "nobody")
    node.vipctl("service", "drain", "shop", "10.77.0.201")
    assert node.vipctl(*ask)["backend"] == "10.77.0.202:80"


@pytest.mark.release
def test_backend_that_passes_checks_but_ignores_clients_is_reported(running_cluster, node):
    """Health checks come from the node's own address. Client packets come from the VIP, which the backend's firewall drops."""
    rules = "table inet own {\n chain in {\n type filter hook input priority 0\n ip saddr 10.77.1.1 ip daddr 10.77.0.201 drop\n }\n}\n"
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201,10.77.0.202", "--wait")
    wait_until(lambda: get_backend_states(node) == ["up", "up"], "both are up")

    def get_first_backend():
        return node.vipctl("service", "show", "shop")["backends"][0]

    kernel.inside(running_cluster.client, lambda: subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True))
    try:
        ports = (port for port in SOURCE_PORTS[6:] if node.vipctl(*CLIENT, f"10.77.0.199:{port}")["backend"] == "10.77.0.201:80")
        with contextlib.ExitStack() as stack:
            for port in itertools.islice(ports, 3):
                stack.enter_context(kernel.inside(running_cluster.watcher, lambda port=port: start_connecting(port)))
            wait_until(lambda: get_first_backend().get("unanswered") == 3, "they are counted")
            assert get_first_backend()["cause"] == "unanswered" and "10.77.1.1" in get_first_backend()["why"]
            assert "10.77.0.201" in list_findings(node, "backend-unresponsive")[0]["text"]
            assert node.vipctl("explain", "service", "shop")["backends"][0]["cause"] == "unanswered"
    finally:
        kernel.inside(running_cluster.client, lambda: subprocess.run(["nft", "delete", "table", "inet", "own"], check=True))


CLIENT = ["explain", "service", "shop", "--client"]


def start_connecting(port):
    """Starts a non-blocking connection from the given source port, and returns its socket."""
    one = socket.socket()
    one.setblocking(False)
    one.bind(("", port))
    one.connect_ex(("10.77.1.1", 80))
    return one


def test_status_says_which_backends_are_down(node):
    assert "services" not in node.vipctl("status")
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80",
                "--to", "10.77.0.201,10.77.0.202:82,10.77.0.203", "--fall", "1")
    node.vipctl("service", "drain", "shop", "10.77.0.203")
    wanted = {"total": 1, "backends": 3, "up": 1, "draining": 1, "down": ["shop 10.77.0.202:82"]}
    wait_until(lambda: node.vipctl("status")["services"] == wanted, "one is down")
    assert "1 service: 1 of 3 backends up, 1 draining; down: shop 10.77.0.202:82\n" in node.vipctl_raw("status").stdout
    up, down, drained = node.vipctl("service", "show", "shop")["backends"]
    assert up["since_ms"] > 0 and down["since_ms"] > 0 and "since_ms" not in drained
