"""The site's client, and the clock by which its outages are measured."""

import random
import socket
import subprocess
import threading
import time

import kernel
from sites.plan import GATEWAY_PORT, PORT_RANGE

TICK_S, TICK_MAX_S = 0.2, 0.22
REQUEST_EVERY_S, REQUEST_TIMEOUT_S = 0.1, 0.9


class Clock:
    """Counts the seconds in which the machine keeps up. Each tick runs a process, as hooks, units and notifications do, and a late tick
    counts no more than a punctual one. A deadline thus grows on a machine that stalls or is overloaded, but not for a slow vipd.
    A tick must not take the kernel's rtnl lock, because vipd itself may be holding that."""

    def __init__(self):
        self.now = 0.0
        self.delays = []  # Each has the monotonic time of a tick, and the seconds by which it was late.
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self._tick, daemon=True)
        self.thread.start()

    def _tick(self):
        while not self.ended.is_set():
            start = time.monotonic()
            subprocess.run(["sleep", str(TICK_S)], check=False)
            took = time.monotonic() - start
            self.now += min(took, TICK_MAX_S)
            self.delays.append((time.monotonic(), took - TICK_S))

    def wait(self, condition, seconds):
        """Returns whether the condition became true in time."""
        deadline = self.now + seconds
        while not condition():
            if self.now >= deadline:
                return False
            time.sleep(TICK_S)
        return True

    def close(self):
        self.ended.set()
        self.thread.join()


def fetch_page(address, port, timeout_s=REQUEST_TIMEOUT_S, source=None):
    """Returns the page, or None. The page of a node's server is that node's name."""
    try:
        with socket.create_connection((address, port), timeout_s, source) as connection, connection.makefile("rb") as reply:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return reply.read().partition(b"\r\n\r\n")[2].decode() or None
    except OSError:
        return None


class Client:
    """Requests a page from each port of one VIP, again and again. An outage lasts until STEADY_N attempts in a row have succeeded, so a
    service that loses every third connection does not count as serving."""

    STEADY_N = 12
    EVERY_S = REQUEST_EVERY_S

    def __init__(self, netns, vip, clock):
        self.vip, self.clock = vip, clock
        self.successes = 0
        self.outages = [(clock.now, clock.now)]  # Each has the times of its first and its last failure.
        self.wall_outages = [(time.time(), time.time())]  # These are the same outages on the wall clock.
        self.served_at = -1.0  # The last attempt that succeeded outside an outage began at this time.
        self.ended = threading.Event()
        self.thread = threading.Thread(target=kernel.inside, args=(netns, self._request), daemon=True)
        self.thread.start()

    def _fetch_all_pages(self):
        vip = self.vip
        if not all(fetch_page(vip.address, port) for port in vip.client_ports):
            return False
        if "range" in vip.features and not fetch_page(vip.address, random.choice(PORT_RANGE)):
            return False
        return "gateway" not in vip.features or fetch_page(vip.address, GATEWAY_PORT, source=(vip.distant_client, 0)) == vip.distant_client

    def _request(self):
        while not self.ended.wait(self.EVERY_S):
            start, wall_start = self.clock.now, time.time()
            if self._fetch_all_pages():
                self.successes += 1
                if self.is_served:
                    self.served_at = start
                continue
            if self.is_served:
                self.outages.append((start, self.clock.now))
                self.wall_outages.append((wall_start, time.time()))
            else:
                self.outages[-1] = (self.outages[-1][0], self.clock.now)
                self.wall_outages[-1] = (self.wall_outages[-1][0], time.time())
            self.successes = 0

    @property
    def is_served(self):
        return self.successes >= self.STEADY_N

    @property
    def failed_at(self):
        return self.outages[-1][1]

    def measure_longest_outage(self, since):
        return max([0, *(last - max(first, since) for first, last in self.outages)])

    def close(self):
        self.ended.set()
        self.thread.join()


class SlowClient(Client):
    """A client for one of many VIPs, which together must not overload the machine."""

    STEADY_N = 3
    EVERY_S = 0.5
