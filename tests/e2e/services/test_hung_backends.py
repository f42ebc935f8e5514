"""Tests that a backend which takes requests and replies to none gets almost no clients (docs/design/services.md)."""

import contextlib
import shutil
import signal
import socket
import time

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, Cluster, wait_until
from waits import eventually

VIP = "10.77.1.1"
BACKENDS = ("10.77.0.201", "10.77.0.202")
DNSMASQ = ("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file=", "--user=root")
DNS_QUERY = b"\x00\x01\x01\x00\x00\x01" + bytes(6) + b"\x04test\x00\x00\x01\x00\x01"
CLIENT_TIMEOUT_S = 0.2
N_CLIENTS = 30  # So many reach both backends, unless one is avoided.

pytestmark = pytest.mark.skipif(not shutil.which("dnsmasq"), reason="packages are missing: tests/install all")


def ask(cluster, protocol):
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    with kernel.inside(cluster.client, lambda: socket.socket(type=kind)) as client, contextlib.suppress(TimeoutError):
        client.settimeout(CLIENT_TIMEOUT_S)
        client.connect((VIP, 53))
        client.send(len(DNS_QUERY).to_bytes(2) + DNS_QUERY if protocol == "tcp" else DNS_QUERY)
        return bool(client.recv(512))
    return False


@pytest.mark.in_ci("tcp")
@pytest.mark.parametrize("protocol", ["tcp", "udp"])
def test_a_hung_backend_is_avoided_until_it_replies_again(protocol):
    with Cluster(1, CALM) as cluster, contextlib.ExitStack() as stack:
        servers = [BackendHost(cluster, stack, at[-3:], [f"{at}/16"]).start(*DNSMASQ) for at in BACKENDS]
        (node,) = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--name", "resolver")
        # The checks are rare, so that they do not fill the short queue of the stopped server.
        node.vipctl("service", "add", "dns", "--allow", "all", "--vip", "resolver", "--port", f"53/{protocol}", "--to", ",".join(BACKENDS),
                    "--every", "5s", "--wait")  # fmt: skip

        def are_all_answered():
            return all(ask(cluster, protocol) for _ in range(N_CLIENTS))

        def read_reason():
            ask(cluster, protocol)
            return node.vipctl("service", "show", "dns")["backends"][0].get("why") or ""

        wait_until(are_all_answered, "both backends answer")
        servers[0].send_signal(signal.SIGSTOP)
        stack.callback(servers[0].send_signal, signal.SIGCONT)
        stopped_at = time.monotonic()
        eventually(read_reason, lambda why: "its server may hang" in why, every=0.02)
        wait_until(are_all_answered, "the hung backend is avoided")
        print(f"the backend was avoided after {time.monotonic() - stopped_at:.1f} s")
        assert node.vipctl("vip", "show", "resolver")["served"]

        servers[0].send_signal(signal.SIGCONT)
        eventually(read_reason, lambda why: "hang" not in why, every=0.02)
