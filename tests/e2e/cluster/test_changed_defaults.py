"""A cluster that the real vipd 0.5 has created keeps its BGP settings and its single voter after an upgrade."""

import re

import pytest

from bgp_fabric import AS, VIP
from bgp_routers import BIRD_BASE, Network
from cluster import CALM, VIPD, Cluster, run, wait_until
from pairs import Pair
from releases import BUILD_S, RELEASE_0_5, build_vipd, finish_upgrade, upgrade_node

pytestmark = [pytest.mark.release, pytest.mark.limit(BUILD_S + 60)]

EARLIER = {"as_path": "short", "extensions": "off", "port": "179", "table": "main", "pair_voters": "one"}
CURRENT = {"as_path": "long", "extensions": "on", "port": "7479", "table": "separate", "pair_voters": "both"}


@pytest.fixture(scope="module")
def old_vipd():
    return build_vipd(RELEASE_0_5)


def get_settings(node):
    settings = node.vipctl("settings")
    return {key: value for key, value in {**settings, **settings["bgp"]}.items() if key in CURRENT}


def list_voters(node):
    return [row["name"] for row in node.rows("node", "list") if row["role"] == "voter"]


def apply_text(node, text, *options):
    document = node.folder / "document.yaml"
    document.write_text(text)
    return node.vipctl("apply", "-f", document, *options)


def start_old_pair(pair, old_vipd):
    a, b = pair
    a.start(vipd=old_vipd)
    pair.wait_formed()
    a.vipctl("node", "add", "b", b.endpoint)
    b.extra["join"] = f'["{a.endpoint}"]'
    b.start(vipd=old_vipd)
    return pair.wait_formed()


def test_pair_keeps_its_voter_and_its_failover(old_vipd):
    with Pair(profile=CALM) as pair:
        a, b = start_old_pair(pair, old_vipd)
        vip = pair.vip4(0)
        pair.add_vip(vip)
        finish_upgrade(b, a)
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


def test_pair_that_had_two_voters_keeps_both(old_vipd):
    with Cluster(2, profile=CALM) as cluster:
        a, b = [node.start(vipd=old_vipd) for node in cluster]
        cluster.wait_formed()
        finish_upgrade(b, a)
        wait_until(lambda: "pair" in a.vipctl("status"), "the two voters form a pair")
        assert get_settings(a) == {**EARLIER, "pair_voters": "both"}
        assert a.vipctl("settings")["arbiter"] == ""


def test_documents_and_recovery_keep_the_settings(old_vipd):
    with Pair(profile=CALM) as pair:
        a, b = start_old_pair(pair, old_vipd)
        old_export = a.vipctl_raw("export").stdout
        upgrade_node(a)
        apply_text(a, "settings: {announce: {count: 7}, when-free: on}")
        assert get_settings(a) == EARLIER

        finish_upgrade(b)
        assert apply_text(a, old_export)["changed"]
        a.vipctl("rollback", a.rows("revisions")[0]["revision"])
        assert get_settings(a) == EARLIER

        for node in pair:
            node.kill()
        a.exec(VIPD, "-c", a.config, "--recover", "--yes", "b")
        a.start()
        pair.wait_formed()
        assert get_settings(a) == EARLIER
        backup = a.vipctl_raw("export").stdout

    with Cluster(1, profile=CALM) as cluster:
        (a,) = cluster.start().wait_formed()
        assert get_settings(a) == CURRENT
        apply_text(a, backup)
        assert get_settings(a) == EARLIER
        a.vipctl("rollback", a.rows("revisions")[0]["revision"])
        assert get_settings(a) == CURRENT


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


def test_routers_see_no_change_until_the_settings_are_changed(old_vipd):
    with StrictNetwork(profile=CALM) as network:
        network.filter_at_router("table inet strict { chain input { type filter hook input priority 0; tcp dport 179 drop; }; }\n")
        for node in network:
            node.extra["bgp"] = "{neighbors: [10.77.0.250]}"
            node.start(vipd=old_vipd)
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
        a.vipctl("settings", "set", "bgp.as-path=long", "bgp.extensions=on", "bgp.port=7479", "bgp.table=separate", "pair-voters=both")
        assert get_settings(a) == CURRENT
        for node in network:
            wait_until(lambda: ":7479 " in node.exec("ss", "-Htln").stdout, f"BIRD on {node.name} has the new port")
            wait_until(lambda: VIP not in node.exec("ip", "route").stdout, f"the main table of {node.name} lacks the VIP")
        wait_until(lambda: network.list_path_lengths() == [11], "the router has the long AS path")
        network.wait_answers(VIP)
