"""Tests that a planned move loses no packet of open or new flows through the VIP's services. It uses UDP, because nothing retransmits a
lost datagram."""

import contextlib
import subprocess

from cluster import CALM, HARNESS, TOP, Cluster, wait_until
from ground import DISK_KIB
from traffic import start_script
from waits import wait_listening
from witness import compiled

MOVES = 8
SLOW_MOVES = 2  # In the last moves, the next owner's kernel needs 0.1 s to add the address.

ECHO = """
import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.setsockopt(socket.SOL_SOCKET, 33, 1 << 23)  # SO_RCVBUFFORCE: a busy machine may stand still
    one.bind((sys.argv[1], 9000))
    while True:
        one.sendto(*one.recvfrom(100))
"""

# This client sends about a thousand numbered datagrams per second to each port, some from new source ports.
# A line on standard input stops it. It then prints how many datagrams it has sent, and the numbers of those
# that got no reply.
#
# Until the next owner has the address, the old owner's kernel queues about 250 datagrams for it, and drops the
# oldest for each further one. A busy machine can make that time as long as it likes, so the client pauses
# while 100 datagrams are unanswered. It never repeats one.
COUNTING_CLIENT = """
import select, socket, sys, time
events = select.epoll()
events.register(0, select.EPOLLIN)
sockets, open_numbers, number, last = {}, set(), 0, 0
def connect(port):
    one = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    one.setsockopt(socket.SOL_SOCKET, 33, 1 << 21)
    one.connect((sys.argv[1], port))
    one.setblocking(False)
    sockets[one.fileno()] = one
    events.register(one, select.EPOLLIN)
    return one
ports = [int(word) for word in sys.argv[2:]]
kept = [connect(port) for port in ports for _ in range(10)]
print("ready", flush=True)
while not last or (open_numbers and time.monotonic() < last + 5):
    for fd, _ in events.poll(0.001):
        if fd == 0:
            last = time.monotonic()
            events.unregister(0)
            continue
        with __import__("contextlib").suppress(BlockingIOError):
            while True:
                open_numbers.discard(int(sockets[fd].recv(100)))
    for port in ports if not last and len(open_numbers) < 100 else []:
        number += 1
        one = connect(port) if number % 20 < 2 else kept[ports.index(port) * 10 + number % 10]
        open_numbers.add(number)
        one.send(b"%d" % number)
print(number, *sorted(open_numbers), flush=True)
"""


def test_a_planned_move_loses_no_packet(say):
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        # The nodes' data directories are kept in memory so that writes are fast. A node learns of a move
        # only after it has written the log entry, and drops packets until then.
        for node in cluster:
            cluster.small_disk(node, DISK_KIB)
        library = compiled(TOP / "build" / "e2e", HARNESS / "slow_addresses.c", ["-shared", "-fPIC"])
        slowness = cluster.folder / "slow"
        for node in cluster:
            node.start(before=("env", f"LD_PRELOAD={library}", f"SLOW_ADDRESSES={slowness}"))
        a = cluster["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--nodes", "a,b", "--wait")
        # The VIP's next owner sends new clients to the backend on node c as soon as it knows of the move.
        # Node c is made the leader, so that it knows of the move first.
        a.vipctl("leader", "transfer", "c", "--wait")
        for netns, address in [(node.netns, node.ip4) for node in cluster] + [(cluster.client, "10.77.0.250")]:
            stack.enter_context(start_script(netns, ECHO, address))
            wait_listening(netns, ":9000")
        nodes = ",".join(f"{node.ip4}:9000" for node in cluster)
        a.vipctl("service", "add", "nodes", "--allow", "all", "--vip", "web", "--port", "53/udp", "--to", nodes, "--wait")
        a.vipctl("service", "add", "nat", "--allow", "all", "--vip", "web", "--port", "54/udp", "--to", "10.77.0.250:9000", "--wait")
        states = lambda: {backend["state"] for row in a.rows("service", "list") for backend in row["backends"]}  # noqa: E731
        wait_until(lambda: states() == {"up"}, "all are up")
        command = ["ip", "netns", "exec", cluster.client, "/usr/bin/python3", "-c", COUNTING_CLIENT, "10.77.1.1", "53", "54"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            assert client.stdout.readline() == "ready\n"
            for move in range(MOVES):
                if move == MOVES - SLOW_MOVES:
                    slowness.touch()
                to = next(node for node in cluster if node is not cluster.owner("web"))
                a.vipctl("vip", "move", "web", "--to", to.name, "--wait")
            client.stdin.write("end\n")
            client.stdin.flush()
            sent, *lost = client.stdout.readline().split()
        say(f"{sent} datagrams during {MOVES} moves, lost: {len(lost)}")
        assert not lost
