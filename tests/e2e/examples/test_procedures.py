"""Follows procedures of the manual that no command performs as a whole, and checks what a client gets."""

import re
import shutil

import pytest
from cluster import TOP, ip_batch, wait_until
from machines import Machines

VIP = "10.1.0.50"


def find_jq_command(page):
    return re.search(r"^vipctl .*\| jq .*$", (TOP / "docs" / page).read_text(), re.MULTILINE)[0]


def create_cluster(machines):
    first, *others = machines
    token = first.vipctl(f"init --address {first.address} --timing wan")["token"]
    for machine in others:
        machine.shell(f"vipctl join {token}")


@pytest.fixture
def site():
    with Machines(3) as machines:
        machines.install_vipd()
        create_cluster(machines.machines)
        machines.machines[0].vipctl(f"vip add {VIP}/24 --name web --wait")
        yield machines


def wait_for_three_voters(machine):
    def count_running_voters():
        return sum((row["status"], row["role"]) == ("up", "voter") for row in machine.vipctl("node list"))

    wait_until(lambda: count_running_voters() == 3, "three nodes are up and vote")


def wait_for_client(site, holders):
    def is_served():
        return site.list_holders(VIP) == holders and site.client_reaches(VIP)

    wait_until(is_served, f"the client reaches the VIP on {holders}")


@pytest.mark.release
@pytest.mark.skipif(not shutil.which("jq"), reason="jq is not installed")
def test_script_waits_until_the_next_host_may_be_updated(site):
    a, b, _ = site.machines
    command = find_jq_command("operate/maintenance.md")

    def may_continue():
        return a.shell(command, code=None).returncode == 0

    wait_until(may_continue, "the cluster is complete")
    a.vipctl("drain b --wait")
    assert not may_continue()
    b.shell("systemctl stop vipd")
    assert b.shell(command, code=None).returncode != 0
    b.shell("systemctl start vipd")
    a.vipctl("undrain b --wait")
    wait_until(may_continue, "the cluster is complete again")


@pytest.mark.skipif(not shutil.which("jq"), reason="jq is not installed")
def test_script_detects_that_the_cluster_differs_from_the_document(site):
    a = site.machines[0]
    command = find_jq_command("operate/changes.md")
    a.shell("vipctl export > cluster.yaml")
    a.shell(command)
    a.vipctl("vip set web --prefer b")
    a.shell(command, code=1)


@pytest.mark.release
def test_address_that_is_added_by_hand_answers_once_vipd_is_stopped(site):
    for machine in site.machines:
        machine.shell("systemctl stop vipd")
    site.machines[1].shell(f"vipd --clean; ip address add {VIP}/24 dev eth0")
    ip_batch(["neigh flush dev eth0"], site.client)  # This stands in for arping.
    wait_for_client(site, ["b"])


@pytest.mark.release
def test_all_nodes_move_to_another_subnet(site):
    hosts = site.machines
    for number, host in enumerate(hosts, 1):
        host.shell(f"ip address add 10.2.0.{number}/24 dev eth0")

    wait_for_three_voters(hosts[0])
    for number, host in enumerate(hosts, 1):
        address, other = f"10.2.0.{number}:7400", hosts[number % 3]
        host.shell("systemctl stop vipd")
        other.vipctl(f"node set {host.name} --address {address}")
        host.shell(f"sed -i s/{host.address}:7400/{address}/ /etc/vipd/vipd.yaml; systemctl start vipd")
        wait_for_three_voters(other)
    addresses = [row["address"] for row in hosts[0].vipctl("node list")]
    assert addresses == [f"10.2.0.{number}:7400" for number in (1, 2, 3)]
    wait_until(lambda: site.client_reaches(VIP), "the client reaches the VIP")


@pytest.mark.release
def test_backup_is_restored_on_the_same_hosts(site):
    a = site.machines[0]
    a.vipctl("vip move web --to c --wait")
    a.shell("vipctl export --state > cluster.yaml")
    for machine in site.machines:
        machine.shell("systemctl stop vipd")
    for machine in site.machines:
        machine.shell("vipctl reset --yes")
    create_cluster(site.machines)
    a.vipctl("apply -f cluster.yaml --prune --state --wait")
    wait_for_client(site, ["c"])


@pytest.mark.release
def test_witness_without_a_vote_is_shown_as_such_until_it_is_promoted():
    with Machines(4) as machines:
        machines.install_vipd()
        a, _, _, d = machines.machines
        create_cluster(machines.machines[:3])
        wait_for_three_voters(a)
        d.shell(f"vipctl join {a.vipctl('invite')['token']} --witness")
        assert "witness (no vote)" in a.shell("vipctl node list").stdout
        a.vipctl("node promote d --wait")
        table = a.shell("vipctl node list").stdout
        assert "witness" in table and "no vote" not in table
