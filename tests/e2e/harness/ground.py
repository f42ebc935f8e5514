"""Where the nemesis strikes: a cluster with what the faults need beside it, and the single deeds that break and mend it."""

import contextlib
import errno
import json
import os
import pathlib
import signal
import subprocess
import sys

import cluster as clusters
import control
import kernel
import witness as witnesses
from cluster import CRASH_SIGNALS, Cluster, ip, ip_batch, wait_until
from stories import unblock_port


def find_cgroup2():
    """Returns where version 2 of the control groups is mounted, or None."""
    tops = map(pathlib.Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/unified"))
    return next((top for top in tops if (top / "cgroup.controllers").exists()), None)


# Version 1 is preferred, because its freezer holds back even SIGKILL.
FREEZER = FREEZER_V1 = pathlib.Path("/sys/fs/cgroup/freezer")
if not (FREEZER_V1 / "cgroup.procs").exists():
    FREEZER = find_cgroup2() or FREEZER_V1
MEMORY = pathlib.Path("/sys/fs/cgroup/memory")
MEMORY_USAGE, MEMORY_LIMIT, NO_LIMIT = "memory.usage_in_bytes", "memory.limit_in_bytes", "-1"
if find_cgroup2() and "memory" in (find_cgroup2() / "cgroup.subtree_control").read_text().split():
    MEMORY = find_cgroup2()
    MEMORY_USAGE, MEMORY_LIMIT, NO_LIMIT = "memory.current", "memory.max", "max"
DISK_KIB = 24 * 1024
ASK_S = 2  # how long a node is asked before another one is


class Ground(Cluster):
    """A cluster with a rogue host beside it, daemons in cgroups of their own, and one node with a small disk."""

    def __init__(self, n, rng, fence=None, **kwargs):
        self.rogue_process = self.hog_process = self.filler = None
        self.freezers, self.memories = {}, {}  # node -> folder of its cgroup
        self.starved = set()
        self.doomed = set()  # whom the kernel may have chosen to kill before they were fed: where the machine is busy that takes a while
        self.frozen_nodes = set()
        self.terminated = set()
        self.renewing = set()  # nodes that are being removed, and come back as new ones
        self.may_end = set()  # nodes whose daemon was ended, or may end by itself, in this round
        self.crashes = []  # It has the node and the exit status of each daemon that had crashed when the next one was started.
        super().__init__(n, **kwargs)
        try:
            self.small = rng.choice(self.nodes)
            self.small_disk(self.small, DISK_KIB)
            if fence:
                for node in self:
                    node.extra["fence"] = fence
            for top, folders in ((FREEZER, self.freezers), (MEMORY, self.memories)):
                for node in self if self.cgroup_missing(top) is None else ():
                    folders[node] = top / f"{self.prefix}-{node.name}"
                    folders[node].mkdir(exist_ok=True)  # In version 2, one group has both controllers.
        except BaseException:
            self.close()
            raise

    def _build(self):
        super()._build()
        self.rogue = f"{self.prefix}-rogue"
        ip("netns", "add", self.rogue)
        self.netns.append(self.rogue)
        ip_batch(
            [f"link add p-rogue type veth peer name eth0 netns {self.rogue}", "link set p-rogue master br0 up"], self.bridge
        )
        ip_batch(["link set lo up", "link set eth0 up", "addr add 10.77.0.251/16 dev eth0"], self.rogue)
        # The client's pings wait for neighbours that are not there (deleted VIPs) in few bytes: those of all others go out of
        # the same socket, whose buffer would be full of them.
        kernel.sysctl(self.client, ipv4__neigh__eth0__unres_qlen_bytes=2000, ipv6__neigh__eth0__unres_qlen_bytes=2000)

        for node in self:
            self._add_guest(node)

    def _add_guest(self, node):
        """A container behind the node, which translates its address."""
        guest = self.guest_of(node)
        ip("netns", "add", guest)
        self.netns.append(guest)
        ip_batch([f"link add guest0 type veth peer name eth0 netns {guest}", "link set guest0 up", "addr add 172.17.0.1/24 dev guest0"], node.netns)
        ip_batch(["link set lo up", "link set eth0 up", "addr add 172.17.0.2/24 dev eth0", "route add default via 172.17.0.1"], guest)
        kernel.sysctl(node.netns, ipv4__ip_forward=1)
        rules = "chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.0/24 oifname eth0 masquerade; }"
        kernel.inside(node.netns, lambda: clusters.run("nft", "-f", "-", input=f"table ip guests {{\n{rules}\n}}\n"))

    def guest_of(self, node):
        return f"{node.netns}-guest"

    def guest_reaches(self, node, vip):
        command = ["ping", "-n", "-c", "1", "-W", "1", vip.split("/")[0]]
        return kernel.inside(self.guest_of(node), lambda: clusters.run(*command, check=False)).returncode == 0

    @staticmethod
    def cgroup_missing(top):
        """Why there is no such cgroup controller, or None."""
        return None if os.access(top / "cgroup.procs", os.W_OK) else f"no cgroup controller that can be written at {top}"

    def close(self):
        with contextlib.suppress(OSError):
            self.thaw()  # a frozen process does not die
        self.end_rogue()
        self.feed()
        super().close()
        for folder in [*self.freezers.values(), *self.memories.values()]:
            with contextlib.suppress(OSError, clusters.Timeout):
                wait_until(lambda f=folder: not (f / "cgroup.procs").read_text(), f"{folder} empty")
                folder.rmdir()

    # -- who --

    def any(self, but=()):
        return next(node for node in self.awake() if node.name not in but)

    def awake(self):
        return [n for n in self.nodes if n.running and n not in self.frozen_nodes and n.state() != "T"]

    def ask(self, *args):
        """The rows of a listing from the first node that has some."""
        for node in self.awake():
            rows = control.rows(node.control, ".".join(args), timeout=ASK_S)
            if rows:
                return rows
        return []

    def led_by(self):
        """The node that leads, or None."""
        return next((self[row["name"]] for row in self.ask("node", "list") if row["leader"]), None)

    def owned_by(self, vip):
        """The node that is to hold the VIP, or None."""
        bare = vip.split("/")[0]
        owner = next((row["owner"] for row in self.ask("vip", "list") if row["address"].split("/")[0] == bare), None)
        return self[owner] if owner else None

    # -- single deeds --

    # A daemon can end at any moment, because of another fault of the round. These deeds therefore accept one that has just ended, and
    # mend() decides whether it was allowed to.

    @staticmethod
    def end(*nodes, by=signal.SIGKILL):
        for node in nodes:
            node.process.send_signal(by)
        for node in nodes:
            node.process.wait(clusters.PATIENCE_S)

    @staticmethod
    def pause(node):
        node.process.send_signal(signal.SIGSTOP)
        wait_until(lambda: not node.running or node.state() == "T", f"{node.name} stopped")

    @staticmethod
    def resume(node):
        node.process.send_signal(signal.SIGCONT)

    def restart_doomed(self):
        """Starts the daemons that the kernel has killed for lack of memory after they were fed."""
        for node in list(self.doomed):
            if not node.running and node.process.returncode == -signal.SIGKILL:
                self.doomed.remove(node)
                self.start_node(node)

    def start_node(self, node):
        if node.process is not None and -node.process.returncode in CRASH_SIGNALS:
            self.crashes.append((node, node.process.returncode))
        self.terminated.discard(node)
        node.start()
        self.enter_cgroups(node)

    def enter_cgroups(self, node):
        for folders in (self.memories, self.freezers):
            with contextlib.suppress(OSError, KeyError):  # it may be gone again: no room, no address
                (folders[node] / "cgroup.procs").write_text(str(node.process.pid))

    def _set_frozen(self, node, frozen):
        if FREEZER == FREEZER_V1:
            (self.freezers[node] / "freezer.state").write_text("FROZEN" if frozen else "THAWED")
        else:
            (self.freezers[node] / "cgroup.freeze").write_text("1" if frozen else "0")

    def _is_frozen(self, node):
        if FREEZER == FREEZER_V1:
            return (self.freezers[node] / "freezer.state").read_text().strip() == "FROZEN"
        return "frozen 1" in (self.freezers[node] / "cgroup.events").read_text()

    def freeze(self, node):
        self._set_frozen(node, True)
        self.frozen_nodes.add(node)  # close() must thaw it even if the wait fails.
        wait_until(lambda: self._is_frozen(node), f"{node.name} frozen")

    def thaw(self, only=None):
        """Thaws all frozen daemons, or only that of one node."""
        for node in [node for node in self.frozen_nodes if only in (None, node)]:
            self._set_frozen(node, False)
            self.frozen_nodes.remove(node)

    @staticmethod
    def _limit_memory(folder, spare):
        """Returns False if the cgroup has grown beyond the limit since its usage was read, because cgroup v1 then refuses the limit."""
        usage = int((folder / MEMORY_USAGE).read_text())
        try:
            (folder / MEMORY_LIMIT).write_text(str(usage + spare))
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False
        return True

    def starve(self, node, spare):
        """Leaves the node's daemon `spare` bytes, and somebody who wants them, too."""
        folder = self.memories[node]
        if (folder / "memory.swap.max").exists():
            (folder / "memory.swap.max").write_text("0")  # The hog would fill the host's swap space before it is killed.
        wait_until(lambda: self._limit_memory(folder, spare), f"a memory limit for {node.name}")
        self.starved.add(node)
        self.hog_process = witnesses.spawn([sys.executable, pathlib.Path(__file__).with_name("hog.py"), folder], stdin=subprocess.DEVNULL)

    def feed(self):
        if self.hog_process is not None:
            self.hog_process.kill()
            self.hog_process.wait()
            self.hog_process = None
        for node in self.starved:
            (self.memories[node] / MEMORY_LIMIT).write_text(NO_LIMIT)
        self.doomed |= self.starved
        self.starved.clear()

    def fill_disk(self):
        self.filler = self.small.fill_disk()

    def free_disk(self):
        if self.filler is not None:
            self.filler.unlink(missing_ok=True)

    def start_rogue(self, vip, every_ms):
        bare = vip.split("/")[0]
        ip("-n", self.rogue, "addr", "replace", f"{bare}/{128 if ':' in bare else 32}", "dev", "eth0",
           *(["nodad"] if ":" in bare else []))  # fmt: skip
        self.rogue_process = witnesses.spawn(
            ["ip", "netns", "exec", self.rogue, sys.executable, pathlib.Path(__file__).with_name("rogue.py"), "eth0", bare,
             str(every_ms)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            first=True,
        )  # fmt: skip
        self.rogue_vip = bare

    def end_rogue(self):
        if self.rogue_process is not None:
            self.rogue_process.kill()
            self.rogue_process.wait()
            self.rogue_process = None
            bare = self.rogue_vip
            ip("-n", self.rogue, "addr", "del", f"{bare}/{128 if ':' in bare else 32}", "dev", "eth0", check=False)

    def mend(self):
        """Everything that a fault can break is whole again, and every daemon runs; those that ended though nobody ended them:
        [(node, exit status)]."""
        self.thaw()
        self.end_rogue()
        self.feed()
        self.free_disk()
        self.heal()
        ended = []
        for node in self:
            if not kernel.links(node.netns)["eth0"].up:
                node.link("up")
            if node.cut:
                unblock_port(node)
            self.resume(node)
            if node in self.terminated and node.running:
                node.process.wait(clusters.PATIENCE_S)
            if node in self.renewing:
                continue
            if not node.running:
                status = node.process.returncode
                if node not in self.may_end:
                    ended.append((node, status))
                self.doomed.discard(node)
                self.start_node(node)
        for node in self.renewing:
            self.renew(node)
        self.renewing.clear()
        self.may_end.clear()
        self.terminated.clear()
        return ended + self.crashes

    def renew(self, node):
        """Until the cluster has forgotten the node; then it begins anew, without a disk."""
        self.doomed.discard(node)

        def forgotten():
            self.restart_doomed()  # The removal needs a quorum.
            rows = next((rows for rows in (other.rows("node", "list") for other in self.awake() if other is not node) if rows), [])
            here = next((row for row in rows if row["name"] == node.name), None)
            if here is not None and not here.get("removing"):
                self.any(but=[node.name]).vipctl_raw("node", "remove", node.name, "--force", "--timeout", f"{ASK_S}s")
            return rows and here is None

        wait_until(forgotten, f"{node.name} removed", every=0.1)
        self.end(node)  # unless it has ended by itself, as it does at this moment
        for path in node.data.iterdir():
            path.unlink()  # the folder may be a disk of its own
        self.any(but=[node.name]).vipctl("node", "add", node.name, node.endpoint)
        node.extra["join"] = json.dumps([other.endpoint for other in self.nodes if other is not node])
        node.write_config()
        self.start_node(node)
