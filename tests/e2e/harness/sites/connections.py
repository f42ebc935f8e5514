"""Keeps a connection open to each stateless VIP, and judges what becomes of these connections.

All times are those of sites.client.Clock."""

import collections
import contextlib
import http.client
import select
import threading

import kernel
from sites.client import REQUEST_TIMEOUT_S
from sites.story import Mend

REQUEST_EVERY_S = 0.5
HANG_MAX_S = 8


class OpenConnection:
    """Sends requests over one connection, and opens another when that one breaks. It waits for a reply as long as TCP does."""

    def __init__(self, netns, vip, clock):
        self.vip, self.clock = vip, clock
        self.server = None  # This node has accepted the connection.
        self.waiting_since = None  # The request that has no reply yet was sent at this time.
        self.breaks = collections.Counter()  # It counts the broken connections of each server.
        self.must_reconnect = False
        self.ended = threading.Event()
        self.thread = threading.Thread(target=kernel.inside, args=(netns, self._run), daemon=True)
        self.thread.start()

    def _await_reply(self, connection):
        """Returns False if the caller is to give the connection up."""
        while not select.select([connection.sock], [], [], REQUEST_EVERY_S)[0]:
            if self.ended.is_set() or self.must_reconnect:
                return False
        return True

    def _use(self, connection):
        while not self.ended.wait(REQUEST_EVERY_S):
            connection.request("GET", "/")
            self.waiting_since = self.clock.now
            if not self._await_reply(connection):
                return
            reply = connection.getresponse()
            self.server, self.waiting_since = reply.read().decode(), None
            if reply.will_close:
                return

    def _run(self):
        while not self.ended.is_set():
            connection = http.client.HTTPConnection(self.vip.address, self.vip.client_ports[0], REQUEST_TIMEOUT_S)
            try:
                with contextlib.closing(connection):
                    self._use(connection)
            except (OSError, http.client.HTTPException):
                self.breaks[self.server] += 1
            self.server, self.waiting_since, self.must_reconnect = None, None, False

    def close(self):
        self.ended.set()
        self.thread.join()


def measure_hang_s(waiting_since, outages, now):
    """Returns for how long a request has waited beyond what the VIP's outages explain.

    TCP doubles its timeout, so its next attempt may come as long after the last outage as the request had waited until then."""
    if waiting_since is None:
        return 0
    served_since = max(waiting_since, outages[-1][1])
    return now - served_since - (served_since - waiting_since)


class ConnectionRules:
    """A connection lives on or is reset, but does not hang. A fault of another node does not break a connection of the holder."""

    def __init__(self, site):
        self.site, self.connections = site, site.open_connections
        self.protected = {}  # It has the holder, its boot and its count of breaks, for each VIP whose connection must outlive the step.

    def begin_step(self, step):
        self.protected = {}
        if step.strikes_all_nodes or step.is_fault_of_room or step.is_fault_of_vip or step.is_planned or step.kind == Mend.kind:
            return
        for vip, holders in self.site.list_stateless_holders().items():
            connection = self.connections[vip]
            name = connection.server
            if holders == [name] and name != getattr(step, "node", name) and connection.waiting_since is None:
                self.protected[vip] = name, self.site.hosts[name].process, connection.breaks[name]

    def _list_broken(self):
        holders = self.site.list_stateless_holders()

        def is_broken(vip, name, boot, breaks_n):
            has_stayed = holders[vip] == [name] and self.site.hosts[name].process is boot
            return has_stayed and self.connections[vip].breaks[name] > breaks_n

        return [vip for vip, before in self.protected.items() if is_broken(vip, *before)]

    def _list_hanging(self):
        def hangs(vip):
            client = self.site.clients[vip]
            hang_s = measure_hang_s(self.connections[vip].waiting_since, client.outages, self.site.clock.now)
            return client.is_served and hang_s > HANG_MAX_S

        return [vip for vip in self.connections if hangs(vip)]

    def judge_step(self):
        """Returns the texts of the violations."""
        violations = []
        if broken := self._list_broken():
            violations.append(f"a fault of another node has broken the connections to {', '.join(map(str, broken))}")
        if hanging := self._list_hanging():
            violations.append(f"the connections to {', '.join(map(str, hanging))} hang, although new ones are served")
        for vip in hanging:
            self.connections[vip].must_reconnect = True
        return violations
