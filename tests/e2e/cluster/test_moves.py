"""Tests that VIPs move only when they must or when a user requests it, and that dry runs predict the moves."""

import collections

import pytest

import kernel
from cluster import CALM, CONFLICT, NOT_FOUND, UNSAFE, Cluster, wait_until
from waits import eventually


@pytest.fixture
def cluster():
    """Three nodes with two VIPs each, which are named v1 to v6."""
    with Cluster(3, CALM) as cluster:
        cluster.start()
        cluster.wait_formed()
        wait_until(lambda: cluster.any().vipctl("version").get("format", 0) >= 2, "the newest format")
        for number in range(1, 7):
            cluster["a"].vipctl("vip", "add", cluster.vip4(number), "--name", f"v{number}", "--no-probe", "--wait")
        yield cluster


def get_owners(cluster):
    return {row["name"]: row["owner"] for row in cluster.any().rows("vip", "list")}


def count_vips_per_node(cluster):
    return sorted(collections.Counter(get_owners(cluster).values()).values())


def move_all_vips(cluster, to):
    for name in get_owners(cluster):
        cluster["a"].vipctl("vip", "move", name, "--to", to, "--wait")
        cluster["a"].vipctl("vip", "set", name, "--unpin")


@pytest.mark.release
def test_uneven_load_alone_moves_no_vip(cluster):
    a = cluster["a"]
    assert count_vips_per_node(cluster) == [2, 2, 2]
    moved = a.vipctl("vip", "move", "v1", "--to", "b", "--dry-run")["moves"]
    was = get_owners(cluster)
    assert [(row["vip"], row["from"], row["to"]) for row in moved] == ([("v1", was["v1"], "b")] if was["v1"] != "b" else [])
    move_all_vips(cluster, "b")
    assert set(get_owners(cluster).values()) == {"b"}
    assert a.vipctl("plan")["moves"] == 0
    assert a.vipctl("vip", "add", cluster.vip4(7), "--dry-run")["moves"][0]["to"] in "ac"


def test_rebalance_evens_out_the_load(cluster):
    a = cluster["a"]
    move_all_vips(cluster, "b")
    planned = a.vipctl("rebalance", "--dry-run")["moves"]
    assert len(planned) == 4 and {row["reason"] for row in planned} == {"rebalance"}
    a.vipctl("vip", "set", "v1", "--failback", "never")
    a.vipctl("rebalance", "--wait")
    assert count_vips_per_node(cluster) == [2, 2, 2] and get_owners(cluster)["v1"] == "b"


def test_dry_run_of_a_document_lists_its_moves(cluster, tmp_path):
    a, document = cluster["a"], tmp_path / "cluster.yaml"
    document.write_text(f"vips:\n  new: {{address: {cluster.vip4(9)}, track: [lo]}}\n")
    told = a.vipctl("apply", "-f", str(document), "--dry-run", "--prune", "--force")
    assert [row["vip"] for row in told["moves"]] == ["new"]  # No node has reported the state of lo yet, so it counts as up.
    document.write_text(f"vips:\n  new: {{address: {cluster.vip4(9)}}}\n")
    told = a.vipctl("diff", "-f", str(document), "--prune", "--force")
    assert [(row["vip"], row["reason"]) for row in told["moves"]] == [("new", "new")]


@pytest.mark.release
def test_maintenance_returns_vips_to_their_previous_owners(cluster):
    a, was = cluster["a"], get_owners(cluster)
    before = {row["name"]: row["moved"] for row in a.rows("vip", "list")}
    a.vipctl("maintenance", "run", "--yes", "--settle", "100ms", "--", "true")
    wait_until(lambda: get_owners(cluster) == was, "all VIPs are where they were")
    for name, index in before.items():
        moves = [row for row in a.rows("history", "--vip", name) if row["kind"] == "move" and row["index"] > index]
        assert len(moves) <= 2, [(row["index"], row["from"], row["to"], row["reason"]) for row in moves]


def test_vip_leaves_a_node_whose_tracked_interface_loses_carrier(cluster):
    a, owner = cluster["a"], get_owners(cluster)["v2"]
    for node in cluster:
        node.exec("ip", "link", "add", "uplink", "type", "veth", "peer", "name", "switch")
        node.exec("ip", "link", "set", "switch", "up")
        node.exec("ip", "link", "set", "uplink", "up")
        wait_until(lambda n=node: kernel.links(n.netns)["uplink"].carrier, "it has a carrier")
    a.vipctl("vip", "set", "v2", "--track", "uplink", "--wait")
    assert get_owners(cluster)["v2"] == owner and a.vipctl("vip", "show", "v2")["track"] == ["uplink"]
    cluster[owner].exec("ip", "link", "set", "switch", "down")  # This removes the carrier, while the interface stays administratively up.
    wait_until(lambda: get_owners(cluster)["v2"] != owner, "it leaves")
    because = {row["node"]: row["because"] for row in a.vipctl("explain", "vip", "v2")["nodes"]}
    assert "uplink" in because[owner]


@pytest.mark.release
def test_vip_tracking_an_unknown_interface_is_accepted_with_a_warning(cluster):
    """The interface may appear later, so the VIP is accepted, and its status names the missing interface."""
    a = cluster["a"]
    said = a.vipctl_raw("vip", "add", cluster.vip4(10), "--name", "v10", "--track", "eth00")
    assert said.returncode == 0 and '"eth00"' in said.stderr and '"eth0"' in said.stderr

    def is_named_for_every_node():
        rows = a.vipctl("explain", "vip", "v10")["nodes"]
        return all(row["cause"] == "tracked-interface-down" and "eth00" in row["because"] for row in rows)

    wait_until(is_named_for_every_node, "every node has reported that the interface is missing")
    shown = a.vipctl("vip", "show", "v10")
    assert shown["cause"] == "tracked-interface-down" and "eth00" in shown["why"]
    assert not a.vipctl_raw("vip", "set", "v10", "--track", "eth0", "--wait").stderr
    a.vipctl("vip", "del", "v10", "--wait")


def test_routes_of_a_vip_move_with_the_vip(cluster):
    """The host's own default route exists throughout, and is used again when the VIP has left."""
    a, address = cluster["a"], cluster.vip4(3).split("/")[0]
    for node in cluster:
        node.exec("ip", "route", "add", "default", "via", "10.77.0.250", "dev", "eth0")

    def get_outbound_route(node):
        return node.exec("ip", "route", "get", "198.51.100.1").stdout

    assert a.vipctl_raw("vip", "set", "v3", "--route", "default via 2001:db8::1").returncode == 2
    a.vipctl("vip", "set", "v3", "--route", "default via 10.77.0.251", "--source", "yes", "--wait")
    owner = cluster[get_owners(cluster)["v3"]]
    assert "via 10.77.0.251" in get_outbound_route(owner) and f"src {address} " in get_outbound_route(owner)
    owner.exec("ip", "route", "del", "default", "via", "10.77.0.251")
    wait_until(lambda: "via 10.77.0.251" in get_outbound_route(owner), "it is put back")
    a.vipctl("vip", "move", "v3", "--wait")
    wait_until(lambda: "via 10.77.0.250" in get_outbound_route(owner) and address not in get_outbound_route(owner), "it has gone")
    owner = cluster[get_owners(cluster)["v3"]]
    wait_until(lambda: "via 10.77.0.251" in get_outbound_route(owner), "it is where the VIP is")
    a.vipctl("vip", "set", "v3", "--route", "none")
    wait_until(lambda: "via 10.77.0.250" in get_outbound_route(owner) and f"src {address} " in get_outbound_route(owner),
               "the host's gateway, from the VIP")
    a.vipctl("vip", "set", "v3", "--source", "no")
    wait_until(lambda: address not in get_outbound_route(owner), "the host speaks by itself")
    owner.exec(*"ip route replace default nexthop via 10.77.0.250 dev eth0 nexthop via 10.77.0.252 dev eth0".split())
    a.vipctl("vip", "set", "v3", "--source", "yes", "--wait")
    own = owner.exec("ip", "route", "show", "proto", "119").stdout
    assert f"src {address} " in own and "via 10.77.0.250 " in own and "via 10.77.0.252 " in own
    a.vipctl("vip", "set", "v3", "--source", "no", "--wait")
    owner.exec(*"ip route replace default via 10.77.0.250 dev eth0".split())


@pytest.mark.parametrize("options", [("--source", "yes"), ("--route", "default via 10.77.0.251", "--source", "yes")])
def test_default_route_of_a_vip_wins_while_the_gateway_is_idle(options):
    """Linux alternates between IPv4 default routes of equal metric unless the first one's gateway is REACHABLE."""
    with Cluster(1, CALM) as single:
        node = single["a"]
        node.exec("ip", "route", "add", "default", "via", "10.77.0.250", "dev", "eth0")
        single.start().wait_formed()
        single.add_vip(single.vip4(1), *options)
        address = single.vip4(1).split("/")[0]
        for gateway in ("10.77.0.250", "10.77.0.251"):
            node.exec("ip", "neigh", "replace", gateway, "lladdr", "02:00:00:00:00:01", "nud", "permanent", "dev", "eth0")
        routes = [node.exec("ip", "route", "get", f"198.51.100.{number}").stdout for number in range(1, 5)]
        assert all(f"src {address} " in route for route in routes), routes


def test_rules_and_table_routes_of_a_vip_move_with_the_vip(cluster):
    """The host has its own rule and routing table, which must stay unchanged."""
    a, address = cluster["a"], cluster.vip4(4).split("/")[0]
    for node in cluster:
        node.exec("ip", "rule", "add", "from", address, "table", "100", "priority", "32000")
        node.exec("ip", "route", "add", "192.0.2.0/24", "via", "10.77.0.250", "table", "100")

    def list_rules_and_routes(node):
        return node.exec("ip", "rule").stdout + node.exec("ip", "route", "show", "table", "100").stdout

    before = list_rules_and_routes(a)
    refused = a.vipctl_raw("vip", "set", "v4", "--rule", f"from {address}")
    assert refused.returncode == 2
    a.vipctl("vip", "set", "v4", "--rule", f"from {address} table 100,fwmark 7 table 100 priority 5",
             "--route", "default nexthop via 10.77.0.251 nexthop via 10.77.0.252 weight 2 table 100,blackhole 198.51.100.0/24 table 100")
    owner = cluster[get_owners(cluster)["v4"]]
    parts = ("fwmark 0x7 lookup 100 proto 119", f"from {address} lookup 100 proto 119",
             "nexthop via 10.77.0.252 dev eth0 weight 2", "blackhole 198.51.100.0/24")
    wait_until(lambda: all(part in list_rules_and_routes(owner) for part in parts), "all are set")
    owner.exec("ip", "rule", "del", "fwmark", "7")
    owner.exec("ip", "route", "del", "blackhole", "198.51.100.0/24", "table", "100")
    wait_until(lambda: all(part in list_rules_and_routes(owner) for part in parts), "they are put back")
    a.vipctl("vip", "move", "v4", "--wait")
    wait_until(lambda: list_rules_and_routes(owner) == before, "they have gone, and the host's own are there")
    owner = cluster[get_owners(cluster)["v4"]]
    wait_until(lambda: all(part in list_rules_and_routes(owner) for part in parts), "they are where the VIP is")
    assert "from 10." in a.vipctl_raw("export").stdout
    a.vipctl("vip", "set", "v4", "--rule", "none", "--route", "none")
    wait_until(lambda: list_rules_and_routes(owner) == before, "nothing is left")


@pytest.mark.release
def test_move_with_from_option_requires_vip_to_be_on_that_node(cluster):
    a, at = cluster["a"], get_owners(cluster)["v1"]
    away, other = [name for name in "abc" if name != at]
    assert a.vipctl("vip", "move", "v1", "--from", away, "--to", other, code=CONFLICT)["cause"] == "changed-meanwhile"
    a.vipctl("vip", "move", "v1", "--from", "nobody", code=NOT_FOUND)
    assert get_owners(cluster)["v1"] == at
    a.vipctl("vip", "set", "v1", "--group", "pair")
    a.vipctl("vip", "set", "v6", "--group", "pair")
    wait_until(lambda: get_owners(cluster)["v6"] == get_owners(cluster)["v1"], "the pair together")
    at = get_owners(cluster)["v1"]
    away = next(name for name in "abc" if name != at)
    a.vipctl("vip", "move", "v1", "v6", "--from", at, "--to", away, "--wait")  # Moving the first VIP also moves the other VIP of its group.
    assert get_owners(cluster)["v1"] == get_owners(cluster)["v6"] == away
    a.vipctl("vip", "set", "v1", "--group", "none", "--unpin")
    a.vipctl("vip", "set", "v6", "--group", "none", "--unpin")
    a.vipctl("vip", "disable", "v6", "--wait")
    a.vipctl("vip", "move", "v6", "--from", "nobody", code=NOT_FOUND)
    a.vipctl("vip", "enable", "v6", "--wait")


def test_group_moves_only_to_a_node_that_can_hold_all_its_vips(cluster):
    """A group of VIPs moves as a whole. If one VIP may not run on a node, a move of any other VIP of the
    group to that node is rejected before anything changes."""
    a, names = cluster["a"], ("v1", "v6")
    for name in names:
        a.vipctl("vip", "set", name, "--group", "pair")
    at = wait_until(lambda: len({get_owners(cluster)[name] for name in names}) == 1 and get_owners(cluster)["v1"],
                    "the pair together")
    free, barred = [name for name in "abc" if name != at]
    a.vipctl("vip", "set", "v6", "--nodes", f"{at},{free}")
    for more in ([], ["--dry-run"]):
        refused = a.vipctl_raw("vip", "move", "v1", "--to", barred, *more)
        assert refused.returncode == UNSAFE, refused
        assert "v6" in refused.stderr and "--force" in refused.stderr
    a.vipctl("vip", "move", "v1", "--wait")  # The cluster chooses a node that suits both VIPs.
    assert [get_owners(cluster)[name] for name in names] == [free] * 2
    a.vipctl("vip", "set", "v6", "--nodes", free)
    assert a.vipctl("vip", "move", "v1", code=UNSAFE)["cause"] == "no-eligible-node"
    assert "group-ineligible" in [row["cause"] for row in a.vipctl("explain", "vip", "v1")["nodes"]]
    refused = a.vipctl_raw("drain", free)
    assert refused.returncode == UNSAFE and "v6" in refused.stderr, refused


def test_renamed_node_refuses_to_restart_under_its_old_name(cluster):
    c = cluster["c"]
    refused = c.vipctl_raw("node", "set", "c", "--name", "a")
    assert refused.returncode == 7
    cluster["a"].vipctl("node", "set", "c", "--name", "db2")
    wait_until(lambda: c.vipctl("status")["node"] == "db2", "it knows its name")
    c.terminate()
    c.start()  # The node's configuration file still has its old name, c.
    wait_until(lambda: not c.running, "it ends")
    eventually(lambda: c.process.returncode == 2 and "db2" in c.log_text())


@pytest.mark.release
def test_pinning_and_unpinning_are_reported(cluster):
    """`vip move --to` pins the VIP to that node. The command's output, `explain` and the history report
    the pin, how to remove it, and its removal."""
    node = cluster.any()
    wait_until(lambda: node.vipctl("version").get("format", 0) >= 3, "a format that tells it")
    node.vipctl("vip", "add", cluster.vip4(90), "--name", "pinned", "--wait")
    owner = cluster.owner("pinned").name
    assert f"already on {owner}, and pinned" in node.vipctl_raw("vip", "move", "pinned", "--to", owner).stdout
    assert "vipctl vip set pinned --unpin" in node.vipctl_raw("explain", "vip", "pinned").stdout
    node.vipctl("vip", "set", "pinned", "--unpin")
    assert "--unpin" not in node.vipctl_raw("explain", "vip", "pinned").stdout
    texts = [row["text"] for row in node.rows("history", "--vip", "pinned")]
    assert texts[-2:] == [f"VIP pinned: pinned to {owner}", "VIP pinned: unpinned"], texts
    node.vipctl("vip", "del", "pinned", "--wait")
