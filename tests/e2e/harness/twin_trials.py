"""Moves the VIPs of a twin site (twin_sites.py), and compares what becomes of each connection and its twin."""

import collections
import enum
import time

import pytest

from cluster import PATIENCE_S, wait_for_ipv6_addresses, wait_until
from drawn_networks import FAMILIES
from service_probes import read_metric
from site_plans import FORWARDED_SERVICES
from twin_sites import LANES
from twin_traffic import Kind, list_kinds
from waits import after

CONNECT_S = 0.5  # A kind of connection that works in neither lane by then is taken to be impossible in the site.
TWIN_S = 1.5  # In CI, an exclusive VIP's connection that is silent for so long is taken to hang. That can only excuse a fault.
RESET_BOUND_S = 5
BEHIND_TWIN_S = 2  # A client may learn its fate this much later than its twin, even beyond the bound.
DIAGNOSIS_S = 10  # A timed run waits so long, to tell a late reset from a hang.

TRANSFER_BYTES = 100_000  # This exceeds a TCP window, so a firewall that sees only one direction begins to drop segments.

Twins = collections.namedtuple("Twins", "stateless exclusive")


class Fate(enum.IntEnum):
    HANGS = 0
    FAILS = 1
    LIVES = 2


class Trial:
    """One move in one site. A trial with `is_timed` also requires that clients learn their fate in time.

    With `least_fate`, no connection of the stateless VIP may have a worse one, whatever becomes of its twin."""

    def __init__(self, site, traffic, is_timed, least_fate):
        self.site, self.traffic, self.is_timed, self.least_fate = site, traffic, is_timed, least_fate
        self.twins = []
        self.round_began_at = None

    def connect(self, kinds):
        return [Twins(*(self.traffic.connect(lane, kind) for lane in LANES)) for kind in kinds]

    def get_fate(self, connection):
        if connection.failed_at is not None:
            return Fate.FAILS
        if connection.kind.style == "new" and connection.hosts & {"node-a", "container-a"}:
            return Fate.FAILS  # The former owner has captured it, and its server may be about to stop.
        return Fate.LIVES if connection.answered_round == self.traffic.round else Fate.HANGS

    def get_delay_s(self, connection):
        return max((connection.failed_at or connection.answered_at or 0) - self.round_began_at, 0)

    def fares_worse(self, twins):
        fate, twins_fate = map(self.get_fate, twins)
        if fate < self.least_fate:
            return True
        if twins.stateless.kind.style == "new" and twins_fate != Fate.LIVES:
            return False  # The site does not allow this connection any more.
        if not self.is_timed or Fate.HANGS in (fate, twins_fate) or fate != twins_fate:
            return fate < twins_fate
        return self.get_delay_s(twins.stateless) > max(RESET_BOUND_S, self.get_delay_s(twins.exclusive) + BEHIND_TWIN_S)

    def describe(self, connection):
        fate = self.get_fate(connection)
        if fate == Fate.HANGS:
            return "hangs"
        if fate == Fate.LIVES:
            what = "lives"
        elif connection.error is None:
            what = "reaches the former owner"
        else:
            what = "is reset" if isinstance(connection.error, ConnectionResetError) else f"fails with {connection.error!r}"
        return f"{what} after {self.get_delay_s(connection):.0f} s" if self.get_delay_s(connection) > RESET_BOUND_S else what

    def describe_twins(self, listed):
        """Returns a line for each service, client and pair of fates."""
        groups = collections.defaultdict(list)
        for stateless, exclusive in listed:
            service, client, family, style = stateless.kind
            heading = f"{client} to {service}: {self.describe(stateless)}, and its twin {self.describe(exclusive)}"
            groups[heading].append(f"{style}{family}")
        return "".join(f"\n  {heading} ({' '.join(styles)})" for heading, styles in groups.items())

    def wait_until_site_works(self):
        """The VIPs' routes follow their addresses, so a first attempt may fail."""
        for lane in LANES:
            for family in FAMILIES:
                wait_until(lambda lane=lane, family=family: self.try_server(lane, family), f"the {lane.kind} IPv{family} VIP works")

    def try_server(self, lane, family):
        connection = self.traffic.connect(lane, Kind("server", "far", family, "idle"))
        self.wait_for_answers([connection])
        self.traffic.abort(connection)
        return self.get_fate(connection) == Fate.LIVES

    def wait_for_answers(self, connections):
        is_over = after(CONNECT_S)
        wait_until(lambda: is_over() or Fate.HANGS not in map(self.get_fate, connections), "the clients have had time to connect")

    def open_connections(self):
        """Keeps the kinds of connection that the site allows with an exclusive VIP."""
        self.round_began_at = time.monotonic()
        opened = self.connect(list_kinds(self.site.plan))
        self.wait_for_answers([connection for twins in opened for connection in twins])
        self.twins = [twins for twins in opened if self.get_fate(twins.exclusive) == Fate.LIVES]
        self.abort(twins for twins in opened if twins not in self.twins)
        self.wait_for_none(lambda twins: self.get_fate(twins.stateless) != Fate.LIVES, PATIENCE_S, "before the move")
        if self.site.plan.has_conntrackd:
            self.wait_for_conntrackd()
        if self.site.plan.gateway == "before" and "listening" in self.site.plan.styles:
            self.wait_for_socket_table()

    def wait_for_socket_table(self):
        """A proxy's reset may have no route once the gateway has left. Its client then needs a tickle ACK, so a scan must have seen it."""

        def count_learned():
            return read_metric(self.site["b"], "vipd_connections_learned_total")

        for _ in range(2):  # The first update may come from a scan that has begun before the last connection.
            n_learned = count_learned()
            marker = self.traffic.connect(LANES[0], Kind("server", "far", 4, "idle"))
            wait_until(lambda n_learned=n_learned: count_learned() > n_learned, "a has scanned its sockets", every=0.1)
            self.traffic.abort(marker)

    def wait_for_conntrackd(self):
        a, b = self.site
        ports = {connection.get_client_port() for twins in self.twins for connection in twins} & self.site.list_tracked_client_ports(a)
        wait_until(lambda: ports <= self.site.list_tracked_client_ports(b), "conntrackd has copied the connections")

    def abort(self, listed):
        for twins in listed:
            for connection in twins:
                self.traffic.abort(connection)

    def wait_for_none(self, is_wrong, patience_s, when):
        end = time.monotonic() + patience_s
        while True:
            with self.traffic.lock:
                wrong = [twins for twins in self.twins if is_wrong(twins)]
                if not wrong:
                    return
                if time.monotonic() > end:
                    pytest.fail(f"{when}, these connections fare worse:{self.describe_twins(wrong)}")
            time.sleep(0.05)

    def begin_round(self, n_bytes=0):
        self.round_began_at = time.monotonic()
        self.traffic.begin_round(n_bytes)

    def open_new_connections(self):
        kinds = {twins.stateless.kind._replace(style="new") for twins in self.twins}
        wait_for_ipv6_addresses(self.site["b"].netns)
        self.wait_until_site_works()
        self.twins += self.connect(sorted(kinds))

    def judge_round(self, when, least_s=0):
        def are_twins_settled():
            elapsed_s = time.monotonic() - self.round_began_at
            fates = [tuple(map(self.get_fate, twins)) for twins in self.twins]
            is_open = any(fate != Fate.LIVES and twins_fate == Fate.HANGS for fate, twins_fate in fates)
            return elapsed_s >= max(least_s, TWIN_S if is_open else 0)

        wait_until(are_twins_settled, "the exclusive VIP's connections have had their time", every=0.05)
        self.wait_for_none(self.fares_worse, DIAGNOSIS_S - least_s if self.is_timed else PATIENCE_S, when)

    def close_local_connections(self):
        """Leaves only the connections that the nodes forward. The former owner must not wait for those."""
        a = self.site["a"]
        forwarded = [twins for twins in self.twins if twins.stateless.kind.service in FORWARDED_SERVICES]
        self.abort(twins for twins in self.twins if twins not in forwarded)
        self.twins = forwarded
        end = time.monotonic() + (DIAGNOSIS_S if self.is_timed else PATIENCE_S)

        def has_finished():
            row = next((row for row in a.rows("node", "list") if row["name"] == "a"), {"status": "draining", "kept_connections": None})
            is_done = row["status"] != "draining" and row["kept_connections"] == 0
            if not is_done and time.monotonic() > end:
                pytest.fail(f"a is {row['status']} and keeps {row['kept_connections']} connections, although only forwarded ones are open")
            return is_done

        wait_until(has_finished, "a keeps no connection", every=0.05)

    def run(self):
        """Returns how many connections of the stateless VIP had each fate after the move."""
        self.wait_until_site_works()
        self.open_connections()
        self.site.move_vips()
        self.site.forget_neighbours(self.site["a"])
        self.begin_round()
        self.open_new_connections()
        self.judge_round("after the move", RESET_BOUND_S if self.is_timed else 0)
        fates = collections.Counter(self.get_fate(twins.stateless) for twins in self.twins)
        print(f"After the move:{self.describe_twins(self.twins)}")

        self.begin_round(TRANSFER_BYTES)
        self.judge_round("after a large transfer")

        self.close_local_connections()
        self.begin_round()
        self.judge_round("when the former owner has finished")
        return fates
