"""Tests vipd in unprivileged containers, which may not use eBPF, and a witness without any privilege."""

import pathlib

import pytest

from cluster import CALM, PATIENCE_S, Cluster, wait_until
from containers import AS_USER, ContainerCluster, copy_programs, give_files_to_user
from reported import list_findings
from waits import eventually, stays

UNFIT = 5  # the exit status of a vipd whose host lacks something
CAUSE = "eBPF is not permitted in a user namespace"


@pytest.fixture(scope="module")
def containers():
    with ContainerCluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        for vip in (cluster.vip4(0), cluster.vip6(0)):
            cluster.add_vip(vip, "--prefer", "b=100")
        yield cluster


def test_containers_take_the_nftables_fence_and_say_why(containers):
    for node in containers:
        status = node.vipctl("status")
        assert status["fence"] == "nftables" and CAUSE in status["fence_why"]
        assert "nftables" in node.vipctl_raw("status").stdout
        assert ["nftables" in row["text"] for row in list_findings(node, "ok", "doctor") if row["check"] == "fence"] == [True]
        stays(lambda: "the packet fence of the previous vipd process" not in node.log_text())


@pytest.mark.in_ci("stop")
@pytest.mark.parametrize("fault", ["stop", "kill"])
def test_an_owner_that_hangs_or_dies_never_gives_two_holders(containers, fault):
    vips = [containers.vip4(0), containers.vip6(0)]
    owner = containers["b"]
    for vip in vips:
        containers.move(vip, owner)
    with containers.witness(*vips) as witness:
        for vip in vips:
            assert containers.wait_served(witness, vip) is owner
        owner.stop()
        owner.make_eternal(*vips)  # From now on, only the fence can keep the host from answering.
        owner.exec("nft", "flush", "ruleset")
        if fault == "kill":
            owner.kill()
        for vip in vips:
            containers.wait_served(witness, vip, but=["b"])
            stays(lambda: owner.has(vip))
        if fault == "kill":
            owner.start()
        else:
            owner.cont()
        containers.wait_formed()
        for vip in vips:
            containers.move(vip, owner)
            assert containers.wait_served(witness, vip) is owner
        witness.assert_single()


def test_a_container_that_insists_on_ebpf_ends_and_names_the_cause():
    with ContainerCluster(1) as cluster:
        (node,) = cluster
        node.extra["fence"] = "kernel"
        assert node.start().process.wait(PATIENCE_S) == UNFIT
        eventually(lambda: CAUSE in node.log_text() and "Remove 'fence: kernel'" in node.log_text())
        stays(lambda: "RLIMIT_MEMLOCK" not in node.log_text())


def test_a_container_that_can_have_neither_fence_ends_and_names_both_causes():
    with ContainerCluster(1) as cluster:
        (node,) = cluster
        node.link("down", "lo")
        assert node.start().process.wait(PATIENCE_S) == UNFIT
        eventually(lambda: CAUSE in node.log_text() and "needs the interface lo" in node.log_text())
        assert node.exec("nft", "list", "tables").stdout == ""


@pytest.mark.release
def test_a_witness_in_a_container_runs_without_a_fence():
    with ContainerCluster(3, profile=CALM) as cluster:
        c = cluster["c"]
        c.extra["witness"] = "true"
        cluster.start().wait_formed()
        assert_witness_votes(cluster, c)
        assert c.exec("nft", "list", "tables").stdout == ""


def test_a_witness_needs_no_root_and_no_capability():
    with Cluster(3, profile=CALM) as cluster:
        c = cluster["c"]
        c.extra["witness"] = "true"
        copy_programs(cluster)
        give_files_to_user(c)
        c.start(before=AS_USER, vipd=cluster.folder / "vipd")
        cluster.start().wait_formed()
        assert "CapPrm:\t0000000000000000" in pathlib.Path(f"/proc/{c.pid}/status").read_text()
        assert_witness_votes(cluster, c)


def assert_witness_votes(cluster, witness):
    """The cluster has no complaint about the witness, and survives the loss of another node with its vote."""
    vips = [cluster.vip4(0), cluster.vip6(0)]
    owner = cluster.add_vip(vips[0], "--vmac", "7")
    cluster.add_vip(vips[1])
    wait_until(lambda: all(row["status"] == "up" for row in owner.rows("node", "list")), "the witness is up")
    witness.vipctl("leader", "transfer", witness.name, "--wait")
    for node in cluster:
        wait_until(lambda node=node: node.vipctl("status")["warnings"] == [], f"{node.name} has no warning")
    assert witness.vipctl("status")["fence"] == "none"
    assert "vipd_" in witness.vipctl_raw("metrics").stdout
    assert witness.vipctl_raw("doctor").returncode == 0, witness.vipctl_raw("doctor").stdout
    assert "fence-refused" not in {row["kind"] for row in owner.vipctl("history")}

    owner.kill()
    cluster.wait_held(*vips, but=[owner.name])
    stays(lambda: not any(witness.has(vip) for vip in vips))
    assert witness.terminate() == 0
