"""Restarts a daemon within its lease, and asks whether a client is served."""

import json
import signal

import control
from cluster import PATIENCE_S, PORT, ip, run, wait_until

# On a busy machine, a restart can outlast a lease of the timing CALM. A test that needs the lease to last has this timing.
LONG_TIMES = {"interval": "100ms", "suspect": "9s", "promise": "10s", "margin": "50ms", "election": "10s"}
LONG_LEASE = "{" + ", ".join(f"{name}: {value}" for name, value in LONG_TIMES.items()) + "}"
CALM_LEASE_MS = 3000
USUAL_LIFETIME_S = 4  # An address lives at most this long with the timing CALM.
DROP_DATAGRAMS = f"table inet deaf {{\nchain input {{\ntype filter hook input priority 0\nudp dport {PORT} drop\n}}\n}}\n"


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def get_own_lease_ms(node):
    return next(row["lease_ms"] for row in node.rows("node", "list") if row["name"] == node.name)


def get_shortest_lifetime_s(node):
    links = json.loads(ip("-j", "-n", node.netns, "addr", "show").stdout)
    return min(address["valid_life_time"] for link in links for address in link["addr_info"])


def lengthen_leases(cluster):
    """Gives a running cluster the timing LONG_LEASE. A cluster that tests share gets its own timing back after the test."""
    cluster.any().vipctl("settings", "set", *(f"timing.{name}={value}" for name, value in LONG_TIMES.items()))
    running = [node for node in cluster if node.running]
    wait_until(lambda: all(get_own_lease_ms(node) > CALM_LEASE_MS for node in running), "all nodes have long leases")
    wait_until(lambda: all(get_shortest_lifetime_s(node) > USUAL_LIFETIME_S for node in running), "the addresses have been renewed")


def restart_daemon(node, **options):
    """Restarts the daemon as `systemctl restart vipd` does. The options are those of Node.start()."""
    node.signal(signal.SIGUSR2)
    assert node.process.wait(PATIENCE_S) == 0
    node.start(**options)


def restart_without_acks(node, eternal=()):
    """Restarts the daemon so that it catches up with the Raft log over TCP, but receives no heartbeat
    acks and therefore gets no lease. The addresses in `eternal` do not expire meanwhile."""
    node.signal(signal.SIGUSR2)
    assert node.process.wait(PATIENCE_S) == 0
    if eternal:
        node.make_eternal(*eternal)
    node.exec("nft", "-f", "-", input=DROP_DATAGRAMS)
    node.start()
    wait_until(lambda: (control.ask(node.control, "daemon") or {}).get("caught_up"), "the table has caught up")
