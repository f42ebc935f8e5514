"""VIPs move when they must, or when somebody asks for it; and what is told of that before."""

import collections

import pytest

import kernel
from cluster import CALM, CONFLICT, NOT_FOUND, UNSAFE, Cluster, wait_until

SOON = 15


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, CALM) as cluster:
        cluster.start()
        cluster.wait_formed()
        wait_until(lambda: cluster.any().vipctl("version").get("format", 0) >= 2, SOON, "the newest format")
        yield cluster


def owners(cluster):
    return {row["name"]: row["owner"] for row in cluster.any().rows("vip", "list")}


def loads(cluster):
    return sorted(collections.Counter(owners(cluster).values()).values())


def test_nobody_moves_for_evenness(cluster):
    a = cluster["a"]
    for number in range(1, 7):
        a.vipctl("vip", "add", cluster.vip4(number), "--name", f"v{number}", "--no-probe", "--wait")
    assert loads(cluster) == [2, 2, 2]
    moved = a.vipctl("vip", "move", "v1", "--to", "b", "--dry-run")["moves"]
    was = owners(cluster)
    assert [(row["vip"], row["from"], row["to"]) for row in moved] == ([("v1", was["v1"], "b")] if was["v1"] != "b" else [])
    for name in was:
        a.vipctl("vip", "move", name, "--to", "b", "--wait")
        a.vipctl("vip", "set", name, "--unpin")
    assert set(owners(cluster).values()) == {"b"}
    assert a.vipctl("plan")["moves"] == 0
    assert a.vipctl("vip", "add", cluster.vip4(7), "--dry-run")["moves"][0]["to"] in "ac"


def test_rebalance(cluster):
    a = cluster["a"]
    planned = a.vipctl("rebalance", "--dry-run")["moves"]
    assert len(planned) == 4 and {row["reason"] for row in planned} == {"rebalance"}
    a.vipctl("vip", "set", "v1", "--failback", "never")
    a.vipctl("rebalance", "--wait")
    assert loads(cluster) == [2, 2, 2] and owners(cluster)["v1"] == "b"


def test_a_document_tells_the_moves(cluster, tmp_path):
    a, document = cluster["a"], tmp_path / "cluster.yaml"
    document.write_text(f"vips:\n  new: {{address: {cluster.vip4(9)}, track: [lo]}}\n")
    told = a.vipctl("apply", "-f", str(document), "--dry-run", "--force")
    assert [row["vip"] for row in told["moves"]] == []  # nobody could hold it: lo is no uplink that any node has reported
    document.write_text(f"vips:\n  new: {{address: {cluster.vip4(9)}}}\n")
    told = a.vipctl("diff", "-f", str(document), "--force")
    assert [(row["vip"], row["reason"]) for row in told["moves"]] == [("new", "new")]


def test_a_maintenance_brings_back_what_it_takes(cluster):
    a, was = cluster["a"], owners(cluster)
    before = {row["name"]: row["moved"] for row in a.rows("vip", "list")}
    a.vipctl("maintenance", "run", "--yes", "--settle", "100ms", "--", "true")
    wait_until(lambda: owners(cluster) == was, SOON, "all VIPs are where they were")
    for name, index in before.items():
        moves = [row for row in a.rows("history", "--vip", name) if row["kind"] == "move" and row["index"] > index]
        assert len(moves) <= 2, [(row["index"], row["from"], row["to"], row["reason"]) for row in moves]


def test_a_tracked_interface(cluster):
    a, owner = cluster["a"], owners(cluster)["v2"]
    for node in cluster:
        node.exec("ip", "link", "add", "uplink", "type", "veth", "peer", "name", "switch")
        node.exec("ip", "link", "set", "switch", "up")
        node.exec("ip", "link", "set", "uplink", "up")
        wait_until(lambda n=node: kernel.links(n.netns)["uplink"].carrier, SOON, "it has a carrier")
    a.vipctl("vip", "set", "v2", "--track", "uplink", "--wait")
    assert owners(cluster)["v2"] == owner and a.vipctl("vip", "show", "v2")["track"] == ["uplink"]
    cluster[owner].exec("ip", "link", "set", "switch", "down")  # the cable, not the interface
    wait_until(lambda: owners(cluster)["v2"] != owner, SOON, "it leaves")
    because = {row["node"]: row["because"] for row in a.vipctl("explain", "vip", "v2")["nodes"]}
    assert "uplink" in because[owner]


def test_an_interface_that_no_node_has(cluster):
    """It may come later, so the VIP is taken, and it is said what it waits for."""
    a = cluster["a"]
    said = a.vipctl_raw("vip", "add", cluster.vip4(10), "--name", "v10", "--track", "eth00")
    assert said.returncode == 0 and 'no node has told of an interface "eth00"' in said.stderr and 'did you mean "eth0"?' in said.stderr
    wait_until(lambda: "eth00, which it tracks" in a.vipctl("vip", "show", "v10").get("why", ""), SOON, "it says what is missing")
    reasons = {row["because"] for row in a.vipctl("explain", "vip", "v10")["nodes"]}
    assert reasons == {"an interface that it tracks is down or missing there: eth00"}
    assert not a.vipctl_raw("vip", "set", "v10", "--track", "eth0", "--wait").stderr
    a.vipctl("vip", "del", "v10", "--wait")


def test_routes_come_and_go_with_it(cluster):
    """The host's own default route is there all the time, and used again when the VIP has gone."""
    a, address = cluster["a"], cluster.vip4(3).split("/")[0]
    for node in cluster:
        node.exec("ip", "route", "add", "default", "via", "10.77.0.250", "dev", "eth0")

    def way(node):
        return node.exec("ip", "route", "get", "198.51.100.1").stdout

    assert a.vipctl_raw("vip", "set", "v3", "--route", "default via 2001:db8::1").returncode == 2
    a.vipctl("vip", "set", "v3", "--route", "default via 10.77.0.251", "--source", "yes", "--wait")
    owner = cluster[owners(cluster)["v3"]]
    assert "via 10.77.0.251" in way(owner) and f"src {address} " in way(owner)
    owner.exec("ip", "route", "del", "default", "via", "10.77.0.251")
    wait_until(lambda: "via 10.77.0.251" in way(owner), SOON, "it is put back")
    a.vipctl("vip", "move", "v3", "--wait")
    wait_until(lambda: "via 10.77.0.250" in way(owner) and address not in way(owner), SOON, "it has gone")
    owner = cluster[owners(cluster)["v3"]]
    wait_until(lambda: "via 10.77.0.251" in way(owner), SOON, "it is where the VIP is")
    a.vipctl("vip", "set", "v3", "--route", "none")
    wait_until(lambda: "via 10.77.0.250" in way(owner) and f"src {address} " in way(owner), SOON, "the host's gateway, from the VIP")
    a.vipctl("vip", "set", "v3", "--source", "no")
    wait_until(lambda: address not in way(owner), SOON, "the host speaks by itself")
    owner.exec(*"ip route replace default nexthop via 10.77.0.250 dev eth0 nexthop via 10.77.0.252 dev eth0".split())
    a.vipctl("vip", "set", "v3", "--source", "yes", "--wait")
    own = owner.exec("ip", "route", "show", "proto", "119").stdout
    assert f"src {address} " in own and "via 10.77.0.250 " in own and "via 10.77.0.252 " in own
    a.vipctl("vip", "set", "v3", "--source", "no", "--wait")
    owner.exec(*"ip route replace default via 10.77.0.250 dev eth0".split())


def test_rules_and_tables_come_and_go_with_it(cluster):
    """The host has a rule and a table of its own, which stay as they are."""
    a, address = cluster["a"], cluster.vip4(4).split("/")[0]
    for node in cluster:
        node.exec("ip", "rule", "add", "from", address, "table", "100", "priority", "32000")
        node.exec("ip", "route", "add", "192.0.2.0/24", "via", "10.77.0.250", "table", "100")

    def found(node):
        return node.exec("ip", "rule").stdout + node.exec("ip", "route", "show", "table", "100").stdout

    before = found(a)
    refused = a.vipctl_raw("vip", "set", "v4", "--rule", f"from {address}")
    assert refused.returncode == 2 and "expected table NUMBER" in refused.stderr
    a.vipctl("vip", "set", "v4", "--rule", f"from {address} table 100,fwmark 7 table 100 priority 5",
             "--route", "default nexthop via 10.77.0.251 nexthop via 10.77.0.252 weight 2 table 100,blackhole 198.51.100.0/24 table 100")
    owner = cluster[owners(cluster)["v4"]]
    parts = ("fwmark 0x7 lookup 100 proto 119", f"from {address} lookup 100 proto 119",
             "nexthop via 10.77.0.252 dev eth0 weight 2", "blackhole 198.51.100.0/24")
    wait_until(lambda: all(part in found(owner) for part in parts), SOON, "all are set")
    owner.exec("ip", "rule", "del", "fwmark", "7")
    owner.exec("ip", "route", "del", "blackhole", "198.51.100.0/24", "table", "100")
    wait_until(lambda: all(part in found(owner) for part in parts), SOON, "they are put back")
    a.vipctl("vip", "move", "v4", "--wait")
    wait_until(lambda: found(owner) == before, SOON, "they have gone, and the host's own are there")
    owner = cluster[owners(cluster)["v4"]]
    wait_until(lambda: all(part in found(owner) for part in parts), SOON, "they are where the VIP is")
    assert "from 10." in a.vipctl_raw("export").stdout
    a.vipctl("vip", "set", "v4", "--rule", "none", "--route", "none")
    wait_until(lambda: found(owner) == before, SOON, "nothing is left")


def test_only_from_where_it_is(cluster):
    a, at = cluster["a"], owners(cluster)["v1"]
    away, other = [name for name in "abc" if name != at]
    done = a.vipctl_raw("vip", "move", "v1", "--from", away, "--to", other)
    assert (done.returncode, f"v1 is on node {at}, not on {away}" in done.stderr) == (CONFLICT, True), done.stderr
    a.vipctl("vip", "move", "v1", "--from", "nobody", code=NOT_FOUND)
    assert owners(cluster)["v1"] == at
    a.vipctl("vip", "set", "v1", "--group", "pair")
    a.vipctl("vip", "set", "v6", "--group", "pair")
    wait_until(lambda: owners(cluster)["v6"] == owners(cluster)["v1"], SOON, "the pair together")
    at = owners(cluster)["v1"]
    away = next(name for name in "abc" if name != at)
    a.vipctl("vip", "move", "v1", "v6", "--from", at, "--to", away, "--wait")  # the first one takes the other along
    assert owners(cluster)["v1"] == owners(cluster)["v6"] == away
    a.vipctl("vip", "set", "v1", "--group", "none", "--unpin")
    a.vipctl("vip", "set", "v6", "--group", "none", "--unpin")
    a.vipctl("vip", "disable", "v6", "--wait")
    a.vipctl("vip", "move", "v6", "--from", "nobody", code=NOT_FOUND)
    a.vipctl("vip", "enable", "v6", "--wait")


def test_a_group_goes_only_where_all_of_it_can_be(cluster):
    """It moves as one: what one of its VIPs forbids is refused for the others, before anything is promised."""
    a, names = cluster["a"], ("v1", "v6")
    for name in names:
        a.vipctl("vip", "set", name, "--group", "pair")
    at = wait_until(lambda: len({owners(cluster)[name] for name in names}) == 1 and owners(cluster)["v1"], SOON, "the pair together")
    free, barred = [name for name in "abc" if name != at]
    a.vipctl("vip", "set", "v6", "--nodes", f"{at},{free}")
    for more in ([], ["--dry-run"]):
        refused = a.vipctl_raw("vip", "move", "v1", "--to", barred, *more)
        assert refused.returncode == UNSAFE, refused
        assert f"node {barred} cannot hold VIP v6, which moves with v1: not among the VIP's nodes" in refused.stderr
        assert "--force has it go there as soon as it can" in refused.stderr
    a.vipctl("vip", "move", "v1", "--wait")  # the cluster chooses one for both
    assert [owners(cluster)[name] for name in names] == [free] * 2
    a.vipctl("vip", "set", "v6", "--nodes", free)
    assert "no other node can hold v1 now" in a.vipctl_raw("vip", "move", "v1").stderr
    assert "another VIP of its group cannot be there" in a.vipctl_raw("explain", "vip", "v1").stdout
    refused = a.vipctl_raw("drain", free)
    assert refused.returncode == UNSAFE and "would leave VIP v6 without a node" in refused.stderr, refused
    for name in names:
        a.vipctl("vip", "set", name, "--group", "none", "--nodes", "all", "--unpin")


def test_a_node_gets_another_name(cluster):
    c = cluster["c"]
    refused = c.vipctl_raw("node", "set", "c", "--name", "a")
    assert refused.returncode == 7
    cluster["a"].vipctl("node", "set", "c", "--name", "db2")
    wait_until(lambda: c.vipctl("status")["node"] == "db2", SOON, "it knows its name")
    c.terminate()
    c.start()  # its file still says c
    wait_until(lambda: not c.running, SOON, "it ends")
    assert c.process.returncode == 2 and "db2" in c.log_text()


def test_a_pin_is_told(cluster):
    """`vip move --to` pins the VIP. That, how to end it, and that it was ended, is said where somebody would look."""
    node = cluster.any()
    wait_until(lambda: node.vipctl("version").get("format", 0) >= 3, SOON, "a format that tells it")
    node.vipctl("vip", "add", cluster.vip4(90), "--name", "pinned", "--wait")
    owner = cluster.owner("pinned").name
    assert f"is on {owner}, and pinned there" in node.vipctl_raw("vip", "move", "pinned", "--to", owner).stdout
    assert f"pinned to {owner} by hand, until: vipctl vip set pinned --unpin" in node.vipctl_raw("explain", "vip", "pinned").stdout
    node.vipctl("vip", "set", "pinned", "--unpin")
    assert "by hand" not in node.vipctl_raw("explain", "vip", "pinned").stdout
    texts = [row["text"] for row in node.rows("history", "--vip", "pinned")]
    assert texts[-2:] == [f"VIP pinned: pinned to {owner}", "VIP pinned: unpinned"], texts
    node.vipctl("vip", "del", "pinned", "--wait")
