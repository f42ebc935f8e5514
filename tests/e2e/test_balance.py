"""What services are for: connections through a VIP reach its backends, and outlive the node that forwards them."""

import contextlib
import subprocess
import sys
import time

from cluster import CALM, Cluster, Timeout, ip, ip_batch, wait_until
from witness import spawn

CONNECTIONS = 40
SERVERS = ["10.77.0.201", "10.77.0.202", "10.77.0.203"]

# Answers each line with who it is and whom it sees; after "listen" it goes on speaking by itself.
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

# Half of its connections ask again and again, the others listen.
# A line a round: when it began, how many had an answer, from how many servers, whom these see.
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

# So many connections, one after the other: from whom the answers are, and whom these see.
ASK = """
import socket, sys
for _ in range(int(sys.argv[3])):
    with socket.create_connection((sys.argv[1], int(sys.argv[2])), 5) as one:
        one.sendall(b"hello\\n")
        print(*one.recv(100).decode().split()[:2])
"""

ONCE = "import socket; s = socket.create_connection(('10.77.1.1', 80), 5); s.sendall(b'hello\\n'); print(s.recv(100).decode())"


@contextlib.contextmanager
def program(netns, text, *args):
    command = ["ip", "netns", "exec", netns, sys.executable, "-u", "-c", text, *map(str, args)]
    process = spawn(command, stdout=subprocess.PIPE, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def look(client):
    """(answered, servers, what these see) in a round that begins after this call; what was printed before is passed over."""
    called, begun = time.monotonic(), 0
    while begun < called:
        begun, good, servers, *clients = client.stdout.readline().split()
        begun = float(begun)
    return int(good), int(servers), "".join(clients)


def wait_whole(client, whole):
    """Until every connection works: one that was cut never does again, and one that was held up says so once its kernel tries again."""
    looks = []
    try:
        wait_until(lambda: looks.append(look(client)) or looks[-1] == whole, 60, f"all of them: {whole}")
    except Timeout as late:
        raise Timeout(f"{late}; the first look had {looks[0]}, the last {looks[-1]}") from None


def output(netns, text, *args):
    return subprocess.run(["ip", "netns", "exec", netns, sys.executable, "-c", text, *args], capture_output=True, text=True).stdout


def test_connections_outlive_their_node(say):
    whole = (CONNECTIONS, 3, "10.77.1.1")
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(program(cluster.client, SERVER, server, 8080))
        hooks = cluster.folder / "hooks"
        hooks.mkdir(mode=0o755)
        (hooks / "nothing").write_text("#!/bin/sh\n")
        (hooks / "nothing").chmod(0o755)
        for node in cluster:
            node.extra["hooks-dir"] = hooks
        a = cluster.start()["a"]
        cluster.wait_formed()
        # its hooks run beside the copying of flows, and neither is in the other's way
        points = ("before-take", "after-take", "before-release", "after-release")
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--hook", ",".join(f"{point}=nothing" for point in points), "--wait")
        pool = ",".join(f"{server}:8080" for server in SERVERS)
        a.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", pool, "--wait")
        # every node's own processes, the owner's among them
        for node in cluster:
            wait_until(lambda node=node: "hello" in output(node.netns, ONCE), 10, f"{node.name} is a client")

        # backends on the nodes see the client itself, wherever the VIP is
        nodes = [node.ip4 for node in cluster]
        for node in cluster:
            stack.enter_context(program(node.netns, SERVER, node.ip4, 9000))
        pool = ",".join(f"{node}:9000" for node in nodes)
        a.vipctl("service", "add", "app", "--vip", "web", "--port", "81", "--to", pool, "--wait")
        own = "10.77.0.250"

        def seen():
            return {tuple(line.split()) for line in output(cluster.client, ASK, "10.77.1.1", "81", "20").splitlines()}

        wait_until(lambda: seen() == {(node, own) for node in nodes}, 10, "each node serves, and sees the client")

        client = stack.enter_context(program(cluster.client, CLIENT, "10.77.1.1", 80, CONNECTIONS))
        wait_whole(client, whole)

        owner = cluster.owner("web")
        owner.restart()  # another run takes the VIP and its connections over, or gives them away
        cluster.wait_held("web")
        wait_whole(client, whole)

        # none of this can be computed any more: the pool is another one now; one that is taken out of it keeps its connections
        a.vipctl("service", "drain", "shop", f"{SERVERS[0]}:8080")
        a.vipctl("service", "set", "shop", "--to", ",".join(f"{server}:8080" for server in SERVERS[1:]))
        wait_until(lambda: "leaving" in a.vipctl("service", "show", "shop"), 10, "its connections are shown")
        wait_whole(client, whole)
        # ... and the node that it moves to has just come back: it is told all connections first
        owner = cluster.owner("web")
        other = next(node for node in cluster if node is not owner)
        other.restart()
        cluster.wait_formed()
        owner.vipctl("vip", "move", "web", "--to", other.name, "--wait")
        assert cluster.owner("web") is other
        wait_whole(client, whole)

        owner = cluster.owner("web")
        owner.link("down")
        owner.kill()
        cluster.wait_held("web", but=(owner.name,))
        wait_whole(client, whole)


def test_what_others_do_to_the_host(say):
    """Services need neither forwarding nor the packet filter, and their programs come back. Clients may be anywhere."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(program(cluster.client, SERVER, server, 8080))
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "shop", "--vip", "web", "--port", "80", "--to", ",".join(f"{one}:8080" for one in SERVERS), "--wait")
        owner = cluster.owner("web")

        def answers(netns=cluster.watcher):
            return len(output(netns, ASK, "10.77.1.1", "80", "8").splitlines()) == 8

        wait_until(answers, 10, "it is served")
        owner.exec("sysctl", "-qw", "net.ipv4.ip_forward=0")
        owner.exec("nft", "add table ip docker; add chain ip docker FORWARD { type filter hook forward priority 0; policy drop; }")
        assert answers()
        owner.exec("nft", "flush", "ruleset")
        assert answers()

        # others' programs that take every packet, so that none behind them sees it: behind ours, and before them
        for priority in ("100", "1"):
            everything = ["bpf", "bytecode", "1,6 0 0 4294967295", "flowid", "1:1"]
            owner.exec("tc", "filter", "add", "dev", "eth0", "ingress", "prio", priority, *everything)
            wait_until(answers, 10, f"it is served beside another program with priority {priority}")

        # a container on the owner, which is its gateway
        container = f"{cluster.prefix}-box"
        cluster.netns.append(container)
        ip("netns", "add", container)
        ip("-n", owner.netns, "link", "add", "docker0", "type", "veth", "peer", "name", "eth0", "netns", container)
        ip_batch(["addr add 172.17.0.1/16 dev docker0", "link set docker0 up"], owner.netns)
        ip_batch(["link set eth0 up", "addr add 172.17.0.2/16 dev eth0", "route add default via 172.17.0.1"], container)
        for netns in (container, owner.netns, cluster.client):
            wait_until(lambda netns=netns: answers(netns), 10, f"{netns} is a client")

        # connections that are closed are not counted for ever: a drain waits for none of them
        a.vipctl("service", "drain", "shop", f"{SERVERS[0]}:8080", "--wait")
        owner.exec("tc", "qdisc", "del", "dev", "eth0", "clsact")  # with all programs of the interface
        wait_until(answers, 10, "they are back")
        assert cluster.owner("web") is owner
