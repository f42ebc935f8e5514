"""A host is one thing for all services: it is named as a node, and drained at once and with a deadline."""

import contextlib
import subprocess
import time

from cluster import CALM, NOT_FOUND, PATIENCE_S, UNSAFE, Cluster, ip, run, wait_until
from waits import wait_listening
from witness import spawn

OTHER = "10.77.0.201"

# This server greets each client with its own address, and keeps the connection open.
SERVER = """\
import socketserver, sys
class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.sendall(sys.argv[1].encode())
        self.request.recv(1)
socketserver.ThreadingTCPServer((sys.argv[1], 8000), Handler).serve_forever()
"""

# This client prints the greetings of 20 connections to each service.
VISITOR = """\
import socket, sys
print(*{socket.create_connection((sys.argv[1], port), 5).recv(99).decode() for port in (80, 81) for _ in range(20)})
"""

# This client prints the greeting, and waits for the end of its connection.
IDLER = """\
import socket, sys
connection = socket.create_connection((sys.argv[1], 81))
print(connection.recv(99).decode(), flush=True)
try:
    connection.recv(1)
except ConnectionResetError:
    print("reset")
"""


@contextlib.contextmanager
def python(netns, script, argument):
    process = spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", script, argument], stdout=subprocess.PIPE, text=True)
    with process:
        try:
            yield process
        finally:
            process.kill()


def test_a_host_is_drained_from_all_services_by_a_deadline():
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a, b, vip = cluster["a"], cluster["b"], "10.77.1.1"
        ip("-n", cluster.client, "addr", "add", f"{OTHER}/16", "dev", "eth0")
        for netns, address in ((cluster.client, OTHER), (b.netns, b.ip4)):
            stack.enter_context(python(netns, SERVER, address))
            wait_listening(netns, f"{address}:8000")
        cluster.start().wait_formed()
        a.vipctl("vip", "add", f"{vip}/16", "--name", "web", "--nodes", "a", "--wait")
        a.vipctl("service", "add", "one", "--allow=all", "--vip=web", "--port=80", "--to", f"b:8000=50,{OTHER}:8000", "--wait")
        a.vipctl("service", "add", "two", "--allow=all", "--vip=web", "--port=81", "--to", f"{OTHER}:8000")
        a.vipctl("service", "set", "two", "--add", "b:8000", "--wait")

        def visit():
            return set(run("ip", "netns", "exec", cluster.watcher, "/usr/bin/python3", "-c", VISITOR, vip).stdout.split())

        wait_until(lambda: visit() == {b.ip4, OTHER}, "both hosts serve")
        document = a.folder / "cluster.yaml"
        document.write_text(a.vipctl_raw("export").stdout)
        assert document.read_text().count("b:8000") == 2
        assert a.vipctl("validate", document)["valid"] and not a.vipctl("diff", document)["differs"]

        assert a.vipctl("service", "drain", "--all", "c", code=NOT_FOUND)["cause"] == "not-found"
        a.vipctl("service", "drain", "two", OTHER)
        assert a.vipctl("service", "drain", "--all", "b", code=UNSAFE)["cause"] == "last-backend"
        a.vipctl("service", "drain", "--all", OTHER, "--wait")
        assert visit() == {b.ip4}  # The refusal has drained nothing.

        idler = stack.enter_context(python(cluster.watcher, IDLER, vip))
        assert idler.stdout.readline().strip() == b.ip4
        a.vipctl("service", "undrain", "--all", OTHER, "--wait")
        began = time.monotonic()
        a.vipctl("service", "drain", "--all", "b", "--deadline", "2s")
        assert idler.communicate(timeout=PATIENCE_S)[0].strip() == "reset"
        assert time.monotonic() - began >= 2
        assert visit() == {OTHER}
        a.vipctl("service", "drain", "two", "b", "--wait")

        a.vipctl("service", "undrain", "--all", "b", "--wait")
        assert visit() == {b.ip4, OTHER}
