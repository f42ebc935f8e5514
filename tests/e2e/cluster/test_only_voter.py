"""Tests the start of a node that is the only voter in its own table, while the cluster may have gone on without it."""

import shutil
import time

import pytest

from cluster import DONE, wait_until
from pairs import WAIT_S, Pair
from waits import stays

UNWANTED = 4  # the exit status of a daemon that the cluster does not accept
ROLL_CALL_S = 2


def take_over(node, peer):
    wait_until(lambda: node.vipctl_raw("takeover", peer.name).returncode == DONE, f"{node.name} takes over", every=0.1)


def let_both_take_over(pair):
    """The site loses power, and a lasts long enough to take over. Only b boots. Returns the VIP, which b holds."""
    a, b = pair.form()
    vip = pair.vip4(0)
    pair.add_vip(vip)
    pair.move(vip, b)
    pair.power_off(b)
    take_over(a, b)
    assert pair.wait_held(vip) == [a]
    pair.power_off(a)
    pair.power_on(b)
    take_over(b, a)
    assert pair.wait_held(vip) == [b]
    return vip


def assert_takes_no_vip(node, vip):
    """Watches for longer than the only voter's wait, because the absence of a change is what is tested."""
    wait_until(lambda: node.rows("vip", "list"), f"{node.name} has applied its log")
    time.sleep(ROLL_CALL_S + 1)
    stays(lambda: node.running and not node.has(vip))


def test_a_removed_only_voter_never_holds_a_vip_again():
    with Pair() as pair:
        a, b = pair
        vip = let_both_take_over(pair)
        b.vipctl("node", "remove", "a", "--wait")
        with pair.witness(vip) as witness:
            pair.wait_served(witness, vip)

            # As in a boot, the daemon starts before the network.
            a.link("down")
            pair.power_on(a)
            assert_takes_no_vip(a, vip)
            a.link("up")
            assert a.process.wait(WAIT_S) == UNWANTED

            # The node remembers its removal when nobody can repeat it.
            pair.block(["a"], ["b"])
            a.start()
            assert_takes_no_vip(a, vip)
            witness.assert_never_on_two()

        pair.power_off(b)
        a.vipctl("node", "remove", "b", "--wait")
        assert pair.wait_held(vip) == [a]


@pytest.mark.release
def test_the_only_voter_starts_alone_but_not_from_an_old_copy_of_its_disk():
    with Pair() as pair:
        a, b = pair.form()
        vip = pair.vip4(0)
        pair.add_vip(vip)
        assert b.terminate() == 0
        assert a.terminate() == 0
        backup = shutil.copytree(a.data, a.folder / "backup")
        a.start()
        assert pair.wait_held(vip) == [a]

        b.start()
        pair.wait_paired()
        assert a.terminate() == 0
        with pair.witness(vip) as witness:
            assert pair.wait_served(witness, vip) is b
            shutil.rmtree(a.data)
            backup.rename(a.data)
            a.start()
            assert a.process.wait(WAIT_S) == UNWANTED
            witness.assert_never_on_two()
