"""One host of a site: systemd, vipd under its own units, and an nginx for each VIP."""

import contextlib
import json
import os
import pathlib
import shutil
import signal

import kernel
from cluster import BIN, DONE, ip, ip_batch, run, wait_until
from networks import DISTANT_CLIENTS, GATEWAYS
from sites.plan import DNAT_PORT, ROOMS, WITNESS
from systemd_hosts import SystemdHost

STORAGE_BRIDGE = "br2"
NGINX_CONFIG = """daemon off;
master_process off;
user root;
pid /run/{vip}.pid;
error_log stderr;
events {{}}
http {{ access_log off; server {{ listen {vip.server_port}; return 200 {node}; }} }}
"""
SERVER_UNIT = """[Service]
StateDirectory=nginx
ExecStartPre=/usr/sbin/nginx -e stderr -c /etc/site/{vip}.conf -t -q
ExecStart=/usr/sbin/nginx -e stderr -c /etc/site/{vip}.conf
"""
FOLLOWS_VIP = "ExecStop=/etc/vipd/hooks.d/release-{vip}\n"
RUNS_EVERYWHERE = "[Unit]\nBefore=vipd.service\n"
RELEASE_PROGRAM = "#!/bin/sh\nwhile test -e /etc/site/{vip}.hangs; do sleep 0.2; done\n"
DNAT_RULE = """table ip site {{
    chain prerouting {{
        type nat hook prerouting priority dstnat
        ip daddr {vip.address} tcp dport {port} dnat to {own}:{vip.server_port}
    }}
}}
"""
# VRRP has its default timing. The check has the interval and the thresholds of vipd's checks.
KEEPALIVED_CONFIG = """vrrp_script server {{
    script "/etc/site/check-server"
    interval 2
    fall 3
    rise 2
}}
vrrp_instance front {{
    interface eth0
    virtual_router_id 77
    priority {priority}
    virtual_ipaddress {{
        {vip.address}/32
    }}
    {tracking}
}}
"""
KEEPALIVED_TRACKING = "track_script {\n        server\n    }"
KEEPALIVED_CHECK = "#!/bin/bash\nexec 2>/dev/null 3</dev/tcp/127.0.0.1/{vip.server_port}\n"
HOME_PRIORITY, OTHER_PRIORITY = 150, 100
# `vipctl init` and `vipctl join` write the node's file and start the daemon in one go, and have no option for the fence.
NFTABLES_DROP_IN = """[Service]
ExecStartPre=+/bin/sh -c 'grep -q ^fence: /etc/vipd/vipd.yaml || echo "fence: nftables" >>/etc/vipd/vipd.yaml'
"""
# On a real host, the unit's LimitRTPRIO gives the daemon real-time priority. That setting has no effect where root lacks
# CAP_SYS_RESOURCE, and the daemon would then compete for the processors with all other tests.
REALTIME_DROP_IN = """[Service]
AmbientCapabilities=CAP_SYS_NICE
CapabilityBoundingSet=CAP_SYS_NICE
"""
CONFIG, MISSPELT_KEY = "/etc/vipd/vipd.yaml", "notify: {form: vipd@example.com}\n"
FAILING_DROP_IN = "/etc/systemd/system/vipd.service.d/failing.conf"


class Host(SystemdHost):
    """A host on which vipd is installed, but not yet configured."""

    def __init__(self, node, plan):
        # In memory, the host does not wait for a disk that other tests keep busy.
        run("mount", "-t", "tmpfs", "vipd-e2e", node.folder)
        node.cluster.mounts.append(node.folder)
        super().__init__(node)
        shutil.copy(BIN / "vipd-notify", self.path("/opt/vipd/libexec/vipd"))
        self.vips = [] if self.name == WITNESS else plan.all_vips
        self.stateless_vip, self.keepalived_vip = (plan.stateless_vip, plan.keepalived_vip) if self.vips else (None, None)
        self.has_storage_network = plan.has_storage_network
        self.routes = [f"default via {plan.gateway}"]
        if plan.has_distant_client and plan.routers:  # The routers of the rooms forward nothing.
            self.routes.append(f"{DISTANT_CLIENTS[4]} via {GATEWAYS[4]}")
        switch = f"room-{self.name}" if plan.routers and self.name in ROOMS else "br0"
        self.links = [("eth0", node.mac(), f"{node.ip4}/16", f"p-{self.name}", switch)]
        if plan.has_cluster_network:
            self.links.append(("eth1", node.mac("eth1"), f"{node.cluster_ip4}/24", f"q-{self.name}", "br1"))
        if plan.has_storage_network:
            number = plan.nodes.index(self.name) + 1
            self.links.append(("eth2", f"02:00:0a:50:00:{number:02x}", f"10.80.0.{number}/24", f"s-{self.name}", STORAGE_BRIDGE))
        self.network_at_boot = set()
        for name in ("vipd.yaml", "cluster.key"):
            self.path(f"/etc/vipd/{name}").unlink()
        self.path("/var/log/journal").mkdir(parents=True, exist_ok=True)
        self.write("/etc/systemd/system/vipd.service.d/realtime.conf", REALTIME_DROP_IN)
        if plan.fence == "nftables" and self.name != WITNESS:
            self.write("/etc/systemd/system/vipd.service.d/fence.conf", NFTABLES_DROP_IN)
        for vip in self.vips:
            self._install_server(vip)
        if self.keepalived_vip:
            self._install_keepalived(self.keepalived_vip)

    @property
    def ports(self):
        """The host's ports at the switches."""
        return [port for *_, port, _ in self.links]

    def _install_server(self, vip):
        self.configure_server(vip, is_valid=True)
        self.write(f"/etc/vipd/hooks.d/release-{vip}", RELEASE_PROGRAM.format(vip=vip), mode=0o755)
        if "unit" in vip.features:
            text = SERVER_UNIT + FOLLOWS_VIP
            self.write(f"/etc/vipd/units.d/{vip.unit}", "")
        else:
            text = SERVER_UNIT + RUNS_EVERYWHERE
            self.path(f"/etc/systemd/system/multi-user.target.wants/{vip.unit}").symlink_to(f"../{vip.unit}")
        self.write(f"/etc/systemd/system/{vip.unit}", text.format(vip=vip))

    def _install_keepalived(self, vip):
        """It runs under Debian's unit, so it boots, shuts down and loses its power with the host."""
        priority = HOME_PRIORITY if vip.home == self.name else OTHER_PRIORITY
        tracking = KEEPALIVED_TRACKING if "check" in vip.features else ""
        self.write("/etc/keepalived/keepalived.conf", KEEPALIVED_CONFIG.format(vip=vip, priority=priority, tracking=tracking))
        self.write("/etc/site/check-server", KEEPALIVED_CHECK.format(vip=vip), mode=0o755)
        self.path("/etc/systemd/system/multi-user.target.wants/keepalived.service").symlink_to("/lib/systemd/system/keepalived.service")

    def configure_server(self, vip, is_valid):
        self.write(f"/etc/site/{vip}.conf", NGINX_CONFIG.format(vip=vip, node=self.name) if is_valid else "a typing error\n")

    def deploy_server(self, vip, is_valid):
        """Writes the server's configuration, and restarts the server where it should run. An invalid configuration makes that fail."""
        self.configure_server(vip, is_valid)
        if self.process is not None:
            self.run("systemctl", "try-restart" if "unit" in vip.features else "restart", vip.unit, check=False)
        if self.stateless_vip and vip == self.stateless_vip.follows:
            self.deploy_server(self.stateless_vip, is_valid)

    def renew_namespace(self):
        """A host that boots has none of the addresses, programs and connections that its kernel had before."""
        netns, switch = self.node.netns, self.node.cluster.bridge
        old_ports = kernel.links(switch)
        ip_batch([f"link del {port}" for port in self.ports if port in old_ports], switch)
        ip_batch([f"netns del {netns}", f"netns add {netns}"])
        ip("-n", self.node.cluster.watcher, "netns", "set", netns, "auto")
        for dev, mac, address, port, bridge in self.links:
            ip_batch([f"link add {port} up master {bridge} type veth peer name {dev} address {mac} netns {netns}"], switch)
            ip_batch([f"link set {dev} up", f"addr add {address} dev {dev}"], netns)
        ip_batch(["link set lo up", *(f"route add {route}" for route in self.routes)], netns)
        for vip in filter(None, [*self.vips, self.keepalived_vip]):
            if "dnat" in vip.features:
                self.node.exec("nft", "-f", "-", input=DNAT_RULE.format(vip=vip, port=DNAT_PORT, own=self.node.ip4))
        self.network_at_boot = self.read_network()

    def power_on(self, before=()):
        super().power_on(before)
        if self.has_storage_network:  # vipd probes a host's addresses in turn, so one more of them would hide the storage network's.
            ip_batch([f"addr del {self.node.ip6}/64 dev eth0"], self.node.netns)

    def pause_daemon(self):
        """Stops vipd and its programs at once. A command on the host would take longer than a short lease lasts."""
        if self.process is None:
            return
        group = pathlib.Path(self.root.with_suffix(".cgroups").read_text().splitlines()[0])
        for folder, _, _ in os.walk(group):
            if os.path.basename(folder) != "vipd.service":
                continue
            with contextlib.suppress(OSError):  # The unit may be ending.
                for pid in pathlib.Path(folder, "cgroup.procs").read_text().split():
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(pid), signal.SIGSTOP)

    def misspell_config(self):
        with self.path(CONFIG).open("a") as file:
            file.write(MISSPELT_KEY)

    def break_unit(self):
        """The running daemon cannot know that the next one will not start."""
        self.write(FAILING_DROP_IN, "[Service]\nExecStartPre=/bin/false\nRestart=no\n")
        self.systemctl("daemon-reload")

    def repair_daemon(self):
        self.path(CONFIG).write_text(self.path(CONFIG).read_text().replace(MISSPELT_KEY, ""))
        self.path(FAILING_DROP_IN).unlink(missing_ok=True)
        self.systemctl("daemon-reload")
        self.run("systemctl", "start", "vipd", check=False)  # The new daemon may exit once. The rules judge what comes of that.

    def wait_booted(self):
        def has_booted():
            assert self.process.poll() is None, f"{self.name} did not boot: {self.node.log_text()}"
            return self.run("systemctl", "is-system-running", "--wait", check=False).stdout.strip() in ("running", "degraded")

        wait_until(has_booted, f"{self.name} has booted", every=0.2)
        self.run("journalctl", "--flush")  # From here on, the journal survives a power loss.

    def stop_daemons(self):
        self.systemctl("stop", "vipd", *(["keepalived"] if self.keepalived_vip else []))

    def compare_network(self):
        """Returns what the host has lost since its boot, and what it has gained. A dump may miss an object while vipd changes another
        one, so a loss counts only if a second dump shows it too."""
        network = self.read_network()
        lost = self.network_at_boot - network
        return lost and lost - self.read_network(), network - self.network_at_boot

    def read_network(self):
        """Returns the host's IPv4 addresses, routes and rules, and its qdiscs, as a set of (kind, description)."""

        def read(program, *words):
            return json.loads(run(program, "-n", self.node.netns, "-j", *words).stdout)

        def describe(row):
            return " ".join(f"{key} {value}" for key, value in row.items() if key not in ("flags", "refcnt"))

        rows = {
            "address": [address for link in read("ip", "-4", "address") for address in link["addr_info"]],
            "route": read("ip", "-4", "route", "show", "table", "all"),
            "rule": read("ip", "-4", "rule"),
            "qdisc": read("tc", "qdisc"),
        }
        return {(kind, describe(row)) for kind in rows for row in rows[kind]}

    def try_vipctl(self, *words):
        """Runs vipctl, and returns its answer, or None if it fails."""
        done = self.run("vipctl", *words, "-o", "json", check=False)
        return json.loads(done.stdout) if done.returncode == DONE else None

    def read_status(self):
        """Returns the status whatever the exit code is. If vipd does not answer, it returns the error."""
        return json.loads(self.run("vipctl", "status", "-o", "json", check=False).stdout)

    def read_daemon_log(self, *options):
        """Returns what vipd has logged in all boots. The host may be off."""
        return run("journalctl", "--directory", self.path("/var/log/journal"), "--quiet", "--identifier=vipd", *options, check=False).stdout

    def list_log_times(self, message_id, since_s, *matches):
        """Returns when vipd has logged that message, on the wall clock."""
        lines = self.read_daemon_log("--output=json", f"VIPD_MSG_ID={message_id}", *matches).splitlines()
        times = (int(json.loads(line)["__REALTIME_TIMESTAMP"]) / 1e6 for line in lines)
        return [at_s for at_s in times if at_s > since_s]
