"""Real routing daemons for the tests of routed VIPs, and ways to ask them."""

import contextlib
import json
import pathlib
import re
import shutil

from bgp_fabric import AS, ROUTER, Fabric
from cluster import run, wait_until
from witness import spawn

FRR = pathlib.Path("/usr/lib/frr")
ROUTER_AS = 65001
BIRD_BASE = ROUTER[: ROUTER.index("protocol bgp")]
PLAIN_ROUTER = re.sub(r"protocol bgp third.*\n", "", ROUTER)


class Frr:
    """FRR's zebra and bgpd in one network namespace."""

    def __init__(self, netns, folder):
        self.netns, self.folder, self.daemons = netns, folder, {}
        folder.parent.chmod(0o755)
        folder.mkdir()
        for name in ("zebra", "bgpd", "vtysh"):
            (folder / f"{name}.conf").touch()
        for path in (folder, *folder.iterdir()):
            shutil.chown(path, "frr", "frr")
        self.start("zebra")
        self.start("bgpd")

    def start(self, name):
        command = [FRR / name, "-u", "frr", "-g", "frr", "-P", "0", "-f", self.folder / f"{name}.conf", "-i", self.folder / f"{name}.pid",
                   "-z", self.folder / "zserv.api", "--vty_socket", self.folder]  # fmt: skip
        with open(self.folder.parent / f"{self.folder.name}.log", "a", encoding="utf-8") as log:
            self.daemons[name] = spawn(["ip", "netns", "exec", self.netns, *command], stdout=log, stderr=log)
        wait_until(lambda: self.vtysh("-d", name, "-c", "show version", check=False).returncode == 0, f"{name} answers", every=0.1)

    def kill(self, name):
        daemon = self.daemons.pop(name)
        daemon.kill()
        daemon.wait()

    def vtysh(self, *args, check=True):
        return run("vtysh", "--vty_socket", self.folder, "--config_dir", self.folder, *args, check=check)

    def paste(self, text):
        """Enters configuration lines, and fails if FRR rejects one."""
        (self.folder / "pasted").write_text(text)
        done = self.vtysh("-f", self.folder / "pasted")
        assert "%" not in done.stdout + done.stderr, done.stdout + done.stderr

    def close(self):
        for name in list(self.daemons):
            self.kill(name)


class Network(Fabric):
    """A fabric whose router accepts all nodes alike. Tests can start further routing daemons in it."""

    router = PLAIN_ROUTER

    def __init__(self, n=3, **kwargs):
        self.cleanups = contextlib.ExitStack()
        super().__init__(n, **kwargs)

    def start_frr(self, netns, name):
        return self.cleanups.enter_context(contextlib.closing(Frr(netns, self.folder / name)))

    def start_other_bird(self, netns, name, text):
        """Starts a BIRD that is not vipd's. Returns its process."""
        config = self.folder / f"{name}.conf"
        config.write_text(text)
        command = ["ip", "netns", "exec", netns, "bird", "-f", "-c", config, "-s", config.with_suffix(".ctl")]
        with open(self.folder / f"{name}.log", "a", encoding="utf-8") as log:
            bird = spawn(command, stdout=log, stderr=log)
        self.cleanups.callback(bird.wait)
        self.cleanups.callback(bird.kill)
        return bird

    def start_with_bgp(self):
        self.start().wait_formed()
        self.any().vipctl("settings", "set", f"bgp.as={AS}", "bgp.hold=60s")
        self.start_birds()
        return self

    def ask_router(self, *words):
        return run("birdc", "-s", self.folder / "router.ctl", *words, check=False).stdout

    def restart_router(self, text):
        self.kill_bird(self.client)
        (self.folder / "router.conf").write_text(text)
        run("bird", "-p", "-c", self.folder / "router.conf")
        self.start_bird(self.client, self.folder / "router.conf", self.folder / "router.ctl")

    def get_sessions(self, node=None):
        return [row for row in self.any().vipctl("bgp")["rows"] if node in (None, row["node"])]

    def wait_sessions_up(self, n):
        wait_until(lambda: [row["state"] for row in self.get_sessions()].count("up") == n, f"{n} sessions are up", every=0.1)

    def wait_answers(self, *addresses):
        for address in addresses:
            wait_until(lambda asked=address: self.answers_ping(asked), f"the client gets answers from {address}")

    def close(self):
        self.cleanups.close()
        super().close()


def list_announced(node):
    """Returns the destinations of the node's kernel routes for BGP."""
    shown = [node.exec("ip", family, "-j", "route", "show", "table", "all", "proto", "120").stdout for family in ("-4", "-6")]
    return [route["dst"] for text in shown for route in json.loads(text)]


def get_router_lines(node, *prefixes):
    """Returns the lines of `vipctl bgp router` for FRR and those for BIRD, with the placeholders filled in."""
    text = node.vipctl_raw("bgp", "router", *prefixes).stdout
    text = text.replace("ROUTER-AS", str(ROUTER_AS)).replace("ROUTER-IF", "eth0").replace("PASSWORD", "secret")
    blocks = text.split("\n\n")
    return ["\n".join(block for block in blocks if block.startswith(mark)) + "\n" for mark in ("!", "#")]
