"""Tests the settings for strict BGP routers, also across an upgrade, and the setting for a pair with a single voter."""

import re

import pytest

from bgp_fabric import AS, VIP
from bgp_routers import BIRD_BASE, Network
from cluster import CALM, run, wait_until
from pairs import Pair
from releases import BUILD_S, LAST_RELEASE, build_vipd, finish_upgrade, upgrade_node

pytestmark = [pytest.mark.release, pytest.mark.limit(BUILD_S + 60)]


def list_voters(node):
    return [row["name"] for row in node.rows("node", "list") if row["role"] == "voter"]


def test_only_voter_of_a_pair_keeps_its_vote_and_its_failover():
    with Pair(profile=CALM) as pair:
        a, b = pair
        a.start()
        pair.wait_formed()
        a.vipctl("settings", "set", "arbiter=none", "pair-voters=one")
        a.vipctl("node", "add", "b", b.endpoint)
        b.extra["join"] = f'["{a.endpoint}"]'
        b.start()
        pair.wait_formed()
        vip = pair.vip4(0)
        pair.add_vip(vip)
        a.restart()  # In other clusters, the only voter hands its vote over before it stops.
        pair.wait_formed()
        pair.move(vip, b)
        assert list_voters(a) == ["a"]

        with pair.witness(vip) as witness:
            pair.power_off(b)
            assert pair.wait_served(witness, vip, but=["b"]) is a
        pair.power_on(b)
        pair.wait_formed()
        for change, undo in (
            ("node promote b", "node set b --role auto"),
            ("settings set arbiter=gateway", "settings set arbiter=none"),
            ("settings set pair-voters=both", "settings set pair-voters=one"),
        ):
            a.vipctl(*change.split())
            wait_until(lambda: "pair" in a.vipctl("status"), f"both nodes vote after {change}")
            a.vipctl(*undo.split())
            wait_until(lambda: list_voters(a) == ["a"], f"one node votes after {undo}")


class StrictNetwork(Network):
    """The router opens the sessions itself, and rejects AS paths of more than 10 entries."""

    router = BIRD_BASE + "".join(
        f"protocol bgp node{n} {{ local 10.77.0.250 as 65001; neighbor 10.77.0.{n} as {AS}; connect delay time 1; connect retry time 1;"
        " error wait time 1, 2; ipv4 { import where bgp_path.len <= 10; export none; }; }\n"
        for n in (1, 2, 3)
    )

    def filter_at_router(self, rules):
        run("ip", "netns", "exec", self.client, "nft", "-f", "-", input=rules)

    def list_connections(self):
        shown = run("ip", "netns", "exec", self.client, "ss", "-Htn", "state", "established").stdout
        return sorted(line.split()[2:4] for line in shown.splitlines())

    def list_path_lengths(self):
        return [len(path.split()) for path in re.findall(r"(?:BGP.as_path|bgp_path): (.*)", self.ask_router("show", "route", "all"))]

    def move_and_wait_for_route(self, node):
        self.move("web", node)
        assert VIP in node.exec("ip", "route", "show", "table", "main", "proto", "120").stdout
        wait_until(lambda: re.findall(r"via (\S+)", self.ask_router("show", "route")) == [node.ip4], "the router has the route")
        self.wait_answers(VIP)


def test_routers_see_no_change_until_the_settings_are_changed():
    old_vipd = build_vipd(LAST_RELEASE)
    with StrictNetwork(profile=CALM) as network:
        network.filter_at_router("table inet strict { chain input { type filter hook input priority 0; tcp dport 179 drop; }; }\n")
        for node in network:
            node.extra["bgp"] = "{neighbors: [10.77.0.250]}"
            node.start(vipd=old_vipd)
        network.wait_formed()
        network["a"].vipctl("settings", "set", "bgp.as-path=short", "bgp.extensions=off", "bgp.port=179", "bgp.table=main")
        a, b, c = network.start_with_bgp()
        network.wait_sessions_up(3)
        a.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--wait")
        network.move_and_wait_for_route(a)
        connections = network.list_connections()

        upgrade_node(b)
        network.move_and_wait_for_route(b)
        finish_upgrade(a, c)
        network.move_and_wait_for_route(c)
        assert network.list_path_lengths() == [6]
        assert network.list_connections() == connections

        Pair.power_off(c)
        network.wait_held("web", but=["c"])
        network.wait_answers(VIP)
        Pair.power_on(c)
        network.wait_formed()

        network.filter_at_router("delete table inet strict\n")
        network.restart_router(Network.router)
        a.vipctl("settings", "set", "bgp.as-path=long", "bgp.extensions=on", "bgp.port=7479", "bgp.table=separate")
        for node in network:
            wait_until(lambda: ":7479 " in node.exec("ss", "-Htln").stdout, f"BIRD on {node.name} has the new port")
            wait_until(lambda: VIP not in node.exec("ip", "route").stdout, f"the main table of {node.name} lacks the VIP")
        wait_until(lambda: network.list_path_lengths() == [11], "the router has the long AS path")
        network.wait_answers(VIP)
