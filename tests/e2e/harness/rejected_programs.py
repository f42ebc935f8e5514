"""Runs a node whose kernel rejects one of the eBPF programs."""

import contextlib
import socket

import kernel
import witness as witnesses
from cluster import HARNESS, TOP, wait_until
from traffic import start_script
from waits import wait_listening

FENCE = "vipd_in"
VERIFIER_LINE = "R7 !read_ok"

GREETER = """
import socket
with socket.create_server(("", 8080)) as server:
    while True:
        server.accept()[0].close()
"""


def start_with_rejected_program(node, name, fence="kernel"):
    """Starts the daemon as on a kernel whose verifier rejects the eBPF programs with the given name. With `fence: kernel`, the
    node does not fall back to nftables."""
    node.write_config(fence=fence)
    source = HARNESS / "rejected_program.c"
    library = witnesses.compiled(TOP / "build" / "e2e", source, ["-shared", "-fPIC", "-ldl"])
    node.start(before=("env", f"LD_PRELOAD={library}", f"REJECTED_PROGRAM={name}"))


def wait_warning(node, *words):
    """Waits until one warning in the cluster's status contains all the words, and returns that status."""

    def get_status_with_warning():
        status = node.vipctl("status")
        return status if any(all(word in text for word in words) for text in status["warnings"]) else None

    return wait_until(get_status_with_warning, f"a warning with {words}")


@contextlib.contextmanager
def run_vip_with_service(cluster, owner):
    """Adds a VIP `web` on the node `owner` for the block, with a service whose backend is on the client's host."""
    with start_script(cluster.client, GREETER):
        wait_listening(cluster.client, ":8080")
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--prefer", f"{owner}=100")
        cluster.any().vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.250:8080",
                             "--wait")
        yield


def service_accepts_connections(cluster):
    def try_connecting():
        with contextlib.suppress(OSError), socket.create_connection(("10.77.1.1", 80), 1):
            return True
        return False

    return kernel.inside(cluster.watcher, try_connecting)
