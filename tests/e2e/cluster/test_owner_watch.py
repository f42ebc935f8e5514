"""Tests what clients get while a successor watches the owner's kernel, and the lease is slow (docs/design/stateless.md)."""

import contextlib
import pathlib
import time

import pytest

import kernel
from cluster import PORT, Cluster, run
from gateways import add_default_routes
from stories import DaemonStage
from waits import after, eventually, stays

pytestmark = pytest.mark.release  # A stall of the machine would rightly move the VIP, or lengthen an outage.

VIP = "10.77.1.1"
SAMPLE_S, SLOW_DATAGRAMS_PER_S = 1, 12  # An ack may be a datagram of its own.
OUTAGE_MAX_MS = 150  # Two slow heartbeats take 400 ms, of which a client would see at least half.
ECHOES = f"udp dport {PORT} meta length 81"


def count_sent_datagrams(node):
    folder = pathlib.Path(f"/proc/{node.pid}/net")
    names, values = (line.split() for line in (folder / "snmp").read_text().splitlines() if line.startswith("Udp:"))
    ipv6 = dict(line.split() for line in (folder / "snmp6").read_text().splitlines())
    return int(values[names.index("OutDatagrams")]) + int(ipv6["Udp6OutDatagrams"])


def is_slow(cluster, node):
    """Returns whether the node sends another one about five heartbeats a second, and not fifty."""
    before = count_sent_datagrams(node)
    time.sleep(SAMPLE_S)
    return count_sent_datagrams(node) - before <= SLOW_DATAGRAMS_PER_S * SAMPLE_S * (len(cluster.nodes) - 1)


def wait_until_slow(cluster):
    eventually(lambda: is_slow(cluster, cluster["a"]))


def load_rules(node, hook, rules):
    table = f"table inet firewall {{ chain {hook} {{ type filter hook {hook} priority 0; {rules}; }}; }}"
    kernel.inside(node.netns, lambda: run("nft", "-f", "-", input=table))


@contextlib.contextmanager
def watched_owner(n_nodes, **network):
    """Yields an idle cluster in which a holds the VIP, and a witness."""
    with Cluster(n_nodes, profile=None, **network) as cluster:
        add_default_routes(cluster)
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes")
        cluster.move(VIP, a)
        a.vipctl("vip", "set", VIP, "--unpin")
        wait_until_slow(cluster)
        with cluster.witness(VIP) as witness:
            eventually(lambda: witness.answering(VIP), ["a"])
            yield cluster, witness


def measure_failover_ms(cluster, witness, story):
    DaemonStage(cluster).play(story)
    eventually(lambda: witness.answering(VIP), lambda names: names in (["b"], ["c"]))
    return witness.of(VIP).outage_ms()


@pytest.mark.parametrize(
    ("n_nodes", "network", "story"),
    [
        (2, {}, "cut_power a"),
        (2, {"over_ipv6": True}, "cut_power a"),
        (3, {"separate": True}, "cut_power a"),
        (3, {}, "kill a"),
        (2, {}, "pause a"),
    ],
    ids=["power", "power-ipv6", "power-separate", "crash", "hang"],
)
def test_a_failover_does_not_wait_for_the_slow_lease(n_nodes, network, story, say):
    with watched_owner(n_nodes, **network) as (cluster, witness):
        outage_ms = measure_failover_ms(cluster, witness, story)
        say(f"the outage lasted {outage_ms:.0f} ms")
        assert outage_ms < OUTAGE_MAX_MS


def test_an_owner_that_the_echoes_do_not_reach_keeps_its_vip_and_sends_frequent_heartbeats():
    with watched_owner(2) as (cluster, witness):
        load_rules(cluster["b"], "output", f"{ECHOES} drop")
        eventually(lambda: not is_slow(cluster, cluster["a"]))
        stays(lambda: not is_slow(cluster, cluster["a"]), until=after(3))
        assert set(witness.of(VIP).nodes()) == {"a"}
        assert measure_failover_ms(cluster, witness, "cut_power a") < OUTAGE_MAX_MS


@pytest.mark.parametrize("n_nodes", [2, 3])
def test_an_owner_whose_kernel_replies_behind_a_closed_firewall_gives_way(n_nodes, say):
    with watched_owner(n_nodes) as (cluster, _):
        closed_at = time.monotonic()
        load_rules(cluster["a"], "input", "drop")
        eventually(lambda: not cluster["a"].has(VIP))
        seconds = time.monotonic() - closed_at
        say(f"the owner let go after {seconds:.2f} s")
        assert seconds < 3


def test_a_stall_of_the_daemon_moves_no_vip_that_answers_no_probe():
    with watched_owner(2) as (cluster, witness):
        load_rules(cluster["a"], "input", f"ip saddr {cluster['b'].ip4} ip daddr {VIP} drop")
        DaemonStage(cluster).play("stall a 0.4; wait 1")
        assert set(witness.of(VIP).nodes()) == {"a"}


@pytest.mark.parametrize("name", ["a", "b"], ids=["owner", "watcher"])
def test_the_watch_begins_again_after_a_restart(name):
    with watched_owner(2) as (cluster, witness):
        DaemonStage(cluster).play(f"restart {name}")
        wait_until_slow(cluster.wait_formed())
        assert set(witness.of(VIP).nodes()) == {"a"}
        assert measure_failover_ms(cluster, witness, "cut_power a") < OUTAGE_MAX_MS


@pytest.mark.parametrize("change", ["settings set timing=fast", "vip add 10.77.1.9/16"])
def test_the_end_of_the_slow_lease_fences_no_node(change):
    with watched_owner(3) as (cluster, witness):
        cluster["b"].vipctl(*change.split(), "--wait")
        stays(cluster.list_fences, [], until=after(2))
        assert set(witness.of(VIP).nodes()) == {"a"}
