"""Follows docs/recipes/databases.md with the real PostgreSQL, and counts the acknowledged rows that get lost."""

import contextlib
import pathlib
import re
import shutil
import signal
import tempfile

import pytest

from cluster import CALM, TOP, Cluster, run, wait_until
from waits import after
from witness import spawn

pytestmark = [pytest.mark.release, pytest.mark.limit(300)]

AS_POSTGRES = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups", "--pdeathsig", "KILL"]
SOCKET = "@database"  # Each network namespace has its own abstract sockets.
VIP = "10.77.1.1"
SERVICE = "10.77.1.2"
STALE_S = 12  # This is how long both servers are primaries, and how long the right one is down afterwards.


def find_program(name):
    return max(pathlib.Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), key=lambda path: float(path.parts[-3]))


def query(netns, host, sql):
    """Returns the result, or None if the server has not acknowledged the statement."""
    login = f"host={host} user=postgres connect_timeout=2"
    done = run("ip", "netns", "exec", netns, "timeout", "5", find_program("psql"), login, "-XqtAc", sql, check=False)
    return done.stdout.strip() if done.returncode == 0 else None


class Database:
    """The server of one node."""

    def __init__(self, node, folder):
        self.node = node
        self.data = folder / node.name
        self.process = None

    def _command(self, program, *args):
        return ["ip", "netns", "exec", self.node.netns, *AS_POSTGRES, find_program(program), "-D", self.data, *args]

    def create(self, primary=None):
        if primary is not None:
            run(*self._command("pg_basebackup", "-h", primary.node.ip4, "-R", "-N", "-c", "fast"), cwd="/")
            return
        run(*self._command("initdb", "--no-sync", "--wal-segsize", "1", "--locale", "C"), cwd="/")
        (self.data / "pg_hba.conf").write_text("local all all trust\nhost all all all trust\nhost replication all all trust\n")

    def start(self):
        command = self._command("postgres", "-h", "*", "-k", SOCKET, "-F")
        log = self.node.folder / "postgresql.log"
        with open(log, "ab") as output:
            self.process = spawn(command, stdout=output, stderr=output, cwd="/")
        wait_until(lambda: self.query("select 1") or self.process.poll() is not None, "the database answers", every=0.2)
        assert self.process.poll() is None, log.read_text()

    def stop(self, how=signal.SIGQUIT):
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(how)
            self.process.wait()

    def query(self, sql):
        return query(self.node.netns, SOCKET, sql)


class Writer:
    """Inserts rows by the VIP and by the service, and remembers those that were acknowledged."""

    def __init__(self, cluster):
        self.netns = cluster.client
        self.n_attempts = 0
        self.acknowledged = set()

    def write(self, host):
        self.n_attempts += 1
        is_acknowledged = query(self.netns, host, f"insert into ledger values ({self.n_attempts})") is not None
        if is_acknowledged:
            self.acknowledged.add(str(self.n_attempts))
        return is_acknowledged

    def write_by_both(self):
        return {self.write(VIP), self.write(SERVICE)} == {True}

    def write_for(self, seconds):
        is_over = after(seconds)
        while not is_over():
            self.write_by_both()


def install_checks(cluster):
    """Installs the recipe's program, and one that asks a backend the same question."""
    page = (TOP / "docs/recipes/databases.md").read_text()
    test = re.search(r"#!/bin/sh\n(.*)\n", page)[1]
    for node in cluster:
        checks = node.extra["checks-dir"] = node.folder / "checks.d"
        checks.mkdir(mode=0o755)
        for name, host in (("primary", SOCKET), ("backend", "${VIPD_BACKEND%:*}")):
            (checks / name).write_text(f"#!/bin/sh\nexport PGHOST={host} PGUSER=postgres PATH={find_program('psql').parent}\n{test}\n")
            (checks / name).chmod(0o755)


@pytest.fixture
def site():
    """Yields a cluster, the primary on its node a, and the replica on b."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        shutil.chown(folder, "postgres")
        primary, replica = (Database(cluster[name], folder) for name in "ab")
        stack.callback(primary.stop)
        stack.callback(replica.stop)
        primary.create()
        primary.start()
        primary.query("create table ledger (row int)")
        replica.create(primary)
        replica.start()
        install_checks(cluster)
        cluster.start().wait_formed()
        yield cluster, primary, replica


def test_no_acknowledged_row_goes_to_the_stale_primary(site, say):
    cluster, old, new = site
    a, b, c = cluster
    c.vipctl("check", "add", "primary", "--exec", "primary", "--role", "--every", "1s")
    c.vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--require", "primary", "--wait")
    c.vipctl("vip", "add", f"{SERVICE}/16", "--name", "pool", "--nodes", "c", "--wait")
    c.vipctl("service", "add", "writers", "--vip", "pool", "--port", "5432", "--to", f"{a.ip4},{b.ip4}", "--allow", "all",
             "--exec", "backend", "--role", "--every", "1s")  # fmt: skip
    writer = Writer(cluster)
    wait_until(writer.write_by_both, "the first primary takes rows")
    wait_until(lambda: new.query("select count(*) from ledger") == str(len(writer.acknowledged)), "the replica has them")

    a.carry(False)
    a.kill()
    old.stop()
    assert new.query("select pg_promote()") == "t"
    wait_until(writer.write_by_both, "the new primary takes rows")

    a.carry(True)
    old.start()
    cluster.start().wait_formed()
    writer.write_for(STALE_S)
    new.stop(signal.SIGINT)
    writer.write_for(STALE_S)
    new.start()
    wait_until(writer.write_by_both, "rows are taken again")

    lost = writer.acknowledged - set(new.query("select row from ledger").split())
    say(f"{len(lost)} of {len(writer.acknowledged)} acknowledged rows are missing\n{c.vipctl_raw('status').stdout}")
    assert not lost
