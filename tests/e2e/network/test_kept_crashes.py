"""Tests when clients learn that the node with their connections has died (docs/design/kept-connections.md#the-grace)."""

import contextlib
import select
import signal
import time

import pytest

from cluster import CALM, PATIENCE_S, ip_batch, wait_until
from reported import has_logged
from service_probes import read_metric
from stories import cut_power
from test_kept_connections import (
    BEYOND_GRACE_S,
    BRISK,
    EXCLUSIVE_VIP,
    FORWARDED_PORT,
    PORT,
    VIP4,
    VIPS,
    close,
    count_retransmissions,
    exchange,
    expect_reset,
    keep_exchanging,
    open_site,
)
from waits import after

GRACE_S = 5
SLACK_S = 0.8  # This is less than the pause before a second tickle ACK.


@pytest.mark.release
def test_a_client_whose_reset_was_withheld_need_not_send_again():
    """No node but the dead one knew these connections, so they get no tickle ACK."""
    with open_site() as site:
        a = site.cluster["a"]
        ip_batch([f"route add {vip} dev eth0 rto_min 100s" for vip in VIPS], site.cluster.client)
        for node in site.cluster:
            site.forward_port(node)
        site.add_vips()
        pairs = site.connect(a, count=150, port=FORWARDED_PORT)
        exchange(pairs)
        cut_power([a])
        site.wait_until_taken_from(a)
        n_before = [count_retransmissions(client) for client, _ in pairs]
        for client, _ in pairs:
            client.send(b"q")
        expect_reset(pairs)
        assert [count_retransmissions(client) for client, _ in pairs] == n_before


@pytest.mark.release
@pytest.mark.parametrize("returns", [True, False])
def test_a_stopping_keeper_waits_for_its_lease_as_long_as_any_other(returns):
    with open_site(BRISK) as site:
        a, b, _ = site.cluster
        b.vipctl("settings", "set", "drain-timeout=1h")
        site.add_vips()
        pairs = site.connect(a)
        a.signal(signal.SIGTERM)
        site.wait_until_kept(a, len(pairs))
        site.cluster.isolate("a")
        wait_until(lambda: has_logged(a, "lease-lost"), "a has lost its lease")
        if returns:
            site.cluster.heal()
            keep_exchanging(pairs, until=after(BEYOND_GRACE_S))
            assert a.running
            close(pairs)
        else:
            expect_reset(pairs)
        assert a.process.wait(PATIENCE_S) == 0


def test_a_keeper_that_is_told_to_stop_at_once_leaves_no_route():
    with open_site(BRISK) as site:
        a, _, _ = site.cluster
        site.add_vips()
        pairs = site.connect(a)
        a.signal(signal.SIGTERM)
        site.wait_until_kept(a, len(pairs))
        a.signal(signal.SIGTERM)
        assert a.process.wait(PATIENCE_S) == 0
        for family in ("-4", "-6"):
            assert a.exec("ip", family, "route", "show", "table", "all", "proto", "119").stdout == ""
            assert "119" not in a.exec("ip", family, "rule").stdout


def measure_resets(clients, began_at):
    """Returns after how many seconds each of the named sockets has been reset."""
    delays = {}
    while len(delays) < len(clients):
        ready = select.select([client for name, client in clients.items() if name not in delays], [], [], PATIENCE_S)[0]
        assert ready, f"only these clients were reset: {delays}"
        delays |= {name: round(time.monotonic() - began_at, 2) for name, client in clients.items() if client in ready}
    return delays


@pytest.mark.release
@pytest.mark.parametrize("profile", [pytest.param(None, id="default", marks=pytest.mark.short_lease), pytest.param(CALM, id="calm")])
@pytest.mark.parametrize("role", ["owner", "keeper"])
@pytest.mark.parametrize("fault", ["power", "kill"])
def test_after_a_crash_only_the_grace_delays_the_resets(profile, role, fault, say):
    with open_site(profile) as site:
        a, b, c = site.cluster
        c.vipctl("leader", "transfer", "c", "--wait")
        for node in site.cluster:
            site.forward_port(node)
        site.add_vips()
        site.cluster.add_vip(f"{EXCLUSIVE_VIP}/16", "--prefer", "a=100,b=50")
        site.cluster.move(EXCLUSIVE_VIP, a)
        kinds = [(vip, PORT, style) for vip in (*VIPS, EXCLUSIVE_VIP) for style in ("busy", "idle")]
        kinds += [(vip, FORWARDED_PORT, "busy") for vip in VIPS]
        clients = {kind: site.connect(a, [kind[0]], port=kind[1])[0][0] for kind in kinds}
        wait_until(lambda: read_metric(b, "vipd_connections_learned_total") >= 6, "b knows the sockets", every=0.1)
        if role == "keeper":
            site.move(b)
            site.wait_until_kept(a, 6)

        if fault == "power":
            cut_power([a])
        else:
            a.kill()
        began_at = time.monotonic()
        if fault == "kill":
            wait_until(lambda: b.has(VIP4) or c.has(VIP4), "another node has the VIP")
        for (_, _, style), client in clients.items():
            if style == "busy":
                with contextlib.suppress(ConnectionResetError):  # A tickle ACK may have had the client reset already.
                    client.send(b"q")
        delays = measure_resets(clients, began_at)
        exclusive_s = delays[EXCLUSIVE_VIP, PORT, "idle"]
        say(f"exclusive: {exclusive_s} s, stateless: {max(delays.values())} s")
        assert max(delays.values()) < exclusive_s + GRACE_S + SLACK_S, delays
