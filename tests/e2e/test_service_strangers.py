"""What a host that nobody knows can do to a service."""

import contextlib

from cluster import CALM, Cluster, ip, wait_until
from test_balance import output, program

SERVERS = ("10.77.0.201", "10.77.0.202")

ECHO = """
import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.setsockopt(socket.SOL_SOCKET, 33, 1 << 23)  # SO_RCVBUFFORCE
    one.bind((sys.argv[1], 53))
    while True:
        one.sendto(*one.recvfrom(100))
"""

# A datagram from each port of this host.
FLOOD = """
import socket
for port in range(1024, 65536):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.bind(("", port))
        one.sendto(b"q", ("10.77.1.1", 53))
"""

QUESTIONS = 1000  # so many that some of them meet a port which an earlier one took

# How many questions in a row are answered, once the server has worked through what it was sent before.
ASK = """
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


def test_one_client_does_not_close_a_service(say):
    """Towards a backend in mode nat, the clients of a VIP share its ports."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(program(cluster.client, ECHO, server))
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "dns", "--vip", "web", "--port", "53/udp", "--to", SERVERS[0], "--wait")
        owner = cluster.owner("web")
        output(cluster.watcher, FLOOD)

        def known():
            lines = owner.vipctl_raw("metrics").stdout.splitlines()
            return next(int(line.split()[1]) for line in lines if line.startswith("vipd_service_flows_known"))

        wait_until(lambda: known() > 64000, 10, "the owner has seen all of that")
        answered = int(output(cluster.client, ASK, SERVERS[0], str(QUESTIONS)))
        say(f"{answered} of {QUESTIONS} questions were answered")
        assert answered == QUESTIONS
