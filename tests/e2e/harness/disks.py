"""Starts nodes with disks whose speed a test controls."""

import pathlib
import struct

import witness as witnesses
from cluster import TOP


class Disk:
    """Controls the duration and the result of fsync() and fdatasync() in one node's daemon
    (steady_disk.c)."""

    def __init__(self, node):
        self.node = node
        self.path = node.folder / "disk"
        self.path.touch()
        self.set()

    def set(self, sync_ms=0, error=0):
        with open(self.path, "r+b", buffering=0) as file:
            file.write(struct.pack("=II", sync_ms, error))

    def start_node(self):
        source = pathlib.Path(__file__).with_name("steady_disk.c")
        library = witnesses.compiled(TOP / "build" / "e2e", source, ["-shared", "-fPIC"])
        self.node.start(before=("env", f"LD_PRELOAD={library}", f"STEADY_DISK={self.path}"))


def start_with_disks(cluster):
    """Starts all nodes with fast disks, and returns the disks by node."""
    disks = {node: Disk(node) for node in cluster}
    for disk in disks.values():
        disk.start_node()
    cluster.wait_formed()
    return disks
