"""The switch of a site: its ARP cache, its port filters, and its limit of ARP frames."""

import json
import re

from arp_cache import arp_cache
from cluster import run
from networks import filter_ports, load_rules
from sites.plan import KEEPALIVED_ADDRESS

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
        if "arp-cache" in plan.switch_features:
            stack.enter_context(arp_cache(cluster))
        if "port-filters" in plan.switch_features:
            filter_ports(cluster, [vip.address for vip in (*plan.all_vips, *plan.further_vips, plan.keepalived_vip)])

    def start_arp_limit(self):
        """Does nothing in a site that has no such limit."""
        self.shuts_ports = "port-shutdown" in self.plan.switch_features
        if not self.shuts_ports and not self.plan.further_vips:
            return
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
