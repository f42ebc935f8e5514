"""Restarts a daemon that then gets no acks, and asks whether a client is served."""

import signal

import control
from cluster import run, wait_until

WAIT_S = 20
# With these heartbeat and lease times, a lease lasts longer than a test needs from the restart to its last
# assertion.
LONG_LEASE = "{interval: 100ms, suspect: 9s, promise: 10s, margin: 50ms, election: 10s}"
DROP_DATAGRAMS = "table inet deaf {\nchain input {\ntype filter hook input priority 0\nmeta l4proto udp drop\n}\n}\n"


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def restart_without_acks(node, eternal=()):
    """Restarts the daemon so that it catches up with the Raft log over TCP, but receives no heartbeat
    acks and therefore gets no lease. The addresses in `eternal` do not expire meanwhile."""
    node.signal(signal.SIGUSR2)
    assert node.process.wait(WAIT_S) == 0
    if eternal:
        node.make_eternal(*eternal)
    node.exec("nft", "-f", "-", input=DROP_DATAGRAMS)
    node.start()
    wait_until(lambda: (control.ask(node.control, "daemon") or {}).get("caught_up"), "the table has caught up")
