"""Tests nodes that return after a takeover, in any order and also cut off from the others (docs/design/returning-nodes.md)."""

import pytest

import compacted
import control
from cluster import CALM, DONE, Cluster, ip_batch, wait_until
from other_hosts import Rogue
from pairs import Pair
from stories import cut_power, restore_power
from waits import eventually, stays

YIELDED = 1  # the exit status after which systemd restarts the daemon
UNWANTED = 4  # the exit status of a daemon that must join again
STORED_KEY_BYTES = 48  # the size of struct member_credential


def take_over(node, *peers, options=()):
    command = ["takeover", *(peer.name for peer in peers), *options, "--timeout", "30s"]
    wait_until(lambda: node.vipctl_raw(*command).returncode == DONE, f"{node.name} takes over", every=0.1)


def boot(*nodes):
    restore_power(nodes)
    for node in nodes:
        node.start()


def boot_behind_slow_port(node, vip):
    """The switch's port forwards only after the node, which is an only voter, has taken the VIP."""
    restore_power([node])
    node.carry(False)
    node.start()
    wait_until(lambda: node.has(vip), f"{node.name} takes the VIP")
    node.carry(True)


def join(node, member):
    member.vipctl("node", "add", node.name, node.endpoint)
    node.extra["join"] = f'["{member.endpoint}"]'
    node.write_config()
    node.start()


def add_stored_vip(cluster, address, *options):
    """Adds a VIP, and waits until every running node has it on its disk."""
    cluster.add_vip(address, *options)
    index = compacted.column(cluster.leader(), "SELECT max(idx) FROM log")
    for node in cluster:
        if node.running:
            eventually(lambda node=node: compacted.column(node, "SELECT max(idx) FROM log"), lambda stored: stored >= index)


def list_addresses(node):
    return {row["address"] for row in node.rows("vip", "list")}


def wait_for_exit(node):
    wait_until(lambda: not node.running, f"{node.name} exits")
    return node.process.returncode


def wait_for_rival(node, *vips):
    """Waits until the table of the node's own side has the conflicts."""

    def list_conflicts():
        return {row["address"] for row in node.rows("vip", "list") if row.get("cause") == "address-conflict"}

    eventually(list_conflicts, set(vips), every=0.05)


def count_releases(node):
    return node.log_text().count(" drop: ")


def set_ports_isolated(cluster, state):
    """Isolated nodes do not reach each other. As with redundant routers, each of them still reaches a gateway."""
    ip_batch([f"link set p-{node.name} type bridge_slave isolated {state}" for node in cluster], cluster.bridge)


def let_both_take_over(pair):
    """Node a takes over, adds a VIP and fails. Then b takes over. Returns the VIP that b holds, and the one that only a knows."""
    a, b = pair.form()
    vip, only_of_a = pair.vip4(0), pair.vip4(1)
    add_stored_vip(pair, vip)
    cut_power([b])
    take_over(a, b)
    pair.add_vip(only_of_a)
    cut_power([a])
    boot(b)
    take_over(b, a)
    assert pair.wait_held(vip) == [b]
    return vip, only_of_a


# ---------------------------------------------------------------- A refusal stops a node


def test_removed_nodes_with_a_snapshot_stop_at_the_first_refusal():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip, "--no-probe")
        compacted.compact(a, cluster.leader(), 0)
        for node in cluster:
            compacted.wait_snapshot(node, 0)
        cut_power([a, c])
        take_over(b, a, c)
        for node in (a, c):
            b.vipctl("node", "remove", node.name, "--force", "--wait")
        with cluster.witness(vip) as witness:
            assert cluster.wait_served(witness, vip) is b
            boot(a, c)
            assert [wait_for_exit(node) for node in (a, c)] == [UNWANTED, UNWANTED]
            witness.assert_never_on_two()


@pytest.mark.release
def test_nodes_that_joined_only_the_losing_side_stop():
    with Cluster(4, CALM, founders=2) as cluster:
        a, b, c, d = cluster
        cluster.start("a", "b").wait_formed()
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip)
        cluster.block(["a"], ["b", "c", "d"], everything=True)
        for node, other in ((a, b), (b, a)):
            take_over(node, other, options=["--force"])
        for node in (c, d):
            join(node, b)
        for node in (c, d):
            eventually(lambda node=node: {row["name"] for row in node.rows("node", "list") if row["status"] == "up"}, {"b", "c", "d"})
        a.vipctl("vip", "add", cluster.vip4(1))  # The later change wins.

        cluster.heal()
        assert [wait_for_exit(node) for node in (b, c, d)] == [YIELDED, UNWANTED, UNWANTED]
        with cluster.witness(vip) as witness:
            assert cluster.wait_served(witness, vip) is a


# ---------------------------------------------------------------- A returning node asks the link


def test_two_of_three_nodes_boot_together_where_they_reach_only_the_link():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vips = [cluster.vip4(0), cluster.vip6(0)]
        for vip in vips:
            add_stored_vip(cluster, vip, "--prefer", "a")
        cut_power([a, c])
        take_over(b, a, c)
        with cluster.witness(*vips) as witness:
            for vip in vips:
                assert cluster.wait_served(witness, vip) is b
            cluster.isolate("b")
            boot(a, c)
            wait_for_rival(a, *vips)
            witness.assert_never_on_two()
            assert count_releases(b) == 0


def test_a_former_only_voter_leaves_the_vip_until_the_other_node_is_gone():
    with Pair() as pair:
        a, b = pair.form()
        vip = pair.vip4(0)
        add_stored_vip(pair, vip, "--prefer", "a")
        assert b.terminate() == 0
        cut_power([a])
        b.start()
        take_over(b, a)
        with pair.witness(vip) as witness:
            assert pair.wait_served(witness, vip) is b
            pair.block(["a"], ["b"])
            boot(a)
            wait_for_rival(a, vip)
            assert b.mac() in a.vipctl_raw("status").stdout

            cut_power([b])
            assert pair.wait_served(witness, vip) is a
            witness.assert_never_on_two()


@pytest.mark.in_ci("vip4")
@pytest.mark.parametrize("family", ["vip4", "vip6"])
def test_an_only_voter_probes_the_addresses_that_it_adopts_after_their_lease(family):
    with Pair() as pair:
        a, b = pair.form()
        vip = getattr(pair, family)(0)
        add_stored_vip(pair, vip, "--prefer", "a")
        a.vipctl("node", "demote", "b", "--force", "--wait")
        a.kill()
        a.make_eternal(vip)
        take_over(b, a, options=["--force"])
        with pair.witness(vip) as witness:
            assert pair.wait_served(witness, vip) is b
            pair.block(["a"], ["b"])
            a.start()
            wait_for_rival(a, vip)
            eventually(lambda: not a.has(vip))
            eventually(a.log_text, lambda text: " adopt: " in text)
            witness.assert_single()


@pytest.mark.release
def test_two_nodes_that_have_removed_each_other_have_one_holder():
    with Pair() as pair:
        a, b = pair.form()
        vip = pair.vip4(0)
        add_stored_vip(pair, vip)
        for survivor, failed in ((a, b), (b, a)):
            cut_power([failed])
            if not survivor.running:
                boot(survivor)
            take_over(survivor, failed)
            survivor.vipctl("node", "remove", failed.name, "--wait")
        with pair.witness(vip) as witness:
            assert pair.wait_served(witness, vip) is b
            boot(a)
            wait_for_rival(a, vip)
            witness.assert_never_on_two()


@pytest.mark.release
def test_a_gateway_that_answers_for_every_address_is_no_rival():
    with Cluster(3, CALM) as cluster:
        a, b, _ = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip, "--prefer", "a")
        cut_power(list(cluster))
        with Rogue(cluster).answers_all_probes():
            boot(a, b)
            cluster.wait_held(vip)


# ---------------------------------------------------------------- The order of branches


def test_a_node_that_starts_yields_to_the_later_takeover_that_serves():
    with Pair() as pair:
        a, b = pair
        vip, only_of_a = let_both_take_over(pair)
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)
            n_releases = count_releases(b)
            boot(a)
            assert wait_for_exit(a) == YIELDED
            (saved,) = a.data.glob("split-brain-*.yaml")
            assert only_of_a in saved.read_text()
            assert count_releases(b) == n_releases  # Once a has rejoined, the VIP may return to it.
            a.start()
            pair.wait_paired()
            witness.assert_never_on_two()
        assert b.running
        assert list_addresses(a) == {vip}
        eventually(lambda: [row["kind"] for row in b.rows("history")].count("changes-saved"), 1)


@pytest.mark.release
def test_of_two_takeovers_that_boot_together_the_later_change_wins():
    with Pair(separate=True) as pair:
        a, b = pair
        vip, _ = let_both_take_over(pair)
        only_of_b = pair.vip4(2)
        pair.add_vip(only_of_b)
        cut_power([b])
        restore_power([a, b])
        for node in pair:
            node.link("down")  # Neither node can serve before they have met on their separate network.
            node.start()
        assert wait_for_exit(a) == YIELDED
        for node in pair:
            node.link("up")
        a.start()
        pair.wait_paired()
        assert list_addresses(a) == {vip, only_of_b}


@pytest.mark.in_ci("change")
@pytest.mark.parametrize("has_changes", [False, True], ids=["no-change", "change"])
def test_a_takeover_returns_to_a_revived_cluster_and_wins_only_with_a_change(has_changes):
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip, later = cluster.vip4(0), cluster.vip4(1)
        add_stored_vip(cluster, vip)
        cut_power([a, c])
        take_over(b, a, c)
        if has_changes:
            cluster.add_vip(later)
        cut_power([b])
        boot(a, c)
        with cluster.witness(vip) as witness:
            holder = cluster.wait_served(witness, vip)
            n_releases = count_releases(holder)
            boot(b)
            for loser in (a, c) if has_changes else (b,):
                assert wait_for_exit(loser) == YIELDED
                loser.start()
            cluster.wait_formed()
            assert all(list_addresses(node) == ({vip, later} if has_changes else {vip}) for node in cluster)
            if not has_changes:
                stays(lambda: count_releases(holder), n_releases)
            cluster.wait_served(witness, vip)
            witness.assert_never_on_two()


@pytest.mark.release
@pytest.mark.parametrize("has_slow_port", [False, True], ids=["all-boot", "slow-port"])
def test_an_empty_takeover_yields_to_a_change_that_followed_it(has_slow_port):
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip, later = cluster.vip4(0), cluster.vip4(1)
        add_stored_vip(cluster, vip)
        cut_power([a, c])
        take_over(b, a, c)
        cut_power([b])
        boot(a, c)
        cluster.wait_held(vip)
        add_stored_vip(cluster, later)

        if has_slow_port:
            boot_behind_slow_port(b, vip)
        else:
            cut_power([a, c])
            boot(a, b, c)
        wait_until(lambda: not all(node.running for node in cluster) or any(a.data.glob("superseded-*")), "one side gives up")
        assert not b.running and b.process.returncode == YIELDED
        b.start()
        cluster.wait_formed()
        assert all(list_addresses(node) == {vip, later} for node in cluster)
        with cluster.witness(vip) as witness:
            cluster.wait_served(witness, vip)


@pytest.mark.release
def test_a_drain_counts_as_a_change_against_an_empty_takeover():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip)
        cut_power([a, c])
        take_over(b, a, c)
        cut_power([b])
        boot(a, c)
        cluster.wait_held(vip)
        a.vipctl("drain", "a", "--wait")

        boot_behind_slow_port(b, vip)
        wait_until(lambda: not all(node.running for node in cluster) or any(a.data.glob("superseded-*")), "one side gives up")
        assert not b.running and b.process.returncode == YIELDED
        assert a.vipctl("node", "show", "a")["status"] == "drained"


@pytest.mark.release
def test_a_follower_of_a_takeover_outlasts_the_change_that_was_given_up():
    """Node a does not serve while it is cut off from b. Its branch does, and must not lose a to the idle node c."""
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip, lost = cluster.vip4(0), cluster.vip4(1)
        add_stored_vip(cluster, vip)
        cut_power([b])
        add_stored_vip(cluster.wait_formed(), lost)
        cut_power([a, c])
        boot(b)
        take_over(b, a, c)
        cluster.wait_held(vip)
        boot(a)
        cluster.wait_formed()
        cut_power([a])

        cluster.isolate("b")
        n_refusals = c.log_text().count("different sides")
        boot(a, c)
        eventually(lambda: c.log_text().count("different sides") > n_refusals)
        cluster.heal()
        cluster.wait_formed()
        assert all(node.running and list_addresses(node) == {vip} for node in cluster)


@pytest.mark.release
def test_a_second_holder_yields_to_a_branch_whose_nodes_are_all_new():
    with Cluster(3, CALM, founders=2) as cluster:
        a, b, c = cluster
        cluster.start("a", "b").wait_formed()
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip)
        assert b.terminate() == 0
        cut_power([a])
        b.start()
        take_over(b, a)
        join(c, b)
        eventually(lambda: {row["name"] for row in b.rows("node", "list") if row["status"] == "up"}, {"b", "c"})
        b.vipctl("node", "promote", "c", "--force", "--wait")
        c.vipctl("node", "remove", "b", "--force", "--wait")
        assert wait_for_exit(b) == UNWANTED
        assert cluster.wait_held(vip) == [c]

        boot_behind_slow_port(a, vip)
        assert wait_for_exit(a) == YIELDED
        eventually(lambda: not a.has(vip))
        a.start()
        eventually(lambda: {row["name"] for row in c.rows("node", "list") if row["status"] == "up"}, {"a", "c"})


@pytest.mark.release
def test_of_two_takeovers_by_the_gateway_the_side_with_changes_wins():
    with Pair("gateway") as pair:
        a, b = pair.form()
        vip, only_of_b = pair.vip4(0), pair.vip4(1)
        add_stored_vip(pair, vip)
        set_ports_isolated(pair, "on")
        for node in pair:
            eventually(lambda node=node: [row["kind"] for row in node.rows("history")], lambda kinds: "takeover" in kinds)
        b.vipctl("vip", "add", only_of_b)

        set_ports_isolated(pair, "off")
        assert wait_for_exit(a) == YIELDED
        a.start()
        pair.wait_paired()
        assert b.running and list_addresses(a) == {vip, only_of_b}


# ---------------------------------------------------------------- A power cut without a takeover


def count_known_keys(node):
    """Returns how many members' public keys the node has stored."""
    keys = compacted.column(node, "SELECT value FROM meta WHERE key = 'credentials'")
    return sum(any(keys[start : start + STORED_KEY_BYTES]) for start in range(0, len(keys), STORED_KEY_BYTES))


@pytest.mark.release
def test_a_node_without_a_snapshot_accepts_a_leader_that_joined_while_it_was_off():
    with Cluster(4, CALM, founders=1) as cluster:
        a, b, c, d = cluster
        cluster.start("a").wait_formed()
        join(b, a)
        cluster.wait_formed()
        eventually(lambda: count_known_keys(b), 1)
        b.terminate()
        join(c, a)
        join(d, a)
        eventually(lambda: {row["name"] for row in a.rows("node", "list") if row["role"] == "voter"}, {"a", "c", "d"})
        a.vipctl("drain", "a", "--wait")
        eventually(lambda: cluster.leader() in (c, d))
        a.vipctl("undrain", "a")

        # Without the keys of c and d, the node would refuse both for 30 s, and learn their keys only from the log.
        cluster.block(["b"], ["c", "d"], everything=True)
        b.start()
        eventually(lambda: count_known_keys(b), 3)
        cluster.heal()
        cluster.wait_formed()


@pytest.mark.release
def test_two_nodes_that_joined_after_the_last_snapshot_find_each_other():
    """Each node first starts alone. Its table is then only the snapshot, which must not replace the members on its disk."""
    with Cluster(3, CALM, founders=1) as cluster:
        a, b, c = cluster
        cluster.start("a").wait_formed()
        compacted.compact(a, a, 0)
        for node in (b, c):
            join(node, a)
        cluster.wait_formed()
        eventually(lambda: sum(row["role"] == "voter" for row in a.rows("node", "list")), 3)
        vip = cluster.vip4(0)
        add_stored_vip(cluster, vip)
        cut_power(list(cluster))
        for node in (b, c):
            boot(node)
            wait_until(lambda node=node: control.ask(node.control, "daemon"), f"{node.name} has started")
            cut_power([node])
        boot(b, c)
        cluster.wait_held(vip, but=["a"])
