"""Queries and configures the kernel in a network namespace without starting a process. Tests poll these functions, and a process would
cost 5 to 10 ms of processor time for each call."""

import collections
import ctypes
import pathlib
import socket
import struct
import threading

NAMESPACES = pathlib.Path("/run/netns")
CLONE_NEWNET = 0x40000000
RTM_NEWLINK, RTM_GETLINK, RTM_NEWADDR, RTM_GETADDR = 16, 18, 20, 22
NLM_F_REQUEST_DUMP, NLM_F_DUMP_INTR = 0x301, 0x10
NLMSG_ERROR, NLMSG_DONE = 2, 3
IFLA_ADDRESS, IFLA_IFNAME, IFLA_OPERSTATE = 1, 3, 16
IFA_ADDRESS, IFA_LOCAL = 1, 2
RTM_DELADDR, RTMGRP_IPV4_IFADDR = 21, 0x10
SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES = 33, 1 << 25  # The receive buffer holds thousands of unread notifications.
IFF_UP, IF_OPER_UP, IFA_F_NODAD, IFA_F_TENTATIVE = 0x1, 6, 0x02, 0x40
RTF_LOCAL = 0x80000000

LIBC = ctypes.CDLL(None, use_errno=True)
Link = collections.namedtuple("Link", "index up carrier mac")
Address = collections.namedtuple("Address", "text length link tentative")


def inside(netns, function):
    """Calls `function` in a thread that has entered the namespace, and returns its result. Processes that it starts are in the namespace
    too."""
    told = []

    def call_in_namespace():
        try:
            with open(NAMESPACES / netns, "rb") as place:
                if LIBC.setns(place.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), f"cannot enter {netns}")
            told.append((function(), None))
        except BaseException as error:  # pylint: disable=broad-except  # The calling thread raises it again.
            told.append((None, error))

    thread = threading.Thread(target=call_in_namespace)
    thread.start()
    thread.join()
    result, error = told[0]
    if error is not None:
        raise error
    return result


def sysctl(netns, **values):
    """Sets sysctls below `net`. A double underscore stands for a dot, as in ipv6__conf__eth0__accept_dad=0."""

    def write_sysctls():
        for name, value in values.items():
            pathlib.Path("/proc/sys/net", *name.split("__")).write_text(str(value))

    inside(netns, write_sysctls)


def _parse_attributes(data):
    found = {}
    while len(data) >= 4:
        length, kind = struct.unpack_from("=HH", data)
        if length < 4:
            break
        found[kind] = data[4:length]
        data = data[(length + 3) & ~3 :]
    return found


def _request_dump(asked, kind, size):
    """Sends one netlink dump request, and returns (type, flags, payload) of each message of the reply."""
    asked.send(struct.pack("=IHHII", 16 + size, kind, NLM_F_REQUEST_DUMP, 1, 0) + bytes(size))
    answers = []
    while not answers or answers[-1][0] not in (NLMSG_ERROR, NLMSG_DONE):
        data = asked.recv(1 << 16)
        while len(data) >= 16:
            length, told, flags = struct.unpack_from("=IHH", data)
            answers.append((told, flags, data[16:length]))
            data = data[(length + 3) & ~3 :]
    return answers


def _dump_until_uninterrupted(netns, kind, new, size):
    """Returns (header of `size` bytes, attributes) of every object in a netlink dump. A dump that a concurrent change has interrupted
    may be incomplete, so it is repeated."""
    with inside(netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)) as asked:
        while True:
            answers = _request_dump(asked, kind, size)
            told, _, data = answers[-1]
            if told == NLMSG_ERROR:
                raise OSError(-struct.unpack_from("=i", data)[0], f"netlink in {netns}")
            if not any(flags & NLM_F_DUMP_INTR for _, flags, _ in answers):
                return [(data[:size], _parse_attributes(data[size:])) for told, _, data in answers if told == new]


def links(netns):
    """Returns a dictionary that maps each interface's name to its Link."""
    found = {}
    for fixed, attributes in _dump_until_uninterrupted(netns, RTM_GETLINK, RTM_NEWLINK, 16):
        index, flags = struct.unpack_from("=4xiI", fixed)
        name = attributes[IFLA_IFNAME].rstrip(b"\0").decode()
        carrier = attributes[IFLA_OPERSTATE][0] == IF_OPER_UP
        found[name] = Link(index, bool(flags & IFF_UP), carrier, attributes.get(IFLA_ADDRESS, b"").hex(":"))
    return found


def addresses(netns):
    """Returns the addresses of all interfaces in the namespace."""
    found = []
    for fixed, attributes in _dump_until_uninterrupted(netns, RTM_GETADDR, RTM_NEWADDR, 8):
        family, length, flags, _, index = struct.unpack("=BBBBI", fixed)
        packed = attributes.get(IFA_LOCAL) or attributes[IFA_ADDRESS]
        found.append(Address(socket.inet_ntop(family, packed), length, index, bool(flags & IFA_F_TENTATIVE)))
    return found


def list_pending_ipv6_addresses(netns):
    """Returns (address, interface) for each IPv6 address without duplicate address detection that is listed but does not work yet. A
    kernel work queue, which all namespaces share, joins its solicited-node multicast group, sends its notification and then adds its
    local route."""

    def read_tables():
        return [pathlib.Path("/proc/thread-self/net", name).read_text().splitlines() for name in ("if_inet6", "ipv6_route")]

    address_lines, route_lines = inside(netns, read_tables)
    listed = {(address, dev) for address, *_, flags, dev in map(str.split, address_lines) if int(flags, 16) & IFA_F_NODAD}
    routed = {(fields[0], fields[-1]) for fields in map(str.split, route_lines) if int(fields[8], 16) & RTF_LOCAL}
    return listed - routed


class AddressEvents:
    """Records the IPv4 addresses that are added to and removed from a namespace's interfaces, from the
    moment this object is created."""

    def __init__(self, netns):
        self.told = inside(netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE))
        self.told.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES)
        self.told.bind((0, RTMGRP_IPV4_IFADDR))
        self.came, self.left = set(), set()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.told.close()

    def read(self):
        """Returns the sets of added and of removed addresses so far. It raises an error if the kernel dropped a notification."""
        while True:
            try:
                data = self.told.recv(1 << 16, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return self.came, self.left
            length, kind = struct.unpack_from("=IH", data)
            address = socket.inet_ntop(socket.AF_INET, _parse_attributes(data[24:length])[IFA_LOCAL])
            (self.left if kind == RTM_DELADDR else self.came).add(address)
