"""Reads and writes the form in which a VIP is on its interface."""

import json
import socket
import struct

import kernel

import eternal
from cluster import ip, wait_until

WAIT_S = 30
IFA_FLAGS, IFA_PROTO, VIPD_MARK = 8, 11, 0x76
IFA_F_NODAD, IFA_F_NOPREFIXROUTE = 0x02, 0x200
NLM_F_CREATE, RT_SCOPE_HOST = 0x400, 254


def list_addresses(node, dev, family="-4"):
    """Returns the interface's addresses of global scope in the kernel's order, each with its prefix length."""
    links = json.loads(ip("-j", family, "-n", node.netns, "addr", "show", "dev", dev).stdout)
    entries = [entry for link in links for entry in link["addr_info"]]
    return [f"{entry['local']}/{entry['prefixlen']}" for entry in entries if entry["scope"] == "global"]


def wait_addresses(node, dev, expected, family="-4"):
    wait_until(lambda: list_addresses(node, dev, family) == expected, f"{dev} has {expected}")


def add_address_as_vipd_0_5_did(node, dev, text):
    """Adds a VIP's address as vipd 0.5 did: as a deprecated /32 or /128 with a limited lifetime and
    vipd's IFA_PROTO mark. An IPv4 address has scope host."""
    family = socket.AF_INET6 if ":" in text else socket.AF_INET
    packed = socket.inet_pton(family, text)
    is_ipv4 = family == socket.AF_INET
    attributes = {
        eternal.IFA_LOCAL: packed,
        eternal.IFA_CACHEINFO: struct.pack("=IIII", 0, 60, 0, 0),
        IFA_FLAGS: struct.pack("=I", 0 if is_ipv4 else IFA_F_NODAD | IFA_F_NOPREFIXROUTE),
        IFA_PROTO: bytes([VIPD_MARK]),
    }
    body = struct.pack("=BBBBI", family, 8 * len(packed), 0, RT_SCOPE_HOST if is_ipv4 else 0, kernel.links(node.netns)[dev].index)
    for kind, value in attributes.items():
        body += struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)

    def send_new_address_request():
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as netlink:
            netlink.send(eternal.request(eternal.RTM_NEWADDR, NLM_F_CREATE | eternal.NLM_F_ACK, body))
            assert struct.unpack_from("=i", netlink.recv(4096), 16)[0] == 0

    kernel.inside(node.netns, send_new_address_request)
