"""Gives nodes a second interface that VIPs can track, as a router's uplink."""

import kernel
from cluster import ip, ip_batch, wait_until

UPLINK = "uplink"


def add_uplinks(cluster):
    for node in cluster:
        ip_batch([f"link add {UPLINK} type veth peer name provider", f"link set {UPLINK} up"], node.netns)
        set_uplink_carrier(node, True)


def set_uplink_carrier(node, has_carrier):
    ip("-n", node.netns, "link", "set", "provider", "up" if has_carrier else "down")
    wait_until(lambda: kernel.links(node.netns)[UPLINK].carrier == has_carrier, f"the carrier of {node.name}'s uplink has changed")
