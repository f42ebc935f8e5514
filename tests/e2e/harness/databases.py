"""Real servers of PostgreSQL, MySQL and Redis for the tests of role checks. Each keeps its files in a folder of its own."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

import kernel
from cluster import PATIENCE_S, run, wait_until
from witness import spawn

psycopg2 = pytest.importorskip("psycopg2", reason="python3-psycopg2 is missing: tests/install all")

AS_POSTGRES = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups", "--pdeathsig", "KILL"]
POSTGRESQL_SETTINGS = """
listen_addresses = '*'
max_connections = 16
shared_buffers = 4MB
dynamic_shared_memory_type = mmap
fsync = off
autovacuum = off
max_logical_replication_workers = 0
wal_keep_size = 32MB
wal_retrieve_retry_interval = 200ms
"""
# The user `guarded` has this password in every kind of server.
PASSWORD = "s3cret word"


@contextlib.contextmanager
def open_folder():
    """Yields a temporary folder that the servers' users can enter."""
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)
        yield pathlib.Path(name)


class Server:
    """A server process, in the network namespace `netns` or in that of the test. Leaving its `with` block ends it."""

    crash_signal = signal.SIGKILL

    def __init__(self, folder, port, netns=None, address="127.0.0.1"):
        self.folder, self.port, self.netns, self.address = folder, port, netns, address
        self.name = folder.name
        self.log = folder / "log"
        self.process = None
        folder.mkdir(mode=0o755)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.crash()
        if failure is not None and self.log.exists():
            print(f"--- the server {self.name}", *self.log.read_text(errors="replace").splitlines()[-20:], sep="\n")

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def _in_netns(self, *command):
        return ["nsenter", f"--net={kernel.NAMESPACES / self.netns}", *command] if self.netns else command

    def _launch(self, command, answers):
        assert not self.running
        with open(self.log, "ab") as log:
            self.process = spawn(self._in_netns(*command), stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/")
        wait_until(lambda: not self.running or answers(), f"the server {self.name} answers", every=0.03)
        assert self.running, self.log.read_text(errors="replace")

    def stop(self, how=signal.SIGTERM):
        if self.running:
            self.process.send_signal(how)
            self.process.wait(PATIENCE_S)

    def crash(self):
        self.stop(self.crash_signal)


# ------------------------------------------------------------------ PostgreSQL


def find_postgresql_program(name):
    return max(pathlib.Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), key=lambda path: float(path.parts[-3]))


def connect_to_postgresql(**options):
    connection = psycopg2.connect(dbname="postgres", sslmode="disable", gssencmode="disable", **options)
    connection.autocommit = True
    return connection


def execute(connection, sql):
    """Returns the first column of the result."""
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return [row[0] for row in cursor] if cursor.description else []


@contextlib.contextmanager
def prepared_postgresql():
    """Yields a small data directory to copy, with the table `ledger`, the user vipd of the recipe, and the users writer and guarded."""
    with open_folder() as folder, Postgresql(folder / "template") as server:
        options = ("--no-sync", "--wal-segsize", "1", "--locale", "C", "--auth", "trust")
        run(*AS_POSTGRES, find_postgresql_program("initdb"), "-D", server.data, *options, cwd="/")
        (server.data / "postgresql.conf").write_text(POSTGRESQL_SETTINGS)
        rules = ["host all guarded all scram-sha-256", "local all,replication all trust", "host all,replication all all trust"]
        (server.data / "pg_hba.conf").write_text("\n".join(rules) + "\n")
        server.start()
        server.query(f"create user vipd in role pg_read_all_stats; create user writer; create user guarded password '{PASSWORD}'")
        server.query("create table ledger (row int); grant insert on ledger to writer; update pg_database set datistemplate = false")
        for name in "template0", "template1":
            server.query(f"drop database {name}")
        server.stop()
        yield server.data


class Postgresql(Server):
    """Its socket is in its folder."""

    crash_signal = signal.SIGQUIT  # The server writes nothing more, and recovers at its next start.

    def __init__(self, folder, port=5432, **place):
        super().__init__(folder, port, **place)
        self.data = folder / "data"
        self.frozen = []
        shutil.chown(folder, "postgres")

    def copy(self, template):
        run("cp", "-a", template, self.data)

    def clone(self, primary):
        """Replaces the data with a base backup. The next start is that of a standby."""
        self.crash()
        shutil.rmtree(self.data, ignore_errors=True)
        source = ("-h", primary.folder, "-p", primary.port)
        run(*AS_POSTGRES, find_postgresql_program("pg_basebackup"), "-D", self.data, *source, "-N", "--no-manifest", "-c", "fast", cwd="/")
        self.follow(primary)

    def follow(self, primary):
        """Makes the stopped server a standby, without a change of its data."""
        self.configure(f"primary_conninfo = 'host={primary.address} port={primary.port} application_name={self.name}'")
        (self.data / "standby.signal").touch()

    def configure(self, *lines):
        (self.data / "postgresql.auto.conf").write_text("".join(f"{line}\n" for line in lines))

    def start(self, until=None):
        options = ("-D", self.data, "-k", self.folder, "-p", self.port, "-c", f"cluster_name={self.name}")
        self._launch(["unshare", "--ipc", *AS_POSTGRES, find_postgresql_program("postgres"), *options], until or self.answers)

    def stop(self, how=signal.SIGINT):
        self.thaw()
        super().stop(how)

    def freeze(self, only_logins=False):
        """Stops the server's processes, or only the one that accepts connections."""
        pid = self.process.pid
        self.frozen = [pid]
        os.kill(pid, signal.SIGSTOP)
        if not only_logins:
            self.frozen += [int(child) for child in run("pgrep", "--parent", pid).stdout.split()]
            self._signal_frozen(signal.SIGSTOP)

    def thaw(self):
        self._signal_frozen(signal.SIGCONT)
        self.frozen = []

    def _signal_frozen(self, number):
        for pid in reversed(self.frozen):  # The parent comes last, so it cannot reap a child that is still to be signalled.
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def connect(self, user="postgres"):
        return connect_to_postgresql(host=str(self.folder), port=self.port, user=user)

    def query(self, sql):
        with contextlib.closing(self.connect()) as connection:
            return execute(connection, sql)

    def answers(self):
        try:
            return self.query("select true")
        except psycopg2.OperationalError:
            return False

    def promote(self):
        assert self.query(f"select pg_promote(true, {PATIENCE_S})") == [True]

    def wait_for_replay(self, primary):
        """Waits until this standby streams, and has all that the primary has committed so far."""
        (position,) = primary.query("select pg_current_wal_flush_lsn()")
        question = f"select least(pg_last_wal_replay_lsn(), coalesce(pg_last_wal_receive_lsn(), '0/0')) >= '{position}'"
        wait_until(lambda: self.query(question) == [True], f"{self.name} has caught up", every=0.03)

    def take_free_connections(self, stack):
        """Logs in until the server refuses an ordinary user. The connections last as long as the ExitStack."""
        while True:
            try:
                stack.callback(self.connect("writer").close)
            except psycopg2.OperationalError as error:
                assert "connection slots" in str(error) or "too many clients" in str(error), error
                return


# ------------------------------------------------------------------ Redis


class Redis(Server):
    def start(self, *settings, is_sentinel=False):
        common = ["bind * -::*", "protected-mode no", f"port {self.port}", f"dir {self.folder}"]
        if not is_sentinel:
            common += ['save ""', "repl-diskless-sync-delay 0"]
        config = self.folder / "redis.conf"
        config.write_text("\n".join([*common, *settings]) + "\n")
        self._launch(["redis-server", config, *(["--sentinel"] if is_sentinel else [])], lambda: self.query("ping"))

    def query(self, *words):
        """Returns the reply, which may be an error, or "" if the server cannot be reached."""
        return run(*self._in_netns("redis-cli", "-p", self.port, *words), check=False).stdout.strip()


# ------------------------------------------------------------------ MySQL and MariaDB


class Mariadb(Server):
    """It has the users vipd and guarded, with the right that the recipe gives, and the user `copier` for replication."""

    server = pathlib.Path("/usr/sbin/mariadbd")
    client = pathlib.Path("/usr/bin/mariadb")
    monitor_right = "REPLICA MONITOR"
    options = ("--innodb-log-file-size=4M", "--key-buffer-size=64K", "--aria-pagecache-buffer-size=1M")
    change_source = "CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT={}, MASTER_USER='copier', MASTER_USE_GTID=current_pos"

    def __init__(self, folder, port):
        super().__init__(folder, port)
        self.data = folder / "data"
        self.socket = folder / "socket"

    def _list_options(self):
        small = ("--innodb-buffer-pool-size=16M", "--innodb-flush-log-at-trx-commit=0", "--performance-schema=off")
        return ["--no-defaults", "--user=root", f"--datadir={self.data}", *small, *self.options]

    def _initialize(self):
        run("mariadb-install-db", *self._list_options(), "--auth-root-authentication-method=normal", "--skip-test-db", "--force")

    def create(self):
        self._initialize()
        self.start()
        self.query(f"SET sql_log_bin = 0; CREATE USER vipd, copier, guarded IDENTIFIED BY '{PASSWORD}';"
                   f"GRANT {self.monitor_right} ON *.* TO vipd, guarded; GRANT REPLICATION SLAVE ON *.* TO copier")  # fmt: skip

    def start(self, *options):
        own = (f"--port={self.port}", f"--server-id={self.port}", f"--socket={self.socket}", "--log-bin=binlog", "--max-connections=10")
        self._launch([self.server, *self._list_options(), *own, *options], lambda: self.query("SELECT 1", check=False))

    def query(self, sql, check=True):
        return run(self.client, "--no-defaults", f"--socket={self.socket}", "--user=root", "-NBe", sql, check=check).stdout.strip()

    def follow(self, source):
        self.query(f"{self.change_source.format(source.port)}; START REPLICA")


class Mysql(Mariadb):
    server = pathlib.Path("/var/cache/vipd-tests/mysql/bin/mysqld")
    client = server.with_name("mysql")
    monitor_right = "REPLICATION CLIENT"
    options = ("--innodb-redo-log-capacity=8M", "--mysqlx=off", "--gtid-mode=on", "--enforce-gtid-consistency=on")
    change_source = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT={}, SOURCE_USER='copier', SOURCE_AUTO_POSITION=1"

    def _initialize(self):
        run(self.server, *self._list_options(), "--initialize-insecure")
