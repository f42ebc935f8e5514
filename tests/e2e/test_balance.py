"""Tests the purpose of services: connections through a VIP reach its backends, and survive the loss of the forwarding node."""

import contextlib
import subprocess
import sys
import time

import attached
from cluster import CALM, Cluster, Timeout, ip, ip_batch, wait_until
from witness import spawn

CONNECTIONS = 40
SERVERS = ["10.77.0.201", "10.77.0.202", "10.77.0.203"]

# This server replies to each line with its own address and the client's. After the line "listen" it keeps sending without requests.
SERVER = """
import asyncio, sys
async def serve(reader, writer):
    me = sys.argv[1].encode() + b" " + writer.get_extra_info("peername")[0].encode() + b" "
    try:
        while line := await reader.readline():
            writer.write(me + line)
            while line == b"listen\\n":
                await asyncio.sleep(0.1)
                writer.write(b"x\\n")
    finally:
        writer.close()
async def main():
    async with await asyncio.start_server(serve, sys.argv[1], int(sys.argv[2])) as server:
        await server.serve_forever()
asyncio.run(main())
"""

# Half of this client's connections send requests repeatedly, and the others only receive. For each round it prints the start time, the
# number of working connections, the number of servers, and the client addresses that the servers see.
CLIENT = """
import socket, sys, time
address, port, n = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
all = [socket.create_connection((address, port), 10) for _ in range(n)]
speaker = {}
for one in all[n // 2:]:
    one.sendall(b"listen\\n")
    speaker[one] = one.recv(100).split()[0]
for number in range(10**6):
    begun = time.monotonic()
    servers, clients, good, end = set(), set(), 0, begun + 8
    for i, one in enumerate(all):
        try:
            one.settimeout(max(0.01, end - time.monotonic()))
            if i >= n // 2:
                one.setblocking(False)
                try:
                    while one.recv(65536): pass
                except BlockingIOError: pass
                one.settimeout(max(0.3, end - time.monotonic()))
                if one.recv(100)[-2:] == b"x\\n":
                    good += 1
                    servers.add(speaker[one])
                continue
            one.sendall(b"%d\\n" % number)
            said = None
            while said != b"%d" % number:  # the answer to an earlier round may come first
                server, client, said = one.recv(4096).splitlines()[-1].split()
            good += 1
            servers.add(server)
            clients.add(client)
        except (OSError, ValueError):
            pass
    print(begun, good, len(servers), b",".join(clients).decode(), flush=True)
    time.sleep(0.05)
"""

# This client opens connections one after another. For each it prints the server's address and the client address that the server sees.
SEQUENTIAL_CLIENT = """
import socket, sys
for _ in range(int(sys.argv[3])):
    with socket.create_connection((sys.argv[1], int(sys.argv[2])), 5) as one:
        one.sendall(b"hello\\n")
        print(*one.recv(100).decode().split()[:2])
"""

SINGLE_REQUEST = "import socket; s = socket.create_connection(('10.77.1.1', 80), 5); s.sendall(b'hello\\n'); print(s.recv(100).decode())"


@contextlib.contextmanager
def start_script(netns, text, *args):
    command = ["ip", "netns", "exec", netns, sys.executable, "-u", "-c", text, *map(str, args)]
    process = spawn(command, stdout=subprocess.PIPE, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def read_next_client_round(client):
    """Returns (working connections, servers, client addresses seen) for the client's first round that starts after this call."""
    called, begun = time.monotonic(), 0
    while begun < called:
        begun, good, servers, *clients = client.stdout.readline().split()
        begun = float(begun)
    return int(good), int(servers), "".join(clients)


def wait_all_connections_work(client, whole):
    """Waits until all connections work. A broken connection never recovers, but a stalled one does after its next retransmission."""
    looks = []
    try:
        wait_until(lambda: looks.append(read_next_client_round(client)) or looks[-1] == whole, 60, f"all of them: {whole}")
    except Timeout as late:
        raise Timeout(f"{late}; the first look had {looks[0]}, the last {looks[-1]}") from None


def run_script(netns, text, *args):
    return subprocess.run(["ip", "netns", "exec", netns, sys.executable, "-c", text, *args], capture_output=True, text=True).stdout


def test_connections_survive_the_loss_of_the_forwarding_node(say):
    whole = (CONNECTIONS, 3, "10.77.1.1")
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(start_script(cluster.client, SERVER, server, 8080))
        hooks = cluster.folder / "hooks"
        hooks.mkdir(mode=0o755)
        (hooks / "nothing").write_text("#!/bin/sh\n")
        (hooks / "nothing").chmod(0o755)
        for node in cluster:
            node.extra["hooks-dir"] = hooks
        a = cluster.start()["a"]
        cluster.wait_formed()
        # User hooks run concurrently with flow synchronisation, and neither may disturb the other.
        points = ("before-take", "after-take", "before-release", "after-release")
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--hook", ",".join(f"{point}=nothing" for point in points), "--wait")
        pool = ",".join(f"{server}:8080" for server in SERVERS)
        a.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", pool, "--wait")
        # Local processes of every node, including the owner, can use the service.
        for node in cluster:
            wait_until(lambda node=node: "hello" in run_script(node.netns, SINGLE_REQUEST), 10, f"{node.name} is a client")

        # Backends on the nodes see the client's real address, wherever the VIP is.
        nodes = [node.ip4 for node in cluster]
        for node in cluster:
            stack.enter_context(start_script(node.netns, SERVER, node.ip4, 9000))
        pool = ",".join(f"{node}:9000" for node in nodes)
        a.vipctl("service", "add", "app", "--vip", "web", "--port", "81", "--to", pool, "--wait")
        own = "10.77.0.250"

        def collect_server_client_pairs():
            return {tuple(line.split()) for line in run_script(cluster.client, SEQUENTIAL_CLIENT, "10.77.1.1", "81", "20").splitlines()}

        wait_until(lambda: collect_server_client_pairs() == {(node, own) for node in nodes}, 10, "each node serves, and sees the client")

        client = stack.enter_context(start_script(cluster.client, CLIENT, "10.77.1.1", 80, CONNECTIONS))
        wait_all_connections_work(client, whole)

        owner = cluster.owner("web")
        owner.restart()  # The new daemon either takes over the VIP and its connections, or hands them to another node.
        cluster.wait_held("web")
        wait_all_connections_work(client, whole)

        # After the set of backends changes, the hash no longer leads to the backends of open connections, so
        # those depend on the recorded flows. A removed backend keeps its connections.
        a.vipctl("service", "drain", "shop", f"{SERVERS[0]}:8080")
        a.vipctl("service", "set", "shop", "--to", ",".join(f"{server}:8080" for server in SERVERS[1:]))
        wait_until(lambda: "leaving" in a.vipctl("service", "show", "shop"), 10, "its connections are shown")
        wait_all_connections_work(client, whole)
        # The VIP moves to a node that has just restarted, which must receive all flows first.
        owner = cluster.owner("web")
        other = next(node for node in cluster if node is not owner)
        other.restart()
        cluster.wait_formed()
        owner.vipctl("vip", "move", "web", "--to", other.name, "--wait")
        assert cluster.owner("web") is other
        wait_all_connections_work(client, whole)

        owner = cluster.owner("web")
        owner.link("down")
        owner.kill()
        cluster.wait_held("web", but=(owner.name,))
        wait_all_connections_work(client, whole)


def test_service_survives_changes_to_forwarding_firewall_and_tc(say):
    """Services need neither IP forwarding nor netfilter, and their eBPF programs are reinstalled if they
    are removed. A client may even be in a container on the owner."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(start_script(cluster.client, SERVER, server, 8080))
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", ",".join(f"{one}:8080" for one in SERVERS), "--wait")
        owner = cluster.owner("web")

        def service_answers(netns=cluster.watcher):
            return len(run_script(netns, SEQUENTIAL_CLIENT, "10.77.1.1", "80", "8").splitlines()) == 8

        wait_until(service_answers, 10, "it is served")
        owner.exec("sysctl", "-qw", "net.ipv4.ip_forward=0")
        owner.exec("nft", "add table ip docker; add chain ip docker FORWARD { type filter hook forward priority 0; policy drop; }")
        assert service_answers()
        owner.exec("nft", "flush", "ruleset")
        assert service_answers()

        # Add third-party tc filters that consume every packet, first after vipd's program and then before it.
        owner.exec("tc", "qdisc", "replace", "dev", "eth0", "clsact")
        for priority in ("100", "1"):
            everything = ["bpf", "bytecode", "1,6 0 0 4294967295", "flowid", "1:1"]
            owner.exec("tc", "filter", "add", "dev", "eth0", "ingress", "prio", priority, *everything)
            wait_until(service_answers, 10, f"it is served beside another program with priority {priority}")

        # Add a container on the owner that uses the owner as its gateway.
        container = f"{cluster.prefix}-box"
        cluster.netns.append(container)
        ip("netns", "add", container)
        ip("-n", owner.netns, "link", "add", "docker0", "type", "veth", "peer", "name", "eth0", "netns", container)
        ip_batch(["addr add 172.17.0.1/16 dev docker0", "link set docker0 up"], owner.netns)
        ip_batch(["link set eth0 up", "addr add 172.17.0.2/16 dev eth0", "route add default via 172.17.0.1"], container)
        for netns in (container, owner.netns, cluster.client):
            wait_until(lambda netns=netns: service_answers(netns), 10, f"{netns} is a client")

        # Closed connections must drop out of the backend's connection count, or a drain would wait for them
        # forever.
        a.vipctl("service", "drain", "shop", f"{SERVERS[0]}:8080", "--wait")
        attached.detach_all(owner)
        wait_until(service_answers, 10, "they are back")
        assert cluster.owner("web") is owner
