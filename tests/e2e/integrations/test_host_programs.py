"""Tests that real programs on a node see a VIP as an ordinary address.

The host's own address stays the first one of its interface. If a VIP is the only address of its
interface, NAT, DHCP servers and DNS servers can use it."""

import contextlib
import re
import shutil
import socket
import struct
import subprocess

import pytest

import kernel
from cluster import CALM, Cluster, ip_batch, run, wait_until
from kubeadm import needs_kubernetes, run_kubeadm_phase
from witness import spawn

SHARED_VIP = "10.77.1.1"  # a VIP on eth0, in the subnet of the node's own address
LONE_VIP, LONE_VIP6 = "203.0.113.10", "2001:db8:1::10"  # VIPs on eth1, which has no other address
NEIGHBOUR, NEIGHBOUR6 = "203.0.113.1", "2001:db8:1::1"  # addresses of the host at the other end of eth1
SERVER, SERVER6 = "198.51.100.80", "2001:db8:80::80"  # addresses of a server that is reached through the neighbour
N_CONNECTIONS = 20
DNS_NOERROR = 0
DNS_RCODE_MASK = 0xF

MASQUERADE = """
table inet nat {
    chain postrouting {
        type nat hook postrouting priority srcnat;
        oifname eth1 masquerade
    }
}
"""


def skip_without_program(program, hint):
    return pytest.mark.skipif(not shutil.which(program), reason=f"{program} is not on the PATH: {hint}")


needs_dnsmasq = skip_without_program("dnsmasq", "tests/install routers")


@pytest.fixture
def cluster():
    """Starts one node. Its eth0 has addresses and leads to the client; its eth1 has none and leads to the neighbour."""
    with Cluster(1, profile=CALM) as made:
        node = made["a"]
        node.extra["interfaces"] = "[eth0, eth1]"
        made.neighbour = f"{made.prefix}-neighbour"
        made.netns.append(made.neighbour)
        ip_batch([f"netns add {made.neighbour}"])
        for netns in (node.netns, made.neighbour):
            kernel.sysctl(netns, ipv6__conf__default__accept_dad=0)
        ip_batch([f"link add eth1 up type veth peer name eth0 netns {made.neighbour}"], node.netns)
        ip_batch(["link set lo up", "link set eth0 up", f"addr add {NEIGHBOUR}/24 dev eth0", f"addr add {NEIGHBOUR6}/64 dev eth0",
                  f"addr add {SERVER}/32 dev lo", f"addr add {SERVER6}/128 dev lo"], made.neighbour)  # fmt: skip
        made.start().wait_formed()
        wait_until(lambda: any(link["name"] == "eth1" and link["up"] for link in node.vipctl("node", "show", "a")["links"]),
                   "the cluster knows that eth1 is up")  # fmt: skip
        yield made


@contextlib.contextmanager
def run_server(node, command, ready):
    """Runs a server on the node during the block, which begins when the server has logged `ready`."""
    log = node.folder / f"{command[0]}.log"
    with open(log, "w") as output:
        process = spawn(["ip", "netns", "exec", node.netns, *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        wait_until(lambda: process.poll() is not None or re.search(ready, log.read_text()), f"{command[0]} is ready")
        assert process.poll() is None, f"{command[0]} has ended"
        yield
    finally:
        process.kill()
        process.wait()
        print(log.read_text())


def run_dnsmasq(node, *options):
    # With --no-daemon, dnsmasq keeps its user, and so the kernel still kills it when the test's process dies.
    command = ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--no-ping",
               f"--dhcp-leasefile={node.folder}/leases", *options]  # fmt: skip
    return run_server(node, command, "started, version")


def request_dhcp_lease(netns, folder):
    """Returns the first lease that a DHCP client gets on eth0."""
    script = folder / "print-lease"
    script.write_text('#!/bin/sh\n[ "$1" != bound ] || echo "lease $subnet $serverid $router $dns"\n')
    script.chmod(0o755)
    done = run("ip", "netns", "exec", netns, "busybox", "udhcpc", "--foreground", "--quit", "--now", "-i", "eth0", "-t", "20", "-T", "1",
               "-s", script, check=False)  # fmt: skip
    lease = re.search(r"^lease (.+)$", done.stdout, re.MULTILINE)
    assert lease, f"the client got no lease:\n{done.stderr}"
    return dict(zip(("netmask", "server", "router", "dns"), lease[1].split(), strict=True))


def query_dns(netns, server):
    """Returns the response code of a query for the address of www.test, or None if the server does not reply."""
    query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + b"\3www\4test\0" + struct.pack("!2H", 1, 1)
    with kernel.inside(netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
        client.settimeout(1)
        for _ in range(20):
            client.sendto(query, (server, 53))
            with contextlib.suppress(TimeoutError):
                return client.recv(512)[3] & DNS_RCODE_MASK
    return None


def get_source_address_seen_by_listener(listener, netns):
    """Connects from the namespace to the listener, and returns the source address that the listener sees."""
    with kernel.inside(netns, lambda: socket.create_connection(listener.getsockname()[:2], timeout=30)):
        accepted, peer = listener.accept()
        accepted.close()
        return peer[0]


def test_hostname_lists_the_hosts_address_first(cluster):
    node = cluster.add_vip(f"{SHARED_VIP}/16")
    assert node.exec("hostname", "-I").stdout.split()[:2] == [node.ip4, SHARED_VIP]


@needs_dnsmasq
def test_dnsmasq_identifies_itself_by_the_hosts_address(cluster):
    node = cluster.add_vip(f"{SHARED_VIP}/16")
    with run_dnsmasq(node, "--interface=eth0", "--dhcp-range=10.77.2.1,10.77.2.99"):
        lease = request_dhcp_lease(cluster.client, cluster.folder)
    assert lease == {"netmask": "255.255.0.0", "server": node.ip4, "router": node.ip4, "dns": node.ip4}


@needs_kubernetes
def test_kubeadm_puts_the_host_address_in_etcd_certificates(cluster):
    node = cluster.add_vip(f"{SHARED_VIP}/16")
    # kubeadm chooses an address of the interface that has the default route.
    ip_batch(["route add default via 10.77.0.250"], node.netns)
    certificates = node.folder / "pki"
    for phase in ("etcd-ca", "etcd-server", "etcd-peer"):
        run_kubeadm_phase(node, "certs", phase)
    for name in ("server", "peer"):
        names = run("openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", certificates / "etcd" / f"{name}.crt").stdout
        assert re.findall(r"IP Address:(10\.[\d.]+)", names) == [node.ip4]


@pytest.mark.parametrize("family", [socket.AF_INET, socket.AF_INET6], ids=["IPv4", "IPv6"])
def test_masquerade_uses_a_vip_that_is_the_only_address(cluster, family):
    node = cluster["a"]
    if family == socket.AF_INET:
        vip, length, gateway, next_hop, server = LONE_VIP, 24, node.ip4, NEIGHBOUR, SERVER
    else:
        vip, length, gateway, next_hop, server = LONE_VIP6, 64, node.ip6, NEIGHBOUR6, SERVER6
    kernel.sysctl(node.netns, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
    node.exec("nft", "-f", "-", input=MASQUERADE)
    ip_batch([f"route add default via {gateway}"], cluster.client)
    cluster.add_vip(f"{vip}/{length}", "--dev", "eth1", "--route", f"default via {next_hop}")
    wait_until(lambda: node.exec("ip", "route", "get", server, check=False).returncode == 0, "the node has the VIP's route")

    with kernel.inside(cluster.neighbour, lambda: socket.create_server((server, 80), family=family)) as listener:
        assert [get_source_address_seen_by_listener(listener, cluster.client) for _ in range(N_CONNECTIONS)] == [vip] * N_CONNECTIONS
        assert get_source_address_seen_by_listener(listener, node.netns) == vip


@needs_dnsmasq
def test_dnsmasq_learns_the_netmask_of_its_range_from_a_vip(cluster):
    node = cluster.add_vip(f"{LONE_VIP}/24", "--dev", "eth1")
    with run_dnsmasq(node, "--interface=eth1", "--dhcp-range=203.0.113.100,203.0.113.199"):
        lease = request_dhcp_lease(cluster.neighbour, cluster.folder)
    assert lease == {"netmask": "255.255.255.0", "server": LONE_VIP, "router": LONE_VIP, "dns": LONE_VIP}


@needs_dnsmasq
def test_dnsmasq_counts_the_subnet_of_a_vip_as_local(cluster):
    node = cluster.add_vip(f"{LONE_VIP}/24", "--dev", "eth1")
    with run_dnsmasq(node, "--local-service", f"--host-record=www.test,{SERVER}"):
        assert query_dns(cluster.neighbour, LONE_VIP) == DNS_NOERROR


@skip_without_program("named", "tests/install")
def test_bind9_counts_the_subnet_of_a_vip_among_localnets(cluster):
    node = cluster.add_vip(f"{LONE_VIP}/24", "--dev", "eth1")
    (node.folder / "zone").write_text(f"$TTL 60\n@ SOA www root 1 60 60 60 60\n@ NS www\nwww A {SERVER}\n")
    (node.folder / "named.conf").write_text(f"""
        options {{
            directory "{node.folder}"; pid-file none; session-keyfile none;
            recursion no; dnssec-validation no; notify no;
            allow-query {{ localnets; }};
        }};
        controls {{ }};
        zone "test" {{ type primary; file "zone"; }};
    """)
    with run_server(node, ["named", "-g", "-n", "1", "-c", node.folder / "named.conf"], r" running\n"):
        assert query_dns(cluster.neighbour, LONE_VIP) == DNS_NOERROR
