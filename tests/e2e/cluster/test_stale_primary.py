"""Tests that a role check leads no client to a replica or to a stale primary, by a VIP or by a service.

A web server on each node stands for its database. It tells its name, and has the role while it serves /primary."""

import contextlib

import pytest

from cluster import CALM, Cluster, run, wait_until
from service_probes import serve_folder
from waits import after, eventually, stays

VIP = "10.77.1.1"  # It follows the role.
SERVICE = "10.77.1.2"  # Its service forwards to the backend with the role.
CHECK = ["--role", "--every", "300ms", "--fall", "3", "--rise", "1"]
NOBODY = ("", "")


@contextlib.contextmanager
def run_site():
    """Yields a cluster whose node a is the primary. The VIP prefers that node, and would return to it at once."""
    with Cluster(3, profile=CALM) as cluster:
        for node in cluster:
            (node.folder / "www").mkdir()
            (node.folder / "www/name").write_text(node.name)
            serve_folder(node.netns, "8008", node.folder / "www")
            node.start()
        cluster.wait_formed()
        give_role(cluster, "a")
        a = cluster["a"]
        a.vipctl("check", "add", "primary", "--http", "http://{address}:8008/primary", *CHECK)
        a.vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--require", "primary", "--prefer", "a=100", "--failback", "auto", "--wait")
        a.vipctl("vip", "add", f"{SERVICE}/16", "--name", "pool", "--prefer", "c=100", "--wait")
        backends = ",".join(f"{cluster[name].ip4}:8008" for name in "ab")
        options = ["--vip", "pool", "--port", "80", "--to", backends, "--allow", "all"]
        a.vipctl("service", "add", "writers", *options, "--http", "/primary", *CHECK)
        wait_for_servers(cluster, ("a", "a"))
        yield cluster


def give_role(cluster, names):
    for node in sorted(cluster, key=lambda node: node.name not in names):
        if node.name in names:
            (node.folder / "www/primary").touch()
        else:
            (node.folder / "www/primary").unlink(missing_ok=True)


def ask_servers(cluster):
    """Returns the names of the servers that a client reaches by the VIP and by the service. A failure gives ""."""
    curl = ["ip", "netns", "exec", cluster.client, "curl", "-s", "--connect-timeout", "0.3", "--max-time", "5"]
    return tuple(run(*curl, f"http://{at}/name", check=False).stdout for at in (f"{VIP}:8008", SERVICE))


def wait_for_servers(cluster, names):
    eventually(lambda: ask_servers(cluster), names)


def keep_clients_off(cluster, name, until):
    stays(lambda: ask_servers(cluster), lambda names: name not in names, f"no client reaches {name}", until=until)


def list_bars(node):
    return [row for row in node.vipctl("status")["problems"] if row["cause"].endswith("role-barred")]


def bar_node_a(cluster):
    """Switches over to b, and then lets a pass too. No client may reach a, even before it is barred."""
    give_role(cluster, "b")
    wait_for_servers(cluster, ("b", "b"))
    give_role(cluster, "ab")
    keep_clients_off(cluster, "a", until=lambda: len(list_bars(cluster["c"])) == 2)


def test_stale_primary_gets_no_client_until_an_administrator_says_so():
    with run_site() as cluster:
        bar_node_a(cluster)
        c = cluster["c"]
        for node in cluster:
            node.kill()
        cluster.start().wait_formed()
        wait_for_servers(cluster, ("b", "b"))
        assert c.vipctl("status")["survives"] is True  # The role could go to c.

        give_role(cluster, "a")
        keep_clients_off(cluster, "a", until=lambda: "role-missing" in [row["cause"] for row in c.vipctl("status")["problems"]])
        keep_clients_off(cluster, "a", until=lambda: ask_servers(cluster) == NOBODY)
        assert c.vipctl("explain", "vip", "db")["nodes"][0]["cause"] == "role-barred"
        c.vipctl("service", "undrain", "writers", cluster["a"].ip4)
        assert len(list_bars(c)) == 2

        for bar in list_bars(c):
            c.vipctl(*bar["advice"].partition(" ends the bar")[0].rpartition("vipctl ")[2].split())
        wait_for_servers(cluster, ("a", "a"))
        assert list_bars(c) == []


@pytest.mark.release
@pytest.mark.limit(240)
def test_bar_outlasts_a_drain_and_a_reboot_and_ends_when_the_server_is_a_replica():
    with run_site() as cluster:
        bar_node_a(cluster)
        b, c = cluster["b"], cluster["c"]
        c.vipctl("vip", "set", "db", "--nodes", "a,b", "--group", "databases")
        assert c.vipctl("status")["survives"] is False
        c.vipctl("drain", "b", "--force")
        keep_clients_off(cluster, "a", until=after(2))
        c.vipctl("undrain", "b")

        b.carry(False)
        b.kill()
        cluster.wait_fenced(b, at=c)
        keep_clients_off(cluster, "a", until=after(3))
        b.carry(True)
        cluster.start().wait_formed()
        wait_for_servers(cluster, ("b", "b"))

        give_role(cluster, "b")
        wait_until(lambda: list_bars(c) == [], "the bars have ended", timeout=150, every=1)
        give_role(cluster, "a")
        wait_for_servers(cluster, ("a", "a"))


def test_without_a_primary_no_client_reaches_a_replica_unless_the_user_chose_that(tmp_path):
    with run_site() as cluster:
        a = cluster["a"]
        give_role(cluster, "")
        wait_for_servers(cluster, NOBODY)

        give_role(cluster, "a")
        wait_for_servers(cluster, ("a", "a"))
        a.vipctl("check", "set", "primary", "--all-failed", "keep")
        a.vipctl("service", "set", "writers", "--all-failed", "use")
        document = tmp_path / "cluster.yaml"
        document.write_text(a.vipctl_raw("export").stdout)
        a.vipctl("apply", "-f", document)
        give_role(cluster, "")
        wait_until(lambda: {"role-missing", "backends-failing"} <= {row["cause"] for row in a.vipctl("status")["problems"]}, "no primary")
        eventually(lambda: ask_servers(cluster), all)

        document.write_text(document.read_text().replace(", all-failed: keep", "").replace(", all-failed: use", ""))
        a.vipctl("apply", "-f", document)
        wait_for_servers(cluster, NOBODY)
