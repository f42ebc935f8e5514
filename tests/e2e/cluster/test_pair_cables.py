"""Tests a pair with the gateway as its arbiter, while the cable of the VIP's owner passes only some frames."""

import contextlib
import socket
import struct
import time

import pytest

import kernel
from cluster import CALM, SHORT_LEASE, ip_batch, run, wait_until
from gateways import filter_frames
from pairs import GATEWAY, Pair
from waits import stays

PROMISE_S = 3  # of the timing CALM
GATEWAY6 = "fe80::77"
GATEWAY6_GROUP = "ff02::1:ff00:77"
ETH_P_ALL, SO_TIMESTAMP = 3, 29
each_family = pytest.mark.parametrize("gateway", [GATEWAY, GATEWAY6], ids=["ipv4", "ipv6"])


@contextlib.contextmanager
def serve_vip_on_a(gateway):
    with Pair("gateway", gateway, profile=CALM) as pair:
        ip_batch([f"addr add {GATEWAY6}/64 dev eth0 nodad"], pair.client)
        a, _ = pair.form()
        vip = pair.vip4(0)
        pair.add_vip(vip)
        pair.move(vip, a)
        pair.wait_paired()
        yield pair, vip


@pytest.mark.in_ci("ipv4")
@each_family
def test_requests_for_the_gateway_prevent_a_takeover(gateway):
    with serve_vip_on_a(gateway) as (pair, vip):
        a, b = pair
        if gateway == GATEWAY6:
            # Unlike a network card, a veth interface also receives the groups that the host has not joined.
            wait_until(lambda: GATEWAY6_GROUP in b.exec("ip", "maddr", "show", "dev", "eth0").stdout, "b joins", every=0.1)
        request = f"ip6 daddr {GATEWAY6_GROUP}" if gateway == GATEWAY6 else f"arp daddr ip {GATEWAY}"
        filter_frames(pair.bridge, "p-a", f"{request} accept", "drop")
        time.sleep(PROMISE_S + 2)  # The absence of a change is what is tested.
        stays(lambda: a.has(vip) and not b.has(vip))

        pair.power_off(a)
        assert pair.wait_held(vip) == [b]


@pytest.mark.in_ci("ipv6")
@each_family
def test_the_gateways_own_requests_extend_no_lease(gateway):
    with serve_vip_on_a(gateway) as (pair, vip):
        a, b = pair
        sought = "fe80::99" if gateway == GATEWAY6 else vip.split("/")[0]

        def ask_until_b_holds():
            ip_batch(["neigh flush dev eth0"], pair.client)
            source = f"{gateway}%eth0" if gateway == GATEWAY6 else gateway
            run("ip", "netns", "exec", pair.client, "ping", "-c1", "-W0.2", "-I", source, sought, check=False)
            return b.has(vip)

        filter_frames(pair.bridge, "p-a", "drop")
        wait_until(ask_until_b_holds, "b takes over")
        stays(lambda: not a.has(vip))


@pytest.mark.release
def test_failover_behind_a_switch_that_limits_arp():
    with serve_vip_on_a(GATEWAY) as (pair, vip):
        a, b = pair
        # Without a bound on the probes, their number would grow with the VIPs.
        for number in range(1, 4):
            pair.add_vip(pair.vip4(number))
            pair.move(pair.vip4(number), a)
        pair.move(vip, a)
        filter_frames(pair.bridge, "p-b", "ether type arp limit rate over 15/second burst 15 packets drop")
        pair.power_off(a)
        wait_until(lambda: b.has(vip), "b takes over")


def read_arp_times(capture):
    """Returns the times in seconds at which the captured port has received ARP frames."""
    times = []
    with contextlib.suppress(BlockingIOError):
        while True:
            frame, ancillary, _, source = capture.recvmsg(64, 64, socket.MSG_DONTWAIT)
            if frame[12:14] == b"\x08\x06" and source[2] != socket.PACKET_OUTGOING:
                seconds, microseconds = struct.unpack("ll", ancillary[0][2])
                times.append(seconds + microseconds / 1e6)
    return times


def count_peak(times):
    return max(sum(begin <= at < begin + 1 for at in times) for begin in times)


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize(("n_vips", "rate"), [(1, 0), (3, 0), (12, 5)])
@pytest.mark.short_lease
def test_a_takeover_sends_at_most_15_arp_frames_a_second(n_vips, rate, say):
    with Pair("gateway", profile=SHORT_LEASE) as pair:
        a, b = pair.form()
        a.vipctl("settings", "set", f"announce.rate={rate}")
        vips = [pair.vip4(number).split("/")[0] for number in range(n_vips)]
        for vip in vips:
            pair.add_vip(f"{vip}/16", "--prefer", "a")
        # The new owner sends a request to each client that has asked for the VIP.
        for client in (f"10.77.9.{number}" for number in range(1, 13)):
            ip_batch([f"addr add {client}/16 dev eth0", "neigh flush dev eth0"], pair.client)
            run("ip", "netns", "exec", pair.client, "ping", "-c1", "-I", client, vips[0])
        with kernel.inside(pair.bridge, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)) as capture:
            capture.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
            pair.power_off(a)
            capture.bind(("p-b", ETH_P_ALL))
            wait_until(lambda: all(b.has(vip) for vip in vips), "b takes over")
            time.sleep(3)  # This is the time in which announcements are counted.
            times = read_arp_times(capture)
    peak = count_peak(times)
    say(f"{len(times)} frames, at most {peak} in a second")
    assert peak <= 15
