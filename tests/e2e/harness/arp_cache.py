"""A switch that answers ARP requests from what it has seen, as virtual switches and EVPN fabrics do, also for a host that is off."""

import contextlib
import select
import socket
import struct
import threading

import kernel

ETH_P_ARP = 0x0806
ARP_REQUEST, ARP_REPLY = 1, 2
NOBODY = bytes(4)


def open_bridge_socket():
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))
    link.bind(("br0", 0))
    return link


def answer_requests(link, is_over):
    macs = {}
    while not is_over.is_set():
        if not select.select([link], [], [], 0.1)[0]:
            continue
        header, operation, mac, sender, _, target = struct.unpack_from("!14x6sH6s4s6s4s", link.recv(128))
        if sender != NOBODY:
            macs[sender] = mac
        known = macs.get(target)
        if operation == ARP_REQUEST and sender != target and known not in (None, mac):
            reply = struct.pack("!H6sH6s4s6s4s", ETH_P_ARP, header, ARP_REPLY, known, target, mac, sender)
            link.send(mac + known + reply)


@contextlib.contextmanager
def arp_cache(cluster):
    is_over = threading.Event()
    with kernel.inside(cluster.bridge, open_bridge_socket) as link:
        thread = threading.Thread(target=answer_requests, args=(link, is_over))
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
