"""Tests the note of `vipctl doctor` about a network that only the heartbeats use."""

import json

import pytest

from cluster import CALM, Cluster


@pytest.mark.parametrize("separate", [True, False])
def test_doctor_names_a_network_for_heartbeats_alone(separate):
    with Cluster(3, profile=CALM, separate=separate) as cluster:
        owner = cluster.start().wait_formed().add_vip(cluster.vip4(0))
        rows = json.loads(owner.vipctl_raw("doctor", "-o", "json").stdout)["rows"]
        assert [row["ok"] for row in rows if row.get("cause") == "heartbeat-network"] == ([True] if separate else [])
