"""A disk that hangs: writes that neither return nor fail (docs/design/raft.md)."""

import contextlib
import itertools

import pytest

from cluster import CALM, DONE, SHORT_LEASE, TIMED_OUT, Cluster, ip, run, wait_until
from desk import vipctl
from pairs import Pair
from stories import cut_power


def warnings(node):
    """Without that of a machine which is too busy for the timing."""
    return [text for text in node.vipctl("status")["warnings"] if "is too fast for this host" not in text]


@pytest.fixture
def cluster():
    """Each node on a file system of its own."""
    with Cluster(3, profile=SHORT_LEASE) as made:
        for node in made:
            if made.own_disk(node) is None:
                pytest.skip("this host has no loop devices to make a file system on")
        yield made.start().wait_formed()


@pytest.mark.short_lease
def test_a_leader_whose_disk_hangs_is_replaced(cluster, say):
    """Everybody hears it, and nothing can be committed: without a new leader no change and no failover would ever work."""
    vips = [cluster.vip4(number) for number in range(3)]
    for vip in vips:
        cluster.add_vip(vip)
    old = cluster.leader()
    others = [node for node in cluster if node is not old]
    mine = next((vip for vip in vips if cluster.owner(vip) is old), None)
    if mine is None:
        mine = vips[0]
        cluster.move(mine, old)
    with cluster.witness(*vips) as witness:
        cluster.freeze(old.data)
        others[0].vipctl("vip", "add", cluster.vip4(9), "--wait")  # a write for the disk to hang in
        leader = wait_until(lambda: next((n for n in [cluster.leader(at=others[0])] if n is not old), None), "another leads")
        say(f"{old.name} led, {leader.name} leads")
        wait_until(lambda: "disk has not responded" in str(others[0].vipctl("status")["warnings"]), "the new leader warns of it")
        assert old.vipctl_raw("doctor").returncode == 1
        # after ten seconds what it has goes elsewhere
        new = cluster.wait_held(*vips, but=[old.name])
        say(f"{mine} went from {old.name} to {new[vips.index(mine)].name}")
        wait_until(lambda: not old.has(mine), "its address is gone")
        cluster.thaw(old.data)
        cluster.wait_formed()
        wait_until(lambda: not warnings(others[0]), "nothing to warn of")
        witness.assert_single()


@pytest.mark.release
def test_a_disk_that_hangs_costs_no_vip_its_only_place():
    """A VIP that nobody else may have stays, and so does what is with it."""
    with Cluster(3, profile=CALM) as made:
        node = made["c"]
        if made.own_disk(node) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        made.start().wait_formed()
        vip = made.vip4(0)
        made.add_vip(vip, "--nodes", node.name)
        if made.leader() is node:
            made["a"].vipctl("leader", "transfer", "a")
        with made.witness(vip) as witness:
            made.freeze(node.data)
            made["a"].vipctl("vip", "add", made.vip4(1), "--nodes", "a,b", "--wait")
            dead_s = 12  # 4 promises of this profile
            late = wait_until(lambda: [w for w in made["a"].vipctl("status")["warnings"] if "disk has not responded" in w
                                       and float(w.split()[-2]) > dead_s + 2], "it is dead")
            assert late[0].startswith(f"node {node.name}")
            assert made.owner(vip, at=made["a"]) is node and node.has(vip)
            made.thaw(node.data)
            wait_until(lambda: not warnings(made["a"]), "nothing to warn of")
            witness.assert_single()


def hang_disk(cluster, node, other):
    """Freezes the node's file system, and gives it an entry to write."""
    cluster.freeze(node.data)
    other.vipctl_raw("settings", "set", "voters.replace=61s", "--timeout", "1s")


@pytest.mark.parametrize(
    ("arbiter", "leads"),
    [("gateway", True), pytest.param("none", False, marks=pytest.mark.release), pytest.param("shared-folder", False, marks=pytest.mark.release)],
)
def test_a_pair_leaves_an_owner_whose_disk_hangs(arbiter, leads):
    with Pair(arbiter) as pair:
        owner, other = pair
        if pair.own_disk(owner) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        pair.form()
        vip = pair.vip4(0)
        pair.add_vip(vip)
        pair.move(vip, owner)
        owner.vipctl("leader", "transfer", owner.name if leads else other.name, "--wait")
        with pair.witness(vip) as witness:
            hang_disk(pair, owner, other)
            wait_until(lambda: other.has(vip) and not owner.has(vip), "the VIP has moved", every=0.1)
            other.vipctl("vip", "add", pair.vip4(1), "--wait")
            pair.thaw(owner.data)
            pair.wait_paired()
            witness.assert_single()


@pytest.mark.release
@pytest.mark.parametrize("n_nodes", [3, pytest.param(2, marks=pytest.mark.release)])
def test_status_names_the_way_out_if_the_quorum_needs_a_hanging_disk(n_nodes):
    """Of three nodes one is off. In the pair, the node does not resign, because only it can hold one of its VIPs."""

    def find_command():
        commands = [problem.get("command", "").split("  #")[0] for problem in b.vipctl("status")["problems"]]
        return next((command for command in commands if command.startswith("vipctl takeover a")), None)

    with Cluster(n_nodes, profile=CALM) as made:
        a, b, *others = made
        if made.own_disk(a) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        made.start().wait_formed()
        vip = made.vip4(0)
        made.add_vip(vip)
        made.move(vip, a)
        made.add_vip(made.vip4(1), "--nodes", "a")
        for node in others:
            cut_power([node])
            made.wait_fenced(node, b)
        with made.witness(vip) as witness:
            hang_disk(made, a, b)
            command = wait_until(find_command, "status advises a takeover", every=0.2)
            assert "if its disk hangs, switch it off" in b.vipctl_raw(*command.split()[1:], "--force").stderr
            a.link("down")
            a.process.kill()  # It ends only when its write does.
            made.thaw(a.data)
            cut_power([a])
            b.vipctl(*command.split()[1:])
            wait_until(lambda: b.has(vip), "b holds the VIP")
            witness.assert_single()


@pytest.mark.release
def test_status_does_not_advise_switching_off_the_only_host_whose_check_passes():
    with Cluster(2, profile=CALM) as made:
        a, b = made
        if made.own_disk(a) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        made.start().wait_formed()
        for node in made:
            ip("-n", node.netns, "address", "add", "10.99.9.9", "dev", "lo")
        a.vipctl("check", "add", "ready", "--ping", "10.99.9.9", "--every", "100ms")
        made.add_vip(made.vip4(0), "--require", "ready")
        made.add_vip(made.vip4(1), "--nodes", "a")  # This keeps a from resigning.
        hang_disk(made, a, b)
        ip("-n", b.netns, "address", "delete", "10.99.9.9/32", "dev", "lo")

        def find_problem():
            return next((row for row in b.vipctl("status")["problems"] if "check ready fails there" in row.get("advice", "")), None)

        assert "takeover" not in wait_until(find_problem, "status names the check", every=0.2)["command"]
        made.thaw(a.data)


@pytest.mark.release
def test_the_leadership_goes_to_a_node_once_its_disk_answers():
    """Raft gives a transfer up after its election timeout. Changes are made between two attempts."""
    with Cluster(3, profile=CALM) as made:
        old, _, heir = made
        if made.own_disk(heir) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        made.start().wait_formed()
        made.add_vip(made.vip4(0), "--nodes", heir.name)  # so it is not fenced
        old.vipctl("leader", "transfer", old.name, "--wait")
        made.freeze(heir.data)
        old.vipctl("vip", "add", made.vip4(1))
        late = old.vipctl_raw("leader", "transfer", heir.name, "--timeout", "200ms")
        assert late.returncode == TIMED_OUT and "no leader" not in late.stderr, late
        old.vipctl("vip", "add", made.vip4(2))
        with vipctl(old, "leader", "transfer", heir.name, "--timeout", "60s") as asked:
            for number in range(3, 13):
                old.vipctl("vip", "add", made.vip4(number))
            made.thaw(heir.data)
            assert asked.code() == DONE, asked.text
        wait_until(lambda: made.leader() is heir, f"{heir.name} leads")


@pytest.mark.release
def test_a_program_that_a_disk_keeps_does_not_keep_the_daemon():
    """It cannot even be killed. The daemon ends all the same, for the next run to begin."""
    with Cluster(1) as made:
        node = made["a"]
        disk = made.own_disk(node)
        if disk is None:
            pytest.skip("this host has no loop devices to make a file system on")
        node.data = made.folder / "elsewhere"
        programs = made.folder / "checks"
        programs.mkdir()
        program = programs / "writes"
        program.write_text(f"#!/bin/sh\necho x >{disk}/x\n")
        program.chmod(0o755)
        node.extra["checks-dir"] = programs
        made.start().wait_formed()
        made.freeze(disk)
        node.vipctl("check", "add", "writes", "--exec", "writes", "--scope", "node", "--weight", "1")
        wait_until(lambda: "the previous run has not finished yet" in node.log_text(), "it hangs")
        assert node.terminate() == 0


def test_a_node_restarts_on_a_full_disk():
    with Cluster(1, profile=CALM) as made:
        (node,) = made
        made.small_disk(node, 64 << 10)
        made.start().wait_formed()
        made.add_vip(made.vip4(0))
        node.kill()
        # SQLite empties this file at a start. On ext4 its blocks then go to root's reserve, for which the filler stands.
        (node.data / "vipd.db-shm").write_bytes(b"")
        with open(node.data / "filler", "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 12))
        made.start().wait_formed()
        made.add_vip(made.vip4(1))

        node.kill()
        (node.data / "filler").unlink()
        made.start().wait_formed()
        assert len(node.rows("vip", "list")) == 2


@pytest.mark.release
def test_a_node_on_a_full_btrfs_makes_changes_and_restarts():
    with Cluster(1, profile=CALM) as made:
        (node,) = made
        if made.own_disk(node, 128, "btrfs") is None:
            pytest.skip("this kernel has no btrfs or no loop devices")
        made.start().wait_formed()
        for size in (1 << 20, 1 << 12):  # btrfs gives reserved space back when it syncs.
            with open(node.data / f"filler{size}", "wb", buffering=0) as file, contextlib.suppress(OSError):
                while True:
                    file.write(bytes(size))
            run("sync", "-f", node.data)
        for number in range(20):
            node.vipctl("vip", "add", made.vip4(number))
        node.kill()
        made.start().wait_formed()
        assert len(node.rows("vip", "list")) == 20


def test_a_full_disk_is_named():
    """With its log made, a node goes on when others take the rest, and everybody is warned; once there is no room for the table, or for the
    log, it ends, and says for what, as the next start does."""
    with Cluster(3, profile=CALM) as made:
        a, full, late = made
        made.small_disk(full, 64 << 10)
        made.small_disk(late, 4 << 10)
        made.start("a", "b").wait_formed()
        with open(full.data / "filler", "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 12))
        words = "the disk is almost full: 0 MB are left"
        wait_until(lambda: words in str(a.vipctl("status")["warnings"]), "the others warn of it")
        assert words in full.vipctl_raw("doctor").stdout
        a.vipctl("vip", "add", *(made.vip4(number) for number in range(200)), "--nodes", "b", "--wait")
        assert full.running
        late.start()
        wait_until(lambda: not late.running, "it ends")
        assert "No space left on device" in late.log_text() and "Input/output error" not in late.log_text(), late.log_text()

        def larger():
            number = next(numbers)
            vips = "".join(f"  v{number}-{at}: {{address: {made.vip4(at)}, enabled: false}}\n" for at in range(8000))
            (made.folder / "vips.yaml").write_text(f"vips:\n{vips}")
            a.vipctl_raw("apply", "-f", made.folder / "vips.yaml", "--timeout", "5s")
            return not full.running

        numbers = itertools.count()
        wait_until(larger, "the table needs more room than there is")
        ended = full.log_text()
        assert "No space left on device" in ended and "Input/output error" not in ended, ended[-500:]
        full.start()
        wait_until(lambda: not full.running, "it cannot start")
        assert "disk is full" in full.log_text()[len(ended):]
