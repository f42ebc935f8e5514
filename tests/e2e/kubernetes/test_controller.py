"""Runs the chart's controller as with `daemon: host`, between a real daemon and a mock of the API server."""

import contextlib
import json
import os
import pathlib
import subprocess

import pytest

import kernel
from cluster import BIN, Cluster
from mock_api import MockApi
from waits import eventually
from witness import spawn

CONTROLLER = BIN / "vipd-kubernetes"
POOLS = {"lan": {"addresses": ["10.77.16.0/20"], "vip": {"probe": False}}}
SLOW_S = 240
pytestmark = pytest.mark.skipif(not CONTROLLER.exists(), reason="the build lacks vipd-kubernetes, which needs libcurl and Jansson")

# The pod's files, in a mount namespace of its own. The arguments are the service account, the daemon's socket and the program.
POD = """mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io /run/vipd /run/vipd-pod &&
ln -s "$1" /run/secrets/kubernetes.io/serviceaccount && ln -s "$2" /run/vipd/control.sock &&
echo controller >/run/vipd-pod/role && exec "$3" control"""


class Bed:
    def __init__(self, node, api, process):
        self.node, self.api, self.process = node, api, process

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


@pytest.fixture
def bed():
    with Cluster(1) as cluster:
        cluster.start().wait_formed()
        node, account = cluster["a"], cluster.folder / "account"
        account.mkdir()
        (account / "namespace").write_text("lb")
        with contextlib.closing(kernel.inside(node.netns, lambda: MockApi(account))) as api:
            api.put("ConfigMap", "lb", "vipd", {"data": {"pools": json.dumps(POOLS), "kubeProxy": "false"}})
            api.put("Pod", "lb", "vipd-a", {"spec": {"nodeName": "a"}, "status": {"hostIP": node.ip4}})
            environment = os.environ | {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(api.server_address[1]),
                                        "VIPD_POD_NAME": "vipd-a", "VIPD_NODE_NAME": "a", "VIPD_NODE_ADDRESS": node.ip4,
                                        "VIPD_DAEMON": "host"}
            process = spawn(["ip", "netns", "exec", node.netns, "unshare", "--mount", "sh", "-c", POD, "sh", account, node.control,
                             CONTROLLER], env=environment, stdin=subprocess.DEVNULL)
            try:
                yield Bed(node, api, process)
                assert process.poll() is None
            finally:
                process.kill()
                process.wait()


def test_the_controller_trusts_a_new_certificate_authority(bed):
    bed.serve("before")
    bed.api.replace_authority()
    bed.serve("after")


@pytest.mark.release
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
