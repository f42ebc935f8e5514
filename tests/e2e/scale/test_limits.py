"""The stated limits are reached, and what goes beyond them is refused (docs/reference/limits.md)."""

import json
import time

import pytest

from cluster import CALM, FAILED, Cluster, ip, wait_until

NODES_MAX = 64
VIPS_MAX = 16384


@pytest.mark.release
def test_the_last_of_sixty_four_members_holds_a_vip_and_fails_over():
    """Only the three voters and the last member run."""
    with Cluster(4, founders=3) as cluster:
        a, last = cluster["a"], cluster["d"]
        cluster.start("a", "b", "c").wait_formed()
        for number in range(NODES_MAX - len(cluster.nodes)):
            a.vipctl("node", "add", f"absent{number}", f"127.0.0.1:{8000 + number}")
        a.vipctl("node", "add", last.name, last.endpoint)
        assert "64" in a.vipctl("node", "add", "surplus", "127.0.0.1:9000", code=FAILED)["error"]
        last.extra["join"] = json.dumps([a.endpoint])
        cluster.start(last.name).wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        cluster.move(vip, last)
        last.kill()
        cluster.wait_held(vip, but=[last.name])


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(600)
def test_sixty_four_nodes(say):
    with Cluster(64, profile=CALM) as cluster:
        cluster.start().wait_formed(timeout=400)
        wanted = ["standby"] * 57 + ["voter"] * 7
        wait_until(lambda: sorted(row["role"] for row in cluster.any().rows("node", "list")) == wanted, "seven vote")
        vips = [cluster.vip4(number) for number in range(8)]
        for vip in vips:
            cluster.add_vip(vip)
        leader = cluster.leader()
        leader.kill()
        cluster.wait_held(*vips, but=[leader.name])


@pytest.mark.release
@pytest.mark.exclusive
def test_as_many_vips_as_are_promised(say):
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        for number, node in enumerate(cluster):
            node.exec("ip", "address", "add", f"10.99.255.{number + 1}/16", "dev", "eth0")
        node = cluster.any()
        wait_until(lambda: all("10.99." in json.dumps(node.vipctl("node", "show", other.name)) for other in cluster),
                   "the subnet on every node")
        addresses = [f"10.99.{number // 250}.{number % 250 + 1}" for number in range(VIPS_MAX)]
        added = node.vipctl("vip", "add", *addresses, timeout=120)  # one command, whatever it takes in requests
        assert added["changed"] and [row["address"].split("/")[0] for row in added["vips"]] == addresses
        done = node.vipctl_raw("vip", "add", "10.99.254.1")
        assert done.returncode == 1 and "at most 16384 VIPs" in done.stderr, done
        held = lambda: node.vipctl("status")["vips"]["held"]  # noqa: E731
        wait_until(lambda: held() == VIPS_MAX, "all held", every=0.2)
        assert sum(len([a for a in other.addresses() if a.startswith("10.99.") and not a.startswith("10.99.255.")])
                   for other in cluster) == VIPS_MAX
        events = node.vipctl("history", "--limit", "100000", timeout=60)
        assert events[0]["kind"] == "found" and [event["number"] for event in events] == list(range(len(events)))
        assert sum(event["kind"] == "vip-add" for event in events) == VIPS_MAX
        last = node.vipctl("history", "--vip", addresses[-1])
        assert [event["kind"] for event in last][:2] == ["vip-add", "move"], last


def life_s(node, bare):
    """How long the kernel keeps the address, if nobody renews it."""
    shown = json.loads(ip("-j", "-n", node.netns, "addr", "show", "dev", "eth0").stdout)
    return next((info["valid_life_time"] for info in shown[0]["addr_info"] if info["local"] == bare), 0)


@pytest.mark.release
def test_a_vip_that_comes_when_many_have_gone_is_renewed_in_time(say):
    """The more VIPs there are the longer each address lives, and the more rarely they are renewed."""
    with Cluster(1, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = cluster.any()
        many = [cluster.vip4(number).split("/")[0] for number in range(2000)]
        node.vipctl("vip", "add", *many)
        wait_until(lambda: life_s(node, many[1000]) > 30, "they live long", every=0.2)
        wait_until(lambda: life_s(node, many[1000]) < 38, "renewed by the first round, and not for long by the next", every=0.2)
        node.vipctl("vip", "del", *many)
        wait_until(lambda: node.vipctl_raw("vip", "add", *many, "--dry-run").returncode == 0, "all forgotten", every=0.2)
        last = cluster.vip4(2000)
        cluster.add_vip(last)
        mark = len(node.log_text())
        until = time.monotonic() + 13  # three of its lives, and more than a round took when there were many
        wait_until(lambda: time.monotonic() > until, "three lives")
        vanished = node.log_text()[mark:].count("vipd is adding it again")
        say(f"vanished {vanished} times")
        assert vanished < 2  # at the end of each life, when the round came too late; a host may stand still for one


def events(cluster, kind):
    return [row for row in cluster.any().rows("history", "--limit", "100000") if row["kind"].startswith(kind)]


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(400)
def test_a_node_with_thousands_of_vips_dies_and_runs_again(say):
    """At once: it has them still. Later: another node has them, and neither takes the other for a stranger."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        a, b = cluster["a"], cluster["b"]
        many = [f"10.77.{10 + number // 250}.{number % 250 + 1}" for number in range(9000)]
        holds_all = lambda node: len(set(many) & set(node.addresses())) == len(many)  # noqa: E731
        a.vipctl("vip", "add", *many, "--nodes", "a,b", "--prefer", "a=100", "--no-probe", timeout=120)
        wait_until(lambda: holds_all(a), "all held", every=0.2)
        moves = len(events(cluster, "move"))
        a.kill()
        a.start()
        start = time.monotonic()
        wait_until(lambda: a.vipctl_raw("vip", "show", many[0]).returncode == 0, "it answers")
        say(f"a node with {len(many)} VIPs answers {(time.monotonic() - start) * 1000:.0f} ms after its start")
        cluster.wait_formed()
        assert len(events(cluster, "move")) == moves
        a.kill()
        wait_until(lambda: holds_all(b), "all taken over", every=0.2)
        a.start()
        cluster.wait_formed()
        b.vipctl("drain", "b", "--wait", timeout=120)
        wait_until(lambda: holds_all(a), "all are back", every=0.2)
        assert not events(cluster, "conflict")
