"""The clients, servers and proxies of a twin site (twin_sites.py). One thread serves all their sockets.

A message has the number of its connection and of a round. Servers echo it, so a connection is known to live once its client has received
a message of the current round."""

import collections
import functools
import selectors
import socket
import struct
import threading
import time

import kernel
from drawn_networks import FAMILIES, address
from site_plans import FORWARDED_SERVICES, PROXIES, PUBLISHED_SERVICES
from twin_sites import FAR_HOST, LAN_HOST, LANES, VIP

MESSAGE = struct.Struct("=HH")
PROMPT = 0xFFFF  # A server sends this in place of a round, to make a listening client send.
BUSY_INTERVAL_S = 0.05
FIRST_CLIENT_PORT = 10000  # Each connection has its own source port, so that no NAT has to change one.
IPV6_TRANSPARENT = 75
ADDRESS_FAMILY = {4: socket.AF_INET, 6: socket.AF_INET6}
ANY_ADDRESS = {4: "0.0.0.0", 6: "::"}
RESET_AT_CLOSE = struct.pack("ii", 1, 0)

# A "busy" client sends all the time, and an "idle" one when a round begins. A "listening" one is silent until its server prompts it.
# A "new" one connects after the move.
Kind = collections.namedtuple("Kind", "service client family style")


class Connection:
    def __init__(self, number, lane, kind):
        self.number, self.lane, self.kind = number, lane, kind
        self.client = self.server = None  # These are the Ends. The server's is known once a message has reached it.
        self.hosts = set()  # These hosts have accepted it, as a server or as a proxy.
        self.ends = []
        self.answered_round = -1
        self.answered_at = self.failed_at = self.error = None

    def get_client_port(self):
        return FIRST_CLIENT_PORT + self.number


class End:
    """A socket that sends and receives whole messages."""

    def __init__(self, sock, on_messages, on_failure):
        self.sock, self.on_messages, self.on_failure = sock, on_messages, on_failure
        self.is_connecting = False
        self.received = self.unsent = b""


class Traffic:
    """Other threads must hold `lock` while they read a connection."""

    def __init__(self, site):
        self.site, self.connections, self.round = site, [], 0
        self.selector = selectors.DefaultSelector()
        self.lock = threading.RLock()
        self.is_closing = False
        self.thread = threading.Thread(target=self._serve)

    def __enter__(self):
        for lane in LANES:
            for service in self.site.plan.services:
                self._add_servers(lane, service)
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_closing = True
        self.thread.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()

    # -- for the test --

    def connect(self, lane, kind):
        with self.lock:
            connection = Connection(len(self.connections), lane, kind)
            self.connections.append(connection)
            sock = self._open_socket(kind.client, kind.family)
            connection.client = End(sock, functools.partial(self._record_answer, connection), functools.partial(self._fail, connection))
            connection.ends.append(connection.client)
            self._begin_connecting(connection.client, (ANY_ADDRESS[kind.family], connection.get_client_port()), _get_target(lane, kind))
            self._send(connection.client, MESSAGE.pack(connection.number, self.round))
            return connection

    def begin_round(self, n_bytes=0):
        """Sends a message on every open connection, after `n_bytes` of old messages."""
        with self.lock:
            self.round += 1
            for connection in self.connections:
                padding = MESSAGE.pack(connection.number, 0) * (n_bytes // MESSAGE.size)
                if connection.kind.style != "listening":
                    self._send(connection.client, padding + MESSAGE.pack(connection.number, self.round))
                elif connection.server is not None:
                    self._send(connection.server, padding + MESSAGE.pack(connection.number, PROMPT))

    def abort(self, connection):
        """Closes the connection's sockets on all hosts."""
        with self.lock:
            for end in connection.ends:
                self._close(end)

    # -- sockets --

    def _open_socket(self, host, family):
        sock = kernel.inside(self.site.hosts[host], lambda: socket.socket(ADDRESS_FAMILY[family], socket.SOCK_STREAM))
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_AT_CLOSE)  # Accepted sockets inherit both options.
        return sock

    def _begin_connecting(self, end, source, target):
        end.is_connecting = True
        self.selector.register(end.sock, selectors.EVENT_WRITE, functools.partial(self._finish_connecting, end))
        try:
            end.sock.bind(source)
            end.sock.connect(target)
        except BlockingIOError:
            pass
        except OSError as error:
            end.on_failure(error)

    def _finish_connecting(self, end):
        end.is_connecting = False
        self.selector.modify(end.sock, selectors.EVENT_READ, functools.partial(self._receive, end))
        self._send(end, b"")

    def _send(self, end, messages):
        end.unsent += messages
        if end.is_connecting or end.sock.fileno() < 0:
            return
        try:
            end.unsent = end.unsent[end.sock.send(end.unsent) :]
        except BlockingIOError:
            pass  # The loop tries again.
        except OSError as error:
            end.on_failure(error)

    def _receive(self, end):
        try:
            data = end.sock.recv(1 << 16)
        except BlockingIOError:
            return
        except OSError as error:
            end.on_failure(error)
            return
        if not data:
            end.on_failure(EOFError())
            return
        end.received += data
        n_whole = len(end.received) - len(end.received) % MESSAGE.size
        messages, end.received = end.received[:n_whole], end.received[n_whole:]
        if messages:
            end.on_messages(messages)

    def _close(self, end):
        if end.sock.fileno() >= 0:
            self.selector.unregister(end.sock)
            end.sock.close()

    def _serve(self):
        send_at = 0
        while not self.is_closing:
            events = self.selector.select(BUSY_INTERVAL_S)
            with self.lock:
                for key, _ in events:
                    if key.fileobj.fileno() >= 0:
                        key.data()
                if time.monotonic() >= send_at:
                    send_at = time.monotonic() + BUSY_INTERVAL_S
                    self._send_on_busy_connections()
                    self._send_leftovers()

    def _send_leftovers(self):
        for connection in self.connections:
            for end in connection.ends:
                if end.unsent:
                    self._send(end, b"")

    # -- clients --

    def _send_on_busy_connections(self):
        for connection in self.connections:
            if connection.kind.style == "busy" and connection.failed_at is None and connection.answered_round >= 0:
                self._send(connection.client, MESSAGE.pack(connection.number, self.round))

    def _record_answer(self, connection, messages):
        _, answered_round = MESSAGE.unpack(messages[-MESSAGE.size :])
        if answered_round == PROMPT:
            self._send(connection.client, MESSAGE.pack(connection.number, self.round))
        elif answered_round > connection.answered_round:
            connection.answered_round, connection.answered_at = answered_round, time.monotonic()

    def _fail(self, connection, error):
        connection.failed_at, connection.error = time.monotonic(), error
        self._close(connection.client)

    # -- servers and proxies --

    def _add_servers(self, lane, service):
        if service in PROXIES or service in FORWARDED_SERVICES:
            self._listen("far" if service in ("proxy-to-far", "outbound") else "lan", lane.get_remote_port(service), self._echo)
        if service in FORWARDED_SERVICES:
            return
        for node in self.site:
            host = f"{'container' if 'container' in service else 'node'}-{node.name}"
            port = lane.get_inner_port(service) if service in PUBLISHED_SERVICES else lane.get_port(service)
            self._listen(host, port, self._relay if service in PROXIES else self._echo)

    def _listen(self, host, port, serve):
        for family in FAMILIES:
            listener = self._open_socket(host, family)
            self.selector.register(listener, selectors.EVENT_READ, functools.partial(self._accept, listener, host, serve))
            if family == 6:
                listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            listener.bind((ANY_ADDRESS[family], port))
            listener.listen(socket.SOMAXCONN)

    def _accept(self, listener, host, serve):
        try:
            sock, peer = listener.accept()
        except (BlockingIOError, ConnectionAbortedError):
            return
        sock.setblocking(False)

        def serve_first_messages(messages):
            connection = self.connections[MESSAGE.unpack_from(messages)[0]]
            connection.hosts.add(host)
            connection.ends.append(end)
            serve(connection, end, host, peer[0])
            end.on_messages(messages)

        end = End(sock, serve_first_messages, lambda _: self._close(end))
        self.selector.register(sock, selectors.EVENT_READ, functools.partial(self._receive, end))

    def _echo(self, connection, end, _host, _peer):
        connection.server = end
        end.on_messages = functools.partial(self._send, end)

    def _relay(self, connection, front, host, peer):
        """Makes `front` the client's side of a proxy, which resets one side when the other fails."""
        back, n_unanswered = None, 0

        def close_both(_):
            self._close(front)
            self._close(back)

        def relay_request(messages):
            nonlocal back, n_unanswered
            n_unanswered += len(messages)
            if back is None or back.sock.fileno() < 0:
                back = End(self._open_socket(host, connection.kind.family), relay_reply, close_both)
                self._connect_to_server(connection, back, peer)
            self._send(back, messages)

        def relay_reply(messages):
            nonlocal n_unanswered
            n_unanswered -= len(messages)
            if self.site.plan.proxies_reconnect and connection.kind.style == "idle" and n_unanswered == 0:
                self._close(back)
            self._send(front, messages)

        front.on_messages, front.on_failure = relay_request, close_both

    def _connect_to_server(self, connection, back, peer):
        lane, (service, _, family, _) = connection.lane, connection.kind
        connection.ends.append(back)
        if service == "proxy-as-client":
            back.sock.setsockopt(*((socket.SOL_IP, socket.IP_TRANSPARENT) if family == 4 else (socket.IPPROTO_IPV6, IPV6_TRANSPARENT)), 1)
        sources = {
            "proxy-from-vip": address(family, lane.front, VIP),
            "proxy-from-gateway": address(family, lane.lan, VIP),
            "proxy-as-client": peer,
        }
        server = address(family, lane.far, FAR_HOST) if service == "proxy-to-far" else address(family, lane.lan, LAN_HOST)
        self._begin_connecting(back, (sources.get(service, ANY_ADDRESS[family]), 0), (server, lane.get_remote_port(service)))


def _get_target(lane, kind):
    if kind.service == "inbound":
        return address(kind.family, lane.lan, LAN_HOST), lane.get_remote_port(kind.service)
    if kind.service == "outbound":
        return address(kind.family, lane.far, FAR_HOST), lane.get_remote_port(kind.service)
    return address(kind.family, lane.front, VIP), lane.get_port(kind.service)


def list_kinds(plan):
    only_clients = {"inbound": ["far"], "outbound": ["lan"]}
    return [
        Kind(service, client, family, style)
        for service in plan.services
        for client in only_clients.get(service, plan.clients)
        for family in FAMILIES
        for style in plan.styles
    ]
