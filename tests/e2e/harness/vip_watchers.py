"""Two views of a VIP that do not ask vipd: which kernels have its address, and which node's server a client reaches."""

import collections
import contextlib
import ipaddress
import select
import socket
import struct
import threading
import time

import kernel

RTMGRP_IPV6_IFADDR = 0x100
ADDRESS_MESSAGE = struct.Struct("=4xH10x4xIH2x")  # It ends with the header of the first attribute, which is always IFA_ADDRESS.
SERVER_PORT = 8080
REQUEST_EVERY_S, REQUEST_TIMEOUT_S = 0.02, 0.1
POLL_S = 0.1

Answer = collections.namedtuple("Answer", "time node")


class AddressHistory(contextlib.ExitStack):
    """Counts how often each node's kernel gains and loses an address that none of them has yet. It misses no change, however brief."""

    def __init__(self, cluster, address):
        super().__init__()
        self._address = ipaddress.ip_address(address).packed
        self._sockets = {node.name: self.enter_context(kernel.inside(node.netns, self._subscribe)) for node in cluster}
        self._links = {node.name: set() for node in cluster}  # These interfaces have the address.
        self._gains, self._losses = collections.Counter(), collections.Counter()

    @staticmethod
    def _subscribe():
        netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.NETLINK_ROUTE)
        netlink.setsockopt(socket.SOL_SOCKET, kernel.SO_RCVBUFFORCE, kernel.RECEIVE_BUFFER_BYTES)
        netlink.bind((0, kernel.RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))
        return netlink

    def _apply(self, name, message):
        kind, link, attribute_bytes = ADDRESS_MESSAGE.unpack_from(message)
        if message[ADDRESS_MESSAGE.size :][: attribute_bytes - 4] != self._address:
            return
        links = self._links[name]
        if kind == kernel.RTM_NEWADDR:
            self._gains[name] += not links
            links.add(link)
        elif link in links:
            links.remove(link)
            self._losses[name] += not links

    def _read_notifications(self):
        for name, netlink in self._sockets.items():
            with contextlib.suppress(BlockingIOError):
                while True:
                    self._apply(name, netlink.recv(1 << 16))

    def list_holders(self):
        self._read_notifications()
        return [name for name, links in self._links.items() if links]

    def count_changes(self):
        """Returns the gains and the losses of each node that has had any."""
        self._read_notifications()
        return dict(+self._gains), dict(+self._losses)

    def forget_changes(self):
        self._read_notifications()
        self._gains.clear()
        self._losses.clear()


class NamingClient(contextlib.ExitStack):
    """Runs a server on each node that replies with the node's name, and a client in `netns` that connects to the address all the time.

    All times are those of the clock `now`. It counts no attempt as longer than its timeout, so a starved test sees no outage."""

    def __init__(self, cluster, netns, address):
        super().__init__()
        self.now = 0.0
        self.answers = []
        self._address = address
        self._ended = threading.Event()
        self._servers = {self.enter_context(kernel.inside(node.netns, self._listen)): node.name for node in cluster}
        for thread in (threading.Thread(target=self._serve), threading.Thread(target=kernel.inside, args=(netns, self._request))):
            thread.start()
            self.callback(thread.join)
        self.callback(self._ended.set)

    @staticmethod
    def _listen():
        server = socket.create_server(("", SERVER_PORT), family=socket.AF_INET6, dualstack_ipv6=True)
        server.setblocking(False)
        return server

    def _serve(self):
        while not self._ended.is_set():
            for server in select.select(list(self._servers), [], [], POLL_S)[0]:
                with contextlib.suppress(OSError), server.accept()[0] as connection:  # The client may have given up.
                    connection.sendall(self._servers[server].encode())

    def _fetch_name(self):
        try:
            with socket.create_connection((self._address, SERVER_PORT), REQUEST_TIMEOUT_S) as connection:
                return connection.recv(16).decode()
        except OSError:
            return None

    def _request(self):
        while not self._ended.wait(REQUEST_EVERY_S):
            start = time.monotonic()
            name = self._fetch_name()
            self.now += REQUEST_EVERY_S + min(time.monotonic() - start, REQUEST_TIMEOUT_S)
            if name:
                self.answers.append(Answer(self.now, name))

    def list_servers(self, since):
        """Returns the nodes that have answered since that time."""
        return sorted({answer.node for answer in self.answers if answer.time > since})

    def measure_outage_s(self, since):
        """Returns the longest time without an answer between that time and now."""
        times = [since, *(answer.time for answer in self.answers if answer.time > since), self.now]
        return max(later - earlier for earlier, later in zip(times, times[1:]))
