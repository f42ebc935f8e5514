"""Tests VIPs on VLANs, on bonds, and on interfaces in a VRF. The addresses in a VRF have their own
routing table.

Debian's kernels support all three: `tests/vm/e2e tests/e2e/network/test_link_kinds.py`."""

import pytest

from cluster import CALM, VIPCTL, Cluster, ip, ip_batch, run, wait_until

VIP, ROUTE, TABLE = "10.79.1.1", "198.51.100.0/24", "100"

# Each kind of link maps to the name of its interface, and the `ip` commands that create it from eth0.
KINDS = {
    "vlan": ("eth0.5", ["link add link eth0 name eth0.5 type vlan id 5"]),
    "bond": ("bond9", ["link add bond9 type bond mode active-backup miimon 100", "link set eth0 down", "link set eth0 master bond9"]),
    "vrf": ("eth0", [f"link add blue type vrf table {TABLE}", "link set blue up", "link set eth0 master blue"]),
}


def create_interface(netns, kind, address):
    dev, lines = KINDS[kind]
    ip_batch(["addr flush dev eth0", *lines, f"link set {dev} up", f"addr add {address}/16 dev {dev}"], netns)


@pytest.fixture(params=KINDS)
def network(request):
    """Starts three nodes and a client on a shared link of the requested kind."""
    kind = request.param
    with Cluster(3, profile=CALM, separate=True) as cluster:
        for i, node in enumerate(cluster):
            try:
                create_interface(node.netns, kind, f"10.79.0.{i + 1}")
            except RuntimeError as error:
                if "Unknown device type" in str(error) or "not supported" in str(error):
                    pytest.skip(f"this kernel has no {kind}")
                raise
            node.extra["interfaces"] = None
        if kind == "vlan":
            create_interface(cluster.client, kind, "10.79.0.250")
        else:
            ip("-n", cluster.client, "addr", "add", "10.79.0.250/16", "dev", "eth0")
        cluster.shared = KINDS[kind][0]
        cluster.start().wait_formed()
        yield cluster, kind


def client_can_ping_vip(cluster):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", VIP, check=False).returncode == 0


def get_learned_mac(cluster):
    """Returns the MAC address in the client's neighbour entry for the VIP, or None."""
    words = ip("-n", cluster.client, "neigh", "show", "to", VIP).stdout.split()
    return words[words.index("lladdr") + 1] if "lladdr" in words else None


def list_interface_routes(node, kind):
    return ip("-n", node.netns, "route", "show", "table", TABLE if kind == "vrf" else "main").stdout


def test_vip_works_and_fails_over_on_each_kind_of_interface(network):
    """The VIP is reachable, announced when it moves, and blocked by the packet fence. Its routes are in the interface's routing table."""
    cluster, kind = network
    dev = KINDS[kind][0]
    route = f"{ROUTE} via 10.79.0.250" + (" vrf blue" if kind == "vrf" else "")
    cluster["a"].vipctl("vip", "add", f"{VIP}/16", "--dev", dev, "--route", route, "--name", "web", "--wait")
    first = cluster.wait_held("web")[0]
    wait_until(lambda: client_can_ping_vip(cluster), "it answers")
    assert get_learned_mac(cluster) == first.mac(dev)
    wait_until(lambda: ROUTE in list_interface_routes(first, kind), "its route")
    ip("-n", first.netns, "route", "del", ROUTE, "table", TABLE if kind == "vrf" else "main")
    wait_until(lambda: ROUTE in list_interface_routes(first, kind), "its route is repaired")

    first.vipctl("vip", "move", "web", "--wait")
    second = cluster.wait_held("web")[0]
    assert second is not first
    wait_until(lambda: get_learned_mac(cluster) == second.mac(dev) and client_can_ping_vip(cluster), "the client was told")
    wait_until(lambda: ROUTE not in list_interface_routes(first, kind), "its route has gone with it")

    second.stop()
    second.make_eternal(VIP)
    second.kill()
    third = cluster.wait_held("web", but=[second.name])[0]
    wait_until(lambda: get_learned_mac(cluster) == third.mac(dev) and client_can_ping_vip(cluster), "the next one answers")
    link = "eth0.5" if kind == "vlan" else "eth0"
    ip("-n", cluster.client, "neigh", "replace", VIP, "lladdr", second.mac(dev), "dev", link, "nud", "permanent")
    assert not client_can_ping_vip(cluster), "the killed one answers"


# Replies to FAR can be routed only through the VIP's rule, because the VRF's table has no route to it.
FAR = "198.51.100.7"
CONFIG_WITH_RULES = f"""vrrp_instance VI_1 {{
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {{
        {VIP}/16
    }}
    virtual_routes {{
        {ROUTE} via 10.79.0.250 dev eth0 table 200
    }}
    virtual_rules {{
        from {VIP} table 200 priority 900
    }}
}}
"""


@pytest.mark.parametrize("network", ["vrf"], indirect=True)
def test_imported_keepalived_rules_follow_the_vip_in_a_vrf(network):
    """Imported virtual_rules are installed, repaired and removed with the VIP, and packets of the VRF follow them."""
    cluster, _ = network
    config, document = cluster.folder / "keepalived.conf", cluster.folder / "imported.yaml"
    config.write_text(CONFIG_WITH_RULES)
    document.write_text(run(VIPCTL, "import", str(config)).stdout)
    ip("-n", cluster.client, "addr", "add", f"{FAR}/32", "dev", "lo")

    def vip_answers_far_client():
        return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", "-I", FAR, VIP, check=False).returncode == 0

    def list_vip_rules(node):
        return [line for line in ip("-n", node.netns, "rule", "show").stdout.splitlines() if VIP in line]

    cluster["a"].vipctl("apply", "-f", str(document), "--wait")
    first = cluster.wait_held("VI_1")[0]
    wait_until(vip_answers_far_client, "it answers by its rule")
    assert [line.split()[0] for line in list_vip_rules(first)] == ["900:"]
    ip("-n", first.netns, "rule", "del", "from", VIP, "table", "200", "priority", "900")
    wait_until(vip_answers_far_client, "its rule is repaired")
    first.vipctl("vip", "move", "VI_1", "--wait")
    second = cluster.wait_held("VI_1", but=[first.name])[0]
    wait_until(vip_answers_far_client, "it answers from the other node")
    wait_until(lambda: list_vip_rules(second), "the rule is there")
    wait_until(lambda: not list_vip_rules(first), "the rule has gone with it")
