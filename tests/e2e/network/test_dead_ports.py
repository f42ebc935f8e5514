"""Tests that refused clients show a stopped server, without any check (docs/design/serving.md)."""

import time

import pytest

from cluster import wait_until
from outage_client import TOLERANCE_S, list_recorded_lengths
from plain_site import N_CLIENTS, OTHER_PORT, PORT, TCP, UDP, VIP4, VIP6, open_site, open_socket
from stories import cut_power
from waits import eventually, stays


@pytest.mark.in_ci("ipv4-tcp")
@pytest.mark.parametrize(("vip", "kind"), [(VIP4, TCP), (VIP6, UDP)], ids=["ipv4-tcp", "ipv6-udp"])
def test_a_stateless_vip_finds_the_node_whose_server_runs(vip, kind):
    with open_site(vip, kind) as site:
        a, b, _ = site.cluster
        servers = [site.start_server(node) for node in (a, b)]
        site.start_server(a, address="127.0.0.53")  # Like a stub resolver, this server is not the VIP's.
        site.serve_clients()

        servers[0].close()
        stopped_at = time.monotonic()
        wait_until(lambda: site.ask() == "b", "b answers", every=0.05)
        print(f"clients failed for {time.monotonic() - stopped_at:.2f} s")
        assert "the server on a stopped listening" in a.vipctl_raw("history", "-o", "json").stdout

        servers[1].close()
        assert "port 8080" in wait_until(site.ask_and_get_problems, "the outage is reported", every=0.05)
        site.start_server(a)
        wait_until(lambda: site.ask() == "a", "a answers again", every=0.05)
        eventually(site.get_problems, "")


@pytest.mark.release
def test_a_vip_returns_to_a_server_that_binds_to_it_only_when_it_arrives():
    with open_site(kind=UDP) as site:
        a, b, _ = site.cluster
        a.vipctl("vip", "set", VIP4, "--nodes", "a,b", "--wait")
        servers = [site.start_server(node) for node in (a, b)]
        site.serve_clients()
        servers[0].close()
        wait_until(lambda: site.ask() == "b", "b answers", every=0.05)
        site.start_server(a, address=a.ip4)
        servers[1].close()
        wait_until(lambda: not site.ask() and a.has(VIP4), "the VIP returns", every=0.05)


@pytest.mark.release
def test_an_outage_includes_the_time_on_each_node_without_a_server():
    with open_site() as site:
        a = site.cluster["a"]
        server = site.start_server(a)
        site.serve_clients()
        server.close()
        stopped_at = time.monotonic()
        wait_until(lambda: not site.ask() and a.vipctl("vip", "show", VIP4).get("outage"), "the VIP has an outage", every=0.05)
        site.start_server(a)
        wait_until(site.ask, "a answers again", every=0.05)
        length_s = time.monotonic() - stopped_at
        lengths = eventually(lambda: list_recorded_lengths(a.rows("history")))
        assert lengths == pytest.approx([length_s], abs=TOLERANCE_S)


@pytest.mark.release
def test_a_server_may_start_after_the_vip_has_returned():
    with open_site() as site:
        a, b, _ = site.cluster
        server = site.start_server(a)
        site.serve_clients()
        site.cluster.move(VIP4, b)
        server.close()
        site.cluster.move(VIP4, a)
        eventually(lambda: b.has(VIP4), False)

        for _ in range(N_CLIENTS):
            site.ask()
        site.assert_harmless(lambda: None)


def test_an_exclusive_vip_stays_and_has_an_outage():
    with open_site(stateless="no") as site:
        a, b, _ = site.cluster
        server = site.start_server(a)
        site.start_server(b)
        site.serve_clients()

        server.close()
        assert "no server on a listens at TCP port 8080" in wait_until(site.ask_and_get_problems, "it is reported", every=0.05)
        stays(lambda: a.has(VIP4))
        site.start_server(a)
        eventually(site.get_problems, "")


def test_refusals_beside_a_running_server_are_harmless():
    with open_site() as site:
        a = site.cluster["a"]
        site.assert_harmless(site.ask)  # This port has never served.

        site.start_server(a)
        retired = site.start_server(a, OTHER_PORT)
        site.serve_clients()
        site.serve_clients(OTHER_PORT)
        retired.close()
        site.assert_harmless(lambda: site.ask(OTHER_PORT))

        a.exec("nft", f"add table inet host; add chain inet host input {{ type filter hook input priority 0; }}; "
               f"add rule inet host input tcp dport {PORT} reject with tcp reset")  # fmt: skip
        assert site.ask() is None
        site.assert_harmless(site.ask)


@pytest.mark.release
def test_late_answers_to_an_outgoing_flow_are_harmless():
    with open_site(kind=UDP) as site, open_socket(site.cluster.client, VIP4, UDP) as upstream:
        upstream.bind(("", OTHER_PORT))
        upstream.connect((VIP4, PORT))
        with open_socket(site.cluster["a"].netns, VIP4, UDP) as resolver:
            resolver.bind((VIP4, PORT))
            for _ in range(N_CLIENTS):
                resolver.sendto(b"?", upstream.getsockname())
        site.assert_harmless(site.ask)


@pytest.mark.release
def test_the_counts_are_shown_and_the_ports_go_with_the_vip():
    with open_site(stateless="no") as site:
        a, b, _ = site.cluster
        server = site.start_server(a)
        site.serve_clients()
        server.close()
        assert site.ask() is None

        counts = [{"protocol": "tcp", "port": PORT, "attempts": N_CLIENTS + 1, "answers": N_CLIENTS, "refusals": 1}]
        eventually(lambda: b.vipctl("vip", "show", VIP4)["clients"], counts)
        assert f"{PORT}/tcp: {N_CLIENTS} of {N_CLIENTS + 1} answered" in b.vipctl_raw("status").stdout
        assert f'protocol="tcp",port="{PORT}"}} {N_CLIENTS + 1}' in a.vipctl_raw("metrics").stdout

        cut_power([a])  # No other node has ever had a server.
        wait_until(lambda: site.ask() or "clients are refused" in " ".join(b.vipctl_raw("status").stdout.split()), "it is reported")
