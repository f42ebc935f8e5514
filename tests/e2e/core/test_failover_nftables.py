"""Runs the tests of the guarantee in test_failover.py on nodes whose fence uses nftables."""

import pytest

from scene import Scene
from test_failover import *  # noqa: F401, F403: pytest collects the imported tests.
from test_failover import PROFILE


@pytest.fixture(scope="module")
def the_scene():
    scene = Scene(PROFILE, fence="nftables")
    yield scene
    scene.close()


def test_all_nodes_use_nftables(scene):
    assert [node.vipctl("status")["fence"] for node in scene.cluster] == ["nftables"] * 3
