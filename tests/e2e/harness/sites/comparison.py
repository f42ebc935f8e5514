"""The rule `stateless`: whenever keepalived serves the client, the stateless VIP on the same hosts must too, without any command.

All times are those of sites.client.Clock."""

import math

from sites.plan import WITNESS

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

    - a node that is drained, or that was drained and has not learnt of its undrain;
    - a host that is no member of the cluster;
    - a node whose daemon the step has paused or stopped.

    The rule applies while any other node could serve the client."""

    def __init__(self, site):
        self.site, self.state, self.clock, self.vip = site, site.state, site.clock, site.plan.stateless_vip
        self.client, self.reference = site.clients[self.vip], site.clients[site.plan.keepalived_vip]
        self.drained = set()
        self.since = self.clock.now  # The rule has applied without interruption from this time on.
        self.step_start = self.clock.now
        self.lag_max_s = LAG_MAX_S
        self.boots = {}  # It has the boot of each node that could serve when the step began.

    def _list_candidates(self):
        unfit = {*self.drained, self.state.with_killed_server}
        return [name for name in self.state.list_able_nodes(self.vip.follows) if name not in unfit]

    def _is_undrained(self, name):
        if name not in self.state.running:
            return False
        rows = self.site.hosts[name].read_status().get("nodes", [])
        return any(row["name"] == name and row["status"] == "up" for row in rows)

    def _update_drained(self):
        drained = self.state.drained | self.state.perhaps_drained
        self.drained = drained | {name for name in self.drained - drained if not self._is_undrained(name)}

    def begin_step(self, step):
        self._update_drained()
        self.step_start = self.clock.now
        self.since = min(self.since, self.step_start)
        are_apart = self._list_holders(self.vip) != self._list_holders(self.site.plan.keepalived_vip)
        self.lag_max_s = LONE_LAG_MAX_S if step.is_fault_of_vip and are_apart else LAG_MAX_S
        self.boots = {name: self.site.hosts[name].process for name in self._list_candidates() if name != step.silenced_node}

    def _has_rule_applied_throughout(self, step):
        """Returns whether it is certain that keepalived was never left with only the nodes from which vipd is right not to serve."""
        state = self.state
        if not (self.drained or state.removed or state.unjoined or step.silenced_node):
            return bool(self.boots)
        return any(self.site.hosts[name].process is self.boots.get(name, False) for name in self._list_candidates())

    def _measure_lag_s(self):
        return measure_lag_s(self.client.outages, self.reference.outages, self.since)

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
            return self._measure_lag_s() > self.lag_max_s or (self.client.is_served and self.client.served_at > end + step.effect_s)

        self.clock.wait(is_decided, VERDICT_S)
        outages = (client.measure_longest_outage(self.step_start) for client in (self.client, self.reference))
        print("  {} down {:.1f} s, keepalived down {:.1f} s".format(self.vip, *outages))
        violations = []
        lag_s = self._measure_lag_s()
        if lag_s > self.lag_max_s:
            violations.append(f"keepalived has served the client for {lag_s:.0f} s in which {self.vip} has not")
        if lag_s > LAG_MAX_S:
            self.since = self.clock.now
        if not self.state.are_rooms_split and not self.clock.wait(lambda: len(self._list_holders(self.vip)) <= 1, LAG_MAX_S):
            violations.append(f"{' and '.join(self._list_holders(self.vip))} share a link, and keep holding {self.vip}")
        return violations
