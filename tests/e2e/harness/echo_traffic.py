"""Sends TCP and UDP traffic from every client of a drawn network to its VIP, and finds out which of it is delivered.

One loop serves all sockets, and only while a test waits. It has no threads and no tasks, so nothing can outlast a deadline."""

import collections
import contextlib
import functools
import random
import selectors
import socket
import time

import kernel
from drawn_networks import FAMILIES, PORT, PORT_WITHOUT_DF, PORTS, VIP

IP_MTU_DISCOVER, IP_PMTUDISC_OMIT = 10, 5  # The socket never sets the DF bit, and ignores "fragmentation needed".
DATA = random.Random(0).randbytes(100_000)
FLOWS_PER_PROBE = 4  # Each has its own source port, so that they reach different backends.
RESEND_S = 0.25
# Large datagrams come first, because a sender that has learned the path's MTU from other packets hides faults.
ROUNDS = [("udp", 3000), ("udp", 1450), ("udp", 100), ("tcp", len(DATA))]

Probe = collections.namedtuple("Probe", "client family protocol size has_df")


def list_probes(network, protocol, size):
    return [
        Probe(client, family, protocol, size, has_df)
        for client in network.clients
        for family in FAMILIES
        for has_df in (True, False)
        if has_df or (family, protocol) == (4, "udp")
    ]


def open_socket(family, protocol, has_df):
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    opened = socket.socket(socket.AF_INET if family == 4 else socket.AF_INET6, kind)
    opened.setblocking(False)
    if family == 4 and not has_df:
        opened.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_OMIT)
    return opened


class End:
    """One end of a flow. A client sends first. A server's end sends once it has received everything."""

    def __init__(self, sock, probe=None):
        self.sock, self.probe = sock, probe
        self.unsent = memoryview(DATA if probe and probe.protocol == "tcp" else b"")
        self.received = b""

    def get_awaited_event(self):
        return selectors.EVENT_WRITE if self.unsent else selectors.EVENT_READ

    def is_delivered(self):
        return self.received == DATA[: self.probe.size]


class Traffic:
    """The echo servers of a network, and the flows of one round."""

    def __init__(self, network):
        self.network, self.flows = network, []
        self.selector = selectors.DefaultSelector()
        for netns, addresses in network.servers:
            kernel.inside(netns, functools.partial(self._open_servers, addresses))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()

    def begin_round(self, probes, target=None):
        """`target` has an address of each family. The default is the VIP."""
        for flow in self.flows:
            self._close(flow)
        self.flows = []
        for client, netns in self.network.clients.items():
            own = [probe for probe in probes if probe.client == client]
            kernel.inside(netns, functools.partial(self._open_flows, own, target or VIP))

    def wait_for(self, probes, patience_s):
        """Returns those of the round's `probes` of which a flow has not been echoed correctly within `patience_s`."""
        flows = [flow for flow in self.flows if flow.probe in probes]
        deadline = time.monotonic() + patience_s
        while self._list_open(flows) and time.monotonic() < deadline:
            # A sender may need a lost datagram to learn the path's MTU, also behind the kernel's NAT.
            for flow in self._list_open(flows):
                if flow.probe.protocol == "udp":
                    with contextlib.suppress(OSError):
                        flow.sock.send(DATA[: flow.probe.size])
                    self._handle_events(0)  # A burst of all datagrams could overflow a server's buffer.
            resend_at = time.monotonic() + RESEND_S
            while self._list_open(flows) and time.monotonic() < resend_at:
                self._handle_events(resend_at - time.monotonic())
        return {flow.probe for flow in flows if not flow.is_delivered()}

    @staticmethod
    def _list_open(flows):
        return [flow for flow in flows if flow.sock.fileno() >= 0]

    def _handle_events(self, timeout_s):
        for key, _ in self.selector.select(timeout_s):
            key.data()

    def _open_servers(self, addresses):
        for family, port in ((family, port) for family in FAMILIES for port in PORTS):
            stream, datagrams = (open_socket(family, protocol, port == PORT) for protocol in ("tcp", "udp"))
            self.selector.register(stream, selectors.EVENT_READ, functools.partial(self._accept, stream))
            self.selector.register(datagrams, selectors.EVENT_READ, functools.partial(self._echo_datagram, datagrams))
            stream.bind((addresses[family], port))
            datagrams.bind((addresses[family], port))
            stream.listen(socket.SOMAXCONN)  # The health checks' connections wait here.

    def _open_flows(self, probes, target):
        for probe in probes * FLOWS_PER_PROBE:
            flow = End(open_socket(probe.family, probe.protocol, probe.has_df), probe)
            self.flows.append(flow)
            flow.sock.connect_ex((target[probe.family], PORT if probe.has_df else PORT_WITHOUT_DF))  # An error shows at the next call.
            self._watch(flow, self._continue_stream if probe.protocol == "tcp" else self._receive_datagram)

    def _watch(self, end, handle):
        self.selector.register(end.sock, end.get_awaited_event(), functools.partial(handle, end))

    def _close(self, end):
        if end.sock.fileno() >= 0:
            self.selector.unregister(end.sock)
            end.sock.close()

    def _accept(self, server):
        with contextlib.suppress(OSError):
            accepted = server.accept()[0]
            accepted.setblocking(False)
            self._watch(End(accepted), self._continue_stream)

    @staticmethod
    def _echo_datagram(server):
        with contextlib.suppress(OSError):
            server.sendto(*server.recvfrom(len(DATA)))

    def _receive_datagram(self, flow):
        with contextlib.suppress(OSError):
            flow.received = flow.sock.recv(len(DATA))
            self._close(flow)

    def _continue_stream(self, end):
        try:
            is_open = self._transfer(end)
        except BlockingIOError:
            return
        except OSError:
            is_open = False
        if is_open:
            self.selector.modify(end.sock, end.get_awaited_event(), self.selector.get_key(end.sock).data)
        else:
            self._close(end)

    @staticmethod
    def _transfer(end):
        """Sends or receives once. Returns whether the end has more to do."""
        if end.unsent:
            end.unsent = end.unsent[end.sock.send(end.unsent) :]
            return True
        more = end.sock.recv(len(DATA))
        end.received += more
        if not more or len(end.received) < len(DATA):
            return bool(more)
        if end.probe is None:
            end.unsent = memoryview(end.received)
        return end.probe is None
