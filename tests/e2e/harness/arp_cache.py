"""A switch that answers ARP requests and neighbour solicitations from what it has seen, also for a host that is off.

Virtual switches and EVPN fabrics do that. This one learns from broadcasts and multicasts, answers only those, and still floods them."""

import contextlib
import select
import socket
import struct
import threading

import kernel
from rogue import ETH_P_ARP, ETH_P_IPV6, OVERRIDE, icmp

ARP_REQUEST, ARP_REPLY = 1, 2
ARP_FRAME = struct.Struct("!14x6sH6s4s6s4s")
SOLICITATION, ADVERTISEMENT = 135, 136
SOLICITED = 0x40000000
ND_FRAME = struct.Struct("!6x6s8xBx16s16xB7x16s")
TARGET_MAC_OPTION = b"\x02\x01"
ALL_NODES, ALL_NODES_MAC = socket.inet_pton(socket.AF_INET6, "ff02::1"), b"\x33\x33\x00\x00\x00\x01"
FRAME_BYTES_MAX = 128
POLL_S = 0.1


def answer_arp(frame, macs):
    """Updates the cache `macs`, and returns the reply or None."""
    header, operation, mac, sender, _, target = ARP_FRAME.unpack_from(frame)
    if any(sender):
        macs[sender] = mac
    known = macs.get(target)
    if operation != ARP_REQUEST or known in (None, mac):
        return None
    return mac + known + struct.pack("!H6sH6s4s6s4s", ETH_P_ARP, header, ARP_REPLY, known, target, mac, sender)


def answer_nd(frame, macs):
    """Updates the cache `macs`, and returns the advertisement or None."""
    if len(frame) < ND_FRAME.size:
        return None
    mac, protocol, sender, kind, target = ND_FRAME.unpack_from(frame)
    if protocol != socket.IPPROTO_ICMPV6:
        return None
    if kind == ADVERTISEMENT:
        option = frame[ND_FRAME.size :]
        macs[target] = option[2:8] if option.startswith(TARGET_MAC_OPTION) else mac
    if kind != SOLICITATION:
        return None
    if any(sender):
        macs[sender] = mac
    known = macs.get(target)
    if known in (None, mac):
        return None
    flags, receiver, receiver_mac = (SOLICITED | OVERRIDE, sender, mac) if any(sender) else (OVERRIDE, ALL_NODES, ALL_NODES_MAC)
    body = struct.pack("!BBHI", ADVERTISEMENT, 0, 0, flags) + target + TARGET_MAC_OPTION + known
    return icmp(known, target, receiver, receiver_mac, body)


def open_bridge_socket(protocol):
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    link.bind(("br0", protocol))
    return link


def answer_requests(responders, is_over):
    """`responders` has the function that answers the frames of each socket."""
    macs = {}
    while not is_over.is_set():
        for link in select.select(list(responders), [], [], POLL_S)[0]:
            reply = responders[link](link.recv(FRAME_BYTES_MAX), macs)
            if reply:
                link.send(reply)


@contextlib.contextmanager
def arp_cache(cluster):
    is_over = threading.Event()
    with (
        kernel.inside(cluster.bridge, lambda: open_bridge_socket(ETH_P_ARP)) as arp_link,
        kernel.inside(cluster.bridge, lambda: open_bridge_socket(ETH_P_IPV6)) as nd_link,
    ):
        thread = threading.Thread(target=answer_requests, args=({arp_link: answer_arp, nd_link: answer_nd}, is_over))
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
