"""Tests realistic host configurations. A held VIP must be reachable, and the host must not use it as its own source address."""

import json
import subprocess
import time

import control
import pytest

from cluster import CALM, UNSAFE, Cluster, ip, ip_batch, run, wait_until
from witness import spawn


@pytest.fixture(scope="module")
def cluster():
    with Cluster(1, profile=CALM, separate=True) as made:
        node = made["a"]
        node.extra["interfaces"] = None
        lines = [f"link add r-a type veth peer name lan1 netns {node.netns}", "link set r-a master br0 up"]
        ip_batch(lines, made.bridge)
        ip_batch(["link set lan1 up"], node.netns)
        ip("-n", made.client, "addr", "add", "10.88.0.250/16", "dev", "eth0")
        made.start().wait_formed()
        yield made


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def list_routes(node, *args):
    return ip("-n", node.netns, "route", "show", *args).stdout


def get_source_address(node, to):
    return json.loads(ip("-j", "-n", node.netns, "route", "get", to).stdout)[0]["prefsrc"]


def test_vip_installs_and_repairs_the_route_of_its_subnet(cluster):
    """vipd adds the route of a VIP's subnet if the interface has no address in that subnet. It removes
    the route together with the last VIP of that subnet."""
    node = cluster["a"]
    before = list_routes(node)
    node.vipctl("vip", "add", "10.88.1.1/16", "10.88.1.2/16", "--dev", "eth0", "--wait")
    wait_until(lambda: client_can_ping(cluster, "10.88.1.1"), "it answers")
    assert get_source_address(node, "10.88.0.250") not in ("10.88.1.1", "10.88.1.2")
    node.vipctl("vip", "set", "10.88.1.2", "--route", "198.51.100.0/24 via 10.88.0.250", "--rule", "from 10.88.1.2 table 9", "--wait")
    wait_until(lambda: "198.51.100.0/24" in list_routes(node), "a route of its own")
    # Delete vipd's routes and rules, as network managers do with those that they do not know.
    ip_batch(["route flush proto 118", "route flush proto 119", "rule del from 10.88.1.2"], node.netns)
    wait_until(lambda: client_can_ping(cluster, "10.88.1.1"), "it answers again")
    wait_until(lambda: "198.51.100.0/24" in list_routes(node), "its route is back")
    wait_until(lambda: "10.88.1.2" in ip("-n", node.netns, "rule").stdout, "its rule is back")
    node.vipctl("vip", "del", "10.88.1.1", "--wait")
    assert "10.88.0.0/16" in list_routes(node)
    node.vipctl("vip", "del", "10.88.1.2", "--wait")
    wait_until(lambda: list_routes(node) == before, "the route is gone")


def test_repeatedly_deleted_route_is_restored_with_backoff(cluster):
    node = cluster["a"]
    node.vipctl("vip", "add", "10.88.1.3/16", "--dev", "eth0", "--wait")
    mark = len(node.log_text())
    remove = "while :; do ip route flush proto 118; sleep 0.01; done"
    with spawn(["ip", "netns", "exec", node.netns, "sh", "-c", remove], stderr=subprocess.DEVNULL) as remover:
        wait_until(lambda: "keeps removing a route or rule" in node.log_text()[mark:], "it is told")
        remover.kill()
    wait_until(lambda: "10.88.0.0/16" in list_routes(node), "it is back")
    node.vipctl("vip", "del", "10.88.1.3", "--wait")


def test_vip_can_name_its_interface_by_an_alternative_name(cluster):
    node = cluster["a"]
    ip("-n", node.netns, "link", "property", "add", "dev", "eth0", "altname", "wan0")
    wait_until(lambda: "wan0" in str(node.vipctl("node", "show", "a")["links"]), "the cluster knows")
    node.vipctl("vip", "add", "10.77.1.9/16", "--dev", "wan0", "--wait")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.9"), "it answers")
    node.vipctl("vip", "del", "10.77.1.9", "--wait")


def test_host_uses_its_own_address_as_source(cluster):
    """The host's own address must be the source even if it is a /32 that was added again after the VIP."""
    node = cluster["a"]
    node.vipctl("vip", "add", "10.77.1.1/16", "--dev", "eth0", "--wait")
    ip_batch(
        [
            f"addr del {node.ip4}/16 dev eth0",
            f"addr add {node.ip4}/32 dev eth0",
            "route add 10.77.0.0/16 dev eth0",
            "route add default via 10.77.0.250 dev eth0 onlink",
        ],
        node.netns,
    )
    destinations = ("198.51.100.1", "10.77.0.250", "10.77.0.199")
    wait_until(lambda: {get_source_address(node, to) for to in destinations} == {node.ip4}, "the VIP is behind the own address")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.1"), "it answers")
    wait_until(lambda: node.vipctl_raw("vip", "add", "10.77.1.4/16", "--wait").returncode == 0, "the route tells the interface")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.4"), "it answers")
    node.vipctl("vip", "del", "10.77.1.4", "--wait")
    ip_batch(["route del default", "route del 10.77.0.0/16 dev eth0",
              f"addr del {node.ip4}/32 dev eth0", f"addr add {node.ip4}/16 dev eth0"],
             node.netns)  # fmt: skip
    node.vipctl("vip", "del", "10.77.1.1", "--wait")


def test_host_with_only_a_link_local_address_uses_it_as_source(cluster):
    """Without vipd's rules, Linux would choose the VIP as the source for every destination beyond the link."""
    node = cluster["a"]
    ip("-n", node.netns, "addr", "del", f"{node.ip6}/64", "dev", "eth0")
    node.vipctl("vip", "add", "fd77::1:1/64", "--dev", "eth0", "--wait")
    wait_until(lambda: client_can_ping(cluster, "fd77::1:1"), "it answers")
    wait_until(lambda: get_source_address(node, "fd77::c").startswith("fe80:"), "a neighbour")
    ip("-n", node.netns, "route", "add", "2001:db8::/32", "via", "fd77::c")
    wait_until(lambda: get_source_address(node, "2001:db8::1").startswith("fe80:"), "behind a gateway")
    wait_until(lambda: node.exec("ping", "-c", "1", "-W", "1", "fd77::c", check=False).returncode == 0, "it speaks to a neighbour")
    node.vipctl("vip", "set", "fd77::1:1", "--source", "yes", "--route", "2001:db8:9::/48 via fd77::c")
    wait_until(lambda: get_source_address(node, "2001:db8:9::1") == "fd77::1:1", "the VIP where that is asked for")
    assert get_source_address(node, "2001:db8::1").startswith("fe80:")
    ip("-n", node.netns, "route", "del", "2001:db8::/32")
    wait_until(lambda: ip("-n", node.netns, "route", "get", "2001:db8::1", check=False).returncode != 0, "a route that went")
    ip("-n", node.netns, "addr", "add", f"{node.ip6}/64", "dev", "eth0", "nodad")
    wait_until(lambda: get_source_address(node, "fd77::c") == node.ip6, "the host's own address")
    wait_until(lambda: "119" not in ip("-n", node.netns, "-6", "rule").stdout, "no rules")
    node.vipctl("vip", "del", "fd77::1:1", "--wait")


def test_routes_are_still_copied_after_their_notifications_have_overflowed():
    with Cluster(1, profile=CALM) as single:
        node = single["a"]
        ip("-n", node.netns, "addr", "del", f"{node.ip6}/64", "dev", "eth0")
        single.start().wait_formed()
        node.vipctl("vip", "add", "fd77::1:1/64", "--dev", "eth0", "--wait")

        def add_route_and_wait_for_copy(number):
            ip("-n", node.netns, "route", "add", f"2001:db8:{number}::/48", "via", "fe80::c", "dev", "eth0")
            show = ("-6", "-n", node.netns, "route", "show", "table", "all", f"2001:db8:{number}::/48")
            wait_until(lambda: "src fe80:" in ip(*show).stdout, f"route {number} is copied")

        add_route_and_wait_for_copy(1)
        add_route_and_wait_for_copy(2)
        node.stop()
        ip_batch(["route add 2001:db8:ff::/48 dev eth0", "route del 2001:db8:ff::/48 dev eth0"] * 1000, node.netns)
        node.cont()
        for number in range(3, 30):  # Updates for other reasons may still find the first ones.
            add_route_and_wait_for_copy(number)


@pytest.mark.parametrize("vip, old, new, remote", [("10.77.1.1/16", "10.77.0.250", "10.77.0.199", "198.51.100.1"),
                                                   ("fd77::1:1/64", "fd77::c", "fd77::fe:20", "2001:db8::1")])  # fmt: skip
def test_source_vip_follows_a_new_gateway_of_the_host(vip, old, new, remote):
    """The VIP's copy of the default route hides the host's own, so a stale copy would cut the host off."""
    with Cluster(1, profile=CALM) as single:
        node = single["a"]
        ip("-n", node.netns, "route", "add", "default", "via", old, "proto", "dhcp", "metric", "1024")
        single.start().wait_formed()
        single.add_vip(vip, "--source", "yes")

        def vip_sends_through(gateway):
            route = json.loads(ip("-j", "-n", node.netns, "route", "get", remote).stdout)[0]
            return (route["gateway"], route["prefsrc"]) == (gateway, vip.split("/")[0])

        wait_until(lambda: vip_sends_through(old), "the VIP uses the host's gateway")
        ip("-n", node.netns, "route", "replace", "default", "via", new, "proto", "dhcp", "metric", "1024")
        wait_until(lambda: vip_sends_through(new), "the VIP uses the new gateway")


def test_deprecated_host_address_remains_the_source(cluster):
    """The router withdraws the prefix, which deprecates the host's address. Linux still uses that address
    as a source, but without vipd's rules it would consider a VIP in the same subnet an equally good
    source."""
    node = cluster["a"]
    node.vipctl("vip", "add", "fd77::1:2/64", "--wait")
    ip("-n", node.netns, "route", "add", "2001:db8::/32", "via", "fd77::c")
    ip("-n", node.netns, "addr", "change", f"{node.ip6}/64", "dev", "eth0", "valid_lft", "forever", "preferred_lft", "0")
    wait_until(lambda: {get_source_address(node, to) for to in ("fd77::c", "2001:db8::1")} == {node.ip6},
               "it speaks by its own address")
    wait_until(lambda: "119" in ip("-n", node.netns, "-6", "rule").stdout, "a rule says so")
    ip("-n", node.netns, "addr", "change", f"{node.ip6}/64", "dev", "eth0", "valid_lft", "forever", "preferred_lft", "forever")
    wait_until(lambda: "119" not in ip("-n", node.netns, "-6", "rule").stdout, "no rules")
    ip("-n", node.netns, "route", "del", "2001:db8::/32")
    node.vipctl("vip", "del", "fd77::1:2", "--wait")


def test_replies_leave_through_the_interface_that_has_carrier(cluster):
    """Linux keeps the routes of an interface without carrier, and sends through the first matching route."""
    node = cluster["a"]
    ip("-n", node.netns, "addr", "add", "10.77.0.77/16", "dev", "lan1")
    node.vipctl("vip", "add", "10.77.1.3/16", "--wait")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.3"), "it answers")
    ip("-n", cluster.bridge, "link", "set", "p-a", "down")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.3"), "it answers by the other one")
    ip("-n", cluster.bridge, "link", "set", "p-a", "up")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.3"), "it answers as before")
    node.vipctl("vip", "del", "10.77.1.3", "--wait")
    ip("-n", node.netns, "addr", "del", "10.77.0.77/16", "dev", "lan1")


def test_vip_uses_the_interface_with_the_preferred_route(cluster):
    """NetworkManager assigns route metrics in the order in which interfaces came up. Red Hat's strict rp_filter drops packets that
    arrive on the other interface."""
    node = cluster["a"]
    strict = [f"net.ipv4.conf.all.{name}=1" for name in ("rp_filter", "arp_ignore")]
    node.vipctl("vip", "add", "10.77.1.8/16", "--wait")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.8"), "it answers")
    ip_batch(["addr add 10.77.0.77/16 dev lan1 noprefixroute", "route add 10.77.0.0/16 dev lan1 metric 100",
              "route add 10.77.0.0/16 dev eth0 metric 101", f"route del 10.77.0.0/16 dev eth0 proto kernel src {node.ip4}"],
             node.netns)  # fmt: skip
    node.exec("sysctl", "-qw", *strict)
    wait_until(lambda: "10.77.1.8" in node.addresses("lan1"), "it is on the interface that answers")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.8"), "it answers by that")
    ip_batch(["route replace 10.77.0.0/16 dev eth0 metric 99"], node.netns)
    wait_until(lambda: "10.77.1.8" in node.addresses("eth0"), "the routes prefer the first one again")
    wait_until(lambda: client_can_ping(cluster, "10.77.1.8"), "it answers as before")
    node.exec("sysctl", "-qw", *[word.replace("=1", "=0") for word in strict])
    node.vipctl("vip", "del", "10.77.1.8", "--wait")
    ip_batch(["addr del 10.77.0.77/16 dev lan1", "route flush 10.77.0.0/16",
              f"addr del {node.ip4}/16 dev eth0", f"addr add {node.ip4}/16 dev eth0"], node.netns)  # fmt: skip


@pytest.mark.release
def test_each_removed_host_address_starts_its_own_grace_period(cluster):
    """Two interfaces lose the host's address a few seconds apart. The VIP on the second one must stay for
    its full grace period, although the grace period of the first ends earlier."""
    node = cluster["a"]
    ip("-n", node.netns, "addr", "add", "10.89.0.1/16", "dev", "lan1")
    node.vipctl("vip", "add", "10.77.1.5/16", "--name", "first", "--wait")
    wait_until(lambda: node.vipctl_raw("vip", "add", "10.89.1.1/16", "--name", "second", "--wait").returncode == 0, "lan1 is known")
    moved = node.vipctl("vip", "show", "second")["moved"]
    ip("-n", node.netns, "addr", "del", f"{node.ip4}/16", "dev", "eth0")
    lost = time.monotonic()
    wait_until(lambda: time.monotonic() > lost + 4, "most of the first one's time is over")
    ip("-n", node.netns, "addr", "del", "10.89.0.1/16", "dev", "lan1")
    wait_until(lambda: cluster.vip("first")["state"] != "held", "the first one's time is over")
    assert "10.89.0.0/16" in ip("-n", node.netns, "route", "show", "dev", "lan1").stdout, "the second one's clients get answers"
    ip("-n", node.netns, "addr", "add", "10.89.0.1/16", "dev", "lan1")
    assert cluster.vip("second")["state"] == "held"
    ip("-n", node.netns, "addr", "add", f"{node.ip4}/16", "dev", "eth0")
    cluster.wait_held("first")
    assert node.vipctl("vip", "show", "second")["moved"] == moved
    node.vipctl("vip", "del", "first", "second", "--wait")
    ip("-n", node.netns, "addr", "del", "10.89.0.1/16", "dev", "lan1")


def test_vip_inherits_the_source_rules_of_the_host_address(cluster):
    """The host has two uplinks, and a source rule that sends replies from its own address through the correct one."""
    node = cluster["a"]
    ip_batch(["addr add 198.51.100.9/32 dev lo", "addr add 2001:db8::9/128 dev lo nodad"], cluster.client)
    ip("-n", node.netns, "route", "add", "default", "via", "10.78.0.254")
    for family, own, gateway in (("-4", node.ip4, "10.77.0.250"), ("-6", node.ip6, "fd77::c")):
        ip("-n", node.netns, family, "route", "add", "default", "via", gateway, "table", "102")
        ip("-n", node.netns, family, "rule", "add", "from", own, "lookup", "102")
    rules = [ip("-n", node.netns, *family, "rule").stdout for family in ([], ["-6"])]

    def can_ping_from(vip, client):
        return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", "-I", client, vip, check=False).returncode == 0

    node.vipctl("vip", "add", "10.77.1.6/16", "fd77::1:6/64", "--wait")
    for vip, client in (("10.77.1.6", "198.51.100.9"), ("fd77::1:6", "2001:db8::9")):
        wait_until(lambda vip=vip, client=client: can_ping_from(vip, client), f"{vip} answers a client beyond the subnet")
        wait_until(lambda vip=vip: client_can_ping(cluster, vip), f"{vip} answers one in the subnet")
    # A VIP that has its own rules inherits none from the host.
    node.vipctl("vip", "set", "10.77.1.6", "--rule", "from 10.77.1.6 table 103")
    wait_until(lambda: "from 10.77.1.6 lookup 102" not in ip("-n", node.netns, "rule").stdout, "its own rule alone")
    node.vipctl("vip", "del", "10.77.1.6", "fd77::1:6", "--wait")
    wait_until(lambda: [ip("-n", node.netns, *family, "rule").stdout for family in ([], ["-6"])] == rules, "the rules are gone")
    ip("-n", node.netns, "route", "del", "default")
    for family, own in (("-4", node.ip4), ("-6", node.ip6)):
        ip("-n", node.netns, family, "route", "flush", "table", "102")
        ip("-n", node.netns, family, "rule", "del", "from", own)


def test_doctor_reports_a_host_rule_that_a_vip_cannot_inherit(cluster):
    """The host's rule matches on more than its source address, so a VIP cannot inherit it. doctor reports that while a VIP in the subnet
    has no rule of its own."""
    node = cluster["a"]

    def list_rule_warnings():
        return [row["text"] for row in control.ask(node.control, "doctor")["rows"] if row["check"] == "rules"]

    ip_batch(["route add default via 10.78.0.254", "route add default via 10.77.0.250 table 102",
              f"rule add from {node.ip4} iif lo lookup 102 pref 900"], node.netns)  # fmt: skip
    assert not list_rule_warnings()
    node.vipctl("vip", "add", "10.77.1.7/16", "--name", "beside", "--wait")
    wait_until(lambda: any("rule 900" in text and "beside" in text for text in list_rule_warnings()), "the rule is named")
    node.vipctl("vip", "set", "beside", "--rule", "from 10.77.1.7 table 102", "--wait")
    wait_until(lambda: not list_rule_warnings(), "the VIP has one of its own")
    node.vipctl("vip", "del", "beside", "--wait")
    ip_batch(["route del default", "route flush table 102", "rule del pref 900"], node.netns)


def test_node_renamed_while_down_learns_its_new_name():
    """The node starts with its old name in its file, and learns the new name from the cluster."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        a, b = cluster["a"], cluster["b"]
        b.terminate()
        a.vipctl("node", "set", "b", "--name", "db2")
        b.start()
        wait_until(lambda: any(row["name"] == "db2" and row["status"] == "up" for row in a.rows("node", "list")), "it is up")
        wait_until(lambda: "db2" in b.log_text(), "it knows its name")
        b.terminate()
        b.config.write_text(b.config_text(node="db2").replace("  b: ", "  db2: "))
        b.start()
        wait_until(lambda: any(row["name"] == "db2" and row["status"] == "up" for row in a.rows("node", "list")), "it is up again")


@pytest.mark.release
def test_containers_on_a_node_whose_daemon_was_killed_reach_the_vip():
    """The packet fence that a killed daemon leaves behind must block the host's own use of the VIP. It
    must not block the traffic of containers or virtual machines that the host routes for."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip)
        guest = f"{owner.netns}-guest"
        ip("netns", "add", guest)
        try:
            ip_batch([f"link add guest0 type veth peer name eth0 netns {guest}", "link set guest0 up",
                      "addr add 10.99.0.1/24 dev guest0"], owner.netns)  # fmt: skip
            ip_batch(["link set lo up", "link set eth0 up", "addr add 10.99.0.2/24 dev eth0", "route add default via 10.99.0.1"], guest)
            owner.exec("sysctl", "-qw", "net.ipv4.ip_forward=1")
            for other in set(cluster) - {owner}:
                ip("-n", other.netns, "route", "add", "10.99.0.0/24", "via", owner.ip4)

            def guest_can_ping_vip():
                command = ("ip", "netns", "exec", guest, "ping", "-c", "1", "-W", "1", vip.split("/")[0])
                return run(*command, check=False).returncode == 0

            wait_until(guest_can_ping_vip, "it reaches the VIP on its own host")
            owner.kill()
            cluster.wait_held(vip, but=(owner.name,))
            wait_until(guest_can_ping_vip, "it reaches the VIP on another one")
        finally:
            ip("netns", "del", guest)


def test_subnet_route_is_removed_when_its_vip_becomes_unheld(cluster):
    """The host leaves the VIP's subnet, and no other node can hold the VIP."""
    node = cluster["a"]
    before = list_routes(node)
    node.vipctl("vip", "add", "10.77.1.12/16", "--name", "left", "--wait")
    ip("-n", node.netns, "addr", "del", f"{node.ip4}/16", "dev", "eth0")
    wait_until(lambda: "proto 118" in list_routes(node), "the VIP's clients get answers for a while")
    wait_until(lambda: cluster.vip("left")["state"] == "unheld", "the host is no more in the subnet")
    wait_until(lambda: "10.77.0.0/16" not in list_routes(node), "no route is left")
    ip("-n", node.netns, "addr", "add", f"{node.ip4}/16", "dev", "eth0")
    cluster.wait_held("left")
    node.vipctl("vip", "del", "left", "--wait")
    wait_until(lambda: list_routes(node) == before, "as before")


def test_deleted_control_socket_is_recreated(cluster):
    node = cluster["a"]
    node.control.unlink()
    wait_until(lambda: node.vipctl_raw("status").returncode == 0, "vipctl finds the daemon again")


def test_a_serving_vip_tracks_an_unknown_interface_only_with_force(cluster):
    node = cluster["a"]
    node.vipctl("vip", "add", "10.77.1.13/16", "--name", "tracks", "--wait")
    ip("-n", node.netns, "link", "add", "up0", "type", "bridge")
    change = ("vip", "set", "tracks", "--track", "upp")
    wait_until(lambda: node.vipctl_raw(*change, "--dry-run").returncode == UNSAFE, "all nodes have reported their interfaces")
    said = node.vipctl_raw(*change, "--force")
    assert 'no such interface' in said.stderr and 'did you mean "up0"' in said.stderr
    assert "interface" not in node.vipctl_raw("vip", "set", "tracks", "--track", "up0", "--force").stderr
    node.vipctl("vip", "del", "tracks", "--wait")
    ip("-n", node.netns, "link", "del", "up0")


def test_doctor_reports_a_host_address_that_vipd_removed():
    """DHCP assigns the address of another node's VIP to this node, as its only address."""
    with Cluster(2, profile=CALM, separate=True) as cluster:
        cluster.start().wait_formed()
        b = cluster["b"]
        cluster["a"].vipctl("vip", "add", "10.77.1.14/16", "--name", "web", "--nodes", "a", "--wait")
        ip_batch(["addr flush dev eth0", "addr add 10.77.1.14/16 dev eth0"], b.netns)
        wait_until(lambda: not b.has("10.77.1.14"), "it is removed")

        def list_conflict_warnings():
            return [row for row in control.ask(b.control, "doctor")["rows"] if row["check"] == "intruder"]

        wait_until(list_conflict_warnings, "doctor says it")
        assert ("10.77.1.14" in list_conflict_warnings()[0]["text"]
                and "eth0 has no address" in list_conflict_warnings()[0].get("effect", ""))
