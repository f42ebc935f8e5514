"""Faults on real daemons: who takes over, and that nobody holds twice. Judged by the outside witness."""

import threading
import time

import pytest

from cluster import DONE, NO_QUORUM, PATIENCE_S, SHORT_LEASE, wait_until
from scene import back, one_interface, took_over

PROFILE = SHORT_LEASE


@pytest.mark.short_lease
def test_the_owner_is_killed(scene):
    vip, owner, _ = scene.owned_by_follower()
    owner.kill()
    took_over(scene, vip, owner)
    owner.start()
    back(scene, owner)


@pytest.mark.short_lease
def test_the_owner_loses_its_power(scene):
    """Daemon and link end at the same moment: nothing answers for the owner until its lease is over."""
    vip, owner, _ = scene.owned_by_follower()
    owner.carry(False)
    owner.kill()
    took_over(scene, vip, owner)
    owner.carry(True)
    owner.start()
    back(scene, owner)


@pytest.mark.parametrize("owns", [False, True], ids=["only-leads", "leads-and-owns"])
@pytest.mark.short_lease
def test_the_leader_loses_its_power(scene, owns):
    vip, leader = scene.owned_by_leader() if owns else scene.owned_by_follower()[::2]
    leader.carry(False)
    leader.kill()
    if owns:
        took_over(scene, vip, leader)
    scene.cluster.wait_held(*scene.vips, but=[leader.name])
    leader.carry(True)
    leader.start()
    back(scene, leader)


@pytest.mark.short_lease
def test_the_leader_owns_and_is_killed(scene):
    vip, leader = scene.owned_by_leader()
    leader.kill()
    took_over(scene, vip, leader)
    leader.start()
    back(scene, leader)


@pytest.mark.parametrize("who", ["follower", "leader"])
@pytest.mark.short_lease
def test_a_stopped_owner_wakes_after_many_leases(scene, who):
    vip, owner = (scene.owned_by_follower() if who == "follower" else scene.owned_by_leader())[:2]
    owner.stop()
    took_over(scene, vip, owner)
    stopped = time.monotonic()
    wait_until(lambda: time.monotonic() > stopped + 3, "many leases")
    assert owner.state() == "T"
    owner.cont()
    back(scene, owner)
    one_interface(scene, vip)


@pytest.mark.parametrize("who", ["follower", "leader"])
@pytest.mark.parametrize("everything", [False, True], ids=["port", "everything"])
@pytest.mark.short_lease
def test_the_owner_is_in_the_minority(scene, who, everything):
    vip, owner = (scene.owned_by_follower() if who == "follower" else scene.owned_by_leader())[:2]
    scene.cluster.isolate(owner.name, everything=everything)
    took_over(scene, vip, owner)
    # Nothing of it is left in the minority: it gave them up by itself, nobody could have told it.
    wait_until(lambda: not owner.addresses() & {v.split("/")[0] for v in scene.vips}, "the minority let go")
    scene.cluster.heal()
    back(scene, owner)


@pytest.mark.parametrize("leads", [False, True], ids=["follower", "leader"])
@pytest.mark.parametrize("deaf", [True, False], ids=["deaf", "mute"])
@pytest.mark.short_lease
def test_one_way_loss(scene, deaf, leads):
    """The owner hears nothing, or is heard by nobody; it is out either way."""
    vip, owner = (scene.owned_by_leader() if leads else scene.owned_by_follower())[:2]
    others = [node.name for node in scene.cluster if node is not owner]
    if deaf:
        scene.cluster.block(others, [owner.name], one_way=True)
    else:
        scene.cluster.block([owner.name], others, one_way=True)
    took_over(scene, vip, owner)
    scene.cluster.heal()
    back(scene, owner)


@pytest.mark.short_lease
def test_one_of_three_links_is_cut(scene):
    """Owner and leader do not see each other, the third sees both: whatever the cluster decides, it keeps the promise,
    and every VIP is held."""
    vip, owner, leader = scene.owned_by_follower()
    scene.cluster.block([owner.name], [leader.name])
    third = next(node for node in scene.cluster if node not in (owner, leader))
    wait_until(
        lambda: all(scene.witness.answering(v) for v in scene.vips) and scene.cluster.vip(vip, at=third), "all held"
    )
    scene.cluster.heal()
    back(scene, owner)


@pytest.mark.short_lease
def test_loss_of_many_packets(scene):
    """A third of the cluster's packets is lost; whoever holds what, nobody holds twice, and it settles afterwards."""
    scene.cluster.lose(33)
    start = time.monotonic()
    wait_until(lambda: time.monotonic() > start + 4, "some time of loss")
    scene.cluster.heal()
    scene.cluster.wait_formed().wait_held(*scene.vips)


@pytest.mark.short_lease
def test_all_nodes_are_restarted(scene):
    for node in scene.cluster:
        node.signal(15)
    for node in scene.cluster:
        node.process.wait(PATIENCE_S)
    for node in scene.cluster:
        assert not node.addresses() & {v.split("/")[0] for v in scene.vips}
    scene.cluster.start().wait_formed().wait_held(*scene.vips)


def test_all_nodes_are_killed_and_nothing_acknowledged_is_lost(scene):
    """VIPs are added at every node until the power goes; each one that was acknowledged is there afterwards."""
    cluster = scene.cluster
    acknowledged, tried, ended = [], [0], threading.Event()

    def add(node, first):
        for number in range(first, first + 60):
            if ended.is_set():
                return
            tried[0] += 1
            address = cluster.vip4(number)
            if node.vipctl_raw("vip", "add", address, "--timeout", "5").returncode == DONE:
                acknowledged.append(address)

    threads = [threading.Thread(target=add, args=(node, 100 + 60 * i)) for i, node in enumerate(cluster)]
    for thread in threads:
        thread.start()
    wait_until(lambda: len(acknowledged) >= 30, "some acknowledged VIPs")
    for node in cluster:
        node.signal(9)
    ended.set()
    for node in cluster:
        node.process.wait(PATIENCE_S)
    for thread in threads:
        thread.join()
    cluster.start().wait_formed()
    there = {row["address"].split("/")[0] for row in cluster.any().rows("vip", "list")}
    assert {a.split("/")[0] for a in acknowledged} <= there
    cluster.wait_held(*acknowledged)
    for address in sorted(there - {v.split("/")[0] for v in scene.vips}):
        cluster.any().vipctl("vip", "del", address)
    assert tried[0] >= len(acknowledged)


@pytest.mark.parametrize("who", ["follower", "leader"])
def test_the_majority_is_lost(scene, who):
    """The one that is left, the leader or not, lets go of everything by the lease's end, and says why."""
    cluster = scene.cluster
    left = (scene.owned_by_follower() if who == "follower" else scene.owned_by_leader())[1]
    for node in cluster:
        if node is not left:
            node.kill()
    bare = {v.split("/")[0] for v in scene.vips}
    wait_until(lambda: not left.addresses() & bare, "everything released")
    wait_until(lambda: not any(scene.witness.answering(v) for v in scene.vips), "silence")
    wait_until(lambda: "no quorum" in left.vipctl_raw("status").stdout, "status names the lost quorum")
    refused = cluster.vip4(90)
    done = left.vipctl_raw("vip", "add", refused)
    assert done.returncode == NO_QUORUM, done
    cluster.start().wait_formed().wait_held(*scene.vips)
    assert cluster.vip(refused) is None, "exit 4 says that nothing was done"


@pytest.mark.short_lease
def test_the_interface_goes_down_and_up(scene):
    vip, owner, _ = scene.owned_by_follower()
    owner.link("down")
    took_over(scene, vip, owner)
    owner.link("up")
    back(scene, owner)
    # and it can hold again
    scene.move(vip, owner)
    wait_until(lambda: scene.witness.answering(vip) == [owner.name], f"{owner.name} answers")


@pytest.mark.short_lease
def test_the_switch_port_dies_and_comes_back(scene):
    """No carrier is lost: the node cannot know but by its lease."""
    vip, owner, _ = scene.owned_by_follower()
    owner.carry(False)
    took_over(scene, vip, owner)
    wait_until(lambda: not owner.has(vip), "the cut off node let go")
    owner.carry(True)
    back(scene, owner)


def test_drain_survives_the_death_of_the_leader(scene):
    cluster = scene.cluster
    _, owner, leader = scene.owned_by_follower()
    answer = []
    third = next(node for node in cluster if node not in (owner, leader))
    thread = threading.Thread(
        target=lambda: answer.append(third.vipctl_raw("drain", owner.name, "--wait", "--timeout", f"{PATIENCE_S}s"))
    )
    thread.start()
    leader.kill()
    thread.join()
    if answer[0].returncode != DONE:
        # The order may have died with the leader, unacknowledged; it may be given again, and means the same.
        third.vipctl("drain", owner.name, "--wait")
    wait_until(
        lambda: any(r["name"] == owner.name and r["status"] == "drained" for r in third.rows("node", "list")),
        f"{owner.name} drained",
    )
    assert not owner.addresses() & {v.split("/")[0] for v in scene.vips}
    cluster.wait_held(*scene.vips, but=[owner.name])
    leader.start()
    third.vipctl("undrain", owner.name)
    back(scene, leader)
