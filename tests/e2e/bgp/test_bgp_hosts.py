"""Tests that routed VIPs do no harm to the host and its clients, are not given up for nothing, and are reported as they are."""

import contextlib
import os
import re
import subprocess
import sys
import time

import pytest
from bgp_fabric import AS, VIP, VIP6, run_vipctl_unwrapped
from bgp_routers import PLAIN_ROUTER, Network, list_announced
from cluster import CALM, USAGE, ip_batch, run, wait_until
from compacted import compact, wait_snapshot
from reported import list_findings, has_logged
from restarts import lengthen_leases, restart_daemon

HOST_BIRD = """
router id 10.77.0.1;
protocol device { }
protocol kernel { scan time 3600; ipv4 { import none; export all; }; }
protocol static { ipv4; route 192.168.77.0/24 via 10.77.0.2; }
protocol bgp mesh { local as 64512; neighbor 10.77.0.199 as 64513; passive on; ipv4 { import none; export none; }; }
"""


@pytest.fixture(scope="module", name="shared_network")
def make_shared_network():
    with Network(3, profile=CALM) as network:
        (network.folder / "extra.conf").touch()
        network["c"].extra["bgp"] = f"{{neighbors: [10.77.0.250, 'fd77::c'], include: {network.folder / 'extra.conf'}}}"
        yield network.start_with_bgp()


@pytest.fixture(name="network")
def use_shared_network(shared_network):
    """Yields the network with all nodes and sessions up, and without VIPs."""
    shared_network.start().wait_formed()
    shared_network.wait_sessions_up(6)
    yield shared_network
    shared_network.start().wait_formed()
    (shared_network.folder / "empty.yaml").write_text("vips: {}\nservices: {}\n")
    shared_network.any().vipctl("apply", "-f", shared_network.folder / "empty.yaml", "--prune", "--force", "--wait", timeout=120)


def add_vip_on(network, address, name, node, *options):
    network.any().vipctl("vip", "add", address, "--name", name, "--bgp", "--nodes", node, *options, "--wait")
    network.any().vipctl("vip", "set", name, "--nodes", "all")
    network.wait_answers(address)


def list_path_lengths(network, address):
    """Returns the lengths of the AS paths that the router has for the address, the best route's first."""
    return [len(path.split()) for path in re.findall(r"BGP.as_path: (.*)", network.ask_router("show", "route", "all", "for", address))]


def get_link_local_address(netns):
    return re.search(r"fe80::[0-9a-f:]+", run("ip", "-n", netns, "-6", "addr", "show", "dev", "eth0").stdout)[0]


def restart_within_lease(network, node):
    lengthen_leases(network)
    restart_daemon(node)
    network.wait_formed()


def test_start_removes_the_routes_that_a_crashed_daemon_left(network):
    add_vip_on(network, VIP, "web", "a")
    add_vip_on(network, VIP6, "six", "a")
    network["a"].kill()
    network.wait_held("web", "six", but=["a"])
    for address in (VIP, VIP6):
        wait_until(lambda asked=address: list_path_lengths(network, asked) == [6, 11], "the old route is there, and has lost")
    network.wait_answers(VIP, VIP6)
    network["a"].start()
    wait_until(lambda: not list_announced(network["a"]), "the routes are gone")
    for address in (VIP, VIP6):
        wait_until(lambda asked=address: list_path_lengths(network, asked) == [11], "the router has only the owner's route")


def test_routes_and_port_of_the_hosts_own_bird_are_left_alone(network):
    a = network["a"]
    host_bird = network.start_other_bird(a.netns, "host-bird", HOST_BIRD)
    try:
        wait_until(lambda: "proto bird" in a.exec("ip", "route").stdout, "the host's BIRD has installed its route")
        wait_until(lambda: f"pid={host_bird.pid}," in a.exec("ss", "-ltnp", "sport = :179").stdout, "the host's BIRD has port 179")

        # BIRD deletes routes in a scan of the kernel's table, and a new BIRD learns the VIP by such a scan.
        add_vip_on(network, VIP, "web", "a")
        network.any().vipctl("vip", "set", "web", "--nodes", "a")
        network.kill_bird(a.netns)
        wait_until(lambda: not list_path_lengths(network, VIP), "the route is withdrawn")
        network.start_birds()
        network.wait_answers(VIP)
        assert "192.168.77.0/24 via 10.77.0.2 dev eth0 proto bird" in a.exec("ip", "route").stdout
    finally:
        host_bird.terminate()
        host_bird.wait()


@pytest.mark.parametrize("address", [VIP, VIP6])
def test_node_that_was_redirected_reaches_the_vip_after_a_move(network, address):
    c = network["c"]
    next_hop = network["a"].ip4 if address == VIP else get_link_local_address(network["a"].netns)

    def is_redirected():
        c.exec("ping", "-c", "2", "-i", "0.2", "-W", "1", address, check=False)
        return f"via {next_hop} " in c.exec("ip", "route", "get", address).stdout

    add_vip_on(network, address, "web", "a")
    if address == VIP6:  # An IPv6 redirect comes from a link-local gateway, and leads to a link-local next hop.
        ip_batch([f"route add fd99::/64 via {get_link_local_address(network.client)} dev eth0"], c.netns)
        ip_batch([f"route add {VIP6} via {next_hop} dev eth0 metric 1"], network.client)
    wait_until(is_redirected, "the router has redirected c")
    if address == VIP6:
        ip_batch([f"route del {VIP6} metric 1"], network.client)
    network.any().vipctl("vip", "move", "web", "--to", "b", "--wait")
    wait_until(lambda: c.exec("ping", "-c", "1", "-W", "1", address, check=False).returncode == 0, "c gets answers")
    wait_until(lambda: has_logged(c, "bgp-redirect"), "the log names the redirect")


def test_router_gets_more_routes_than_other_objects_may_number(network):
    """Each routed VIP has two routes, and a node may have 4096 routes and rules of other kinds."""
    n = 2100
    vips = "".join(f"  v{i}: {{address: 10.9.{i // 200}.{i % 200 + 1}/32, bgp: true, nodes: [a]}}\n" for i in range(n))
    (network.folder / "many.yaml").write_text("vips:\n" + vips)
    network.any().vipctl("apply", "-f", network.folder / "many.yaml", "--wait", timeout=120)
    wait_until(lambda: f"\n{n} of {n} routes" in network.ask_router("show", "route", "count"), "the router has all", every=0.2)
    wait_until(lambda: [row["vips"] for row in network.get_sessions("a")] == [n, 0], "BIRD's count is reported")
    assert len(network["a"].exec("ip", "rule").stdout.splitlines()) == 4


@pytest.mark.release
def test_node_in_repair_does_not_use_up_the_shorter_path(network):
    network["c"].terminate()
    network.wait_fenced(network["c"], network["a"])
    add_vip_on(network, VIP, "web", "a")
    network.any().vipctl("vip", "move", "web", "--to", "b", "--wait")
    wait_until(lambda: list_path_lengths(network, VIP) == [11], "the path is the longest")


def test_only_the_owner_announces_an_every_node_vip_without_a_service(network):
    add_vip_on(network, VIP, "web", "a", "--every-node")
    network.any().vipctl("service", "add", "echo", "--allow", "all", "--vip", "web", "--port", "7", "--to", "10.77.0.201",
                         "--mode", "direct")
    wait_until(lambda: len(list_path_lengths(network, VIP)) == 3, "all nodes announce it")

    # A restart takes the route over, so the router sees no withdrawal.
    before = re.findall(r"Import withdraws: +(\d+)", network.ask_router("show", "protocols", "all"))
    restart_within_lease(network, network["b"])
    assert re.findall(r"Import withdraws: +(\d+)", network.ask_router("show", "protocols", "all")) == before

    network.any().vipctl("service", "del", "echo")
    wait_until(lambda: [node.name for node in network if list_announced(node)] == ["a"], "only the owner announces it")


def test_vip_stays_while_the_default_route_is_gone_for_a_moment(network):
    add_vip_on(network, VIP, "web", "a")
    moved, sessions = network.vip("web")["moved"], network.get_sessions("a")
    ip_batch(["route del default via 10.77.0.250"], network["a"].netns)
    time.sleep(2)  # This is the length of the fault. vipd reads the routes each second.
    ip_batch(["route add default via 10.77.0.250"], network["a"].netns)
    network.wait_answers(VIP)
    assert network.vip("web")["moved"] == moved
    assert [row["since_ms"] for row in network.get_sessions("a")] == [row["since_ms"] for row in sessions]


@pytest.mark.release
def test_restart_from_a_snapshot_keeps_the_vips_of_a_node_with_named_routers(network):
    add_vip_on(network, VIP, "web", "c")
    leader, c = network.leader(), network["c"]
    applied = leader.vipctl("status")["index"]
    compact(leader, leader, applied)
    wait_snapshot(c, applied)
    moved = network.vip("web")["moved"]
    restart_within_lease(network, c)
    network.any().vipctl("vip", "add", VIP6, "--bgp", "--nodes", "c", "--wait")
    wait_until(lambda: [row["vips"] for row in network.get_sessions("c")] == [1, 1], "the new daemon has asked BIRD")
    assert network.vip("web")["moved"] == moved


def test_communities_of_the_cluster_and_of_a_vip_reach_the_router(network):
    def get_communities(address):
        shown = network.ask_router("show", "route", "all", "for", address)
        return set(re.findall(r"\(([\d, ]+)\)", "".join(re.findall(r"community: .*", shown))))

    a = network["a"]
    since = [row["since_ms"] for row in network.get_sessions()]
    a.vipctl("settings", "set", "bgp.communities=65000:1,4200000000:2:3")
    assert "bgp.communities     65000:1,4200000000:2:3\n" in a.vipctl_raw("settings").stdout
    add_vip_on(network, VIP, "web", "a", "--community", "65000:7,no-export")
    add_vip_on(network, VIP6, "six", "b")
    everywhere = {"65000,1", "4200000000, 2, 3"}
    wait_until(lambda: get_communities(VIP) == everywhere | {"65000,7", "65535,65281"}, "the VIP has all four")
    wait_until(lambda: get_communities(VIP6) == everywhere, "the other node's BIRD has reloaded too")

    (network.folder / "exported.yaml").write_text(a.vipctl_raw("export").stdout)
    a.vipctl("settings", "set", "bgp.communities=none")
    a.vipctl("vip", "set", "web", "--community", "none")
    a.vipctl("vip", "set", "six", "--community", "65000:9")
    wait_until(lambda: (get_communities(VIP), get_communities(VIP6)) == (set(), {"65000,9"}), "they have changed")
    a.vipctl("apply", "-f", network.folder / "exported.yaml")
    wait_until(lambda: get_communities(VIP6) == everywhere and len(get_communities(VIP)) == 4, "the document restores them")
    assert [row["since_ms"] for row in network.get_sessions()] == since
    a.vipctl("settings", "set", "bgp.communities=none")
    for wrong in ("65536:1", "1", "1:2:3:4", "1:2);accept"):
        assert wrong in a.vipctl("vip", "set", "web", "--community", wrong, code=USAGE)["error"]
        assert wrong in a.vipctl("settings", "set", f"bgp.communities={wrong}", code=USAGE)["error"]


def test_file_that_bird_rejects_is_reported_until_it_is_corrected(network):
    extra = network.folder / "extra.conf"
    extra.write_text("no such option;\n")
    network.any().vipctl("settings", "set", "bgp.communities=1:1")
    wait_until(lambda: "extra.conf:1" in run_vipctl_unwrapped(network, "doctor"), "doctor names the line")
    assert network.get_sessions("c")[0]["cause"] == "bird-config-rejected"
    extra.write_text('description "from the included file";\n')
    wait_until(lambda: network["a"].vipctl_raw("doctor").returncode == 0, "doctor is content")
    assert "from the included file" in run("birdc", "-s", network["c"].data / "bgp" / "bird.ctl", "show", "protocols", "all").stdout
    network.any().vipctl("settings", "set", "bgp.communities=none")


@pytest.mark.release
def test_write_of_birds_file_that_hangs_delays_no_vip_and_is_repeated_after_its_failure(network):
    a = network["a"]
    config, fifo = a.data / "bgp" / "bird.conf", a.data / "bgp" / "bird.conf.new"

    def make_fifo():
        with contextlib.suppress(FileExistsError):
            os.mkfifo(fifo)  # Opening it for writing waits for a reader.
        return fifo.is_fifo()

    wait_until(make_fifo, "the write for the settings of an earlier test has ended")
    try:
        a.vipctl("settings", "set", "bgp.communities=4711:4712")
        wait_until(lambda: "4712" in (network["b"].data / "bgp" / "bird.conf").read_text(), "the nodes write their files")
        a.vipctl("vip", "add", network.vip4(0), "--nodes", "a", "--wait")
    finally:
        moved = fifo.rename(a.folder / "fifo")  # The daemon's own rename() will fail.
        reader = os.open(moved, os.O_RDONLY | os.O_NONBLOCK)
    wait_until(lambda: "4712" in config.read_text(), "the write is repeated")
    os.close(reader)
    a.vipctl("settings", "set", "bgp.communities=none")


def test_search_for_the_bfd_port_does_not_read_all_udp_sockets(network):
    """The bytes that the daemon reads stand for its processor time, which would depend on the machine."""
    a = network["a"]
    n_sockets, line_bytes = 15000, 128
    program = (
        f"import resource, socket, sys; resource.setrlimit(resource.RLIMIT_NOFILE, (16000, 16000)); sockets = []\n"
        f"for port in range(10000, 10000 + {n_sockets}):\n"
        "    sockets.append(socket.socket(type=socket.SOCK_DGRAM)); sockets[-1].bind(('127.0.0.1', port))\n"
        "print(flush=True); sys.stdin.read()"
    )

    def count_read_bytes():
        with open(f"/proc/{a.pid}/io", encoding="ascii") as file:
            return int(file.readline().removeprefix("rchar:"))

    command = ["ip", "netns", "exec", a.netns, sys.executable, "-c", program]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as resolver:
        assert resolver.stdout.readline()
        before = count_read_bytes()
        a.vipctl("settings", "set", "bgp.bfd=on")
        try:
            wait_until(lambda: "protocol bfd" in (a.data / "bgp" / "bird.conf").read_text(), "BFD is configured")
            assert count_read_bytes() - before < n_sockets * line_bytes
        finally:
            a.vipctl("settings", "set", "bgp.bfd=off")
    wait_until(lambda: "protocol bfd" not in (a.data / "bgp" / "bird.conf").read_text(), "the file changes no more")


@pytest.mark.release
def test_routes_that_bird_does_not_announce_are_reported(network):
    add_vip_on(network, VIP, "web", "a")
    network.any().vipctl("vip", "set", "web", "--nodes", "a")
    birdc = ("birdc", "-s", network["a"].data / "bgp" / "bird.ctl")
    wait_until(lambda: 'vipd_bgp_routes{neighbor="10.77.0.250",dev="eth0"} 1' in network["a"].vipctl_raw("metrics").stdout, "one route")
    assert 'vipd_bgp_session_up{neighbor="fd77::c",dev="eth0"} 1' in network["a"].vipctl_raw("metrics").stdout

    def is_reported():
        run(*birdc, "disable", "vips4")  # A reload for the settings of an earlier test enables it again.
        return "0 of 1" in str(list_findings(network["a"], "bird-routes-missing", "doctor"))

    try:
        wait_until(is_reported, "doctor names it")
        assert network.get_sessions("a")[0]["vips"] == 0 and network.get_sessions("a")[0]["cause"] == "bird-routes-missing"
        wait_until(lambda: 'faulty{neighbor="10.77.0.250",dev="eth0"} 1' in network["a"].vipctl_raw("metrics").stdout, "the metric")
    finally:
        run(*birdc, "enable", "vips4")


@pytest.mark.release
def test_bfd_that_the_router_does_not_answer_is_reported(network):
    network.any().vipctl("settings", "set", "bgp.bfd=on")
    try:
        wait_until(lambda: "10.77.0.250" in str(list_findings(network["a"], "bfd-down", "doctor")), "doctor names it")
        assert "bfd-down" in {row.get("cause") for row in network.get_sessions()}
        assert " neighbor 10.77.0.1 bfd\n" in network["a"].vipctl_raw("bgp", "router").stdout
        network.restart_router(PLAIN_ROUTER.replace(f"as {AS};", f"as {AS}; bfd on;") + "protocol bfd { }\n")
        wait_until(lambda: {row.get("bfd") for row in network.get_sessions()} == {"up"}, "BFD is up")

        # BIRD 3.1 can crash if the protocol and the sessions' option leave its file together.
        started = time.monotonic()
        network.any().vipctl("settings", "set", "bgp.bfd=off")
        config = network["a"].data / "bgp" / "bird.conf"
        wait_until(lambda: "protocol bfd" not in config.read_text(), "the file has no BFD")
        assert time.monotonic() - started > 1.5
    finally:
        network.any().vipctl("settings", "set", "bgp.bfd=off")
        network.restart_router(PLAIN_ROUTER)
        # The table lists the old sessions as up until the nodes notice their end.
        wait_until(lambda: network.ask_router("show", "protocols").count("Established") == 6, "the router has new sessions")


def test_bfd_port_of_the_hosts_own_daemon_is_left_alone(network):
    a = network["a"]

    def count_bfd_sockets():
        return len(a.exec("ss", "-Hlun4", "sport = :3784").stdout.splitlines())

    wait_until(lambda: count_bfd_sockets() == 0, "vipd's BIRD runs no BFD")
    host_bird = network.start_other_bird(a.netns, "host-bfd", "router id 10.77.0.1;\nprotocol device { }\nprotocol bfd { }\n")
    try:
        wait_until(lambda: count_bfd_sockets() == 1, "the host's BIRD has the port")
        a.vipctl("settings", "set", "bgp.bfd=on")
        wait_until(lambda: network.get_sessions("a")[0].get("cause") == "bfd-port-in-use", "that is reported")
        assert count_bfd_sockets() == 1
        wait_until(lambda: [row.get("bfd") for row in network.get_sessions("b")] == ["down", "down"], "b tries BFD")
    finally:
        a.vipctl("settings", "set", "bgp.bfd=off")
        host_bird.terminate()
        host_bird.wait()


@pytest.mark.release
def test_change_of_the_hold_time_warns_and_moves_no_vip(network):
    add_vip_on(network, VIP, "web", "a")
    moved = network.vip("web")["moved"]
    assert "resets all BGP sessions" in network["b"].vipctl_raw("settings", "set", "bgp.hold=57s").stderr
    wait_until(lambda: len(re.findall(r"Hold timer: +\S+/57\n", network.ask_router("show", "protocols", "all"))) == 6, "new sessions")
    network.wait_sessions_up(6)
    network.wait_answers(VIP)
    assert network.vip("web")["moved"] == moved
    assert network["b"].vipctl_raw("settings", "set", "bgp.hold=57s").stderr == ""


@pytest.mark.release
def test_sessions_end_when_the_as_number_is_removed(network):
    network.any().vipctl("settings", "set", "bgp.as=0")
    wait_until(lambda: "Established" not in network.ask_router("show", "protocols"), "the router has no session")
    network.any().vipctl("settings", "set", f"bgp.as={AS}")
    network.wait_sessions_up(6)
