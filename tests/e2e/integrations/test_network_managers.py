"""Tests that the owner of VIPs keeps its own addresses and routes, and its VIPs, when a network manager configures its interface again.
For a longer run, set RECONFIGURATIONS=200."""

import json
import os

import pytest

import kernel
from cluster import CALM, Cluster, ip, run, wait_until
from network_managers import ROUTED_SUBNET, run_network_manager

RECONFIGURATIONS = int(os.environ.get("RECONFIGURATIONS", 2))
VIP4, VIP6 = "10.77.1.1", "fd77::1:1"
VIPD_PROTOCOLS = ("118", "119")
NETWORKD_IS_DONE = "/usr/lib/systemd/systemd-networkd-wait-online --interface eth0 --timeout 60"
RECONFIGURE = {
    "networkd": f"networkctl reconfigure eth0 && {NETWORKD_IS_DONE}",
    "netplan": f"netplan apply && {NETWORKD_IS_DONE}",
    "NetworkManager": "nmcli connection up eth0",
    "ifupdown": "ifdown eth0 && ifup eth0",
}


def list_missing_configuration(node):
    """Returns the names of the host's addresses and routes that eth0 lacks."""
    present = set()
    for family in ("4", "6"):
        routes = json.loads(ip("-j", f"-{family}", "-n", node.netns, "route", "show", "dev", "eth0").stdout)
        present |= {route["dst"].replace("default", f"default{family}") for route in routes if route.get("protocol") not in VIPD_PROTOCOLS}
    for address in kernel.addresses(node.netns):
        if address.text == node.ip4:
            present.add("address4")
        elif address.text.startswith("fd77:") and address.text != VIP6 and not address.tentative:
            present.add("address6")
    return {"address4", "address6", "default4", "default6", "10.77.0.0/16", "fd77::/64", ROUTED_SUBNET} - present


def wait_host_configured(node):
    try:
        wait_until(lambda: not list_missing_configuration(node), "the host has its addresses and routes", every=0.1)
    finally:
        print("missing:", list_missing_configuration(node))


def wait_vips_answer(cluster):
    for vip in (VIP4, VIP6):
        ping = ("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", vip)
        wait_until(lambda: run(*ping, check=False).returncode == 0, f"{vip} answers")


@pytest.mark.in_ci("networkd-static", "NetworkManager-dhcp")
@pytest.mark.limit(300 + 10 * RECONFIGURATIONS)
@pytest.mark.parametrize("manager, method", [("networkd", "static"), ("netplan", "dhcp"), ("NetworkManager", "dhcp"), ("ifupdown", "dhcp")])
def test_owner_keeps_its_addresses_and_routes(manager, method):
    with Cluster(1, profile=CALM, separate=True) as cluster, run_network_manager(cluster["a"], manager, method) as host:
        node = cluster["a"]
        wait_host_configured(node)
        cluster.start().wait_formed()
        node.vipctl("vip", "add", f"{VIP4}/16", f"{VIP6}/64", "--wait")
        for _ in range(RECONFIGURATIONS):
            host.run("sh", "-c", RECONFIGURE[manager])
            wait_host_configured(node)
            wait_vips_answer(cluster)
