"""Tests that connections through a service work once its backends are up, and are counted until they have ended."""

import contextlib

from cluster import CALM, Cluster, wait_until
from traffic import run_script, start_script

BELOW_FLOW_EXPIRY = "10s"  # A connection whose end was missed would count for a minute.

# This server replies once, and closes the connection before the client does.
SERVER = """
import socket, sys
with socket.create_server(("0.0.0.0", int(sys.argv[1])), backlog=64) as server:
    while True:
        one, _ = server.accept()
        with one:
            if one.recv(100):
                one.sendall(b"bye")
"""

# This client sends data after the server has closed, as TLS does, and expects a reset. Its connect timeout is shorter than the one second
# after which a lost SYN is retransmitted.
LATE_WRITING_CLIENT = """
import select, socket, sys
for _ in range(int(sys.argv[3])):
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 0.8) as one:
            one.settimeout(60)
            one.sendall(b"hello")
            while one.recv(100): pass
            one.sendall(b"end")
            refused = select.poll()
            refused.register(one, 0)
            print("ended" if refused.poll(5000) else "silence")
    except OSError as error:
        print(error)
"""


def test_closed_connections_to_backends_on_nodes_do_not_block_a_drain(say):
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        for node in cluster:
            stack.enter_context(start_script(node.netns, SERVER, 9000))
        a.vipctl("service", "add", "app", "--allow", "all", "--vip", "web", "--port", "80",
                 "--to", ",".join(f"{node.ip4}:9000" for node in cluster))

        def get_backend_states():
            return {backend["state"] for backend in a.vipctl("service", "show", "app")["backends"]}

        wait_until(lambda: get_backend_states() == {"up"}, "all are up")
        assert run_script(cluster.client, LATE_WRITING_CLIENT, "10.77.1.1", "80", "30").splitlines() == ["ended"] * 30
        owner = cluster.owner("web")
        # The replies of the backends on these nodes do not pass through the owner.
        others = [node for node in cluster if node is not owner]
        for node in others:
            a.vipctl("service", "drain", "app", node.ip4, "--wait", "--timeout", BELOW_FLOW_EXPIRY)
        # Flow synchronisation must have sent both the start and the end of each connection to the next
        # owner, or the last drain would time out.
        a.vipctl("vip", "move", "web", "--to", others[0].name, "--wait")
        a.vipctl("service", "undrain", "app", others[1].ip4)
        a.vipctl("service", "drain", "app", others[1].ip4, "--wait", "--timeout", BELOW_FLOW_EXPIRY)
