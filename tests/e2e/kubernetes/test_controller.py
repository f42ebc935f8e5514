"""Runs the chart's controller as with `daemon: host`, between a real daemon and a mock of the API server."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import time

import pytest

import control
import kernel
from cluster import BIN, PATIENCE_S, Cluster, run
from mock_api import MockApi
from other_hosts import MAC, Rogue
from waits import after, eventually, stays
from witness import spawn

CONTROLLER = BIN / "vipd-kubernetes"
POOLS = {"lan": {"addresses": ["10.77.16.0/20"], "vip": {"probe": False}}}
SLOW_S = 240
METRICS_PORT = 7401
EXCLUDED = {"node.kubernetes.io/exclude-from-external-load-balancers": ""}
pytestmark = pytest.mark.skipif(not CONTROLLER.exists(),
                                reason="vipd-kubernetes is not built: it needs libcurl, Jansson and libmicrohttpd")

# The pod's files, in a mount namespace of its own. The arguments are the service account, the daemon's socket and the program.
POD = """mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io /run/vipd /run/vipd-pod &&
ln -s "$1" /run/secrets/kubernetes.io/serviceaccount && ln -s "$2" /run/vipd/control.sock &&
echo controller >/run/vipd-pod/role && exec "$3" control"""


class Bed:
    """Only the node a has a controller."""

    def __init__(self, cluster, api, process):
        self.cluster, self.node, self.api, self.process = cluster, cluster["a"], api, process

    def configure(self, pools=POOLS, has_kube_proxy=False):
        self.api.put("ConfigMap", "lb", "vipd", {"data": {"pools": json.dumps(pools), "kubeProxy": json.dumps(has_kube_proxy)}})

    def list_messages(self, name, reason):
        return [each["message"] for each in self.api.list("Event") if (each["involvedObject"]["name"], each["reason"]) == (name, reason)]

    def read_lease(self, annotation):
        return self.api.objects["Lease", "lb", "vipd"]["metadata"]["annotations"].get(annotation)

    def fetch(self, path):
        def exchange():
            with contextlib.closing(http.client.HTTPConnection(self.node.ip4, METRICS_PORT, timeout=PATIENCE_S)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.status, response.read().decode()

        return kernel.inside(self.cluster.client, exchange)

    def expose(self, name, ports=(80,)):
        """Each port has the managedFields that the API server adds. The Service keeps its status."""
        fields = {f'k:{{"port":{port},"protocol":"UDP"}}': dict.fromkeys([".", "f:name", "f:port", "f:protocol", "f:targetPort"], {})
                  for port in ports}
        listed = [{"name": f"p{port}", "protocol": "UDP", "port": port, "targetPort": port} for port in ports]
        self.api.put("Service", "ns", name, {"metadata": {"managedFields": [{"fieldsV1": fields}]},
                                             "spec": {"ports": listed, "type": "LoadBalancer"}, "status": self.read_status(name)})

    def read_status(self, name):
        return self.api.objects.get(("Service", "ns", name), {}).get("status")

    def serve(self, name, **options):
        self.expose(name, **options)
        return eventually(lambda: self.read_status(name), what=f"{name} has an address")

    def list_warnings(self):
        return {(each["involvedObject"]["name"], each["reason"]) for each in self.api.list("Event") if each["type"] == "Warning"}


@contextlib.contextmanager
def open_bed(n_nodes):
    with Cluster(n_nodes) as cluster:
        cluster.start().wait_formed()
        node, account = cluster["a"], cluster.folder / "account"
        account.mkdir()
        (account / "namespace").write_text("lb")
        with contextlib.closing(kernel.inside(node.netns, lambda: MockApi(account))) as api:
            for each in cluster:
                api.put("Pod", "lb", f"vipd-{each.name}", {"spec": {"nodeName": each.name}, "status": {"hostIP": each.ip4}})
            environment = os.environ | {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(api.server_address[1]),
                                        "VIPD_POD_NAME": "vipd-a", "VIPD_NODE_NAME": "a", "VIPD_NODE_ADDRESS": node.ip4,
                                        "VIPD_DAEMON": "host", "VIPD_METRICS_PORT": str(METRICS_PORT),
                                        "PATH": f"{BIN}:{os.environ['PATH']}"}
            process = spawn(["ip", "netns", "exec", node.netns, "unshare", "--mount", "sh", "-c", POD, "sh", account, node.control,
                             CONTROLLER], env=environment, stdin=subprocess.DEVNULL)
            try:
                bed = Bed(cluster, api, process)
                bed.configure()
                yield bed
                assert process.poll() is None
            finally:
                process.kill()
                process.wait()


@pytest.fixture
def bed():
    with open_bed(1) as opened:
        yield opened


def test_the_controller_trusts_a_new_certificate_authority(bed):
    bed.serve("before")
    bed.api.replace_authority()
    bed.serve("after")


@pytest.mark.release
def test_no_service_gets_an_address_that_another_host_answers_for(bed):
    host = Rogue(bed.cluster)
    bed.configure({"lan": {"addresses": ["10.77.16.1-10.77.16.3"]}})
    with host.has("10.77.16.1"), host.has("10.77.16.2"):
        assert bed.serve("web")["loadBalancer"]["ingress"][0]["ip"] == "10.77.16.3"
        assert "Another host answers for 10.77.16.1" in " ".join(bed.list_messages("web", "AddressInUse"))
        bed.expose("last")
        eventually(lambda: " ".join(bed.list_messages("last", "AddressNotHeld")), lambda text: MAC in text, every=0.1)
        assert bed.read_status("last") is None
    assert eventually(lambda: bed.read_status("last"), every=0.1)["loadBalancer"]["ingress"][0]["ip"] == "10.77.16.1"
    assert {row["name"] for row in bed.node.rows("vip", "list")} == {"ns.web", "ns.last"}


@pytest.mark.release
def test_a_host_that_answers_for_every_address_causes_no_search_through_the_pool(bed):
    bed.configure({"lan": {"addresses": ["10.77.16.0/24"]}})
    with Rogue(bed.cluster).answers_all_probes():
        bed.expose("web")
        eventually(lambda: " ".join(bed.list_messages("web", "AddressNotHeld")), lambda text: "every address" in text, every=0.1)
        assert bed.read_status("web") is None and bed.list_messages("web", "AddressInUse") == []


@pytest.mark.release
@pytest.mark.release
def test_the_same_document_prunes_once_that_is_asked_for(bed):
    def configure(prunes):
        document = json.dumps({"checks": {"listed": {"file": "/"}}})
        bed.api.put("ConfigMap", "lb", "vipd", {"data": {"pools": json.dumps(POOLS), "cluster": document, "prune": json.dumps(prunes)}})

    def list_checks():
        return sorted(row["name"] for row in bed.node.rows("check", "list") if row["name"] != "kube-proxy")

    configure(prunes=False)
    eventually(list_checks, ["listed"])
    bed.node.vipctl("check", "add", "omitted", "--file", "/")
    configure(prunes=True)
    eventually(list_checks, ["listed"])


def test_one_failed_renewal_of_the_lease_begins_no_new_term(bed):
    bed.serve("web")
    n_requests = len(bed.api.requests)
    bed.api.failures.append(("PUT", "Lease"))
    eventually(lambda: bed.api.requests[n_requests:], lambda new: ("PUT", "Lease", 500) in new and new[-1] == ("PUT", "Lease", 200))
    bed.serve("later")
    assert ("GET", "ConfigMap", 200) not in bed.api.requests[n_requests:]


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(600)
def test_a_huge_service_stops_no_other_and_needs_little_memory(bed, say):
    for number in range(1000):
        bed.expose(f"s{number}")
    eventually(lambda: all("loadBalancer" in (each["status"] or {}) for each in bed.api.list("Service")), timeout=SLOW_S, every=0.5)
    status = bed.serve("huge", ports=range(10000, 20000))
    assert bed.node.vipctl("vip", "show", "ns.huge")["ports"] == ["10000-19999/udp"]
    bed.expose("huge", range(10000, 34000))  # It is just small enough to be read.
    eventually(lambda: bed.node.vipctl("vip", "show", "ns.huge")["ports"], ["10000-33999/udp"], timeout=SLOW_S, every=0.5)
    bed.expose("huge", range(10000, 50000))
    eventually(bed.list_warnings, lambda warnings: ("huge", "Unreadable") in warnings, timeout=SLOW_S, every=0.5)
    bed.serve("later")
    assert bed.read_status("huge") == status and bed.node.vipctl("vip", "show", "ns.huge")["ports"] == ["10000-33999/udp"]
    peak_mb = int(pathlib.Path(f"/proc/{bed.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024
    say(f"the controller's peak was {peak_mb:.0f} MB")
    assert peak_mb < 50


@pytest.mark.skipif(not shutil.which("promtool"), reason="no Prometheus here: tests/install monitoring")
def test_the_holder_and_the_usage_of_the_pools_are_reported(bed):
    address = bed.serve("web")["loadBalancer"]["ingress"][0]["ip"]
    eventually(lambda: bed.list_messages("web", "AddressHeld"), lambda messages: f"{address} is held by the node a" in messages)
    wanted = ['vipd_pool_addresses_used{pool="lan",family="ipv4"} 1\n', 'vipd_vip_held{vip="ns.web"']
    _, text = eventually(lambda: bed.fetch("/metrics"), lambda answer: all(line in answer[1] for line in wanted), every=0.3)
    assert bed.fetch("/api/status")[0] == 404
    run("promtool", "check", "metrics", input=text)


def test_silent_clients_do_not_keep_others_from_the_metrics(bed):
    def connect():
        return socket.create_connection((bed.node.ip4, METRICS_PORT))

    bed.serve("web")
    with contextlib.ExitStack() as stack:
        for _ in range(10):
            stack.enter_context(kernel.inside(bed.cluster.client, connect))
        status, text = bed.fetch("/metrics?format=text")
    assert status == 200 and "vipd_up 1\n" in text


@pytest.mark.release
def test_an_address_is_served_without_kube_proxy_and_outside_the_subnet(bed):
    bed.configure({"far": {"addresses": ["192.0.2.1"]}}, has_kube_proxy=True)
    eventually(lambda: [row["name"] for row in bed.node.rows("check", "list")], ["kube-proxy"], every=0.3)
    bed.serve("web")
    eventually(lambda: bed.node.has("192.0.2.1"), every=0.1)
    eventually(lambda: bed.node.rows("check", "list"), [], every=0.3)


@pytest.mark.release
def test_an_address_leaves_an_excluded_node_only_for_one_that_can_hold_it():
    with open_bed(3) as bed:
        bed.node.vipctl("check", "add", "own", "--tcp", "127.0.0.1:99", "--every", "200ms")
        bed.configure({"lan": {"addresses": ["10.77.16.1"], "vip": {"require": ["own"]}}})
        eventually(lambda: bed.read_lease("vipd/only-stateless") if bed.api.list("Lease") else None)
        with listen_for_check(bed.node):
            bed.serve("web")
            eventually(lambda: bed.node.has("10.77.16.1"), every=0.1)
            eventually(lambda: bed.node.vipctl("check", "show", "own")["nodes"], {"a": "passes", "b": "fails", "c": "fails"}, every=0.1)
            bed.api.put("Node", "", "a", {"metadata": {"labels": EXCLUDED}})
            stays(lambda: bed.node.has("10.77.16.1"), True, until=after(6))
            with listen_for_check(bed.cluster["c"]):
                eventually(lambda: bed.cluster["c"].has("10.77.16.1"), timeout=SLOW_S, every=0.1)
                eventually(lambda: bed.cluster.vip("ns.web").get("nodes"), None, every=0.1)
            eventually(lambda: bed.node.has("10.77.16.1"), every=0.1)


def listen_for_check(node):
    return kernel.inside(node.netns, lambda: socket.create_server(("127.0.0.1", 99), backlog=4096))


@pytest.mark.release
@pytest.mark.parametrize("n_nodes, restarts", [(2, False), (3, False), (3, True)])
def test_services_are_served_after_the_other_members_are_lost(n_nodes, restarts, say):
    with open_bed(n_nodes) as bed:
        others = [node for node in bed.cluster if node.name != "a"]
        bed.serve("before")
        eventually(lambda: bed.read_lease("vipd/only-stateless"), "true")
        for node in others:
            node.kill()
        begun = time.monotonic()
        if restarts:
            bed.node.restart("kill")
        bed.expose("after")
        status = eventually(lambda: bed.read_status("after"), timeout=SLOW_S, every=0.1)
        eventually(lambda: bed.node.has(status["loadBalancer"]["ingress"][0]["ip"]), every=0.1)
        say(f"the new Service was served after {time.monotonic() - begun:.0f} s")
        stays(lambda: bed.read_lease("vipd/unconfirmed-takeover"), "true", until=after(5))
        for node in others:
            node.start()

        def read_after_restarts():
            restart_nodes_that_have_yielded(others)
            return bed.read_lease("vipd/unconfirmed-takeover")

        eventually(read_after_restarts, "false", timeout=SLOW_S, every=0.3)


def restart_nodes_that_have_yielded(nodes):
    """Returning nodes may elect a leader before they hear of the takeover. It then exits, and systemd would restart it."""
    for node in nodes:
        if not node.running:
            stays(lambda node=node: "which yields" in node.log_text().rpartition("--- start")[2])
            node.start()


@pytest.mark.release
def test_an_exclusive_pool_prevents_the_takeover():
    with open_bed(3) as bed:
        bed.serve("web")
        bed.configure({"lan": {**POOLS["lan"], "vip": {"stateless": False}}})
        eventually(lambda: bed.read_lease("vipd/only-stateless"), "false")
        bed.cluster["b"].kill()
        bed.cluster["c"].kill()
        [message] = eventually(lambda: bed.list_messages("web", "NoQuorum"), timeout=SLOW_S, every=0.3)
        assert "exclusive" in message
        stays(lambda: control.ask(bed.node.control, "daemon")["quorum"], False, until=after(5), every=0.3)


@pytest.mark.release
@pytest.mark.parametrize("n_nodes", [2, 3])
def test_the_daemon_refuses_the_controllers_takeover_if_a_vip_is_exclusive(n_nodes):
    with Cluster(n_nodes) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip("10.77.1.1/16")
        a, *others = cluster
        eventually(lambda: a.rows("vip", "list"))
        for node in others:
            node.kill()
        eventually(lambda: control.ask(a.control, "daemon")["quorum"], False, every=0.1)
        arguments = {"peer": "b", "only_stateless": True} | ({"peers": ["b", "c"]} if n_nodes == 3 else {})
        request = {"v": 1, "id": 1, "op": "takeover", "args": arguments, "force": True, "timeout_ms": 10000}
        reply = control._send_request(a.control, request, time.monotonic() + PATIENCE_S)
        assert reply["code"] == 3 and "exclusive" in reply["error"]
