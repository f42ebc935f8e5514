"""A new VIP whose first probe has found another host stays unheld while that host pauses. Only --when-free takes it."""

import pytest

from cluster import CALM, Cluster, wait_until
from other_hosts import MAC, Rogue, wait_for_conflict
from waits import stays


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        running.rogue = Rogue(running)
        yield running.start().wait_formed()


def let_a_round_of_probes_pass(cluster, number):
    """Owners repeat their probes at one interval. So when a VIP that was added later has been taken, earlier ones were probed too."""
    address, name = cluster.vip4(number), f"clock{number}"
    with cluster.rogue.has(address):
        cluster.any().vipctl("vip", "add", address, "--name", name, "--when-free")
        wait_for_conflict(cluster, name)
    cluster.wait_held(name)


def assert_unheld(cluster, *names):
    for name in names:
        row = cluster.vip(name)
        assert row["state"] == "unheld" and MAC in row["why"] and f"vip set {name} --when-free" in row["why"], row
        stays(lambda: not any(node.has(row["address"]) for node in cluster))


@pytest.mark.release
def test_vip_stays_unheld_through_a_pause_a_drain_and_a_restart(cluster):
    document = cluster.folder / "cluster.yaml"
    document.write_text(f"vips: {{applied: {{address: {cluster.vip4(1)}}}}}\n")
    with cluster.rogue.has(cluster.vip4(1)), cluster.rogue.has(cluster.vip6(2)):
        cluster.any().vipctl("apply", "-f", document)
        cluster.any().vipctl("vip", "add", cluster.vip6(2), "--name", "added")
        wait_for_conflict(cluster, "applied", "added")
    let_a_round_of_probes_pass(cluster, 10)
    assert_unheld(cluster, "applied", "added")

    first_owner = cluster.vip("applied")["owner"]
    cluster.any().vipctl("drain", first_owner)
    wait_until(lambda: cluster.vip("applied")["owner"] not in (first_owner, None), "the VIP has another owner")
    cluster.any().vipctl("undrain", first_owner, "--wait")
    cluster[cluster.vip("applied")["owner"]].restart("kill")
    cluster.wait_formed()
    let_a_round_of_probes_pass(cluster, 11)
    assert_unheld(cluster, "applied", "added")

    assert cluster.any().vipctl("vip", "set", "added", "--when-free", "--wait")["changed"]
    assert not cluster.any().vipctl("vip", "set", "added", "--when-free")["changed"]
    assert_unheld(cluster, "applied")
    document.write_text(cluster.any().vipctl_raw("export").stdout)
    assert not cluster.any().vipctl("apply", "-f", document)["changed"]
    assert cluster.any().vipctl("apply", "-f", document, "--when-free")["changed"]
    cluster.wait_held("applied", "added")


def test_next_owner_probes_a_vip_that_waits_for_its_address(cluster):
    address = cluster.vip4(3)
    with cluster.rogue.has(address):
        cluster.any().vipctl("vip", "add", address, "--name", "patient", "--when-free")
        wait_for_conflict(cluster, "patient")
        other = next(node for node in cluster if node.name != cluster.vip("patient")["owner"])
        cluster.any().vipctl("vip", "move", "patient", "--to", other.name)
        row = wait_until(lambda: (row := cluster.vip("patient"))["owner"] == other.name and row["state"] != "moving" and row, "moved")
        stays(lambda: row["state"] == "unheld" and not other.has(address))
    assert cluster.wait_held("patient") == [other]
