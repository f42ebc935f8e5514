"""Debian's servers as plain processes in a node's network namespace, and clients for them."""

import contextlib
import pathlib
import socket
import struct
import subprocess
import tempfile

from cluster import PATIENCE_S
from plain_site import CLIENT_TIMEOUT_S, TCP, UDP, open_socket
from waits import wait_listening

QUERY = struct.pack("!6H", 7, 0x100, 1, 0, 0, 0) + b"\4node\4test\0" + struct.pack("!2H", 16, 1)


class Process:
    """A server that runs until it is closed. `log` has all that it has written."""

    def __init__(self, netns, port, make_command):
        self.resources = contextlib.ExitStack()
        self.directory = pathlib.Path(self.resources.enter_context(tempfile.TemporaryDirectory()))
        self.log = self.directory / "log"
        with open(self.log, "ab") as log:
            command = ["ip", "netns", "exec", netns, *make_command(self.directory)]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_listening(netns, f":{port}")

    def close(self):
        self.process.terminate()
        self.process.wait(PATIENCE_S)
        self.resources.close()


def start_nginx(netns, name, port=80):
    """Starts a web server on all addresses, which answers with `name`."""

    def make_command(directory):
        (directory / "conf").write_text(
            f"user root; daemon off; master_process off; pid {directory}/pid; events {{ worker_connections 1000; }} "
            f"http {{ access_log {directory}/log; server {{ listen {port}; listen [::]:{port}; return 200 {name}; }} }}"
        )
        return ["nginx", "-e", directory / "log", "-g", f"error_log {directory}/log info;", "-c", directory / "conf"]

    return Process(netns, port, make_command)


def start_dnsmasq(netns, name):
    """Starts a name server on all addresses, which answers with `name`."""
    options = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", f"--txt-record=node.test,{name}"]
    return Process(netns, 53, lambda _: ["dnsmasq", *options])


def fetch(netns, address, port=80, source=None):
    """Returns the name with which a web server answers a new client, or None."""
    with open_socket(netns, address, TCP) as client, contextlib.suppress(OSError):
        client.settimeout(CLIENT_TIMEOUT_S)
        if source:
            client.bind((source, 0))
        client.connect((address, port))
        client.send(b"GET / HTTP/1.0\r\n\r\n")
        return client.recv(4096, socket.MSG_WAITALL)[-1:].decode() or None
    return None


def resolve(netns, address):
    """Returns the name with which a name server answers a new client, or None."""
    with open_socket(netns, address, UDP) as client, contextlib.suppress(OSError):
        client.settimeout(CLIENT_TIMEOUT_S)
        client.connect((address, 53))
        client.send(QUERY)
        return client.recv(512)[-1:].decode()
    return None
