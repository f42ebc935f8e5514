"""A cluster of real daemons in network namespaces, on a bridge in a namespace of its own.

    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_formed()
        with cluster.witness("10.77.1.1") as witness:
            cluster["a"].vipctl("vip", "add", "10.77.1.1/16", "--wait")

Everything has a random name, nothing is outside of the namespaces but one folder below the temporary directory, and all
of it goes on every way out. What an earlier run that was killed left behind is not touched.
"""

import atexit
import collections
import contextlib
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import time

import control
import eternal
import kernel
import link_checks
import witness as witnesses
from witness import SafetyViolation

TOP = pathlib.Path(__file__).resolve().parents[3]
HARNESS = TOP / "tests" / "e2e" / "harness"
BIN = pathlib.Path(os.environ.get("VIPD_BIN") or TOP / "build" / "release")
VIPD = BIN / "vipd"
VIPCTL = BIN / "vipctl"
NAMESPACES = kernel.NAMESPACES
PORT = 7400
NAMES = [*"abcdefghijklmnopqrstuvwxyz", *(f"n{i}" for i in range(26, 64))]
TAIL_LINES = 40
NEIGHBOURS_MAX = 512  # learned by all namespaces together; the kernel's default is to keep 1024 of each family
LINKS_DELETED_AT_ONCE_MAX = 16
PATIENCE_S = 120  # of whatever waits for the cluster
REST_S = 0.1
COMMAND_S = 120  # of a command that waits for nothing
# The timing of a test that is not about the speed of a failover. A machine must stand still for two and a half seconds to end a lease.
CALM = "{interval: 100ms, suspect: 2500ms, promise: 3s, margin: 20ms, election: 2600ms}"
SHORT_LEASE = "default"  # It ends in a stall of half a second, so its tests have the marker short_lease.
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE)
SANITIZER_REPORT = re.compile(r"^(?:==\d+==ERROR: |WARNING: ThreadSanitizer|\S+: runtime error: )", re.MULTILINE)

UNFILTERED = "table inet vipd_e2e {}\ndelete table inet vipd_e2e\n"

# Exit codes of vipctl
DONE, FAILED, USAGE, UNSAFE, NO_QUORUM, TIMED_OUT, NOT_FOUND, CONFLICT = range(8)
UNWANTED = 4  # of a vipd that the cluster cannot have: vipd(8)


# What a failed test leaves of a cluster. `logs` has each node's log by its name, and `violations` describes crashes and second holders.
Remains = collections.namedtuple("Remains", "prefix profile tails logs violations")


class Timeout(AssertionError):
    pass


def wait_until(condition, what="the condition", *, timeout=PATIENCE_S, every=0.01):
    """Polls condition(), and returns its first true value. The timeout only ends a test that hangs, so it cannot be shorter than
    PATIENCE_S. Between two polls it rests for as long as the last one took, up to REST_S, because many of them start processes."""
    __tracebackhide__ = True
    if timeout < PATIENCE_S or not isinstance(what, str):
        raise ValueError("a timeout is not a bound on a duration: pass it by name, and only if it exceeds PATIENCE_S")
    start = time.monotonic()
    while True:
        begun = time.monotonic()
        value = condition()
        now = time.monotonic()
        if value:
            return value
        if now > start + timeout:
            raise Timeout(f"after {now - start:.0f} s still not: {what}")
        time.sleep(max(every, min(now - begun, REST_S)))


def run(*command, check=True, timeout=COMMAND_S, **kwargs):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, timeout=timeout, **kwargs)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(str(p) for p in command)}: {done.stderr.strip() or done.stdout.strip()}")
    return done


def wait_for_ipv6_addresses(netns):
    """The kernel lists a new IPv6 address before it works, even one with `nodad`."""
    wait_until(lambda: not kernel.list_pending_ipv6_addresses(netns), f"the IPv6 addresses in {netns} work")


def ip(*args, **kwargs):
    done = run("ip", *args, **kwargs)
    if "nodad" in args and "-n" in args:
        wait_for_ipv6_addresses(args[args.index("-n") + 1])
    return done


def ip_batch(lines, netns=None):
    run("ip", *(["-n", netns] if netns else []), "-batch", "-", input="\n".join(lines) + "\n")
    if netns and any("nodad" in line for line in lines):
        wait_for_ipv6_addresses(netns)


class Refused(AssertionError):
    """vipctl ended with another code than was asked for."""

    def __init__(self, done, wanted):
        self.code = done.returncode
        super().__init__(
            f"{' '.join(done.args[1:])}: exit {done.returncode}, wanted {wanted}\n{done.stdout}{done.stderr}"
        )


class Node:
    """One node: its namespace, its files and its daemon."""

    def __init__(self, cluster, index):
        self.cluster = cluster
        self.name = cluster.names[index]
        self.netns = f"{cluster.prefix}-{self.name}"
        self.ip4 = f"10.77.0.{index + 1}"
        self.ip6 = f"fd77::{index + 1:x}"
        self.cluster_ip4 = f"10.78.0.{index + 1}"
        self.folder = cluster.folder / self.name
        self.data = self.folder / "data"
        self.control = self.folder / "ctl"
        self.config = self.folder / "vipd.yaml"
        self.log = self.folder / "log"
        self.process = None
        self.processes = []  # All daemons that have run as this node.
        self.extra = {}  # further keys of the configuration file
        self.cut = False  # by carry()

    # -- files --

    @property
    def endpoint(self):
        if self.cluster.separate:
            return f"{self.cluster_ip4}:{PORT}"
        return f"[{self.ip6}]:{PORT}" if self.cluster.over_ipv6 else f"{self.ip4}:{PORT}"

    def config_text(self, **changes):
        keys = {
            "cluster": self.cluster.name,
            "node": self.name,
            "listen": f'"{self.endpoint}"',
            "data": self.data,
            "key-file": self.cluster.key,
            "interfaces": "[eth0]",
            "control": self.control,
            "timing": self.cluster.profile,
            **self.extra,
            **changes,
        }
        lines = [f"{key}: {value}" for key, value in keys.items() if value is not None]
        if "peers" not in changes and "join" not in keys:
            lines.append("peers:")
            lines += [f'  {node.name}: "{node.endpoint}"' for node in self.cluster.founders]
        return "\n".join(lines) + "\n"

    def write_config(self, **changes):
        self.data.mkdir(parents=True, exist_ok=True)
        self.config.write_text(self.config_text(**changes))

    # -- the daemon --

    @property
    def pid(self):
        return self.process.pid if self.running else None

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def start(self, before=(), vipd=VIPD):
        """Starts the daemon, in its namespace and by way of the command `before`, like setpriv."""
        assert not self.running, f"{self.name} runs already"
        if not self.config.exists():
            self.write_config()
        with open(self.log, "ab") as log:
            log.write(f"--- start {time.monotonic():.3f}\n".encode())
            log.flush()
            self.process = witnesses.spawn(
                ["ip", "netns", "exec", self.netns, *before, vipd, "-c", self.config],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.folder,
            )
        self.processes.append(self.process)
        return self

    def signal(self, number):
        assert self.running, f"{self.name} does not run"
        os.kill(self.process.pid, number)

    def kill(self):
        """SIGKILL, and gone."""
        self.signal(signal.SIGKILL)
        self.process.wait(PATIENCE_S)

    def terminate(self, timeout=PATIENCE_S):
        """SIGTERM, and gone; the exit status."""
        self.signal(signal.SIGTERM)
        return self.process.wait(timeout)

    def stop(self):
        self.signal(signal.SIGSTOP)
        wait_until(lambda: self.state() == "T", f"{self.name} stopped")

    def cont(self):
        self.signal(signal.SIGCONT)

    def state(self):
        """The process's state letter, as in ps."""
        text = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text()
        return text[text.rindex(")") + 2]

    def restart(self, how="terminate"):
        getattr(self, how)()
        return self.start()

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def has_crashed(self):
        is_killed = any(process.poll() in [-number for number in CRASH_SIGNALS] for process in self.processes)
        return is_killed or SANITIZER_REPORT.search(self.log_text()) is not None

    # -- the command --

    def vipctl_raw(self, *args, timeout=COMMAND_S):
        return run(VIPCTL, "-s", self.control, *args, check=False, timeout=timeout)

    def vipctl(self, *args, code=DONE, timeout=COMMAND_S):
        """Runs vipctl at this node with -o json and returns the parsed answer; `code` is the exit code that is expected. A daemon that
        has just been started is given the time to open its socket."""
        wait_until(lambda: not self.running or control.listens(self.control), f"{self.name} listens")
        patience = [] if "--timeout" in args or code != DONE else ["--timeout", f"{PATIENCE_S}s"]
        end = args.index("--") if "--" in args else len(args)  # what stands behind is no option of vipctl
        done = self.vipctl_raw(*args[:end], *patience, "-o", "json", *args[end:], timeout=timeout)
        if done.returncode != code:
            raise Refused(done, code)
        if code == DONE and link_checks.adds_vips_and_waits(args):
            wait_until(lambda: self.cluster.are_links_checked(at=self), "every node has checked its links")
        try:
            return json.loads(done.stdout) if done.stdout.strip() else None
        except json.JSONDecodeError as error:
            raise AssertionError(f"{' '.join(args)}: no JSON: {error}\n{done.stdout}") from None

    def rows(self, *args):
        """The rows of a listing ("vip list", "node list"), or [] while the node does not answer."""
        if args in (("vip", "list"), ("node", "list")):
            return control.rows(self.control, ".".join(args))
        done = self.vipctl_raw(*args, "-o", "json")
        if done.returncode != 0:
            return []
        answer = json.loads(done.stdout)
        return answer if isinstance(answer, list) else next(v for v in answer.values() if isinstance(v, list))

    # -- the kernel --

    def addresses(self, dev=None):
        """The addresses on the node's interfaces, without their prefix lengths."""
        link = kernel.links(self.netns)[dev].index if dev else None
        return {address.text for address in kernel.addresses(self.netns) if link in (None, address.link)}

    def fill_disk(self):
        """Until there is no room; returns the file to be removed."""
        filler = self.data / "filler"
        with open(filler, "wb", buffering=0) as file, contextlib.suppress(OSError):
            while file.write(b"x" * 4096):
                pass
        return filler

    def has(self, address):
        return address.split("/")[0] in self.addresses()

    def as_in_kernel(self, address):
        """The address with the prefix length that it has on the interface."""
        bare = address.split("/")[0]
        return next(f"{bare}/{there.length}" for there in kernel.addresses(self.netns) if there.text == bare)

    def link(self, state, dev="eth0"):
        """Sets a link up or down. Up gives the node its own IPv6 address back, which the kernel drops with the link."""
        own = [f"addr replace {self.ip6}/64 dev eth0 nodad"] if state == "up" and dev == "eth0" else []
        ip_batch([f"link set {dev} {state}", *own], self.netns)

    def exec(self, *command, **kwargs):
        return run("ip", "netns", "exec", self.netns, *command, **kwargs)

    def make_eternal(self, *addresses):
        """Lets addresses live for ever, with all their other attributes (marks, too) as they are."""
        kernel.inside(self.netns, lambda: eternal.make_eternal(*(a.split("/")[0] for a in addresses)))

    def mac(self, dev="eth0"):
        return kernel.links(self.netns)[dev].mac

    def write_wrong_neighbour(self, address):
        """Writes a permanent neighbour entry with a MAC address that nobody has.

        Repeat this until it has had its effect. The daemon deletes a VIP's learned entry now and then, and the kernel
        also carries that out if the entry has become permanent in the same moment."""
        ip("-n", self.netns, "neigh", "replace", address, "lladdr", "02:00:00:00:00:99", "nud", "permanent", "dev", "eth0")

    def forwards(self):
        """The bridge forwards what the node's shared link brings: that begins some time after the link is up."""
        shown = kernel.inside(self.cluster.bridge, lambda: run("bridge", "-j", "link", "show", "dev", f"p-{self.name}"))
        return json.loads(shown.stdout)[0]["state"] == "forwarding"

    def carry(self, on):
        """Off: the bridge passes no frame to or from the node's shared link, which keeps its carrier."""
        command = ["bridge", "link", "set", "dev", f"p-{self.name}", "state", "3" if on else "0"]
        kernel.inside(self.cluster.bridge, lambda: run(*command))
        self.cut = not on


class Cluster:
    """n nodes, a client and a witness on one shared link (eth0).

    profile     the cluster's timing: a name, a map as in the configuration (default: CALM), or None for vipd's own default
    over_ipv6   the daemons speak IPv6 to each other
    separate    they speak over a network of their own (eth1), so that VIPs and cluster traffic fail apart
    founders    how many of the nodes are the founding voters (default: all)
    names       of the nodes (default: a, b, c, ...); at most 13 bytes, for the interfaces named after them
    arbiter     the choice that two nodes make when they have formed a cluster, so that they accept exclusive VIPs
    """

    live = []  # those to be cleaned up, should the program end in their middle
    failed = []  # The Remains of those that a failure has ended.

    def __init__(self, n=3, profile=CALM, over_ipv6=False, separate=False, founders=None, name=None, names=NAMES, arbiter="none"):
        self.prefix = f"vipd-e2e-{secrets.token_hex(6)}"
        self.name = name or f"e2e-{secrets.token_hex(3)}"
        self.names = names
        self.arbiter = arbiter
        self.has_chosen_arbiter = False
        self.profile, self.over_ipv6, self.separate = profile, over_ipv6, separate
        self.bridge, self.client, self.watcher = (f"{self.prefix}-{what}" for what in ("bridge", "client", "witness"))
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix=f"{self.prefix}-"))
        self.key = self.folder / "key"
        self.nodes = [Node(self, i) for i in range(n)]
        self.founders = self.nodes[: founders or n]
        self.blocked = set()  # (from, to): what the receiving node drops
        self.losing = 0
        self.shared = "eth0"  # the interface of the shared link
        self.cluster_port_only = True
        self.filters = {}  # node's name: what its nft was told last
        self.witnesses = []
        self.netns = []
        self.mounts = []
        self.frozen = []
        self.formed_ms = None  # the Unix time at which wait_formed() first returned
        Cluster.live.append(self)
        try:
            self._build()
        except BaseException:
            self.close()
            raise

    def __getitem__(self, name):
        return next(node for node in self.nodes if node.name == name)

    def __iter__(self):
        return iter(self.nodes)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure is not None:
            Cluster.failed.append(self.collect_remains())
        self.close()

    # -- building and removing --

    def _add_namespaces(self):
        ip_batch([f"netns add {name}" for name in self.netns])

    def _build(self):
        self.netns += [self.bridge, self.client, self.watcher] + [node.netns for node in self.nodes]
        self._add_namespaces()
        with contextlib.suppress(FileNotFoundError):  # where br_netfilter is loaded, it takes all that passes through its hooks
            kernel.sysctl(self.bridge, **{f"bridge__bridge-nf-call-{what}": 0 for what in ("iptables", "ip6tables", "arptables")})
        for netns in self.netns:
            kernel.sysctl(netns, ipv6__conf__default__accept_dad=0)  # nobody can have the same address yet, and looking takes two seconds
        lines = ["link add br0 type bridge mcast_snooping 0", "link set br0 up"]
        if self.separate:
            lines += ["link add br1 type bridge mcast_snooping 0", "link set br1 up"]
        for name, netns in [("client", self.client), ("witness", self.watcher)] + [(n.name, n.netns) for n in self.nodes]:
            lines += [f"link add p-{name} type veth peer name eth0 netns {netns}", f"link set p-{name} master br0 up"]
            if self.separate and netns not in (self.client, self.watcher):
                lines += [f"link add q-{name} type veth peer name eth1 netns {netns}", f"link set q-{name} master br1 up"]
        ip_batch(lines, self.bridge)
        places = [(node.netns, node.ip4, node.ip6) for node in self.nodes]
        places += [(self.client, "10.77.0.250", "fd77::c"), (self.watcher, "10.77.0.199", "fd77::fe:20")]
        for netns, ip4, ip6 in places:
            ip_batch(
                ["link set lo up", "link set eth0 up", f"addr add {ip4}/16 dev eth0", f"addr add {ip6}/64 dev eth0 nodad"],
                netns,
            )
        if self.separate:
            for node in self.nodes:
                ip_batch(["link set eth1 up", f"addr add {node.cluster_ip4}/24 dev eth1"], node.netns)
        ip_batch([f"netns set {node.netns} {number}" for number, node in enumerate(self.nodes, 1)], self.watcher)
        for node in self.nodes:
            node.folder.mkdir()
            self._wait_usable(node.netns)
        for netns in self.netns:
            kernel.sysctl(netns, **{f"ipv6__conf__{dev}__accept_dad": 1 for dev in ["default", *kernel.links(netns)]})
        if len(self.nodes) ** 2 > NEIGHBOURS_MAX:
            self._know_each_other()
        self._make_key()

    def _know_each_other(self):
        """Each node is told who the others are: all namespaces share the kernel's one table of neighbours, and one that is full
        makes any of them deaf. Permanent entries do not count."""
        macs = {node: node.mac() for node in self.nodes}
        for node in self.nodes:
            others = [(other, mac) for other, mac in macs.items() if other is not node]
            ip_batch([f"neigh add {at} lladdr {mac} dev eth0 nud permanent" for o, mac in others for at in (o.ip4, o.ip6)],
                     node.netns)  # fmt: skip

    @staticmethod
    def _wait_usable(netns):
        """There is a carrier, and the link-local address is no longer tentative: from then on nothing is lost to the start of the link."""

        def usable():
            link = kernel.links(netns)["eth0"]
            own = [address for address in kernel.addresses(netns) if address.link == link.index and address.text.startswith("fe80:")]
            return link.carrier and own and not any(address.tentative for address in own)

        wait_until(usable, f"{netns} usable")

    def _make_key(self):
        self.key.touch(mode=0o600)
        self.key.write_text(secrets.token_hex(32) + "\n")

    @staticmethod
    def _delete_links_if_many(netns):
        """The kernel removes all interfaces of a deleted namespace in the background, and holds the rtnl lock until it is done. All
        namespaces share that lock, so 256 interfaces would stop the daemons of other tests for many seconds."""
        names = [name for name in kernel.links(netns) if name != "lo"]
        if len(names) > LINKS_DELETED_AT_ONCE_MAX:
            run("ip", "-n", netns, "-force", "-batch", "-", input="".join(f"link del dev {name}\n" for name in names), check=False)

    def close(self):
        for watching in self.witnesses:
            with contextlib.suppress(Exception):
                watching.stop()
        for mounted in self.frozen:  # who waits for it could not even be killed
            run("fsfreeze", "-u", mounted, check=False)
        self.frozen = []
        for node in self.nodes:
            if node.process is not None and node.process.poll() is None:
                node.process.kill()  # also what is stopped
                node.process.wait()
        there = [netns for netns in self.netns if (NAMESPACES / netns).exists()]
        for netns in there:
            self._delete_links_if_many(netns)
        if there:
            run("ip", "-force", "-batch", "-", input="\n".join(f"netns del {netns}" for netns in there) + "\n", check=False)
        self.netns = []
        for mounted in self.mounts:
            run("umount", "-l", mounted, check=False)
        self.mounts = []
        races = [node.log_text().partition("WARNING: ThreadSanitizer")[2] for node in self.nodes]
        shutil.rmtree(self.folder, ignore_errors=True)
        if self in Cluster.live:
            Cluster.live.remove(self)
        assert not any(races), "ThreadSanitizer" + max(races, key=len)

    @classmethod
    def close_all(cls):
        for cluster in list(cls.live):
            cluster.close()

    @staticmethod
    def thaw_all_disks():
        """Lets the daemons of a killed worker die: a process that waits for a frozen file system cannot."""
        for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines():
            mounted = line.split()[4]
            if mounted.startswith(f"{tempfile.gettempdir()}/vipd-e2e-") and " - ext4 /dev/loop" in line:
                run("fsfreeze", "-u", mounted, check=False)  # It fails if the file system is not frozen.

    # -- the daemons --

    def start(self, *names):
        """Starts the named nodes, or all that do not run."""
        for node in [self[name] for name in names] or [node for node in self.nodes if not node.running]:
            node.start()
        return self

    def wait_formed(self, *, timeout=PATIENCE_S):
        """Until all running nodes agree on one leader and on each of them being up, with a lease."""
        wanted = [node.name for node in self.nodes if node.running]

        def formed():
            leaders, holders = set(), set()
            ended = next((name for name in wanted if not self[name].running), None)
            if ended:
                raise AssertionError(f"{ended} ended: {self[ended].log_text()[-500:]}")
            for name in wanted:
                rows = self[name].rows("node", "list")
                if not set(wanted) <= {row["name"] for row in rows if row["status"] == "up" and row["lease_ms"] > 0}:
                    return False
                leaders |= {row["name"] for row in rows if row["leader"]}
                holders |= {row["name"] for row in rows if row["name"] in wanted and not row["witness"]}
            if len(leaders) != 1 or not leaders <= set(wanted):
                return False
            return self.are_links_checked(at=self.any()) and all(self.can_hold(name) for name in holders)

        wait_until(formed, f"a cluster of {', '.join(wanted)}", timeout=timeout, every=0.03)
        if self.formed_ms is None:
            self.formed_ms = time.time() * 1000
        if len(wanted) == 2 and 2 in (len(self.nodes), len(self.founders)):
            self._choose_arbiter_once()
        return self

    def _choose_arbiter_once(self):
        if self.has_chosen_arbiter:
            return
        self.has_chosen_arbiter = True
        if self.arbiter != "unset" and self.any().vipctl("settings").get("arbiter") == "unset":
            self.any().vipctl("settings", "set", f"arbiter={self.arbiter}")

    def are_links_checked(self, at):
        """Returns whether the node `at` knows of every working node if other hosts reply to it in the VIPs' subnets (link_checks.py)."""

        def show_node(name):
            return control.ask(at.control, "node.show", {"name": name})

        halted = [node.name for node in self if node.process is not None and (not node.running or node.state() == "T")]
        return link_checks.are_links_checked(at.rows("node", "list"), show_node, skipped=halted)

    def list_fences(self, *names):
        """Returns the history's fences of the named nodes, or of all nodes, since the cluster was formed. Earlier ones do not count,
        because a starting daemon waits for a busy kernel and may be fenced meanwhile."""
        fences = [row for row in self.any().vipctl("history", "--limit", "1000") if row["kind"] == "fence"]
        return [row for row in fences if row["at_ms"] >= self.formed_ms and (not names or row["subject"] in names)]

    def wait_fenced(self, node, at):
        """Until the table at `at` has the node's fence. Its status is `down` earlier, while the leader writes that entry: a node that
        runs again by then is `up`, and loses its VIPs a moment later."""

        def fenced():
            kinds = [row["kind"] for row in at.vipctl("history") if row["subject"] == node.name]
            return [kind for kind in kinds if kind in ("fence", "clear", "admit")][-1:] in (["fence"], ["clear"])

        wait_until(fenced, f"{node.name} is fenced")

    def can_hold(self, name, at=None):
        """The cluster knows the node's shared link, that it is up, and of no time since which nobody answers the node there."""
        shown = control.ask((at or self.any()).control, "node.show", {"name": name}) or {}
        return any(link["name"] == self.shared and link["up"] and not link.get("alone_since_ms") for link in shown.get("links", []))

    def any(self, but=()):
        """A node that runs."""
        return next(node for node in self.nodes if node.running and node.state() != "T" and node.name not in but)

    def leader(self, at=None):
        """The leader's node, as a running node sees it."""

        def look():
            rows = (at or self.any()).rows("node", "list")
            return next((row["name"] for row in rows if row["leader"]), None)

        return self[wait_until(look, "a leader")]

    def vip(self, name, at=None):
        """The row of a VIP, by name or address, or None."""
        bare = name.split("/")[0]
        for row in (at or self.any()).rows("vip", "list"):
            if bare in (row["name"], row["address"].split("/")[0]):
                return row
        return None

    def owner(self, name, at=None):
        """The node that holds the VIP, by the cluster's own word, or None."""
        row = self.vip(name, at)
        return self[row["owner"]] if row and row["owner"] and row["state"] == "held" else None

    def wait_held(self, *names, but=()):
        """Until every VIP is held by a node that is not in `but`; the owners, in order."""

        def held():
            asked = self.any(but=but)
            if not self.are_links_checked(at=asked):
                return None
            owners = [self.owner(name, at=asked) for name in names]
            return owners if all(o is not None and o.name not in but for o in owners) else None

        return wait_until(held, f"{', '.join(names)} held")

    def wait_served(self, witness, vip, but=()):
        """Until a node that is not in `but` holds the VIP and alone answers for it; that node. Both are looked at anew each time, for where
        the machine stands still the VIP may go on to another one between the two."""

        def served():
            owner = self.owner(vip, at=self.any(but=but))
            return owner if owner and owner.name not in but and witness.answering(vip) == [owner.name] else None

        return wait_until(served, f"its owner alone answers for {vip}")

    def add_vip(self, address, *args):
        """Adds a VIP at any node and waits until its owner's kernel has it; the owner."""
        self.any().vipctl("vip", "add", address, *args, "--wait")
        return self.wait_held(address)[0]

    def move(self, vip, to):
        """By hand, until it is there. A node that stood still is fenced for a moment, and a move to it refused."""
        words = ("vip", "move", vip.split("/")[0], "--to", to.name, "--wait")
        wait_until(lambda: self.any().vipctl_raw(*words).returncode == DONE and self.owner(vip) is to, f"{vip} on {to.name}")

    def small_disk(self, node, size_kib):
        """Gives a node that has not started yet a data directory on a file system of that size."""
        node.data.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", f"size={size_kib}k,mode=0700", "vipd-e2e", node.data)
        self.mounts.append(node.data)

    def own_disk(self, node, size_mib=64, kind="ext4"):
        """Gives a node that has not started yet a file system of its own, which freeze() can stop; None where there are no
        loop devices."""
        node.data.mkdir(parents=True)
        image = self.folder / f"{node.name}.img"
        with open(image, "wb") as file:
            file.truncate(size_mib << 20)
        run(f"mkfs.{kind}", "-q", image)
        if run("mount", "-o", "loop", image, node.data, check=False).returncode != 0:
            return None
        self.mounts.append(node.data)
        node.data.chmod(0o700)
        return node.data

    def freeze(self, mounted):
        """From now on no write to it returns, nor fails."""
        run("fsfreeze", "-f", mounted)
        self.frozen.append(mounted)

    def thaw(self, mounted):
        run("fsfreeze", "-u", mounted)
        self.frozen.remove(mounted)

    # -- the network --

    def vip4(self, number):
        """The number-th address for VIPs, with its prefix length."""
        return f"10.77.{1 + number // 250}.{1 + number % 250}/16"

    def vip6(self, number):
        return f"fd77::1:{number + 1:x}/64"

    def witness(self, *addresses, period_ms=witnesses.PERIOD_MS, ping_ms=None):
        """A running outside witness that watches the addresses; its client pings them each ping_ms (default: period_ms)."""
        watching = witnesses.Witness(
            witnesses.compiled(TOP / "build" / "e2e"),
            self.watcher,
            "eth0",
            self.client,
            "10.77.0.200",
            "fd77::fe:0",
            {node.name: (node.mac(), f"/run/netns/{node.netns}") for node in self.nodes},
            period_ms,
            ping_ms,
        )
        self.witnesses.append(watching)
        watching.watch(*addresses)
        return watching

    def block(self, sources, targets, one_way=False, everything=False):
        """What `sources` send does not reach `targets`, nor the other way round unless one_way.

        Only the cluster's traffic (port 7400, UDP and TCP), or everything between the two. The shared link keeps working:
        client and witness reach every node, which makes a second holder visible."""
        for source in sources:
            for target in targets:
                self.blocked.add((source, target))
                if not one_way:
                    self.blocked.add((target, source))
        self.cluster_port_only = not everything
        self._filter()

    def isolate(self, *names, **kwargs):
        """Cuts the named nodes off from all the others (not from each other)."""
        self.block(names, [node.name for node in self.nodes if node.name not in names], **kwargs)

    def lose(self, percent):
        """Every node loses that share of the cluster's packets."""
        self.losing = percent
        self._filter()

    def heal(self):
        self.blocked.clear()
        self.losing = 0
        self._filter()

    def _filter(self):
        # whoever is deaf to the most comes last: else it is heard for a while longer than it hears, which is another fault
        deaf = {node: sum(target == node.name for _, target in self.blocked) for node in self.nodes}
        for target in sorted(self.nodes, key=deaf.get):
            rules = []
            ports = [f"meta l4proto {p} th {d} {PORT}" for p in ("tcp", "udp") for d in ("dport", "sport")]
            for source, to in sorted(self.blocked):
                if to == target.name:
                    node = self[source]
                    for match in (f"ip saddr {node.ip4}", f"ip6 saddr {node.ip6}", f"ip saddr {node.cluster_ip4}"):
                        rules += [f"{match} {p} drop" for p in ports] if self.cluster_port_only else [f"{match} drop"]
            lossy = ""
            if self.losing:  # one throw a packet, though a heartbeat matches by both of its ports
                rules += [f"{p} goto lossy" for p in ports]
                lossy = f"chain lossy {{ numgen random mod 100 < {self.losing} drop; }}\n"
            text = UNFILTERED
            if rules:
                text += f"table inet vipd_e2e {{ {lossy}chain input {{ type filter hook input priority 0;\n"
                text += "\n".join(rules) + "\n}\n}\n"
            if text != self.filters.get(target.name, UNFILTERED):
                kernel.inside(target.netns, lambda rules=text: run("nft", "-f", "-", input=rules))
                self.filters[target.name] = text

    # -- for a failed test --

    def collect_remains(self):
        violations = [f"{node.name} has crashed" for node in self.nodes if node.has_crashed()]
        for watching in self.witnesses:
            try:
                watching.assert_single()
            except (SafetyViolation, RuntimeError, OSError) as error:  # An observer that has failed cannot rule out a second holder.
                violations.append(str(error))
        tails = "\n".join([self.tails(), *violations])
        return Remains(self.prefix, self.profile, tails, {node.name: node.log_text() for node in self.nodes}, violations)

    def tails(self, lines=TAIL_LINES):
        """The ends of the daemons' logs and what the witnesses saw."""
        parts = []
        for node in self.nodes:
            state = "running" if node.running else "not running"
            tail = "\n".join(node.log_text().splitlines()[-lines:])
            parts.append(f"--- {node.name} ({state}), end of its log:\n{tail}")
        for watching in self.witnesses:
            with contextlib.suppress(Exception):
                parts.append(watching.report())
        return "\n".join(parts)


atexit.register(Cluster.close_all)


def _end(number, _frame):
    raise SystemExit(128 + number)  # and so through atexit


signal.signal(signal.SIGTERM, _end)
signal.signal(signal.SIGHUP, _end)
