"""Tests that each node finds out whether the ports of a VIP work on it, without any check (docs/design/readiness.md)."""

import contextlib
import ftplib
import ipaddress
import json
import re
import time

import pytest

import kernel
from cluster import ip_batch, wait_until
from networks import add_filter, delete_filters, load_rules
from outage_client import TOLERANCE_S, list_recorded_lengths
from plain_site import N_CLIENTS, OTHER_PORT, PORT, TCP, UDP, VIP4, VIP6, open_site, open_socket
from port_verdicts import ALL_WORK, SETTLED_S, drop_port, get_states, learn, run_on_all
from published_ports import CLIENTS, NFT_DNAT, SERVER_PORT, Site, get_container
from real_servers import Process, fetch, resolve, start_dnsmasq, start_nginx
from restarts import restart_daemon
from stories import cut_power
from waits import after, eventually, stays

STRANGER = "10.77.0.249"


def list_causes(site):
    return {problem["cause"] for problem in json.loads(site.cluster.any().vipctl_raw("status", "-o", "json").stdout)["problems"]}


def has_outage(site):
    return bool(site.cluster.any().vipctl("vip", "show", site.vip).get("outage"))


def time_recovery(ask):
    """Returns the seconds until a node other than a answers."""
    start = time.monotonic()
    wait_until(lambda: ask() in ("b", "c"), "another node answers", every=0.05)
    print(f"clients failed for {time.monotonic() - start:.1f} s")
    return time.monotonic() - start


def assert_calm(site, send_traffic, port=PORT):
    def is_calm():
        send_traffic()
        return site.cluster["a"].has(site.vip) and "fails" not in get_states(site, port).values()

    stays(is_calm, what="no port fails", until=after(SETTLED_S), every=0.1)


@pytest.mark.in_ci("ipv4")
@pytest.mark.parametrize("vip", [VIP4, VIP6], ids=["ipv4", "ipv6"])
def test_broken_standbys_are_found_and_a_new_firewall_moves_the_vip(vip):
    with open_site(vip) as site:
        a, b, c = site.cluster
        servers = run_on_all(site, start_nginx)
        learn(site, lambda: fetch(site.cluster.client, vip), 80)

        drop_port(b, 80)
        eventually(lambda: get_states(site, 80), {"a": "works", "b": "fails", "c": "works"})
        assert "port-failing" in list_causes(site)
        drop_port(a, 80)
        time_recovery(lambda: fetch(site.cluster.client, vip))
        assert fetch(site.cluster.client, vip) == "c"

        for node in (a, b):
            delete_filters(node.netns, "inet host")
        eventually(lambda: get_states(site, 80), ALL_WORK)
        assert not re.search("10.77|fd77", servers["b"].log.read_text())


@pytest.mark.in_ci("resolver")
@pytest.mark.parametrize("crashing", ["resolver", "web"])
def test_one_dead_server_of_two_moves_the_vip_to_the_node_that_has_both(crashing):
    with open_site() as site:
        client = site.cluster.client
        web, resolvers = run_on_all(site, start_nginx), run_on_all(site, start_dnsmasq)
        servers, port, ask = (resolvers, 53, resolve) if crashing == "resolver" else (web, 80, fetch)
        learn(site, lambda: fetch(client, VIP4), 80)
        learn(site, lambda: resolve(client, VIP4), 53)

        servers["b"].close()
        eventually(lambda: get_states(site, port)["b"], "fails")
        servers["a"].close()
        time_recovery(lambda: ask(client, VIP4))
        assert (fetch(client, VIP4), resolve(client, VIP4)) == ("c", "c")


@pytest.mark.release
def test_the_published_port_of_a_container_is_judged():
    with open_site() as site:
        for node in site.cluster:
            Site.add_container(site.cluster, node)
            Site.publish_ports(node)
        servers = run_on_all(site, lambda netns, name: start_nginx(get_container(site.cluster[name]), name, SERVER_PORT))
        learn(site, lambda: fetch(site.cluster.client, VIP4, NFT_DNAT), NFT_DNAT)

        servers["c"].close()
        eventually(lambda: get_states(site, NFT_DNAT)["c"], "fails")
        servers["a"].close()
        time_recovery(lambda: fetch(site.cluster.client, VIP4, NFT_DNAT))
        assert fetch(site.cluster.client, VIP4, NFT_DNAT) == "b"


@pytest.mark.release
@pytest.mark.parametrize(("vip", "kind"), [(VIP4, TCP), (VIP6, UDP)], ids=["ipv4-tcp", "ipv6-udp"])
def test_a_vip_finds_the_node_whose_server_is_bound_to_it(vip, kind):
    with open_site(vip, kind) as site:
        a, b, _ = site.cluster
        servers = [site.start_server(node) for node in (a, b)]
        site.start_server(a, address="127.0.0.53")  # Like a stub resolver, this server is not the VIP's.
        learn(site, site.ask, PORT, {"a": "works", "b": "unknown", "c": "fails"})

        servers[0].close()
        time_recovery(site.ask)
        servers[1].close()
        wait_until(lambda: not site.ask() and has_outage(site), "the outage is reported", every=0.05)
        site.start_server(a)
        wait_until(lambda: site.ask() == "a", "a answers again", every=0.05)
        eventually(lambda: has_outage(site), False)


@pytest.mark.release
def test_a_vip_returns_to_a_server_that_binds_to_it_only_when_it_arrives():
    with open_site(kind=UDP) as site:
        a, b, _ = site.cluster
        a.vipctl("vip", "set", VIP4, "--nodes", "a,b", "--wait")
        servers = [site.start_server(node) for node in (a, b)]
        eventually(lambda: (site.ask(), get_states(site).get("a"))[1], "works")
        servers[0].close()
        time_recovery(site.ask)
        site.start_server(a)
        servers[1].close()
        eventually(lambda: (site.ask(), a.vipctl("vip", "show", VIP4)["readiness"]), lambda seen: seen[0] == "a", "the VIP returns")


@pytest.mark.release
def test_clients_that_all_use_one_source_port_are_told_apart():
    with open_site(kind=UDP) as site:
        sources = [f"10.77.0.{240 + i}" for i in range(N_CLIENTS)]
        ip_batch([f"addr add {source}/16 dev eth0" for source in sources], site.cluster.client)
        servers = [site.start_server(node, 123) for node in site.cluster]

        def ask():
            sources.append(sources.pop(0))
            with open_socket(site.cluster.client, VIP4, UDP) as client, contextlib.suppress(OSError):
                client.settimeout(0.3)
                client.bind((sources[0], 123))
                client.sendto(b"?", (VIP4, 123))
                return client.recv(16).decode()
            return None

        learn(site, ask, 123, {"a": "works", "b": "unknown", "c": "unknown"})
        servers[0].close()
        time_recovery(ask)


@pytest.mark.release
def test_a_name_server_that_replies_from_the_nodes_address_fails():
    with open_site(kind=UDP) as site:
        site.start_server(site.cluster["a"], 53, "0.0.0.0")
        site.resources.enter_context(contextlib.closing(start_dnsmasq(site.cluster["c"].netns, "c")))
        time_recovery(lambda: resolve(site.cluster.client, VIP4))
        assert get_states(site, 53)["a"] == "fails"


@pytest.mark.release
def test_the_ports_outlast_a_restart_of_vipd():
    with open_site() as site:
        servers = run_on_all(site, start_nginx)
        learn(site, lambda: fetch(site.cluster.client, VIP4), 80)
        restart_daemon(site.cluster["a"])
        stays(lambda: site.cluster["b"].vipctl("vip", "show", VIP4)["readiness"][0]["state"], "works", until=after(SETTLED_S))
        servers["a"].close()
        time_recovery(lambda: fetch(site.cluster.client, VIP4))


@pytest.mark.release
@pytest.mark.parametrize("fault", ["server", "firewall"])
def test_a_thousand_vips_leave_a_broken_holder_together(fault):
    with open_site() as site:
        a, client = site.cluster["a"], site.cluster.client
        vips = [str(ipaddress.ip_address("10.77.8.1") + i) for i in range(1000)]
        lines = [f"  v{i}: {{address: {vip}/16, stateless: true, prefer: {{a: 100}}}}" for i, vip in enumerate(vips)]
        document = a.data.parent / "vips.yaml"
        document.write_text("\n".join(["vips:", *lines, ""]))
        a.vipctl("apply", "-f", document, "--prune", "--wait")
        servers = run_on_all(site, start_nginx)
        # The client's neighbour table has no room for so many addresses.
        ip_batch([f"route add 10.77.8.0/22 via {a.ip4}"], client)
        for vip in vips * 3:
            wait_until(lambda vip=vip: fetch(client, vip) == "a", "a answers")
        for vip in (vips[0], vips[-1]):
            eventually(lambda vip=vip: get_states(site, 80, vip), ALL_WORK)

        start = time.monotonic()
        servers["a"].close() if fault == "server" else drop_port(a, 80)
        for vip in vips:
            with open_socket(client, vip, TCP) as connection:
                connection.setblocking(False)
                connection.connect_ex((vip, 80))
        ip_batch(["route del 10.77.8.0/22"], client)
        for vip in vips[::100]:
            wait_until(lambda vip=vip: fetch(client, vip) in ("b", "c"), "another node answers", every=0.05)
        print(f"clients failed for {time.monotonic() - start:.1f} s")
        eventually(lambda: [vip for vip in (vips[1], vips[500], vips[-1]) if a.has(vip)], [])


@pytest.mark.release
def test_an_outage_includes_the_time_on_each_node_without_a_server():
    with open_site() as site:
        a = site.cluster["a"]
        server = site.start_server(a)
        learn(site, site.ask, PORT, {"a": "works", "b": "unknown", "c": "unknown"})
        server.close()
        stopped_at = time.monotonic()
        wait_until(lambda: not site.ask() and list(get_states(site).values()) == ["fails"] * 3, "all nodes fail", every=0.05)
        site.start_server(a)
        wait_until(site.ask, "a answers again", every=0.05)
        length_s = time.monotonic() - stopped_at
        lengths = eventually(lambda: list_recorded_lengths(a.rows("history")))
        assert lengths == pytest.approx([length_s], abs=TOLERANCE_S)


def test_an_exclusive_vip_stays_and_has_an_outage():
    with open_site(stateless="no") as site:
        a = site.cluster["a"]
        servers = [site.start_server(node, address="0.0.0.0") for node in site.cluster]
        learn(site, site.ask, PORT)

        servers[0].close()
        wait_until(lambda: not site.ask() and has_outage(site), "the outage is reported", every=0.1)
        stays(lambda: a.has(VIP4))
        site.start_server(a, address="0.0.0.0")
        eventually(lambda: has_outage(site), False)


@pytest.mark.release
def test_a_scan_a_banned_host_and_a_firewall_that_admits_only_clients_are_harmless():
    with open_site() as site:
        a, client = site.cluster["a"], site.cluster.client
        ip_batch([f"addr add {STRANGER}/16 dev eth0"], client)
        for node in site.cluster:
            site.start_server(node, OTHER_PORT, "0.0.0.0")
            redirect = f"type nat hook prerouting priority 0; tcp dport {PORT} redirect to :{OTHER_PORT};"
            load_rules(node.netns, f"table ip host {{ chain nat {{ {redirect} }}; }}")
        learn(site, site.ask, PORT)

        def scan():
            for kind in (TCP, UDP):
                for port in range(9000, 9050):
                    with open_socket(client, VIP4, kind) as scanner:
                        scanner.setblocking(False)
                        scanner.connect_ex((VIP4, port))
                        with contextlib.suppress(OSError):
                            scanner.send(b"?")

        add_filter(a.netns, "inet host", "input", f"ip saddr {STRANGER} tcp dport {OTHER_PORT} reject with tcp reset")
        assert_calm(site, lambda: (scan(), site.ask(source=STRANGER)))
        for node in site.cluster:
            drop_port(node, OTHER_PORT, f"ip saddr {{ {', '.join(other.ip4 for other in site.cluster)} }}")
        eventually(lambda: (site.ask(), get_states(site))[1], {"a": "works", "b": "unknown", "c": "unknown"})
        assert site.ask() == "a" and {row["port"] for row in a.vipctl("vip", "show", VIP4)["readiness"]} == {PORT}


@pytest.mark.release
def test_a_restart_of_a_second_and_a_retired_port_move_nothing():
    with open_site() as site:
        a = site.cluster["a"]
        servers = [site.start_server(node, address="0.0.0.0") for node in site.cluster]
        retired = [site.start_server(node, OTHER_PORT, "0.0.0.0") for node in site.cluster]
        learn(site, site.ask, PORT)
        learn(site, lambda: site.ask(OTHER_PORT), OTHER_PORT)

        servers[0].close()
        stays(site.ask, None, until=after(1))
        site.start_server(a, address="0.0.0.0")
        assert_calm(site, site.ask)

        for server in retired:
            server.close()
        stays(lambda: (site.ask(OTHER_PORT), site.ask(), has_outage(site)), (None, "a", False), until=after(4 * SETTLED_S), every=0.1)


@pytest.mark.release
def test_passive_ftp_and_outgoing_flows_have_no_ports():
    with open_site() as site:
        a, client = site.cluster["a"], site.cluster.client

        def make_command(directory):
            directory.chmod(0o555)
            options = ["listen=YES", "anonymous_enable=YES", "ftp_username=daemon", f"anon_root={directory}", "isolate_network=NO",
                       f"secure_chroot_dir={directory}", "pasv_min_port=30000", "pasv_max_port=30002", "seccomp_sandbox=NO"]  # fmt: skip
            (directory / "conf").write_text("\n".join([*options, ""]))
            return ["vsftpd", directory / "conf"]

        def list_files():
            with ftplib.FTP(VIP4, "anonymous", timeout=5) as session:
                session.nlst()

        def query_upstream():
            for port in range(N_CLIENTS):
                with open_socket(a.netns, VIP4, UDP) as resolver, open_socket(client, VIP4, UDP) as upstream:
                    resolver.bind((VIP4, 40000))
                    upstream.bind((CLIENTS[0], 5300 + port))
                    resolver.sendto(b"?", upstream.getsockname())
                    upstream.sendto(b"!", upstream.recvfrom(1)[1])

        site.resources.enter_context(contextlib.closing(Process(a.netns, 21, make_command)))
        stays(lambda: (kernel.inside(client, list_files), query_upstream(), a.has(VIP4))[2], until=after(SETTLED_S), every=0.2)
        assert {row["port"] for row in a.vipctl("vip", "show", VIP4)["readiness"]} == {21}


@pytest.mark.release
def test_the_counts_leave_probes_out_and_the_ports_go_with_the_vip():
    with open_site(stateless="no") as site:
        a, b, _ = site.cluster
        server = site.start_server(a, address="0.0.0.0")
        site.serve_clients()
        eventually(lambda: get_states(site), {"a": "works", "b": "fails", "c": "fails"})
        server.close()
        assert site.ask() is None
        eventually(lambda: get_states(site)["a"], "fails")

        counts = {"protocol": "tcp", "port": PORT, "attempts": N_CLIENTS + 1, "answers": N_CLIENTS, "refusals": 1}
        eventually(lambda: [{key: row[key] for key in counts} for row in b.vipctl("vip", "show", VIP4)["clients"]], [counts])
        assert f'protocol="tcp",port="{PORT}"}} {N_CLIENTS + 1}' in a.vipctl_raw("metrics").stdout

        cut_power([a])
        wait_until(lambda: not site.ask() and b.vipctl("vip", "show", VIP4).get("outage"), "the outage is reported")
