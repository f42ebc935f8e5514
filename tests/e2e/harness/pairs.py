"""A cluster of two nodes, with the arbiters that vipd ships and a gateway."""

import contextlib
import shutil
import subprocess

import stories
from cluster import CALM, TOP, Cluster, ip_batch, run, wait_until
from witness import spawn

WAIT_S = 30
GATEWAY = "10.77.0.250"  # The client's address serves as the nodes' gateway, and etcd listens on it.
ETCD_URL = f"http://{GATEWAY}:2379"
PROGRAMS = TOP / "src" / "programs" / "arbiters"
ARBITERS = ["shared-folder", "etcd", "gateway"]
# An owner asks an arbiter program after 2.75 heartbeat intervals without an ack. With the interval of CALM, a short stall of the
# other node would cause a takeover, and the test's own fault would then strike the only voter.
CALM_WITH_PROGRAM = CALM.replace("interval: 100ms", "interval: 400ms")


class Pair(Cluster):
    """Two nodes, of which the second joins as after `vipctl init` and `vipctl join`. `arbiter` is a value of that setting."""

    def __init__(self, arbiter="none", gateway=GATEWAY, **options):
        self.gateway = gateway
        self.etcd = None
        if arbiter not in ("none", "unset", "gateway") and options.get("profile", CALM) == CALM:
            options["profile"] = CALM_WITH_PROGRAM
        super().__init__(2, founders=1, arbiter=arbiter, **options)
        self.shared_folder = self.folder / "shared"

    def form(self):
        """Starts both nodes and the arbiter, and waits until either node may take over."""
        a, b = self
        for node in self:
            (node.folder / "hooks.d").mkdir(mode=0o755)
            node.extra["hooks-dir"] = node.folder / "hooks.d"
            ip_batch([f"route add default via {self.gateway} dev eth0"], node.netns)
        if self.arbiter == "shared-folder":
            self.shared_folder.mkdir()
            (self.shared_folder / "vipd-arbiter").touch()
            self.install_program("shared-folder", (PROGRAMS / "shared-folder").read_text(), f"folder={self.shared_folder}\n")
        elif self.arbiter == "etcd":
            self.start_etcd()
            self.install_program("etcd", (PROGRAMS / "etcd").read_text(), f"ETCDCTL_ENDPOINTS={ETCD_URL}\n")
        self.start("a").wait_formed()
        a.vipctl("settings", "set", f"arbiter={self.arbiter}")
        a.vipctl("node", "add", "b", b.endpoint)
        b.extra["join"] = f'["{a.endpoint}"]'
        b.write_config()
        b.start()
        return self.wait_paired()

    def install_program(self, name, text, settings=""):
        for node in self:
            path = node.folder / "hooks.d" / name
            path.write_text(text)
            path.chmod(0o755)
            path.with_name(f"{name}.conf").write_text(settings)

    def start_etcd(self):
        assert shutil.which("etcd"), "etcd is not installed: tests/install installs it"
        command = ["ip", "netns", "exec", self.client, "etcd", "--data-dir", self.folder / "etcd", "--listen-client-urls", ETCD_URL,
                   "--advertise-client-urls", ETCD_URL, "--heartbeat-interval", "10", "--election-timeout", "100"]  # fmt: skip
        self.etcd = spawn(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        health = ["ip", "netns", "exec", self.client, "etcdctl", "--endpoints", ETCD_URL, "endpoint", "health"]
        wait_until(lambda: run(*health, check=False).returncode == 0, "etcd answers", every=0.1)

    def stop_etcd(self):
        if self.etcd is not None:
            self.etcd.kill()
            self.etcd.wait()
            self.etcd = None

    def set_arbiter_storage(self, is_available):
        """Takes the shared folder or etcd away, or brings it back with its contents."""
        away = self.folder / "away"
        source, target = (away, self.shared_folder) if is_available else (self.shared_folder, away)
        if source.exists():
            source.rename(target)
        if not is_available:
            self.stop_etcd()
        elif self.arbiter == "etcd" and self.etcd is None:
            self.start_etcd()

    def close(self):
        with contextlib.suppress(Exception):
            self.stop_etcd()
        super().close()

    def wait_paired(self):
        """Waits until both nodes are up, and terms with the arbiter are committed. Both nodes then have them on their disks."""
        self.wait_formed()
        wait_until(self.is_paired, f"a pair with the arbiter {self.arbiter}", every=0.05)
        return self

    def is_paired(self):
        wanted = "" if self.arbiter in ("none", "unset") else self.arbiter
        terms = self.any().vipctl("status").get("pair", {})
        return terms.get("arbiter") == wanted and (wanted != "gateway" or "gateway" in terms)

    def other(self, node):
        return next(each for each in self if each is not node)

    @staticmethod
    def power_off(node):
        """Does what the verb `cut_power` does, for a test that is no story."""
        stories.cut_power([node])

    @staticmethod
    def power_on(node):
        stories.restore_power([node])
        node.start()
