"""A stand-in for MetalLB's speaker, which announces an address that no interface has."""

import contextlib
import socket
import threading

import kernel

ETH_P_ARP = 0x0806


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
