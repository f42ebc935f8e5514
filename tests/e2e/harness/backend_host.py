"""A host beside the nodes on which servers run."""

import subprocess

from cluster import ip, ip_batch, run
from waits import wait_listening
from witness import spawn

# This server binds UDP port 53 and never replies.
SILENT = "import signal, socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('', 53)); signal.pause()"


class Host:
    """A separate host on the cluster's link, with a web server and with the VIP on lo."""

    def __init__(self, cluster, number, vip="10.77.1.1"):
        self.netns = f"{cluster.prefix}-{number}"
        ip("netns", "add", self.netns)
        cluster.netns.append(self.netns)
        ip("-n", cluster.bridge, "link", "add", f"p-{number}", "type", "veth", "peer", "name", "eth0", "netns", self.netns)
        ip("-n", cluster.bridge, "link", "set", f"p-{number}", "master", "br0", "up")
        self.run("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        lines = ["link set lo up", "link set eth0 up", f"addr add 10.77.0.{number}/16 dev eth0", f"addr add {vip}/32 dev lo"]
        ip_batch(lines, self.netns)
        self.servers = [self.start_server("busybox", "httpd", "-f", "-p", "80", "-h", "/usr/share/common-licenses"),
                        self.start_server("/usr/bin/python3", "-c", SILENT)]  # fmt: skip
        for at in (":80", ":53"):
            wait_listening(self.netns, at)

    def start_server(self, *command):
        return spawn(["ip", "netns", "exec", self.netns, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def run(self, *command):
        return run("ip", "netns", "exec", self.netns, *command)
