"""A storm of ARP requests or neighbour solicitations from a test's client."""

import ipaddress
import socket
import struct
import time

import kernel

REQUESTS_PER_S = 10000
BATCH = 10


def build_solicitation(mac, source, target):
    destination = ipaddress.ip_address("ff02::1:ff00:0").packed[:13] + target[13:]
    body = bytes(4) + target + b"\1\1" + mac
    summed = source + destination + struct.pack("!II2B", 4 + len(body), socket.IPPROTO_ICMPV6, 135, 0) + body
    checksum = -int.from_bytes(summed) % 0xFFFF
    header = struct.pack("!IHBB", 6 << 28, 4 + len(body), socket.IPPROTO_ICMPV6, 255) + source + destination
    return b"\x33\x33" + destination[12:] + mac + b"\x86\xdd" + header + struct.pack("!BBH", 135, 0, checksum) + body


def build_request(mac, source, target):
    if target.version == 6:
        return build_solicitation(mac, source.packed, target.packed)
    return b"\xff" * 6 + mac + bytes.fromhex("0806 0001 0800 06 04 0001") + mac + source.packed + bytes(6) + target.packed


def send_storm(netns, address, seconds, n_senders=1):
    """Asks for the address 10,000 times a second, or as often as the machine allows."""
    target = ipaddress.ip_address(address)
    first_sender = ipaddress.ip_address("10.77.128.1" if target.version == 4 else "fd77::80:1")
    with kernel.inside(netns, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW)) as raw:
        raw.bind(("eth0", 0))
        frames = [build_request(raw.getsockname()[4], first_sender + number, target) for number in range(n_senders)]
        start, n_sent = time.monotonic(), 0
        while time.monotonic() < start + seconds:
            for number in range(n_sent, n_sent + BATCH):
                raw.send(frames[number % n_senders])
            n_sent += BATCH
            time.sleep(max(0, start + n_sent / REQUESTS_PER_S - time.monotonic()))  # This paces the storm.
