"""What Kubernetes' and MetalLB's own end-to-end tests demand of a load balancer, with real pods."""

import contextlib
import shutil
import socket

import pytest

import pod_fixtures
from pods import CLIENT, CLIENT6, NAMESPACE, POOLS, describe_ports, talk
from speakers import announce
from waits import after, eventually, stays

pytestmark = [pytest.mark.release, pytest.mark.exclusive, pytest.mark.limit(900)]
lab, the_lab = pod_fixtures.lab, pod_fixtures.the_lab
LOCAL = {"externalTrafficPolicy": "Local"}
BALANCED = {"annotations": {"vipd/balance": "true"}, **LOCAL}


def annotate(lab, name, annotations):
    lab.patch("services", name, {"metadata": {"annotations": annotations}})


def ask_many(lab, address, count=40):
    """Returns the nodes whose pods have answered, and None if a connection has failed."""
    return {answer and answer[0] for answer in (lab.ask(address) for _ in range(count))}


def test_tcp_and_udp_on_one_port_and_no_other_port(lab):
    address = lab.serve("web", ports=[80, "80/UDP"])
    lab.wait_answer(address, udp=True)
    vip = lab.rows("vip")["default.web"]
    assert (vip["managed_by"], vip["stateless"], vip["ports"], vip["require"]) == ("kubernetes", True, ["80", "80/udp"], ["kube-proxy"])
    assert lab.get("services", "web")["status"]["loadBalancer"]["ingress"] == [{"ip": address, "ipMode": "VIP"}]
    assert address in lab.wait_event("web", "AddressAssigned")
    node_port = lab.get("services", "web")["spec"]["ports"][0]["nodePort"]
    for port in (10250, node_port):
        lab.connect("10.77.0.1", port).close()
        with pytest.raises(OSError):
            lab.connect(address, port)
    assert lab.vipctl("status")["problems"] == [] and "default.web" not in str(lab.vipctl("export"))


def test_the_address_stays_through_changes_and_is_reused_when_freed(lab):
    address = lab.serve("web")
    lab.patch("services", "web", {"spec": {"ports": describe_ports([81])}})
    lab.wait_answer(address, 81)
    eventually(lambda: lab.ask(address, 80), None)
    controller = lab.find_controller()
    lab.delete("pods", lab.get("leases", "vipd", NAMESPACE)["spec"]["holderIdentity"], NAMESPACE)
    eventually(lab.find_controller, lambda node: node not in (None, controller), every=0.3)
    lab.wait_rolled_out()
    stays(lambda: lab.read_addresses("web"), [address])
    lab.wait_answer(address, 81)
    lab.patch("services", "web", {"spec": {"type": "ClusterIP"}})
    eventually(lambda: lab.list_holders(address), [])
    assert lab.serve("next") == address
    lab.patch("services", "web", {"spec": {"type": "LoadBalancer"}})
    lab.wait_answer(lab.wait_addresses("web", lambda found: found and found != [address])[0], 81)


@pytest.mark.parametrize("options", [{}, BALANCED], ids=["plain", "balanced"])
def test_source_ranges_and_affinity(lab, options):
    address = lab.serve("web", sessionAffinity="ClientIP", loadBalancerSourceRanges=[f"{CLIENT}/32"], **options)
    eventually(lambda: ask_many(lab, address), lambda nodes: len(nodes) == 1 and None not in nodes)
    lab.patch("services", "web", {"spec": {"sessionAffinity": "None", "sessionAffinityConfig": None}})
    eventually(lambda: ask_many(lab, address), set("abc"))
    lab.patch("services", "web", {"spec": {"loadBalancerSourceRanges": ["10.77.9.0/24"]}})
    eventually(lambda: lab.ask(address), None)
    lab.patch("services", "web", {"spec": {"loadBalancerSourceRanges": None}})
    lab.wait_answer(address)


def test_a_service_without_pods_refuses_and_one_without_node_ports_works(lab):
    lab.expose("empty", app="nothing")
    address = lab.wait_addresses("empty")[0]

    def is_refused():
        with contextlib.suppress(socket.timeout):
            try:
                lab.connect(address).close()
            except OSError as error:
                return isinstance(error, ConnectionRefusedError)
        return False

    eventually(is_refused)
    assert lab.rows("vip")["default.empty"]["serving"] and set(lab.list_events("services", "empty")) <= {"AddressAssigned", "AddressHeld"}
    lab.serve("bare", allocateLoadBalancerNodePorts=False, **BALANCED)
    assert "node ports" in lab.wait_event("bare", "NotBalanced")


def test_pods_and_nodes_reach_the_address(lab):
    address = lab.serve("web")
    for node in "abc":
        lab.wait_answer(address, host=node)
    ask = ["kubectl", "exec", "deploy/web-b", "--", "sh", "-c", f"(echo; sleep 1) | nc -w 3 {address} 80"]
    eventually(lambda: lab.lab(*ask, check=False).stdout, lambda text: "web-" in text)


def test_local_keeps_the_clients_address_and_follows_the_pods(lab):
    lab.deploy("solo", "b")
    address = lab.serve("solo", app="solo", ports=[80, "53/UDP"], **LOCAL)
    assert lab.ask(address)[::2] == ("b", CLIENT) and lab.rows("vip")["default.solo"]["nodes"] == ["b"]
    health_port = lab.get("services", "solo")["spec"]["healthCheckNodePort"]
    for node, status in (("10.77.0.1", "503"), ("10.77.0.2", "200")):
        fetch = ["curl", "-so", "/dev/null", "-w", "%{http_code}", f"http://{node}:{health_port}/healthz"]
        eventually(lambda: lab.on("client", *fetch, check=False).stdout, status)
    assert lab.vipctl("status")["problems"] == []
    assert lab.vipctl("vip", "move", address, "--to", "b")  # A pin must not keep the VIP from following the pods.
    with lab.connect(address, 53, udp=True) as flow:
        eventually(lambda: talk(flow), lambda answer: answer and answer[0] == "b")
        lab.delete("deployments", "solo-b")
        eventually(lambda: lab.list("pods", query="labelSelector=app=solo"), [], every=0.3)
        stays(lambda: lab.rows("vip")["default.solo"]["nodes"], ["b"], until=after(3))
        lab.deploy("solo", "c")
        eventually(lambda: talk(flow), lambda answer: answer and answer[0] == "c")
    lab.wait_answer(address, expected=lambda answer: answer[::2] == ("c", CLIENT))
    lab.patch("services", "solo", {"spec": {"externalTrafficPolicy": "Cluster"}})
    eventually(lambda: lab.rows("vip")["default.solo"].get("nodes"), None)


@pytest.mark.parametrize("options", [{}, LOCAL, BALANCED], ids=["cluster", "local", "balanced"])
def test_a_rolling_update_of_the_application(lab, say, options):
    lab.deploy("shop", "a", linger_s=5)
    address = lab.serve("shop", app="shop", **options)
    with lab.traffic(address) as answers:
        for old, new in ("ab", "bc"):
            lab.deploy("shop", new, linger_s=5)
            lab.delete("deployments", f"shop-{old}")
            eventually(lambda: len(lab.list("pods", query="labelSelector=app=shop")), 1, every=0.3)
    say(f"{answers.count(None)} of {len(answers)} connections failed")
    assert answers.count(None) <= 0.05 * len(answers) and answers[-1][0] == "c"


def test_shared_addresses(lab):
    shared = {"vipd/share": "k", "vipd/addresses": "10.77.1.50"}
    lab.deploy("solo", "bc")
    lab.deploy("duo", "ab")
    lab.serve("first", app="solo", annotations=shared, **LOCAL)
    lab.serve("second", app="duo", ports=[81], annotations={"metallb.io/allow-shared-ip": "k"}, loadBalancerIP="10.77.1.50", **LOCAL)
    vip = lab.rows("vip")["default.first"]
    assert (vip["ports"], vip["nodes"]) == (["80", "81"], ["b"])
    lab.wait_answer("10.77.1.50")
    lab.expose("same-port", annotations=shared)
    lab.expose("other-key", ports=[82], annotations={**shared, "vipd/share": "x"})
    for name in ("same-port", "other-key"):
        lab.wait_event(name, "AddressInUse")
        assert lab.read_addresses(name) == []
    lab.delete("deployments", "duo-b")
    lab.wait_event("second", "NoEligibleNode")
    lab.delete("services", "first")
    lab.wait_addresses("same-port", ["10.77.1.50"])
    lab.wait_answer("10.77.1.50", 81, lambda answer: answer[0] == "a")


@pytest.mark.parametrize("options", [LOCAL, BALANCED], ids=["plain", "balanced"])
def test_dual_stack(lab, options):
    lab.expose("web", ipFamilyPolicy="RequireDualStack", **options)
    four, six = lab.wait_addresses("web")
    lab.wait_answer(four, expected=lambda answer: answer[2] == CLIENT)
    lab.wait_answer(six, expected=lambda answer: answer[2] == CLIENT6)
    assert set(lab.rows("vip")) == {"default.web", "default.web.v6"}
    lab.patch("services", "web", {"spec": {"ipFamilyPolicy": "SingleStack"}})
    lab.wait_addresses("web", [four])
    eventually(lambda: set(lab.rows("vip")), {"default.web"})


def test_classes(lab):
    lab.helm_upgrade(classOnly=True)
    lab.expose("ours", loadBalancerClass="vipd/vip")
    eventually(lambda: lab.wait_addresses("ours") and lab.get("configmaps", "vipd", NAMESPACE)["data"]["classOnly"], "true")
    lab.expose("theirs", loadBalancerClass="example.com/other")
    lab.expose("classless")
    lab.serve("later", loadBalancerClass="vipd/vip")
    assert lab.read_addresses("theirs") == lab.read_addresses("classless") == []
    lab.helm_upgrade()
    lab.wait_addresses("classless")
    assert lab.read_addresses("theirs") == []


def test_pools_by_name_and_namespace_with_chosen_nodes_and_interfaces(lab):
    if lab.get("namespaces", "shop", None) is None:
        lab.create("namespaces", {"metadata": {"name": "shop"}}, None)
    before = {pod["metadata"]["uid"] for pod in lab.list("pods", NAMESPACE)}
    named = {"addresses": ["10.77.2.0/31"], "auto": False,
             "vip": {"nodes": ["c"], "dev": "eth0", "failback": "after 10m", "reset-connections": False}}
    pools = {**POOLS, "named": named, "shop": {"addresses": ["10.77.3.7"], "namespaces": ["shop"]}}
    lab.helm_upgrade(pools=pools)
    assert lab.serve("one", annotations={"metallb.universe.tf/address-pool": "named"}) == "10.77.2.0"
    assert lab.list_holders("10.77.2.0") == ["c"] and lab.rows("vip")["default.one"]["reset_connections"] is False
    lab.expose("two", annotations={"vipd/pool": "named"}, ipFamilyPolicy="PreferDualStack")
    lab.wait_addresses("two", ["10.77.2.1"])
    lab.expose("three", annotations={"vipd/pool": "named"})
    lab.wait_event("three", "PoolExhausted")
    lab.expose("intruder", annotations={"vipd/addresses": "10.77.3.7"})
    lab.wait_event("intruder", "AddressNotInPool")
    lab.expose("till", namespace="shop")
    lab.wait_addresses("till", ["10.77.3.7"], "shop")

    lab.helm_upgrade(pools={**pools, "named": {"addresses": ["10.77.2.0/30", "fd77::2:0/127"], "auto": False}})
    lab.wait_addresses("two", ["10.77.2.1", "fd77::2:0"])
    lab.wait_addresses("three", ["10.77.2.2"])
    eventually(lambda: {"nodes", "reset_connections", "failback", "failback_ms"} & set(lab.rows("vip")["default.one"]), set())
    annotate(lab, "three", {"vipd/pool": "lan"})
    lab.wait_answer(lab.wait_addresses("three", ["10.77.1.10"])[0])
    eventually(lambda: lab.rows("vip").get("default.three", {}).get("address"), "10.77.1.10/16")
    assert {pod["metadata"]["uid"] for pod in lab.list("pods", NAMESPACE)} == before


@pytest.mark.parametrize("pools", [
    {"lan": {"addresses": ["10.77.1.99-10.77.1.10"]}},
    {"lan": {**POOLS["lan"], "vip": {"conflict": "surrender"}}},
    {"lan": {**POOLS["lan"], "vip": {"require": ["no-such-check"]}}},
    {**POOLS, "inside": {"addresses": ["10.77.1.0/28"]}},
], ids=["range", "attribute", "check", "overlap"])
def test_an_invalid_pool_changes_nothing(lab, pools):
    address = lab.serve("old")
    lab.delete("events", namespace=NAMESPACE)
    lab.helm_upgrade(pools=pools)
    lab.wait_event("vipd", "InvalidPool", "configmaps", NAMESPACE)
    assert lab.serve("new") == "10.77.1.11" and lab.ask(address)


def test_a_service_keeps_an_address_whose_pool_is_deleted_or_whose_annotation_is_invalid(lab):
    address = lab.serve("web")
    annotate(lab, "web", {"vipd/addresses": "banana"})
    assert "banana" in lab.wait_event("web", "AddressNotInPool")
    annotate(lab, "web", {"vipd/addresses": None})
    lab.helm_upgrade(pools={"other": {"addresses": ["10.77.4.1"]}})
    eventually(lambda: lab.list_events("services", "web")["AddressNotInPool"] and lab.list("events",
                                                                                           query="fieldSelector=reason=AddressNotInPool"),
               lambda events: any(address in event["message"] for event in events), every=0.3)
    assert lab.serve("new") == "10.77.4.1" and lab.read_addresses("web") == [address] and lab.ask(address)


def test_a_local_address_follows_its_pods_without_a_pool(lab):
    lab.deploy("solo", "a")
    address = lab.serve("solo", app="solo", **LOCAL)
    lab.helm_upgrade(pools={"other": {"addresses": ["10.77.4.1"]}})
    lab.wait_event("solo", "AddressNotInPool")
    lab.deploy("solo", "b")
    lab.delete("deployments", "solo-a")
    eventually(lambda: ask_many(lab, address, 3), {"b"})


def test_addresses_of_nodes_administrators_and_strangers(lab):
    assert lab.vipctl("vip", "add", "10.77.5.1/16", "--name", "default.web")
    try:
        low = ["10.77.0.0/30", "10.77.5.1-10.77.5.2", f"{CLIENT}/32"]
        lab.helm_upgrade(pools={"low": {"addresses": low},
                                "far": {"addresses": ["192.0.2.1"], "auto": False, "vip": {"dev": "absent0"}}})
        lab.expose("far", annotations={"vipd/pool": "far"})
        assert "no-interface" in lab.wait_event("far", "AddressNotHeld") and lab.read_addresses("far") == []
        assert lab.serve("web") == "10.77.5.2"
        assert [name for name in lab.rows("vip") if name.startswith("default.web-")]
        lab.expose("node", loadBalancerIP="10.77.0.2")
        lab.wait_event("node", "AddressInUse")
        lab.expose("stranger", loadBalancerIP=CLIENT)
        assert "address-conflict" in lab.wait_event("stranger", "AddressNotHeld") and lab.list_holders(CLIENT) == []
        assert lab.read_addresses("stranger") == []
    finally:
        lab.vipctl("vip", "del", "10.77.5.1")


def test_a_new_service_skips_the_address_of_a_host_and_shares_by_its_key(lab):
    lab.on("api", "ip", "address", "add", "10.77.1.10/32", "dev", "eth0")
    try:
        lab.expose("udp", ports=["53/UDP"], annotations={"metallb.io/allow-shared-ip": "dns"})
        lab.expose("tcp", ports=[53], annotations={"metallb.io/allow-shared-ip": "dns"})
        [address] = lab.wait_addresses("udp")
        assert address != "10.77.1.10" and lab.wait_addresses("tcp") == [address]
        lab.wait_answer(address, 53, udp=True)
        lab.wait_answer(address, 53)
    finally:
        lab.on("api", "ip", "address", "del", "10.77.1.10/32", "dev", "eth0")
    assert lab.serve("heir", annotations={"kube-vip.io/loadbalancerIPs": "10.77.1.10"}) == "10.77.1.10"


def test_an_address_follows_the_labels_and_conditions_of_nodes(lab):
    def set_labels(node, labels):
        lab.patch("nodes", node, {"metadata": {"labels": labels}}, None)

    def set_network(node, is_unavailable):
        conditions = [each for each in lab.get("nodes", node, None)["status"]["conditions"] if each["type"] != "NetworkUnavailable"]
        conditions.append({"type": "NetworkUnavailable", "status": str(is_unavailable)})
        lab.patch("nodes", f"{node}/status", {"status": {"conditions": conditions}}, None)

    excluded = "node.kubernetes.io/exclude-from-external-load-balancers"
    try:
        set_labels("b", {"role": "edge"})
        lab.helm_upgrade(pools={"edge": {"addresses": ["10.77.2.1"], "nodeSelector": {"role": "edge"}}})
        address = lab.serve("web")
        assert lab.rows("vip")["default.web"]["nodes"] == ["b"]
        set_labels("c", {"role": "edge"})
        set_labels("b", {excluded: ""})
        eventually(lambda: lab.list_holders(address), ["c"])
        set_network("c", True)
        eventually(lambda: lab.list_holders(address), ["b"])
        lab.wait_answer(address)
    finally:
        set_network("c", False)
        for node in "bc":
            set_labels(node, {"role": None, excluded: None})


def test_a_migration_from_metallb_edits_no_service(lab):
    """The client's host stands in for MetalLB's speaker, which answers for the address until it is deleted."""
    lab.helm_uninstall()
    lab.expose("web", annotations={"metallb.io/address-pool": "lan"})
    lab.patch("services", "web/status", {"status": {"loadBalancer": {"ingress": [{"ip": "10.77.1.77"}]}}})
    version = lab.get("services", "web")["metadata"]["resourceVersion"]
    lab.on("api", "ip", "address", "add", "10.77.1.77/32", "dev", "eth0")
    try:
        lab.helm_upgrade()
        lab.wait_event("web", "AddressNotHeld")
    finally:
        lab.on("api", "ip", "address", "del", "10.77.1.77/32", "dev", "eth0")
    lab.wait_answer("10.77.1.77")
    assert lab.get("services", "web")["metadata"]["resourceVersion"] == version


def uninstall_by_killing(lab):
    """k3s-uninstall.sh ends pods in this way."""
    supervisors = {node: lab.find_pids(node, ["vipd-kubernetes"]) for node in "abc"}
    for node, pids in supervisors.items():
        lab.on(node, "kill", "-STOP", *pids)
    lab.lab("helm", "uninstall", "vipd", "-n", NAMESPACE)
    eventually(lambda: lab.list("pods", NAMESPACE), lambda pods: all("deletionTimestamp" in pod["metadata"] for pod in pods), every=0.3)
    for node, pids in supervisors.items():
        lab.on(node, "kill", "-KILL", *pids)
    lab.helm_uninstall()


def test_a_migration_spreads_the_addresses_and_the_way_back_is_open(lab):
    addresses = [f"10.77.1.{number}" for number in (71, 72, 73)]

    def list_all_holders():
        return sorted(node for address in addresses for node in lab.list_holders(address))

    def wait_answers():
        lab.on("client", "ip", "neighbour", "flush", "all")
        for address in addresses:
            lab.wait_answer(address)

    lab.helm_uninstall()
    with contextlib.ExitStack() as speakers:
        for node, address in zip("abc", addresses):
            shutil.rmtree(lab.data(node))
            lab.expose(f"on-{node}")
            lab.patch("services", f"on-{node}/status", {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
            speakers.enter_context(lab.speaker(node, address))
        wait_answers()
        lab.helm_upgrade()
        eventually(list_all_holders, list("abc"), every=0.3)
        wait_answers()
        uninstall_by_killing(lab)
        eventually(list_all_holders, [], every=0.3)
        assert not any("vipd-input" in lab.on(node, "nft", "list", "tables").stdout for node in "abc")
        wait_answers()
    lab.helm_upgrade()


def test_the_addresses_of_an_exclusive_pool_are_free_after_the_pods_are_killed(lab):
    """A speaker takes the address on a node that never had it, and then kube-vip takes it on its former holder."""
    lab.helm_upgrade(pools={"lan": {**POOLS["lan"], "vip": {"stateless": False}}})
    address = lab.serve("web")
    [holder] = lab.list_holders(address)
    assert lab.rows("vip")["default.web"]["stateless"] is False
    uninstall_by_killing(lab)
    eventually(lambda: lab.list_holders(address), [], every=0.3)

    def ask_anew():
        lab.on("client", "ip", "neighbour", "flush", "all")
        return lab.ask(address)

    with lab.speaker(min(set("abc") - {holder}), address):
        eventually(ask_anew)
    lab.on(holder, "ip", "address", "add", f"{address}/32", "dev", "eth0")
    try:
        assert ask_anew() is None
        announce(f"{lab.folder.name}-{holder}", address)
        eventually(ask_anew)
    finally:
        lab.on(holder, "ip", "address", "del", f"{address}/32", "dev", "eth0")


def test_no_service_leads_to_kubelet(lab):
    """kubelet listens on all addresses."""
    lab.expose("ignored", ports=[10250])
    lab.patch("services", "ignored", {"metadata": {"labels": {"service.kubernetes.io/service-proxy-name": "other"}}})
    lab.wait_event("ignored", "IgnoredByKubeProxy")
    gaps = lab.serve("gaps", ports=[*range(100, 6400, 100), 10249, 10251])
    deleted = lab.serve("deleted", ports=[10250])

    def reaches(address):
        with contextlib.suppress(OSError), lab.connect(address, 10250):
            return True
        return False

    assert reaches("10.77.0.1") and "10249-10251" in lab.rows("vip")["default.gaps"]["ports"]
    assert not reaches(gaps) and not reaches(lab.read_addresses("ignored")[0])
    controllers = {node: lab.find_pids(node, ["vipd-kubernetes", "control"]) for node in "abc"}
    try:
        for node, pids in controllers.items():
            lab.on(node, "kill", "-STOP", *pids)
        lab.delete("services", "deleted")
        eventually(lambda: lab.ask(deleted, 10250), None)
        assert lab.list_holders(deleted) and not reaches(deleted)
    finally:
        for node, pids in controllers.items():
            lab.on(node, "kill", "-CONT", *pids)


def test_an_address_leaves_a_cordoned_node_and_a_pool_outside_the_subnet_is_served(lab):
    lab.helm_upgrade(pools={"far": {"addresses": ["192.0.2.1"]}})
    lab.on("client", "ip", "route", "replace", "192.0.2.1", "dev", "eth0")
    address = lab.serve("web")
    [holder] = lab.list_holders(address)
    try:
        lab.patch("nodes", holder, {"spec": {"unschedulable": True}}, None)
        [successor] = eventually(lambda: lab.list_holders(address), lambda holders: len(holders) == 1 and holder not in holders)
        lab.wait_answer(address)
        eventually(lambda: lab.lab("kubectl", "describe", "service", "web").stdout, lambda text: f"held by the node {successor}" in text,
                   every=0.5)
    finally:
        lab.patch("nodes", holder, {"spec": {"unschedulable": None}}, None)
        lab.on("client", "ip", "route", "del", "192.0.2.1")


def test_connections_outlive_a_move(lab):
    address = lab.serve("web", **LOCAL)
    with lab.connections(address, 12) as clients:
        assert lab.vipctl("vip", "move", "default.web", "--wait")
        assert lab.ask(address)[0] not in clients.values()
        assert [talk(client)[0] for client in clients] == list(clients.values())


def test_balanced_connections_use_all_nodes_and_outlive_the_holder(lab, say):
    address = lab.serve("web", ports=[80, "53/UDP"], **BALANCED)
    eventually(lambda: ask_many(lab, address), set("abc"))
    lab.wait_answer(address, 53, udp=True)
    assert {lab.ask(address)[2] for _ in range(20)} == {CLIENT} and "nodes" not in lab.rows("vip")["default.web"]
    assert {name: row["on_fail"] for name, row in lab.rows("service").items()} == {"default.web.80": "keep", "default.web.53.udp": "reset"}
    with lab.connections(address, 24) as clients:
        assert lab.vipctl("vip", "move", "default.web", "--wait")
        assert all(talk(client) for client in clients)
        [holder] = lab.list_holders(address)
        lab.power_off("api")
        lab.power_off(holder)
        others = [client for client, node in clients.items() if node != holder]
        assert others and all(talk(client) for client in others)
        say(f"{len(others)} of {len(others)} connections to other nodes outlived the holder")
    eventually(lambda: ask_many(lab, address), set("abc") - {holder})


def test_balancing_ends_with_its_annotation(lab):
    address = lab.serve("web", **BALANCED)
    annotate(lab, "web", {"vipd/balance": None})
    eventually(lambda: lab.rows("service"), {})
    eventually(lambda: ask_many(lab, address), set(lab.list_holders(address)))
    lab.expose("sctp", ports=["80/SCTP"], **BALANCED)
    assert "SCTP" in lab.wait_event("sctp", "NotBalanced")


def test_the_values_cluster_and_kube_proxy(lab):
    lab.serve("web")
    lab.helm_upgrade(kubeProxy=False, cluster={"settings": {"drain-timeout": "7s"}, "vips": {}})
    eventually(lambda: lab.vipctl("settings")["drain_timeout_ms"], 7000)
    eventually(lambda: lab.vipctl("check", "list"), [])
    lab.helm_upgrade(cluster={"settings": {"no-such-key": 1}})
    assert "no-such-key" in lab.wait_event("vipd", "InvalidCluster", "configmaps", NAMESPACE)
    lab.helm_upgrade(cluster={"settings": {}})
    eventually(lambda: lab.vipctl("settings")["drain_timeout_ms"], 30000)
    assert lab.rows("vip")["default.web"]["require"] == ["kube-proxy"]
