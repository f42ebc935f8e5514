"""Tests a cluster of two routers and a witness. The routers have a gateway VIP on each of 256 interfaces."""

import signal
import socket

import pytest

import kernel
from bounds import timed_in_release
from cluster import CALM, UNSAFE, Cluster, ip_batch, wait_until
from restarts import LONG_LEASE
from waits import eventually, stays

LIMIT = 256
WAIT_S = 30


def get_gateway_address(vlan):
    return f"10.{100 + vlan // 256}.{vlan % 256}.1"


def get_host_address(vlan, number):
    return f"{get_gateway_address(vlan)[:-1]}{number}/24"


def make_routers(cluster):
    """Makes c a witness, and returns the two other nodes."""
    cluster["c"].extra["witness"] = "true"
    return cluster["a"], cluster["b"]


def add_vlans(cluster, vlans, own_addresses):
    """Connects the two routers by one more bridge for each VLAN. Each bridge has an address of its own,
    which acts as the client in that VLAN."""
    routers = cluster["a"], cluster["b"]
    lines = []
    for vlan in vlans:
        lines += [f"link add lan{vlan} up type bridge mcast_snooping 0", f"addr add {get_host_address(vlan, 100)} dev lan{vlan}"]
        for node in routers:
            port = f"{node.name}{vlan}"
            lines += [f"link add name {port}p type veth peer name v{vlan} netns {node.netns}", f"link set {port}p master lan{vlan} up"]
    ip_batch(lines, cluster.bridge)
    for number, node in enumerate(routers, 2):
        lines = [f"link set v{vlan} up" for vlan in vlans]
        lines += [f"link property add dev v{vlan} altname vlan{vlan}" for vlan in vlans]
        if own_addresses:
            lines += [f"addr add {get_host_address(vlan, number)} dev v{vlan}" for vlan in vlans]
        ip_batch(lines, node.netns)


def list_links_up(cluster, node):
    return {link["name"] for link in cluster["c"].vipctl("node", "show", node.name)["links"] if link["up"]}


def write_document(cluster, vips):
    """Writes a document with these VIPs in one group, and returns its path. `vips` maps addresses to interfaces or None."""
    lines = ["vips:"]
    for number, (address, dev) in enumerate(vips.items()):
        lines += [f"  gw{number}:", f"    address: {address}", "    group: router"]
        if dev:
            lines.append(f"    dev: {dev}")
    document = cluster.folder / "cluster.yaml"
    document.write_text("\n".join(lines) + "\n")
    return document


def host_has_address(netns, address):
    """Returns whether some host has the address, which shows in a refused connection to a closed port."""

    def probe_closed_port():
        with socket.socket() as client:
            client.settimeout(1)
            try:
                client.connect((address, 9))
            except ConnectionRefusedError:
                return True
            except OSError:
                return False
        return True

    return kernel.inside(netns, probe_closed_port)


def wait_served(cluster, vips, vlans, candidates):
    """Waits until one of the candidates has all VIPs and every VLAN's client reaches its gateway. Returns that node."""
    addresses = {address.split("/")[0] for address in vips}
    owner = wait_until(lambda: next((node for node in candidates if addresses <= node.addresses()), None), "a node has all VIPs")
    for vlan in vlans:
        wait_until(lambda: host_has_address(cluster.bridge, get_gateway_address(vlan)), f"the gateway of VLAN {vlan} answers")
    return owner


def assert_error_states_interface_limit(done):
    message = " ".join(done.stderr.split())
    assert done.returncode == UNSAFE, done
    assert f"at most {LIMIT} interfaces of a node can carry VIPs" in message and "did you mean" not in message, message


def get_doctor_output(node):
    return " ".join(node.vipctl_raw("doctor").stdout.split())


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("own_addresses", [True, pytest.param(False, marks=pytest.mark.release)], ids=["own-addresses", "no-addresses"])
@timed_in_release
def test_256_interfaces_carry_vips_and_fail_over(own_addresses, is_timed):
    """If the routers have their own addresses in the VLANs, vipd selects the interfaces itself, and eth0
    is one of the 256. Otherwise each node's configuration file lists 256 VLAN interfaces, and the VIPs
    refer to them by their altnames."""
    with Cluster(3, profile=CALM if is_timed else LONG_LEASE) as cluster:
        routers = make_routers(cluster)
        vlans = range(LIMIT - 1 if own_addresses else LIMIT)
        add_vlans(cluster, vlans, own_addresses)
        if own_addresses:
            vips = {cluster.vip4(0): None} | {f"{get_gateway_address(vlan)}/24": None for vlan in vlans}
            interfaces = None
        else:
            vips = {f"{get_gateway_address(vlan)}/24": f"vlan{vlan}" for vlan in vlans}
            interfaces = "[" + ", ".join(f"v{vlan}" for vlan in vlans) + "]"
        for node in routers:
            node.extra["interfaces"] = interfaces
        cluster.start().leader()
        names = {f"{stem}{vlan}" for vlan in vlans for stem in ("v", "vlan")}
        wait_until(lambda: all(names <= list_links_up(cluster, node) for node in routers), "the cluster knows all interfaces")

        cluster["c"].vipctl("apply", "-f", write_document(cluster, vips), "--wait")
        first = wait_served(cluster, vips, vlans, routers)
        assert len(vips) == LIMIT and "can carry VIPs" not in get_doctor_output(first)
        eventually(lambda: get_gateway_address(vlans[-1]) in first.addresses(f"v{vlans[-1]}"))

        first.signal(signal.SIGUSR2)  # A restart must be short enough to move no VIP.
        assert first.process.wait(WAIT_S) == 0
        first.start()
        wait_until(lambda: [(row["state"], row["owner"]) for row in first.rows("vip", "list")] == [("held", first.name)] * LIMIT,
                   "the restarted node holds its VIPs")

        first.kill()
        second = wait_served(cluster, vips, vlans, [node for node in routers if node is not first])
        first.start()
        wait_until(lambda: not first.has(get_gateway_address(0)), "the former owner has released the VIPs")

        add_vlans(cluster, [LIMIT], own_addresses)
        extra = f"{get_gateway_address(LIMIT)}/24"
        if own_addresses:
            wait_until(lambda: f"more than {LIMIT} interfaces" in get_doctor_output(second), "the doctor names the limit")
            wait_until(lambda: "at most" in second.vipctl_raw("vip", "add", extra).stderr, "the leader knows of the limit")
            assert_error_states_interface_limit(second.vipctl_raw("vip", "add", extra))
        assert_error_states_interface_limit(second.vipctl_raw("vip", "add", extra, "--dev", f"v{LIMIT}"))
        assert_error_states_interface_limit(second.vipctl_raw("apply", "-f", write_document(cluster, vips | {extra: f"v{LIMIT}"})))
        assert wait_served(cluster, vips, vlans, routers) is second


def test_address_conflict_is_detected_on_the_last_of_many_interfaces():
    with Cluster(3, profile=CALM) as cluster:
        routers = make_routers(cluster)
        add_vlans(cluster, range(40), own_addresses=False)
        for node in routers:
            node.extra["interfaces"] = None
        cluster.start().wait_formed()
        wait_until(lambda: all("v39" in list_links_up(cluster, node) for node in routers), "the cluster knows all interfaces")

        cluster["c"].vipctl("vip", "add", get_host_address(39, 100), "--dev", "v39", "--name", "taken")
        mac = kernel.links(cluster.bridge)["lan39"].mac
        wait_until(lambda: mac in (cluster.vip("taken").get("why") or ""), "the other host is named")
        stays(lambda: not any(node.has(get_host_address(39, 100)) for node in routers))


def test_number_of_reported_container_interfaces_is_limited():
    """A node reports only a few container interfaces to the cluster, because every reported interface
    that appears or disappears adds an entry to the Raft log."""
    with Cluster(1) as cluster:
        node = cluster["a"]
        node.extra["interfaces"] = None
        cluster.start().wait_formed()
        pods = [f"link add cali{number:011x} type veth peer name pod{number} netns {cluster.client}" for number in range(40)]
        ip_batch([*pods, f"link add last type veth peer name last netns {cluster.client}"], node.netns)

        def list_reported_interfaces():
            names = [link["name"] for link in node.vipctl("node", "show", "a")["links"]]
            return "last" in names and names

        names = wait_until(list_reported_interfaces, "the youngest interface is reported")
        assert len(names) == 16 and "eth0" in names
