"""Types the commands of docs/recipes/databases.md on hosts with real systemd, where vipd runs as the user vipd in its sandbox."""

import contextlib
import re
import shutil
import textwrap

import pytest

from cluster import BIN, CALM, PATIENCE_S, TOP, wait_until
from database_stories import VIP, Writer
from debian_servers import Postgresql, add_user
from systemd_hosts import systemd_hosts
from waits import eventually

pytestmark = [pytest.mark.release, pytest.mark.weight(2), pytest.mark.limit(900)]

AS_POSTGRES = "setpriv --reuid postgres --regid postgres --clear-groups"
TWO_ANSWERS = "#!/bin/sh\n[ \"$(psql -d postgres -XtAc 'select pg_is_in_recovery()')\" = f ]\n"


def type_lines(host, lines):
    lines = lines.replace("sudo -u postgres", AS_POSTGRES).replace("sudo ", "").replace("10.1.0.60/24", f"{VIP}/16")
    return host.run("sh", "-ec", re.sub(r"\b15\b", Postgresql().version, lines), timeout=PATIENCE_S).stdout


def type_block(host, heading, index=0):
    section = (TOP / "docs/recipes/databases.md").read_text().split(f"# {heading}\n")[1]
    type_lines(host, textwrap.dedent(re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[index]))


def read_answers(host, check="primary"):
    shown = host.vipctl("check", "show", check)
    return shown["roles"], shown["barred"]


@contextlib.contextmanager
def boot_hosts(names):
    with systemd_hosts(list(names), CALM) as (cluster, hosts):
        if "w" in hosts:
            hosts["w"].write("/etc/vipd/vipd.yaml", hosts["w"].path("/etc/vipd/vipd.yaml").read_text() + "witness: true\n")
        for host in hosts.values():
            for program in BIN.glob("role-*"):
                shutil.copy(program, host.path("/opt/vipd/libexec/vipd"))
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        yield cluster, *hosts.values()


def install_postgresql(host, other):
    """The server has Debian's rules for local logins. It trusts the network, and would replicate from the other host."""
    server = Postgresql()
    server.install(host)
    host.write(server.config.replace("postgresql.conf", "pg_hba.conf"), "local all all peer\nhost all,replication all 10.77.0.0/16 trust\n")
    type_lines(host, f"pg_conftool 15 main set primary_conninfo host={other.node.ip4}")


def copy_primary(primary, replica):
    data = "/var/lib/postgresql/15/main"
    type_lines(replica, f"""rm -r {data}
        sudo -u postgres pg_basebackup -h {primary.node.ip4} -D {data} -N -c fast
        sudo -u postgres touch {data}/standby.signal
        pg_ctlcluster 15 main start""")


def switch_over(writer, old, new):
    type_block(old, "Switch over", 0)
    type_block(new, "Switch over", 1)
    type_block(old, "Switch over", 2)
    writer.wait_served_by(new)


def test_postgresql_is_set_up_switched_over_and_upgraded(say):
    with boot_hosts("abw") as (cluster, a, b, _):
        for host, other in (a, b), (b, a):
            install_postgresql(host, other)
            type_lines(host, f"pg_conftool 15 main set cluster_name {host.name}")
        type_lines(a, "pg_ctlcluster 15 main start")
        type_lines(a, "sudo -u postgres psql -c 'create user writer; create table ledger (row int); grant insert on ledger to writer'")
        copy_primary(a, b)
        type_block(a, "Set it up", 0)
        type_block(a, "Set it up", 2)

        def wait_for_roles(primary, replica):
            eventually(lambda: read_answers(a), ({primary.name: "primary", replica.name: "replica"}, []), every=0.5)

        with Writer(cluster.client) as writer:
            for old, new in (a, b), (b, a):
                wait_for_roles(old, new)
                writer.wait_served_by(old)
                switch_over(writer, old, new)
            wait_for_roles(a, b)

            # The steps of an upgrade restart each server.
            for host in b, a:
                type_lines(host, "pg_ctlcluster 15 main restart")
                writer.wait_served_by(a)
                wait_for_roles(a, b)

            for host in a, b:
                host.write("/etc/vipd/checks.d/primary", TWO_ANSWERS, mode=0o755)
            a.vipctl("check", "set", "primary", "--exec", "primary")
            eventually(lambda: read_answers(a), ({"a": "primary", "b": "down"}, []), every=0.5)
            switch_over(writer, a, b)
            eventually(lambda: read_answers(a), ({"a": "down", "b": "primary"}, ["a"]), every=0.5)
            with contextlib.closing(wait_until(writer.connect, "a session begins")) as session:
                type_block(a, "Replace a program that has only two answers")
                wait_for_roles(b, a)
                assert writer.write(session)

        rows = type_lines(b, "sudo -u postgres psql -XtAc 'select row from ledger'").split()
        assert {str(row) for row, _ in writer.acknowledged} <= set(rows)
        say(f"{len(writer.acknowledged)} acknowledged rows, and none is missing")


def test_mariadb_and_redis_need_no_settings():
    with boot_hosts("a") as (_, a):
        add_user(a, "mysql", 905)
        type_lines(a, """install -d -o mysql /run/mysqld /var/lib/mysql
            mariadb-install-db --user=mysql --skip-test-db --force
            systemd-run --uid=mysql mariadbd
            systemd-run redis-server""")
        wait_until(lambda: a.run("mariadb", "-e", "SELECT 1", check=False).returncode == 0, "MariaDB answers", every=0.5)
        type_block(a, "Set it up", 1)
        for number, program in enumerate(["mysql", "redis"], 1):
            a.vipctl("check", "add", program, "--exec", program, "--role")
            a.vipctl("vip", "add", f"10.77.1.{number}/16", "--require", program, "--wait")
            assert read_answers(a, program) == ({"a": "primary"}, [])
