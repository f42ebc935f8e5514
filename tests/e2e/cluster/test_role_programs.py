"""Tests role checks whose program says primary, replica, unknown or down, by a VIP and by a service.

A web server on each node stands for its database, and tells its name. The program reads the server's role from a file."""

import contextlib
import socket

import pytest

from cluster import CALM, UNSAFE, Cluster, wait_until
from plain_site import open_socket
from releases import BUILD_S, LAST_RELEASE, build_vipd, finish_upgrade
from service_probes import serve_folder
from test_stale_primary import NOBODY, SERVICE, VIP, ask_servers, keep_clients_off, wait_for_servers
from waits import after, eventually, stays

CHECK = ["--exec", "role", "--role", "--every", "1s", "--fall", "2", "--rise", "1"]
PROGRAM = """#!/bin/sh
host=${{VIPD_BACKEND:-{address}}}
read -r role <{folder}/role-${{host%:*}}
[ "$role" = hanging ] && exec sleep 5
echo "$role"
[ "$role" = primary ]
"""
BARS = {"role-barred", "backend-role-barred"}


@contextlib.contextmanager
def run_site(**start_options):
    """Yields a cluster in which a is the primary and b the replica. The service's VIP is on c."""
    with Cluster(3, profile=CALM) as cluster:
        set_roles(cluster, a="primary", b="replica")
        for node in cluster:
            for name in ("www", "checks"):
                (node.folder / name).mkdir(mode=0o755)
            (node.folder / "www/name").write_text(node.name)
            (node.folder / "checks/role").write_text(PROGRAM.format(address=node.ip4, folder=cluster.folder))
            (node.folder / "checks/role").chmod(0o755)
            node.extra["checks-dir"] = node.folder / "checks"
            serve_folder(node.netns, "8008", node.folder / "www")
            node.start(**start_options)
        cluster.wait_formed()
        c = cluster["c"]
        c.vipctl("check", "add", "primary", *CHECK)
        c.vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--require", "primary", "--nodes", "a,b", "--wait")
        c.vipctl("vip", "add", f"{SERVICE}/16", "--name", "pool", "--nodes", "c", "--wait")
        backends = ",".join(f"{cluster[name].ip4}:8008" for name in "ab")
        c.vipctl("service", "add", "writers", "--vip", "pool", "--port", "80", "--to", backends, "--allow", "all", *CHECK)
        wait_for_servers(cluster, ("a", "a"))
        if not start_options:  # A node forwards before the leader has recorded the primary. The last release does not show that record.
            wait_until(lambda: c.vipctl("service", "show", "writers")["backends"][0].get("primary"), "the table has the primary")
        yield cluster


def set_roles(cluster, **roles):
    for name, role in roles.items():
        draft = cluster.folder / "role"
        draft.write_text(f"{role}\n")
        draft.replace(cluster.folder / f"role-{cluster[name].ip4}")


def list_role_problems(cluster):
    return {row["cause"] for row in cluster["c"].vipctl("status")["problems"] if "role" in row["cause"] or "replica" in row["cause"]}


def wait_for_roles(cluster, **roles):
    eventually(lambda: cluster["c"].vipctl("check", "show", "primary")["roles"], lambda said: roles.items() <= said.items())


def test_former_primary_gets_no_client_until_it_is_a_replica_or_is_unbarred():
    with run_site() as cluster:
        a, c = cluster["a"], cluster["c"]
        assert c.vipctl_raw("vip", "set", "db", "--require", "none").returncode == UNSAFE
        set_roles(cluster, a="stopped", b="primary")
        wait_for_servers(cluster, ("b", "b"))
        eventually(lambda: list_role_problems(cluster), BARS)

        set_roles(cluster, b="stopped", a="primary")
        keep_clients_off(cluster, "a", until=lambda: ask_servers(cluster) == NOBODY)
        wait_for_roles(cluster, a="primary", b="down")
        keep_clients_off(cluster, "a", until=after(1.5))
        bar = next(row for row in c.vipctl("status")["problems"] if row["cause"] == "role-barred")
        assert "the primary on b" in bar["advice"].partition("vipctl check unbar")[0]
        assert "stale primary" in str(c.vipctl("vip", "move", "db", "--to", "a", "--dry-run")["warnings"])

        assert c.vipctl("check", "unbar", "primary", "a")["changed"] is True
        c.vipctl("service", "undrain", "writers", a.ip4, "--force")
        wait_for_servers(cluster, ("a", "a"))
        assert c.vipctl("check", "show", "primary")["barred"] == ["b"]

        set_roles(cluster, b="replica")
        eventually(lambda: list_role_problems(cluster), set())


@pytest.mark.release
def test_bar_outlasts_a_restart_of_all_daemons():
    with run_site() as cluster:
        set_roles(cluster, a="stopped", b="primary")
        eventually(lambda: list_role_problems(cluster), BARS)
        for node in cluster:
            node.kill()
        set_roles(cluster, a="primary", b="stopped")
        cluster.start().wait_formed()
        wait_for_roles(cluster, a="primary", b="down")
        keep_clients_off(cluster, "a", until=after(3))
        assert "vipctl check unbar primary a" in cluster["c"].vipctl("status")["summary"]["advice"]
        set_roles(cluster, b="primary")
        wait_for_servers(cluster, ("b", "b"))


@pytest.mark.release
@pytest.mark.parametrize("answer", ["unknown", "hanging"])
def test_busy_primary_keeps_its_clients_and_pages(answer):
    def list_outages():
        return {row["subject"] for row in cluster["c"].vipctl("history") if row["kind"] == "not-serving"}

    with run_site() as cluster, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(open_socket(cluster.client, VIP, socket.SOCK_STREAM)) for _ in range(2)]
        for client, address in zip(clients, [(VIP, 8008), (SERVICE, 80)]):
            client.settimeout(10)
            client.connect(address)
        set_roles(cluster, a=answer)
        stays(lambda: ask_servers(cluster), ("a", "a"), until=lambda: list_outages() == {"db", "pool"})
        assert cluster["c"].vipctl("service", "show", "writers")["primary_unknown"] is True
        for client in clients:
            client.sendall(b"GET /name HTTP/1.0\r\n\r\n")
            assert client.makefile("rb").read().endswith(b"\na")
        set_roles(cluster, b="primary")
        wait_for_servers(cluster, ("b", "b"))


@pytest.mark.release
@pytest.mark.limit(180)
def test_short_overlap_is_a_switchover_and_a_long_one_is_barred():
    with run_site() as cluster:
        for old, new in ("ab", "ba"):
            set_roles(cluster, **{new: "primary"})
            stays(lambda: list_role_problems(cluster), set(), until=after(12))
            set_roles(cluster, **{old: "replica"})
            stays(lambda: list_role_problems(cluster), set(), until=lambda new=new: ask_servers(cluster) == (new, new))
        assert {row["severity"] for row in cluster["c"].vipctl("history") if row["subject"] in ("primary", "writers", "db")} == {"info"}

        set_roles(cluster, b="primary")
        stays(lambda: ask_servers(cluster), ("a", "a"), until=lambda: BARS <= list_role_problems(cluster))


@pytest.mark.release
def test_status_names_a_dead_replica_and_the_need_to_promote():
    def read_losses():
        return [row["vips"] for row in c.vipctl("status")["losses"] if row["node"] == "a"]

    with run_site() as cluster:
        a, c = cluster["a"], cluster["c"]
        wait_for_roles(cluster, b="replica")
        eventually(read_losses, [])
        set_roles(cluster, b="stopped")
        eventually(lambda: list_role_problems(cluster), {"replica-down", "backend-replica-down"})
        eventually(read_losses, [["db"]])

        set_roles(cluster, b="replica")
        wait_for_roles(cluster, b="replica")
        a.carry(False)
        a.kill()
        cluster.wait_fenced(a, at=c)
        wait_until(lambda: "promote the replica on b" in c.vipctl("status")["summary"]["advice"], "status advises a promotion")


@pytest.mark.release
def test_status_advises_no_promotion_while_no_server_has_answered():
    with run_site() as cluster:
        c = cluster["c"]
        set_roles(cluster, a="unknown", b="unknown")
        wait_for_roles(cluster, a="unknown", b="unknown")
        c.vipctl("check", "add", "new", *CHECK)
        c.vipctl("vip", "add", cluster.vip4(9), "--name", "other", "--require", "new")

        def read_advice():
            return [row["advice"] for row in c.vipctl("status")["problems"] if "check show new" in row.get("advice", "")]

        eventually(read_advice, lambda advice: advice and "promote" not in advice[0])


@pytest.mark.release
@pytest.mark.limit(BUILD_S + 120)
def test_upgrade_keeps_the_clients_and_the_bars():
    with run_site(vipd=build_vipd(LAST_RELEASE)) as cluster:
        set_roles(cluster, b="primary")
        eventually(lambda: list_role_problems(cluster), lambda causes: BARS <= causes)
        since = cluster["c"].vipctl("status")["index"]
        finish_upgrade(cluster["c"], cluster["b"], cluster["a"])
        wait_for_roles(cluster, a="primary", b="primary")
        wait_for_servers(cluster, ("a", "a"))
        assert [row for row in cluster["c"].vipctl("history") if row["kind"] == "move" and row["index"] > since] == []
        assert BARS <= list_role_problems(cluster)
        set_roles(cluster, b="replica")
        eventually(lambda: list_role_problems(cluster), set())
