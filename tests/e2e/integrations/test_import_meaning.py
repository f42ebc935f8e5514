"""Tests that imported VIPs are held, and behave as they did in the program that they come from."""

import pytest

from cluster import CALM, VIPCTL, Cluster, run, wait_until

INSTANCE = """vrrp_instance db {{
    interface eth0
    virtual_router_id 51
    priority 100
    virtual_ipaddress {{
        10.77.9.1/16
    }}
    {tracks}
}}
"""


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as made:
        yield made.start().wait_formed()


def import_text(folder, text):
    (folder / "input").write_text(text)
    return run(VIPCTL, "import", folder / "input")


def apply_import(cluster, folder, text):
    (folder / "cluster.yaml").write_text(import_text(folder, text).stdout)
    cluster["a"].vipctl("apply", "-f", str(folder / "cluster.yaml"), "--force")


def wait_for_holder(cluster, name):
    def is_held():
        return [(vip["state"], vip["owner"]) for vip in cluster["a"].rows("vip", "list")] == [("held", name)]

    wait_until(is_held, f"{name} holds the VIP")


def test_weights_of_one_file_choose_the_node_if_none_passes_all_checks(cluster, tmp_path):
    """A check passes on the node that has the address which it pings."""
    scripts = ""
    for script, node, address in (("replica", "c", "10.77.8.1"), ("primary", "b", "10.77.8.2")):
        scripts += f'vrrp_script {script} {{\n script "ping -c 1 {address}"\n}}\n'
        for other in cluster:
            other.exec("ip", "route", "add", "blackhole", address)
        cluster[node].exec("ip", "address", "add", address, "dev", "lo")
    apply_import(cluster, tmp_path, scripts + INSTANCE.format(tracks="track_script {\nreplica weight 10\nprimary weight 5\n}"))
    wait_for_holder(cluster, "c")
    cluster["c"].exec("ip", "address", "del", "10.77.8.1/32", "dev", "lo")
    wait_for_holder(cluster, "b")


def test_vip_is_held_although_its_only_weighted_script_fails_everywhere(cluster, tmp_path):
    for node in cluster:
        node.exec("ip", "route", "add", "blackhole", "10.77.8.3")
    instance = INSTANCE.format(tracks="track_script {\nonly weight 10\n}").replace("db", "new").replace("10.77.9.1", "10.77.9.3")
    apply_import(cluster, tmp_path, 'vrrp_script only {\n script "ping -c 1 10.77.8.3"\n}\n' + instance)
    cluster.wait_held("new")
    other = "b" if cluster.vip("new")["owner"] == "a" else "a"
    cluster[other].exec("ip", "address", "add", "10.77.8.3", "dev", "lo")
    wait_for_holder(cluster, other)


@pytest.mark.parametrize(("definition", "tracks"), [
    ('vrrp_script x {{\n script "/usr/bin/test -f {}"\n}}\n', "track_script {\nx\n}"),
    ('vrrp_script x {{\n script "/bin/grep -q yes {}"\n}}\n', "track_script {\nx\n}"),
    ("track_file x {{\n file {}\n}}\n", "track_file {\nx weight 0\n}"),
    ('virtual_server 10.77.9.1 80 {{\n real_server 10.77.0.9 80 {{\n MISC_CHECK {{\n misc_path "{}"\n}}\n}}\n}}\n', ""),
])
def test_import_warns_of_files_that_the_unit_hides(tmp_path, definition, tracks):
    for path, is_hidden in (("/var/tmp/ready", True), ("/root/ready", True), ("/srv/tmp/ready", False), ("/tmpfs/x", False)):
        notes = import_text(tmp_path, definition.format(path) + INSTANCE.format(tracks=tracks)).stderr
        assert ("vipd.service" in notes) == is_hidden, notes


@pytest.mark.parametrize(("path", "is_hidden"), [("/var/tmp/state", True), ("/srv/tmp/state", False)])
def test_import_warns_of_a_hidden_file_in_a_notify_script(tmp_path, path, is_hidden):
    notes = import_text(tmp_path, INSTANCE.format(tracks=f'notify_master "/usr/bin/touch {path}"')).stderr
    assert ("/var/tmp" in notes) == is_hidden, notes


def test_check_add_warns_of_a_file_that_the_unit_hides(cluster):
    assert "/var/tmp" in cluster["a"].vipctl_raw("check", "add", "ready", "--file", "/var/tmp/ready").stderr


def test_apply_warns_of_a_file_that_the_unit_hides(cluster, tmp_path):
    path = tmp_path / "cluster.yaml"
    path.write_text("checks:\n  hidden: {file: /home/ready}\n  seen: {file: /run/ready}\nvips: {}\n")
    for options in (["--dry-run"], []):
        warnings = cluster["a"].vipctl("apply", "-f", str(path), "--force", *options)["warnings"]
        assert ["/home" in text for text in warnings] == [True]


def test_ipsrcaddr_makes_the_vip_the_source_in_its_subnet(cluster, tmp_path):
    def is_source(node, vip, neighbour):
        return f"src {vip} " in cluster[node].exec("ip", "route", "get", neighbour).stdout

    apply_import(cluster, tmp_path, "primitive web IPaddr2 params ip=10.77.9.2 cidr_netmask=16\n"
                                    "primitive src IPsrcaddr params ipaddress=10.77.9.2\ngroup both web src\n")
    cluster["a"].vipctl("vip", "add", "fd77::9:2/64", "--source-subnet", "yes", "--wait")
    for vip, neighbour in (("10.77.9.2", "10.77.7.7"), ("fd77::9:2", "fd77::7:7")):
        for owner, other in ("ab", "ba"):
            cluster["a"].vipctl("vip", "move", vip, "--to", owner, "--wait")
            wait_until(lambda: is_source(owner, vip, neighbour), "the VIP is the source")
            assert not is_source(other, vip, neighbour)
        cluster["a"].vipctl("vip", "set", vip, "--source-subnet", "no", "--wait")
        wait_until(lambda: not is_source("b", vip, neighbour), "the host's own route applies again")
