"""A cluster whose nodes run in user namespaces of an ordinary user, as in unprivileged containers."""

import os
import pathlib
import shutil

import cluster as clusters
from cluster import COMMAND_S, Cluster, Node, ip_batch, run, wait_until
from witness import spawn

USER = 64300
OVERFLOW_GROUP = 65534  # A user namespace shows this number for every group that it does not map.
AS_USER = ("setpriv", "--reuid", USER, "--regid", USER, "--clear-groups", "--pdeathsig", "KILL")


def copy_programs(cluster):
    """Puts vipd and vipctl into the cluster's folder, where USER can run them."""
    cluster.folder.chmod(0o711)
    for program in (clusters.VIPD, clusters.VIPCTL):
        shutil.copy(program, cluster.folder)


def give_files_to_user(node):
    """Writes the node's file and its own copy of the cluster's key, and gives them to USER."""
    key = node.extra["key-file"] = shutil.copy(node.cluster.key, node.folder)
    node.write_config()
    for path in (node.folder, node.config, node.data, key):
        os.chown(path, USER, USER)


class Container(Node):
    """A node whose daemon and vipctl run as root of the node's own user namespace, which owns its network namespace."""

    init = None  # the process that keeps the namespaces

    def create(self):
        unshare = ("unshare", "--user", "--map-root-user", "--net", "setpriv", "--pdeathsig", "KILL")
        self.init = spawn([*AS_USER, *unshare, "sleep", "infinity"])
        name = pathlib.Path(f"/proc/{self.init.pid}/comm")
        wait_until(lambda: self.init.poll() is not None or name.read_text() == "sleep\n", f"the namespaces of {self.name}")
        assert self.init.poll() is None, "an ordinary user cannot make a user namespace on this machine"
        ip_batch([f"netns attach {self.netns} {self.init.pid}"])

    @property
    def as_root(self):
        """The command prefix that enters the user namespace."""
        return ("nsenter", "--target", self.init.pid, "--user", "setpriv", "--pdeathsig", "KILL")

    def start(self):
        self.extra["admin-group"] = OVERFLOW_GROUP  # The tests' own process asks the control socket from outside.
        give_files_to_user(self)
        return super().start(before=self.as_root, vipd=self.cluster.folder / "vipd")

    def vipctl_raw(self, *args, timeout=COMMAND_S):
        return run(*self.as_root, self.cluster.folder / "vipctl", "-s", self.control, *args, check=False, timeout=timeout)


class ContainerCluster(Cluster):
    def _add_namespaces(self):
        self.nodes = [Container(self, index) for index in range(len(self.nodes))]
        self.founders = self.nodes[: len(self.founders)]
        ip_batch([f"netns add {name}" for name in (self.bridge, self.client, self.watcher)])
        for node in self.nodes:
            node.create()

    def _build(self):
        super()._build()
        copy_programs(self)

    def close(self):
        super().close()
        for node in self.nodes:
            if node.init is not None:
                node.init.kill()
                node.init.wait()
