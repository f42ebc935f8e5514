"""What real networks have and a plain bridge lacks: port filters, host firewalls, and clients beyond a gateway.

arp_cache.py has a switch that answers for its hosts, and strict_switch.py one that shuts a port down. The rules of the switch go by the
names of its ports, so they outlast a host's boot."""

import kernel
from cluster import ip_batch, run, wait_until

# The cluster's client is the gateway. It has the addresses GATEWAYS on the nodes' link, and UPLINKS towards the distant client.
GATEWAYS = {4: "10.77.0.250", 6: "fd77::c"}
UPLINKS = {4: "10.81.0.1", 6: "fd81::1"}
DISTANT_CLIENTS = {4: "10.81.0.2", 6: "fd81::2"}
FIREWALL_HOOKS = {"everything": ("input", "output"), "incoming": ("input",)}
ACCEPT_ND = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept"


def load_rules(netns, rules):
    kernel.inside(netns, lambda: run("nft", "-f", "-", input=rules))


def add_filter(netns, table, hook, *rules):
    """Appends rules to a chain of a table such as "inet firewall", and creates both if necessary."""
    lines = "\n".join([f"type filter hook {hook} priority 0;", *rules])
    load_rules(netns, f"table {table} {{\nchain {hook} {{\n{lines}\n}}\n}}\n")


def delete_filters(netns, table):
    load_rules(netns, f"table {table} {{}}\ndelete table {table}\n")


def close_firewall(node, traffic):
    """The host drops IP packets, except on its loopback interface. `traffic` is a key of FIREWALL_HOOKS. ARP still works."""
    for hook in FIREWALL_HOOKS[traffic]:
        add_filter(node.netns, "inet firewall", hook, f"{'iifname' if hook == 'input' else 'oifname'} != lo drop")


def open_firewall(node):
    delete_filters(node.netns, "inet firewall")


def filter_ports(cluster, vips):
    """Each node's port passes only the node's own addresses and the `vips` as the sender of IP and ARP, as in OpenStack or Proxmox.

    That drops probes from 0.0.0.0 and from ::, and packets that a node forwards. MAC addresses are not filtered."""
    for node in cluster:
        ipv4 = ", ".join([node.ip4, *(vip for vip in vips if ":" not in vip)])
        ipv6 = ", ".join([node.ip6, "fe80::/10", *(vip for vip in vips if ":" in vip)])
        senders = [f"arp saddr ip != {{ {ipv4} }}", f"ip saddr != {{ {ipv4} }}", f"ip6 saddr != {{ {ipv6} }}"]
        add_filter(cluster.bridge, "bridge port_filters", "prerouting", *(f'iifname "p-{node.name}" {sender} drop' for sender in senders))


def add_distant_client(cluster):
    """Makes the cluster's client a router, and returns the namespace of a host behind it. The nodes need a route through GATEWAYS."""
    netns = f"{cluster.prefix}-distant"
    ip_batch([f"netns add {netns}"])
    cluster.netns.append(netns)
    kernel.sysctl(cluster.client, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
    for end in (cluster.client, netns):
        kernel.sysctl(end, ipv6__conf__default__accept_dad=0)
    ip_batch([f"link add uplink type veth peer name uplink netns {netns}"], cluster.client)
    for end, addresses in ((cluster.client, UPLINKS), (netns, DISTANT_CLIENTS)):
        ip_batch(["link set uplink up", f"addr add {addresses[4]}/24 dev uplink", f"addr add {addresses[6]}/64 dev uplink nodad"], end)
    ip_batch([f"route add default via {address}" for address in UPLINKS.values()], netns)
    wait_until(lambda: kernel.links(netns)["uplink"].carrier, "the distant client has a carrier")
    return netns
