"""Debian's nginx, HAProxy and PostgreSQL under their own units on a SystemdHost, and a client that connects at a fixed rate."""

import collections
import concurrent.futures
import pathlib
import re
import socket
import struct
import threading
import time

import kernel
from cluster import TOP

CONNECTIONS_PER_S = 20
CLIENT_TIMEOUT_S = 10


def add_user(host, name, number):
    for file, line in {"passwd": f"{name}:x:{number}:{number}::/:/bin/sh", "group": f"{name}:x:{number}:"}.items():
        host.write(f"/etc/{file}", host.path(f"/etc/{file}").read_text() + line + "\n")


class WebServer:
    port = 80
    request = b"GET / HTTP/1.0\r\n\r\n"
    reply = b"HTTP/1.1 200"


class Nginx(WebServer):
    unit = server_unit = "nginx.service"
    config = "/etc/nginx/nginx.conf"
    check = ("--http", "http://127.0.0.1/")

    def install(self, host):
        host.run("mkdir", "-p", "/var/lib/nginx", "/var/log/nginx")
        host.write(self.config, "user root; pid /run/nginx.pid; events {} http { access_log off; server { listen 80; return 200; } }\n")


class Haproxy(WebServer):
    unit = server_unit = "haproxy.service"
    config = "/etc/haproxy/haproxy.cfg"
    check = ("--http", "http://127.0.0.1:8404/healthz")

    def prepare(self, host):
        """Does what the package's installation would do. Returns the commands with which the tutorial configures and starts HAProxy."""
        add_user(host, "haproxy", 903)
        host.run("mkdir", "-p", "/etc/haproxy", "/var/lib/haproxy/dev")
        return re.search(r"```sh\n(cat >/etc/haproxy.*?)```", (TOP / "docs/start/tutorial.md").read_text(), re.DOTALL)[1]

    def install(self, host):
        host.write(self.config, re.search(r"<<'END'\n(.*)END\n", self.prepare(host), re.DOTALL)[1])


class Postgresql:
    """Each host has a database of its own. A client counts as served once it is authenticated."""

    unit = "postgresql.service"
    check = ("--tcp", "127.0.0.1:5432")
    port = 5432
    request = struct.pack("!IHH", 23, 3, 0) + b"user\0postgres\0\0"
    reply = b"R" + struct.pack("!II", 8, 0)

    def __init__(self):
        self.version = max((path.name for path in pathlib.Path("/usr/lib/postgresql").iterdir()), key=float)
        self.server_unit = f"postgresql@{self.version}-main.service"
        self.config = f"/etc/postgresql/{self.version}/main/postgresql.conf"

    def install(self, host):
        add_user(host, "postgres", 904)
        host.path("/var/run").symlink_to("../run")
        host.run("install", "-d", "-o", "postgres", "/run/postgresql", "/var/log/postgresql")
        options = ("--locale=C", f"--port={self.port}", "-o", "listen_addresses=*", "-o", "fsync=off", "--", "--no-sync")
        host.run("pg_createcluster", self.version, "main", *options, timeout=120)
        host.write(f"/etc/postgresql/{self.version}/main/pg_hba.conf", "local all all trust\nhost all all 10.77.0.0/16 trust\n")


class SteadyClient:
    """Opens `rate` connections a second for the length of a `with` block, however long each one takes."""

    def __init__(self, netns, address, server, rate=CONNECTIONS_PER_S):
        self.address, self.server, self.rate = address, server, rate
        self.attempts = []  # Each is a future of the outcome and the seconds that it took.
        self.ended = threading.Event()
        self.thread = threading.Thread(target=kernel.inside, args=(netns, self._connect_steadily))

    def _classify_reply(self, reply):
        if reply.startswith(self.server.reply):
            return "served"
        if not reply:
            return "connected, closed"
        state = re.search(rb"the database system is ([a-z ]+)", reply)
        return f"told to wait, {state[1].decode()}" if state else f"rejected, {reply[:100]!r}"

    def _connect(self):
        start = time.monotonic()
        stage = "not connected"
        try:
            with socket.create_connection((self.address, self.server.port), CLIENT_TIMEOUT_S) as connection:
                stage = "connected"
                connection.sendall(self.server.request)
                outcome = self._classify_reply(connection.recv(4096))
        except OSError as error:
            outcome = f"{stage}, {type(error).__name__}"
        return outcome, time.monotonic() - start

    def _connect_steadily(self):
        start = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(self.rate * CLIENT_TIMEOUT_S) as pool:
            while not self.ended.wait(start + len(self.attempts) / self.rate - time.monotonic()):
                self.attempts.append(pool.submit(self._connect))

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()

    def count_outcomes(self):
        return dict(collections.Counter(attempt.result()[0] for attempt in self.attempts))

    def __str__(self):
        return f"{self.count_outcomes()}, the slowest in {max(attempt.result()[1] for attempt in self.attempts):.2f} s"
