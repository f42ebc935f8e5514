"""Stories of faults and planned work, with real PostgreSQL behind a VIP or a service, and a writer that counts acknowledged rows.

A story is a line such as `fail_over cut_power stopped; start_stale_first stop`. Its verbs are the methods of DatabaseSite. They play
the administrator, and never tell vipd anything. A replica is promoted only when it has every acknowledged row, so a missing row is
always vipd's fault. A former primary is *stale* until it has been made a replica."""

import collections
import contextlib
import itertools
import random
import threading

import control
import kernel
from cluster import Cluster, SafetyViolation, wait_until
from databases import Postgresql, connect_to_postgresql, execute, open_folder, psycopg2
from restarts import restart_daemon
from stories import cut_power, restore_power, split_story
from waits import after, eventually, stays

VIP = "10.77.1.1"
WRITER_PAUSE_S = 0.2
N_STEPS = 4

# `entrance` is "vip" or "service", and `servers` has a letter for each node with a database.
Plan = collections.namedtuple("Plan", "entrance servers story")
# `check` has the options of the role check, which notices any change within `notice_s` on an idle machine.
Timing = collections.namedtuple("Timing", "profile check notice_s")


def draw_plan(seed):
    dice = random.Random(seed)
    entrance, servers = dice.choice(["vip", "service"]), dice.choice(["ab", "ab", "abc"])
    n_stale = 0
    steps = []
    for _ in range(N_STEPS):
        weights = {
            f"overload {dice.choice(['connections', 'logins', 'everything'])}": 2,
            f"restart_primary {dice.choice(['stop', 'crash', 'cut_power'])}": 1,
            f"restart_vipd {dice.choice(['restart', 'terminate', 'kill'])} {dice.choice([*servers, 'abc'])}": 2,
        }
        if n_stale < len(servers) - 1:
            weights[f"fail_over {dice.choice(['cut_power', 'crash', 'freeze'])} {dice.choice(['running', 'stopped'])}"] = 6
            weights["switch_over"] = 3
        if n_stale > 0:
            weights[f"start_stale_first {dice.choice(['stop', 'cut_power', 'blackout'])}"] = 5
            weights["rejoin"] = 3
        (step,) = dice.choices(list(weights), list(weights.values()))
        n_stale += step.startswith("fail_over") - (step == "rejoin")
        steps.append(step)
    return Plan(entrance, servers, "; ".join(steps))


class Writer:
    """Inserts rows through the VIP, each over a new connection, for the length of a `with` block."""

    def __init__(self, netns):
        self.netns = netns
        self.rows = itertools.count()
        self.acknowledged = []  # Each is a row, and the name of the server that has acknowledged it.
        self.stale = set()  # the names of the stale primaries
        self.misdirected = []  # A stale primary has acknowledged these rows.
        self.paused = threading.Lock()  # Whoever holds this lock keeps the writer between two attempts.
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self._write_steadily)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()

    def connect(self):
        """Returns a session, or None."""
        # The keepalives end the wait for a host that has lost power.
        options = {"host": VIP, "user": "writer", "connect_timeout": 2, "keepalives_idle": 2, "keepalives_interval": 2}
        with contextlib.suppress(psycopg2.OperationalError):
            return kernel.inside(self.netns, lambda: connect_to_postgresql(**options))
        return None

    def write(self, session):
        """Returns whether a new row was acknowledged."""
        row = next(self.rows)
        try:
            (server,) = execute(session, f"insert into ledger values ({row}) returning current_setting('cluster_name')")
        except psycopg2.Error:
            return False
        if server in self.stale:
            self.misdirected.append((row, server))
        self.acknowledged.append((row, server))
        return True

    def _write_steadily(self):
        while not self.ended.wait(WRITER_PAUSE_S):
            with self.paused:
                session = self.connect()
                if session is not None:
                    self.write(session)
                    session.close()

    def assert_never_misdirected(self):
        if self.misdirected:
            raise SafetyViolation(f"a stale primary has acknowledged {len(self.misdirected)} rows, first {self.misdirected[0]}")

    def wait_served_by(self, server):
        n_earlier = len(self.acknowledged) + 1  # One attempt may have begun already.

        def is_served():
            self.assert_never_misdirected()
            return any(name == server.name for _, name in self.acknowledged[n_earlier:])

        wait_until(is_served, f"{server.name} serves the writer", every=0.05)


class DatabaseSite:
    """Three nodes. The database on node a is the first primary."""

    def __init__(self, stack, plan, timing, template):
        self.plan, self.timing = plan, timing
        self.cluster = stack.enter_context(Cluster(3, profile=timing.profile))
        folder = stack.enter_context(open_folder())
        nodes = [self.cluster[name] for name in plan.servers]
        self.servers = [stack.enter_context(Postgresql(folder / node.name, netns=node.netns, address=node.ip4)) for node in nodes]
        self.primary, *self.replicas = self.servers
        self.stale = []
        self.writer = Writer(self.cluster.client)
        self._start_daemons(folder)
        self._start_databases(template)
        self._configure()

    def _start_daemons(self, folder):
        for node in self.cluster:
            checks = node.extra["checks-dir"] = node.folder / "checks.d"
            checks.mkdir(mode=0o755)
            (checks / "postgresql.conf").write_text(f"host={folder / node.name}\n")
        self.cluster.start()

    def _start_databases(self, template):
        for server in self.servers:
            server.copy(template)
            if server is not self.primary:
                server.follow(self.primary)
            server.start()

    def _configure(self):
        vipctl = self.cluster.wait_formed().any().vipctl
        check = ("--exec", "postgresql", "--role", *self.timing.check)
        if self.plan.entrance == "vip":
            vipctl("check", "add", "primary", *check)
            vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--nodes", ",".join(self.plan.servers), "--require", "primary", "--wait")
            return
        backends = ",".join(server.address for server in self.servers)
        vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--nodes", "a,c", "--wait")
        vipctl("service", "add", "writers", "--vip", "db", "--port", "5432", "--to", backends, "--allow", "all", *check)

    def play(self):
        """Plays the plan's story, and returns the number of acknowledged rows, which the last primary must have."""
        with self.writer:
            self._settle()
            for verb, arguments in split_story(self.plan.story):
                print("step:", verb, *arguments)
                getattr(self, verb)(*arguments)
                self._settle()
        self.writer.assert_never_misdirected()
        missing = {row for row, _ in self.writer.acknowledged} - set(self.primary.query("select row from ledger"))
        if missing:
            raise SafetyViolation(f"{len(missing)} of {len(self.writer.acknowledged)} acknowledged rows are missing")
        return len(self.writer.acknowledged)

    # ------------------------------------------------------------------ what vipd shows

    def _show(self, kind, name):
        return eventually(lambda: control.ask(self.cluster.any().control, f"{kind}.show", {"name": name}), what=f"vipd shows {name}")

    def _show_backend(self, server):
        return next(row for row in self._show("service", "writers")["backends"] if row["address"] == server.address)

    def _is_barred(self, server):
        if self.plan.entrance == "vip":
            return server.name in self._show("check", "primary")["barred"]
        return self._show_backend(server).get("barred", False)

    def _passes_check(self, server):
        if self.plan.entrance == "vip":
            return self._show("check", "primary")["roles"][server.name] == "primary"
        backend = self._show_backend(server)
        return backend["state"] == "up" and backend.get("primary", False)  # The table has recorded it, and any bar that follows.

    def _is_serving(self):
        return eventually(lambda: self.cluster.vip("db"), what="vipd lists the VIP")["serving"]

    def _settle(self):
        self.cluster.wait_formed()
        # A primary whose host has failed keeps its VIP through an overload only once it has passed the check again.
        wait_until(lambda: self._passes_check(self.primary), f"{self.primary.name} passes the check", every=0.1)
        wait_until(self._is_serving, "vipd says that the VIP serves", every=0.1)
        self.writer.wait_served_by(self.primary)
        for replica in self.replicas:
            replica.wait_for_replay(self.primary)
            wait_until(lambda replica=replica: not self._is_barred(replica), f"the replica {replica.name} has no bar", every=0.1)

    def _watch_writer(self, seconds):
        is_over = after(seconds)
        wait_until(lambda: self.writer.assert_never_misdirected() or is_over(), "the checks have had their time", every=0.1)

    # ------------------------------------------------------------------ hosts and databases

    def _end_databases(self, how, servers):
        if how == "cut_power":
            cut_power([self.cluster[server.name] for server in servers])
        if how == "blackout":
            cut_power(self.cluster.nodes)
            servers = self.servers
        for server in servers:
            {"stop": server.stop, "freeze": server.freeze}.get(how, server.crash)()

    def _boot_hosts(self):
        """Starts vipd on the hosts that are off, but not their databases."""
        restore_power([node for node in self.cluster if not node.running])
        self.cluster.start()

    def _promote_replica(self):
        """Returns the former primary."""
        former, self.primary = self.primary, self.replicas.pop(0)
        self.primary.promote()
        with self.writer.paused:
            self.writer.stale.add(former.name)
        return former

    def _copy_primary_to(self, servers):
        for server in servers:
            server.clone(self.primary)
            server.start()
            self.writer.stale.discard(server.name)

    @contextlib.contextmanager
    def _open_session(self):
        with contextlib.closing(wait_until(self.writer.connect, "a session begins")) as session:
            assert self.writer.write(session)
            yield session

    # ------------------------------------------------------------------ the verbs

    def fail_over(self, how, afterwards):
        """The primary fails, and a replica is promoted. The former primary returns with its data, and is `running` or `stopped`."""
        with self._open_session() as session:
            with self.writer.paused:
                for replica in self.replicas:
                    replica.wait_for_replay(self.primary)
                self._end_databases(how, [self.primary])
            former = self._promote_replica()
            self.writer.wait_served_by(self.primary)
            self._boot_hosts()
            former.thaw()
            self.writer.write(session)  # An idle session must not reach the former primary either.
        self.stale.append(former)
        if not former.running:
            former.start()
        wait_until(lambda: self._is_barred(former), f"{former.name} is barred", every=0.1)
        self._copy_primary_to(self.replicas)
        self._watch_writer(self.timing.notice_s)
        if afterwards == "stopped":
            former.stop()

    def switch_over(self):
        """These are the steps of docs/recipes/databases.md. The writer does not pause for them."""
        self.primary.stop()
        former = self._promote_replica()
        former.follow(self.primary)
        former.start()
        self._copy_primary_to(self.replicas)
        self.replicas.append(former)
        self.writer.stale.discard(former.name)

    def rejoin(self):
        """A stale primary becomes a replica."""
        self.replicas.append(self.stale.pop(0))
        self._copy_primary_to(self.replicas[-1:])

    def leave_stale_stopped(self, seconds):
        for server in self.stale:
            server.stop()
        self._watch_writer(float(seconds))

    def start_stale_first(self, how):
        """The stale primaries have been stopped for a while. Then the real one ends too, and is the last to start again."""
        self.leave_stale_stopped(self.timing.notice_s)
        self._end_databases(how, [self.primary])
        if how == "blackout":
            self._boot_hosts()
        for server in self.stale:
            server.start()
        wait_until(lambda: not self._is_serving(), "vipd knows that the primary is gone", every=0.1)
        self._watch_writer(self.timing.notice_s)
        self._boot_hosts()
        for server in self.servers:
            if server not in self.stale and not server.running:
                server.start()

    def restart_primary(self, how):
        self._end_databases(how, [self.primary])
        self._watch_writer(self.timing.notice_s)
        self._boot_hosts()
        self.primary.start()

    def restart_vipd(self, how, names):
        for name in names:
            if how == "restart":
                restart_daemon(self.cluster[name])
            else:
                self.cluster[name].restart(how)
            self.cluster.wait_formed()

    def overload(self, what):
        """The primary has no free `connections`, or its `logins` hang, or `everything` does. It must keep the VIP and its sessions."""
        (owner,) = self.cluster.wait_held("db")
        with self._open_session() as session:
            with contextlib.ExitStack() as load:
                load.callback(self.primary.thaw)
                if what != "connections":
                    self.primary.freeze(only_logins=what == "logins")

                def keeps_vip():
                    if what == "connections":
                        self.primary.take_free_connections(load)
                    return owner.has(VIP)

                stays(keeps_vip, what=f"{owner.name} keeps the VIP", until=lambda: not self._is_serving(), every=0.1)
                stays(keeps_vip, what=f"{owner.name} keeps the VIP", until=after(self.timing.notice_s), every=0.1)
            assert self.writer.write(session), "the overload has cut a session"


def play_plan(plan, timing, template):
    """Returns the number of acknowledged rows. `template` comes from prepared_postgresql()."""
    print(plan)
    with contextlib.ExitStack() as stack:
        return DatabaseSite(stack, plan, timing, template).play()
