"""Counts the clients that get an error when the holder's server is killed or restarted. vipd and keepalived share one pair of hosts."""

import concurrent.futures
import contextlib
import signal
import socket
import subprocess
import time
from statistics import median_high

import rival
from programs import clusters, start_in

import kernel  # isort: skip  # `programs` has put tests/e2e on the path.
from waits import eventually, wait_listening  # isort: skip

CLIENTS_PER_S = 100
BEFORE_S, AFTER_S, RESTART_S, CLIENT_TIMEOUT_S = 1, 5, 1, 5
ADDRESSES = {"vipd, auto": "10.77.1.1", "vipd, stateless": "10.77.1.2", "keepalived, its defaults": "10.77.1.3"}
TRACKED_SCRIPT = """\
vrrp_script server {{
    script "/bin/bash -c ': </dev/tcp/127.0.0.1/{port}'"
    interval 1
    fall 3
    rise 2
}}
"""


class Haproxy:
    port = 80

    @staticmethod
    def build_command(node):
        config = node.folder / "haproxy.cfg"
        config.write_text("global\n maxconn 1000\nfrontend web\n mode http\n bind :80\n http-request return status 200\n")
        return "haproxy", "-db", "-f", config

    def request(self, address):
        with socket.create_connection((address, self.port), CLIENT_TIMEOUT_S) as client:
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return client.recv(4096)


class Resolver:
    port = 53

    @staticmethod
    def build_command(_node):
        return "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--address=/test/192.0.2.1"

    def request(self, address):
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(CLIENT_TIMEOUT_S)
            client.connect((address, self.port))
            client.send(b"\0\1\1\0\0\1\0\0\0\0\0\0\4test\0\0\1\0\1")
            return client.recv(4096)


# Each fault has its server, the signal that ends it, and whether it starts again.
FAULTS = {
    "server killed": (Haproxy(), signal.SIGKILL, False),
    "server restarted": (Haproxy(), signal.SIGTERM, True),
    "resolver killed": (Resolver(), signal.SIGKILL, False),
}


def start_server(stack, node, server):
    process = start_in(node.netns, *server.build_command(node), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def start_keepalived(stack, node, priority, server):
    keepalived = rival.Keepalived(node, ADDRESSES["keepalived, its defaults"], priority, None)
    instance = keepalived.config.read_text().replace("    virtual_ipaddress", "    track_script {\n server\n }\n    virtual_ipaddress")
    keepalived.config.write_text(TRACKED_SCRIPT.format(port=server.port) + instance)
    keepalived.start()
    stack.callback(keepalived.close)


def put_addresses_on_first_node(stack, cluster, server):
    a, b = cluster
    start_keepalived(stack, a, 150, server)
    start_keepalived(stack, b, 100, server)
    a.vipctl("check", "add", "server", "--tcp", f"127.0.0.1:{server.port}", "--every", "1s", "--fall", "3", "--rise", "2")
    for system, is_stateless in (("vipd, auto", "no"), ("vipd, stateless", "yes")):
        cluster.add_vip(f"{ADDRESSES[system]}/16", "--stateless", is_stateless, "--require", "server")
        cluster.move(ADDRESSES[system], a)
    eventually(lambda: a.rows("check", "list")[0]["nodes"], {"a": "passes", "b": "passes"})
    eventually(lambda: all(a.has(address) and not b.has(address) for address in ADDRESSES.values()))


def classify_request(server, address):
    start = time.monotonic()
    try:
        reply = server.request(address)
    except ConnectionRefusedError:
        return "refused"
    except OSError:
        return "broken"
    if not reply:
        return "broken"
    return "late" if time.monotonic() - start >= 1 else "served"


def send_requests(server):
    """Returns the outcomes of each system's requests."""
    start = time.monotonic()
    attempts = {system: [] for system in ADDRESSES}
    with concurrent.futures.ThreadPoolExecutor(len(ADDRESSES) * CLIENTS_PER_S * CLIENT_TIMEOUT_S) as pool:
        for number in range((BEFORE_S + AFTER_S) * CLIENTS_PER_S):
            time.sleep(max(0, start + number / CLIENTS_PER_S - time.monotonic()))
            for system, address in ADDRESSES.items():
                attempts[system].append(pool.submit(classify_request, server, address))
    return {system: [attempt.result() for attempt in futures] for system, futures in attempts.items()}


def run_round(server, ending_signal, starts_again):
    with clusters.Cluster(2, profile=clusters.CALM) as cluster, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        processes = [start_server(stack, node, server) for node in cluster]
        for node in cluster:
            wait_listening(node.netns, f":{server.port}")
        put_addresses_on_first_node(stack, cluster, server)
        with concurrent.futures.ThreadPoolExecutor(1) as client:
            outcomes = client.submit(kernel.inside, cluster.client, lambda: send_requests(server))
            time.sleep(BEFORE_S)
            processes[0].send_signal(ending_signal)
            if starts_again:
                time.sleep(RESTART_S)
                start_server(stack, cluster["a"], server)
            return outcomes.result()


def measure(rounds):
    """Returns a row for each fault and system, with the median counts of the rounds."""
    rows = []
    for fault, arguments in FAULTS.items():
        results = [run_round(*arguments) for _ in range(rounds)]
        for system in ADDRESSES:
            counts = {kind: median_high(result[system].count(kind) for result in results) for kind in ("refused", "broken", "late")}
            rows.append({"fault": fault, "system": system, **counts})
    return rows
