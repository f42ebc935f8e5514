"""Lets addresses of this network namespace live for ever: sends the kernel its own description of them back, with the
lifetimes changed alone. iproute2 does not know every attribute and would drop those."""

import errno
import ipaddress
import os
import socket
import struct

RTM_NEWADDR, RTM_GETADDR, NLMSG_DONE, NLMSG_ERROR = 20, 22, 3, 2
NLM_F_REQUEST, NLM_F_ACK, NLM_F_REPLACE, NLM_F_DUMP = 1, 4, 0x100, 0x300
IFA_ADDRESS, IFA_LOCAL, IFA_CACHEINFO = 1, 2, 6
FOREVER = 0xFFFFFFFF


def messages(netlink):
    while True:
        data = netlink.recv(1 << 16)
        while data:
            length, kind = struct.unpack_from("=IH", data)
            if kind == NLMSG_DONE:
                return
            yield kind, data[16:length]
            data = data[(length + 3) & ~3 :]


def attributes(data):
    while len(data) >= 4:
        length, kind = struct.unpack_from("=HH", data)
        yield kind, data[4:length]
        data = data[(length + 3) & ~3 :]


def request(kind, flags, body):
    return struct.pack("=IHHII", 16 + len(body), kind, NLM_F_REQUEST | flags, 1, 0) + body


def make_eternal(*addresses):
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as netlink:
        netlink.bind((0, 0))
        _lengthen(netlink, {ipaddress.ip_address(text).packed: text for text in addresses})


def _lengthen(netlink, wanted):
    netlink.send(request(RTM_GETADDR, NLM_F_DUMP, bytes(8)))
    found = {}
    for kind, body in messages(netlink):
        if kind == RTM_NEWADDR:
            known = dict(attributes(body[8:]))
            address = known.get(IFA_LOCAL, known.get(IFA_ADDRESS))
            if address in wanted:
                found[address] = body[:8], known
    for address, text in wanted.items():
        if address not in found:
            raise OSError(errno.EADDRNOTAVAIL, f"{text} is not there")
        body, known = found[address]
        known[IFA_CACHEINFO] = struct.pack("=IIII", FOREVER, FOREVER, 0, 0)
        for kind, value in known.items():
            body += struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
        netlink.send(request(RTM_NEWADDR, NLM_F_REPLACE | NLM_F_ACK, body))
        answer = netlink.recv(1 << 16)
        error = struct.unpack_from("=i", answer, 16)[0]
        if error:
            raise OSError(-error, f"{text}: {os.strerror(-error)}")
