"""What is not to move, and what is to move without a gap, with real daemons. The timing is a calm one: where a lease of half a second
is lost because the machine stood still, something moves that nobody planned."""

import concurrent.futures
import contextlib
import time

import pytest

import kernel
from bounds import ENDLESS_LEASE, timed_in_release
from cluster import CALM, UNSAFE, Cluster, ip, wait_until
from scene import Scene, back, one_interface, took_over, watched
from waits import eventually

HAND_OVER_MS = 1400  # half a lease of CALM: nobody waited for one


def wait_announced(scene, vip, owner, since):
    """Without the new owner's announcement, the client would go on sending to the old one."""
    eventually(lambda: [node for at, node in scene.witness.of(vip).announces if at > since], lambda nodes: owner.name in nodes)


def test_the_leader_is_killed(scene):
    """Somebody else's VIP does not move for it."""
    vip, owner, leader = scene.owned_by_follower()
    moved = scene.cluster.vip(vip)["moved"]
    leader.kill()
    wait_until(lambda: scene.cluster.leader(at=owner) is not leader, "a new leader")
    assert scene.cluster.wait_held(vip) == [owner] and scene.cluster.vip(vip)["moved"] == moved
    wait_until(lambda: scene.witness.answering(vip) == [owner.name], "the owner answers")
    scene.cluster.wait_held(*scene.vips, but=[leader.name])
    leader.start()
    back(scene, leader)


@timed_in_release
def test_sigterm_gives_the_vips_away_first(is_timed, say):
    with contextlib.closing(Scene(ENDLESS_LEASE)) as scene, watched(scene, say):
        vip, owner, _ = scene.owned_by_follower()
        start = time.monotonic_ns()
        assert owner.terminate() == 0
        assert scene.cluster.wait_held(vip)[0] is not owner
        assert not owner.addresses() & {v.split("/")[0] for v in scene.vips}
        wait_announced(scene, vip, took_over(scene, vip, owner), start)
        scene.witness.assert_never_on_two()
        assert not is_timed or scene.witness.of(vip).ping_outage_ms() < HAND_OVER_MS
        owner.start()
        back(scene, owner)


def test_stop_of_a_leader_without_vips_is_recorded_as_planned():
    """Without the event `leave`, the next leader reports the stop as a failure, and refuses a new address for the node."""
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        for _ in range(4):
            leader = cluster.leader()
            assert leader.terminate() == 0
            kinds = [row["kind"] for row in cluster.any().vipctl("history") if row["subject"] == leader.name]
            assert [kind for kind in kinds if kind in ("leave", "return")][-1:] == ["leave"]
            leader.start()
            cluster.wait_formed()


def test_each_node_is_restarted_in_turn(scene):
    for node in scene.cluster:
        assert node.terminate() == 0
        scene.cluster.wait_held(*scene.vips, but=[node.name])
        node.start()
        back(scene, node)
    scene.cluster.wait_formed().wait_held(*scene.vips)
    scene.witness.assert_never_on_two()


@pytest.mark.parametrize("which", [0, -1], ids=["ipv4", "ipv6"])
def test_an_address_removed_by_hand_is_back(scene, say, which):
    vip = scene.vips[which]
    owner = scene.cluster.wait_held(vip)[0]
    ip("-n", owner.netns, "addr", "del", owner.as_in_kernel(vip), "dev", "eth0")

    def is_back():
        changes = [(at, added) for at, node, added in scene.witness.of(vip).changes if node == owner.name]
        removed = [at for at, added in changes if not added]
        return removed and [at - removed[-1] for at, added in changes if added and at > removed[-1]]

    after_ns = wait_until(is_back, f"{vip} back on {owner.name}")[0]
    say(f"back after {after_ns / 1e6:.1f} ms")
    wait_until(lambda: scene.witness.answering(vip) == [owner.name], "it answers again")
    wait_until(lambda: scene.cluster.owner(vip) is owner, "it is held by the same node")


def test_foreign_addresses_are_left_alone(scene):
    foreign = "10.77.9.9/16"
    vip, owner, _ = scene.owned_by_follower()
    before = {}
    for node in scene.cluster:
        ip("-n", node.netns, "addr", "add", foreign.replace("9.9", f"9.{ord(node.name)}"), "dev", "eth0")
        before[node.name] = node.addresses() - {v.split("/")[0] for v in scene.vips}
    scene.move(vip, next(node for node in scene.cluster if node is not owner))
    owner.kill()
    owner.start()
    back(scene, owner)
    owner.terminate()
    for node in scene.cluster:
        assert before[node.name] <= node.addresses()
    owner.start()
    back(scene, owner)


@pytest.mark.in_ci("its own")
@pytest.mark.parametrize("left", ["its own", "by hand"])
def test_what_an_earlier_run_left_is_removed(scene, left):
    """The owner's daemon is gone, the address outlives its lifetime (somebody meddled with it), another node holds it by
    now, and the daemon comes back: the kernel's fence stays shut until the address is gone."""
    vip, owner, _ = scene.owned_by_follower()
    in_kernel = owner.as_in_kernel(vip)
    owner.stop()
    if left == "its own":
        owner.make_eternal(vip)
        took_over(scene, vip, owner)
    else:
        took_over(scene, vip, owner)
        with contextlib.suppress(RuntimeError):  # its lifetime may have ended by now
            ip("-n", owner.netns, "addr", "del", in_kernel, "dev", "eth0")
        ip("-n", owner.netns, "addr", "add", vip, "dev", "eth0")
    owner.kill()
    assert owner.has(vip)
    owner.start()
    back(scene, owner)
    one_interface(scene, vip)


@timed_in_release
def test_drain_under_ping(scene, is_timed, say):
    cluster = scene.cluster
    vip, leader = scene.owned_by_leader()
    last_event = max(row["number"] for row in cluster.any().vipctl("history"))
    start = time.monotonic_ns()
    cluster.any(but=[leader.name]).vipctl("drain", leader.name, "--wait")
    rows = cluster.any(but=[leader.name]).rows("node", "list")
    drained = next(row for row in rows if row["name"] == leader.name)
    assert drained["status"] == "drained" and not drained["leader"]
    assert cluster.wait_held(*scene.vips) and all(o is not leader for o in cluster.wait_held(*scene.vips))
    assert not leader.addresses() & {v.split("/")[0] for v in scene.vips}
    wait_announced(scene, vip, took_over(scene, vip, leader), start)
    say(f"outage of {vip}: {scene.witness.of(vip).ping_outage_ms(since=start):.0f} ms")
    scene.witness.assert_never_on_two()
    assert not [row for row in cluster.list_fences() if row["number"] > last_event], "the move waited for the end of a lease"
    assert not is_timed or scene.witness.of(vip).ping_outage_ms(since=start) < HAND_OVER_MS
    cluster.any().vipctl("undrain", leader.name, "--wait")
    back(scene, leader)


def test_drain_is_refused_where_it_leaves_a_vip_nowhere(scene):
    cluster = scene.cluster
    vip = cluster.vip4(80)
    cluster.any().vipctl("vip", "add", vip, "--name", "pinned", "--nodes", "b", "--wait")
    done = cluster.any().vipctl_raw("drain", "b")
    assert done.returncode == UNSAFE
    assert "pinned" in done.stderr
    cluster.any().vipctl("vip", "del", "pinned", "--wait")


@pytest.mark.limit(300)
def test_a_drain_of_thousands_goes_in_portions(say):
    """Only a few are away at a time, however many there are, and no node is fenced for taking long."""
    many, few = 3000, 300  # a portion is of 64, and two of them can be on their way
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        vips = [cluster.vip4(number) for number in range(many)]
        addresses = {vip.split("/")[0] for vip in vips}
        c.vipctl("vip", "add", *vips, "--nodes", "a,b", "--prefer", "a=100", timeout=120)
        wait_until(lambda: addresses <= a.addresses(), "a holds everything")
        away = []

        def moved():
            _, left = left_a.read()  # first where they leave, then where they come
            came, _ = to_b.read()
            away.append(len(left - came))
            return left == addresses and away[-1] == 0

        with (
            cluster.witness(*vips[:: many // 20], period_ms=20) as witness,
            kernel.AddressEvents(a.netns) as left_a,
            kernel.AddressEvents(b.netns) as to_b,
            concurrent.futures.ThreadPoolExecutor(1) as meanwhile,
        ):
            drained = meanwhile.submit(c.vipctl, "drain", "a")
            wait_until(moved, "b holds everything", every=0.001)
            wait_until(lambda: all(witness.answering(vip) == ["b"] for vip in vips[:: many // 20]), "b answers")
            drained.result()
            witness.assert_never_on_two()
        say(f"away at a time, of {many}: {max(away)}, in {len(away)} looks")
        assert cluster.list_fences("a") == []
        assert max(away) < few
