"""Gateways and networks on which the gateway is a poor arbiter for a pair.

The functions that return the address of a gateway need a cluster whose daemons have not started."""

import contextlib
import subprocess

import kernel
from cluster import ip_batch, run, wait_until
from pairs import GATEWAY
from witness import spawn

ROUTER4, ROUTER6 = "10.77.0.254", "fe80::254"
KEEPALIVED_CONF = """
vrrp_instance gateway {{
    interface eth0
    virtual_router_id 7
    priority 255
    state MASTER
    virtual_ipaddress {{
        {address}
    }}
}}
"""


def add_default_routes(cluster, gateway=GATEWAY):
    for node in cluster:
        ip_batch([f"route add default via {gateway} dev eth0"], node.netns)


def filter_frames(netns, dev, *rules):
    """Applies nftables rules to the frames that arrive at an interface."""
    chain = "\n".join([f'type filter hook ingress device "{dev}" priority 0;', *rules])
    run("ip", "netns", "exec", netns, "nft", "-f", "-", input=f"table netdev cable {{ chain faults {{ {chain}\n}}\n}}\n")


def set_bridge_port(cluster, node, *options):
    kernel.inside(cluster.bridge, lambda: run("bridge", "link", "set", "dev", f"p-{node.name}", *options))


def isolate_ports(cluster, state):
    """With the state "on", the nodes reach the gateway, but not each other."""
    for node in cluster:
        set_bridge_port(cluster, node, "isolated", state)


def add_namespace(cluster, name):
    netns = f"{cluster.prefix}-{name}"
    cluster.netns.append(netns)
    ip_batch([f"netns add {netns}"])
    return netns


def add_router(cluster, name, mac):
    """Attaches a router with the address ROUTER4 to the switch, and returns its namespace."""
    netns = add_namespace(cluster, name)
    ip_batch([f"link add p-{name} type veth peer name eth0 netns {netns}", f"link set p-{name} master br0 up"], cluster.bridge)
    ip_batch([f"link set eth0 address {mac} up", f"addr add {ROUTER4}/16 dev eth0"], netns)
    return netns


@contextlib.contextmanager
def run_keepalived(cluster, address):
    """Makes the client a VRRP router for `address`. As by keepalived's default, it has no virtual MAC address."""
    config = cluster.folder / "keepalived.conf"
    config.write_text(KEEPALIVED_CONF.format(address=address))
    pid_files = ["--pid", cluster.folder / "keepalived.pid", "--vrrp_pid", cluster.folder / "vrrp.pid"]
    command = ["ip", "netns", "exec", cluster.client, "keepalived", "--dont-fork", "--vrrp", "--no-syslog", "-f", config, *pid_files]
    process = spawn(command, by="TERM", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_until(lambda: any(each.text == address for each in kernel.addresses(cluster.client)), "keepalived is the master")
        yield
    finally:
        process.terminate()
        process.wait()


def use_virtual_mac(cluster):
    add_router(cluster, "r1", "00:00:5e:00:01:07")
    return ROUTER4


def use_anycast_routers(cluster):
    """Two routers have the same addresses, and both reply."""
    for name in ("r1", "r2"):
        add_router(cluster, name, "02:00:00:00:02:54")
    return ROUTER4


def give_each_node_its_own_router(cluster):
    for number, node in enumerate(cluster, 1):
        netns = add_router(cluster, f"r{number}", f"02:00:00:00:02:0{number}")
        filter_frames(netns, "eth0", f"ether saddr != {node.mac()} drop")
    return ROUTER4


def put_node_on_own_bridge(node):
    """Makes eth0 a bridge, as on a hypervisor. Its uplink is the node's veth interface."""
    ip_batch(["addr flush dev eth0", "link set eth0 down", "link set eth0 name uplink", "link add eth0 type bridge mcast_snooping 0",
              f"link set eth0 address {node.mac()} up", "link set uplink master eth0 up", f"addr add {node.ip4}/16 dev eth0"],
             node.netns)  # fmt: skip


def use_guest_on_bridge(cluster):
    host = cluster["a"]
    netns = add_namespace(cluster, "guest")
    put_node_on_own_bridge(host)
    ip_batch([f"link add guest type veth peer name eth0 netns {netns}", "link set guest master eth0 up"], host.netns)
    ip_batch(["link set eth0 up", f"addr add {ROUTER4}/16 dev eth0"], netns)
    return ROUTER4


def use_guest_on_macvlan(cluster):
    """The host needs a macvlan too, because a lower interface does not reach its macvlans."""
    host = cluster["a"]
    netns = add_namespace(cluster, "guest")
    ip_batch(["addr flush dev eth0", "link set eth0 down", "link set eth0 name uplink", "link set uplink up",
              "link add eth0 link uplink up type macvlan mode bridge", f"addr add {host.ip4}/16 dev eth0",
              f"link add guest link uplink netns {netns} type macvlan mode bridge"], host.netns)  # fmt: skip
    ip_batch(["link set guest up", f"addr add {ROUTER4}/16 dev guest"], netns)
    return ROUTER4


def limit_arp_at_router(cluster):
    """The router reads five ARP packets a second from each host."""
    filter_frames(cluster.client, "eth0", *(f"arp saddr ip {node.ip4} limit rate over 5/second burst 5 packets drop" for node in cluster))
    return GATEWAY


def suppress_arp(cluster):
    """The switch replies in place of node a, and floods only the requests for addresses that it does not know."""
    a = cluster["a"]
    set_bridge_port(cluster, a, "neigh_suppress", "on")
    ip_batch([f"neigh add {a.ip4} lladdr {a.mac()} dev br0 nud permanent"], cluster.bridge)
    return GATEWAY
