"""The situations in which a stateless VIP must move once, must stay, or must end with one holder (docs/design/stateless.md).

Only two things count: what a client beyond the gateway gets, and which kernels have the address. The timing is the default, and node a
holds the VIP at first. The steps before `form` describe the network, which has these properties before vipd starts."""

import contextlib
import itertools

import pytest

import networks
from arp_cache import arp_cache
from cluster import HARNESS, TOP, Cluster, ip_batch, run, wait_until
from gateways import add_default_routes
from networks import ACCEPT_ND, GATEWAYS, add_filter, delete_filters
from stories import DaemonStage, verb
from strict_switch import StrictSwitch
from vip_watchers import AddressHistory, NamingClient
from waits import eventually
from witness import compiled

pytestmark = pytest.mark.release

VIPS = {4: "10.77.1.1/16", 6: "fd77::1:1/64"}
UPSTREAM = "10.99.9.9"  # The check passes on the nodes that have this address.
WARM_UP_S = 2  # In this time, the nodes probe the holder and their gateway, and agree on their leases.
MOVE_MAX_S = 5
STEADY_S = 3  # This outlasts a lease, several bids, and the turn of the last candidate.
RETURN_S = 1  # After two holders, the VIP may return to the node that it prefers within this time.
GAP_MAX_S = 0.5  # A client that is served may wait this long on a busy machine.


class Situation(DaemonStage):
    """A cluster with one stateless VIP. The ExitStack `stack` ends its switches and its client."""

    def __init__(self, cluster, stack, family, vip_options):
        super().__init__(cluster)
        self.stack, self.family, self.vip_options = stack, family, list(vip_options)
        self.vip = VIPS[family].partition("/")[0]
        self.has_check = False
        self.pause_file = cluster.folder / "pause-after-syn"
        self.kernels = stack.enter_context(AddressHistory(cluster, self.vip))
        self.distant_client = networks.add_distant_client(cluster)
        self.client = stack.enter_context(NamingClient(cluster, self.distant_client, self.vip))
        self.formed_at = None

    @verb
    def form(self):
        """Starts the cluster, and returns when a has served the client for a while."""
        cluster, a = self.network, self.network["a"]
        add_default_routes(cluster, GATEWAYS[self.family])
        cluster.start().wait_formed()
        if self.has_check:
            a.vipctl("check", "add", "upstream", "--ping", UPSTREAM, "--every", "200ms")
            self.vip_options += ["--require", "upstream"]
        if cluster.add_vip(VIPS[self.family], "--stateless", "yes", "--prefer", "a", *self.vip_options) is not a:
            cluster.move(self.vip, a)
            a.vipctl("vip", "set", self.vip, "--unpin")
        self.wait(WARM_UP_S)
        eventually(lambda: (self.kernels.list_holders(), self.list_servers()), (["a"], ["a"]))
        self.kernels.forget_changes()
        self.formed_at = self.client.now

    # Properties of the network

    @verb
    def arp_cache(self):
        self.stack.enter_context(arp_cache(self.network))

    @verb
    def port_filters(self):
        networks.filter_ports(self.network, [self.vip])

    @verb
    def block_pings(self):
        """No node answers another host's echo request."""
        for node in self.network:
            add_filter(node.netns, "inet pings", "input", "iif lo accept", "icmp type echo-request drop", "icmpv6 type echo-request drop")

    @verb
    def start_pausable(self, name):
        """Starts the daemon so that `pause_after_syn` can act on it."""
        library = compiled(TOP / "build" / "e2e", HARNESS / "pause_after_syn.c", ["-shared", "-fPIC"])
        self.network[name].start(before=("env", f"LD_PRELOAD={library}", f"PAUSE_AFTER_SYN={self.pause_file}"))

    @verb
    def reject_requests(self):
        """Each node's own firewall refuses what that node sends to the VIP, which must not look like an answer of the holder."""
        for node in self.network:
            add_filter(node.netns, "inet egress", "output", ACCEPT_ND, f"{'ip6' if self.family == 6 else 'ip'} daddr {self.vip} reject")

    @verb
    def reset_connections(self):
        """Each node's own firewall passes pings, and resets that node's connections to the VIP in the name of the holder."""
        rule = f"{'ip6' if self.family == 6 else 'ip'} daddr {self.vip} meta l4proto tcp reject with tcp reset"
        for node in self.network:
            add_filter(node.netns, "inet egress", "output", rule)

    @verb
    def limit_pings(self):
        """The gateway answers one ping a second, after a burst of five."""
        request = f"{'icmpv6' if self.family == 6 else 'icmp'} type echo-request"
        add_filter(self.network.client, "inet throttle", "input", f"{request} limit rate over 1/second burst 5 packets drop")

    @verb
    def limit_arp(self):
        """The story fails if the switch shuts a port down."""
        self.stack.enter_context(StrictSwitch(self.network))

    @verb
    def require_check(self):
        self.has_check = True
        for node in self.network:
            ip_batch([f"address add {UPSTREAM}/32 dev lo"], node.netns)

    # Faults

    @verb
    def pause_after_syn(self):
        """The daemon of `start_pausable` pauses once, between its next SYN and the answer."""
        self.pause_file.touch()

    @verb
    def fail_check(self, name):
        """The node's server goes on answering, so the client shows whether the VIP is ever without a holder."""
        ip_batch([f"address del {UPSTREAM}/32 dev lo"], self.network[name].netns)

    @verb
    def drop_everything(self, name):
        networks.close_firewall(self.network[name], "everything")

    @verb
    def drop_incoming(self, name):
        networks.close_firewall(self.network[name], "incoming")

    @verb
    def cut_off(self, name):
        """Only ARP and ND pass between the node and the gateway. It still reaches the other nodes."""
        rules = [f'iifname "p-{one}" oifname "p-{other}" drop' for one, other in ((name, "client"), ("client", name))]
        add_filter(self.network.bridge, "bridge outside", "forward", "ether type arp accept", ACCEPT_ND, *rules)

    @verb
    def delete_default_route(self, names):
        for node in self.get_nodes(names):
            ip_batch([f"route del default via {GATEWAYS[self.family]}"], node.netns)

    @verb
    def end_dhcp_lease(self, name):
        """The node loses its default route and its own address."""
        node = self.network[name]
        self.delete_default_route(name)
        ip_batch([f"address del {f'{node.ip6}/64' if self.family == 6 else f'{node.ip4}/16'} dev eth0"], node.netns)

    @verb
    def restore_gateway(self):
        delete_filters(self.network.client, "inet silent")

    @verb
    def silence_gateway(self):
        """The gateway still forwards and answers ARP and ND, but drops all other packets for itself."""
        add_filter(self.network.client, "inet silent", "input", ACCEPT_ND, "drop")

    @verb
    def split(self, name):
        """No frame passes between this node and the others, but all of them reach the gateway."""
        others = ", ".join(f'"p-{node.name}"' for node in self.network if node.name != name)
        rules = [f'iifname "p-{name}" oifname {{ {others} }} drop', f'iifname {{ {others} }} oifname "p-{name}" drop']
        add_filter(self.network.bridge, "bridge split", "forward", *rules)

    @verb
    def join(self):
        """Ends `split`."""
        delete_filters(self.network.bridge, "bridge split")

    # Verdicts

    def list_holders(self):
        return [name for name in self.kernels.list_holders() if name not in self.off]

    def list_servers(self):
        """Returns the nodes that have just answered the client."""
        return self.client.list_servers(self.client.now - GAP_MAX_S)

    def describe(self):
        gains, losses = self.kernels.count_changes()
        servers = self.list_servers()
        return f"the holders are {self.list_holders()}, the client reaches {servers}, the gains are {gains}, and the losses {losses}"

    def require_soon(self, condition, what):
        deadline = self.client.now + MOVE_MAX_S
        wait_until(lambda: condition() or self.client.now > deadline)
        assert self.client.now <= deadline, f"after {MOVE_MAX_S} s, {what}: {self.describe()}"

    def is_served_by_one_holder(self, other_than=None):
        holders = self.list_holders()
        return len(holders) == 1 and other_than not in holders and self.list_servers() == holders

    def require_steady_service(self, seconds):
        """The only holder keeps the VIP for that time, and serves the client."""
        start, holders, (gains, _) = self.client.now, self.list_holders(), self.kernels.count_changes()
        self.wait(seconds)
        assert (self.list_holders(), self.kernels.count_changes()[0]) == (holders, gains), f"the VIP has moved on: {self.describe()}"
        assert self.client.list_servers(start) == holders, f"the client has not followed the holder: {self.describe()}"
        self.require_no_outage(start)

    def require_no_outage(self, since):
        outage_s = self.client.measure_outage_s(since)
        assert outage_s < GAP_MAX_S, f"the client was not served for {outage_s:.1f} s: {self.describe()}"

    @verb
    def expect_one_move(self):
        """One other node takes the VIP. No further node has it even for a moment, and a does not take it back."""
        self.require_soon(lambda: self.is_served_by_one_holder(other_than="a"), "no other node serves alone")
        self.require_steady_service(STEADY_S)
        assert self.kernels.count_changes()[0] == {self.list_holders()[0]: 1}, f"there was more than one move: {self.describe()}"

    @verb
    def expect_no_move(self, seconds=STEADY_S + 1):
        """No kernel has gained or lost the address since `form`, and a has served the client all the time."""
        self.wait(seconds)
        assert self.kernels.count_changes() == ({}, {}), f"the VIP has not stayed: {self.describe()}"
        self.expect_no_outage()

    @verb
    def expect_pings_left(self):
        """The client pings the gateway once a second, and gets every reply."""
        ping = ("ping", "-c", "6", "-W", "1", networks.UPLINKS[self.family])
        output = run("ip", "netns", "exec", self.distant_client, *ping, check=False).stdout
        assert output.count("bytes from") == 6, output

    @verb
    def expect_moves_accepted(self):
        """Each other node takes the VIP when it is told to, and serves the client."""
        for node in list(self.network)[1:]:
            node.vipctl("vip", "move", self.vip, "--to", node.name, "--wait")
            self.require_soon(lambda node=node: self.list_servers() == [node.name], f"{node.name} does not serve")

    @verb
    def expect_pause(self):
        assert not self.pause_file.exists(), "the daemon has sent no SYN"

    @verb
    def expect_no_outage(self):
        self.require_no_outage(self.formed_at)

    @verb
    def expect_second_holder(self):
        self.require_soon(lambda: set(self.list_holders()) - {"a"}, "no other node has the VIP")

    @verb
    def expect_one_holder(self):
        self.require_soon(self.is_served_by_one_holder, "no node serves alone")
        self.wait(RETURN_S)
        self.require_soon(self.is_served_by_one_holder, "no node serves alone")
        self.require_steady_service(STEADY_S)


ROWS = {
    "power-loss": "form; cut_power a; expect_one_move",
    "power-loss-behind-arp-cache": "arp_cache; form; cut_power a; expect_one_move",
    "power-loss-without-pings": "block_pings; form; cut_power a; expect_one_move",
    "power-loss-after-lost-heartbeats": "form; partition a; expect_no_move 2; cut_power a; expect_one_move",
    "quorum-lost-with-fast-timing": "form; vipctl settings set timing=fast; wait 2; cut_power c; wait 2; cut_power b; expect_no_move",
    "firewall-drops-everything": "form; drop_everything a; expect_one_move",
    "firewall-drops-incoming": "form; drop_incoming a; expect_one_move",
    "firewall-and-gateway-without-pings": "silence_gateway; form; drop_everything a; expect_one_move",
    "firewall-after-gateway": "form; silence_gateway; expect_no_move 5; drop_incoming a; expect_one_move",
    "ip-filter-and-gateway-without-pings": "silence_gateway; form; firewall a; expect_no_move",
    "cut-off-from-outside": "form; cut_off a; expect_one_move",
    "dhcp-lease-ends": "form; end_dhcp_lease a; expect_one_move",
    "default-route-lost-and-gateway-without-pings": "silence_gateway; form; delete_default_route a; expect_one_move",
    "daemon-stalls": "form; stall a 0.3; expect_no_move",
    "daemon-stalls-without-pings": "block_pings; form; stall a 0.3; expect_no_move",
    "last-holder-hangs-without-pings": "block_pings; require_check; form; fail_check b; wait 3; stall a 3; expect_no_move",
    "standby-pauses-without-pings": "block_pings; start_pausable b; form; pause_after_syn; stall a 0.3; expect_no_move; expect_pause",
    "power-loss-while-standbys-reject": "reject_requests; form; cut_power a; expect_one_move",
    "power-loss-while-standbys-reset": "reset_connections; form; cut_power a; expect_one_move",
    "power-loss-while-failing-standby-resets": "reset_connections; require_check; form; fail_check b; wait 3; cut_power a; expect_one_move",
    "heartbeats-lost": "form; partition a; expect_no_move",
    "heartbeats-lost-without-pings": "block_pings; form; partition a; expect_no_move",
    "heartbeats-lost-behind-port-filters": "port_filters; form; partition a; expect_no_move",
    "heartbeats-lost-and-gateway-silent": "form; silence_gateway; partition a; expect_no_move",
    "ip-filter-parts-nodes": "form; firewall a; expect_no_move",
    "gateway-silent-for-all": "form; silence_gateway; expect_no_move 6; restore_gateway; expect_no_move",
    "gateway-limits-pings": "limit_pings; form; expect_no_move 6; expect_pings_left; expect_moves_accepted",
    "cut-off-from-gateway-that-limits-pings": "limit_pings; form; expect_no_move 6; cut_off a; expect_one_move",
    "heartbeats-lost-after-gateway": "form; silence_gateway; expect_no_move 5; partition a; expect_no_move",
    "partition-heals": "form; split a; expect_second_holder; wait 1; join; expect_one_holder",
    # A holder that lets go at a fitter node's bid leaves a gap, and may take the VIP back before the bidder has it.
    "unfit-holder-waits-for-bidder": "require_check; form; firewall a; expect_no_move 2; fail_check a; expect_one_move; expect_no_outage",
    # A daemon that has stalled has missed its gateway's replies, but is as fit as before.
    "stall-is-no-silent-gateway": "form; partition a; expect_no_move 2; stall a 0.6; wait 0.7; stall a 0.6; expect_no_move 3",
    # Each standby waits its turn, whether the holder is dead or only less fit.
    "parted-standbys-and-dead-holder": "form; firewall b; firewall c; expect_no_move 2; cut_power a; expect_one_move",
    "parted-standbys-and-unfit-holder": "require_check; form; firewall b; firewall c; expect_no_move 2; fail_check a; expect_one_move",
    # Only announcements show that the holder serves, and both standbys bid at the same moment.
    "one-announcement-answers-all-bids": "form; limit_arp; firewall b; firewall c; expect_no_move 6",
}
ROWS_FOR_PAIR = {"power-loss-while-failing-standby-resets", "last-holder-hangs-without-pings", "standby-pauses-without-pings"}
ROWS_FOR_THREE = {
    "quorum-lost-with-fast-timing",
    "parted-standbys-and-dead-holder",
    "parted-standbys-and-unfit-holder",
    "one-announcement-answers-all-bids",
}
# In these rows it matters that the VIP's MAC address does not show its holder.
ROWS_WITH_VMAC = {
    "power-loss",
    "power-loss-behind-arp-cache",
    "firewall-drops-everything",
    "firewall-drops-incoming",
    "daemon-stalls",
    "heartbeats-lost",
    "ip-filter-parts-nodes",
    "partition-heals",
}


def list_cases():
    for name, story in ROWS.items():
        sizes = {"pair": 2, "three": 3}
        if name in ROWS_FOR_PAIR:
            del sizes["three"]
        if name in ROWS_FOR_THREE:
            del sizes["pair"]
        macs = {"ownmac": (), "vmac": ("--vmac", "7")} if name in ROWS_WITH_VMAC else {"ownmac": ()}
        for (size, n_nodes), family, (mac, options) in itertools.product(sizes.items(), VIPS, macs.items()):
            yield pytest.param(Situation.check(story, "abc"[:n_nodes]), n_nodes, family, options, id=f"{name}-{size}-ipv{family}-{mac}")


@pytest.mark.parametrize(("story", "n_nodes", "family", "vip_options"), list(list_cases()))
def test_situation(story, n_nodes, family, vip_options, say):
    with Cluster(n_nodes, profile=None, over_ipv6=family == 6) as cluster, contextlib.ExitStack() as stack:
        situation = Situation(cluster, stack, family, vip_options)
        situation.play(story)
        say(f"longest outage {situation.client.measure_outage_s(situation.formed_at):.2f} s")
