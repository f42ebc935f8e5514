"""The rule `stateless`: whenever keepalived serves the client, the stateless VIPs on the same hosts must too, without any command.

All times are those of sites.client.Clock."""

import math

from sites.connections import ConnectionRules
from sites.plan import WITNESS
from sites.story import Pause

# The two checks of a server run up to 2 s apart, and a request that is lost during a failover takes another second.
LAG_MAX_S = 5
# If a server breaks while the two addresses are on different hosts, only one of them has to wait for a check. That takes up to 7 s.
LONE_LAG_MAX_S = 8
VERDICT_S = 20  # By then keepalived has failed over, and the stateless VIP has followed it or has exceeded LAG_MAX_S.


def measure_lag_s(outages, reference_outages, since):
    """Returns the longest time after `since` that is within one of the `outages`, but in none of the `reference_outages`.

    Each list has starts and ends, in the order of time."""
    longest = 0
    for start, end in outages:
        start = max(start, since)
        for reference_start, reference_end in reference_outages:
            if reference_start < end and reference_end >= start:
                longest = max(longest, reference_start - start)
                start = reference_end
        longest = max(longest, end - start)
    return longest


class Comparison:
    """Compares the two addresses, step by step. vipd is right not to serve from these nodes, on which keepalived does:

    - any node while all are drained, or have not learnt of their undrain;
    - a host that is no member of the cluster;
    - a node whose daemon the step has stopped, or has paused while another node runs or without the eBPF packet fence.

    The rule applies while any other node could serve the client."""

    def __init__(self, site):
        self.site, self.state, self.clock, self.vip = site, site.state, site.clock, site.plan.stateless_vip
        self.clients = [site.clients[vip] for vip in site.plan.stateless_vips]
        self.reference = site.clients[site.plan.keepalived_vip]
        self.connection_rules = ConnectionRules(site) if site.open_connections else None
        self.drained = set()
        self.since = self.clock.now  # The rule has applied without interruption from this time on.
        self.step_start = self.clock.now
        self.lag_max_s = LAG_MAX_S
        self.boots = {}  # It has the boot of each node that could serve when the step began.

    def _list_candidates(self):
        if set(self.state.members) - {WITNESS} <= self.drained:
            return []
        struck = (self.state.with_killed_server, self.state.behind_firewall)
        return [name for name in self.state.list_able_nodes(self.vip.follows) if name not in struck]

    def _is_undrained(self, name):
        if name not in self.state.running:
            return False
        rows = self.site.hosts[name].read_status().get("nodes", [])
        return any(row["name"] == name and row["status"] == "up" for row in rows)

    def _update_drained(self):
        drained = self.state.drained | self.state.perhaps_drained
        self.drained = drained | {name for name in self.drained - drained if not self._is_undrained(name)}

    def _outlasts_hang(self, step):
        """Returns whether the step pauses the daemon of the last holder, whose kernel must go on answering."""
        is_last = [name for name in self.state.running if name != WITNESS] == [step.silenced_node]
        is_serving = all(client.is_served for client in self.clients)
        return step.kind == Pause.kind and is_last and is_serving and self.site.plan.fence == "kernel"

    def begin_step(self, step):
        self._update_drained()
        self.step_start = self.clock.now
        self.since = min(self.since, self.step_start)
        reference_holders = self._list_holders(self.site.plan.keepalived_vip)
        are_apart = any(holders != reference_holders for holders in self.site.list_stateless_holders().values())
        self.lag_max_s = (LONE_LAG_MAX_S if step.is_fault_of_vip and are_apart else LAG_MAX_S) + self.site.plan.announcing_s
        if self.connection_rules:
            self.connection_rules.begin_step(step)
        silenced = None if self._outlasts_hang(step) else step.silenced_node
        self.boots = {name: self.site.hosts[name].process for name in self._list_candidates() if name != silenced}

    def _has_rule_applied_throughout(self, step):
        """Returns whether it is certain that keepalived was never left with only the nodes from which vipd is right not to serve."""
        state = self.state
        if not (state.removed or state.unjoined or step.silenced_node):
            return bool(self.boots)
        return any(self.site.hosts[name].process is self.boots.get(name, False) for name in self._list_candidates())

    def _measure_lags_s(self):
        return {client.vip: measure_lag_s(client.outages, self.reference.outages, self.since) for client in self.clients}

    def _find_shared_vips(self):
        return {vip: holders for vip, holders in self.site.list_stateless_holders().items() if len(holders) > 1}

    def _print_outages(self):
        outages = {client.vip: client.measure_longest_outage(self.step_start) for client in self.clients}
        worst = max(outages, key=outages.get)
        print(f"  {worst} down {outages[worst]:.1f} s, keepalived down {self.reference.measure_longest_outage(self.step_start):.1f} s")
        if self.connection_rules:
            breaks_n = sum(n for each in self.site.open_connections.values() for server, n in list(each.breaks.items()) if server)
            dropped_n = self.site.switch.count_dropped_arp_frames()
            print(f"  so far, {breaks_n} connections have broken, and the switch has dropped {dropped_n} ARP frames")

    def _list_holders(self, vip):
        return [name for name in self.state.reachable if name != WITNESS and self.site.network[name].has(vip.address)]

    def judge_step(self, step):
        """Waits until the step has had its effect on both addresses. Returns the texts of the violations."""
        end = self.clock.now
        self.drained |= self.state.drained | self.state.perhaps_drained
        if not self._has_rule_applied_throughout(step):
            self.since = end
        self._update_drained()
        if not self._list_candidates():
            print(f"  no node may serve {self.vip}")
            self.since = math.inf  # The rule applies again from the next step on.
            return []

        def is_decided():
            are_all_served = all(client.is_served and client.served_at > end + step.effect_s for client in self.clients)
            return are_all_served or max(self._measure_lags_s().values()) > self.lag_max_s

        self.clock.wait(is_decided, VERDICT_S + self.site.plan.announcing_s)
        self._print_outages()
        violations = []
        lags_s = self._measure_lags_s()
        lag_s = max(lags_s.values())
        if lag_s > self.lag_max_s:
            late = ", ".join(str(vip) for vip in lags_s if lags_s[vip] > self.lag_max_s)
            violations.append(f"keepalived has served the client for {lag_s:.0f} s in which this VIP has not: {late}")
        elif self.state.behind_firewall and not all(client.is_served for client in self.clients):
            # keepalived is no measure here, because a master that only receives nothing keeps its address.
            violations.append(f"{self.vip} is not served, although only {self.state.behind_firewall} is behind a firewall")
        if lag_s > LAG_MAX_S + self.site.plan.announcing_s:
            self.since = self.clock.now
        if not self.state.are_rooms_split and not self.clock.wait(lambda: not self._find_shared_vips(), LAG_MAX_S):
            shared = self._find_shared_vips()
            violations += [f"{' and '.join(shared[vip])} share a link, and keep holding {vip}" for vip in list(shared)[:1]]
        return violations + (self.connection_rules.judge_step() if self.connection_rules else [])
