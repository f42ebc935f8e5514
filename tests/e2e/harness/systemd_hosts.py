"""The nodes of a Cluster as hosts with their own systemd, which runs vipd by the units that vipd installs."""

import contextlib
import json
import shutil
import subprocess

import pytest

import link_checks
from cluster import BIN, PATIENCE_S, TOP, Cluster, run, wait_until
from witness import spawn

CONTAINER = TOP / "cluster-examples" / "unit" / "container"


class SystemdHost:
    """A container in the network namespace of one node."""

    def __init__(self, node):
        self.node = node
        self.name = node.name
        self.root = node.folder / "root"
        self.process = None
        run(CONTAINER, "create", self.root, BIN)
        self.write("/etc/vipd/cluster.key", node.cluster.key.read_text(), mode=0o600)
        shutil.chown(self.path("/etc/vipd/cluster.key"), 900, 900)
        paths = {"data": "/var/lib/vipd", "key-file": "/etc/vipd/cluster.key", "control": None}
        self.write("/etc/vipd/vipd.yaml", node.config_text(**paths))

    def path(self, inside):
        """Returns where a file of the host is on this machine."""
        return self.root / inside.lstrip("/")

    def write(self, inside, text, mode=0o644):
        path = self.path(inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def power_on(self, before=()):
        """Boots the host. `before` is a command that executes its arguments, like unshare."""
        self.node.link("up")
        with open(self.node.log, "ab") as log:
            command = [*before, CONTAINER, "boot", self.root, self.node.netns]
            self.process = spawn(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_booted(self):
        def runs_vipd():
            assert self.process.poll() is None, f"{self.name} did not boot: {self.node.log_text()}"
            return self.run("systemctl", "is-active", "vipd", check=False).returncode == 0

        wait_until(runs_vipd, f"vipd.service is active on {self.name}")

    def power_off(self):
        if self.process is None:
            return
        self.node.link("down")
        self.process.kill()
        self.process.wait()
        self.process = None
        run(CONTAINER, "remove", self.root)

    def run(self, *command, **kwargs):
        return run(CONTAINER, "run", self.root, *command, **kwargs)

    def systemctl(self, *words):
        return self.run("systemctl", *words).stdout.strip()

    def vipctl(self, *words):
        """Runs vipctl, which must succeed, and returns its answer."""
        answer = json.loads(self.run("vipctl", *words, "--timeout", f"{PATIENCE_S}s", "-o", "json").stdout)
        if link_checks.adds_vips_and_waits(words):
            wait_until(self._are_links_checked, "every node has checked its links")
        return answer

    def _are_links_checked(self):
        return link_checks.are_links_checked(self.vipctl("node", "list"), lambda name: self.vipctl("node", "show", name))

    def read_journal(self, *options):
        return self.run("journalctl", "--output=short-monotonic", *options, check=False).stdout


@contextlib.contextmanager
def systemd_hosts(names, profile):
    """Yields a Cluster and its hosts by name, which are not switched on yet."""
    if shutil.which("systemd-nspawn") is None:
        pytest.skip("systemd-nspawn is missing: tests/install unit")
    with Cluster(len(names), profile=profile, names=names) as cluster, contextlib.ExitStack() as stack:
        hosts = {node.name: SystemdHost(node) for node in cluster}
        for host in hosts.values():
            stack.callback(host.power_off)
        yield cluster, hosts
