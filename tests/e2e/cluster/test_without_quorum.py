"""Takes clusters through faults that end their quorum (docs/configure/stateless.md). A client must be served by the stateless VIPs
without any command, and the exclusive VIP beside them must never have two holders. Node a owns all VIPs at first."""

import contextlib
import json

import pytest

import control
from cluster import CALM, USAGE, Cluster, SafetyViolation, ip, ip_batch, run, wait_until
from hook_scripts import events, with_hooks
from other_hosts import Rogue, wait_for_conflict
from pairs import Pair
from restarts import client_can_ping
from service_probes import read_metric, serve_folder
from stories import SWITCHED_GATEWAY, DaemonStage, verb
from uplinks import UPLINK, add_uplinks, set_uplink_carrier
from waits import after, eventually, stays

STATELESS = ("10.77.1.1", "fd77::1:1")
EXCLUSIVE = "10.77.1.9"
SERVER = "10.99.9.9"  # A check passes on the nodes that have this address.
DECISION_S = 8  # A lease of the timing CALM ends within this time, and the last candidate has had its turn.
ALONE_LIFETIME_MIN_S = 200
LAST_TURN_S = 3  # The last candidate has its turn within this time after the first one.


def read_applied_index(node):
    return (control.ask(node.control, "daemon") or {}).get("index", 0)


class Outage(DaemonStage):
    """A cluster with a group of two stateless VIPs, and with one exclusive VIP."""

    witness = None

    def add_vips(self, *options, is_group=True):
        cluster = self.network
        cluster.add_vip(f"{EXCLUSIVE}/16")
        for address in (f"{STATELESS[0]}/16", f"{STATELESS[1]}/64"):
            cluster.add_vip(address, "--stateless", "yes", *(["--group", "front"] if is_group else []), *options)
        for address in (EXCLUSIVE, *(STATELESS[:1] if is_group else STATELESS)):
            cluster.move(address, cluster["a"])
            cluster["a"].vipctl("vip", "set", address, "--unpin")
        self.wait_until_stored()

    @verb
    def wait_until_stored(self):
        index = self.network["a"].vipctl("status")["index"]
        wait_until(lambda: all(read_applied_index(node) >= index for node in self.network), "every node has stored the VIPs")

    @contextlib.contextmanager
    def observe(self):
        with self.network.witness(*STATELESS, EXCLUSIVE, period_ms=10) as self.witness:
            self.expect_served("a")
            yield
            intervals, answers = self.witness.of(EXCLUSIVE).doubles()
            if intervals or answers:
                raise SafetyViolation(f"the exclusive VIP was held twice: {intervals + answers}")

    def list_answering_nodes(self):
        return [self.witness.answering(address) for address in STATELESS]

    @verb
    def expect_served(self, names):
        """One of these nodes answers for both VIPs, and the client follows it."""

        def is_served():
            first, second = self.list_answering_nodes()
            has_one_holder = first == second and len(first) == 1 and first[0] in names
            return has_one_holder and all(client_can_ping(self.network, address) for address in STATELESS)

        wait_until(is_served, f"one of {names} serves the stateless VIPs")

    @verb
    def split(self, state):
        """While it is on, a and b do not reach each other, but the client reaches both."""
        ip_batch([f"link set p-{name} type bridge_slave isolated {state}" for name in "ab"], self.network.bridge)

    @verb
    def expect_silence(self):
        eventually(self.list_answering_nodes, [[], []])

    @verb
    def expect_lasting_silence(self):
        self.expect_silence()
        stays(self.list_answering_nodes, [[], []], until=after(DECISION_S), every=0.1)

    @verb
    def expect_alone(self, name):
        """The node has found that it has no successor, and has given its addresses the long lifetime."""

        def list_lifetimes():
            links = json.loads(ip("-n", self.network[name].netns, "-json", "address").stdout)
            return [row["valid_life_time"] for link in links for row in link["addr_info"] if row["local"] in STATELESS]

        eventually(list_lifetimes, lambda lifetimes: len(lifetimes) == len(STATELESS) and min(lifetimes) > ALONE_LIFETIME_MIN_S)

    @verb
    def expect_lasting_service(self, name):
        stays(lambda: [self.network[name].has(address) for address in STATELESS], [True, True], until=after(DECISION_S), every=0.1)
        self.expect_served(name)

    @verb
    def expect_exclusive_down(self):
        eventually(lambda: self.witness.answering(EXCLUSIVE), [])

    @verb
    def expect_by_link(self, name):
        node = self.network[name]
        eventually(lambda: {row["name"]: row.get("without_quorum") for row in node.rows("vip", "list")}.get(STATELESS[0]), True)

    @verb
    def expect_owner(self, names):
        """The table gives the VIPs to one of these nodes."""
        eventually(lambda: (self.network.vip(STATELESS[0], at=self.network[names[0]]) or {}).get("owner"), lambda name: name in list(names))

    @verb
    def expect_leased(self):
        """The owner by the table serves the VIPs, and no node relies on the link any more."""

        def find_leased_owner():
            rows = [self.network.vip(STATELESS[0], at=node) for node in self.network]
            is_settled = all(row and row["state"] == "held" and row.get("cause") != "served-without-quorum" for row in rows)
            return is_settled and self.list_answering_nodes() == [[rows[0]["owner"]]] * 2

        wait_until(find_leased_owner, "the owner holds the VIPs under a lease")
        self.expect_served("".join(node.name for node in self.network))


PAIR_ROWS_IN_CI = {
    "owner-dies": "cut_power a; expect_served b; expect_by_link b; expect_exclusive_down; boot a; expect_leased",
    "owner-hangs": "pause a; expect_served b; resume a; expect_leased",
    "last-host-hangs": "cut_power a; expect_served b; expect_alone b; pause b; expect_lasting_service b; boot a; expect_served a",
    "blackout": "cut_power ab; boot b; expect_served b; expect_by_link b; boot a; expect_leased",
}
PAIR_ROWS = {
    "aged-blackout": "age; cut_power ab; boot b; expect_served b; boot a; expect_leased",
    "owner-returns-alone": "cut_power ab; boot a; expect_served a; expect_exclusive_down; boot b; expect_leased",
    "ups-in-turn": "shut_down b; shut_down a; boot b; expect_served b; boot a; expect_leased",
    "drained-rebooted": "vipctl drain b --wait; wait_until_stored; reboot b; cut_power a; expect_served b; boot a; expect_served a",
    "only-voter-hangs": (
        "shut_down b; expect_alone a; pause a; expect_exclusive_down; expect_lasting_service a; resume a; expect_served a"
    ),
    "last-host-resumes": "cut_power a; expect_alone b; pause b; expect_lasting_service b; resume b; expect_lasting_service b",
    "last-daemon-is-killed": "cut_power a; expect_alone b; kill b; expect_lasting_service b; start b; wait 6; expect_served b",
    "daemon-gone": "kill a; expect_served b; start a; expect_leased",
    "other-dies": "cut_power b; expect_by_link a; expect_served a; restart a; expect_served a; reboot a; expect_served a",
    "cable-pulled": "unplug a; expect_served b; plug a; expect_leased",
    "firewall": "partition a; expect_by_link a; wait; expect_served a; heal; expect_leased",
    "port-and-firewall": "partition a; port a off; expect_served b; port a on; wait; expect_served ab; heal; expect_leased",
    "holder-hangs": "partition a; pause a; expect_served b; resume a; wait; expect_served ab",
}
THREE_ROWS_IN_CI = {
    "holder-dies-too": "partition a; partition b; cut_power a; expect_served bc; cut_power b; expect_served c",
    "two-die": "cut_power ab; expect_served c; boot b; expect_served bc; boot a; expect_leased",
    "blackout-one-boots": "cut_power abc; boot c; expect_served c; boot ab; expect_leased",
    "drained-serves": "vipctl drain b --wait; wait_until_stored; cut_power ac; expect_served b; expect_exclusive_down",
}
THREE_ROWS = {
    "all-drained": (
        "vipctl drain b --wait; vipctl drain c --wait; vipctl drain a --force; wait_until_stored; cut_power ac; expect_lasting_silence"
    ),
    "drained-serves-with-a-quorum": (
        "vipctl drain b --wait; vipctl drain c --wait; cut_power a; expect_served bc; expect_exclusive_down; boot a; expect_served a"
    ),
    "quorum-returns-during-hang": (
        "cut_power ab; expect_alone c; pause c; expect_lasting_service c; boot ab; expect_served ab; resume c; expect_leased"
    ),
    "owner-cut-off": "port a off; expect_served bc; wait; port a on; expect_leased",
    "owner-behind-firewall": "partition a; wait; expect_served abc; heal; expect_leased",
    "island-returns": "partition a; port a off; expect_served bc; wait; port a on; wait; expect_served bc",
    "bystander-returns": "port c off; expect_by_link c; port c on; wait; expect_leased; expect_served a",
    "death-in-repair": "repair c; cut_power a; expect_served b; boot c; wait; expect_served bc",
    "hung-holder-returns": (
        "partition b; partition c; pause c; cut_power a; expect_served b; resume c; pause b; expect_served c; resume b; "
        "wait; expect_served c"
    ),
    "preferred-node-remains": (
        "vipctl vip set 10.77.1.1 --prefer b=100; vipctl vip move 10.77.1.1 --to c --wait; wait_until_stored; "
        "partition a; split on; cut_power c; wait; split off; wait; expect_served b"
    ),
}


def list_cases(rows_in_ci, other_rows, names):
    for name, story in rows_in_ci.items():
        yield pytest.param(CALM, Outage.check(story, names), id=name)
    for name, story in {**rows_in_ci, **other_rows}.items():
        yield pytest.param(None, Outage.check(story, names), id=f"{name}-auto", marks=pytest.mark.release)


def play(stage, story, say):
    stage.add_vips()
    with stage.observe():
        stage.play(story)
        say(f"longest outage {stage.witness.of(STATELESS[0]).outage_ms():.0f} ms")


@pytest.mark.parametrize(("profile", "story"), list(list_cases(PAIR_ROWS_IN_CI, PAIR_ROWS, "ab")))
def test_two_machines(profile, story, say):
    with Pair("none", SWITCHED_GATEWAY, profile=profile) as pair:
        pair.form()
        play(Outage(pair), story, say)


@pytest.mark.parametrize(("profile", "story"), list(list_cases(THREE_ROWS_IN_CI, THREE_ROWS, "abc")))
def test_three_machines(profile, story, say):
    with Cluster(3, profile=profile) as cluster:
        play(Outage(cluster.start().wait_formed()), story, say)


@pytest.mark.release  # Which node probes first is a matter of chance.
@pytest.mark.parametrize(("fault", "end"), [("partition a", "expect_served a"), ("heal", "expect_leased")], ids=["link", "quorum"])
def test_the_remaining_holder_corrects_the_cache_of_a_router(fault, end, say):
    """The client has cached the MAC address of b. The wait outlasts b's repeated announcements, which would provoke a."""
    with Cluster(2, profile=None) as cluster:
        for family in ("ipv4", "ipv6"):
            for setting in ("base_reachable_time_ms=3600000", "delay_first_probe_time=3600"):
                run("ip", "netns", "exec", cluster.client, "sysctl", f"net.{family}.neigh.eth0.{setting}")
        story = fault + f"; split on; expect_by_link b; wait 2; split off; {end}" * 3
        play(Outage(cluster.start().wait_formed()), story, say)


@pytest.mark.release  # A stall of a second makes the serving node give way.
@pytest.mark.parametrize("fault", ["cut_power a", "cut_power ab; boot b"])
def test_the_return_of_the_quorum_moves_nothing(fault):
    with Pair("none", SWITCHED_GATEWAY, profile=None) as pair:
        pair.form()
        stage = Outage(pair)
        stage.add_vips()
        with stage.observe():
            stage.play(f"{fault}; expect_served b; boot a")
            stays(stage.list_answering_nodes, [["b"], ["b"]], until=after(6))
            stage.expect_leased()
            assert pair.owner(STATELESS[0]).name == "b"


@pytest.mark.release
@pytest.mark.parametrize("fault", [pytest.param("cut_power ab", marks=pytest.mark.release), "cut_power abcd; boot cd"])
def test_the_serving_node_does_not_prevent_a_takeover(fault):
    """The node that takes over sees replies for VIPs of a node that is off. They come from d, and are no sign of life."""
    with Cluster(4) as cluster:
        stage = Outage(cluster.start().wait_formed())
        stage.add_vips("--nodes", "a,d")
        with stage.observe():
            stage.play(f"{fault}; expect_served d; expect_by_link d")

            def try_to_take_over():
                """The command is rightly refused if d stalls, and so does not report in time."""
                done = cluster["c"].vipctl_raw("takeover", "a", "b", "-o", "json")
                assert "peer-alive" not in done.stdout, done
                return stage.witness.answering(EXCLUSIVE)

            wait_until(try_to_take_over, "the exclusive VIP is served")


@contextlib.contextmanager
def leave_c_alone(cluster, *addresses):
    """Adds a plain stateless VIP, and cuts the power of a and b. Once c serves that VIP, it has also decided about the `addresses`.
    Yields a function that lists those of them for which c answers."""
    stage = Outage(cluster)
    cluster.add_vip(f"{STATELESS[0]}/16", "--stateless", "yes")
    cluster.move(STATELESS[0], cluster["a"])
    stage.wait_until_stored()
    with cluster.witness(STATELESS[0], *addresses, period_ms=20) as witness:
        stage.cut_power("ab")
        eventually(lambda: witness.answering(STATELESS[0]), ["c"])
        yield lambda: [address for address in addresses if "c" in witness.answering(address)]


@pytest.mark.release
def test_the_last_router_serves_the_gateways_address_without_its_uplink():
    gateway = "10.77.1.2"
    with Cluster(3) as cluster:
        add_uplinks(cluster)
        cluster.start().wait_formed()
        cluster.add_vip(f"{gateway}/16", "--stateless", "yes", "--track", UPLINK)
        cluster.move(gateway, cluster["a"])
        set_uplink_carrier(cluster["c"], False)
        with leave_c_alone(cluster, gateway):
            wait_until(lambda: client_can_ping(cluster, gateway), "the client reaches its gateway")


def set_server(node, is_running):
    ip("-n", node.netns, "address", "add" if is_running else "delete", f"{SERVER}/32", "dev", "lo")


@contextlib.contextmanager
def fail_check_everywhere(cluster, *check_options):
    """Yields an observed stage whose stateless VIPs require a check that has begun to fail on all nodes."""
    stage = Outage(cluster.start().wait_formed())
    for node in cluster:
        set_server(node, True)
    cluster["a"].vipctl("check", "add", "ready", "--ping", SERVER, "--every", "100ms", *check_options)
    stage.add_vips("--require", "ready")
    with stage.observe():
        for node in reversed(list(cluster)):
            set_server(node, False)
        eventually(lambda: set(cluster["a"].vipctl("check", "show", "ready")["nodes"].values()), {"fails"})
        stage.wait_until_stored()
        yield stage


@pytest.mark.parametrize(
    "story",
    [
        "cut_power a; expect_served bc; expect_owner bc",
        pytest.param("cut_power abc; boot c; expect_served c", marks=pytest.mark.release),
    ],
    ids=["quorum", "alone"],
)
def test_a_check_that_fails_everywhere_does_not_take_the_vips_down(story):
    with Cluster(3, CALM) as cluster, fail_check_everywhere(cluster) as stage:
        stage.play(story)


@pytest.mark.release
def test_a_releasing_check_keeps_a_survivor_from_serving():
    with Cluster(3, CALM) as cluster, fail_check_everywhere(cluster, "--all-failed", "release") as stage:
        stage.play("expect_silence; cut_power ab; expect_lasting_silence")
        set_server(cluster["c"], True)
        stage.expect_served("c")


@pytest.mark.release  # A stall of a second moves the VIPs.
def test_nodes_that_share_only_the_link_leave_the_vips_to_the_better_one():
    with Cluster(2, CALM) as cluster, fail_check_everywhere(cluster) as stage:
        stage.play("partition a; expect_by_link a; expect_served a")
        stays(stage.list_answering_nodes, [["a"], ["a"]], until=after(DECISION_S), every=0.1)
        set_server(cluster["b"], True)
        stage.expect_served("b")
        set_server(cluster["b"], False)
        stays(stage.list_answering_nodes, [["b"], ["b"]], until=after(DECISION_S), every=0.1)


@pytest.mark.release
def test_a_survivor_does_not_take_the_address_of_a_host_that_is_rebooting():
    address = "10.77.1.2"
    with Cluster(3) as cluster:
        cluster.start().wait_formed()
        with Rogue(cluster).has(address):
            cluster["a"].vipctl("vip", "add", f"{address}/16", "--name", "mistake", "--stateless", "yes")
            wait_for_conflict(cluster, "mistake")
        with leave_c_alone(cluster, address) as list_served:
            stays(list_served, [], until=after(LAST_TURN_S), every=0.1)


@pytest.mark.release
def test_a_survivor_serves_no_vip_that_the_configuration_withholds_from_it():
    disabled, restricted, grouped, companion = addresses = [f"10.77.1.{number}" for number in range(2, 6)]
    with Cluster(3) as cluster:
        cluster.start().wait_formed()
        cluster["a"].vipctl("vip", "add", f"{disabled}/16", "--stateless", "yes", "--disabled")
        cluster.add_vip(f"{restricted}/16", "--stateless", "yes", "--nodes", "a,b")
        cluster.add_vip(f"{grouped}/16", "--stateless", "yes", "--nodes", "a,b", "--group", "front")
        cluster.add_vip(f"{companion}/16", "--stateless", "yes", "--group", "front")
        with leave_c_alone(cluster, *addresses) as list_served:
            stays(list_served, [], until=after(LAST_TURN_S), every=0.1)


def fetch(cluster, url):
    return run("ip", "netns", "exec", cluster.client, "curl", "--silent", "--max-time", "2", url, check=False).stdout


@pytest.mark.in_ci("single")
@pytest.mark.parametrize("is_group", [True, False], ids=["group", "single"])
def test_an_owner_whose_check_fails_gives_up_the_vips_to_a_node_that_is_cut_off(is_group):
    with Cluster(3, CALM) as cluster:
        cluster.start().wait_formed()
        stage = Outage(cluster)
        for node in cluster:
            ip("-n", node.netns, "address", "add", SERVER, "dev", "lo")
        cluster["a"].vipctl("check", "add", "ready", "--ping", SERVER, "--every", "100ms")
        stage.add_vips("--require", "ready", "--nodes", "a,c", is_group=is_group)

        with stage.observe():
            stage.play("partition c")
            eventually(lambda: [row["name"] for row in cluster["a"].rows("node", "list") if row["status"] == "down"], ["c"])
            ip("-n", cluster["a"].netns, "address", "delete", f"{SERVER}/32", "dev", "lo")
            stage.expect_served("c")
            stays(lambda: [node.name for node in cluster if node.has(EXCLUSIVE)], ["a"], until=after(4), every=0.1)
            eventually(lambda: stage.witness.answering(EXCLUSIVE), ["a"])
            for node in (cluster["a"], cluster["b"]):
                eventually(lambda at=node: at.vipctl("vip", "show", STATELESS[0]), lambda row: row["served"] and not row["outage"])
            ip("-n", cluster["a"].netns, "address", "add", SERVER, "dev", "lo")
            stage.play("expect_served a; heal; expect_leased")


@pytest.mark.release
@pytest.mark.parametrize("frozen", [pytest.param("a", marks=pytest.mark.release), "b"])
def test_an_owner_whose_check_fails_gives_up_the_vips_while_a_disk_hangs(frozen):
    """A node with a hanging disk does not resign here, because each node has a VIP that only it can hold."""
    with Cluster(2, CALM) as cluster:
        if cluster.own_disk(cluster[frozen]) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        cluster.start().wait_formed()
        stage = Outage(cluster)
        for number, node in enumerate(cluster):
            ip("-n", node.netns, "address", "add", SERVER, "dev", "lo")
            cluster.add_vip(f"10.77.1.{20 + number}/16", "--nodes", node.name)
        cluster["a"].vipctl("check", "add", "ready", "--ping", SERVER, "--every", "100ms")
        stage.add_vips("--require", "ready")

        with stage.observe():
            cluster.freeze(cluster[frozen].data)
            ip("-n", cluster["a"].netns, "address", "delete", f"{SERVER}/32", "dev", "lo")
            stage.expect_served("b")
            cluster.thaw(cluster[frozen].data)
            stage.play("expect_leased; expect_served b")


def test_a_survivor_runs_checks_hooks_routes_and_services_from_its_stored_log():
    with with_hooks(CALM) as cluster:
        stage = Outage(cluster)
        survivor = cluster["c"]
        (cluster.folder / "site").mkdir()
        (cluster.folder / "site" / "index.html").write_text("served")
        ready = cluster.folder / "ready"
        ready.touch()
        serve_folder(survivor.netns, "8080", cluster.folder / "site")
        survivor.vipctl("check", "add", "ready", "--file", ready, "--every", "100ms", "--all-failed", "release")
        stage.add_vips("--require", "ready", "--hook", "after-take=note,after-release=note")
        survivor.vipctl("vip", "set", STATELESS[0], "--route", "10.99.0.0/24 via 10.77.0.254")
        backends = ",".join(f"{node.ip4}:8080" for node in cluster)
        survivor.vipctl("service", "add", "site", "--allow", "all", "--vip", STATELESS[0], "--port", "80", "--to", backends)
        stage.wait_until_stored()

        with stage.observe():
            stage.play("cut_power abc; boot c; expect_served c; expect_by_link c; expect_exclusive_down")
            eventually(lambda: fetch(cluster, f"http://{STATELESS[0]}/"), "served")
            eventually(lambda: "10.99.0.0/24" in ip("-n", survivor.netns, "route").stdout)
            eventually(lambda: events(cluster, "c", STATELESS[0])[-1:], ["after-take"])
            eventually(lambda: read_metric(survivor, f'vipd_vip_without_quorum{{vip="{STATELESS[0]}"}}'), 1)
            eventually(lambda: "served-without-quorum" in [problem["cause"] for problem in survivor.vipctl("status")["problems"]])

            ready.unlink()
            stage.expect_silence()
            eventually(lambda: events(cluster, "c", STATELESS[0])[-1:], ["after-release"])
            eventually(lambda: "10.99.0.0/24" not in ip("-n", survivor.netns, "route").stdout)
            ready.touch()
            stage.expect_served("c")


@pytest.mark.release
@pytest.mark.parametrize("fence", ["nftables", pytest.param("addresses", marks=pytest.mark.release)])
def test_a_survivor_without_ebpf_serves_and_yields_to_a_stranger(fence):
    with Cluster(3) as cluster:
        cluster["c"].extra["fence"] = fence
        stage = Outage(cluster.start().wait_formed())
        stage.add_vips()
        stranger = Rogue(cluster)
        with stage.observe():
            stage.play("cut_power ab; expect_served c")
            with stranger.has(STATELESS[0]):
                eventually(lambda: [cluster["c"].has(address) for address in STATELESS], [False, False])
            stage.expect_served("c")


@pytest.mark.release
def test_a_survivor_that_cannot_forward_services_reports_an_outage():
    with Cluster(3, profile=CALM) as cluster:
        survivor = cluster["c"]
        survivor.extra["fence"] = "nftables"
        stage = Outage(cluster.start().wait_formed())
        stage.add_vips()
        survivor.vipctl("service", "add", "site", "--allow", "all", "--vip", STATELESS[0], "--port", "80", "--to", "10.77.0.250:8080")
        stage.wait_until_stored()

        with stage.observe():
            stage.play("cut_power ab; expect_served c; expect_by_link c")
            eventually(lambda: cluster.vip(STATELESS[0], at=survivor)["outage"])
            assert "c cannot forward service site" in cluster.vip(STATELESS[0], at=survivor)["serving_why"]
            assert cluster.vip(STATELESS[1], at=survivor)["served"]
            assert survivor.vipctl("explain", "service", "site")["cause"] == "cannot-forward-services"


def test_a_vip_that_must_exist_once_cannot_be_stateless():
    with Cluster(3) as cluster:
        stage = Outage(cluster.start().wait_formed())
        stage.add_vips()
        a = cluster["a"]
        a.vipctl("check", "add", "primary", "--file", cluster.folder / "primary", "--role", "yes")
        for refused in (
            ("vip", "set", STATELESS[0], "--require", "primary"),
            ("vip", "set", STATELESS[0], "--unit", "db.service"),
            ("vip", "set", STATELESS[0], "--stateless", "no"),
            ("vip", "set", EXCLUSIVE, "--group", "front"),
            ("vip", "add", "10.77.1.20/16", "--stateless", "yes", "--attach", "hcloud"),
            ("group", "set", "front", "--require", "primary"),
        ):
            a.vipctl(*refused, code=USAGE)

        document = cluster.folder / "exclusive.yaml"
        document.write_text(a.vipctl_raw("export").stdout.replace("stateless: true", "stateless: false"))
        stage.cut_power("c")
        cluster.wait_fenced(cluster["c"], a)
        a.vipctl("apply", "-f", document, code=USAGE)
        a.vipctl("vip", "del", STATELESS[0], code=USAGE)
        a.vipctl("drain", "c")  # That node does not learn of its drain either.
        a.vipctl("apply", "-f", document, code=USAGE)
        a.vipctl("apply", "-f", document, "--force")
        assert a.vipctl("vip", "show", STATELESS[0])["stateless"] is False


def test_a_pair_without_an_arbiter_is_redundant_while_all_its_vips_are_stateless():
    with Pair("none", profile=CALM) as pair:
        a, _ = pair.form()
        pair.add_vip(f"{STATELESS[0]}/16", "--name", "web", "--stateless", "yes")
        eventually(lambda: a.vipctl("status")["survives"], True)
        eventually(lambda: a.vipctl_raw("status").stdout, lambda text: "Redundancy: OK" in text and "rbiter" not in text)
        eventually(lambda: a.vipctl_raw("status").stdout, lambda text: "failover in about" in text and "xclusive" not in text)
        a.vipctl("vip", "set", "web", "--nodes", "a")
        eventually(lambda: [loss["node"] for loss in a.vipctl("status")["losses"]], ["a"])
        pair.add_vip(f"{EXCLUSIVE}/16")
        eventually(lambda: [loss["node"] for loss in a.vipctl("status")["losses"]], ["a", "b"])
