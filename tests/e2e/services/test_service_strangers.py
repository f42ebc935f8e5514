"""Tests that an arbitrary client cannot deny a service to other clients."""

import contextlib

from cluster import CALM, Cluster, ip, wait_until
from traffic import run_script, start_script
from waits import wait_listening

SERVERS = ("10.77.0.201", "10.77.0.202")

ECHO = """
import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.setsockopt(socket.SOL_SOCKET, 33, 1 << 23)  # SO_RCVBUFFORCE
    one.bind((sys.argv[1], 53))
    while True:
        one.sendto(*one.recvfrom(100))
"""

# This client sends one datagram from every unprivileged port of its host.
FLOOD = """
import socket
for port in range(1024, 65536):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.bind(("", port))
        one.sendto(b"q", ("10.77.1.1", 53))
"""

N_QUERIES = 1000  # There are enough queries that some collide with a NAT port that an earlier one took.

# This client waits until the server has worked off its backlog, and then prints how many consecutive queries are answered.
QUERY_CLIENT = """
import socket, sys
def is_answered(host, patience_s):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.settimeout(patience_s)
        one.connect((host, 53))
        one.send(b"question")
        try: return one.recv(100) == b"question"
        except OSError: return False
assert any(is_answered(sys.argv[1], 1) for _ in range(30))
print(next((i for i in range(int(sys.argv[2])) if not is_answered("10.77.1.1", 10)), sys.argv[2]))
"""


def test_one_client_cannot_exhaust_the_nat_ports_of_a_service(say):
    """In mode nat, all clients of a VIP share its source ports towards a backend."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(start_script(cluster.client, ECHO, server))
            wait_listening(cluster.client, f"{server}:53")
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "dns", "--allow", "all", "--vip", "web", "--port", "53/udp", "--to", SERVERS[0], "--wait")
        owner = cluster.owner("web")
        run_script(cluster.watcher, FLOOD)

        def count_known_flows():
            lines = owner.vipctl_raw("metrics").stdout.splitlines()
            return next(int(line.split()[1]) for line in lines if line.startswith("vipd_service_flows_known"))

        wait_until(lambda: count_known_flows() > 64000, "the owner has seen all of that")
        answered = int(run_script(cluster.client, QUERY_CLIENT, SERVERS[0], str(N_QUERIES)))
        say(f"{answered} of {N_QUERIES} questions were answered")
        assert answered == N_QUERIES
