"""Nodes come and go while VIPs are held; voters are replaced; a cluster that has lost its majority is recovered."""

import json
import shutil
import subprocess

import pytest

import control
from cluster import CALM, CONFLICT, NO_QUORUM, PATIENCE_S, UNSAFE, UNWANTED, USAGE, VIPD, Cluster, ip, wait_until
from waits import after, stays


def row(cluster, name, but=()):
    rows = cluster.any(but=but).rows("node", "list")
    return next((r for r in rows if r["name"] == name), None)


def roles(cluster, but=()):
    return {r["name"]: r["role"] for r in cluster.any(but=but).rows("node", "list")}


def voters(cluster, but=()):
    return sorted(name for name, role in roles(cluster, but).items() if role == "voter")


def events(cluster, kind):
    return sum(r["kind"] == kind for r in cluster.any().rows("history"))


def join(cluster, name, at=None):
    """Adds a node and starts it with join: alone in its file."""
    node = cluster[name]
    (at or cluster.any(but=[name])).vipctl("node", "add", name, node.endpoint)
    node.extra["join"] = json.dumps([f.endpoint for f in cluster.founders if f.running])
    node.write_config()
    node.start()
    wait_until(lambda: (row(cluster, name) or {}).get("status") == "up", f"{name} up")
    wait_until(lambda: cluster.can_hold(name), f"{name} with its links")


def wipe(node):
    shutil.rmtree(node.data)


def clone(node, copy):
    """As of a virtual machine: at one moment, with whatever was just being written."""
    node.stop()
    shutil.copytree(node.data, copy.data)
    node.cont()


def test_nodes_come_and_go_under_load(say):
    with Cluster(5, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        vips = [cluster.vip4(number) for number in range(6)]
        for vip in vips:
            cluster.add_vip(vip)
        with cluster.witness(*(vip.split("/")[0] for vip in vips)) as witness:
            join(cluster, "d")
            assert roles(cluster)["d"] == "standby"
            assert cluster["d"].vipctl("status")["cluster"] == cluster.name
            join(cluster, "e")
            ids = {r["name"]: r["id"] for r in cluster.any().rows("node", "list")}
            assert (ids["d"], ids["e"]) == (4, 5)
            say("a fourth and a fifth node are up")

            cluster.any().vipctl("settings", "set", "voters.count=5")
            wait_until(lambda: len(voters(cluster)) == 5, "five voters")
            cluster.any().vipctl("settings", "set", "voters.count=3", "voters.replace=3s")
            wait_until(lambda: len(voters(cluster)) == 3, "three voters")
            wait_until(lambda: events(cluster, "no-voter") >= 2, "the next entry has put it into the history")
            assert [events(cluster, kind) for kind in ("voter", "no-voter", "node-add")] == [2, 2, 2]
            say("five voters, and three again")

            dead = cluster[next(v for v in voters(cluster) if v != "a")]
            dead.kill()
            cluster.wait_held(*vips, but=[dead.name])
            wait_until(lambda: len(voters(cluster)) == 3 and dead.name not in voters(cluster), "the lost voter replaced")
            say(f"{dead.name} was replaced")

            wipe(dead)
            cluster.any().vipctl("node", "add", dead.name, dead.endpoint, code=CONFLICT)
            cluster.any().vipctl("node", "remove", dead.name, "--wait")
            assert row(cluster, dead.name) is None
            join(cluster, dead.name)
            assert row(cluster, dead.name)["id"] == 6
            say(f"{dead.name} is back as a new node")

            leaver = cluster.wait_held(vips[0])[0]
            cluster.any(but=[leaver.name]).vipctl("node", "remove", leaver.name, "--wait")
            wait_until(lambda: not leaver.running, "the removed node ends by itself")
            assert "no longer a member" in leaver.log_text() or "gone" in leaver.log_text()
            assert not any(leaver.has(vip) for vip in vips)
            cluster.wait_held(*vips, but=[leaver.name])
            leaver.start()  # its old directory is of no use
            wait_until(lambda: not leaver.running, "a removed node that comes back is turned away")
            assert leaver.process.returncode == UNWANTED  # the unit does not start it again
            wait_until(lambda: len(voters(cluster)) == 3, "three voters still")
            witness.stop()
            witness.assert_single()


def test_the_replacement_of_a_dead_voter_costs_no_lease():
    with Cluster(4, founders=3) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        join(cluster, "d")
        for number in range(4):
            cluster.add_vip(cluster.vip4(number))
        cluster["a"].vipctl("settings", "set", "voters.replace=1s")
        cluster["c"].kill()
        wait_until(lambda: voters(cluster) == ["a", "b", "d"], "d has replaced c")
        assert [name for name in "abd" if "lease-lost" in cluster[name].log_text()] == []


@pytest.mark.release
def test_what_is_unsafe_is_refused_and_a_node_moves(say):
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(1)
        cluster.add_vip(vip)
        a = cluster.any()
        a.vipctl("node", "remove", "c", code=UNSAFE)
        a.vipctl("node", "demote", "c", code=UNSAFE)
        a.vipctl("node", "add", "d:1", "10.77.0.77:7400", code=USAGE)  # no file could have either
        a.vipctl("node", "add", "d", "0.0.0.0:7400", code=USAGE)
        a.vipctl("node", "add", "d", f"{vip.split('/')[0]}:7400", code=CONFLICT)
        a.vipctl("node", "set", "c", "--address", "10.77.0.77:7400", code=UNSAFE)
        c = cluster["c"]
        a = cluster.any(but=["c"])
        c.terminate()
        ip("-n", c.netns, "addr", "del", f"{c.ip4}/16", "dev", "eth0")
        ip("-n", c.netns, "addr", "add", "10.77.0.77/16", "dev", "eth0")
        c.ip4 = "10.77.0.77"
        c.write_config()
        c.start()
        told = "c listens at 10.77.0.77:7400, but the cluster expects it at "
        for node in (a, c):
            wait_until(lambda node=node: told in str(node.vipctl_raw("doctor", "-o", "json").stdout), f"{node.name} tells the cause")
        assert "firewall" not in c.vipctl_raw("doctor").stdout
        c.terminate()
        cluster.wait_fenced(c, a)
        a.vipctl("node", "set", "c", "--address", "10.77.0.77:7400")
        c.start()
        wait_until(lambda: (row(cluster, "c") or {}).get("status") == "up", "c up at its new address")
        assert row(cluster, "c")["address"] == "10.77.0.77:7400"
        cluster.any().vipctl("node", "set", "c", "--address", "10.77.0.77:7400", "--wait")
        say("c has moved")
        # a copy of another node's directory, and one that was emptied, are refused
        c.terminate()
        wipe(c)
        c.start()
        wait_until(lambda: not c.running, "the emptied node ends")
        assert "was emptied or replaced" in c.log_text()


@pytest.mark.release
def test_a_node_that_cannot_join_says_why():
    """Not added yet, then added with a slip in its address. In the end it is asked to remove itself, and tells when that is done."""
    with Cluster(4, founders=3, profile=CALM) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        a, d = cluster["a"], cluster["d"]
        d.extra["join"] = json.dumps([a.endpoint])
        d.write_config()
        d.start()
        wait_until(lambda: "node d was not added to the cluster: run vipctl node add" in d.log_text(), "a reason in its log")
        said = d.vipctl_raw("status")
        assert said.returncode == NO_QUORUM and "has not joined yet" in said.stderr, said
        stays(lambda: d.running, True, "d is running", until=after(6))  # Its periodic tasks run, without the modules of a member.
        a.vipctl("node", "add", "d", "10.77.0.99:7400")
        wait_until(lambda: f"connect to it at {d.endpoint}" in d.vipctl_raw("status", "-o", "json").stdout, "where it waits")
        a.vipctl("node", "set", "d", "--address", d.endpoint, "--wait")
        assert "a different node was expected" not in a.log_text() + d.log_text()
        assert d.vipctl("node", "remove", "d", "--wait")["settled"]
        assert d.process.wait(PATIENCE_S) == UNWANTED


def test_a_founder_that_is_removed_before_its_first_start():
    """It has nothing by which it could know, and is told."""
    with Cluster(3, profile=CALM) as cluster:
        a, b, late = cluster.nodes
        cluster.start("a", "b").wait_formed()
        a.vipctl("node", "remove", late.name, "--wait")
        late.start()
        assert late.process.wait(PATIENCE_S) == UNWANTED
        assert "no longer a member of the cluster" in late.log_text()


def test_founders_that_lost_their_disks_found_no_second_cluster():
    """The third one was recovered alone, and is slow to say so. Started with their old files, both would agree that there is none yet."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        a, *emptied = cluster.nodes
        for node in cluster:
            node.kill()
        a.exec(VIPD, "-c", a.config, "--recover", "--yes", "b,c")
        a.start()
        cluster.wait_held(vip)
        a.stop()
        for node in emptied:
            wipe(node)
            node.start()

        def have_met():
            told = [control.ask(node.control, "doctor") or {"rows": []} for node in emptied]
            return all(any(row["text"].endswith("this node is waiting for a") for row in one["rows"]) for one in told)

        wait_until(have_met, "the two have met, and wait for the third one")
        a.cont()
        for node in emptied:
            assert node.process.wait(PATIENCE_S) == UNWANTED
            # If a was killed before it ever met this node, it knows only that the recovery has removed it.
            log = node.log_text()
            is_refused_as_emptied = f"the data directory of node {node.name} was emptied or replaced" in log
            assert is_refused_as_emptied or "this node is no longer a member of the cluster" in log
            assert ("'join:' instead of 'peers:'" if is_refused_as_emptied else "--replace") in log


@pytest.mark.release
def test_an_old_copy_of_its_own_directory_is_refused():
    """Restored from a backup: the same identity, but without what the node has acknowledged since. It ends, and says why."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0))
        node = next(n for n in cluster if n is not cluster.leader())
        node.terminate()
        old, current = node.folder / "old", node.folder / "current"
        shutil.copytree(node.data, old)
        node.start()
        cluster.wait_formed()
        cluster.add_vip(cluster.vip4(1))
        node.terminate()
        node.data.rename(current)
        shutil.copytree(old, node.data)
        node.start()
        assert node.process.wait(PATIENCE_S) == UNWANTED
        said = node.log_text()[node.log_text().rindex("--- start"):]
        older = f"the data directory of node {node.name} was restored from an older copy"
        assert older in said and "Put the newer directory back" in said, said
        told = f": {older}"
        begins = f"node {node.name} is "
        while older not in cluster.leader().log_text():  # the first one that refuses it ends it, which may be a follower
            assert node.start().process.wait(PATIENCE_S) == UNWANTED
        wait_until(lambda: any(text.startswith(begins) and text.endswith(told) for text in cluster.any().vipctl("status")["warnings"]),
                   "the others tell why it is down")  # fmt: skip
        shutil.rmtree(node.data)
        current.rename(node.data)  # as it was: welcome
        node.start()
        cluster.wait_formed()
        for _ in range(3):  # and so is every restart, however it ends
            node.restart("kill")
            cluster.wait_formed()
            cluster.any().vipctl("vip", "del", cluster.vip4(1).split("/")[0], "--wait")
            cluster.add_vip(cluster.vip4(1))


def test_a_copy_that_is_started_beside_a_node_is_refused():
    """A virtual machine was cloned, and got an address of its own: the one that runs stays what it is, and keeps what it has."""
    with Cluster(4, founders=3, profile=CALM) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--prefer", "a=100")
        a, copy = cluster["a"], cluster["d"]
        clone(a, copy)
        copy.write_config(node="a")
        copy.config.write_text(copy.config.read_text().replace(f'a: "{a.endpoint}"', f'a: "{copy.endpoint}"'))
        copy.start()
        duplicate = "duplicate of node a, which is already running"
        for by in ("b", "c"):
            wait_until(lambda by=by: f"{duplicate} at {a.ip4}" in cluster[by].log_text(), f"{by} refuses the copy")
        wait_until(lambda: f"the peer refuses this node: {duplicate}" in copy.log_text(), "the copy is told")
        copy.terminate()
        assert a.running and a.has(vip)
        assert "lease-lost" not in a.log_text() and "refused" not in a.log_text(), a.log_text()
        a.restart("kill")  # at its own address: welcome
        cluster.wait_formed()


def test_a_copy_with_the_same_address_holds_nothing():
    """Nobody changed the clone's address: the two take the packets from each other. What the node had goes to another one, and never
    is on two interfaces; when the clone is gone, the node is back."""
    with Cluster(4, founders=3, profile=CALM) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        leader = cluster.leader()
        node, copy = next(n for n in cluster.founders if n is not leader), cluster["d"]
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--prefer", f"{node.name}=100")
        ip("-n", copy.netns, "addr", "flush", "dev", "eth0", "scope", "global")
        with cluster.witness(vip) as witness:
            wait_until(lambda: witness.answering(vip) == [node.name], f"{node.name} answers")
            clone(node, copy)
            copy.config.write_text(node.config.read_text().replace(str(node.folder), str(copy.folder)))
            ip("-n", copy.netns, "addr", "add", f"{node.ip4}/16", "dev", "eth0")
            copy.start()
            wait_until(lambda: f"duplicate of node {node.name}" in copy.log_text(), "the copy is refused")
            copy.process.kill()  # it may have ended itself: it is older than the node
            copy.process.wait(PATIENCE_S)
            ip("-n", copy.netns, "link", "set", "eth0", "down")
            cluster.wait_formed()
            cluster.wait_held(vip)
            assert "holding VIP" not in copy.log_text()
            witness.stop()
            witness.assert_single()


@pytest.mark.release
def test_voters_of_different_age_elect_each_other(say):
    """After a start a founder's table is as old as its last snapshot: it knows nothing of a voter that was added later, and yet
    one of the two has to lead. (Simulator, seed 20 with members that change.)"""
    with Cluster(4, founders=3, profile=CALM) as cluster:
        cluster.start("a", "b", "c").wait_formed()
        join(cluster, "d")
        cluster.any(but=["c", "d"]).vipctl("node", "remove", "c", "--force")
        wait_until(lambda: row(cluster, "c", but=["c"]) is None, "c is removed")
        wait_until(lambda: voters(cluster, but=["c"]) == ["a", "b", "d"], "d votes instead of c")
        for name in "abd":
            cluster[name].kill()
        cluster.start("a", "d")
        wait_until(lambda: any(r["leader"] for r in cluster["a"].rows("node", "list")), "a leader of the two")
        cluster.add_vip(cluster.vip4(0))
        say("a founder and a node that was added later elect each other when nobody else is there")


def recover(node, *args):
    return subprocess.run(
        ["ip", "netns", "exec", node.netns, str(VIPD), "-c", str(node.config), "--recover", *args],
        capture_output=True, text=True, timeout=120, check=False,
    )  # fmt: skip


def test_a_majority_is_lost_for_good(say):
    with Cluster(3) as cluster:
        cluster.start().wait_formed()
        vips = [cluster.vip4(number) for number in range(3)]
        for vip in vips:
            cluster.add_vip(vip)
        a, b, c = cluster
        assert recover(a, "--yes", "b,c").returncode == 3  # the daemon runs
        with cluster.witness(*(vip.split("/")[0] for vip in vips)) as witness:
            b.kill()
            c.kill()
            wait_until(lambda: not any(a.has(vip) for vip in vips), "a alone holds nothing")
            a.terminate()
            shown = recover(a)
            assert shown.returncode == 3 and "--yes b,c" in shown.stdout and "must be off" in shown.stdout, shown
            assert "owned " in shown.stdout and " 1 VIPs" not in shown.stdout, shown
            assert recover(a, "--yes", "b").returncode == 2
            assert recover(a, "--yes", "b,c,d").returncode == 2
            b.start()
            wait_until(lambda: "ready" in b.log_text().rsplit("--- start", 1)[1], "b listens")
            alive = recover(a, "--yes", "b,c")
            assert alive.returncode == 3 and "node b is still running" in alive.stderr, alive
            b.kill()
            done = recover(a, "--yes", "b,c")
            assert done.returncode == 0, done
            a.start()
            cluster.wait_held(*vips)
            assert [r["name"] for r in a.rows("node", "list")] == ["a"]
            assert any(r["kind"] == "recover" for r in a.rows("history"))
            say("a holds everything, alone")

            for old in (b, c):  # against all advice; both at once would be the old cluster's majority
                old.start()
                wait_until(lambda node=old: not node.running, "a member of the old cluster is turned away")
                assert "no longer a member" in old.log_text()
                wipe(old)
            cluster.founders = [a]
            join(cluster, "b", at=a)
            join(cluster, "c", at=a)
            wait_until(lambda: len(voters(cluster)) == 3, "three voters")
            cluster.wait_held(*vips)
            say("three nodes again")
            witness.stop()
            witness.assert_single()


def test_vips_of_a_former_node_stay_behind_the_fence(say):
    """A host comes back as a new node while its kernel still has the old one's VIPs. Its first table knows none of them, and took
    the old fence's place: until they were removed, one after the other, its kernel answered for them beside their new owner."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        b, other = cluster["b"], cluster["a"]
        vips = [cluster.vip4(number) for number in range(1000)]
        other.vipctl("vip", "add", *vips, "--prefer", "b=100", "--no-probe", "--wait", timeout=120)
        last = vips[-1]  # removed last
        assert b.has(last)
        b.stop()  # it would give them their end back
        b.make_eternal(*vips)
        with cluster.witness(last) as witness:
            b.kill()
            cluster.wait_held(last, but=["b"])
            cluster.any(but=["b"]).vipctl("node", "remove", "b", "--force", "--wait")
            wipe(b)
            assert b.has(last)
            join(cluster, "b")
            wait_until(lambda: not b.has(last), "what was left is gone")
            say(f"{len([line for line in b.log_text().splitlines() if 'leftover' in line])} lines of leftovers")
            witness.assert_single()
