"""A routed network with BGP routers, and the nodes that announce VIPs to them."""

import contextlib
import os

from cluster import Cluster, ip_batch, run, wait_until
from witness import spawn

VIP, VIP6 = "10.9.0.50", "fd99::50"
AS = 65100
NODE_BIRD = os.environ.get("VIPD_BIRD", "bird")  # The variable selects another BIRD for the nodes, such as version 3.
ROUTER = """
log stderr all;
router id 10.77.0.250;
protocol device { scan time 1; }
protocol kernel { scan time 1; ipv4 { import none; export all; }; }
protocol kernel { scan time 1; ipv6 { import none; export all; }; }
protocol bgp nodes { local 10.77.0.250 as 65001; neighbor range 10.77.0.0/16 as 65100; ipv4 { import all; export none; }; }
protocol bgp third { local 10.77.0.250 as 65001; neighbor 10.77.0.3 as 65101; password "secret"; ipv4 { import all; export none; }; }
protocol bgp third6 { local fd77::c as 65001; neighbor fd77::3 as 65101; password "secret"; ipv6 { import all; export none; }; }
protocol bgp nodes6 { local fd77::c as 65001; neighbor range fd77::/64 as 65100; ipv6 { import all; export none; }; }
"""


class Fabric(Cluster):
    """A cluster whose client host is the nodes' BGP router. The real client is in the namespace `far`, on the router's other side."""

    router = ROUTER

    def __init__(self, n=3, **kwargs):
        self.birds = {}
        super().__init__(n, **kwargs)
        self.far = f"{self.prefix}-far"
        self.netns.append(self.far)
        ip_batch([f"netns add {self.far}"])
        ip_batch([f"link add far type veth peer name eth0 netns {self.far}", "link set far up", "addr add 172.20.0.1/24 dev far",
                  "addr add fd20::1/64 dev far nodad"], self.client)  # fmt: skip
        ip_batch(["link set lo up", "link set eth0 up", "addr add 172.20.0.2/24 dev eth0", "addr add fd20::2/64 dev eth0 nodad",
                  "route add default via 172.20.0.1", "route add default via fd20::1"], self.far)  # fmt: skip
        run("ip", "netns", "exec", self.client, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
        for node in self.nodes:
            ip_batch(["route add default via 10.77.0.250", "route add default via fd77::c"], node.netns)
        (self.folder / "router.conf").write_text(self.router)
        self.start_bird(self.client, self.folder / "router.conf", self.folder / "router.ctl")

    def start_bird(self, netns, config, ctl):
        program = "bird" if netns == self.client else NODE_BIRD
        with open(self.folder / f"bird-{netns}.log", "a", encoding="utf-8") as log:
            self.birds[netns] = spawn(["ip", "netns", "exec", netns, program, "-f", "-c", config, "-s", ctl], stdout=log, stderr=log)

    def start_birds(self):
        """Starts BIRD on each node once vipd has written its configuration, as vipd-bgp.service does."""
        for node in [node for node in self.nodes if node.netns not in self.birds]:
            bgp = node.folder / "data" / "bgp"
            wait_until((bgp / "bird.conf").exists, f"{node.name} has written BIRD's file")
            self.start_bird(node.netns, bgp / "bird.conf", bgp / "bird.ctl")

    def kill_bird(self, netns):
        bird = self.birds.pop(netns)
        bird.kill()
        bird.wait()

    def answers_ping(self, address):
        return run("ip", "netns", "exec", self.far, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0

    def close(self):
        for netns in list(self.birds):
            with contextlib.suppress(Exception):
                self.kill_bird(netns)
        super().close()


def run_vipctl_unwrapped(fabric, *command):
    return " ".join(fabric["a"].vipctl_raw(*command).stdout.split())
