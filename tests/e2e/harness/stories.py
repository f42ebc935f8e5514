"""The vocabulary of faults. A story is one line of steps, such as `cut_power ab; boot b`.

A step is a verb and its arguments. The verbs are the methods that have the decorator @verb, and the name of a parameter says what it
accepts (ARGUMENT_PATTERNS). `names` has one letter for each node."""

import contextlib
import errno
import inspect
import os
import re
import signal
import sqlite3
import sys
import time

import compacted
import kernel
from cluster import CRASH_SIGNALS, DONE, NOT_FOUND, PATIENCE_S, SafetyViolation, ip, ip_batch, wait_until
from witness import spawn

SWITCHED_GATEWAY = "10.77.0.249"  # This is a second address of the client, so a story can remove it.
SETTLE_S = 4  # This outlasts a lease and an arbiter's takeover.
REBOOT_S = 5
REPAIR_S = 13  # This is longer than a reboot.
PERSON_TRIES_S, PERSON_TIMEOUT = 3, "2s"
RETRY_S = 0.1
ARGUMENT_PATTERNS = {
    "name": "[{nodes}]",
    "names": "[{nodes}]+",
    "seconds": r"\d+(\.\d+)?",
    "percent": r"\d\d?",
    "state": "on|off",
    "words": r"\S+",
}

# This program stops processes for the given number of seconds. It has the daemons' priority where it may.
STALLER = """
import os, signal, sys, time
try:
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
except PermissionError:
    pass
seconds, *pids = sys.argv[1:]
def send(number):
    for pid in pids:
        try:
            os.kill(int(pid), number)
        except ProcessLookupError:
            pass
send(signal.SIGSTOP)
time.sleep(float(seconds))
send(signal.SIGCONT)
"""


def verb(method):
    """Makes a method of a Stage available to stories."""
    method.is_verb = True
    return method


def split_story(story):
    """Returns the verb and the list of arguments of each step."""
    steps = [step.split() or [""] for step in story.split(";")]
    return [(word, arguments) for word, *arguments in steps]


def has_snapshot(path):
    """Returns whether a node's database contains a Raft snapshot."""
    with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        return database.execute("SELECT idx FROM snapshot").fetchone() is not None


def list_ports(node):
    """Returns the node's ports at the switch, each with its bridge."""
    return [(f"p-{node.name}", "br0"), *([(f"q-{node.name}", "br1")] if node.cluster.separate else [])]


def disconnect(nodes):
    """Takes the nodes' ports out of the switch. Unlike a port that is down or blocked, that outlasts whatever happens to the cable."""
    if nodes:
        ip_batch([f"link set {port} nomaster" for node in nodes for port, _ in list_ports(node)], nodes[0].cluster.bridge)


def cut_power(nodes):
    """The hosts of plain daemons fall silent, and lose their daemons and their VIPs."""
    running = [node for node in nodes if node.running]
    for node in running:
        node.process.send_signal(signal.SIGSTOP)  # No daemon may react to the loss of its own network, or to that of another host.
    disconnect(nodes)
    for node in running:
        node.process.kill()
        node.process.wait(PATIENCE_S)
    for node in nodes:
        vips = [address for address in node.addresses("eth0") - {node.ip4, node.ip6} if not address.startswith("fe80:")]
        commands = "".join(f"addr flush dev eth0 to {vip}\n" for vip in vips)
        ip("-n", node.netns, "-force", "-batch", "-", input=commands, check=False)  # A VIP may expire at this moment.


def restore_power(nodes):
    """Connects the hosts of plain daemons again, with their cables plugged in. It starts no daemon."""
    for node in nodes:
        ip_batch([f"link set {port} master {bridge} up" for port, bridge in list_ports(node)], node.cluster.bridge)
    wait_until_forwarded(nodes)


def wait_until_forwarded(nodes):
    """Waits for the switch, except where a node has set its own link down or its port is blocked."""
    waiting = [node for node in nodes if kernel.links(node.netns)["eth0"].up and not node.cut]
    wait_until(lambda: all(node.forwards() for node in waiting), "the switch forwards")


def unblock_port(node):
    """Lets the switch's port pass frames again. The kernel refuses that until it has noticed the port's carrier."""

    def try_to_unblock():
        if not kernel.links(node.netns)["eth0"].up or not kernel.links(node.cluster.bridge)[f"p-{node.name}"].up:
            node.cut = False  # The switch unblocks a port when its carrier returns.
            return True
        try:
            node.carry(True)
        except RuntimeError as error:
            if os.strerror(errno.ENETDOWN) not in str(error):
                raise
        return not node.cut

    wait_until(try_to_unblock, f"the port of {node.name} is unblocked")


class Stage:
    """The verbs for any kind of host in the network of a Cluster. A subclass implements the methods that raise NotImplementedError."""

    def __init__(self, network):
        self.network = network
        self.off = set()  # These are the names of the hosts without power.
        self.without_heartbeats = set()  # The heartbeat cables of these hosts are unplugged, and stay so when they boot.

    @classmethod
    def check(cls, story, names):
        """Returns the story. Raises ValueError if this class cannot play it with the named nodes."""
        for word, arguments in split_story(story):
            step = " ".join([word, *arguments])
            method = getattr(cls, word, None)
            if not getattr(method, "is_verb", False):
                raise ValueError(f"'{step}' has no known verb; the verbs are {', '.join(cls.list_verbs())}")
            try:
                _, *bound = inspect.signature(method).bind(cls, *arguments).arguments.items()
            except TypeError as error:
                raise ValueError(f"'{step}': {error}") from None
            for parameter, value in bound:
                pattern = ARGUMENT_PATTERNS[parameter].format(nodes="".join(names))
                if not all(re.fullmatch(pattern, text) for text in (value if isinstance(value, tuple) else [value])):
                    raise ValueError(f"'{step}': the argument '{parameter}' must match {pattern}")
        return story

    @classmethod
    def list_verbs(cls):
        return [word for word, _ in inspect.getmembers(cls, lambda member: getattr(member, "is_verb", False))]

    def play(self, story):
        self.check(story, [node.name for node in self.network])
        for word, arguments in split_story(story):
            getattr(self, word)(*arguments)

    def get_nodes(self, names):
        return [self.network[name] for name in names]

    @verb
    def wait(self, seconds=SETTLE_S):
        """The time is part of the story, such as the length of a fault."""
        time.sleep(float(seconds))

    @verb
    def age(self):
        """Grows the log until every running node has stored a Raft snapshot, as in a cluster that has been in use for some time. The
        nodes must reach each other. Sixteen large entries cost less than thousands of small ones, and they leave no VIP behind."""
        databases = self._list_databases()

        def count_snapshots():
            return sum(map(has_snapshot, databases))

        def grow_log():
            self._try_vipctl("vip", "add", "--disabled", "--force", "--route", compacted.ROUTES, *compacted.ADDRESSES)
            wait_until(lambda: self._try_vipctl("vip", "del", *compacted.ADDRESSES) in (DONE, NOT_FOUND), "the VIPs are deleted again")

        wait_until(lambda: count_snapshots() or grow_log(), "a node has a snapshot")
        wait_until(lambda: count_snapshots() == len(databases), "every running node has a snapshot")

    def _list_databases(self):
        """Returns the paths of the running nodes' databases."""
        raise NotImplementedError

    def _try_vipctl(self, *words):
        """Runs a command on a running node, and returns its exit code."""
        raise NotImplementedError

    # Power

    @verb
    def cut_power(self, names):
        self._cut_power(names)
        self.off.update(names)

    @verb
    def shut_down(self, names, seconds=0):
        """The hosts begin a clean shutdown that many seconds apart, and all are off at the end."""
        for name in names:
            self._begin_shutdown(name)
            self.wait(seconds)
        for name in names:
            self._wait_for_shutdown(name)
        self.cut_power(names)

    @verb
    def boot(self, names):
        self.off.difference_update(names)
        self._boot(names)

    @verb
    def reboot(self, names):
        self.shut_down(names)
        self.wait(REBOOT_S)
        self.boot(names)

    @verb
    def repair(self, name):
        """The host loses power, and stays off for so long that the others have adapted to that."""
        self.cut_power(name)
        self.wait(REPAIR_S)

    def _cut_power(self, names):
        raise NotImplementedError

    def _begin_shutdown(self, name):
        raise NotImplementedError

    def _wait_for_shutdown(self, name):
        raise NotImplementedError

    def _boot(self, names):
        raise NotImplementedError

    # Daemons

    @verb
    def pause(self, names):
        for name in names:
            self._signal(name, signal.SIGSTOP)

    @verb
    def resume(self, names):
        for name in names:
            self._signal(name, signal.SIGCONT)

    @verb
    def stall(self, names, seconds):
        self.pause(names)
        self.wait(seconds)
        self.resume(names)

    @verb
    def restart(self, name):
        """The daemon restarts and keeps its VIPs, as with `systemctl restart vipd`."""
        self._restart(name)

    def _signal(self, name, number):
        raise NotImplementedError

    def _restart(self, name):
        raise NotImplementedError

    # The network

    @verb
    def unplug(self, names):
        """Pulls the cables to the VIPs' network."""
        ip_batch([f"link set p-{name} down" for name in names], self.network.bridge)

    @verb
    def plug(self, names):
        ip_batch([f"link set p-{name} up" for name in names], self.network.bridge)
        wait_until_forwarded(self.get_nodes(set(names) - self.off))

    @verb
    def unplug_heartbeats(self, names):
        """Pulls the cables to a separate cluster network."""
        self.without_heartbeats.update(names)
        self._keep_heartbeats_unplugged()

    @verb
    def plug_heartbeats(self, names):
        self.without_heartbeats.difference_update(names)
        ip_batch([f"link set q-{name} up" for name in names], self.network.bridge)

    def _keep_heartbeats_unplugged(self):
        """A subclass calls this after it has connected a host, and before the daemon starts."""
        if self.without_heartbeats:
            ip_batch([f"link set q-{name} down" for name in self.without_heartbeats], self.network.bridge)

    @verb
    def partition(self, names):
        """A firewall drops vipd's packets between these nodes and the others."""
        self.network.isolate(*names)

    @verb
    def firewall(self, names):
        """A firewall drops all IP packets between these nodes and the others. ARP still passes."""
        self.network.isolate(*names, everything=True)

    @verb
    def mute(self, names):
        """These nodes receive vipd's packets from the others, but not the other way round."""
        self.network.isolate(*names, one_way=True)

    @verb
    def lose(self, percent):
        """Every node loses that share of vipd's packets."""
        self.network.lose(int(percent))

    @verb
    def heal(self):
        """Ends `partition`, `firewall`, `mute` and `lose`."""
        self.network.heal()


class DaemonStage(Stage):
    """A Cluster or Pair whose hosts are only a namespace and a daemon. A Pair must have been built with SWITCHED_GATEWAY.

    A verb leaves out a daemon that the story has ended before. It fails for one that has ended by itself."""

    def __init__(self, network):
        super().__init__(network)
        self.ended = set()  # The story has ended the daemons of these nodes, which may have started again since.
        self.terminated = set()  # The daemons of these nodes have received SIGTERM, and may still be running.
        self.is_arbiter_off = False

    def _is_running(self, node):
        if node.running:
            return True
        status = node.process.returncode
        if -status in CRASH_SIGNALS:
            raise SafetyViolation(f"the daemon of {node.name} has crashed, with status {status}")
        assert node in self.ended, f"the daemon of {node.name} ended by itself, with status {status}"
        return False

    def _signal(self, name, number):
        node = self.network[name]
        if self._is_running(node):
            node.process.send_signal(number)

    def _end(self, name, number):
        self._signal(name, number)
        self.ended.add(self.network[name])

    def _cut_power(self, names):
        nodes = self.get_nodes(names)
        self.ended.update([node for node in nodes if self._is_running(node)])
        cut_power(nodes)

    def _begin_shutdown(self, name):
        self._end(name, signal.SIGTERM)
        self.terminated.add(self.network[name])

    def _wait_for_shutdown(self, name):
        self.network[name].process.wait(PATIENCE_S)

    def _boot(self, names):
        restore_power(self.get_nodes(names))
        self._keep_heartbeats_unplugged()
        self.start(names)

    def _list_databases(self):
        return [node.data / "vipd.db" for node in self.network if node.running]

    def _try_vipctl(self, *words):
        return self.network.any().vipctl_raw(*words).returncode

    def _restart(self, name):
        self.suspend(name)
        self.start(name)

    def _start_daemon(self, node):
        node.start()

    @verb
    def stall(self, names, seconds):
        """Another process times the stall. On a busy machine, the test's own sleep could stretch it beyond a lease."""
        pids = [node.process.pid for node in self.get_nodes(names) if self._is_running(node)]
        assert spawn([sys.executable, "-IS", "-c", STALLER, seconds, *pids]).wait() == 0

    @verb
    def kill(self, names):
        for name in names:
            self._end(name, signal.SIGKILL)
        for name in names:
            self._wait_for_shutdown(name)

    @verb
    def terminate(self, name):
        """The daemon begins a clean stop, and the story goes on at once."""
        self._begin_shutdown(name)

    @verb
    def suspend(self, name):
        """The daemon ends and leaves its VIPs in the kernel. This is the first half of `restart`."""
        self._end(name, signal.SIGUSR2)
        self._wait_for_shutdown(name)

    @verb
    def start(self, names):
        """Starts the daemons that do not run. It first waits for the end of one that is stopping."""
        for node in self.get_nodes(names):
            if node in self.terminated:
                self._wait_for_shutdown(node.name)
                self.terminated.remove(node)
            if not self._is_running(node):
                self._start_daemon(node)

    @verb
    def freeze(self, name):
        """Under the nemesis, the daemon's control group is frozen. Elsewhere it has none, and this is `pause`."""
        self._set_frozen(name, True)

    @verb
    def thaw(self, name):
        self._set_frozen(name, False)

    def _set_frozen(self, name, is_frozen):
        self._signal(name, signal.SIGSTOP if is_frozen else signal.SIGCONT)

    @verb
    def link(self, name, state):
        """The host sets its own link down or up. The kernel deletes the default route, which a network manager would add again."""
        node = self.network[name]
        node.link("up" if state == "on" else "down")
        if state == "on":
            ip_batch([f"route replace default via {SWITCHED_GATEWAY}"], node.netns)

    @verb
    def port(self, name, state):
        """While the switch's port is off, it passes nothing, but the link keeps its carrier."""
        if state == "on":
            unblock_port(self.network[name])
        else:
            self.network[name].carry(False)

    @verb
    def gateway(self, state):
        ip_batch([f"addr {'replace' if state == 'on' else 'del'} {SWITCHED_GATEWAY}/32 dev eth0"], self.network.client)

    @verb
    def arbiter(self, state):
        """The gateway and the storage of a pair's arbiter program fail or return."""
        self.gateway(state)
        self.is_arbiter_off = state == "off"
        if hasattr(self.network, "set_arbiter_storage"):
            self.network.set_arbiter_storage(is_available=state == "on")

    @verb
    def vipctl(self, *words):
        """Runs a command, which must succeed, on the first node whose daemon runs."""
        self.network.any().vipctl(*words)

    @verb
    def take_over_from(self, name):
        """A person tries `vipctl takeover NAME` on another node for a few seconds. That host must be off."""
        assert name in self.off, f"a person takes over only from a host that is off, and {name} is not"
        survivor = self.network.any()
        deadline = time.monotonic() + PERSON_TRIES_S
        while survivor.vipctl_raw("takeover", name, "--timeout", PERSON_TIMEOUT).returncode != DONE and time.monotonic() < deadline:
            time.sleep(RETRY_S)

    @verb
    def await_takeover(self, name, seconds):
        """Waits until the node is the only voter, but no longer than that. Another fault may rightly prevent the takeover."""
        deadline = time.monotonic() + float(seconds)
        while self.list_voters(name) != [name] and time.monotonic() < deadline:
            time.sleep(RETRY_S)

    def list_voters(self, name):
        return [row["name"] for row in self.network[name].rows("node", "list") if row["role"] == "voter"]

    @verb
    def mend(self):
        """Ends every fault that the story has left."""
        names = [node.name for node in self.network]
        for name in names:
            self.thaw(name)
        self.resume(names)
        self.heal()
        self.gateway("on")
        if self.is_arbiter_off:
            self.arbiter("on")
        for node in self.network:
            if not kernel.links(node.netns)["eth0"].up:
                self.link(node.name, "on")
        self.plug(names)
        self.plug_heartbeats(sorted(self.without_heartbeats))
        self.boot(sorted(self.off))
        for node in self.network:
            if node.cut:
                self.port(node.name, "on")
        self.start(names)
