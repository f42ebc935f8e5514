"""Tests what `vipctl status` shows of the connections that stay on former owners of a stateless VIP."""

import contextlib
import socket

import kernel
from cluster import PATIENCE_S, Cluster
from waits import eventually

VIP, PORT, TRANSLATED_PORT = "10.77.1.1", 7070, 7071
# Such a connection is both a port forward and a socket of the VIP, and must count once.
TRANSLATION = f"""table ip ports {{
    chain prerouting {{
        type nat hook prerouting priority dstnat;
        tcp dport {PORT} dnat to :{TRANSLATED_PORT}
    }}
}}"""


def open_connections(cluster, node, count, sockets):
    port = TRANSLATED_PORT if node.name == "a" else PORT
    server = sockets.enter_context(kernel.inside(node.netns, lambda: socket.create_server(("", port))))
    server.settimeout(PATIENCE_S)
    for _ in range(count):
        sockets.enter_context(kernel.inside(cluster.client, lambda: socket.create_connection((VIP, PORT), PATIENCE_S)))
        sockets.enter_context(server.accept()[0])


def read_kept(node):
    """Returns the number in the JSON, and the lines of the text that mention connections."""
    lines = [line for line in node.vipctl_raw("status").stdout.splitlines() if line.startswith("Connections")]
    return node.vipctl("status")["kept_connections"], lines


def test_status_shows_the_connections_on_former_owners():
    with Cluster(5) as cluster:
        cluster["a"].exec("nft", "-f", "-", input=TRANSLATION)
        cluster.start().wait_formed()
        cluster["a"].vipctl("settings", "set", "drain-timeout=1h")
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes")
        with contextlib.ExitStack() as sockets:
            for count, node in enumerate(cluster, 1):
                cluster.move(VIP, node)
                open_connections(cluster, node, count, sockets)
            line = "Connections kept on former owners: 1 on a, 2 on b, 3 on c, 4 on other nodes"
            eventually(lambda: read_kept(cluster["b"]), (10, [line]))
        eventually(lambda: read_kept(cluster["b"]), (0, []))
