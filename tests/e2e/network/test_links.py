"""An interface that is deleted while it carries a VIP, and comes back: bounded, reported, nothing else lost."""

import json

import pytest

import attached
from cluster import CALM, NO_QUORUM, SHORT_LEASE, UNSAFE, Cluster, ip, ip_batch, run, wait_until

DEV = "side0"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as made:
        for number, node in enumerate(made, 1):
            node.extra["interfaces"] = f"[eth0, {DEV}]"
            add_side(node, number)
        made.start().wait_formed()
        yield made


def add_side(node, number):
    """A second interface; nobody listens at its other end."""
    node.exec("ip", "link", "add", DEV, "type", "veth", "peer", "name", f"{DEV}-end")
    node.exec("ip", "link", "set", f"{DEV}-end", "up")
    node.exec("ip", "addr", "add", f"10.99.0.{number}/24", "dev", DEV)
    node.exec("ip", "link", "set", DEV, "up")


def sides(cluster, name):
    return {link["name"]: link["up"] for link in cluster.any().vipctl("node", "show", name)["links"]}


def get_placement_reasons(asked, vip):
    """Returns, for each node's name, why `vipctl explain` says that the node gets or does not get the VIP."""
    return {each["node"]: each["because"] for each in asked.vipctl("explain", "vip", vip)["nodes"]}


def test_an_interface_that_vanishes(cluster):
    node = cluster.any()
    wait_until(lambda: all(sides(cluster, each.name).get(DEV) for each in cluster), "all have both")
    node.vipctl("vip", "add", "10.99.0.50/24", "--name", "side", "--wait")
    owner = cluster.wait_held("side")[0]
    node.vipctl("vip", "add", cluster.vip4(0), "--name", "plain", "--nodes", owner.name, "--wait")
    asked = next(each for each in cluster if each is not owner)
    started = asked.vipctl("vip", "show", "plain")["moved"]

    owner.exec("ip", "link", "del", DEV)
    second = wait_until(lambda: (lambda at: at if at and at is not owner else None)(cluster.owner("side", at=asked)),
                        "held by another")  # fmt: skip
    row = asked.vipctl("vip", "show", "side")
    assert row["reason"] == "health" and second.has("10.99.0.50")
    assert not owner.has("10.99.0.50")
    assert owner.running and asked.vipctl("vip", "show", "plain")["moved"] == started
    assert cluster.owner("plain", at=asked) is owner  # what the other interface carries stays
    # The kernel takes an interface down before it deletes it, and the node may report each of these two steps.
    wait_until(lambda: get_placement_reasons(asked, "side")[owner.name] == "no interface for the address", "the cluster knows")
    assert not sides(cluster, owner.name).get(DEV)

    # another interface of that name is as good: the kernel's fence is there again, too
    add_side(owner, 1 + [each.name for each in cluster].index(owner.name))
    wait_until(lambda: sides(cluster, owner.name).get(DEV), "it is back")
    asked.vipctl("vip", "move", "side", "--to", owner.name, "--wait")
    assert owner.has("10.99.0.50") and cluster.owner("side", at=asked) is owner
    assert "ok  the packet fence is active" in owner.vipctl_raw("doctor").stdout
    assert attached.has_fence(owner, DEV)


def test_everywhere_at_once(cluster):
    """Nobody is left that could have it: it is held by nobody, says why, and comes back with the first interface."""
    node = cluster.any()
    node.vipctl("vip", "add", "10.99.0.51/24", "--name", "only", "--wait")
    for each in cluster:
        each.exec("ip", "link", "del", DEV)

    def is_held_by_nobody():
        row = cluster.vip("only")
        return row["state"] == "unheld" and "interface" in row["why"]

    wait_until(is_held_by_nobody, "held by nobody, and why")
    assert not any(each.has("10.99.0.51") for each in cluster)
    words = f"interface {DEV} is down or does not exist"
    wait_until(lambda: words in " ".join(cluster["b"].vipctl_raw("doctor").stdout.split()), "its doctor, by the node's own table")
    add_side(cluster["b"], 2)
    wait_until(lambda: cluster.owner("only") is cluster["b"], "held by b, which alone has it")


def test_a_vip_goes_with_its_interface():
    """Its name changes; it is to be on another one; that one goes down, and a second one is in the same network. Neighbours hear of each."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        node = cluster["a"]
        for each in cluster:
            each.extra["interfaces"] = None
        lines = [f"link add r-a type veth peer name lan1 netns {node.netns}", "link set r-a master br0 up"]
        ip_batch(lines, cluster.bridge)
        ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], node.netns)
        node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1")  # else both interfaces answer, and the client takes either
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--nodes", "a")
        bare = vip.split("/")[0]

        def is_at(dev):
            """The address is on that interface alone, and the client has heard so."""
            there = [each for each in ("eth0", "eth1", "lan0", "lan1") if each in links() and bare in node.addresses(each)]
            known = ip("-n", cluster.client, "neigh", "show", "to", bare, "dev", "eth0").stdout
            return there == [dev] and node.mac(dev) in known

        def links():
            return [link["ifname"] for link in json.loads(ip("-j", "-n", node.netns, "link", "show").stdout)]

        run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "5", bare)  # it has learned where the VIP is
        assert is_at("eth0")
        ip("-n", node.netns, "link", "set", "eth0", "name", "lan0")
        ip("-n", node.netns, "link", "set", "lan0", "address", "02:77:00:00:00:01")
        wait_until(lambda: is_at("lan0"), "announced from the interface with its new name")
        node.vipctl("vip", "set", bare, "--dev", "lan1")
        wait_until(lambda: is_at("lan1"), "announced from the interface that it is to be on")
        node.vipctl("vip", "set", bare, "--dev", "")
        wait_until(lambda: is_at("lan0"), "back on the first one of its network")
        ip("-n", node.netns, "link", "set", "lan0", "down")
        wait_until(lambda: is_at("lan1"), "on the one that is up")
        assert cluster.wait_held(vip) == [node]


def test_a_host_that_is_configured_anew():
    """All addresses are taken away, those of VIPs, too, and the host's own come back, on a bridge that is made of the interface."""
    with Cluster(2, profile=CALM, separate=True) as cluster:
        for node in cluster:
            node.extra["interfaces"] = None
        cluster.start().wait_formed()
        node, vips = cluster["a"], ("10.77.1.2", "fd77::1:2")
        node.vipctl("vip", "add", "10.77.1.2/16", "fd77::1:2/64", "--prefer", "a=100", "--wait")
        moved = [cluster.vip(vip)["moved"] for vip in vips]
        ip_batch(["addr flush dev eth0", "link add vmbr0 type bridge", "link set vmbr0 up", "link set eth0 master vmbr0",
                  f"addr add {node.ip4}/16 dev vmbr0", f"addr add {node.ip6}/64 dev vmbr0 nodad"], node.netns)  # fmt: skip
        wait_until(lambda: set(vips) <= node.addresses("vmbr0"), "on the bridge")
        assert [cluster.vip(vip)["moved"] for vip in vips] == moved


def test_another_interface_counts_at_once():
    """Not with the next round of renewals, which come the more rarely the more VIPs there are: every 53 s with 4000.
    Eight rounds would take longer than a test may."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        node.extra["interfaces"] = f"[eth0, {DEV}]"
        add_side(node, 1)
        node.exec("ip", "addr", "add", "10.99.0.77/24", "dev", "eth0")
        cluster.start().wait_formed()
        node.vipctl("vip", "add", *[cluster.vip4(number) for number in range(4000)], "--no-probe", "--wait")
        node.vipctl("vip", "add", "10.99.0.50", "--dev", "eth0", "--wait")

        for dev in (DEV, "eth0") * 4:
            node.vipctl("vip", "set", "10.99.0.50", "--dev", dev)
            wait_until(lambda at=dev: "10.99.0.50" in node.addresses(at), f"on {dev}")


@pytest.mark.release
def test_more_vips_change_their_interface_than_one_pass_moves():
    """The passes follow each other, and do not wait for rounds of renewals either. A pass moves 64 VIPs, and the rounds for
    seven passes would take longer than a wait may."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        node.extra["interfaces"] = f"[eth0, {DEV}]"
        add_side(node, 1)
        node.exec("ip", "addr", "add", "10.98.0.1/23", "dev", "eth0")
        cluster.start().wait_formed()
        moving = {f"10.98.{high}.{low}" for high in range(2) for low in range(10, 210)}
        node.vipctl("vip", "add", *[cluster.vip4(number) for number in range(4000)], *moving, "--no-probe", "--wait")
        assert moving <= node.addresses("eth0")

        ip_batch([f"addr add 10.98.0.1/23 dev {DEV}", "addr del 10.98.0.1/23 dev eth0"], node.netns)
        wait_until(lambda: moving <= node.addresses(DEV), f"all are on {DEV}")
        assert not moving & node.addresses("eth0")


@pytest.mark.release
def test_a_named_interface_that_lost_its_network():
    """The VIP would be there, and could answer nobody. It goes where that interface has an address of its network."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        cluster.start().wait_formed()
        owner = cluster.add_vip(cluster.vip4(0), "--name", "web", "--dev", "eth0")
        ip("-n", owner.netns, "addr", "del", f"{owner.ip4}/16", "dev", "eth0")
        other = cluster.wait_held("web", but=(owner.name,))[0]
        assert cluster.vip("web")["reason"] == "health"
        because = {each["node"]: each["because"] for each in other.vipctl("explain", "vip", "web")["nodes"]}
        assert because[owner.name] == "no interface for the address"

        def knows(node):
            return "10.77." not in str(other.vipctl("node", "show", node.name)["links"])

        for node in sorted(set(cluster) - {owner}, key=lambda node: node is other):  # at last nowhere is it better: it stays
            ip("-n", node.netns, "addr", "del", f"{node.ip4}/16", "dev", "eth0")
            wait_until(lambda at=node: knows(at), "the cluster knows")
        assert cluster.wait_held("web") == [other]


def set_ipv6(node, on):
    node.exec("sysctl", "-qw", f"net.ipv6.conf.eth0.disable_ipv6={int(not on)}")


def test_where_ipv6_is_switched_off():
    """The kernel refuses such a VIP there. It goes where it can be; and when that is nowhere, no other VIP moves for it."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        owner = cluster.add_vip(cluster.vip4(0))
        node = cluster.any()
        node.vipctl("vip", "add", "fd78::50/64", "--dev", "eth0", "--name", "six", "--wait")
        before = cluster.vip(cluster.vip4(0))["moved"]
        off = []
        while len(off) < len(cluster.nodes):
            last = cluster.wait_held("six", but=off)[0]
            set_ipv6(last, False)
            off.append(last.name)
        wait_until(lambda: cluster.vip("six")["state"] == "unheld", "held by nobody")

        def because():
            return {each["because"] for each in node.vipctl("explain", "vip", "six")["nodes"]}

        wait_until(lambda: because() == {"no interface for the address"}, "each node tells why")
        node.vipctl("vip", "add", "fd79::50/64", "--dev", "eth0", code=UNSAFE)
        assert cluster.list_fences() == []
        assert cluster.vip(cluster.vip4(0))["moved"] == before and cluster.owner(cluster.vip4(0)) is owner
        set_ipv6(cluster["b"], True)
        wait_until(lambda: cluster.owner("six") is cluster["b"], "held by b, which alone has IPv6")


def test_a_mistyped_interface_is_told():
    """Else the node would be found to hold nothing when the others have died."""
    with Cluster(3) as made:
        made["c"].extra["interfaces"] = "[eht0]"
        made.start().leader()
        wanted = "node c cannot hold VIPs: all of its interfaces for VIPs are down"
        wait_until(lambda: wanted in made["a"].vipctl("status")["warnings"], "status says so on every node")
        words = "interface eht0 is down or does not exist"
        wait_until(lambda: words in " ".join(made["c"].vipctl_raw("doctor").stdout.split()), "its doctor, by the node's own table")


@pytest.mark.release
@pytest.mark.exclusive  # The 256 bridges keep the rtnl lock busy.
def test_networks_of_containers_displace_none():
    """Where the node's file names no interface 256 of them are looked at: not those of containers, made later, first."""
    with Cluster(1, profile=CALM) as made:
        node = made["a"]
        node.extra["interfaces"] = None
        made.start().wait_formed()
        made.add_vip(made.vip4(0), "--name", "web")
        bridges = [f"br-{i:03}" for i in range(256)]  # before "eth0" in the alphabet, and each with a subnet
        ip_batch([f"link add {name} type bridge" for name in bridges], node.netns)
        ip_batch([f"addr add 172.20.{i}.1/24 dev {name}" for i, name in enumerate(bridges)], node.netns)
        ip_batch([f"link set {name} up" for name in bridges], node.netns)
        words = "this node has more than 256 interfaces"
        wait_until(lambda: words in " ".join(node.vipctl_raw("doctor").stdout.split()), "the doctor tells")

        def known():
            return [link["name"] for link in node.vipctl("node", "show", "a")["links"]]

        wait_until(lambda: len(known()) == 256, "the cluster knows of them")
        assert "eth0" in known()
        assert node.has(made.vip4(0)) and made.owner("web") is node


def test_a_ninth_network_of_an_interface_displaces_none():
    """Eight are looked at. They were the first by their numbers, so that one more took the place of the one that VIPs are in."""
    with Cluster(1, profile=CALM) as made:
        node = made["a"]
        made.start().wait_formed()
        made.add_vip(made.vip4(0), "--name", "web")
        ip_batch([f"addr add 10.{number}.0.1/24 dev eth0" for number in range(1, 10)], node.netns)
        wait_until(lambda: "10.5.0.1/24" in str(node.vipctl("node", "show", "a")["links"]), "the cluster knows of them")
        assert f"{node.ip4}/16" in str(node.vipctl("node", "show", "a")["links"])
        assert node.has(made.vip4(0)) and made.owner("web") is node


def test_an_interface_by_another_of_its_names():
    """Debian's predictable names are often such ones, and `ip link` takes and shows them."""
    with Cluster(3, profile=CALM) as made:
        for node in made:
            ip("-n", node.netns, "link", "property", "add", "dev", "eth0", "altname", "enp0s18")
            node.extra["interfaces"] = "[enp0s18]"
        made.start().wait_formed()
        assert made.add_vip(made.vip4(0)).has(made.vip4(0))


def test_nodes_that_listen_on_a_loopback_interface():
    """As where hosts speak a routing protocol. Nothing is missing, and nothing says so."""
    with Cluster(3, profile=CALM, separate=True) as made:
        for node in made:
            own, node.cluster_ip4 = node.cluster_ip4, node.cluster_ip4.replace("10.78.", "10.79.")
            ip("-n", node.netns, "addr", "add", f"{node.cluster_ip4}/32", "dev", "lo")
            for other in made:
                if other is not node:
                    ip("-n", other.netns, "route", "add", f"{node.cluster_ip4}/32", "via", own)
        made.start().wait_formed()
        for node in made:
            assert "this node's listen address" not in node.vipctl_raw("doctor").stdout + node.log_text()
        node = made["a"]
        ip("-n", node.netns, "addr", "del", f"{node.cluster_ip4}/32", "dev", "lo")
        wait_until(lambda: "this node's listen address" in node.vipctl_raw("doctor").stdout, "the doctor tells")


def test_what_the_host_did_to_a_node_is_told():
    """It is renumbered, or its interface gets another name: the node does what it must, and says what the matter is."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = cluster["a"]

        def doctor():
            return node.vipctl_raw("doctor").stdout

        ip("-n", node.netns, "link", "set", "eth0", "down")
        ip("-n", node.netns, "link", "set", "eth0", "name", "lan0")
        ip("-n", node.netns, "link", "set", "lan0", "up")
        words = "node a cannot hold VIPs: all of its interfaces for VIPs are down"
        other = cluster["b"]
        wait_until(lambda: words in other.vipctl_raw("status").stdout, "the others tell of it")
        wait_until(lambda: "node a cannot hold VIPs" in doctor(), "and so does its own doctor")
        wait_until(lambda: "is down or missing: its VIPs move to other nodes (dev=eth0)" in node.log_text(), "and its log")
        ip("-n", node.netns, "link", "set", "lan0", "down")
        ip("-n", node.netns, "link", "set", "lan0", "name", "eth0")
        node.link("up")
        wait_until(lambda: words not in other.vipctl_raw("status").stdout, "it is over")

        ip("-n", node.netns, "addr", "del", f"{node.ip4}/16", "dev", "eth0")
        wait_until(lambda: f"listen address {node.ip4} is not on any interface" in doctor(), "the doctor tells")
        words = f"is on none of its interfaces, so the other nodes cannot reach it (address={node.ip4})"
        wait_until(lambda: words in node.log_text(), "and the log")
        ip("-n", node.netns, "addr", "add", f"{node.ip4}/16", "dev", "eth0")
        cluster.wait_formed()
        wait_until(lambda: "this node's listen address" not in doctor(), "it is over")


def test_a_node_that_starts_before_its_network():
    """At boot, DHCP may be slow, and an IPv6 address is tentative at first: the daemon waits, instead of ending until systemd gives up."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = cluster["a"]
        node.terminate()
        ip("-n", node.netns, "addr", "del", f"{node.ip4}/16", "dev", "eth0")
        node.start()
        words = f"is on none of its interfaces, so the other nodes cannot reach it (address={node.ip4})"
        wait_until(lambda: words in node.log_text() and "ready (node=a)" in node.log_text().split("--- start")[-1], "it waits")
        assert node.running
        ip("-n", node.netns, "addr", "add", f"{node.ip4}/16", "dev", "eth0")
        cluster.wait_formed()


def test_another_host_has_a_nodes_own_address():
    """Duplicate address detection finds it when the link comes up again; the address is there, and of no use."""
    with Cluster(3, profile=CALM, over_ipv6=True) as cluster:
        cluster.start().wait_formed()
        node = cluster["a"]
        ip("-n", cluster.client, "addr", "add", f"{node.ip6}/64", "dev", "eth0", "nodad")
        ip("-n", node.netns, "addr", "del", f"{node.ip6}/64", "dev", "eth0")
        ip("-n", node.netns, "addr", "add", f"{node.ip6}/64", "dev", "eth0")
        words = f"another host has this node's listen address {node.ip6}"
        wait_until(lambda: words in " ".join(node.vipctl_raw("doctor").stdout.split()), "its doctor tells")
        wait_until(lambda: "another host uses this node's listen address" in node.log_text(), "and its log")
        ip("-n", cluster.client, "addr", "del", f"{node.ip6}/64", "dev", "eth0")
        ip("-n", node.netns, "addr", "del", f"{node.ip6}/64", "dev", "eth0")
        ip("-n", node.netns, "addr", "add", f"{node.ip6}/64", "dev", "eth0")
        cluster.wait_formed()
        wait_until(lambda: words not in " ".join(node.vipctl_raw("doctor").stdout.split()), "it is over")


@pytest.mark.short_lease
def test_a_network_that_is_gone_is_no_firewall():
    """Connections outlive it by a second or two, heartbeats do not. The doctor accused the firewalls."""
    with Cluster(3, separate=True, profile=SHORT_LEASE) as cluster:
        node = cluster["a"]
        node.extra["log"] = "info"
        cluster.start().wait_formed()
        before = node.log_text().count("lost the connection to peer")
        ip("-n", cluster.bridge, "link", "set", "q-a", "down")

        def both_are_lost():
            said = " ".join(node.vipctl_raw("doctor").stdout.split())
            assert "UDP heartbeats do not arrive" not in said, said
            return node.log_text().count("lost the connection to peer") >= before + 2

        wait_until(both_are_lost, "the connections are gone, too")


def test_a_firewall_that_passes_tcp_alone():
    """A port was opened, and only for one of the two: the node is connected, and hears nobody."""
    with Cluster(3, profile=CALM) as cluster:
        node = cluster["a"]
        rule = "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in udp dport 7400 drop"
        node.exec("nft", rule)
        cluster.start()
        words = "node b is connected by TCP, but its UDP heartbeats do not arrive"
        wait_until(lambda: words in node.vipctl_raw("doctor").stdout, "its doctor tells")
        words = "node a can send heartbeats, but receives no replies from a quorum"
        others = [cluster["b"], cluster["c"]]
        wait_until(lambda: any(words in other.vipctl_raw("doctor").stdout for other in others), "the leader's doctor, too")
        node.exec("nft", "delete table inet wall")
        wait_until(lambda: "UDP heartbeats do not arrive" not in node.vipctl_raw("doctor").stdout, "its doctor is content")


@pytest.mark.release
def test_a_firewall_that_passes_datagrams_alone():
    """The node has its lease, and knows by heartbeats who leads; it can change nothing, and does not say that nobody can."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = next(node for node in cluster if node is not cluster.leader())
        node.exec("nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; };"
                  "add rule inet wall in tcp dport 7400 drop; add rule inet wall in tcp sport 7400 drop")  # fmt: skip
        words = f"node {node.name} cannot connect to the leader"
        wait_until(lambda: words in node.vipctl_raw("doctor").stdout, "its doctor tells")
        done = node.vipctl_raw("vip", "add", cluster.vip4(0))
        assert done.returncode == NO_QUORUM and "cannot reach the leader" in done.stderr and "there is no leader" not in done.stderr, done


def test_a_switch_that_is_away_for_a_moment():
    """Every port loses its carrier, and the kernels forget where the others are. They ask while nobody answers, and then not again for a
    second, by default; here for a minute, so that it is not the kernel that finds them. The lease is long enough for a busy machine."""
    with Cluster(3, profile="{interval: 100ms, suspect: 6500ms, promise: 7s, margin: 20ms, election: 6600ms}") as cluster:
        for node in cluster:
            node.exec("sysctl", "-qw", "net.ipv4.neigh.eth0.retrans_time_ms=60000")
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip)
        ports = [f"p-{node.name}" for node in cluster]
        ip_batch([f"link set {port} down" for port in ports], cluster.bridge)
        others = [node.ip4 for node in cluster if node is not owner]

        def looks(at):
            return "INCOMPLETE" in ip("-n", owner.netns, "neigh", "show", "to", at, "dev", "eth0").stdout

        wait_until(lambda: all(map(looks, others)), "the owner looks for the others")
        ip_batch([f"link set {port} up" for port in ports], cluster.bridge)
        wait_until(lambda: not any(map(looks, others)), "it has found them")
        cluster.wait_formed()
        assert cluster.wait_held(vip) == [owner]
        assert not any("lease-lost" in node.log_text() or "reason=health" in node.log_text() for node in cluster)
