"""Sends TCP and UDP traffic from every client of a drawn network to its VIP, and finds out which of it is delivered."""

import asyncio
import collections
import contextlib
import random
import socket
import threading

import kernel
from drawn_networks import FAMILIES, PORT, PORT_WITHOUT_DF, PORTS, VIP

IP_MTU_DISCOVER, IP_PMTUDISC_OMIT = 10, 5  # The socket never sets the DF bit, and ignores "fragmentation needed".
DATA = random.Random(0).randbytes(100_000)
FLOWS_PER_PROBE = 4  # Each has its own source port, so that they reach different backends.
RESEND_S = 0.25
# Large datagrams come first, because a sender that has learned the path's MTU from other packets hides faults.
ROUNDS = [("udp", 3000), ("udp", 1450), ("udp", 100), ("tcp", len(DATA))]

Probe = collections.namedtuple("Probe", "client family protocol size has_df")


def list_probes(network):
    return [
        Probe(client, family, protocol, size, has_df)
        for protocol, size in ROUNDS
        for client in network.clients
        for family in FAMILIES
        for has_df in (True, False)
        if has_df or (family, protocol) == (4, "udp")
    ]


def open_socket(netns, family, protocol, has_df=True):
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    opened = kernel.inside(netns, lambda: socket.socket(socket.AF_INET if family == 4 else socket.AF_INET6, kind))
    opened.setblocking(False)
    if family == 4 and not has_df:
        opened.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_OMIT)
    return opened


class DatagramEcho(asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, addr):
        self.transport.sendto(data, addr)


async def echo_stream(reader, writer):
    with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
        writer.write(await reader.readexactly(len(DATA)))
        await reader.read()


async def serve(network, has_started, must_stop):
    with contextlib.ExitStack() as stack:
        for netns, addresses in network.servers:
            for family, port in ((family, port) for family in FAMILIES for port in PORTS):
                stream, datagrams = (open_socket(netns, family, protocol, port == PORT) for protocol in ("tcp", "udp"))
                stream.bind((addresses[family], port))
                datagrams.bind((addresses[family], port))
                stack.callback((await asyncio.start_server(echo_stream, sock=stream)).close)
                stack.callback((await asyncio.get_running_loop().create_datagram_endpoint(DatagramEcho, sock=datagrams))[0].close)
        has_started.set()
        await asyncio.to_thread(must_stop.wait)


@contextlib.contextmanager
def run_servers(network):
    has_started, must_stop = threading.Event(), threading.Event()
    thread = threading.Thread(target=lambda: asyncio.run(serve(network, has_started, must_stop)))
    thread.start()
    try:
        while not has_started.wait(RESEND_S):
            assert thread.is_alive(), "the servers have not started"
        yield
    finally:
        must_stop.set()
        thread.join()


async def exchange_datagrams(client, probe):
    """Repeats the datagram until it returns. A sender may need a lost one to learn the path's MTU, also behind the kernel's NAT."""
    client.connect((VIP[probe.family], PORT if probe.has_df else PORT_WITHOUT_DF))
    while True:
        try:
            client.send(DATA[: probe.size])
            async with asyncio.timeout(RESEND_S):  # wait_for() may swallow the task's cancellation.
                return await asyncio.get_running_loop().sock_recv(client, len(DATA))
        except TimeoutError:
            continue
        except OSError:
            await asyncio.sleep(RESEND_S)


async def exchange_stream(client, probe):
    loop, received = asyncio.get_running_loop(), b""
    with contextlib.suppress(OSError):
        await loop.sock_connect(client, (VIP[probe.family], PORT))
        await loop.sock_sendall(client, DATA)
        while len(received) < len(DATA) and (more := await loop.sock_recv(client, len(DATA))):
            received += more
    return received


async def is_delivered(network, probe):
    exchange = exchange_stream if probe.protocol == "tcp" else exchange_datagrams
    with open_socket(network.clients[probe.client], probe.family, probe.protocol, probe.has_df) as client:
        return await exchange(client, probe) == DATA[: probe.size]


async def run_round(network, probes, patience_s):
    tasks = {asyncio.create_task(is_delivered(network, probe)): probe for probe in probes * FLOWS_PER_PROBE}
    done, _ = await asyncio.wait(tasks, timeout=patience_s)
    return {probe for task, probe in tasks.items() if task not in done or not task.result()}


def find_lost_probes(network, probes, patience_s):
    """Returns the probes of which a flow has not been echoed correctly within `patience_s`."""
    rounds = ([probe for probe in probes if (probe.protocol, probe.size) == kind] for kind in ROUNDS)
    return {probe for one in rounds if one for probe in asyncio.run(run_round(network, one, patience_s))}
