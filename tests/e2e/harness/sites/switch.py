"""The switch of a site: its ARP cache, its port filters, and its limit of ARP frames."""

import json
import re
import time

from arp_cache import arp_cache
from cluster import run
from networks import filter_ports, load_rules
from sites.plan import KEEPALIVED_ADDRESS
from strict_switch import FRAMES_PER_S, describe_frames, record_frames

# ARP inspection has this limit by default. Replies to the observer do not count, because a real network has no such host.
# Unlike the sockets of strict_switch.py, these rules outlast the boot of a host, which renews its port.
ARP_LIMIT = """table bridge inspection {{
    set shut {{ type ifname; flags dynamic; }}
    chain port_{name} {{
        type filter hook prerouting priority 0;
        arp daddr ip 10.77.0.199-10.77.0.231 accept
        {exemption}
        iifname "p-{name}" ether type arp limit rate over 15/second burst 15 packets counter {penalty} drop
    }}
}}
"""
EXEMPT_FRAMES = re.compile(rf"for 10\.77\.0\.(199|2[0-2]\d|23[01])$|from {KEEPALIVED_ADDRESS} ")
SHUT_DOWN = "add @shut { iifname }"
EXEMPT_KEEPALIVED = f"arp saddr ip {KEEPALIVED_ADDRESS} accept"  # Its announcements must not shut down a port that vipd would keep.
DROP_AT_SHUT_PORTS = """table bridge inspection {
    chain shut_ports {
        type filter hook forward priority 0;
        iifname @shut drop
        oifname @shut drop
    }
}
"""


class Switch:
    """The ExitStack `stack` ends the ARP cache, and the cluster removes the rest."""

    def __init__(self, cluster, stack, plan):
        self.cluster, self.plan = cluster, plan
        self.shuts_ports = False
        self.frames = {}
        self.limited_since = None
        if "arp-cache" in plan.switch_features:
            stack.enter_context(arp_cache(cluster))
        if "port-shutdown" in plan.switch_features:
            self.frames = stack.enter_context(record_frames(cluster.bridge))
        if "port-filters" in plan.switch_features:
            filter_ports(cluster, [vip.address for vip in (*plan.all_vips, *plan.further_vips, plan.keepalived_vip)])

    def start_arp_limit(self):
        """Does nothing in a site that has no such limit."""
        self.shuts_ports = "port-shutdown" in self.plan.switch_features
        if not self.shuts_ports and not self.plan.further_vips:
            return
        self.limited_since = time.time()
        exemption, penalty = (EXEMPT_KEEPALIVED, SHUT_DOWN) if self.shuts_ports else ("", "")
        limits = [ARP_LIMIT.format(name=node.name, exemption=exemption, penalty=penalty) for node in self.cluster]
        load_rules(self.cluster.bridge, "".join([*limits, DROP_AT_SHUT_PORTS]))

    def _run_nft(self, *words):
        return run("ip", "netns", "exec", self.cluster.bridge, "nft", *words).stdout

    def count_dropped_arp_frames(self):
        return sum(map(int, re.findall(r"counter packets (\d+)", self._run_nft("list", "table", "bridge", "inspection"))))

    def list_shut_nodes(self):
        """Returns the nodes whose ports the switch has shut down."""
        if not self.shuts_ports:
            return []
        ports = json.loads(self._run_nft("--json", "list", "set", "bridge", "inspection", "shut"))["nftables"][-1]["set"].get("elem", [])
        return sorted(port.removeprefix("p-") for port in ports)

    def describe_excess(self, name):
        """Returns the node's frames from the last time at which its port's token bucket was full, until it was empty."""
        burst, full_at = [], 0
        for frame in list(self.frames[f"p-{name}"]):
            if frame.time < self.limited_since or EXEMPT_FRAMES.search(frame.text):
                continue
            burst = [*burst, frame] if frame.time < full_at else [frame]
            full_at = max(full_at, frame.time) + 1 / FRAMES_PER_S
            if full_at > frame.time + 1:
                break
        return describe_frames(burst)
