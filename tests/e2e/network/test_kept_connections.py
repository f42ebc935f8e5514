"""Tests that the open connections of a stateless VIP stay on their node (docs/design/kept-connections.md)."""

import contextlib
import multiprocessing
import pathlib
import re
import resource
import select
import signal
import socket
import struct
import subprocess

import pytest

import control
import kernel
from cluster import CALM, PATIENCE_S, VIPCTL, Cluster, ip, ip_batch, wait_until
from reported import has_logged
from restarts import client_can_ping, lengthen_leases
from service_probes import read_metric
from stories import cut_power
from uplinks import UPLINK, add_uplinks, set_uplink_carrier
from waits import after, stays

PORT, FORWARDED_PORT, HEALTH_PORT = 7070, 7071, 7072
VIP4, VIP6, EXCLUSIVE_VIP = "10.77.1.1", "fd77::1:1", "10.77.1.2"
VIPS = (VIP4, VIP6)
CONNECTIONS_MAX = 65536
SHARE = 5000
BEYOND_GRACE_S = 7
EXTRA_MEMORY_MAX_BYTES = 64 << 20
TCP_REPAIR, IP_MTU_DISCOVER, IP_PMTUDISC_DONT = 19, 10, 0
TOTAL_RETRANSMISSIONS = struct.Struct("100xI")  # This is the member tcpi_total_retrans of struct tcp_info.
# A node that is cut off until its VIPs have moved reconnects well within the grace.
BRISK = "{interval: 50ms, suspect: 500ms, promise: 600ms, margin: 20ms, election: 700ms}"
DROP_RESETS = f"""table inet lossy {{
    chain output {{
        type filter hook output priority 0;
        oifname eth0 tcp sport {PORT} tcp flags rst drop
    }}
}}"""


class Site:
    """A cluster with a server on every node. The test has both ends of each connection."""

    def __init__(self, cluster, sockets):
        self.cluster = cluster
        self.sockets = sockets
        self.servers = {node: self._listen(node, PORT) for node in cluster}

    def _listen(self, node, port):
        server = kernel.inside(
            node.netns, lambda: socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=socket.SOMAXCONN)
        )
        server.settimeout(PATIENCE_S)
        return self.sockets.enter_context(server)

    def open_udp_socket(self, node):
        opened = self.sockets.enter_context(kernel.inside(node.netns, lambda: socket.socket(type=socket.SOCK_DGRAM)))
        opened.settimeout(PATIENCE_S)
        return opened

    def add_vips(self, *options):
        """Adds a stateless VIP of each family on node a."""
        for prefix in (f"{VIP4}/16", f"{VIP6}/64"):
            self.cluster.add_vip(prefix, "--stateless", "yes", "--prefer", "a=100,b=50", *options)
        self.move(self.cluster["a"])

    def set_vips(self, *options):
        for vip in VIPS:
            self.cluster.any().vipctl("vip", "set", vip, *options)

    def require_check(self):
        """Makes the VIPs require a check. Returns a socket for each node, whose closing makes the check fail there."""
        listeners = {node: self._listen(node, HEALTH_PORT) for node in self.cluster}
        self.cluster.any().vipctl("check", "add", "server", "--tcp", f"127.0.0.1:{HEALTH_PORT}", "--every", "1s")
        self.set_vips("--require", "server", "--wait")
        return listeners

    def wait_until_taken_from(self, node):
        """Waits until the client's packets go to another node, which has the VIPs."""

        def is_taken(vip):
            successors = [other.mac() for other in self.cluster if other is not node and other.has(vip)]
            if not successors or not client_can_ping(self.cluster, vip):
                return False
            return successors[0] in ip("-n", self.cluster.client, "neigh", "show", vip).stdout

        wait_until(lambda: all(map(is_taken, VIPS)), f"the VIPs have left {node.name}")

    def move(self, node):
        for vip in VIPS:
            self.cluster.move(vip, node)

    def connect(self, node, vips=VIPS, count=1, port=PORT, netns=None, source=None):
        """Opens connections that the server of `node` must accept. Returns pairs of the client's and the server's end."""

        def open_pair(vip):
            client = self.sockets.enter_context(socket.create_connection((vip, port), PATIENCE_S, source))
            accepted = self.sockets.enter_context(self.servers[node].accept()[0])
            accepted.settimeout(PATIENCE_S)
            return client, accepted

        return kernel.inside(netns or self.cluster.client, lambda: [open_pair(vip) for vip in vips for _ in range(count)])

    def forward_port(self, node):
        rules = f"""table inet published {{
            chain prerouting {{
                type nat hook prerouting priority -100;
                ip daddr {VIP4} tcp dport {FORWARDED_PORT} dnat ip to {node.ip4}:{PORT}
                ip6 daddr {VIP6} tcp dport {FORWARDED_PORT} dnat ip6 to [{node.ip6}]:{PORT}
            }}
        }}"""
        node.exec("nft", "-f", "-", input=rules)

    def count_kept(self, node):
        rows = self.cluster.any().rows("node", "list")
        return next((row["kept_connections"] for row in rows if row["name"] == node.name), None)

    def wait_until_kept(self, node, count):
        wait_until(lambda: self.count_kept(node) == count, f"{node.name} keeps {count} connections", every=0.1)


@contextlib.contextmanager
def open_site(profile=CALM, **configs):
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    with Cluster(3, profile=profile, separate=True) as cluster, contextlib.ExitStack() as sockets:
        for name, config in configs.items():
            cluster[name].write_config(**config)
        cluster.start().wait_formed()
        yield Site(cluster, sockets)


@pytest.fixture
def site():
    with open_site() as opened:
        opened.cluster.any().vipctl("settings", "set", "drain-timeout=1h")
        yield opened


def exchange(pairs):
    """Sends a byte each way on every connection."""
    for client, _ in pairs:
        client.send(b"q")
    for _, server in pairs:
        assert server.recv(1) == b"q"
        server.send(b"r")
    for client, _ in pairs:
        assert client.recv(1) == b"r"


def keep_exchanging(pairs, until):
    stays(lambda: exchange(pairs), None, until=until, every=0.1)


def close(pairs):
    for client, server in pairs:
        client.close()
        server.close()


def expect_reset(pairs):
    """Waits until every client has got a reset, without sending anything."""
    for client, _ in pairs:
        with pytest.raises(ConnectionResetError):
            client.recv(1)


def count_retransmissions(connection):
    return TOTAL_RETRANSMISSIONS.unpack(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMISSIONS.size))[0]


def has_local_route(node):
    return any(node.exec("ip", family, "route", "show", "table", "local", "proto", "118").stdout for family in ("-4", "-6"))


@contextlib.contextmanager
def run_in_background(node, *words):
    command = [VIPCTL, "-s", node.control, *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def read_until(process, text):
    assert any(text in line for line in process.stdout), f"the command has ended without printing {text!r}"


def test_a_drain_waits_for_the_connections_which_stay_on_their_node(site):
    a, b, _ = site.cluster
    for node in (a, b):
        site.forward_port(node)
    site.add_vips()
    site.cluster.add_vip(f"{EXCLUSIVE_VIP}/16")
    site.cluster.move(EXCLUSIVE_VIP, a)
    kept = site.connect(a, count=10) + site.connect(a, port=FORWARDED_PORT)
    ((exclusive, _),) = site.connect(a, [EXCLUSIVE_VIP])
    site.connect(a, netns=a.netns)  # The drain does not wait for these.

    with run_in_background(b, "drain", "a", "--wait", "--timeout", f"{PATIENCE_S}s") as drain:
        read_until(drain, "waiting for 22 open connections")
        wait_until(lambda: not any(a.has(vip) for vip in VIPS), "a has released the VIPs")
        ip("-n", a.netns, "neigh", "flush", "dev", "eth0")  # The node must be able to find its clients again.
        exchange(kept)
        with pytest.raises(ConnectionResetError):
            exclusive.send(b"q")
            exclusive.recv(1)
        for vip in VIPS:
            (holder,) = site.cluster.wait_held(vip)
            exchange(site.connect(holder, [vip]))
        wait_until(lambda: read_metric(b, 'vipd_kept_connections{node="a"}') == 22, "the metric is right", every=0.1)
        assert drain.poll() is None

        close(kept)
        assert drain.wait(PATIENCE_S) == 0
    wait_until(lambda: not has_local_route(a), "a has removed its routes")


def test_connections_are_reset_after_the_drain_timeout(site):
    a, b, _ = site.cluster
    site.forward_port(a)
    site.add_vips()
    kept = site.connect(a) + site.connect(a, port=FORWARDED_PORT)
    b.vipctl("drain", "a")
    site.wait_until_kept(a, 4)
    exchange(kept)

    b.vipctl("settings", "set", "drain-timeout=1s")
    done = b.vipctl_raw("drain", "a", "--wait")
    assert done.returncode == 0 and "reset 4 connections" in done.stderr, done.stderr
    expect_reset(kept)
    wait_until(lambda: has_logged(a, "keeping-ended", "drain-timeout"), "a logs the end")


@pytest.mark.release
def test_the_default_timeout_of_a_wait_allows_for_the_drain_timeout(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    b.vipctl("settings", "set", "drain-timeout=35s")
    done = b.vipctl_raw("drain", "a", "--wait")
    assert done.returncode == 0, done.stderr
    expect_reset(pairs)


@pytest.mark.release
def test_a_thousand_connections_outlive_several_moves_and_the_loss_of_a_holder(site):
    a, b, c = site.cluster
    site.add_vips()
    on_a = site.connect(a, count=500)
    site.move(b)
    on_b = site.connect(b, count=5)
    exchange(on_a)
    site.move(c)
    on_c = site.connect(c)
    exchange(on_a + on_b)
    site.move(a)
    exchange(on_a + on_b + on_c)
    site.wait_until_kept(a, 0)
    site.move(c)
    site.wait_until_kept(a, 1000)

    cut_power([c])
    site.cluster.wait_held(*VIPS, but=[c])
    exchange(on_a + on_b)
    expect_reset(on_c)
    exchange(on_a + on_b)


@pytest.mark.parametrize(("fault", "profile"), [
    pytest.param("pause", CALM, id="pause"),
    pytest.param("cut", BRISK, id="cut", marks=[pytest.mark.release, pytest.mark.short_lease]),
])
def test_new_connections_outlive_a_short_absence_of_the_owner(fault, profile):
    with open_site(profile) as site:
        a, _, c = site.cluster
        c.vipctl("leader", "transfer", "c", "--wait")  # An election would use up most of the grace.
        site.add_vips()
        pairs = site.connect(a, count=100)
        if fault == "pause":
            a.stop()
        else:
            site.cluster.isolate("a", everything=True)
        site.wait_until_taken_from(a)
        for client, _ in pairs:
            client.send(b"p")
        a.cont()
        site.cluster.heal()
        for _, server in pairs:
            assert server.recv(1) == b"p"
        exchange(pairs)


@pytest.mark.in_ci("announced")
@pytest.mark.parametrize("how", ["kill", "announced"])
def test_connections_outlive_restarts_of_both_daemons(site, how):
    a, b, _ = site.cluster
    site.forward_port(a)
    site.add_vips()
    pairs = site.connect(a, count=20) + site.connect(a, port=FORWARDED_PORT)
    site.move(b)
    site.wait_until_kept(a, len(pairs))
    lengthen_leases(site.cluster)
    for node in (a, b):
        exchange(pairs)
        node.signal(signal.SIGKILL if how == "kill" else signal.SIGUSR2)
        node.process.wait(PATIENCE_S)
        node.start()
        keep_exchanging(pairs, until=lambda node=node: (control.ask(node.control, "daemon") or {}).get("caught_up"))
        keep_exchanging(pairs, until=after(BEYOND_GRACE_S))
    site.wait_until_kept(a, len(pairs))


def test_a_clean_stop_waits_for_a_download_that_the_server_has_closed(site):
    a = site.cluster["a"]
    site.add_vips()
    ((client, server),) = site.connect(a, [VIP6])
    server.setblocking(False)
    size = server.send(bytes(1 << 24))
    server.close()
    a.signal(signal.SIGTERM)
    wait_until(lambda: has_logged(a, "connections-kept", "connections=1"), "a keeps the download")

    with client, client.makefile("rb") as download:
        assert a.running and len(download.read()) == size
    assert a.process.wait(PATIENCE_S) == 0
    assert not has_local_route(a)


@pytest.mark.release
def test_a_maintenance_waits_for_the_connections(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    with run_in_background(b, "maintenance", "run", "--nodes", "a", "--yes", "--", "true") as maintenance:
        read_until(maintenance, "waiting for 2 open connections")
        exchange(pairs)
        assert b.vipctl("maintenance", "status")["step"] == "draining"
        close(pairs)
        assert maintenance.wait(PATIENCE_S) == 0


@pytest.mark.release
def test_a_maintenance_reports_the_connections_that_it_has_reset(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    with run_in_background(b, "maintenance", "run", "--nodes", "a,b", "--yes", "--", "true") as maintenance:
        read_until(maintenance, "waiting for 2 open connections")
        b.vipctl("settings", "set", "drain-timeout=1s")
        output = maintenance.stdout.read()
        assert maintenance.wait(PATIENCE_S) == 0, output
    assert re.findall(r"\w+: reset \d+ connections", output) == ["a: reset 2 connections"]
    expect_reset(pairs)


@pytest.mark.in_ci("power", "del")
@pytest.mark.parametrize("end", ["disable", "del", "exclusive", "check", "uplink", "power"])
def test_kept_connections_are_reset(site, end):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    site.move(b)
    site.wait_until_taken_from(a)  # The next exchange then shows that b knows the connections.
    exchange(pairs)

    if end == "exclusive":
        site.set_vips("--stateless", "no")
    elif end == "check":
        listeners = site.require_check()
        exchange(pairs)
        listeners[a].close()
    elif end == "uplink":
        add_uplinks(site.cluster)
        site.set_vips("--track", UPLINK, "--force", "--wait")
        exchange(pairs)
        set_uplink_carrier(a, False)
    elif end == "power":
        cut_power([a])
    else:
        b.vipctl("vip", end, *VIPS)
    expect_reset(pairs)
    if end != "power":
        wait_until(lambda: not has_local_route(a), "a has removed its routes")


@pytest.mark.release
def test_after_a_failed_check_the_first_request_to_the_new_owner_is_reset(site):
    """The former owner's own resets are lost. The new owner's kernel replies at once, so the client need not repeat its request."""
    a = site.cluster["a"]
    ip_batch([f"route add {vip} dev eth0 rto_min 2s" for vip in VIPS], site.cluster.client)
    site.add_vips()
    listeners = site.require_check()
    pairs = site.connect(a)
    a.exec("nft", "-f", "-", input=DROP_RESETS)
    listeners[a].close()
    site.wait_until_taken_from(a)

    for client, _ in pairs:
        n_before = count_retransmissions(client)
        with pytest.raises(ConnectionResetError):
            client.send(b"q")
            client.recv(1)
        assert count_retransmissions(client) == n_before


@pytest.mark.release
def test_without_a_drain_timeout_a_move_resets_the_connections(site):
    a, b, _ = site.cluster
    b.vipctl("settings", "set", "drain-timeout=0s")
    site.add_vips()
    pairs = site.connect(a)
    site.move(b)
    expect_reset(pairs)


@pytest.mark.release
def test_kept_connections_follow_a_new_mac_address_of_their_node(site):
    """A bond changes its address like this when it fails over to another port."""
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    site.move(b)
    site.wait_until_taken_from(a)
    exchange(pairs)
    ip("-n", a.netns, "link", "set", "eth0", "address", "02:77:00:00:00:0a")
    exchange(pairs)


@pytest.mark.release
def test_a_new_connection_may_have_the_ports_of_a_kept_one(site):
    a, b, _ = site.cluster
    site.add_vips()
    source = ("", 20000)
    pairs = site.connect(a, [VIP4], source=source)
    site.move(b)
    exchange(pairs)
    client = pairs[0][0]
    client.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)  # The socket is then closed silently.
    client.close()
    exchange(site.connect(b, [VIP4], source=source))


@pytest.mark.release
def test_connections_to_a_virtual_mac_address_are_kept(site):
    a, b, _ = site.cluster
    site.add_vips("--vmac", "true")
    pairs = site.connect(a)
    site.move(b)
    exchange(pairs + site.connect(b))


@pytest.mark.release
def test_a_holder_without_the_ebpf_fence_resets_and_doctor_says_so():
    with open_site(b={"fence": "nftables"}) as site:
        a, b, _ = site.cluster
        site.add_vips()
        pairs = site.connect(a)
        site.move(b)
        expect_reset(pairs)
        assert "keeping-unsupported" in b.vipctl_raw("doctor", "-o", "json").stdout
        on_b = site.connect(b)
        site.move(a)
        expect_reset(on_b)


@pytest.mark.release
@pytest.mark.parametrize("how", ["pause", "kill"])
def test_an_owner_that_returns_after_the_grace_keeps_nothing(site, how):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    wait_until(lambda: read_metric(b, "vipd_connections_learned_total") >= 2, "b knows the connections", every=0.1)
    a.signal(signal.SIGSTOP if how == "pause" else signal.SIGKILL)
    expect_reset(pairs)

    if how == "pause":
        a.cont()
    else:
        a.process.wait(PATIENCE_S)
        a.start()
    for _, server in pairs:
        with pytest.raises(ConnectionAbortedError):
            server.recv(1)


def test_a_keeper_accepts_no_new_connection_and_nothing_without_a_lease(site):
    a, b, _ = site.cluster
    site.forward_port(a)
    site.add_vips()
    ((client, server),) = site.connect(a, [VIP4], port=FORWARDED_PORT)
    site.move(b)
    site.wait_until_kept(a, 1)
    ip("-n", site.cluster.client, "neigh", "replace", VIP4, "lladdr", a.mac(), "dev", "eth0", "nud", "permanent")
    exchange([(client, server)])
    for port in (PORT, FORWARDED_PORT):
        with pytest.raises(TimeoutError):
            kernel.inside(site.cluster.client, lambda port=port: socket.create_connection((VIP4, port), 1))

    a.kill()
    site.cluster.wait_fenced(a, b)
    wait_until(lambda: has_logged(site.cluster.leader(b), "clear", "node=a"), "the lease of a has expired")
    assert has_local_route(a)
    client.send(b"q")
    assert select.select([server], [], [], 1)[0] == []


@pytest.mark.release
def test_a_killed_keeper_accepts_nothing_for_the_vip_on_its_other_interfaces(site):
    a, b, c = site.cluster
    site.add_vips()
    site.connect(a, [VIP4])
    site.move(b)
    site.wait_until_kept(a, 1)
    a.kill()
    wait_until(lambda: has_logged(site.cluster.leader(b), "clear", "node=a"), "the lease of a has expired")

    server, client = (site.open_udp_socket(node) for node in (a, c))
    server.bind(("", PORT))
    ip("-n", c.netns, "route", "add", VIP4, "via", a.cluster_ip4)
    for address in (VIP4, a.cluster_ip4):
        client.sendto(address.encode(), (address, PORT))
    assert server.recv(100).decode() == a.cluster_ip4


@pytest.mark.release
def test_a_keeper_does_not_answer_for_a_vip_that_is_on_its_way_back(site):
    """The VIP's holder is paused, so its kernel answers until its lease ends."""
    a, b, c = site.cluster
    c.vipctl("leader", "transfer", "c", "--wait")
    site.add_vips()
    pairs = site.connect(a, [VIP4])
    site.move(b)
    site.wait_until_kept(a, 1)
    with site.cluster.witness(VIP4, period_ms=20) as witness:
        site.cluster.wait_served(witness, VIP4)
        b.stop()
        c.vipctl("vip", "move", VIP4, "--to", "a", "--wait")
        exchange(pairs)
        witness.assert_single()


def test_icmp_errors_and_fragments_reach_the_keeper(site):
    a, b, _ = site.cluster
    router, far = site.cluster.client, site.cluster.watcher
    kernel.sysctl(router, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1)
    ip_batch([f"link add far type veth peer name far netns {far}", "link set far up"], router)
    ip_batch(["link set far up", "addr add 10.99.0.2/24 dev far", "addr add fd99::2/64 dev far nodad"], far)
    ip_batch([f"route add {VIP4} via 10.99.0.1", f"route add {VIP6} via fd99::1 src fd99::2"], far)
    ip_batch(["addr add 10.99.0.1/24 dev far", "addr add fd99::1/64 dev far nodad"], router)
    for node in site.cluster:
        ip_batch(["route add 10.99.0.0/24 via 10.77.0.250", "route add fd99::/64 via fd77::c"], node.netns)
    site.add_vips()
    pairs = site.connect(a, netns=far)
    site.move(b)

    narrow = [("10.99.0.2", "far"), ("fd99::2", "far"), (VIP4, "eth0")]
    ip_batch([f"route add {to} dev {dev} mtu lock 1280" for to, dev in narrow], router)
    data = bytes(1400)  # It fits into one segment, so the router cannot split it as it would a large one.
    for client, server in pairs:
        server.sendall(data)
        assert client.makefile("rb").read(len(data)) == data
    client, server = pairs[0]
    client.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DONT)
    client.sendall(data)
    assert server.makefile("rb").read(len(data)) == data
    assert re.search(r"IpReasmOKs +[1-9]", a.exec("nstat", "-asz", "IpReasmOKs").stdout)


def read_memory_kib(node, field):
    return int(re.search(rf"{field}:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())[1])


def serve_share(pipe, cluster, port, count):
    """Opens connections to node a. For each request on the pipe, it reports how many have not been reset, and uses those."""
    server = kernel.inside(cluster["a"].netns, lambda: socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True))
    pairs = kernel.inside(
        cluster.client, lambda: [(socket.create_connection((VIPS[i % 2], port), PATIENCE_S), server.accept()[0]) for i in range(count)]
    )
    poll = select.poll()
    for client, _ in pairs:
        poll.register(client, select.POLLIN)
    while True:
        uses_them = pipe.recv()
        ended = {fd for fd, _ in poll.poll(0)}
        alive = [pair for pair in pairs if pair[0].fileno() not in ended]
        if uses_them:
            exchange(alive)
        pipe.send(len(alive))


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("count", [50000, 70000])
def test_connections_are_kept_up_to_the_limit(site, count, say):
    a, b, _ = site.cluster
    site.add_vips()
    pipes = []
    for port in range(8000, 8000 + count // SHARE):  # One process may not have so many sockets.
        pipe, other_end = multiprocessing.Pipe()
        process = multiprocessing.get_context("fork").Process(target=serve_share, args=(other_end, site.cluster, port, SHARE))
        process.start()
        other_end.close()
        site.sockets.callback(process.join)
        site.sockets.callback(process.kill)
        pipes.append(pipe)

    def count_alive(uses_them=False):
        for pipe in pipes:
            pipe.send(uses_them)
        assert all(pipe.poll(PATIENCE_S) for pipe in pipes)
        return sum(pipe.recv() for pipe in pipes)

    assert count_alive() == count
    for node in (a, b):
        data_bytes = read_memory_kib(node, "VmData") * 1024 + EXTRA_MEMORY_MAX_BYTES
        resource.prlimit(node.pid, resource.RLIMIT_DATA, (data_bytes, data_bytes))
    b.vipctl("drain", "a")

    n_kept = min(count, CONNECTIONS_MAX)
    site.wait_until_kept(a, n_kept)
    wait_until(lambda: count_alive() == n_kept, "the rest are reset", every=0.5)
    assert count_alive(uses_them=True) == n_kept
    wait_until(lambda: has_logged(a, "keeping-failed") == (count > n_kept), "the log says whether some were reset")
    say(", ".join(f"{node.name} has used {read_memory_kib(node, 'VmHWM') // 1024} MiB" for node in (a, b)))
