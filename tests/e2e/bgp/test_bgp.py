"""Tests routed VIPs, which are in no subnet of the nodes and are announced by BGP. A BIRD router is between the nodes and a client."""

import contextlib
import json
import re
import signal
import time

import pytest
from bgp_fabric import AS, ROUTER, VIP, VIP6, Fabric, run_vipctl_unwrapped
from cluster import CALM, UNSAFE, Cluster, ip_batch, run, wait_until
from reported import list_findings, get_placement_causes
from restarts import lengthen_leases, restart_daemon
from witness import spawn


@pytest.fixture(scope="module")
def fabric():
    with Fabric(3, profile=CALM) as made:
        password = made.folder / "password"
        password.write_text("secret\n")
        password.chmod(0o600)
        made["c"].extra["bgp"] = f"{{neighbors: [10.77.0.250, 'fd77::c'], as: 65101, password-file: {password}, table: 118}}"
        made.start().wait_formed()
        made.any().vipctl("settings", "set", f"bgp.as={AS}", "bgp.hold=6s")
        made.start_birds()
        wait_until(lambda: [row["state"] for row in made["a"].vipctl("bgp")["rows"]] == ["up"] * 6, "all sessions")
        for address, name in ((VIP, "web"), (VIP6, "six")):
            made["a"].vipctl("vip", "add", address, "--name", name, "--bgp", "--wait")
        yield made


def test_clients_behind_the_router_reach_a_bgp_vip(fabric):
    wait_until(lambda: fabric.answers_ping(VIP), "the client gets answers")


def test_node_can_have_its_own_bgp_peers(fabric):
    """Node c also has its own AS number, password and routing table, and must work like the other nodes."""
    fabric["a"].vipctl("vip", "move", "web", "--to", "c", "--wait")
    wait_until(lambda: fabric.answers_ping(VIP), "the client gets answers")
    assert VIP in fabric["c"].exec("ip", "route", "show", "table", "118").stdout
    assert VIP not in fabric["c"].exec("ip", "route").stdout
    assert {row["as"] for row in fabric["a"].vipctl("bgp")["rows"] if row["node"] == "c"} == {65101}
    lines = fabric["a"].vipctl_raw("bgp", "router").stdout
    assert "neighbor 10.77.0.3 remote-as 65101" in lines and "neighbor 10.77.0.1 remote-as 65100" in lines


def test_old_owner_does_not_forward_packets_for_a_moved_vip(fabric):
    """A node that has released a VIP must not forward packets for it back to the router. A blackhole route
    drops them until two seconds after the release."""

    def has_blackhole_route(name):
        return f"blackhole {VIP} " in fabric[name].exec("ip", "route", "show", "table", "all").stdout

    before = fabric.vip("web")["owner"]
    wait_until(lambda: has_blackhole_route(before), "the owner has the route")
    to = next(node.name for node in fabric if node.name != before)
    fabric["a"].vipctl("vip", "move", "web", "--to", to, "--wait")
    wait_until(lambda: has_blackhole_route(to), "the new owner has the route")
    wait_until(lambda: "iif eth0 lookup 2013265921" in fabric[to].exec("ip", "rule").stdout, "the new owner has the rule")
    wait_until(lambda: not has_blackhole_route(before), "it is gone")


def test_bgp_settings_and_vips_survive_export_and_apply(fabric):
    text = fabric["a"].vipctl_raw("export").stdout
    assert "bgp: {as: 65100, hold: 6s}" in text.replace("\n", " ") and "bgp: true" in text
    fabric["a"].vipctl("vip", "del", "web", "--wait")
    (fabric.folder / "cluster.yaml").write_text(text)
    fabric["a"].vipctl("apply", "-f", str(fabric.folder / "cluster.yaml"), "--wait")
    wait_until(lambda: fabric.answers_ping(VIP), "the client gets answers")


def measure_ping_gap_ms(fabric, address, change):
    """Pings the address during `change` and for 100 replies afterwards. Returns the longest gap between two replies."""
    log = fabric.folder / "ping"
    with open(log, "w", encoding="utf-8") as out:
        ping = spawn(["ip", "netns", "exec", fabric.far, "ping", "-n", "-D", "-i", "0.01", address], stdout=out)
    try:
        wait_until(lambda: len(parse_ping_times(log)) > 50, "the client gets answers")
        change()
        seen = len(parse_ping_times(log))
        wait_until(lambda: len(parse_ping_times(log)) > seen + 100, "the client gets answers again")
    finally:
        ping.kill()
        ping.wait()
    at = parse_ping_times(log)
    return 1000 * max(later - earlier for earlier, later in zip(at, at[1:], strict=False))


def parse_ping_times(log):
    return [float(at) for at in re.findall(r"^\[(\d+\.\d+)\] \d+ bytes", log.read_text(), re.MULTILINE)]


def wait_new_owner(fabric, name, before):
    """Waits until the VIP has another owner than `before`, and returns that node's name."""

    def get_new_owner():
        now = (fabric.vip(name) or {}).get("owner")
        return now if now != before else None

    return wait_until(get_new_owner, f"{name} has moved")


@pytest.mark.in_ci("fd99::50-six")
@pytest.mark.parametrize("address,name", [(VIP, "web"), (VIP6, "six")])
def test_route_follows_the_vip_after_drain_and_bird_failure(fabric, address, name, say):
    any_node = fabric.any()
    owner = fabric.vip(name)["owner"]
    said = [f"drain {measure_ping_gap_ms(fabric, address, lambda: any_node.vipctl('drain', owner, '--wait')):.0f} ms"]
    any_node.vipctl("undrain", owner, "--wait")
    owner = fabric.vip(name)["owner"]
    gap = measure_ping_gap_ms(fabric, address, lambda: (fabric.kill_bird(fabric[owner].netns), wait_new_owner(fabric, name, owner)))
    said.append(f"BIRD ends {gap:.0f} ms")
    assert [row["cause"] for row in any_node.rows("history", "--vip", name) if row["kind"] == "move"][-1] == "bgp-session-lost"
    fabric.start_birds()
    say("; ".join(said))


def routes_select_long_as_path(fabric, address):
    """Returns a list with one bool for each of the owner's routes to the address: whether its metric
    makes BIRD announce the long AS path. That is the normal state, which lets the next owner win with
    a shorter path after a failure."""
    shown = fabric[fabric.vip("web")["owner"]].exec("ip", "-j", "route", "show", "table", "all", "proto", "120", address).stdout
    return [route["metric"] >= 2 << 22 for route in json.loads(shown)]


def test_new_owner_attracts_traffic_while_the_old_daemon_hangs(fabric, say):
    """The hung node's BIRD keeps announcing the old route. The new owner's route is preferred, so clients get replies at once."""
    owner = fabric.vip("web")["owner"]
    try:
        gap = measure_ping_gap_ms(fabric, VIP, lambda: (fabric[owner].stop(), wait_new_owner(fabric, "web", owner)))
    finally:
        fabric[owner].cont()
    say(f"{gap:.0f} ms")
    fabric.wait_formed()
    wait_until(lambda: routes_select_long_as_path(fabric, VIP) == [True],
               "the path is long again: the next failure needs a shorter one")


def test_daemon_restart_does_not_move_a_bgp_vip(fabric):
    lengthen_leases(fabric)
    before = fabric.vip("web")
    node = fabric[before["owner"]]
    restart_daemon(node)
    fabric.wait_formed()
    wait_until(lambda: {row["state"] for row in node.vipctl("bgp")["rows"]} == {"up"}, "it knows its sessions")
    assert fabric.vip("web")["moved"] == before["moved"]


def test_bgp_vip_inside_and_plain_vip_outside_node_subnets_are_rejected(fabric):
    assert fabric["a"].vipctl("vip", "add", "10.77.3.9", "--bgp", code=UNSAFE)["cause"] == "bgp-not-usable"
    done = fabric["a"].vipctl_raw("vip", "add", "10.9.0.99")
    assert done.returncode == UNSAFE and "--bgp" in done.stderr


@contextlib.contextmanager
def reconfigure_router(fabric, config):
    def load_router_config(text):
        (fabric.folder / "router.conf").write_text(text)
        assert "Reconfigur" in run("birdc", "-s", fabric.folder / "router.ctl", "configure").stdout

    load_router_config(config)
    try:
        yield
    finally:
        load_router_config(ROUTER)
        wait_until(lambda: {row["state"] for row in fabric["a"].vipctl("bgp")["rows"]} == {"up"}, "all sessions")


def place_vip_unpinned(fabric, name, node):
    wait_until(lambda: {row["state"] for row in fabric["a"].vipctl("bgp")["rows"]} == {"up"}, "all sessions")
    fabric["a"].vipctl("vip", "move", name, "--to", node, "--wait")
    fabric["a"].vipctl("vip", "set", name, "--unpin")
    wait_until(lambda: fabric.vip(name)["reached"], f"the router answers {name}")


@pytest.mark.in_ci("10.9.0.50-web-10.77.0.2")
@pytest.mark.parametrize("address,name,node", [(VIP, "web", "10.77.0.2"), (VIP6, "six", "fd77::2")])
def test_vip_leaves_a_node_whose_route_the_router_rejects(fabric, address, name, node):
    """The router's import filter rejects the node's route. BGP does not report that, and the session
    stays up."""
    place_vip_unpinned(fabric, name, "b")
    with reconfigure_router(fabric, ROUTER.replace("import all", f"import where from != {node}")):
        wait_until(lambda: fabric.vip(name)["reached"] is False, "the VIP is not reached")
        wait_new_owner(fabric, name, "b")
        wait_until(lambda: fabric.answers_ping(address), "the client gets answers")
        for command in ("status", "doctor"):
            assert ("b", name) in [(row["node"], row["vip"]) for row in list_findings(fabric["a"], "bgp-route-refused", command)]
        assert get_placement_causes(fabric["a"], name)["b"] == "vip-unreachable"
    fabric.kill_bird(fabric["b"].netns)
    wait_until(lambda: list_findings(fabric["a"], "bird-not-running", "doctor"), "the session has ended")
    fabric.start_birds()
    wait_until(lambda: fabric["a"].vipctl_raw("doctor").returncode == 0, "a new session ends it")


def test_route_that_the_router_rejects_is_reported(fabric):
    place_vip_unpinned(fabric, "web", "a")
    fabric["a"].vipctl("vip", "set", "web", "--nodes", "a")
    with reconfigure_router(fabric, ROUTER.replace("import all", f"import where net != {VIP}/32")):
        wait_until(lambda: fabric.vip("web")["reached"] is False, "the VIP is not reached")
        row = fabric.vip("web")
        assert row["cause"] == "unreachable-route-refused"
        for command in (("status",), ("doctor",), ("explain", "vip", "web")):
            assert row["why"] in run_vipctl_unwrapped(fabric, *command)
        wait_until(lambda: fabric.vip("six")["reached"], "the other VIP is reached")
    wait_until(lambda: fabric.vip("web")["reached"], "the VIP is reached again")
    fabric["a"].vipctl("vip", "set", "web", "--nodes", "all")


@pytest.mark.release
def test_router_that_ignores_pings_leaves_reachability_unknown(fabric):
    place_vip_unpinned(fabric, "web", "a")
    run("ip", "netns", "exec", fabric.client, "sysctl", "-qw", "net.ipv4.icmp_echo_ignore_all=1")
    try:
        wait_until(lambda: fabric.vip("web")["reached"] is None, "it is not known whether the VIP is reached")
        assert fabric.vip("web")["owner"] == "a" and fabric["a"].vipctl_raw("doctor").returncode == 0
    finally:
        run("ip", "netns", "exec", fabric.client, "sysctl", "-qw", "net.ipv4.icmp_echo_ignore_all=0")


def test_wrong_as_number_is_reported(fabric):
    place_vip_unpinned(fabric, "web", "c")
    with reconfigure_router(fabric, ROUTER.replace("10.77.0.3 as 65101", "10.77.0.3 as 65102")):
        wait_new_owner(fabric, "web", "c")
        wait_until(lambda: fabric.answers_ping(VIP), "the client gets answers")
        for command in (("status",), ("doctor",), ("explain", "node", "c"), ("explain", "vip", "web")):
            wait_until(lambda typed=command: re.search(r"router 10.77.0.250: .*Bad peer AS", run_vipctl_unwrapped(fabric, *typed)),
                       str(command))


def test_stopped_bird_is_reported(fabric):
    place_vip_unpinned(fabric, "web", "b")
    fabric.kill_bird(fabric["b"].netns)
    try:
        wait_new_owner(fabric, "web", "b")
        for command in (("status",), ("doctor",), ("explain", "node", "b"), ("explain", "vip", "web")):
            assert "BIRD does not run" in run_vipctl_unwrapped(fabric, *command), command
        assert {row["cause"] for row in fabric["a"].vipctl("bgp")["rows"] if row["node"] == "b"} == {"bird-not-running"}
    finally:
        fabric.start_birds()


def test_briefly_unresponsive_bird_does_not_move_the_vip(fabric):
    place_vip_unpinned(fabric, "web", "b")
    bird, until = fabric.birds[fabric["b"].netns], time.monotonic() + 1.2  # This pause covers two of vipd's queries to BIRD.
    bird.send_signal(signal.SIGSTOP)
    try:
        wait_until(lambda: time.monotonic() > until, "the time is over")
    finally:
        bird.send_signal(signal.SIGCONT)
    assert fabric.vip("web")["owner"] == "b"


def test_bgp_vip_in_the_subnet_of_another_node_is_reported(fabric):
    """`vip add` would reject such a VIP, so the test adds the subnet afterwards."""
    place_vip_unpinned(fabric, "web", "a")
    fabric["b"].exec("ip", "addr", "add", "10.9.0.2/24", "dev", "eth0")
    try:
        for command in (("status",), ("doctor",), ("explain", "vip", "web")):
            wait_until(lambda typed=command: "VIP web is in the subnet of node b" in run_vipctl_unwrapped(fabric, *typed),
                       f"{command} names it")
    finally:
        fabric["b"].exec("ip", "addr", "del", "10.9.0.2/24", "dev", "eth0")


@pytest.mark.release
def test_vips_stay_where_they_are_while_the_only_router_reboots(fabric):
    """A move would gain nothing, and the first node to reconnect would get all VIPs."""
    place_vip_unpinned(fabric, "web", "a")
    place_vip_unpinned(fabric, "six", "b")
    before = [fabric.vip(name)["moved"] for name in ("web", "six")]
    fabric.kill_bird(fabric.client)

    def get_rows_if_all_down():
        rows = fabric["a"].vipctl("bgp")["rows"]
        return {row["state"] for row in rows} == {"down"} and rows

    assert all(row["why"] for row in wait_until(get_rows_if_all_down, "all sessions are down"))
    for command in ("status", "doctor"):
        said = run_vipctl_unwrapped(fabric, command)
        assert "node b has no BGP session with router 10.77.0.250" in said and "vipctl bgp" in said
    assert fabric["a"].vipctl_raw("vip", "move", "web", "--to", "c").returncode != 0

    # The router accepts node c first, and the owners only after the cluster knows of that session.
    (fabric.folder / "router.conf").write_text(ROUTER.replace("as 65100;", "as 65100; disabled;"))
    fabric.start_bird(fabric.client, fabric.folder / "router.conf", fabric.folder / "router.ctl")
    wait_until(lambda: "up" in {row["state"] for row in fabric["a"].vipctl("bgp")["rows"]}, "node c has a session")
    (fabric.folder / "router.conf").write_text(ROUTER)
    assert "Reconfigur" in run("birdc", "-s", fabric.folder / "router.ctl", "configure").stdout
    wait_until(lambda: {row["state"] for row in fabric["a"].vipctl("bgp")["rows"]} == {"up"}, "all sessions")
    wait_until(lambda: fabric.answers_ping(VIP), "the client gets answers")
    assert [fabric.vip(name)["moved"] for name in ("web", "six")] == before


def test_each_gateway_of_the_default_route_becomes_a_bgp_peer():
    with Cluster(1) as alone:
        node = alone["a"]
        ip_batch(["route add default nexthop via 10.77.0.250 nexthop via 10.77.0.251"], node.netns)
        alone.start().wait_formed()
        node.vipctl("settings", "set", f"bgp.as={AS}")
        wait_until(lambda: len(node.vipctl("bgp")["rows"]) == 2, "it has two routers")
        assert all(router in node.vipctl_raw("bgp").stdout for router in ("10.77.0.250", "10.77.0.251"))
