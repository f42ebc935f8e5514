"""Tests the DNS checks of nodes and of backends with a real name server."""

import contextlib
import shutil

import pytest
from backend_hosts import BackendHost
from cluster import USAGE, Cluster, run
from waits import eventually

ANSWERS, REFUSES, HAS_NO_SERVER = "10.77.0.201", "10.77.0.202", "10.77.0.203"
DNSMASQ = ("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file=", "--user=root")

pytestmark = pytest.mark.skipif(not shutil.which("dnsmasq"), reason="packages are missing: tests/install all")


@pytest.fixture(scope="module")
def node():
    with Cluster(1) as cluster, contextlib.ExitStack() as stack:
        hosts = [BackendHost(cluster, stack, at[-3:], [f"{at}/16", f"fd77::{at[-3:]}/64"]) for at in (ANSWERS, REFUSES, HAS_NO_SERVER)]
        for host in hosts:
            run("ip", "netns", "exec", host.netns, "sysctl", "-qw", "net.ipv4.icmp_echo_ignore_all=1")
        hosts[0].start(*DNSMASQ, "--local=/test/", "--host-record=www.test,192.0.2.1")
        hosts[1].start(*DNSMASQ)
        cluster.start().wait_formed()
        yield cluster["a"]


def test_a_backend_must_answer_the_query(node):
    def read_states():
        return [(backend["state"], "REFUSED" in str(backend.get("why"))) for backend in node.rows("service", "list")[0]["backends"]]

    node.vipctl("vip", "add", "10.77.1.1/16", "--name", "resolver", "--wait")
    add = ("service", "add", "dns", "--allow", "all", "--vip", "resolver", "--port", "53/udp",
           "--to", f"{ANSWERS},{REFUSES},{HAS_NO_SERVER}")
    node.vipctl(*add, "--dns", f"www.test@{ANSWERS}", code=USAGE)
    node.vipctl(*add, "--dns", "www.test")
    eventually(read_states, [("up", False), ("down", True), ("down", False)], every=0.2)
    assert "dns: www.test" in node.vipctl_raw("export").stdout


def test_a_name_server_that_drops_pings_passes_the_default_check(node):
    node.vipctl("vip", "add", "10.77.1.3/16", "--name", "quiet", "--wait")
    node.vipctl("service", "add", "quiet", "--allow", "all", "--vip", "quiet", "--port", "53/udp", "--to", f"{ANSWERS},{HAS_NO_SERVER}",
                "--every", "200ms")

    def read_states():
        return [(backend["state"], backend.get("why")) for backend in node.vipctl("service", "show", "quiet")["backends"]]

    eventually(read_states, lambda states: states[0][0] == "up" and states[1] == ("down", "nothing is listening on the port"), every=0.2)
    eventually(lambda: node.vipctl("vip", "show", "quiet")["served"], True)


def test_a_check_of_a_node_passes_on_noerror_and_nxdomain(node):
    targets = {"found": f"www.test@{ANSWERS}", "missing": "missing.test.@[fd77::201]:53", "refused": f"www.test@{REFUSES}", "own": "test"}
    for name, target in targets.items():
        node.vipctl("check", "add", name, "--dns", target, "--every", "1s", "--fall", "1")
    node.vipctl("vip", "add", "10.77.1.2/16", "--require", ",".join(targets))
    expected = {"found": "passes", "missing": "passes", "refused": "fails", "own": "fails"}
    eventually(lambda: {name: node.vipctl("check", "show", name)["nodes"].get("a") for name in targets}, expected, every=0.2)
