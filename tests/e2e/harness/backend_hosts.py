"""Hosts beside a cluster's nodes, on which the real servers behind a service run."""

from cluster import ip, ip_batch
from witness import spawn

NGINX_CONFIG = """daemon off; master_process off; pid {folder}/nginx.pid; events {{}}
http {{
    access_log {folder}/access.log;
    keepalive_timeout 1h;
    server {{ listen {port}; listen [::]:{port}; return 200 $remote_addr; }}
}}
"""


class BackendHost:
    """A network namespace on one of the cluster's bridges. The ExitStack `stack` ends its servers, and the cluster removes the rest."""

    def __init__(self, cluster, stack, name, addresses, bridge="br0"):
        self.stack, self.netns, self.folder = stack, f"{cluster.prefix}-{name}", cluster.folder / name
        self.folder.mkdir()
        cluster.netns.append(self.netns)
        ip("netns", "add", self.netns)
        ip_batch([f"link add p-{name} up master {bridge} type veth peer name eth0 netns {self.netns}"], cluster.bridge)
        self.ip("link set lo up", "link set eth0 up", *(f"addr add {one} dev eth0{' nodad' * (':' in one)}" for one in addresses))

    def ip(self, *lines):
        ip_batch(lines, self.netns)

    def start(self, *command):
        process = self.stack.enter_context(spawn(["ip", "netns", "exec", self.netns, *command]))
        self.stack.callback(process.kill)
        return process

    def start_nginx(self, port):
        """The server's only page has the client's address."""
        (self.folder / "nginx.conf").write_text(NGINX_CONFIG.format(folder=self.folder, port=port))
        self.start("nginx", "-e", "stderr", "-c", self.folder / "nginx.conf")

    def read_logged_clients(self):
        return {line.split()[0] for line in (self.folder / "access.log").read_text().splitlines()}
