"""Builds the site of a Plan with the commands of the manual, and operates it."""

import json
import shutil
import signal
import sys

import inbox
from backend_hosts import BackendHost
from cluster import PATIENCE_S, Cluster, ip_batch, run, wait_until
from networks import add_distant_client
from pairs import ETCD_URL, GATEWAY, PROGRAMS, Pair
from sites import stall_meter
from sites.client import Client, Clock, SlowClient
from sites.connections import OpenConnection
from sites.host import STORAGE_BRIDGE, Host
from sites.plan import GATEWAY_PORT, PORT_RANGE, SERVICE_PORT, WITNESS, State, StatelessVip
from sites.rooms import Rooms
from sites.switch import Switch
from stories import Stage, verb
from witness import spawn

WEBHOOK_PORT, SMTP_PORT = 8080, 8025
PROBE_PERIOD_MS = 20
VIPD_UID = 900
ARBITER_FOLDER = "/mnt/vipd-arbiter"


class Site(Stage):
    """The hosts, the client, the pager and the observer. The ExitStack `stack` removes them."""

    def __init__(self, plan, stack):
        self.plan, self.stack, self.state = plan, stack, State(plan)
        options = {"names": plan.nodes, "separate": plan.has_cluster_network}
        network = Pair(plan.arbiter, **options) if plan.shape == "pair" else Cluster(len(plan.nodes), **options)
        super().__init__(stack.enter_context(network))
        if plan.has_storage_network:
            ip_batch([f"link add {STORAGE_BRIDGE} up type bridge mcast_snooping 0"], self.network.bridge)
        self.rooms = Rooms(self.network, stack, plan.routers) if plan.routers else None
        self.switch = Switch(self.network, stack, plan)
        self.stateless_client = add_distant_client(self.network) if plan.has_distant_client else self.network.client
        self.hosts = {node.name: Host(node, plan) for node in self.network}
        for host in self.hosts.values():
            stack.callback(host.power_off)
        self.clock = Clock()
        stack.callback(self.clock.close)
        self.inbox = self.network.folder / "inbox"
        self.stall_log = self.network.folder / "stalls"
        self.stall_meter = self._start_program([sys.executable, "-I", stall_meter.__file__], self.stall_log)
        self.observers = self.network.witnesses  # Only the last one runs.
        self.clients, self.open_connections = {}, {}

    def start(self, profile):
        """Returns when the cluster is complete and the client is served. Without a `profile`, the timing is vipd's default."""
        self._start_inbox()
        self._install_arbiter()
        self.boot(self.state.members)
        if self.rooms:
            self.rooms.wait_for_master()
        first, *others = self.members
        # Each join takes as long as a lease, so a slow profile is set afterwards.
        token = first.vipctl("init", "--address", first.node.endpoint, *(["--timing", "default"] if profile else []))["token"]
        for host in others:
            self.join(host, token)
        if profile:
            first.vipctl("settings", "set", f"timing={profile}", "--wait")
        if self.plan.arbiter:
            first.vipctl("settings", "set", f"arbiter={self.plan.arbiter}")
        for vip in self.plan.all_vips:
            self._add_vip(first, vip)
            self._start_client(vip)
        if self.plan.keepalived_vip:
            self._start_client(self.plan.keepalived_vip)
        if self.plan.announce_rate:
            first.vipctl("settings", "set", f"announce.rate={self.plan.announce_rate}")
        if self.plan.further_vips:
            self._add_further_vips(first)
        wait_until(self.is_ready, "the new site is healthy, and serves each VIP at its home", every=0.3)
        self.switch.start_arp_limit()
        first.vipctl("notify", "add", "pager", "--webhook", f"http://{GATEWAY}:{WEBHOOK_PORT}/", "--severity", "critical")
        first.vipctl("notify", "test", "pager")
        wait_until(self.read_notifications, "the test message arrives")

    def _start_client(self, vip, kind=Client):
        netns = self.stateless_client if isinstance(vip, StatelessVip) else self.network.client
        self.clients[vip] = kind(netns, vip, self.clock)
        self.stack.callback(self.clients[vip].close)

    def _add_further_vips(self, host):
        first = self.plan.stateless_vip
        check = ["--require", first] if "check" in first.features else []
        for vip in self.plan.further_vips:
            host.vipctl("vip", "add", f"{vip.address}/16", "--name", vip, "--prefer", f"{vip.home}=100", "--stateless", "yes", *check)
            self._start_client(vip, SlowClient)
        for vip in self.plan.stateless_vips:
            self.open_connections[vip] = OpenConnection(self.stateless_client, vip, self.clock)
            self.stack.callback(self.open_connections[vip].close)
        for user in [*self.clients.values(), *self.open_connections.values()]:
            self.stack.callback(user.ended.set)  # All threads begin to end before the first one is awaited.

    def list_stateless_holders(self):
        """Returns the nodes that have each stateless VIP, and that the client reaches."""
        addresses = {name: self.network[name].addresses("eth0") for name in self.state.reachable if name != WITNESS}
        return {vip: [name for name in addresses if vip.address in addresses[name]] for vip in self.plan.stateless_vips}

    def _start_program(self, command, output):
        with open(output, "ab") as file:
            process = self.stack.enter_context(spawn(command, stdout=file))
        self.stack.callback(process.kill)
        return process

    def _start_inbox(self):
        command = ["ip", "netns", "exec", self.network.client, sys.executable, inbox.__file__, GATEWAY, WEBHOOK_PORT, SMTP_PORT]
        self._start_program(command, self.inbox)
        wait_until(self.inbox.read_text, "the inbox listens")

    def _install_arbiter(self):
        arbiter = self.plan.arbiter
        if arbiter == "etcd":
            self.network.start_etcd()
            settings = f"ETCDCTL_ENDPOINTS={ETCD_URL}\n"
        elif arbiter == "shared-folder":
            self._share_folder(self.network.shared_folder)
            settings = f"folder={ARBITER_FOLDER}\n"
        else:
            return
        for host in self.hosts.values():
            host.write(f"/etc/vipd/hooks.d/{arbiter}", (PROGRAMS / arbiter).read_text(), mode=0o755)
            host.write(f"/etc/vipd/hooks.d/{arbiter}.conf", settings)

    def _share_folder(self, folder):
        folder.mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "vipd-e2e", folder)
        self.network.mounts.append(folder)
        shutil.chown(folder, VIPD_UID)
        (folder / "vipd-arbiter").touch()
        for host in self.hosts.values():
            host.path(ARBITER_FOLDER).mkdir(parents=True)
            run("mount", "--bind", folder, host.path(ARBITER_FOLDER))
            host.write("/etc/systemd/system/vipd.service.d/arbiter.conf", f"[Service]\nReadWritePaths={ARBITER_FOLDER}\n")

    def _add_vip(self, host, vip):
        options = {
            "hook": ["--hook", f"before-release=release-{vip},timeout=60s"],
            "unit": ["--unit", vip.unit],
            "check": ["--require", vip],
            "nodes": ["--nodes", ",".join(self.plan.holders)],
        }
        if "check" in vip.features:
            scope = ["--scope", "owner"] if "unit" in vip.features else []
            host.vipctl("check", "add", vip, "--http", f"http://127.0.0.1:{vip.server_port}/", *scope)
        words = [word for feature in options if feature in vip.features for word in options[feature]]
        if vip == self.plan.stateless_vip:
            words += ["--stateless", "yes"]
        host.vipctl("vip", "add", f"{vip.address}/16", "--name", vip, "--prefer", f"{vip.home}=100", *words)
        if "service" in vip.features:
            backends = ",".join(f"{self.network[name].ip4}:{vip.server_port}" for name in self.plan.holders)
            ports = f"{SERVICE_PORT},{PORT_RANGE[0]}-{PORT_RANGE[-1]}" if "range" in vip.features else SERVICE_PORT
            host.vipctl("service", "add", vip, "--allow", "all", "--vip", vip, "--port", ports, "--to", backends)
        if "gateway" in vip.features:
            self._add_dnat_service(host, vip)

    def _add_dnat_service(self, host, vip):
        address = f"10.77.0.{101 + vip.number}"
        backend = BackendHost(self.network, self.stack, f"behind-{vip}", [f"{address}/16"])
        backend.ip(f"route add default via {vip.address}")
        backend.start_nginx(GATEWAY_PORT)
        ip_batch([f"addr add {vip.distant_client}/32 dev lo"], self.network.client)
        host.vipctl("service", "add", f"{vip}-dnat", "--allow", "all", "--vip", vip, "--port", GATEWAY_PORT, "--to", address,
                    "--mode", "dnat")

    def is_ready(self):
        """Moves the VIPs to their homes. Returns whether they are served there, and the site has all the redundancy that it can have."""
        if not all(client.is_served for client in self.clients.values()):
            return False
        strays = [vip for vip in self.plan.vips if self.find_holder(vip) != vip.home]
        for vip in strays:  # Another node has passed the check first, or the home has stalled.
            self.console.try_vipctl("vip", "move", vip, "--to", vip.home, "--wait")
            self.console.vipctl("vip", "set", vip, "--unpin")
        if strays:
            return False
        status = self.console.read_status()
        is_complete = "pair" in status if self.plan.arbiter == "none" else status.get("survives")
        # The observer probes every node for every VIP, which the nodes report if nothing else happens for a while.
        return is_complete and all(problem["cause"] == "vip-packets-dropped" for problem in status["problems"])

    @property
    def console(self):
        """The host on which the administrator types."""
        return self.hosts[self.state.taker or (self.state.connected or self.state.reachable)[0]]

    @property
    def members(self):
        return [self.hosts[name] for name in self.state.members]

    @staticmethod
    def join(host, token, *options):
        role = ["--witness"] if host.name == WITNESS else []
        host.vipctl("join", token, "--address", host.node.endpoint, *role, *options)

    def _renew_observer(self):
        """An observer knows only the namespaces that existed when it started. The new one starts first, so that no time is unobserved."""
        self.network.witness(*(vip.address for vip in self.plan.vips), period_ms=PROBE_PERIOD_MS)
        for observer in self.observers[:-1]:
            observer.stop()

    def _boot(self, names):
        for name in names:
            self.hosts[name].renew_namespace()
        self._keep_heartbeats_unplugged()
        self._renew_observer()
        for name in names:
            self.hosts[name].power_on()
        for name in names:
            self.hosts[name].wait_booted()

    def _cut_power(self, names):
        for name in names:
            self.hosts[name].pause_daemon()  # In its last moment, it would notice the loss of its network, and win a shared folder's lock.
        ip_batch([f"link set {port} nomaster" for name in names for port in self.hosts[name].ports], self.network.bridge)
        for name in names:
            self.hosts[name].power_off()

    def _begin_shutdown(self, name):
        # This is what `poweroff` asks of systemd. The shutdown may end the command itself.
        if name not in self.off:
            self.hosts[name].run("systemctl", "start", "--no-block", "--job-mode=replace-irreversibly", "poweroff.target", check=False)

    def _wait_for_shutdown(self, name):
        if name not in self.off:
            self.hosts[name].process.wait(PATIENCE_S)

    def _signal(self, name, number):
        self.hosts[name].systemctl("kill", f"--signal={number.name}", "vipd")

    def _restart(self, name):
        # The command fails if the new daemon exits once, as it does when it yields. The rules judge what comes of that.
        self.hosts[name].run("systemctl", "restart", "vipd", check=False)

    def _list_databases(self):
        return [self.hosts[name].path("/var/lib/vipd/vipd.db") for name in self.state.running]

    def _try_vipctl(self, *words):
        return self.console.run("vipctl", *words, check=False).returncode

    @verb
    def kill(self, name):
        """The daemon is killed, and systemd starts it again."""
        self._signal(name, signal.SIGKILL)

    @verb
    def misspell_config(self, name):
        self.hosts[name].misspell_config()

    @verb
    def break_unit(self, name):
        self.hosts[name].break_unit()

    @verb
    def storage_cable(self, name, state):
        ip_batch([f"link set s-{name} {'up' if state == 'on' else 'down'}"], self.network.bridge)

    @verb
    def router(self, name, state):
        """The router in that node's room loses its power, or boots."""
        self.rooms.set_power(name, is_on=state == "on")

    @verb
    def room_link(self, state):
        self.rooms.set_link(is_up=state == "on")

    def rejoin_network(self):
        """Ends the faults that separate running nodes which the client reaches."""
        self.heal()
        self.plug_heartbeats(sorted(self.without_heartbeats))
        if self.state.are_rooms_split:
            self.room_link("on")
        self.state.partitioned.clear()
        self.state.without_heartbeats.clear()
        self.state.are_rooms_split = False

    def end_hang(self):
        for host in self.hosts.values():
            host.path(f"/etc/site/{self.state.hanging}.hangs").unlink(missing_ok=True)
        self.state.hanging = None

    def find_holder(self, vip):
        """Returns the node that has last answered the observer for the address, or None."""
        seen = self.observers[-1].of(vip.address)
        return max(seen.nodes(), key=lambda name: seen.last_answer(name) or 0, default=None)

    def read_stalls(self):
        """Returns the start and the end of each stall of a processor, on the wall clock."""
        return [tuple(map(float, line.split())) for line in self.stall_log.read_text().split("\n")[:-1]]

    def read_notifications(self):
        lines = self.inbox.read_text().split("\n")[1:-1]  # The first line is no message, and the last one may be incomplete.
        return [json.loads(json.loads(line)["body"]) for line in lines]
