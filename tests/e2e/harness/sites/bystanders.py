"""The rule `bystander`: a node without a fault never loses a VIP, not even for a moment.

The evidence is the node's own log, because a client can miss a short loss."""

import time

PLANNED_REASONS = {"drain", "manual", "return"}
ARBITER_PROGRAMS = {"shared-folder", "etcd"}


class Bystanders:
    """Watches the holders of the VIPs during one step."""

    def __init__(self, site, step, holders, read_promise):
        """`holders` has the node of each VIP that is served. read_promise() returns a status that knows of all earlier faults."""
        self.site, self.state, self.step = site, site.state, step
        self.holders = {}
        if self._does_rule_apply(read_promise):
            self.holders = {vip: name for vip, name in holders.items() if self._is_sound(vip, name) and self._has_quorum(name)}
        self.start = time.time()

    def _does_rule_apply(self, read_promise):
        plan, state, step = self.site.plan, self.state, self.step
        if step.strikes_all_nodes or step.is_fault_of_room or state.routers_off or state.are_rooms_split:
            return False
        if not step.can_cost_a_vote:
            return True
        if plan.arbiter in ARBITER_PROGRAMS:
            return False  # The program may prefer the other node, or answer only after the lease has ended.
        return plan.is_whole_before_faults or (self.site.console.read_status().get("survives") and read_promise().get("survives"))

    def _is_sound(self, vip, name):
        state = self.state
        return name in state.connected and name in state.list_able_nodes(vip) and name not in state.drained | state.perhaps_drained

    def _has_quorum(self, name):
        return self.site.hosts[name].read_status().get("node_quorum")

    def _was_moved_on_purpose(self, vip, name):
        """A planned move that fails is undone, so the VIP's last move may have another reason."""
        rows = self.site.console.try_vipctl("history", "--vip", vip) or []
        moves = [row for row in rows if row["kind"] == "move" and row.get("from") == name and row["at_ms"] >= self.start * 1000]
        return bool(moves) and all(move["reason"] in PLANNED_REASONS for move in moves)

    def _find_loss(self, vip, name):
        host = self.site.hosts[name]
        if host.list_log_times("lease-lost", self.start):
            return "its lease"
        if host.list_log_times("drop", self.start, f"VIPD_VIP={vip}") and not self._was_moved_on_purpose(vip, name):
            return str(vip)
        return None

    def judge(self):
        """Returns the texts of the violations. Call it when the step has had its effect, and before a person reacts."""
        struck = self.step.node if self.step.can_cost_a_vote else None
        watched = {vip: name for vip, name in self.holders.items() if name != struck and self._is_sound(vip, name)}
        losses = {(name, self._find_loss(vip, name)) for vip, name in watched.items()}
        return sorted(f"{name} has no fault, but has lost {loss}" for name, loss in losses if loss)
