"""Tests VIPs that a node holds but that clients cannot reach. The other nodes detect this by probing the
VIPs as a client would. The traffic between the nodes uses a separate network. A dead switch port is
a row of diagnosis/test_operators_day.py."""

import socket
import struct
import time

import pytest

import kernel
from cluster import CALM, Cluster, ip, ip_batch, run, wait_until
from networks import add_filter
from other_hosts import Rogue, wait_for_conflict
from reported import list_findings
from waits import after, eventually, stays

VIP = socket.inet_aton("10.77.1.1")  # the address of the VIP named "one"
REPORT_DELAY_S = 5  # A VIP that stays unreachable is reported within this time.
# The larger of the values for `all` and for an interface applies, and interfaces inherit the machine's default.
STRICT_RP_FILTER = [f"net.ipv4.conf.{dev}.rp_filter=1" for dev in ("all", "eth0", "lan1")]


@pytest.fixture
def cluster():
    """Each test gets a new cluster, because a VIP avoids a node on which it was unreachable for ten minutes."""
    with Cluster(3, profile=CALM, separate=True) as made:
        ip("-n", made["a"].netns, "addr", "add", "10.88.0.1/16", "dev", "eth0")
        made["a"].extra["interfaces"] = "[eth0, lan1]"
        made.start().wait_formed()
        made.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "fd77::1:1/64", "--name", "six", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "10.88.1.1/16", "--name", "alone", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "10.77.1.2/16", "--name", "free", "--prefer", "a=100", "--wait")
        for name in ("one", "six", "free"):
            wait_for_vip_reachability(made, name, True)
        yield made


def wait_for_vip_reachability(cluster, name, reached):
    wait_until(lambda: cluster.vip(name)["reached"] is reached, f"{name}: reached {reached}", every=0.1)


def wait_for_cause(cluster, name, cause):
    """Returns the VIP's row once it has this cause."""
    return wait_until(lambda: (row := cluster.vip(name)).get("cause") == cause and row, f"{name}: {cause}", every=0.1)


def build_icmp_packet(source, target, message):
    """Returns an IPv4 packet with an ICMP message. The kernel fills in the length and the header checksum."""
    return struct.pack(">BBHHHBBH4s4s", 0x45, 0, 0, 0, 0, 64, socket.IPPROTO_ICMP, 0, source, target) + message


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def list_event_kinds(cluster, name):
    """An outage is recorded only if the fault lasts, and then after its end, so it is left out."""
    return [row["kind"] for row in cluster.any().rows("history", "--vip", name) if row["kind"] != "outage"]


def test_healthy_vips_are_reported_as_reachable(cluster):
    """The fixture has waited for the reports of the other VIPs."""
    assert cluster.vip("alone")["reached"] is None  # No other node is in this VIP's subnet, so none can probe it.
    assert not list_findings(cluster.any(), "vip-unreachable")


@pytest.mark.release
def test_debug_log_shows_each_probe_and_the_resulting_reachability():
    with Cluster(3, profile=CALM) as debugged:
        owner, prober = debugged["a"], debugged["b"]
        prober.extra["log"] = "debug"
        debugged.start().wait_formed()
        debugged.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a", "--wait")

        def wait_for_log_message(*texts):
            wait_until(lambda: all(text in prober.log_text() for text in texts), f"the log has {texts}", every=0.1)

        wait_for_log_message("to=10.77.1.1 protocol=icmp event=sent", "protocol=icmp event=reply", "vip=one verdict=replies")
        rules = "table ip closed {\nchain input {\ntype filter hook input priority 0\nip daddr 10.77.1.1 drop\n}\n}\n"
        owner.exec("nft", "-f", "-", input=rules)
        wait_for_log_message("protocol=icmp event=timeout", "protocol=tcp event=timeout", "vip=one other_hosts_reply=yes")
        stays(lambda: "suppressed=" not in prober.log_text())
        stays(lambda: "protocol=icmp" not in debugged["c"].log_text())


def test_brief_loss_of_the_host_address_moves_no_vip(cluster):
    """The host briefly has no address in the subnet, as during a DHCP renewal. No VIP may move."""
    node, moved = cluster["a"], cluster.any().vipctl("vip", "show", "free")["moved"]
    assert cluster.owner("free") is node
    # The sleep is long enough for the daemon to notice the missing address. One real-time shell does both steps, so that a busy machine
    # cannot stretch the gap to the five seconds after which VIPs move.
    steps = f"ip addr del {node.ip4}/16 dev eth0 && sleep 0.3 && ip addr add {node.ip4}/16 dev eth0"
    node.exec("chrt", "--rr", "1", "sh", "-c", steps)
    wait_for_vip_reachability(cluster, "free", True)
    assert cluster.any().vipctl("vip", "show", "free")["moved"] == moved
    wait_until(lambda: "proto 118" not in ip("-n", node.netns, "route").stdout, "the host's own route is enough")


@pytest.mark.release
@pytest.mark.parametrize("pause_s", [0, 10], ids=["at first", "when what was seen then is old"])
def test_new_firewall_that_drops_all_probes_makes_reachability_unknown(cluster, pause_s):
    """The VIPs' owner gets a firewall that drops all probes but still admits clients. So when a node that
    used to answer stops answering all probes, its VIPs must not be reported as unreachable."""
    until = time.monotonic() + pause_s
    wait_until(lambda: time.monotonic() > until, "the pause is over", every=0.1)
    wait_for_vip_reachability(cluster, "free", True)
    wait_for_vip_reachability(cluster, "six", True)
    before = {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in ("free", "six")}
    rules = ("chain input { type filter hook input priority 0; policy drop; iifname eth1 accept; icmpv6 type { 135, 136 } accept; "
             "tcp dport 80 accept; }")  # fmt: skip
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "-f", "-", input=f"table inet late {{\n{rules}\n}}\n")
    for name in before:
        wait_until(lambda at=name: cluster.vip(at)["reached"] is not True, f"{name} answers no question", every=0.1)
    start = time.monotonic()
    told = [lambda at=name: cluster.vip(at)["reached"] is False for name in before]
    wait_until(lambda: time.monotonic() > start + REPORT_DELAY_S or any(is_told() for is_told in told), "it would be told")
    assert {name: cluster.vip(name)["reached"] for name in before} == {"free": None, "six": None}
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "delete", "table", "inet", "late")
    for name in before:
        wait_for_vip_reachability(cluster, name, True)
    assert {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in before} == before


def test_vip_counts_as_reachable_when_only_icmp_is_dropped(cluster):
    """The prober falls back to TCP connection attempts, which are still answered."""
    rules = "table inet echoes {\nchain input {\ntype filter hook input priority 0\nicmp type echo-request drop\n}\n}\n"
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "-f", "-", input=rules)
    cluster.move("free", cluster["b"])
    cluster.move("free", cluster["a"])
    wait_for_vip_reachability(cluster, "free", True)
    assert cluster.owner("free") is cluster["a"]


@pytest.mark.release
def test_missing_return_route_is_reported_and_moves_the_vip(cluster):
    node = cluster["a"]
    ip("-n", node.netns, "route", "del", "10.77.0.0/16", "dev", "eth0")
    wait_for_vip_reachability(cluster, "one", False)
    wait_for_vip_reachability(cluster, "six", True)
    why = wait_for_cause(cluster, "one", "unreachable-no-return-route")["why"]
    # vipctl wraps the message over several lines.
    assert why in " ".join(cluster["b"].vipctl_raw("status").stdout.split())
    wait_until(lambda: cluster.owner("free") in (cluster["b"], cluster["c"]), "it goes where it is reached")
    wait_until(lambda: "unreached" in list_event_kinds(cluster, "one"), "history")
    ip("-n", node.netns, "route", "add", "10.77.0.0/16", "dev", "eth0", "src", node.ip4)
    wait_for_vip_reachability(cluster, "one", True)
    # If the fault has lasted, the end of the outage is recorded too, before or after this event.
    wait_until(lambda: "reached" in list_event_kinds(cluster, "one"), "history")


@pytest.mark.release
def test_missing_default_route_is_reported_and_moves_the_vip(cluster):
    """Clients beyond the subnet get no reply from the VIP's owner, but would from the other nodes. If no
    node has a default route, its absence is not a fault."""
    cluster.move("free", cluster["a"])
    wait_for_vip_reachability(cluster, "free", True)
    for name in "bc":
        ip("-n", cluster[name].netns, "route", "add", "default", "via", "10.77.0.250")
    assert wait_for_cause(cluster, "one", "unreachable-no-gateway")["reached"] is False
    wait_until(lambda: cluster.owner("free") in (cluster["b"], cluster["c"]), "it goes where it is reached")
    wait_for_vip_reachability(cluster, "six", True)
    ip("-n", cluster["a"].netns, "route", "add", "default", "via", "10.77.0.250")
    wait_for_vip_reachability(cluster, "one", True)


@pytest.mark.release
def test_replayed_and_forged_echo_replies_are_ignored(cluster):
    """Another host replays captured echo replies of the VIP, and forges new ones. None may count as the reply to a probe."""
    b = cluster["b"]
    wait_for_vip_reachability(cluster, "one", True)
    with kernel.inside(b.netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)) as heard:
        replies = []
        wait_until(lambda: replies.append(heard.recv(2000)) or sum(packet[12:16] == VIP for packet in replies) > 1, "answers")
    replies = [packet[20:] for packet in replies if packet[12:16] == VIP]
    made_up = [message[:-4] + message[-2:] + message[-4:-2] for message in replies]  # Swapping two 16-bit words keeps the checksum valid.
    cluster["a"].carry(False)
    with kernel.inside(cluster.client, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)) as stranger:

        def is_unreachable_despite_forged_replies():
            for message in replies + made_up:
                for node in "bc":
                    stranger.sendto(build_icmp_packet(VIP, socket.inet_aton(cluster[node].ip4), message), (cluster[node].ip4, 0))
            return cluster.vip("one")["reached"] is False

        wait_until(is_unreachable_despite_forged_replies, "it is not reached", every=0.05)
    cluster["a"].carry(True)
    wait_for_vip_reachability(cluster, "one", True)


@pytest.mark.release
def test_wrong_static_neighbour_entry_is_reported(cluster):
    """The other nodes have a permanent neighbour entry with an outdated MAC address for the VIP."""

    def is_reported():
        for name in "bc":
            cluster[name].write_wrong_neighbour("10.77.1.1")
        row = cluster.vip("one")
        return row.get("cause") == "unreachable-other-mac" and row

    why = wait_until(is_reported, "the wrong entry is reported", every=0.1)["why"]
    assert why in " ".join(cluster["b"].vipctl_raw("explain", "vip", "one").stdout.split())
    assert cluster.owner("one") is cluster["a"]
    for name in "bc":
        ip("-n", cluster[name].netns, "neigh", "del", "10.77.1.1", "dev", "eth0")
    wait_for_vip_reachability(cluster, "one", True)


def test_rp_filter_on_a_second_interface_is_reported(cluster):
    """The VIP is on the second interface. The kernel routes replies through the first, so rp_filter drops what arrives on the second."""
    node = cluster["a"]
    ip_batch([f"link add r-a type veth peer name lan1 netns {node.netns}", "link set r-a master br0 up"], cluster.bridge)
    ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], node.netns)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", *STRICT_RP_FILTER)
    wait_until(lambda: "10.77.0.77" in str(cluster.any().vipctl("node", "show", "a")["links"]), "the cluster knows of it")
    cluster.any().vipctl("vip", "set", "one", "--dev", "lan1")
    wait_until(lambda: "rp_filter" in (cluster.vip("one").get("why") or ""), "the cause", every=0.1)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=2")
    wait_for_vip_reachability(cluster, "one", True)


@pytest.mark.release
def test_rp_filter_is_reported_when_all_nodes_have_two_interfaces():
    """On every node the routes prefer the second interface, and rp_filter drops what arrives on the
    first. So no node receives packets from another node on the first interface."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        for i, node in enumerate(cluster):
            node.extra["interfaces"] = None
            port = f"r-{node.name}"
            ip_batch([f"link add {port} type veth peer name lan1 netns {node.netns}", f"link set {port} master br0 up"], cluster.bridge)
            ip_batch(["link set lan1 up", f"addr add 10.77.9.{i + 1}/16 dev lan1 metric 100", f"addr del {node.ip4}/16 dev eth0",
                      f"addr add {node.ip4}/16 dev eth0 metric 101"], node.netns)  # fmt: skip
            node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", *STRICT_RP_FILTER)
        cluster.start().wait_formed()
        cluster.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--wait")
        wait_until(lambda: client_can_ping(cluster, "10.77.1.1"), "it answers")
        wait_for_vip_reachability(cluster, "one", True)
        cluster.any().vipctl("vip", "set", "one", "--dev", "eth0")
        wait_until(lambda: "rp_filter" in (cluster.vip("one").get("why") or ""), "the cause", every=0.1)


@pytest.mark.release
def test_arp_ignore_that_silences_the_vip_is_reported(cluster):
    node = cluster["a"]
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=8")
    for name in "bc":  # The probes would otherwise get replies until these entries expire.
        ip("-n", cluster[name].netns, "neigh", "flush", "to", "10.77.1.1")
    wait_until(lambda: "arp_ignore" in (cluster.vip("one").get("why") or ""), "the cause", every=0.1)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1")
    wait_for_vip_reachability(cluster, "one", True)


@pytest.mark.release
def test_two_nodes_use_the_gateway_to_decide_which_is_cut_off():
    """The probing node has had no traffic with any host in the subnet. It probes the gateway to learn whether it is cut off itself."""
    with Cluster(2, profile=CALM, separate=True) as cluster:
        for node in cluster:
            ip("-n", node.netns, "route", "add", "default", "via", "10.77.0.250")
        cluster.start().wait_formed()
        owner = cluster.add_vip(cluster.vip4(0), "--name", "web")
        wait_for_vip_reachability(cluster, "web", True)
        owner.carry(False)
        other = cluster.wait_held("web", but=[owner.name])[0]
        wait_until(lambda: client_can_ping(cluster, cluster.vip4(0).split("/")[0]), "the client has heard where it is")
        owner.carry(True)
        assert cluster.owner("web") is other


def test_vip_is_announced_again_when_the_switch_port_starts_forwarding(cluster):
    """A switch with spanning tree forwards nothing for a while after the carrier appears, so announcements during that time are lost."""
    node = cluster["a"]
    cluster.move("free", cluster["b"])
    # This keeps the client from refreshing its neighbour entry by itself.
    kernel.sysctl(cluster.client, ipv4__neigh__eth0__delay_first_probe_time=600)
    wait_until(lambda: client_can_ping(cluster, "10.77.1.2"), "the client has learned where it is")
    n_earlier = list_event_kinds(cluster, "free").count("unreached")
    node.carry(False)
    cluster.any().vipctl("vip", "move", "free", "--to", "a", "--wait")
    wait_until(lambda: list_event_kinds(cluster, "free").count("unreached") > n_earlier, "it is silent")
    node.carry(True)
    wait_until(lambda: client_can_ping(cluster, "10.77.1.2"), "the client has heard where it is")


@pytest.mark.release
def test_frequent_heartbeats_do_not_speed_up_the_probes():
    """After a change to a slow timing, the nodes keep their short heartbeat interval for a while. If probes and their timeouts
    followed the heartbeats, a new VIP would be reported as unreachable."""
    with Cluster(3, profile=CALM.replace("interval: 100ms", "interval: 20ms")) as debugged:
        prober = debugged["b"]
        prober.extra["log"] = "debug"
        debugged.start().wait_formed()
        start = time.monotonic()
        prober.vipctl("settings", "set", "timing=wan")
        prober.vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a")
        n_replies = eventually(lambda: prober.log_text().count("vip=one verdict=replies"), lambda count: count >= 3)
        # A VIP that replies is probed every 3 s, or every 2.25 s if each tick runs as early as it may.
        assert n_replies <= 1 + (time.monotonic() - start) / 2


@pytest.mark.release
def test_a_vip_that_is_held_late_is_never_reported_as_unreachable():
    """The VIP waits because of an address conflict, and a probe would get no reply meanwhile."""
    with Cluster(3, profile=CALM) as debugged:
        rogue = Rogue(debugged)
        debugged.start().wait_formed()
        with rogue.has("10.77.1.1/16"):
            debugged.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a")
            wait_for_conflict(debugged, "one")
        stays(lambda: debugged.vip("one")["reached"] is None, until=after(REPORT_DELAY_S), every=0.2)

        debugged.any().vipctl("vip", "set", "one", "--probe", "no")
        assert eventually(lambda: debugged.vip("one")["reached"], lambda reached: reached is not None) is True


@pytest.mark.release
def test_vip_stays_with_a_client_that_only_the_kernel_knows():
    """The subnet has no gateway, and splits. The client's traffic has kept both caches fresh since before the daemon's start."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a = cluster["a"]
        client_mac = kernel.links(cluster.client)["eth0"].mac
        kernel.sysctl(a.netns, ipv4__neigh__eth0__base_reachable_time_ms=600000)
        ip("-n", a.netns, "neigh", "replace", "10.77.0.250", "lladdr", client_mac, "dev", "eth0", "nud", "reachable")
        ip("-n", cluster.client, "neigh", "replace", "10.77.1.1", "lladdr", a.mac(), "dev", "eth0", "nud", "permanent")
        cluster.start().wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--prefer", "a=100", "--wait")
        cluster.move("one", a)
        wait_for_vip_reachability(cluster, "one", True)
        others = '{ "p-b", "p-c" }'
        add_filter(cluster.bridge, "bridge split", "forward", f"iifname {others} oifname != {others} drop",
                   f"iifname != {others} oifname {others} drop")  # fmt: skip
        wait_for_vip_reachability(cluster, "one", False)
        stays(lambda: client_can_ping(cluster, "10.77.1.1"), until=after(3 * REPORT_DELAY_S), every=0.5)
