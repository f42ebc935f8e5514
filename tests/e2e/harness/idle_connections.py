"""A server and a client that keep a TCP connection to a VIP open."""

import contextlib
import ctypes
import select
import socket
import time

PORT = 7070
SOON = 30
CLONE_NEWNET = 0x40000000

# Says on which node it runs, and then nothing more: one line to each client.
SERVER = """
import socket, sys
server = socket.create_server(("::", %d), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
print("ready", flush=True)
kept = []
while True:
    client = server.accept()[0]
    client.sendall(sys.argv[1].encode() + b"\\n")
    kept.append(client)
""" % PORT


@contextlib.contextmanager
def inside(netns):
    """This thread in another network namespace: a socket stays where it was made."""
    with open("/proc/thread-self/ns/net") as back, open(f"/run/netns/{netns}") as there:
        enter(there)
        try:
            yield
        finally:
            enter(back)


def enter(netns):
    if ctypes.CDLL(None, use_errno=True).setns(netns.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


class Client:
    """One connection to a VIP, from the client's namespace."""

    def __init__(self, cluster, vip):
        self.cluster, self.address = cluster, vip.split("/")[0]
        self.connect()

    def connect(self, timeout=20):
        until = time.monotonic() + timeout
        while True:
            with inside(self.cluster.client):
                self.socket = socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET)
            self.socket.settimeout(max(until - time.monotonic(), 0.1))
            try:
                self.socket.connect((self.address, PORT))
                self.node = self.socket.recv(100).decode().strip()
                if self.node:
                    return self
            except OSError:
                if time.monotonic() > until:
                    raise
            self.socket.close()

    def wait_reset(self, timeout):
        """When the connection was reset (monotonic), or None."""
        ready = select.poll()  # there are thousands of them, more than select() has numbers for
        ready.register(self.socket, select.POLLIN)
        if not ready.poll(max(0, timeout) * 1000):
            return None
        try:
            assert self.socket.recv(100) == b"never this"
        except ConnectionResetError:
            return time.monotonic()

    def close(self):
        self.socket.close()
