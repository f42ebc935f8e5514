"""Routes through a gateway, and faults of the links between the nodes and their gateway."""

import kernel
from cluster import ip_batch, run
from pairs import GATEWAY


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
