"""The rules that a site must keep at each step of its story. All times are those of sites.client.Clock."""

import math
import platform
import re

import kernel
from cluster import ip
from sites.bystanders import Bystanders
from sites.client import fetch_page
from sites.comparison import Comparison
from sites.plan import DNAT_PORT, KEEPALIVED_ADDRESS
from sites.refusals import count_refusals
from sites.returns import Remove, TakeOver
from sites.story import Mend, remove_node
from sites.violations import Violation

FAILOVER_S = 11  # A default check fails within 7 s, and the slowest timing needs 3 s for a failover.
REPORT_S = 18  # After those 7 s, a notification may wait 10 s for related events.
RECOVERY_S = 45  # vipd retries a failed unit every 30 s.
MOVE_S = 5  # The client may be unserved this long while a unit stops on one node and starts on another.
ADVICE_ROUNDS = 3
STALE_TIMEOUT_S = 0.3
MUST_JOIN_AGAIN = "cannot undo its side's takeover"  # A node that has followed the losing takeover logs this, and stops.
HAS_TCX = tuple(map(int, re.findall(r"\d+", platform.release())[:2])) >= (6, 6)


def is_healthy(status):
    return status.get("node_quorum") and not status["problems"]


def find_command(problem):
    """Returns the command of a problem in the status, or "". A takeover has a condition, so it may stand in a sentence instead."""
    takeover = re.search(r"vipctl takeover( [a-z]\b| --force)+", f"{problem.get('advice')} {problem['text']}")
    return takeover[0] if takeover else problem.get("command", "")


def is_false_sign_of_life(plan, refusal):
    """Returns whether a takeover is refused for a reply of keepalived or of the switch's cache. The refusal then advises --force."""
    return f"{KEEPALIVED_ADDRESS} responds" in refusal or ("arp-cache" in plan.switch_features and "responds to ARP" in refusal)


class Referee:
    """Performs steps, and collects the violations that follow."""

    def __init__(self, site):
        self.site, self.state, self.clock, self.vips = site, site.state, site.clock, site.plan.vips
        self.steps = []
        self.violations = []
        self.down = set()  # These VIPs have stayed down, and the reports of their outages have been checked.
        self.acknowledged = set()
        self.acknowledged_by_taker = set()  # The story's last takeover has been followed by these changes. Its side must not yield.
        self.has_person_taken_over = False
        self.was_promise_conditional = False  # Before this step, the status has named what its arbiter assumes.
        self.old_notifications_n = 0  # These cannot report the outage of the current step.
        self.comparison = Comparison(site) if site.plan.keepalived_vip else None

    def run_step(self, step):
        self._perform_and_judge(step)
        for name in self.site.switch.list_shut_nodes():
            print(f"  the last ARP frames of {name}:\n{self.site.switch.describe_excess(name)}")
            self._report("arp-limit", None, f"the switch has shut down the port of {name}")
        self.violations.sort(key=lambda violation: violation.rule != "arp-limit")  # A shut port explains the other violations.

    def _perform_and_judge(self, step):
        site = self.site
        step.prepare(site)
        start = self.clock.now
        if not self.state.is_network_split:  # A node reports the loss of its quorum once, even if it loses its VIPs only in a later step.
            self.old_notifications_n = len(site.read_notifications())
        holders = {vip: site.find_holder(vip) for vip in self.vips if vip not in self.down}
        hanging = self.state.hanging
        promise = self._read_promise() if step.is_failure_of_node else {}
        was_redundant, self.was_promise_conditional = promise.get("survives"), "assumes" in promise.get("pair", {})
        must_recover = step.is_passing and site.console.read_status().get("node_quorum")
        bystanders = Bystanders(site, step, {} if self.has_person_taken_over else holders, self._read_promise)
        self.steps.append(step)
        self._perform(step)
        if step.kind == Mend.kind:
            self._check_end()
            return
        self._note_change_of_cluster(step)
        if step.makes_site_whole and not self.clock.wait(site.is_ready, RECOVERY_S):
            print(f"  these VIPs are not served: {[str(vip) for vip, client in site.clients.items() if not client.is_served]}")
            print(f"  the problems are: {site.console.read_status().get('problems')}")
            self._report("recovery", None, "the fault is mended, but the site does not become what it was")
        if hanging:
            self._check_not_delayed(hanging, set(holders) - {hanging})
        hopeless = {vip for vip in self.down if not self.state.list_able_nodes(vip)}
        self.down = hopeless | self._wait_served(set(self.vips) - hopeless, REPORT_S, step.effect_s)
        outages = {vip: site.clients[vip].measure_longest_outage(start) for vip in self.vips}
        print("  " + ", ".join(f"{vip} stays down" if vip in self.down else f"{vip} down {outages[vip]:.1f} s" for vip in self.vips))
        if not site.console.read_status().get("node_quorum"):
            print(f"  {site.console.name} has no quorum")
        for vip, holder in holders.items():
            move_s = MOVE_S + site.plan.announcing_s
            if step.is_planned and outages[vip] > move_s:
                self._report("planned-work", vip, f"{vip} was served before, and then not for {outages[vip]:.0f} s")
            if step.is_fault_of_vip and vip != step.vip and (outages[vip] > move_s or site.find_holder(vip) != holder):
                self._report("independence", vip, f"a fault of {step.vip} has moved or interrupted {vip}")
            if vip in self.down:
                self._check_notified(vip, self.old_notifications_n)
            if vip in self.down and was_redundant:
                self._report_lost_redundancy(vip, promise)
            elif vip in self.down and site.plan.is_whole_before_faults and step.is_failure_of_node and holder != step.node:
                self._report("redundancy", vip, f"{vip} stays down, although its node {holder} would have kept it without an arbiter")
            if vip in self.down and must_recover and not self._has_broken_server(vip):
                self._report("recovery", vip, f"the fault has passed, but {vip} stays down")
        for text in bystanders.judge():
            self._report("bystander", None, text)
        self._check_status()
        self._check_advice()
        self._check_one_holder()
        self._check_running_hosts()
        self._make_change()

    def _perform(self, step):
        with count_refusals(self.site, step) as texts:
            self._perform_and_compare(step)
        for text in texts:
            self._report("refusal", step.vip, text)
        step.finish(self.site)

    def _perform_and_compare(self, step):
        if self.comparison:
            self.comparison.begin_step(step)
        if step.perform(self.site) is False:
            print("  vipd has refused or stopped it")
        else:
            step.record(self.state)
        if self.comparison:
            for text in self.comparison.judge_step(step):
                self._report("stateless", self.comparison.vip, text)

    def _note_change_of_cluster(self, step):
        if step.kind == TakeOver.kind:
            self.has_person_taken_over = True
            self.acknowledged_by_taker.clear()
        elif step.kind == Remove.kind:  # A removed node saves nothing, so the changes that only it had are lost.
            self.acknowledged &= self.acknowledged_by_taker

    def _has_broken_server(self, vip):
        return any(broken == vip for broken, _ in self.state.broken)

    def _report(self, rule, vip, text, *more_facts):
        state, plan = self.state, self.site.plan
        status = self.site.console.read_status()
        conditions = {
            "no-quorum": status.get("node_quorum") is False,
            "node-off": state.off,
            "node-unplugged": state.unplugged,
            "node-partitioned": state.partitioned,
            "node-drained": state.drained,
            "node-removed": state.removed,
            "daemon-dead": state.without_daemon,
            "heartbeats-unplugged": state.without_heartbeats,
            "cluster-network": plan.has_cluster_network,
            "storage-network": plan.has_storage_network,
            f"routers:{plan.routers and plan.routers.kind}": plan.routers,
            "conditional-promise": self.was_promise_conditional,
            "fault-of-room": self.steps[-1].is_fault_of_room,
            "server-broken": self._has_broken_server(vip),
            "manual-takeover": self.has_person_taken_over,
            f"arbiter:{plan.arbiter}": plan.arbiter,
        }
        facts = {f"site:{plan.shape}", f"fence:{plan.fence}", f"step:{self.steps[-1].kind}", *more_facts}
        facts.update(fact for fact, is_true in conditions.items() if is_true)
        facts.update(f"switch:{feature}" for feature in plan.switch_features)
        facts.update(f"after:{step.kind}" for step in self.steps[:-1])
        facts.update(f"problem:{problem['cause']}" for problem in status.get("problems", []))
        if vip is not None:
            facts.update(f"vip:{feature}" for feature in vip.features)
            facts.add("held" if any(self.site.network[name].has(vip.address) for name in state.reachable) else "unheld")
        self.violations.append(Violation(rule, text, facts))

    def _wait_served(self, vips, limit_s, at_least_s=0):
        """Waits until the client is served at the VIPs. Returns those at which a request still fails after limit_s."""
        start = self.clock.now
        down = set()

        def is_decided():
            down.update(vip for vip in vips if self.site.clients[vip].failed_at > start + limit_s)
            clients = [self.site.clients[vip] for vip in vips if vip not in down]
            return all(client.is_served and client.served_at > start + at_least_s for client in clients)

        self.clock.wait(is_decided, math.inf)  # Each client either fails once more, or is served.
        return down

    # Truth

    def _read_promise(self):
        """Returns the status. It counts only once vipd has had the time to notice every host that is off or cut off."""
        missing = self.state.off | self.state.partitioned
        if not self.site.plan.has_cluster_network:
            missing |= self.state.unplugged

        def knows_who_is_off():
            rows = self.site.console.read_status().get("nodes", [])
            return not any(row["name"] in missing and row["status"] in ("up", "drained") for row in rows)

        self.clock.wait(knows_who_is_off, FAILOVER_S)
        return self.site.console.read_status()

    def _report_lost_redundancy(self, vip, promise):
        if any(problem["cause"] == "unit-failed-elsewhere" and problem.get("vip") == str(vip) for problem in promise["problems"]):
            return  # The prediction counts on a node where the unit has failed before, as the planner does, and status names that failure.
        if "unit" in vip.features and set(self.state.list_able_nodes(vip)) <= self.state.partitioned:
            return  # Nobody can know that a unit will fail before it is started.
        self._report("redundancy", vip, f"status said that any one node can fail, but {vip} stays down")

    def _check_status(self):
        for vip in self.down:
            content = [name for name in self.state.reachable if is_healthy(self.site.hosts[name].read_status())]
            if content and self._wait_served([vip], 1):
                self._report("status", vip, f"{vip} is not served, but the status is healthy on {', '.join(content)}")

    def _check_notified(self, vip, earlier_n):
        def names_vip(alert):
            return str(vip) in (alert["labels"].get("vip"), *alert["annotations"].get("vips", "").split(", "))

        def is_notified():
            rows = self.site.read_notifications()
            latest = {row["groupKey"]: row for row in rows}.values()  # An earlier page stays open if the VIP fails again soon.
            still_open = [row for row in latest if any(map(names_vip, row["alerts"]))]
            return any((row["severity"], row["status"]) == ("critical", "firing") for row in rows[earlier_n:] + still_open)

        if not is_notified():
            self._report("notification", vip, f"{vip} is not served for {REPORT_S} s, and no critical notification has arrived")

    # The advice works

    def _check_advice(self):
        curable = {vip for vip in self.down if self.state.list_able_nodes(vip)}
        remaining, tried = curable, {}
        if remaining and self.state.is_network_split:
            print("  the person repairs the network")  # docs/repair/quorum.md puts that before a takeover.
            self.site.rejoin_network()
            remaining = self._wait_served(remaining, FAILOVER_S)
        for _ in range(ADVICE_ROUNDS):
            if not remaining or not self._follow_advice(min(remaining, key=str), tried):
                break
            remaining = self._wait_served(remaining, FAILOVER_S)
        remaining = self._wait_served(remaining, 1)
        self.down -= curable - remaining
        takeovers = {f"takeover:{'refused' if code else 'done'}" for (_, line), code in tried.items() if "vipctl takeover" in line}
        for vip in remaining:
            text = f"{', '.join(self.state.list_able_nodes(vip))} could serve {vip}, but no command of status brings it up"
            self._report("advice", vip, text, *(takeovers or ["takeover:not-advised"]))

    def _follow_advice(self, vip, tried):
        """Runs the commands that are not yet in `tried`, and adds their exit codes. Returns whether one may have changed something."""
        here = self.state.list_able_nodes(vip)[0]
        has_acted = False
        for problem in self.site.hosts[here].read_status().get("problems", []):
            line, _, name = find_command(problem).partition("  # on ")
            name = name or here
            if not line or name not in self.state.running or (name, line) in tried:
                continue
            if line.startswith("vipctl takeover") and not self._switch_off(set(line.split()) & set(self.state.running)):
                continue
            done = self.site.hosts[name].run("sh", "-c", line, check=False)
            if is_false_sign_of_life(self.site.plan, done.stderr):
                done = self.site.hosts[name].run("sh", "-c", f"{line.partition('#')[0]} --force", check=False)
            print(f"  advice on {name}: {line}: exit code {done.returncode} {done.stderr.strip()}")
            tried[name, line] = done.returncode
            has_acted |= not re.search(r"\b(show|status|explain|doctor|history|journalctl)\b", line)
            if line.startswith("vipctl undrain") and done.returncode == 0:
                self.state.drained.difference_update(line.split())
            self.has_person_taken_over |= line.startswith("vipctl takeover") and done.returncode == 0
        return has_acted

    def _switch_off(self, names):
        """A person takes over only from hosts that are off, and switches off only those that cannot be reached. Returns whether all are."""
        if not names <= self.state.unplugged:
            return False
        self.site.cut_power(names)
        self.state.switch_off(names)
        return True

    # Independence

    def _check_not_delayed(self, hanging, others):
        """A VIP has waited for the other one if it is down while that one hangs, and returns as soon as the hang ends."""
        waiting = self._wait_served(others, FAILOVER_S)
        self.site.end_hang()
        for vip in waiting - self._wait_served(waiting, MOVE_S):
            self._report("independence", vip, f"{vip} was down until the hook or unit of {hanging} had ended", "waited-for-release")

    # One holder, and nothing is lost

    def _check_one_holder(self):
        try:
            for observer in self.site.observers:
                observer.assert_single()
        except AssertionError as error:
            self._report("one-holder", None, str(error))
        for vip in self.vips:
            if "dnat" in vip.features and vip not in self.down:
                self._check_stale_client(vip)

    def _check_stale_client(self, vip):
        """A client that still has the MAC address of a former holder must not be served by that node's DNAT rule."""
        netns = self.site.network.watcher
        for name in self.state.list_able_nodes(vip):
            node = self.site.network[name]
            ip("-n", netns, "neigh", "replace", vip.address, "lladdr", node.mac(), "dev", "eth0")
            had_address = node.has(vip.address)
            server = kernel.inside(netns, lambda: fetch_page(vip.address, DNAT_PORT, STALE_TIMEOUT_S))
            if server == name and not had_address and not node.has(vip.address):
                self._report("one-holder", vip, f"{name} serves {vip} through DNAT without holding it", "stale-client")

    def _make_change(self):
        number = len(self.steps)
        name = f"change-{number}"
        if self.site.console.try_vipctl("vip", "add", f"10.77.2.{number}/16", "--name", name, "--disabled", "--timeout", "1s"):
            self.acknowledged.add(name)
            if self.state.taker:
                self.acknowledged_by_taker.add(name)

    def _list_saved_changes(self):
        """A person may take over on a node that lacks changes. The nodes that have them must then save them when they yield."""
        folders = [host.path("/var/lib/vipd") for host in self.site.hosts.values()]
        files = [file for folder in folders for name in ("split-brain", "superseded") for file in folder.glob(f"{name}-*.yaml")]
        return {name for file in files for name in re.findall(r"change-\d+", file.read_text())}

    def _rejoin_followers_of_lost_takeover(self):
        """Follows the advice in the logs of such nodes. Returns whether there are some, and whether all have joined again."""
        site = self.site
        stopped = [host for host in site.members if MUST_JOIN_AGAIN in host.read_daemon_log()]
        if site.console in stopped:
            return False
        for host in stopped:
            print(f"  advice on {host.name}: it is removed, and joins again")
            if not remove_node(site, site.console, host.name):
                return False
            site.join(host, site.console.vipctl("invite")["token"], "--replace")
        return bool(stopped)

    def _check_end(self):
        accepted = {"up", "drained"} if self.has_person_taken_over else {"up"}  # A takeover may have lost an undrain.

        def are_all_up():
            statuses = (host.read_status() for host in self.site.members)
            return all(status.get("node_quorum") and all(row["status"] in accepted for row in status["nodes"]) for status in statuses)

        is_whole = self.clock.wait(are_all_up, RECOVERY_S)
        saved = self._list_saved_changes()  # A node that joins again deletes its files.
        if is_whole or (self._rejoin_followers_of_lost_takeover() and self.clock.wait(are_all_up, RECOVERY_S)):
            lost = self.acknowledged - {row["name"] for row in self.site.console.vipctl("vip", "list")}
            if self.has_person_taken_over:
                lost -= saved - self.acknowledged_by_taker
            if lost:
                self._report("nothing-lost", None, f"acknowledged changes are lost: {', '.join(sorted(lost))}")
        else:
            self._report("recovery", None, "everything is mended, but not all nodes are up")
        self._check_removed_nodes()
        for vip in self._wait_served(self.vips, RECOVERY_S):
            self._report("recovery", vip, f"everything is mended, but {vip} is not served")
        self._check_one_holder()
        self._check_stopped_hosts()

    def _check_removed_nodes(self):
        def list_running():
            states = {name: self.site.hosts[name].run("systemctl", "is-active", "vipd", check=False).stdout for name in self.state.removed}
            return sorted(name for name, state in states.items() if state.strip() not in ("inactive", "failed"))

        if not self.clock.wait(lambda: not list_running(), RECOVERY_S):
            self._report("recovery", None, f"vipd still runs on {', '.join(list_running())}, which the cluster has removed")

    # The host is left as found

    def _check_running_hosts(self):
        for name in self.state.running:
            host = self.site.hosts[name]
            lost, gained = host.compare_network()
            self._report_host(host, lost, {item for item in gained if item[0] == "qdisc" and HAS_TCX})

    def _check_stopped_hosts(self):
        for host in self.site.hosts.values():
            host.stop_daemons()
            self._report_host(host, *host.compare_network())

    def _report_host(self, host, lost, gained):
        for verb, items in (("lost", lost), ("gained", gained)):
            for kind, description in sorted(items):
                self._report("host", None, f"{host.name} has {verb} this {kind}: {description}", f"{verb}:{kind}")
