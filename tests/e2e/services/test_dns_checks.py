"""Tests the DNS checks of nodes and of backends with a real name server."""

import contextlib
import shutil
import socket

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, USAGE, Cluster, run
from waits import after, eventually, stays
from witness import spawn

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


# Like unbound with "interface: 0.0.0.0", this server lets the kernel choose the source of its replies.
NAME_SERVER = """import socket, sys
server = socket.socket(type=socket.SOCK_DGRAM)
server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
server.bind((sys.argv[1], 5353))
while True:
    query, client = server.recvfrom(512)
    server.sendto(query[:2] + bytes([query[2] | 0x80]) + query[3:], client)
"""


def test_a_name_server_that_replies_from_another_address_does_not_serve_the_vip():
    with Cluster(2, CALM) as cluster, contextlib.ExitStack() as stack:
        a, _ = cluster.start().wait_formed()

        def start_server(address):
            server = stack.enter_context(spawn(["ip", "netns", "exec", owner.netns, "/usr/bin/python3", "-c", NAME_SERVER, address]))
            stack.callback(server.kill)

        owner = next(node for node in cluster if node is not cluster.leader())
        start_server("0.0.0.0")
        a.vipctl("check", "add", "dns", "--dns", "nas.lan@127.0.0.1:5353", "--every", "1s", "--fall", "5")
        cluster.add_vip("10.77.1.1/16", "--name", "resolver", "--require", "dns", "--nodes", owner.name)
        row = eventually(lambda: a.vipctl("vip", "show", "resolver"), lambda row: row["outage"], every=0.2)
        assert not row["served"] and "interface-automatic" in row["serving_why"]

        start_server("10.77.1.1")
        eventually(lambda: a.vipctl("vip", "show", "resolver")["served"], True, every=0.2)


@pytest.mark.release
def test_a_name_server_behind_a_nat_rule_serves_the_vip():
    rule = "table ip own {{ chain in {{ type nat hook prerouting priority dstnat; ip daddr 10.77.1.1 udp dport 53 dnat to {}; }}; }}"
    with Cluster(1, CALM) as cluster, contextlib.ExitStack() as stack:
        (a,) = cluster.start().wait_formed()
        server = stack.enter_context(spawn(["ip", "netns", "exec", a.netns, *DNSMASQ, "--local=/test/", "--bind-interfaces",
                                            f"--listen-address=127.0.0.1,{a.ip4}"]))  # fmt: skip
        stack.callback(server.kill)
        a.exec("nft", rule.format(a.ip4))
        a.vipctl("check", "add", "dns", "--dns", "www.test", "--every", "1s", "--fall", "5")
        cluster.add_vip("10.77.1.1/16", "--name", "resolver", "--require", "dns")

        def ask_and_read_verdict():
            with kernel.inside(cluster.client, lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
                client.sendto(b"any datagram makes a conntrack entry", ("10.77.1.1", 53))
            return a.vipctl("vip", "show", "resolver")["served"]

        stays(ask_and_read_verdict, until=after(8), every=0.2)
        a.exec("nft", "flush chain ip own in; add rule ip own in ct state new counter")
        eventually(ask_and_read_verdict, False, every=0.2)
