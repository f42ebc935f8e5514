"""Tests that a former owner keeps only the connections that can work there, and nothing else (docs/design/kept-connections.md).

test_drawn_moves.py combines such setups at random."""

import contextlib
import errno
import ftplib
import shutil
import signal
import socket
import time
import types

import pytest

import control
import kernel
from bounds import timed_in_release
from cluster import PATIENCE_S, VIPD, Cluster, ip_batch, run, wait_for_ipv6_addresses, wait_until
from releases import LAST_RELEASE, build_vipd, upgrade_node
from reported import has_logged, list_findings
from service_probes import read_metric
from speakers import announce, answer_arp
from test_kept_connections import (
    FORWARDED_PORT,
    HEALTH_PORT,
    PORT,
    VIP4,
    VIP6,
    VIPS,
    Site,
    close,
    exchange,
    expect_reset,
    has_local_route,
    open_site,
)
from twin_traffic import RESET_AT_CLOSE
from waits import after, stays, wait_listening
from witness import spawn

ROUTER4, ROUTER6 = "10.77.0.250", "fd77::c"
FAR4, FAR6 = "10.99.0.0/24", "fd99::/64"
LAN_HOST4, LAN_GATEWAY4 = "10.77.0.199", "10.77.1.254"
RESET_BOUND_S = 5
IP_TRANSPARENT = 19
VSFTPD_CONFIG = "listen=YES\nrun_as_launching_user=YES\nseccomp_sandbox=NO\nanonymous_enable=YES\nanon_root=/\n"


@pytest.fixture
def site():
    with open_site() as opened:
        opened.cluster.any().vipctl("settings", "set", "drain-timeout=1h")
        yield opened


def add_host(cluster, name):
    netns = f"{cluster.prefix}-{name}"
    cluster.netns.append(netns)
    ip_batch([f"netns add {netns}"])
    kernel.sysctl(netns, ipv6__conf__default__accept_dad=0)
    return netns


def add_host_behind(cluster, router, name, number):
    """Adds a host in the networks 10.NUMBER.0.0/24 and fdNUMBER::/64, whose gateway is the namespace `router`."""
    netns = add_host(cluster, name)
    kernel.sysctl(router, ipv4__ip_forward=1, ipv6__conf__all__forwarding=1, ipv6__conf__default__accept_dad=0)
    ip_batch([f"link add {name} type veth peer name {name} netns {netns}"], router)
    for host, inside in ((1, router), (2, netns)):
        lines = [f"link set {name} up", f"addr add 10.{number}.0.{host}/24 dev {name}", f"addr add fd{number}::{host}/64 dev {name} nodad"]
        ip_batch(lines, inside)
    ip_batch([f"route add default via 10.{number}.0.1", f"route add default via fd{number}::1"], netns)
    return netns


def add_far_client(cluster):
    return add_host_behind(cluster, cluster.client, "far", 99)


def add_container(node, name="pod"):
    netns = add_host_behind(node.cluster, node.netns, name, 17)
    load_rules(node, "postrouting", f"iifname {name} masquerade")
    return netns


def load_rules(node, hook, *rules):
    kind = {"prerouting": "nat hook prerouting priority -100", "postrouting": "nat hook postrouting priority 100"}
    chain = f"type {kind.get(hook, f'filter hook {hook} priority 0')}; {'; '.join(rules)};"
    node.exec("nft", "-f", "-", input=f"table inet site {{\nchain {hook} {{ {chain} }}\n}}\n")


def listen(site, netns, port=PORT):
    """Starts a server on a host that is no node. site.connect() then takes the namespace in place of a node."""
    server = site.sockets.enter_context(kernel.inside(netns, lambda: socket.create_server(("", port))))
    server.settimeout(PATIENCE_S)
    site.servers[netns] = server


def list_rules(node):
    return [node.exec("ip", family, "rule").stdout for family in ("-4", "-6")]


# -- Weighted checks --


@pytest.mark.in_ci("after the move")
@pytest.mark.parametrize("when", ["before the move", "after the move"])
def test_a_node_that_fails_a_weighted_check_keeps_no_connection(site, when):
    a, b, _ = site.cluster
    listeners = {node: site._listen(node, HEALTH_PORT) for node in site.cluster}
    b.vipctl("check", "add", "wanted", "--tcp", f"127.0.0.1:{HEALTH_PORT}", "--every", "1s", "--weight", "60")
    site.add_vips("--require", "wanted", "--failback", "auto")
    wait_until(lambda: set(b.vipctl("check", "show", "wanted")["nodes"].values()) == {"passes"}, "all nodes pass the check")
    site.set_vips("--unpin")
    pairs = site.connect(a)
    if when == "after the move":
        site.move(b)
    exchange(pairs)

    listeners[a].close()
    assert site.cluster.wait_held(*VIPS, but=["a"]) == [b, b]
    expect_reset(pairs)


# -- Port forwards --


@pytest.mark.parametrize("move", [pytest.param("vip move", marks=pytest.mark.release), "drain"])
def test_connections_that_a_router_forwards_follow_the_vip(site, move):
    a, b, _ = site.cluster
    client, server = add_far_client(site.cluster), site.cluster.watcher
    ip_batch([f"route add {FAR4} via {LAN_GATEWAY4}"], server)
    listen(site, server)
    for node in (a, b):
        kernel.sysctl(node.netns, ipv4__ip_forward=1, ipv4__conf__all__send_redirects=0, ipv4__conf__eth0__send_redirects=0)
        ip_batch([f"route add {FAR4} via {ROUTER4}"], node.netns)
        load_rules(node, "prerouting", f"ip daddr {VIP4} tcp dport {FORWARDED_PORT} dnat ip to {LAN_HOST4}:{PORT}")
    for vip in (VIP4, LAN_GATEWAY4):
        site.cluster.add_vip(f"{vip}/16", "--stateless", "yes", "--group", "router", "--nodes", "a,b")
    site.cluster.move(VIP4, a)
    site.cluster.wait_held(VIP4, LAN_GATEWAY4)
    pairs = site.connect(server, [VIP4], count=5, port=FORWARDED_PORT, netns=client)
    exchange(pairs)

    if move == "drain":
        b.vipctl("drain", "a", "--wait", "--timeout", f"{PATIENCE_S}s")
    else:
        site.cluster.move(VIP4, b)
    assert site.cluster.wait_held(VIP4, LAN_GATEWAY4) == [b, b]
    exchange(pairs)
    site.wait_until_kept(a, 0)
    # conntrackd would copy a deletion to the new owner.
    assert a.exec("conntrack", "-L", "-d", VIP4, "-p", "tcp").stdout.count("ESTABLISHED") == len(pairs)


def publish_container(site, node):
    """Starts a server in a container of the node, behind FORWARDED_PORT of VIP4. Returns the container's namespace."""
    container = add_container(node)
    listen(site, container)
    load_rules(node, "prerouting", f"ip daddr {VIP4} tcp dport {FORWARDED_PORT} dnat ip to 10.17.0.2:{PORT}")
    return container


def drop_unknown_segments(node):
    for hook in ("input", "forward"):
        load_rules(node, hook, "ct state invalid drop", "ct state new tcp flags != syn drop")


@pytest.mark.parametrize("limit", ["route", pytest.param("drain-timeout", marks=pytest.mark.release)])
def test_the_clients_of_a_container_are_reset_if_the_vip_keeps_nothing(site, limit):
    a, b, _ = site.cluster
    container = publish_container(site, a)
    drop_unknown_segments(b)
    if limit == "drain-timeout":
        a.vipctl("settings", "set", "drain-timeout=0s")
    site.add_vips()
    if limit == "route":
        add_routes_to_vips(site)
    pairs = site.connect(container, [VIP4], count=3, port=FORWARDED_PORT)
    exchange(pairs)
    site.move(b)
    expect_reset(pairs)


@pytest.mark.release
@pytest.mark.parametrize("limit", ["route", pytest.param("drain-timeout", marks=pytest.mark.release)])
def test_a_clean_stop_resets_all_clients_if_the_vip_keeps_nothing(site, limit):
    a = site.cluster["a"]
    container = publish_container(site, a)
    if limit == "drain-timeout":
        a.vipctl("settings", "set", "drain-timeout=0s")
    site.add_vips()
    if limit == "route":
        add_routes_to_vips(site)
    pairs = site.connect(a) + site.connect(container, [VIP4], count=3, port=FORWARDED_PORT)
    exchange(pairs)
    a.signal(signal.SIGTERM)
    assert a.process.wait(PATIENCE_S) == 0
    expect_reset(pairs)


@pytest.mark.release
@pytest.mark.parametrize("target", ["container", "host"])
def test_port_forwards_that_an_earlier_move_has_reset_are_not_kept(site, target):
    """The probes end ten seconds after the move, so this test depends on the machine's speed."""
    a, b, _ = site.cluster
    server = a
    if target == "container":
        server = add_container(a)
        site.servers[server] = site._listen(types.SimpleNamespace(netns=server), PORT)
        rules = [f"ip daddr {VIP4} tcp dport {FORWARDED_PORT} dnat ip to 10.17.0.2:{PORT}"]
        load_rules(a, "prerouting", *rules, f"ip6 daddr {VIP6} tcp dport {FORWARDED_PORT} dnat ip6 to [fd17::2]:{PORT}")
    else:
        site.forward_port(a)
    drop_unknown_segments(a)
    a.vipctl("settings", "set", "drain-timeout=0s")
    site.add_vips()
    dead = site.connect(server, count=150, port=FORWARDED_PORT)
    exchange(dead)
    site.move(b)
    expect_reset(dead)

    site.move(a)
    a.vipctl("settings", "set", "drain-timeout=1h")
    living = site.connect(server, count=5, port=FORWARDED_PORT)
    exchange(living)
    site.move(b)
    site.wait_until_kept(a, len(living))
    expect_reset([pair[::-1] for pair in dead])
    stays(lambda: site.count_kept(a), len(living), until=after(11), every=0.5)
    transfer(living)


@pytest.mark.release
@pytest.mark.parametrize("has_firewall", [pytest.param(False, marks=pytest.mark.release), True])
def test_a_client_on_the_new_owner_is_reset_if_its_server_is_a_container(site, has_firewall):
    a, b, _ = site.cluster
    server, client = publish_container(site, a), add_container(b, "job")
    if has_firewall:
        drop_unknown_segments(b)
    site.add_vips()
    kept = site.connect(server, [VIP4], port=FORWARDED_PORT)
    pairs = [pair for netns in (b.netns, client) for pair in site.connect(server, [VIP4], count=10, port=FORWARDED_PORT, netns=netns)]
    exchange(pairs)
    site.move(b)
    expect_reset(pairs)
    exchange(kept)


# -- Routes and rules --


def add_routes_to_vips(site):
    for vip, router in zip(VIPS, (ROUTER4, ROUTER6)):
        site.cluster.any().vipctl("vip", "set", vip, "--route", f"default via {router}", "--wait")


def add_rules_to_vips(site):
    for vip, router in zip(VIPS, (ROUTER4, ROUTER6)):
        site.cluster.any().vipctl("vip", "set", vip, "--rule", f"from {vip} table 10", "--wait")
        for node in site.cluster:
            ip_batch([f"route add default via {router} table 10"], node.netns)


@pytest.mark.release
@pytest.mark.parametrize("configure", [add_routes_to_vips, pytest.param(add_rules_to_vips, marks=pytest.mark.release)])
def test_a_vip_that_takes_its_routes_along_keeps_nothing_and_says_so(site, configure):
    a, b, _ = site.cluster
    far = add_far_client(site.cluster)
    site.add_vips()
    assert a.vipctl("vip", "show", VIP4)["keeps_connections"]
    configure(site)
    pairs = site.connect(a, netns=far)

    shown = a.vipctl("vip", "show", VIP4)
    assert not shown["keeps_connections"] and "routes or rules" in shown["keeps_connections_why"]
    assert shown["keeps_connections_why"] in a.vipctl_raw("vip", "show", VIP4).stdout
    notes = list_findings(a, "keeping-unsupported", "doctor")
    assert notes and all(shown["name"] in str(note) and shown["keeps_connections_why"] in str(note) for note in notes)

    site.move(b)
    expect_reset(pairs)


def add_gateway(site):
    site.cluster.add_vip(f"{LAN_GATEWAY4}/16", "--route", f"{FAR4} via {ROUTER4}")
    site.cluster.move(LAN_GATEWAY4, site.cluster["a"])


def lose_routes(site):
    """The gateway moves twice, so only the history says that it has been on a."""
    add_gateway(site)
    for name in "bc":
        site.cluster.move(LAN_GATEWAY4, site.cluster[name])


def fail_check_everywhere(site):
    a, b, c = site.cluster
    listeners = site.require_check()
    for node in (c, b, a):
        listeners[node].close()
        wait_until(lambda node=node: a.vipctl("check", "show", "server")["nodes"][node.name] == "fails", f"{node.name} fails the check")


@pytest.mark.release
@pytest.mark.parametrize(("prepare", "reason"), [(lose_routes, "with another VIP"), (fail_check_everywhere, "a check fails")])
def test_a_temporary_reason_to_keep_nothing_is_shown_before_the_move(site, prepare, reason):
    a = site.cluster["a"]
    site.add_vips()
    prepare(site)
    for node in site.cluster:
        shown = node.vipctl("vip", "show", VIP4)
        assert shown["owner"] == "a" and not shown["keeps_connections"] and reason in shown["keeps_connections_why"]
    assert reason in str(list_findings(a, "keeping-unsupported", "doctor"))
    assert "outlive a move" not in a.vipctl_raw("doctor").stdout


@pytest.mark.release
@pytest.mark.parametrize("prepare", [lose_routes, fail_check_everywhere])
def test_a_move_that_keeps_nothing_for_a_temporary_reason_has_no_grace(site, prepare):
    a, b, _ = site.cluster
    container = publish_container(site, a)
    site.add_vips()
    prepare(site)
    pairs = site.connect(container, [VIP4], port=FORWARDED_PORT)
    exchange(pairs)
    a.vipctl("drain", "a", "--force")
    a.vipctl("vip", "move", VIP4, "--to", "b", "--force")
    wait_until(lambda: b.mac() in run("ip", "-n", site.cluster.client, "neigh", "show", VIP4).stdout, "the client sends to b")
    began_at = time.monotonic()
    client, _ = pairs[0]
    with pytest.raises(ConnectionError):
        client.send(b"q")
        client.recv(1)
    assert time.monotonic() - began_at < 1


@pytest.mark.release
def test_a_client_whose_reset_had_no_route_is_reset_when_the_vip_follows_the_gateway(site):
    a, b, _ = site.cluster
    far = add_far_client(site.cluster)
    site.add_vips()
    add_gateway(site)

    def connect_and_wait_for_scan(netns):
        n_learned = read_metric(b, "vipd_connections_learned_total")
        pairs = site.connect(a, [VIP4], netns=netns)
        wait_until(lambda: read_metric(b, "vipd_connections_learned_total") > n_learned, "b knows the connection", every=0.1)
        return pairs

    pairs = connect_and_wait_for_scan(far)
    site.cluster.move(LAN_GATEWAY4, b)
    wait_until(lambda: not a.exec("ip", "route", "show", FAR4).stdout, "a has lost the route")
    pairs[0][1].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_AT_CLOSE)
    pairs[0][1].close()
    for _ in range(2):  # The first update may be that of the closed connection.
        connect_and_wait_for_scan(site.cluster.client)
    site.move(b)
    expect_reset(pairs)


@pytest.mark.release
def test_the_log_says_that_another_vip_has_taken_routes_away(site):
    a, b, _ = site.cluster
    site.add_vips()
    lose_routes(site)
    pairs = site.connect(a)
    site.move(b)
    expect_reset(pairs)
    wait_until(lambda: has_logged(a, "connections-not-kept", "with another VIP"), "a logs the reason")


@pytest.mark.parametrize("is_timed", [False, pytest.param(True, marks=pytest.mark.release)])
def test_only_the_clients_that_the_former_owner_cannot_reach_are_reset(site, is_timed):
    a, b, _ = site.cluster
    far = add_far_client(site.cluster)
    routes = [f"{FAR4} via {ROUTER4}", f"{FAR6} via {ROUTER6}"]
    for node in site.cluster:
        ip_batch([f"route add {route}" for route in routes], node.netns)
    site.add_vips()
    near_pairs, far_pairs = site.connect(a), site.connect(a, netns=far)
    ip_batch([f"route del {route}" for route in routes], a.netns)

    site.move(b)
    moved_at = time.monotonic()
    expect_reset(far_pairs)
    assert not is_timed or time.monotonic() - moved_at < RESET_BOUND_S
    wait_until(lambda: has_logged(a, "connections-not-kept", "no route"), "a logs the reason")
    exchange(near_pairs)
    site.wait_until_kept(a, len(near_pairs))


@pytest.mark.release
def test_clients_in_a_subnet_that_only_the_vip_has_are_reset(site):
    a, b, _ = site.cluster
    vip = "203.0.113.10"
    ip_batch(["addr add 203.0.113.1/24 dev eth0"], site.cluster.client)
    site.cluster.add_vip(f"{vip}/24", "--stateless", "yes", "--dev", "eth0")
    site.cluster.move(vip, a)
    pairs = site.connect(a, [vip])
    site.cluster.move(vip, b)
    expect_reset(pairs)


@pytest.mark.release
def test_a_drain_does_not_wait_for_a_handshake_that_never_ends(site):
    a, b, _ = site.cluster
    site.add_vips()
    client = site.cluster.client
    rules = f"table inet deaf {{\nchain input {{ type filter hook input priority 0; tcp sport {PORT} drop; }}\n}}\n"
    kernel.inside(client, lambda: run("nft", "-f", "-", input=rules))
    kernel.sysctl(a.netns, ipv4__tcp_synack_retries=20)
    scanner = site.sockets.enter_context(kernel.inside(client, socket.socket))
    scanner.setblocking(False)
    scanner.connect_ex((VIP4, PORT))
    wait_until(lambda: VIP4 in a.exec("ss", "-tn", "state", "syn-recv").stdout, "a has answered the SYN")
    scanner.close()
    b.vipctl("drain", "a", "--wait", "--timeout", f"{PATIENCE_S}s")


# -- Port filters --


def filter_sources(cluster, node):
    """The node's port on the switch then passes only packets from the node's own addresses and the VIPs."""
    port = f"iifname p-{node.name}"
    drops = f"{port} ip saddr != {{ {node.ip4}, {VIP4} }} drop; {port} ip6 saddr != {{ {node.ip6}, {VIP6}, fe80::/10, :: }} drop;"
    table = f"table bridge ports {{ chain forward {{ type filter hook forward priority 0; {drops} }}; }}"
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=table))


@pytest.mark.release
@timed_in_release
def test_connections_are_kept_only_while_the_switch_passes_what_the_holder_forwards(site, is_timed):
    """The clients are idle, and behind a firewall. Only a port forward can show that the forwarding works for VIP4."""
    a, b, c = site.cluster
    far = add_far_client(site.cluster)
    for node in site.cluster:
        ip_batch([f"route add {FAR4} via {ROUTER4}", f"route add {FAR6} via {ROUTER6}"], node.netns)
    rules = "table inet site { chain forward { type filter hook forward priority 0; ct state invalid drop; }; }"
    kernel.inside(site.cluster.client, lambda: run("nft", "-f", "-", input=rules))
    container = publish_container(site, a)
    filter_sources(site.cluster, c)
    site.add_vips()
    pairs = site.connect(container, [VIP4], port=FORWARDED_PORT, netns=far) + site.connect(a, [VIP6], netns=far)
    site.move(b)
    site.wait_until_kept(a, len(pairs))
    stays(lambda: site.count_kept(a), len(pairs), until=after(RESET_BOUND_S), every=0.5)
    exchange(pairs)

    site.move(c)
    moved_at = time.monotonic()
    expect_reset(pairs)
    assert not is_timed or time.monotonic() - moved_at < RESET_BOUND_S
    wait_until(lambda: has_logged(a, "keeping-ended", "replied to probes"), "a logs the reason")


# -- Proxies --


def connect_to_backend(site, node, source, is_transparent=False):
    """Begins a connection from the node to a backend, as a proxy does."""

    def begin():
        backend = site.sockets.enter_context(socket.socket())
        backend.setsockopt(socket.SOL_IP, IP_TRANSPARENT, is_transparent)
        backend.bind((source, 0))
        backend.setblocking(False)
        assert backend.connect_ex((LAN_HOST4, PORT)) in (0, errno.EINPROGRESS)

    kernel.inside(node.netns, begin)


@pytest.mark.parametrize("when", [pytest.param("before", marks=pytest.mark.release), "after"])
def test_the_clients_of_a_proxy_that_connects_from_the_vip_are_reset(site, when):
    a, b, _ = site.cluster
    listen(site, site.cluster.watcher)
    site.add_vips()
    pairs, others = site.connect(a, [VIP4]), site.connect(a, [VIP6])
    if when == "before":
        connect_to_backend(site, a, VIP4)
    for command in (["vip", "show", VIP4], ["doctor"]):
        assert "if they can work" in " ".join(a.vipctl_raw(*command).stdout.split())
    site.move(b)
    if when == "after":
        exchange(pairs)
        connect_to_backend(site, a, VIP4)
    expect_reset(pairs)
    exchange(others)


@pytest.mark.release
def test_a_probe_that_snat_gives_the_vip_as_its_source_does_not_end_the_keeping(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs, ending = site.connect(a, [VIP4]), site.connect(a, [VIP4])
    site.move(b)
    site.wait_until_kept(a, len(pairs + ending))
    # The probe uses TCP only if its ping gets no reply.
    load_rules(b, "input", f"ip daddr {VIP4} icmp type echo-request drop")
    load_rules(a, "postrouting", f"oifname eth0 ip daddr {VIP4} snat ip to {VIP4}")

    def has_translated_probe():
        return "SYN_SENT" in a.exec("conntrack", "-L", "-p", "tcp", "-s", a.ip4, "--reply-dst", VIP4).stdout

    wait_until(has_translated_probe, "a has probed the VIP", every=0.1)
    close(ending)
    site.wait_until_kept(a, len(pairs))  # A scan has seen the probe by now.
    exchange(pairs)


@pytest.mark.release
def test_snat_to_the_vip_ends_the_keeping_for_a_proxy_but_not_for_a_check(site):
    a, b, _ = site.cluster
    listen(site, site.cluster.watcher)
    site.add_vips()
    pairs, ending = site.connect(a, [VIP4]), site.connect(a, [VIP4])
    site.move(b)
    site.wait_until_kept(a, len(pairs + ending))
    load_rules(a, "postrouting", f"ip daddr {LAN_HOST4} snat ip to {VIP4}")
    b.vipctl("check", "add", "uplink", "--tcp", f"{LAN_HOST4}:{PORT}", "--every", "1s", "--weight", "1")
    site.set_vips("--require", "uplink")

    def count_translated_checks():
        return len(a.exec("conntrack", "-L", "-p", "tcp", "-d", LAN_HOST4, "--reply-dst", VIP4).stdout.splitlines())

    wait_until(lambda: count_translated_checks() >= 2, "one check has ended, and another has begun", every=0.1)
    close(ending)
    wait_until(lambda: site.count_kept(a) != len(pairs + ending), "a scan has seen the checks", every=0.1)
    exchange(pairs)

    connect_to_backend(site, a, a.ip4)
    expect_reset(pairs)


@pytest.mark.release
def test_a_client_whose_address_a_proxy_uses_is_reset(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs, others = site.connect(a, [VIP4]), site.connect(a, [VIP4], netns=site.cluster.watcher)
    connect_to_backend(site, a, ROUTER4, is_transparent=True)
    site.move(b)
    expect_reset(pairs)
    exchange(others)


# -- Servers that open a port for the client's next connection --


@pytest.mark.release
@pytest.mark.skipif(not shutil.which("vsftpd"), reason="packages are missing: tests/install all")
def test_a_session_of_passive_ftp_is_reset_when_it_needs_a_transfer(site):
    a, b, _ = site.cluster
    config = site.cluster.folder / "vsftpd.conf"
    config.write_text(VSFTPD_CONFIG)
    for node in (a, b):
        server = site.sockets.enter_context(spawn(["ip", "netns", "exec", node.netns, "vsftpd", config]))
        site.sockets.callback(server.kill)
        wait_listening(node.netns, ":21")

    def log_in():
        ftp = kernel.inside(site.cluster.client, lambda: ftplib.FTP(VIP4, "ftp", timeout=PATIENCE_S))
        return site.sockets.enter_context(contextlib.closing(ftp))

    site.add_vips()
    session = log_in()
    assert kernel.inside(site.cluster.client, session.nlst)
    site.move(b)
    site.wait_until_kept(a, 1)
    session.voidcmd("NOOP")

    session.makepasv()
    expect_reset([(session.sock, None)])
    assert kernel.inside(site.cluster.client, log_in().nlst)


@pytest.mark.release
def test_a_server_that_restarts_on_the_vip_does_not_end_the_keeping(site):
    a, b, _ = site.cluster

    def listen_on_vip(port):
        return site.sockets.enter_context(kernel.inside(a.netns, lambda: socket.create_server((VIP4, port))))

    site.add_vips()
    site.servers[a].close()
    site.servers[a] = listen_on_vip(PORT)
    listen_on_vip(HEALTH_PORT)
    pairs, ending = site.connect(a, [VIP4]), site.connect(a, [VIP4])
    site.servers[a].close()
    site.move(b)
    site.wait_until_kept(a, len(pairs + ending))
    for port in (PORT, 80):
        listen_on_vip(port)
    close(ending)
    wait_until(lambda: site.count_kept(a) != len(pairs + ending), "a scan has seen the listeners", every=0.1)
    exchange(pairs)


# -- Guests --


def put_on_filtered_bridge(node):
    """Makes eth0 a bridge, as on a hypervisor. Returns the namespace of a guest."""
    guest = add_host(node.cluster, "guest")
    kernel.sysctl(node.netns, ipv6__conf__default__accept_dad=0)
    kernel.sysctl(node.netns, **{f"bridge__bridge-nf-call-{what}": 1 for what in ("iptables", "ip6tables")})
    lines = ["link set eth0 down", "addr flush dev eth0", "link set eth0 name uplink", "link add eth0 up type bridge mcast_snooping 0"]
    lines += ["link set uplink up master eth0", f"link add tap0 up master eth0 type veth peer name eth0 netns {guest}"]
    ip_batch([*lines, f"addr add {node.ip4}/16 dev eth0", f"addr add {node.ip6}/64 dev eth0 nodad"], node.netns)
    ip_batch(["link set eth0 up", "addr add 10.77.0.160/16 dev eth0", "addr add fd77::160/64 dev eth0 nodad"], guest)
    load_rules(node, "forward", "ct state invalid drop")
    return guest


@pytest.mark.release
def test_a_guest_of_the_new_owner_keeps_its_connections_through_a_filtered_bridge():
    with Cluster(2, separate=True) as cluster, contextlib.ExitStack() as sockets:
        a, b = cluster
        guest = put_on_filtered_bridge(b)
        cluster.start().wait_formed()
        a.vipctl("settings", "set", "drain-timeout=1h")
        site = Site(cluster, sockets)
        site.add_vips()
        pairs = site.connect(a, netns=guest) + site.connect(a)
        site.move(b)
        site.wait_until_kept(a, len(pairs))
        for _ in range(3):
            exchange(pairs)
            transfer(pairs)


def transfer(pairs):
    """Sends more than a window each way, so that a firewall that misses one direction finds the other invalid."""
    data = bytes(8192)
    for pair in pairs:
        for sender, receiver in (pair, pair[::-1]):
            for _ in range(32):
                sender.sendall(data)
                with receiver.makefile("rb") as stream:
                    assert stream.read(len(data)) == data


# -- The former owner's own traffic --


@pytest.mark.parametrize("end", ["close", pytest.param("kill", marks=pytest.mark.release)])
def test_the_programs_and_containers_of_a_keeper_reach_the_new_holder(site, end):
    a, b, _ = site.cluster
    kernel.sysctl(a.netns, ipv4__conf__all__rp_filter=1)
    container = add_container(a)
    rules = list_rules(a)
    site.add_vips()
    kept = site.connect(a)
    own = site.connect(a, netns=a.netns) + site.connect(a, netns=container)
    site.move(b)
    site.wait_until_kept(a, len(kept))

    exchange(site.connect(b, netns=a.netns) + site.connect(b, netns=container) + kept)
    for client, _ in own:
        with pytest.raises(ConnectionError):
            client.recv(1)
    site.move(a)
    exchange(site.connect(a, netns=a.netns) + site.connect(a, netns=container) + kept)

    site.move(b)
    exchange(kept)
    if end == "kill":
        a.kill()
        close(kept)
        a.start()
    else:
        close(kept)
    if end == "kill":  # A starting daemon removes the routes, and adds them again for sockets that are still closing.
        wait_until(lambda: (control.ask(a.control, "daemon") or {}).get("caught_up"), "a has caught up")
        site.wait_until_kept(a, 0)

    def has_bypass():
        return any(a.exec("ip", family, "route", "show", "table", "all", "proto", "119").stdout for family in ("-4", "-6"))

    wait_until(lambda: list_rules(a) == rules and not has_local_route(a) and not has_bypass(), "a has its former rules and routes")


def publish_on_every_address(site, node):
    """Does what `docker run -p` does. Returns the namespace of the server's container."""
    container = add_container(node, f"pod-{node.name}")
    listen(site, container)
    for chain in ("PREROUTING", "OUTPUT"):
        rule = f"-m addrtype --dst-type LOCAL -p tcp --dport {FORWARDED_PORT} -j DNAT --to-destination 10.17.0.2:{PORT}"
        node.exec("iptables", "-t", "nat", "-A", chain, *rule.split())
    return container


@pytest.mark.release
def test_a_port_that_is_published_on_every_address_does_not_capture_the_keepers_programs(site):
    a, b, _ = site.cluster
    on_a, on_b = (publish_on_every_address(site, node) for node in (a, b))
    job = add_host_behind(site.cluster, a.netns, "job", 18)
    load_rules(a, "postrouting", "iifname job masquerade")
    site.add_vips()

    def connect_from_everywhere(server):
        clients = (site.cluster.client, a.netns, job)
        return [pair for netns in clients for pair in site.connect(server, [VIP4], port=FORWARDED_PORT, netns=netns)]

    kept = site.connect(on_a, [VIP4], port=FORWARDED_PORT) + site.connect(a, [VIP4])
    site.move(b)
    site.wait_until_kept(a, len(kept))
    exchange(connect_from_everywhere(on_b) + kept)
    exchange(site.connect(on_a, [a.ip4], port=FORWARDED_PORT, netns=job))

    site.move(a)
    wait_until(lambda: "vipd_kept" not in a.exec("nft", "list", "tables").stdout, "a has removed its table")
    wait_until(lambda: not a.exec("ip", "route", "show", "table", "all", "proto", "119").stdout, "a has removed its bypass")
    exchange(connect_from_everywhere(on_a) + kept)


@pytest.mark.release
@pytest.mark.parametrize("end", ["start", "clean"])
def test_the_programs_and_containers_of_a_killed_keeper_reach_the_holder(site, end):
    a, b, _ = site.cluster
    on_a, on_b = (publish_on_every_address(site, node) for node in (a, b))
    job = add_host_behind(site.cluster, a.netns, "job", 18)
    load_rules(a, "postrouting", "iifname job masquerade")
    site.add_vips()
    kept = site.connect(on_a, [VIP4], port=FORWARDED_PORT) + site.connect(a)
    site.move(b)
    site.wait_until_kept(a, len(kept))
    a.kill()
    wait_until(lambda: has_logged(site.cluster.leader(b), "clear", "node=a"), "the lease of a has expired")

    for netns in (job, a.netns):
        exchange(site.connect(b, netns=netns) + site.connect(on_b, [VIP4], port=FORWARDED_PORT, netns=netns))
    close(site.connect(on_a, [a.ip4], port=FORWARDED_PORT, netns=job))

    # Even without its bypass, the host serves the VIP to nobody.
    a.exec("ip", "route", "flush", "table", "all", "proto", "119")
    for port in (PORT, FORWARDED_PORT):
        with pytest.raises(TimeoutError):
            kernel.inside(job, lambda port=port: socket.create_connection((VIP4, port), 1))

    if end == "clean":
        a.exec(VIPD, "--clean")
    else:
        b.vipctl("vip", "del", *VIPS, "--force")
        a.start()
    wait_until(lambda: "vipd_kept" not in a.exec("nft", "list", "tables").stdout, "the spare table is gone")


@pytest.mark.release
def test_another_load_balancer_serves_a_managed_vip_from_its_killed_keeper(site):
    """The rules translate as kube-proxy does. The client reaches the IPv6 VIP by a route, for want of a speaker."""
    a, b, _ = site.cluster
    client, pod = site.cluster.client, add_container(a)
    site.servers[pod] = site._listen(types.SimpleNamespace(netns=pod), PORT)
    load_rules(a, "prerouting", f"ip daddr {VIP4} tcp dport {FORWARDED_PORT} dnat ip to 10.17.0.2:{PORT}",
               f"ip6 daddr {VIP6} tcp dport {FORWARDED_PORT} dnat ip6 to [fd17::2]:{PORT}")
    site.add_vips("--managed-by", "kubernetes")
    kept = site.connect(pod, port=FORWARDED_PORT)
    site.move(b)
    site.wait_until_kept(a, len(kept))
    for node in site.cluster:
        node.kill()
    wait_until(lambda: not b.has(VIP4), "the address has expired", every=0.1)
    assert has_local_route(a)

    def is_announced():
        return kernel.inside(client, lambda: run("arping", "-c", "1", "-w", "1", "-I", "eth0", VIP4, check=False)).returncode == 0

    with answer_arp(a.netns, VIP4):
        wait_until(is_announced, "the speaker's replies pass")
        ip_batch(["neighbour flush all", f"route add {VIP6} via {a.ip6}"], client)
        exchange(site.connect(pod, port=FORWARDED_PORT))
        for vip in VIPS:
            with pytest.raises(TimeoutError):
                kernel.inside(client, lambda vip=vip: socket.create_connection((vip, PORT), 1))
    assert not is_announced()


@pytest.mark.release
def test_kube_vip_serves_a_managed_vip_from_its_killed_keeper(site):
    """kube-vip adds the addresses, and leaves the replies to the kernel. The server is a pod in the host's network."""
    a, b, _ = site.cluster
    client = site.cluster.client
    site.forward_port(a)
    site.add_vips("--managed-by", "kubernetes")
    kept = site.connect(a, port=FORWARDED_PORT)
    site.move(b)
    site.wait_until_kept(a, len(kept))
    for node in site.cluster:
        node.kill()
    wait_until(lambda: not any(map(b.has, VIPS)), "the addresses have expired", every=0.1)
    assert has_local_route(a)

    def answers_arp():
        return kernel.inside(client, lambda: run("arping", "-c", "1", "-w", "1", "-I", "eth0", VIP4, check=False)).returncode == 0

    def answers_after_announcement():
        announce(a.netns, VIP4)
        return answers_arp()

    ip_batch([f"address add {VIP4} dev eth0", f"address add {VIP6} dev eth0 nodad"], a.netns)
    wait_until(answers_after_announcement, "the kernel's replies pass")
    for netns in (client, a.netns):
        ip_batch(["neighbour flush all"], netns)
    exchange(site.connect(a, port=FORWARDED_PORT))

    # The local route stays when kube-vip moves the address to another host, or gives it up.
    ip_batch([f"address del {VIP4}/32 dev eth0"], a.netns)
    assert answers_after_announcement()
    announce(site.cluster.watcher, VIP4)
    assert not answers_arp()
    assert answers_after_announcement()
    wait_until(lambda: not answers_arp(), "the announcement has expired", every=0.5)


@pytest.mark.release
def test_an_ipv6_vip_returns_to_its_keeper_at_once(site):
    """The daemon waits up to two seconds for the local route of a new IPv6 address, and the bypass hides that route."""
    a, b, _ = site.cluster
    site.add_vips()
    kept = site.connect(a, [VIP6])
    site.move(b)
    site.wait_until_kept(a, len(kept))
    began_at = time.monotonic()
    b.vipctl("vip", "move", VIP6, "--to", "a", "--wait")
    exchange(site.connect(a, [VIP6], netns=a.netns) + kept)
    assert time.monotonic() - began_at < 1.5


def test_keeping_does_not_switch_connection_tracking_on(site):
    a, b, _ = site.cluster
    site.add_vips()
    pairs = site.connect(a)
    site.move(b)
    site.wait_until_kept(a, len(pairs))
    exchange(pairs)
    assert "vipd_kept" not in a.exec("nft", "list", "tables").stdout


# -- The new owner's own traffic --


@pytest.mark.release
@pytest.mark.parametrize("stateless", ["yes", pytest.param("no", marks=pytest.mark.release)])
def test_an_ipv6_socket_on_the_new_owner_stops_sending_to_the_former_one(site, stateless):
    """The socket has cached its route. Only the new owner's kernel can reset it, because the former owner's segments are lost."""
    a, b, _ = site.cluster
    site.cluster.add_vip(f"{VIP6}/64", "--stateless", stateless)
    site.cluster.move(VIP6, a)
    wait_for_ipv6_addresses(b.netns)
    pairs = site.connect(a, [VIP6], netns=b.netns)
    exchange(pairs)
    load_rules(b, "input", f"iifname eth0 tcp sport {PORT} drop")
    load_rules(b, "output", f"oifname eth0 tcp dport {PORT} drop")
    site.cluster.move(VIP6, b)
    with pytest.raises(ConnectionResetError):
        pairs[0][0].send(b"q")
        pairs[0][0].recv(1)


# -- Rolling upgrades --


@pytest.mark.release
def test_connections_are_kept_in_both_directions_beside_the_last_release():
    older = build_vipd(LAST_RELEASE)
    with Cluster(2, separate=True) as cluster, contextlib.ExitStack() as sockets:
        a, b = cluster
        for node in cluster:
            node.start(vipd=older)
        cluster.wait_formed()
        upgrade_node(a)
        site = Site(cluster, sockets)
        site.forward_port(a)
        site.add_vips()
        on_a = site.connect(a, count=5) + site.connect(a, port=FORWARDED_PORT)
        site.move(b)
        on_b = site.connect(b, count=5)
        site.wait_until_kept(a, len(on_a))
        exchange(on_a + on_b + site.connect(b, netns=a.netns))
        site.move(a)
        exchange(on_a + on_b)
