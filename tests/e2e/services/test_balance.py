"""Tests the purpose of services: connections through a VIP reach its backends, and survive the loss of the forwarding node."""

import contextlib

import attached
from cluster import CALM, Cluster, Timeout, ip, ip_batch, wait_until
from traffic import CLIENT, SEQUENTIAL_CLIENT, SERVER, read_next_client_round, run_script, start_script
from waits import wait_listening

CONNECTIONS = 40
SERVERS = ["10.77.0.201", "10.77.0.202", "10.77.0.203"]

SINGLE_REQUEST = "import socket; s = socket.create_connection(('10.77.1.1', 80), 5); s.sendall(b'hello\\n'); print(s.recv(100).decode())"


def wait_all_connections_work(client, whole):
    """Waits until all connections work. A broken connection never recovers, but a stalled one does after its next retransmission."""
    looks = []
    try:
        wait_until(lambda: looks.append(read_next_client_round(client)) or looks[-1] == whole, f"all of them: {whole}")
    except Timeout as late:
        raise Timeout(f"{late}; the first look had {looks[0]}, the last {looks[-1]}") from None


def test_connections_survive_the_loss_of_the_forwarding_node(say):
    whole = (CONNECTIONS, 3, "10.77.1.1")
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        for server in SERVERS:
            ip("-n", cluster.client, "addr", "add", f"{server}/16", "dev", "eth0")
            stack.enter_context(start_script(cluster.client, SERVER, server, 8080))
            wait_listening(cluster.client, f"{server}:8080")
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
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", pool, "--wait")
        # Local processes of every node, including the owner, can use the service.
        for node in cluster:
            wait_until(lambda node=node: "hello" in run_script(node.netns, SINGLE_REQUEST), f"{node.name} is a client")

        # Backends on the nodes see the client's real address, wherever the VIP is.
        nodes = [node.ip4 for node in cluster]
        for node in cluster:
            stack.enter_context(start_script(node.netns, SERVER, node.ip4, 9000))
        pool = ",".join(f"{node}:9000" for node in nodes)
        a.vipctl("service", "add", "app", "--allow", "all", "--vip", "web", "--port", "81", "--to", pool, "--wait")
        own = "10.77.0.250"

        def collect_server_client_pairs():
            return {tuple(line.split()) for line in run_script(cluster.client, SEQUENTIAL_CLIENT, "10.77.1.1", "81", "20").splitlines()}

        wait_until(lambda: collect_server_client_pairs() == {(node, own) for node in nodes}, "each node serves, and sees the client")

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
        wait_until(lambda: "leaving" in a.vipctl("service", "show", "shop"), "its connections are shown")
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
            wait_listening(cluster.client, f"{server}:8080")
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80",
                 "--to", ",".join(f"{one}:8080" for one in SERVERS), "--wait")
        owner = cluster.owner("web")

        def service_answers(netns=cluster.watcher):
            return len(run_script(netns, SEQUENTIAL_CLIENT, "10.77.1.1", "80", "8").splitlines()) == 8

        wait_until(service_answers, "it is served")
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
            wait_until(service_answers, f"it is served beside another program with priority {priority}")

        # Add a container on the owner that uses the owner as its gateway.
        container = f"{cluster.prefix}-box"
        cluster.netns.append(container)
        ip("netns", "add", container)
        ip("-n", owner.netns, "link", "add", "docker0", "type", "veth", "peer", "name", "eth0", "netns", container)
        ip_batch(["addr add 172.17.0.1/16 dev docker0", "link set docker0 up"], owner.netns)
        ip_batch(["link set eth0 up", "addr add 172.17.0.2/16 dev eth0", "route add default via 172.17.0.1"], container)
        for netns in (container, owner.netns, cluster.client):
            wait_until(lambda netns=netns: service_answers(netns), f"{netns} is a client")

        # Closed connections must drop out of the backend's connection count, or a drain would wait for them
        # forever.
        a.vipctl("service", "drain", "shop", f"{SERVERS[0]}:8080", "--wait")
        attached.detach_all(owner)
        wait_until(service_answers, "they are back")
        assert cluster.owner("web") is owner
