"""A pair of routers with a witness has a gateway VIP on each of 256 interfaces."""

import signal
import socket

import pytest

import kernel
from cluster import CALM, UNSAFE, Cluster, ip_batch, wait_until

LIMIT = 256
SOON = 30


def gateway(vlan):
    return f"10.{100 + vlan // 256}.{vlan % 256}.1"


def host(vlan, number):
    return f"{gateway(vlan)[:-1]}{number}/24"


def make_routers(cluster):
    """Makes c a witness, and returns the two other nodes."""
    cluster["c"].extra["witness"] = "true"
    return cluster["a"], cluster["b"]


def add_vlans(cluster, vlans, own_addresses):
    """Connects the routers by one more bridge for each VLAN. The bridge's own address is the VLAN's client."""
    routers = cluster["a"], cluster["b"]
    lines = []
    for vlan in vlans:
        lines += [f"link add lan{vlan} up type bridge mcast_snooping 0", f"addr add {host(vlan, 100)} dev lan{vlan}"]
        for node in routers:
            port = f"{node.name}{vlan}"
            lines += [f"link add name {port}p type veth peer name v{vlan} netns {node.netns}", f"link set {port}p master lan{vlan} up"]
    ip_batch(lines, cluster.bridge)
    for number, node in enumerate(routers, 2):
        lines = [f"link set v{vlan} up" for vlan in vlans]
        lines += [f"link property add dev v{vlan} altname vlan{vlan}" for vlan in vlans]
        if own_addresses:
            lines += [f"addr add {host(vlan, number)} dev v{vlan}" for vlan in vlans]
        ip_batch(lines, node.netns)


def links_up(cluster, node):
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


def answers(netns, address):
    """Returns whether a host has the address: it refuses a connection to a closed port."""

    def connect():
        with socket.socket() as client:
            client.settimeout(1)
            try:
                client.connect((address, 9))
            except ConnectionRefusedError:
                return True
            except OSError:
                return False
        return True

    return kernel.inside(netns, connect)


def wait_served(cluster, vips, vlans, candidates):
    """Waits until one of the candidates has all VIPs and every VLAN's client reaches its gateway. Returns that node."""
    addresses = {address.split("/")[0] for address in vips}
    owner = wait_until(lambda: next((node for node in candidates if addresses <= node.addresses()), None), SOON, "a node has all VIPs")
    for vlan in vlans:
        wait_until(lambda: answers(cluster.bridge, gateway(vlan)), SOON, f"the gateway of VLAN {vlan} answers")
    return owner


def assert_limit_named(done):
    message = " ".join(done.stderr.split())
    assert done.returncode == UNSAFE, done
    assert f"at most {LIMIT} interfaces of a node can carry VIPs" in message and "did you mean" not in message, message


def doctor_text(node):
    return " ".join(node.vipctl_raw("doctor").stdout.split())


@pytest.mark.alone
@pytest.mark.parametrize("own_addresses", [True, False], ids=["own-addresses", "no-addresses"])
def test_256_interfaces_carry_vips_and_fail_over(own_addresses):
    """With own addresses, vipd selects the interfaces itself, and eth0 is one of the 256. Without them, the node's file names
    256 VLANs, and the VIPs name them by their alternative names."""
    with Cluster(3, profile=CALM) as cluster:
        routers = make_routers(cluster)
        vlans = range(LIMIT - 1 if own_addresses else LIMIT)
        add_vlans(cluster, vlans, own_addresses)
        if own_addresses:
            vips = {cluster.vip4(0): None} | {f"{gateway(vlan)}/24": None for vlan in vlans}
            interfaces = None
        else:
            vips = {f"{gateway(vlan)}/24": f"vlan{vlan}" for vlan in vlans}
            interfaces = "[" + ", ".join(f"v{vlan}" for vlan in vlans) + "]"
        for node in routers:
            node.extra["interfaces"] = interfaces
        cluster.start().leader()
        names = {f"{stem}{vlan}" for vlan in vlans for stem in ("v", "vlan")}
        wait_until(lambda: all(names <= links_up(cluster, node) for node in routers), SOON, "the cluster knows all interfaces")

        cluster["c"].vipctl("apply", "-f", write_document(cluster, vips), "--wait")
        first = wait_served(cluster, vips, vlans, routers)
        assert len(vips) == LIMIT and "can carry VIPs" not in doctor_text(first)
        assert gateway(vlans[-1]) in first.addresses(f"v{vlans[-1]}")

        first.signal(signal.SIGUSR2)  # A restart must be short enough to move no VIP.
        assert first.process.wait(SOON) == 0
        first.start()
        wait_until(lambda: [(row["state"], row["owner"]) for row in first.rows("vip", "list")] == [("held", first.name)] * LIMIT,
                   SOON, "the restarted node holds its VIPs")

        first.kill()
        second = wait_served(cluster, vips, vlans, [node for node in routers if node is not first])
        first.start()
        wait_until(lambda: not first.has(gateway(0)), SOON, "the former owner has released the VIPs")

        add_vlans(cluster, [LIMIT], own_addresses)
        extra = f"{gateway(LIMIT)}/24"
        if own_addresses:
            wait_until(lambda: f"more than {LIMIT} interfaces" in doctor_text(second), SOON, "the doctor names the limit")
            wait_until(lambda: "at most" in second.vipctl_raw("vip", "add", extra).stderr, SOON, "the leader knows of the limit")
            assert_limit_named(second.vipctl_raw("vip", "add", extra))
        assert_limit_named(second.vipctl_raw("vip", "add", extra, "--dev", f"v{LIMIT}"))
        assert_limit_named(second.vipctl_raw("apply", "-f", write_document(cluster, vips | {extra: f"v{LIMIT}"})))
        assert wait_served(cluster, vips, vlans, routers) is second


def test_another_host_is_detected_on_the_last_of_many_interfaces():
    with Cluster(3, profile=CALM) as cluster:
        routers = make_routers(cluster)
        add_vlans(cluster, range(40), own_addresses=False)
        for node in routers:
            node.extra["interfaces"] = None
        cluster.start().wait_formed()
        wait_until(lambda: all("v39" in links_up(cluster, node) for node in routers), SOON, "the cluster knows all interfaces")

        cluster["c"].vipctl("vip", "add", host(39, 100), "--dev", "v39", "--name", "taken")
        mac = kernel.links(cluster.bridge)["lan39"].mac
        wait_until(lambda: mac in (cluster.vip("taken").get("why") or ""), SOON, "the other host is named")
        assert not any(node.has(host(39, 100)) for node in routers)


def test_interfaces_of_containers_are_not_reported_in_hundreds():
    """Each of them that comes or goes would be an entry in the log."""
    with Cluster(1) as cluster:
        node = cluster["a"]
        node.extra["interfaces"] = None
        cluster.start().wait_formed()
        pods = [f"link add cali{number:011x} type veth peer name pod{number} netns {cluster.client}" for number in range(40)]
        ip_batch([*pods, f"link add last type veth peer name last netns {cluster.client}"], node.netns)

        def reported():
            names = [link["name"] for link in node.vipctl("node", "show", "a")["links"]]
            return "last" in names and names

        names = wait_until(reported, SOON, "the youngest interface is reported")
        assert len(names) == 16 and "eth0" in names
