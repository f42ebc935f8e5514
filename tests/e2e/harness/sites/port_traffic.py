"""The servers and the clients of the sites in port_sites.py."""

import collections
import contextlib
import itertools
import selectors
import socket
import threading

import kernel
from plain_site import IP_FREEBIND, TCP, open_socket

IP_PKTINFO = 8
TIMEOUT_S = 0.5
DNS_QUERY = bytes.fromhex("1234 0100 0001 0000 0000 0000 00 0002 0001")
DNS_REPLY_FLAG = 0x80


class Port(collections.namedtuple("Port", "number protocol")):
    def __str__(self):
        return f"{self.number}/{self.protocol}"

    @property
    def kind(self):
        return TCP if self.protocol == "tcp" else socket.SOCK_DGRAM


class EchoServer:
    """Returns each request as a name server's reply, from the address that was asked. Connections stay open."""

    def __init__(self, netns, addresses, port):
        self.selector = selectors.DefaultSelector()
        for address in addresses:
            self._listen(netns, address, port)
        self.is_stopped = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _listen(self, netns, address, port):
        listener = open_socket(netns, address, port.kind)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.setsockopt(socket.SOL_IP, IP_FREEBIND, 1)
        listener.setblocking(False)
        listener.bind((address, port.number))
        if port.kind == TCP:
            listener.listen(1024)
        elif ":" in address:
            listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
        else:
            listener.setsockopt(socket.SOL_IP, IP_PKTINFO, 1)
        self.selector.register(listener, selectors.EVENT_READ, self._accept if port.kind == TCP else self._answer_datagram)

    def _accept(self, listener):
        self.selector.register(listener.accept()[0], selectors.EVENT_READ, self._answer_stream)

    def _answer_stream(self, connection):
        with contextlib.suppress(OSError):
            if connection.send(connection.recv(512)) > 0:
                return
        self.selector.unregister(connection)
        connection.close()

    @staticmethod
    def _answer_datagram(listener):
        request, destination, _, client = listener.recvmsg(512, 128)
        reply = bytearray(request.ljust(len(DNS_QUERY)))
        reply[2] |= DNS_REPLY_FLAG
        listener.sendmsg([reply], destination, 0, client)

    def _run(self):
        while not self.is_stopped.is_set():
            for key, _ in self.selector.select(0.1):
                with contextlib.suppress(OSError):  # The client or the VIP may have gone.
                    key.data(key.fileobj)

    def close(self):
        self.is_stopped.set()
        self.thread.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()


class PortClient:
    """Asks one port of one VIP again and again. A pool keeps its socket for as long as that gets answers."""

    def __init__(self, netns, target, clock, *, every_s, sources, is_pool):
        self.vip, self.port = target
        self.clock, self.every_s, self.is_pool = clock, every_s, is_pool
        self.sources = itertools.cycle(sources)
        self.is_idle = False
        self.answered_at = -1.0  # The last request that was answered began at this time of the clock.
        self.failing_since = None  # Since this time, it has tried and got nothing.
        self.n_sockets_answered = 0
        self.socket = None
        self.ended = threading.Event()
        self.thread = threading.Thread(target=kernel.inside, args=(netns, self._run), daemon=True)
        self.thread.start()

    def _disconnect(self):
        if self.socket is not None:
            self.socket.close()
        self.socket = None

    def _ask(self):
        is_new = self.socket is None
        if is_new:
            self.socket = socket.socket(socket.AF_INET6 if ":" in self.vip else socket.AF_INET, self.port.kind)
            self.socket.settimeout(TIMEOUT_S)
            self.socket.bind((next(self.sources), 0))
            self.socket.connect((self.vip, self.port.number))
        self.socket.send(DNS_QUERY)
        if not self.socket.recv(512):
            raise ConnectionResetError
        self.n_sockets_answered += is_new

    def _run(self):
        while not self.ended.wait(self.every_s):
            start = self.clock.now
            if self.is_idle:
                self.failing_since = None
                continue
            try:
                self._ask()
                self.answered_at, self.failing_since = start, None
            except OSError:
                if self.failing_since is None:
                    self.failing_since = start
            is_pool_open = self.is_pool and self.n_sockets_answered >= 4  # A pool opens several connections when it starts.
            if self.failing_since is not None or not is_pool_open:
                self._disconnect()
        self._disconnect()

    def close(self):
        self.ended.set()
        self.thread.join()
