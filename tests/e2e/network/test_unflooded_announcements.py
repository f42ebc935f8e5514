"""Tests planned moves in a fabric that floods no announcements between its switches, as EVPN with ARP suppression does."""

import socket

import pytest

import kernel
from cluster import CALM, Cluster, run, wait_until
from strict_switch import ETH_P_ARP, StrictSwitch
from waits import after, stays

ARP_REQUEST_HEADER = bytes.fromhex("0001 0800 06 04 0001")
REFERRAL_S = 1  # A former owner has sent its referrals by then, unless it stalls.

# The client shares a switch with a. Its requests for VIPs stay there, so b does not know the client.
FABRIC = """table bridge fabric {
    chain passing {
        type filter hook forward priority 0;
        iifname p-client oifname != p-a arp operation request arp daddr ip 10.77.1.0/24 drop
        iifname p-client oifname != p-a icmpv6 type nd-neighbor-solicit ip6 daddr ff02::1:ff01:0/112 drop
        iifname p-b oifname { p-a, p-client } ether daddr ff:ff:ff:ff:ff:ff arp saddr ip 10.77.1.0/24 arp daddr ip 10.77.1.0/24 drop
        iifname p-b oifname { p-a, p-client } icmpv6 type nd-neighbor-advert ip6 daddr ff02::1 drop
    }
}
"""


def ping(cluster, vip):
    return kernel.inside(cluster.client, lambda: run("ping", "-c1", "-W0.3", vip, check=False)).returncode == 0


def add_used_vips(cluster, prefixes, stateless):
    """Adds VIPs on a, and returns their addresses once the client has entries for them that it never verifies."""
    vips = [prefix.partition("/")[0] for prefix in prefixes]
    kernel.sysctl(cluster.client, ipv4__neigh__eth0__delay_first_probe_time=3600, ipv6__neigh__eth0__delay_first_probe_time=3600)
    cluster["a"].vipctl("vip", "add", *prefixes, "--nodes", "a,b", "--prefer", "a=100", "--stateless", stateless, "--wait")
    wait_until_served(cluster, vips)
    return vips


def wait_until_served(cluster, vips):
    for vip in vips:
        wait_until(lambda vip=vip: ping(cluster, vip), f"the client reaches {vip}")


def ask_for(vip, sources):
    """Sends an ARP request for the VIP from each of the addresses."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link:
        link.bind(("eth0", 0))
        mac = link.getsockname()[4]
        for source in sources:
            request = ARP_REQUEST_HEADER + mac + socket.inet_aton(source) + bytes(6) + socket.inet_aton(vip)
            link.sendto(request, ("eth0", ETH_P_ARP, 0, 0, b"\xff" * 6))


def build_fabric(cluster):
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=FABRIC))


def move_to_b(cluster, vips):
    cluster["a"].vipctl("drain", "a")
    wait_until(lambda: cluster["b"].addresses() >= set(vips) and not cluster["a"].addresses() & set(vips), "the VIPs are on b")


@pytest.mark.in_ci("yes")
@pytest.mark.parametrize("stateless", ["yes", "no"])
def test_a_client_on_the_former_owners_switch_follows_a_move(stateless):
    with Cluster(3, profile=CALM, separate=True) as cluster:
        cluster.start().wait_formed()
        build_fabric(cluster)
        vips = add_used_vips(cluster, [cluster.vip4(0), cluster.vip6(0)], stateless)
        move_to_b(cluster, vips)
        wait_until_served(cluster, vips)


@pytest.mark.release
def test_referrals_stay_within_the_limit_of_a_switch():
    """The client stands for 30 hosts that have asked for the VIP."""
    sources = [f"10.77.3.{1 + number}" for number in range(30)]
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, _, _ = cluster.start().wait_formed()
        build_fabric(cluster)
        [vip] = add_used_vips(cluster, [cluster.vip4(0)], "no")
        kernel.inside(cluster.client, lambda: ask_for(vip, sources))
        with StrictSwitch(cluster) as switch:
            move_to_b(cluster, [vip])

            def list_referred_sources():
                return {frame.text.split()[-1] for frame in switch.frames[a.name] if frame.text.startswith(f"request from {vip} ")}

            wait_until(lambda: switch.shut or list_referred_sources() >= set(sources), "a has referred all clients")


@pytest.mark.release
def test_a_former_owner_that_hears_the_announcement_is_silent():
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, _, _ = cluster.start().wait_formed()
        [vip] = add_used_vips(cluster, [cluster.vip4(0)], "no")
        move_to_b(cluster, [vip])
        with StrictSwitch(cluster) as switch:
            stays(lambda: [frame for frame in switch.frames[a.name] if f"from {vip} " in frame.text], [], until=after(REFERRAL_S))
