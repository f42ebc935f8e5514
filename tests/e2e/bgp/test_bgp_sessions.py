"""Tests the kinds of BGP sessions that networks have. The routers are configured with the lines of `vipctl bgp router`."""

import re
import signal

import pytest
from bgp_fabric import AS, VIP, VIP6
from bgp_routers import BIRD_BASE, ROUTER_AS, Network, get_router_lines, list_announced
from cluster import CALM, TOP, ip_batch, run, wait_until
from service_probes import read_metric
from waits import after, eventually


def paste_router_lines(network, kind, *prefixes):
    """Replaces the router by one that has only vipctl's lines. Returns the Frr, if `kind` is "frr"."""
    wait_until(lambda: len({row["node"] for row in network.get_sessions() if "address" in row}) == len(network.nodes), "the routers")
    for_frr, for_bird = get_router_lines(network["a"], *prefixes)
    if kind == "bird":
        network.restart_router(BIRD_BASE + for_bird)
        return None
    network.kill_bird(network.client)
    frr = network.start_frr(network.client, "router")
    frr.paste(for_frr)
    return frr


class SilentNetwork(Network):
    """A network whose router has no BGP sessions yet."""

    router = BIRD_BASE


def add_vips(network, *addresses):
    for address in addresses:
        network.any().vipctl("vip", "add", address, "--bgp", "--wait")
    network.wait_answers(*addresses)


def rename_interface(node, name):
    """Renames eth0. That stays its alternative name, by which the tests know it."""
    ip_batch(["link set eth0 down", f"link set eth0 name {name}", f"link set {name} up"], node.netns)
    ip_batch([f"link property add dev {name} altname eth0"], node.netns)


@pytest.mark.in_ci("frr")
@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_router_lines_work_for_both_families_with_a_password_and_prefixes(kind):
    with SilentNetwork(2, profile=CALM) as network:
        password = network.folder / "password"
        password.write_text("secret\n")
        password.chmod(0o600)
        network["a"].extra["bgp"] = f"{{password-file: {password}}}"
        network["b"].extra["bgp"] = f"{{password-file: {password}, as: 65102, echo: false}}"
        network.start_with_bgp()
        network.any().vipctl("vip", "add", "10.8.0.1", "--bgp", "--every-node", "--nodes", "b", "--force")
        paste_router_lines(network, kind, "10.9.0.0/24", "fd99::/64")
        lines = network["a"].vipctl_raw("bgp", "router").stdout
        assert all(words in lines for words in ("maximum-paths", "multipath-relax", "merge paths on", "no ip redirects"))
        network.wait_sessions_up(4)
        network.wait_held("10.8.0.1")
        add_vips(network, VIP, VIP6)
        assert "10.8.0.1" not in run("ip", "-n", network.client, "route").stdout
        assert {row["router_as"] for row in network.get_sessions()} == {ROUTER_AS}


@pytest.mark.in_ci("bird")
@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_internal_session_prefers_the_newer_owner(kind):
    with SilentNetwork(3, profile=CALM) as network:
        for node in network:
            node.extra["bgp"] = f"{{neighbors: [{{address: 10.77.0.250, as: {AS}}}]}}"
        frr = paste_router_lines(network.start_with_bgp(), kind)
        network.wait_sessions_up(3)
        add_vips(network, VIP)
        owner = network.owner(VIP)
        owner.kill()
        network.wait_held(VIP, but=[owner.name])
        network.wait_answers(VIP)
        shown = frr.vtysh("-c", f"show bgp ipv4 {VIP}/32").stdout if frr else network.ask_router("show", "route", "all")
        assert sorted(re.findall(r"local_?pref:? (\d+)", shown)) == ["100", "110"]


@pytest.mark.in_ci("bird")
@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_multihop_session_uses_its_source_address(kind):
    with SilentNetwork(1, profile=CALM) as network:
        ip_batch(["addr add 192.0.2.1/32 dev lo"], network.client)
        ip_batch(["addr add 10.77.0.101/16 dev eth0"], network["a"].netns)
        network["a"].extra["bgp"] = f"{{neighbors: [{{address: 192.0.2.1, as: {ROUTER_AS}, multihop: 2, source: 10.77.0.101}}, 192.0.2.2]}}"
        network.start_with_bgp()
        paste_router_lines(network, kind)
        if kind == "bird":  # A multihop session looks its next hops up in BIRD's own table.
            network.restart_router((network.folder / "router.conf").read_text() + 'protocol direct { ipv4; interface "eth0"; }\n')
        network.wait_sessions_up(1)
        add_vips(network, VIP)
        assert "via 10.77.0.101" in run("ip", "-n", network.client, "route", "show", VIP).stdout
        assert "the router is in no local subnet" in network.get_sessions()[1]["why"]


@pytest.mark.in_ci("bird-None")
@pytest.mark.parametrize("kind,neighbors", [("frr", "{neighbors: ['fe80::1%bond0.100']}"), ("bird", None)])
def test_unnumbered_link_carries_both_families(kind, neighbors):
    """The interface's name needs quotes in BIRD's file."""
    with SilentNetwork(1, profile=CALM) as network:
        a = network["a"]
        rename_interface(a, "bond0.100")
        ip_batch(["addr flush dev eth0 scope link", "addr add fe80::1/64 dev eth0 nodad"], network.client)
        ip_batch(["route add default via fe80::1 dev bond0.100"], a.netns)
        a.exec("ip", "-4", "route", "add", "default", "via", "inet6", "fe80::1", "dev", "bond0.100")
        a.extra["bgp"] = neighbors
        paste_router_lines(network.start_with_bgp(), kind)
        network.wait_sessions_up(1)
        add_vips(network, VIP, VIP6)
        assert "via inet6 fe80::" in run("ip", "-n", network.client, "route", "show", VIP).stdout


@pytest.mark.release
def test_ipv6_gateway_without_a_session_is_no_problem_while_no_vip_needs_it():
    with SilentNetwork(1, profile=CALM) as network:
        a = network["a"]
        ip_batch(["route del default via fd77::c"], a.netns)
        paste_router_lines(network.start_with_bgp(), "frr")
        network.wait_sessions_up(1)
        add_vips(network, VIP)
        ip_batch(["route add default via fe80::1 dev eth0"], a.netns)
        wait_until(lambda: [row["needed"] for row in network.get_sessions()] == [True, False], "the gateway is listed")
        assert "BGP" not in a.vipctl_raw("status").stdout + a.vipctl_raw("doctor").stdout
        a.vipctl("vip", "add", VIP6, "--bgp", "--force")
        assert "no BGP session with router fe80::1" in " ".join(a.vipctl_raw("doctor").stdout.split())


def test_advice_names_the_password_and_ibgp_as_reasons_for_a_missing_session():
    with SilentNetwork(2, profile=CALM) as network:
        channel = "passive on; ipv4 { import all; export none; };"
        network.restart_router(
            f'{BIRD_BASE}protocol bgp a {{ local as {ROUTER_AS}; neighbor 10.77.0.1 as {AS}; password "secret"; {channel} }}\n'
            f"protocol bgp b {{ local as {AS}; neighbor 10.77.0.2 as {AS}; {channel} }}\n"
        )
        network.start_with_bgp()
        for name, word in (("a", "password"), ("b", "iBGP")):
            wait_until(
                lambda at=name, wanted=word: any(wanted in row.get("advice", "") for row in network.get_sessions(at)[:1]),
                f"the advice for {name} names {word}",
            )


@pytest.mark.release
def test_echo_false_prevents_the_false_alarm_of_a_router_that_ignores_vips():
    """The router forwards the VIPs' packets, but does not reply to them itself."""
    with Network(2, profile=CALM) as network:
        network["a"].extra["bgp"] = "{echo: false}"
        ip_batch(["rule add iif lo to 10.9.0.0/24 blackhole"], network.client)
        network.start_with_bgp().wait_sessions_up(4)
        for name, address in (("a", VIP), ("b", "10.9.0.51")):
            network.any().vipctl("vip", "add", address, "--name", f"on-{name}", "--bgp", "--nodes", name, "--wait")
            network.wait_answers(address)
        wait_until(lambda: network.vip("on-b")["reached"] is False, "b, which got its VIP later, raises the alarm")
        assert network.vip("on-a")["reached"] is not False


def test_each_node_prints_the_lines_for_its_own_router():
    with SilentNetwork(2, profile=CALM) as network:
        network["b"].extra["bgp"] = "{neighbors: [10.77.0.199]}"
        network.start_with_bgp()
        wait_until(lambda: len(network.get_sessions()) == 3, "both nodes have reported their routers")
        printed = [re.findall(r"For router (\S+)\.", node.vipctl_raw("bgp", "router").stdout) for node in network]
        assert printed == [["10.77.0.250", "fd77::c"], ["10.77.0.199"]]


@pytest.mark.release
def test_bird_router_soon_accepts_a_node_whose_hold_timer_has_expired():
    with SilentNetwork(1, profile=CALM) as network:
        paste_router_lines(network.start_with_bgp(), "bird")
        network.any().vipctl("settings", "set", "bgp.hold=3s")
        wait_until(lambda: re.search(r"Hold timer: +\S+/3$", network.ask_router("show", "protocols", "all"), re.MULTILINE), "the session")
        network.ask_router("debug", "all", "{ events }")

        log = network.folder / f"bird-{network.client}.log"
        bird = network.birds[network["a"].netns]
        bird.send_signal(signal.SIGSTOP)
        delay = wait_until(lambda: re.search(r"Hold timer expired.*?Startup delayed by (\d+) s", log.read_text(), re.DOTALL), "the expiry")
        bird.send_signal(signal.SIGCONT)
        assert int(delay[1]) <= 4, log.read_text()
        eventually(lambda: "Established" in network.ask_router("show", "protocols"))


@pytest.mark.release
def test_last_sessions_of_a_dead_node_are_not_shown_as_current():
    with Network(3, profile=CALM) as network:
        network.start_with_bgp().wait_sessions_up(6)
        network["c"].kill()
        network.kill_bird(network["c"].netns)
        eventually(lambda: [(row["state"], row.get("cause")) for row in network.get_sessions("c")], [("unknown", "node-down")] * 2)
        assert "own daemon" not in network["a"].vipctl_raw("bgp").stdout

        network["c"].start()
        network.start_birds()
        network.wait_sessions_up(6)


@pytest.mark.release
def test_node_without_a_quorum_knows_only_its_own_sessions():
    """The node of a pair keeps its VIP when the other one fails."""
    with Network(2, profile=CALM) as network:
        network.start_with_bgp().wait_sessions_up(4)
        b = network["b"]
        b.vipctl("settings", "set", "arbiter=none")
        b.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--nodes", "b", "--wait")
        wait_until(lambda: "pair" in b.vipctl("status"), "the two voters form a pair")

        def read_states():
            return {(row["node"], row["state"]) for row in b.vipctl("bgp")["rows"]}

        network["a"].kill()
        eventually(read_states, {("a", "unknown"), ("b", "up")})
        eventually(lambda: network.vip("web", at=b)["served"])

        network.kill_bird(b.netns)
        eventually(read_states, {("a", "unknown"), ("b", "down")})
        assert read_metric(b, 'vipd_bgp_session_up{neighbor="10.77.0.250",dev="eth0"}') == 0
        eventually(lambda: "no BGP session" in network.vip("web", at=b).get("serving_why", ""))


@pytest.mark.release
def test_routed_vip_has_an_outage_while_no_node_has_a_session():
    with Network(3, profile=CALM) as network:
        network.start_with_bgp().wait_sessions_up(6)
        a = network["a"]
        a.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--wait")
        network.wait_answers(VIP)

        has_restart_time_passed = after(8)
        network.restart_router(BIRD_BASE)
        eventually(lambda: network.answers_ping(VIP), False)
        eventually(lambda: network.vip("web")["outage"])
        assert has_restart_time_passed(), "a restart of BIRD must not count as an outage"
        assert "no BGP session" in network.vip("web")["serving_why"]
        explanation = a.vipctl_raw("explain", "vip", "web").stdout
        assert "Not serving" in explanation and "routers send clients" not in explanation, explanation

        network.restart_router(network.router)
        network.wait_answers(VIP)
        eventually(lambda: network.vip("web")["served"])
        eventually(lambda: "outage" in [event["kind"] for event in a.rows("history")])


@pytest.mark.release
def test_vip_stays_during_a_graceful_restart_of_its_router():
    """Node b has a session with another router all the time, so it could take the VIP."""
    with SilentNetwork(2, profile=CALM) as network:
        network["a"].extra["bgp"] = "{neighbors: [10.77.0.250]}"
        network["b"].extra["bgp"] = "{neighbors: [10.77.0.199]}"
        network.start_with_bgp()
        wait_until(lambda: len(network.get_sessions()) == 2, "both nodes have reported their routers")
        network.start_other_bird(network.watcher, "second", BIRD_BASE + get_router_lines(network["b"])[1])
        network.kill_bird(network.client)
        frr = network.start_frr(network.client, "router")
        lines = f"router bgp {ROUTER_AS}\n bgp graceful-restart\n bgp graceful-restart preserve-fw-state\nexit\n"
        lines += get_router_lines(network["a"])[0]
        frr.paste(lines)
        network.wait_sessions_up(2)
        network.any().vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--nodes", "a", "--wait")
        network.any().vipctl("vip", "set", "web", "--nodes", "all")
        network.wait_answers(VIP)
        moved = network.vip("web")["moved"]

        frr.kill("bgpd")
        wait_until(lambda: "graceful restart" in network.get_sessions("a")[0].get("why", ""), "the restart is reported")
        network.wait_answers(VIP)
        frr.start("bgpd")
        frr.paste(lines)
        network.wait_sessions_up(2)
        network.wait_answers(VIP)
        assert network.vip("web")["moved"] == moved

        # The router does not keep the routes of a node whose BIRD has died.
        network.kill_bird(network["a"].netns)
        wait_until(lambda: VIP not in run("ip", "-n", network.client, "route").stdout, "the route is gone")


def read_manual_example(language):
    """Returns the manual's configuration for the host's own daemon, with the addresses of this network."""
    text = re.search(rf"```{language}\n(.*?)```", (TOP / "docs/configure/bgp.md").read_text(), re.DOTALL)[1]
    return text.replace("10.1.0.1", "10.77.0.250")


def test_hosts_own_bird_and_frr_announce_the_vips_as_the_manual_says():
    with Network(2, profile=CALM) as network:
        for node in network:
            node.extra["bgp"] = "{daemon: own}"
        host_bird = "router id 10.77.0.1;\nprotocol device { }\n" + read_manual_example("bird")
        network.start_other_bird(network["a"].netns, "host-bird", host_bird)
        network.start_frr(network["b"].netns, "host-frr").paste(read_manual_example("frr"))
        network.start().wait_formed()
        wait_until(lambda: [row["state"] for row in network.get_sessions()] == ["unknown"] * 4, "both nodes have reported")
        network.any().vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--wait")
        for node in (*network.nodes, network["a"]):
            network.move("web", node)
            wait_until(lambda at=node: f"via {at.ip4} " in run("ip", "-n", network.client, "route", "show", VIP).stdout, "the route")
            network.wait_answers(VIP)
            assert list_announced(node) == [VIP] and VIP in node.exec("ip", "route", "show", "proto", "120").stdout
        assert not any((node.data / "bgp").exists() for node in network)
        assert "BGP" not in network["a"].vipctl_raw("doctor").stdout
