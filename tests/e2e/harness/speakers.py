"""Stand-ins for MetalLB's speaker and for kube-vip."""

import contextlib
import errno
import socket
import threading

import kernel

ETH_P_ARP = 0x0806
ARP_REPLY_HEADER = bytes([0, 1, 8, 0, 6, 4, 0, 2])
UNSOLICITED_ADVERTISEMENT_HEADER = bytes([136, 0, 0, 0, 0x20, 0, 0, 0])
BROADCAST = b"\xff" * 6


def send_unless_fenced(link, packet, destination):
    try:
        link.sendto(packet, destination)
    except OSError as error:
        if error.errno != errno.ENOBUFS:
            raise


def announce(netns, address, mark=0):
    """Sends one gratuitous ARP packet or neighbour advertisement, as both programs do when they take an address."""
    def send_arp():
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, mark)
            link.bind(("eth0", ETH_P_ARP))
            packed = socket.inet_aton(address)
            packet = ARP_REPLY_HEADER + link.getsockname()[4] + packed + BROADCAST + packed
            send_unless_fenced(link, packet, ("eth0", ETH_P_ARP, 0, 0, BROADCAST))

    def send_advertisement():
        with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as link:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, mark)
            link.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
            packet = UNSOLICITED_ADVERTISEMENT_HEADER + socket.inet_pton(socket.AF_INET6, address)
            send_unless_fenced(link, packet, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))

    kernel.inside(netns, send_advertisement if ":" in address else send_arp)


@contextlib.contextmanager
def answer_arp(netns, address):
    """Answers ARP requests for an address from a packet socket."""
    packed, stop = socket.inet_aton(address), threading.Event()

    def open_socket():
        opened = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
        opened.bind(("eth0", ETH_P_ARP))
        opened.settimeout(0.1)
        return opened

    def answer_requests():
        while not stop.is_set():
            with contextlib.suppress(OSError):  # A packet fence makes sendto() fail.
                request = link.recv(64)
                if request[6:8] == b"\0\1" and request[24:28] == packed:
                    reply = request[:6] + b"\0\2" + link.getsockname()[4] + packed + request[8:18]
                    link.sendto(reply, ("eth0", ETH_P_ARP, 0, 0, request[8:14]))

    with kernel.inside(netns, open_socket) as link:
        thread = threading.Thread(target=answer_requests)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
