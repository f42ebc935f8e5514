"""Runs the included role programs against the real servers, as the daemon runs them, and compares their answers."""

import contextlib
import socket

import pytest

from cluster import TOP, run, wait_until
from databases import PASSWORD, Mariadb, Mysql, Postgresql, Redis, open_folder, prepared_postgresql
from waits import eventually

PROGRAMS = TOP / "src/programs/roles"
PATH = "/usr/sbin:/usr/bin"


class Program:
    def __init__(self, name, folder, path=PATH):
        self.name, self.path = name, path
        self.settings = folder / f"{name}.conf"
        self.output = ""

    def ask(self, backend=None, text="", **settings):
        """Returns the answer as the daemon understands it. `text` and `settings` are the content of the settings file."""
        self.settings.write_text("".join(f"{key}='{value}'\n" for key, value in settings.items()) + text)
        variables = {"PATH": self.path, "VIPD_SETTINGS": self.settings, **({"VIPD_BACKEND": backend} if backend else {})}
        done = run(PROGRAMS / self.name, env=variables, cwd="/", check=False)
        self.output = done.stdout
        print(self.output, end="")
        assert done.stderr == "" and "s3cret" not in done.stdout
        if done.returncode == 0:
            return "primary"
        return next((word for word in ("replica", "unknown") if done.stdout.startswith(word)), "down")

    def assert_backends_work(self, port):
        """The primary at the port must know the user `guarded`."""
        login = {"user": "guarded", "backends": "127.0.0.1 ::1"}
        for address in "127.0.0.1", "[::1]":
            assert self.ask(f"{address}:{port}", password=PASSWORD, **login) == "primary"
        assert self.ask(f"127.0.0.1:{port}", password="s3cret but wrong", **login) == "unknown"
        assert self.ask("127.0.0.1:1", password=PASSWORD, **login) == "down"


@pytest.fixture
def folder():
    with open_folder() as made:
        yield made


@pytest.mark.parametrize("name", ["postgresql", "mysql", "redis"])
def test_a_mistake_in_the_settings_is_unknown_and_shows_no_password(name, folder):
    program = Program(name, folder)
    for text in "password=my s3cret\n", "password='s3cret\n", "password=(s3cret\n":
        assert program.ask(text=text) == "unknown" and str(program.settings) in program.output
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        stranger.setblocking(False)
        assert program.ask(f"127.0.0.1:{stranger.getsockname()[1]}", password=PASSWORD, backends="127.0.0.11") == "unknown"
        with pytest.raises(BlockingIOError):
            stranger.accept()
    assert program.ask(PATH=folder) == "unknown" and "installed" in program.output


def test_postgresql(folder):
    program = Program("postgresql", folder)

    def ask(server, **settings):
        return program.ask(host=server.folder, port=server.port, **settings)

    with prepared_postgresql() as template, Postgresql(folder / "a", 5441) as a, Postgresql(folder / "b", 5442) as b:
        a.copy(template)
        assert ask(a) == "down"
        a.start()
        assert ask(a) == "primary"
        assert ask(a, user="nobody") == "unknown"
        program.assert_backends_work(a.port)
        with contextlib.ExitStack() as connections:
            eventually(lambda: a.take_free_connections(connections) or ask(a), "unknown")

        b.clone(a)
        b.start()
        a.query("insert into ledger values (0)")
        b.wait_for_replay(a)
        assert ask(b) == ask(b, user="writer") == "replica"

        b.stop()
        b.start()  # The idle primary has nothing new for it.
        wait_until(lambda: b.query("select latest_end_lsn is not null from pg_stat_wal_receiver") == [True], "the standby streams")
        assert ask(b) == "replica" and ask(b, user="writer") != "down"
        a.query("insert into ledger values (0)")
        b.wait_for_replay(a)
        a.crash()
        assert (ask(a), ask(b)) == ("down", "replica")

        # The former primary must not say `replica` in any kind of recovery.
        b.promote()
        a.start()
        a.query("insert into ledger values (1)")
        a.crash()
        a.follow(b)
        a.configure("hot_standby = off")  # It refuses logins, as in the recovery from a crash.
        a.start(until=lambda: "the database system is" in (ask(a) and program.output))
        assert ask(a) == "unknown"
        a.stop()
        a.follow(b)
        a.start()
        wait_until(lambda: "forked off" in a.log.read_text(), "the former primary has tried to stream")
        assert ask(a) == "down" and ask(a, user="writer") != "replica"
        a.stop()

        a.clone(b)
        a.start()
        eventually(lambda: ask(a), "replica")


def test_redis(folder):
    program = Program("redis", folder)

    with Redis(folder / "a", 6379) as a, Redis(folder / "b", 6380) as b, Redis(folder / "sentinel", 26379) as sentinel:
        assert program.ask() == "down"
        a.start()
        assert a.query("acl", "setuser", "guarded", "on", f">{PASSWORD}", "+info", "+pubsub") == "OK"
        assert program.ask() == "primary"
        a.query("acl", "setuser", "default", "-info")
        assert program.ask() == "unknown"
        program.assert_backends_work(a.port)
        a.query("acl", "setuser", "default", "+@all")
        with socket.create_connection(("127.0.0.1", a.port)) as only_client:
            only_client.sendall(b"config set maxclients 1\r\n")
            assert only_client.recv(100) == b"+OK\r\n"
            assert program.ask() == "unknown"
            only_client.sendall(b"config set maxclients 100\r\n")
            assert only_client.recv(100) == b"+OK\r\n"

        b.start("replicaof 127.0.0.1 1")
        assert program.ask(port=b.port) == "down"
        b.query("replicaof", "127.0.0.1", a.port)
        eventually(lambda: program.ask(port=b.port), "replica")

        sentinel.start(f"sentinel monitor mymaster 127.0.0.1 {a.port} 2", is_sentinel=True)
        assert program.ask() == "primary"
        assert program.ask(master_name="other") == "unknown"
        wait_until(lambda: a.query("pubsub", "numsub", "__sentinel__:hello").endswith("1"), "Sentinel watches the master")
        assert program.ask(sentinel_port=1) == "unknown"

        a.query("eval", "for key = 1, 3000 do redis.call('set', key, string.rep('x', 1024)) end", "0")
        a.query("config", "set", "rdbcompression", "no")
        assert a.query("save") == "OK"
        a.crash()
        wait_until(lambda: "master_link_status:down" in b.query("info", "replication"), "the replica has lost its master")
        assert (program.ask(), program.ask(port=b.port)) == ("down", "replica")

        sentinel.crash()
        b.query("replicaof", "no", "one")
        sentinel.start(f"sentinel monitor mymaster 127.0.0.1 {b.port} 2", is_sentinel=True)
        a.start("key-load-delay 50000", "loading-process-events-interval-bytes 1024")  # The loading takes 150 s.
        assert program.ask() == "unknown" and "loading" in program.output
        a.crash()
        a.start()
        eventually(program.ask, "down")
        assert "Sentinel names" in program.output and program.ask(port=b.port) == "primary"


@pytest.mark.parametrize("kind", [Mariadb, pytest.param(Mysql, marks=pytest.mark.release)])
def test_mysql(kind, folder):
    if kind is Mysql and not kind.server.exists():
        pytest.skip("mysql-server is missing: tests/install mysql")
    (folder / kind.client.name).symlink_to(kind.client)
    program = Program("mysql", folder, path=folder)

    def ask(server, **settings):
        return program.ask(host=server.socket, **settings)

    with kind(folder / "a", 3311) as a, kind(folder / "b", 3312) as b:
        assert ask(a) == "down"
        a.create()
        assert ask(a) == "primary"
        assert ask(a, user="copier") == "unknown"  # It may not show the replica status.
        program.assert_backends_work(a.port)
        with contextlib.ExitStack() as connections:
            a.query("SET GLOBAL connect_timeout = 600")
            for _ in range(12):
                connections.enter_context(socket.create_connection(("127.0.0.1", a.port))).recv(1)
            assert ask(a) == "unknown" and "1040" in program.output
        eventually(lambda: ask(a), "primary")

        b.create()
        b.follow(a)
        a.query("CREATE DATABASE shop")
        wait_until(lambda: b.query("SHOW DATABASES LIKE 'shop'"), "b replicates")
        assert ask(b) == "replica"  # It is still writable.
        assert ask(b, ring="yes") == "primary"
        b.query("STOP REPLICA")
        assert ask(b) == "down"
        b.query("SET GLOBAL read_only = ON; START REPLICA")
        eventually(lambda: ask(b), "replica")
        a.stop()
        wait_until(lambda: "Connecting" in b.query("SHOW REPLICA STATUS"), "the replica has lost its source")
        assert (ask(a), ask(b)) == ("down", "replica")

        b.query("STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = OFF")
        assert ask(b) == "primary"

        # A former primary is no replica while it is merely read-only, or has not reached its source.
        a.start("--read-only")
        assert ask(a) == "down"
        a.query(f"{kind.change_source.format(1)}; START REPLICA")
        assert ask(a) == "down"
        a.query("STOP REPLICA")
        a.follow(b)
        eventually(lambda: ask(a), "replica")
        b.query(f"SET GLOBAL read_only = ON; {kind.change_source.format(1)}; START REPLICA")
        assert ask(b) == "down"
