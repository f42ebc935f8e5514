"""The cluster and the faults of `tests/nemesis --nodes 2`.

Every fault keeps the assumption of each arbiter (docs/design/pairs.md). A program's storage is never lost. Two nodes that both reach
the gateway always answer each other's ARP requests. A person takes over only from a host that is off, and only once in a round.
"""

import signal
import time

import faults
import kernel
from cluster import DONE, PATIENCE_S, ip, ip_batch
from ground import Ground
from pairs import GATEWAY, Pair

PERSON_TRIES_S = 3
PERSON_RETRY_S = 0.1


class PairGround(Pair, Ground):
    """A pair with everything that the faults of `faults` need, and with hosts that lose power."""

    def __init__(self, arbiter, rng, **options):
        self.powered_off = set()
        self.has_person_acted = False
        super().__init__(arbiter, rng=rng, **options)

    def form(self):
        super().form()
        for node in self:
            self.enter_cgroups(node)
        return self

    def awake(self):
        """Leaves out a daemon that has received SIGTERM, because it may end before the next signal reaches it."""
        return [node for node in super().awake() if node not in self.terminated]

    @staticmethod
    def is_plugged(node):
        return not node.cut and kernel.links(node.netns)["eth0"].up

    @staticmethod
    def restore_default_route(node):
        """The kernel deletes the route when the link goes down. On a real host, the network manager adds it again."""
        ip_batch([f"route replace default via {GATEWAY}"], node.netns)

    def cut_power(self, node):
        """Cuts the node off, kills its daemon, and deletes its VIPs, which a host does not have after a boot."""
        self.may_end.add(node)
        self.powered_off.add(node)
        node.carry(False)
        node.process.kill()
        node.process.wait(PATIENCE_S)
        vips = [address for address in node.addresses("eth0") - {node.ip4, node.ip6} if not address.startswith("fe80:")]
        commands = "".join(f"addr flush dev eth0 to {vip}\n" for vip in vips)
        ip("-n", node.netns, "-force", "-batch", "-", input=commands, check=False)  # A VIP may expire at this moment.

    def restore_power(self, node):
        if node in self.powered_off:
            self.powered_off.remove(node)
            node.carry(True)
            self.start_node(node)

    def take_over_by_hand(self, failed):
        """Without an arbiter, a person runs `vipctl takeover` at the other node. Returns whether the command succeeded.

        A second takeover in one round could go back to a table from before the first one, and a person would know that."""
        survivor = self.other(failed)
        if self.arbiter != "none" or self.has_person_acted:
            return False
        assert failed in self.powered_off
        self.has_person_acted = True
        deadline = time.monotonic() + PERSON_TRIES_S
        while survivor in self.awake() and time.monotonic() < deadline:
            if survivor.vipctl_raw("takeover", failed.name, "--timeout", f"{faults.ORDER_S}s").returncode == DONE:
                return True
            time.sleep(PERSON_RETRY_S)
        return False

    def find_yielded(self):
        """Returns the node that has saved its configuration because both nodes took over, or None."""
        return next((node for node in self if any(node.data.glob("split-brain-*.yaml"))), None)

    def mend(self):
        for node in self:
            self.restore_power(node)
        self.has_person_acted = False
        return super().mend()


class PairFault(faults.Fault):
    """A fault that needs a victim with a working link. Setting a link down and up would undo the state of its bridge port."""

    def victim(self):
        node = super().victim()
        return node if node is not None and self.ground.is_plugged(node) else None

    def pause(self, longest_s):
        """Sleeps for a random time, so that the next step meets the nodes in another state in each round."""
        time.sleep(self.rng.uniform(0, longest_s))

    def call_person(self, failed):
        """Returns the words for the round's description."""
        if self.rng.random() < 0.8 and self.ground.take_over_by_hand(failed):
            return f", a person takes over from {failed.name}"
        return ""


class PowerLoss(PairFault, faults.OnOne):
    """One host loses power, and returns before, during or after the takeover."""

    kind = "power-loss"
    weight = 10
    hold_s = (0.2, 2.5)

    def do(self, node):
        self.ground.cut_power(node)
        return self.call_person(node)

    def relent(self):
        self.ground.restore_power(self.node)


class Reboot(PowerLoss):
    """One host is shut down in order, and boots again."""

    kind = "reboot"
    weight = 3

    def do(self, node):
        node.terminate()
        self.ground.cut_power(node)


class PowerLossInShutdown(PowerLoss):
    """One host loses power while its daemon hands its VIPs and its vote over."""

    kind = "power-loss-in-shutdown"
    weight = 3

    def do(self, node):
        node.signal(signal.SIGTERM)
        self.pause(0.05)
        return super().do(node)


class OnBoth(PairFault):
    """A fault of both nodes, which needs both of them intact. Whatever is still off returns at the end of the round."""

    hold_s = (0.5, 3.5)  # A restarted node asks its arbiter after two seconds.

    def strike(self):
        first = self.victim()
        if first is None:
            return None
        second = self.ground.other(first)
        if second not in self.ground.awake() or not self.ground.is_plugged(second):
            return None
        self.touched = {first, second}
        self.ground.may_end |= self.touched
        return f"{self.kind} {first.name}, {second.name}{self.do(first, second)}"

    def return_one(self):
        node = self.rng.choice(self.ground.nodes)
        self.ground.restore_power(node)
        return f", {node.name} returns first{self.call_person(self.ground.other(node))}"


class PowerLossInTurn(OnBoth):
    """The second host loses power after it may have taken over. The node that returns first may have an outdated table."""

    kind = "power-loss-in-turn"
    weight = 6

    def do(self, first, second):
        self.ground.cut_power(first)
        words = self.call_person(first)
        self.pause(2)
        self.ground.cut_power(second)
        return words + self.return_one()


class PowerLossOfBoth(OnBoth):
    kind = "power-loss-both"
    weight = 3

    def do(self, first, second):
        self.ground.cut_power(first)
        self.ground.cut_power(second)
        return self.return_one()


class ShutdownOfBoth(OnBoth):
    """Both hosts are shut down in order. The second one may begin while the first one hands its vote over."""

    kind = "shutdown-both"
    weight = 3

    def do(self, first, second):
        first.signal(signal.SIGTERM)
        self.pause(0.5)
        second.signal(signal.SIGTERM)
        for node in (first, second):
            node.process.wait(PATIENCE_S)
            self.ground.cut_power(node)
        return self.return_one()


class KillInTurn(OnBoth):
    """Both daemons are killed, and start again in any order. Their hosts answer ARP requests all the time."""

    kind = "kill-in-turn"
    weight = 4

    def do(self, first, second):
        first.kill()
        self.pause(1.5)
        second.kill()
        node = self.rng.choice(self.ground.nodes)
        self.ground.start_node(node)
        return f", {node.name} starts first"


class LinkDown(PairFault, faults.LinkDown):
    def relent(self):
        super().relent()
        self.ground.restore_default_route(self.node)


class LinkFlaps(PairFault, faults.LinkFlaps):
    def do(self, node):
        words = super().do(node)
        self.ground.restore_default_route(node)
        return words


class PortDead(PairFault, faults.PortDead):
    weight = 4


KINDS = {
    fault.kind: fault
    for fault in (PowerLoss, Reboot, PowerLossInShutdown, PowerLossInTurn, PowerLossOfBoth, ShutdownOfBoth, KillInTurn,
                  LinkDown, LinkFlaps, PortDead, faults.Kill, faults.CrashLoop, faults.KillAll, faults.Terminate,
                  faults.RestartKeeping, faults.Stop, faults.StopShortly, faults.StopAll, faults.Freeze,
                  faults.Partition, faults.PartitionOneWay, faults.Loss, faults.Calm)
}  # fmt: skip
