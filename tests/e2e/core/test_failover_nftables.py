"""Repeats with the nftables fence those tests of test_failover.py in which the fence decides."""

import pytest

from scene import Scene
from test_failover import (  # noqa: F401
    PROFILE,
    test_a_stopped_owner_wakes_after_many_leases,
    test_all_nodes_are_restarted,
    test_the_interface_goes_down_and_up,
    test_the_majority_is_lost,
    test_the_owner_is_in_the_minority,
    test_the_owner_is_killed,
    test_the_owner_loses_its_power,
)


@pytest.fixture(scope="module")
def the_scene():
    scene = Scene(PROFILE, fence="nftables")
    yield scene
    scene.close()


def test_all_nodes_use_nftables(scene):
    assert [node.vipctl("status")["fence"] for node in scene.cluster] == ["nftables"] * 3
