"""Tests how long a drained backend counts as in use. In mode direct this is hard to know, because the
backend's replies bypass the node that counts connections."""

import contextlib
import json
import socket
import subprocess
import time

import pytest

import kernel
from backend_host import Host
from cluster import CALM, PATIENCE_S, VIPCTL, Cluster, ip, wait_until
from traffic import start_script
from waits import wait_listening
from witness import spawn

# This server sends its name on each connection, and resets a connection on request.
SERVER = """
import asyncio, socket, struct, sys
async def serve(reader, writer):
    writer.write(sys.argv[1].encode() + b"\\n")
    while line := await reader.readline():
        if line == b"reset\\n":
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            break
        writer.write(line)
    writer.close()
async def main():
    async with await asyncio.start_server(serve, "", 81) as server:
        await server.serve_forever()
asyncio.run(main())
"""

# This client opens connections, sends one word on each, and prints the number of connections per server. After a line on standard input it
# uses each connection once more, prints how many worked, and exits.
CLIENT = """
import collections, json, socket, sys
all = collections.defaultdict(list)
for _ in range(int(sys.argv[1])):
    one = socket.create_connection(("10.77.1.1", int(sys.argv[3])), 5)
    all[one.makefile().readline().strip()].append(one)
    one.sendall(sys.argv[2].encode() + b"\\n")
    said = one.recv(100) if sys.argv[2] == "stay" else b""
print(json.dumps({name: len(some) for name, some in all.items()}), flush=True)
sys.stdin.readline()
good = 0
for one in sum(all.values(), []):
    one.settimeout(5)
    one.sendall(b"again\\n")
    good += one.recv(100) == b"again\\n"
print(good, flush=True)
"""


@contextlib.contextmanager
def start_clients(netns, count, word, port):
    """Starts CLIENT, and yields its process and the number of its connections to the first server."""
    process = spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", CLIENT, str(count), word, str(port)],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)  # fmt: skip
    try:
        yield process, json.loads(process.stdout.readline())["0"]
    finally:
        process.kill()
        process.wait()


def test_backend_drain_ends_when_its_last_live_client_closes(say):
    """A drain waits for idle clients, but not for those that the backend has reset or that have vanished."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        pools = {"direct": ("10.77.0.201", "10.77.0.202"), "nat": ("10.77.0.203", "10.77.0.204")}
        for mode, pool in pools.items():
            for place, address in enumerate(pool):
                host = Host(cluster, int(address.split(".")[-1]), vip="10.77.1.1" if mode == "direct" else "10.77.1.2")
                host.start_server("/usr/bin/python3", "-c", SERVER, str(place))
                wait_listening(host.netns, ":81")
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        ports = {"direct": 81, "nat": 82}
        for mode, port in ports.items():
            to = ",".join(f"{address}:81" for address in pools[mode])
            a.vipctl("service", "add", mode, "--allow", "all", "--vip", "web", "--port", str(port), "--mode", mode, "--to", to, "--wait")

        def count_connections(mode):
            return a.vipctl("service", "show", mode)["backends"][0]["connections"]

        staying = {}
        present = {}
        for mode, port in ports.items():
            _, reset = stack.enter_context(start_clients(cluster.client, 20, "reset", port))
            present[mode], staying[mode] = stack.enter_context(start_clients(cluster.client, 20, "stay", port))
            _, gone = stack.enter_context(start_clients(cluster.watcher, 20, "stay", port))
            seen = staying[mode] + gone + (reset if mode == "direct" else 0)
            wait_until(lambda m=mode, n=seen: count_connections(m) == n, f"{mode}: all are counted")
        ip("-n", cluster.watcher, "link", "set", "eth0", "down")
        begun = time.monotonic()
        for mode in ports:
            a.vipctl("service", "drain", mode, pools[mode][0])
        for mode in ports:
            wait_until(lambda m=mode: count_connections(m) == staying[m], f"{mode}: those that are open remain")
            say(f"{mode}: reset and gone connections are closed {time.monotonic() - begun:.0f} s after the drain began")
            waiting = spawn([VIPCTL, "-s", a.control, "service", "drain", mode, pools[mode][0], "--wait", "--timeout", "60s"],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)  # fmt: skip
            assert waiting.stdout.readline() == f"{pools[mode][0]}: {staying[mode]} connections remain\n"
            print(file=present[mode].stdin, flush=True)
            assert int(present[mode].stdout.readline()) == 20, "each of them works"
            *between, last = waiting.stdout.readlines()  # vipctl may print intermediate counts while the client closes its connections.
            assert all(0 < int(line.split()[1]) < staying[mode] for line in between)
            assert last == f"{pools[mode][0]}: drained, no connections remain\n"
            assert waiting.wait(PATIENCE_S) == 0


# This UDP server prints each message on a line, until it gets "end".
SINK = """
import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.setsockopt(socket.SOL_SOCKET, 33, 1 << 23)  # SO_RCVBUFFORCE: a busy machine may delay this process.
    one.bind((sys.argv[1], 514))
    while (said := one.recv(100)) != b"end":
        if said: print(said.decode(), flush=True)  # health checks say nothing
"""

# This client sends continuously from one socket, as rsyslog does.
SENDER = """
import socket, sys, time
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.connect(("10.77.1.1", 514))
    for number in range(int(sys.argv[1])):
        one.send(b"%d" % number)
        time.sleep(0.005)
print("done", flush=True)
"""


def stop_sink(cluster, address):
    """Unlike a signal, this lets the server print what it has received so far."""
    with kernel.inside(cluster.watcher, lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender:
        sender.sendto(b"end", (address, 514))


@pytest.mark.release
def test_a_udp_server_is_drained_without_loss(say):
    """The senders never pause, so the drain cannot wait for their flows to end. One sender is outside, and one is on the owner."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        servers = ["10.77.0.201", "10.77.0.202"]
        sinks = {}
        for server in servers:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            sinks[server] = stack.enter_context(start_script(cluster.client, SINK, server))
            wait_listening(cluster.client, f"{server}:514")
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "log", "--allow", "all", "--vip", "web", "--port", "514/udp", "--to", ",".join(servers), "--wait")
        senders = [stack.enter_context(start_script(netns, SENDER, 4000)) for netns in (cluster.watcher, cluster.owner("web").netns)]
        before_senders_end = "15s"  # They send for at least 20 s.
        assert a.vipctl("service", "drain", "log", servers[0], "--wait", "--timeout", before_senders_end)["settled"] is True
        stop_sink(cluster, servers[0])
        for sender in senders:
            assert sender.stdout.readline() == "done\n"
        stop_sink(cluster, servers[1])
        numbers = [int(line) for sink in sinks.values() for line in sink.stdout]
        assert len(numbers) == 2 * 4000, f"{2 * 4000 - len(numbers)} messages are lost"
