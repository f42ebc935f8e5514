"""The life of the chart's cluster with real pods: its nodes, its updates, and the faults of its surroundings."""

import json
import shutil
import time
import types

import pytest

import pod_fixtures
import tcx_programs
from cluster import BIN
from faulty_api import faulty_api
from pods import CHART, CLIENT, NAMESPACE, POOLS, PROGRAMS, SLOW_S, talk
from releases import BUILD_S, LAST_RELEASE, build_programs, extract_chart
from waits import after, eventually, stays
from witness import spawn

pytestmark = [pytest.mark.release, pytest.mark.exclusive, pytest.mark.limit(1200)]
lab, the_lab = pod_fixtures.lab, pod_fixtures.the_lab
DAEMON = ["vipd", "-c", "/run/vipd-pod/vipd.yaml"]
CONTROLLER = ["vipd-kubernetes", "control"]


def read_keys(lab, node=None):
    return {name: row["public_key"] for name, row in lab.rows("node", node).items()}


def read_moves(lab):
    return {name: (row["owner"], row["moved"]) for name, row in lab.rows("vip").items()}


def read_secret(lab):
    return (lab.get("secrets", "vipd", NAMESPACE) or {}).get("data")


def has_fence(lab, node):
    host = types.SimpleNamespace(netns=f"{lab.folder.name}-{node}")
    has_tcx = tcx_programs.kernel_supports_tcx() and tcx_programs.list_program_ids(host)
    return bool(has_tcx) or "bpf" in lab.on(node, "tc", "filter", "show", "dev", "eth0", "ingress").stdout


def wait_replaced(lab, node, old_key, asked):
    eventually(lambda: read_keys(lab, asked).get(node), lambda key: key not in (None, old_key), f"a new key of {node}", timeout=SLOW_S,
               every=0.5)


def test_one_installation_founds_one_cluster(lab):
    """The Secret of the former cluster is still there."""
    old_secret = read_secret(lab)
    lab.helm_uninstall()
    for node in lab.nodes:
        shutil.rmtree(lab.data(node))
    lab.helm_upgrade()
    keys = read_keys(lab)
    assert {pod["spec"]["nodeName"]: pod["metadata"]["annotations"]["vipd/public-key"] for pod in lab.list("pods", NAMESPACE)} == keys
    assert all(read_keys(lab, node) == keys for node in "abc") and read_secret(lab) != old_secret
    lab.serve("web")


def test_an_uninstallation_leaves_nothing_and_a_new_one_continues_the_cluster(lab):
    address, keys = lab.serve("web", annotations={"vipd/balance": "true"}, externalTrafficPolicy="Local"), read_keys(lab)
    assert all(has_fence(lab, node) for node in "abc")
    lab.helm_uninstall()
    stays(lambda: lab.list_holders(address), [])
    assert not any(has_fence(lab, node) or lab.find_pids(node, DAEMON) for node in "abc")
    lab.delete("secrets", "vipd", NAMESPACE)
    lab.helm_upgrade()
    assert read_keys(lab) == keys
    lab.wait_answer(address)


def test_an_update_moves_no_vip_and_breaks_no_connection(lab, say):
    plain = lab.serve("plain", externalTrafficPolicy="Local")
    balanced = lab.serve("balanced", annotations={"vipd/balance": "true"}, externalTrafficPolicy="Local")
    daemons = {node: lab.find_pids(node, DAEMON) for node in "abc"}
    with lab.connections(plain, 12) as kept, lab.connections(balanced, 12) as spread:
        assert lab.vipctl("vip", "move", "default.plain", "--wait")
        moves = read_moves(lab)
        with lab.traffic(plain) as answers, lab.traffic(balanced) as more_answers:
            lab.helm_upgrade(node={"log": "info"})
            lab.wait_rolled_out()
        assert all(lab.find_pids(node, DAEMON) != daemons[node] for node in "abc")
        assert read_moves(lab) == moves and all(talk(client) for client in [*kept, *spread])
        assert all(lab.on(node, "nft", "list", "tables").stdout.count("vipd-input") == 1 for node in "abc")
        assert "closing this host's servers" not in lab.read_logs()
    say(f"{(answers + more_answers).count(None)} of {len(answers + more_answers)} new connections failed")
    assert None not in answers + more_answers


def test_an_update_ends_although_a_node_reboots_meanwhile(lab):
    """Two new pods then become ready within seconds. With minReadySeconds, Kubernetes could forget to delete the last old pod."""
    address = lab.serve("web")
    lab.power_off("c")
    lab.helm_upgrade(wait=False, podAnnotations={"round": "2"})
    lab.power_on("c")
    lab.wait_rolled_out()
    lab.wait_members("abc")
    lab.wait_answer(address)


def test_a_restart_without_helm_ends_although_the_pods_declare_a_port(lab):
    address = lab.serve("web")
    lab.helm_upgrade(metrics={"enabled": True})
    lab.wait_rolled_out()
    daemons = {node: lab.find_pids(node, DAEMON) for node in "abc"}
    with lab.traffic(address) as answers:
        lab.lab("kubectl", "-n", NAMESPACE, "rollout", "restart", "ds/vipd")
        lab.wait_rolled_out()
    assert all(lab.find_pids(node, DAEMON) != daemons[node] for node in "abc")
    assert None not in answers


MISTAKES = {"nodeselector": {}, "pools": {**POOLS, "wrong": {"addresses": ["10.77.2.1"], "avoidBuggyIPs": True}}}


def test_an_installation_and_its_upgrades_refuse_mistakes(lab):
    assert "pools.wrong.avoidBuggyIPs is unknown" in lab.helm_try(**MISTAKES)
    assert "No Node has the labels" in lab.helm_try(nodeSelector={"kubernetes.io/os": "linx"})
    assert lab.helm_try(nodeSelector={"kubernetes.io/os": "linux", "kubernetes.io/hostname": "b"}) is None
    lab.helm_uninstall()
    assert "nodeselector is unknown" in lab.helm_try(**MISTAKES)
    assert lab.helm_try(anchors=[]) is None


@pytest.mark.limit(BUILD_S + 1200)
def test_an_installation_of_the_last_release_works_as_before_after_its_upgrade(lab, tmp_path):
    def remove_cluster():
        lab.helm_uninstall()
        for node in lab.nodes:
            shutil.rmtree(lab.data(node))

    lab.build_image("released", build_programs(LAST_RELEASE, *PROGRAMS))
    remove_cluster()
    try:
        image = {"repository": "localhost/released", "tag": "1", "pullPolicy": "Never"}
        lab.helm_upgrade(chart=extract_chart(LAST_RELEASE, tmp_path), image=image)
        lab.wait_members("abc")
        web = lab.serve("web")
        moves = read_moves(lab)

        with lab.connections(web, 6) as clients:
            lab.helm_upgrade()
            lab.wait_rolled_out()
            eventually(lambda: lab.vipctl("version")["format"], lambda data_format: data_format >= 11, every=0.5)
            assert read_moves(lab) == moves and all(talk(client) for client in clients)
        lab.wait_answer(web)
        lab.serve("second")
    finally:
        remove_cluster()


@pytest.mark.parametrize("script, complaint", [
    ('[ "$1" != --formats ] || exec echo 98 99', "runs only in 98 to 99"),
    ('[ "$1" != -c ] || exit 1', "the old pod takes over again"),
    ('[ "$1" != -c ] || { sleep 4; kill -USR2 $$; } &', "the old pod takes over again"),
], ids=["too-old", "crashes", "exits-late"])
def test_an_update_to_a_broken_image_leaves_the_old_pods_in_charge(lab, tmp_path, script, complaint):
    (tmp_path / "vipd").write_text(f'#!/bin/sh\n{script}\nexec real-vipd "$@"\n')
    (tmp_path / "vipd").chmod(0o755)
    shutil.copy(BIN / "vipd", tmp_path / "real-vipd")
    lab.lab("image", "broken", tmp_path / "vipd", tmp_path / "real-vipd", BIN / "vipctl", BIN / "vipd-kubernetes")
    addresses = [lab.serve(name) for name in ("one", "two", "three")]
    moves, old_pods = read_moves(lab), {pod["metadata"]["name"] for pod in lab.list("pods", NAMESPACE)}
    lab.helm_upgrade(wait=False, image={"repository": "localhost/broken", "tag": "1", "pullPolicy": "Never"})
    eventually(lab.read_logs, lambda logs: complaint in logs, every=0.5)
    stays(lambda: old_pods <= {pod["metadata"]["name"] for pod in lab.list("pods", NAMESPACE)}, until=after(15), every=1)
    lab.wait_members("abc")
    assert read_moves(lab) == moves and all(lab.ask(address) for address in addresses)


def test_the_supervisor_has_the_priority_of_the_daemon_and_the_controller_has_not(lab):
    """Otherwise other pods could delay a handover until the node's lease has expired."""
    def read_policy(command):
        return lab.on("a", "ps", "-o", "policy=", "-p", lab.find_pids("a", command)[0]).stdout.strip()

    assert (read_policy(["vipd-kubernetes"]), read_policy(CONTROLLER)) == (read_policy(DAEMON), "TS")


def test_the_supervisor_restarts_what_ends_or_hangs(lab):
    address, node = lab.serve("web"), lab.find_controller()
    daemon, supervisor = lab.find_pids(node, DAEMON)[0], lab.find_pids(node, ["vipd-kubernetes"])
    lab.on(node, "kill", "-KILL", *lab.find_pids(node, CONTROLLER))
    lab.serve("second")
    assert lab.find_pids(node, DAEMON)[0] == daemon
    lab.power_off("api")
    for signal in ("-KILL", "-STOP"):
        old = lab.find_pids(node, DAEMON)  # The second one is the daemon's launcher.
        lab.on(node, "kill", signal, old[0])
        eventually(lambda: lab.find_pids(node, DAEMON), lambda pids: len(pids) == 2 and not set(pids) & set(old), every=0.3)
        lab.wait_members("abc", node)
    lab.wait_answer(address)
    lab.power_on("api")
    assert lab.find_pids(node, ["vipd-kubernetes"]) == supervisor


def test_addresses_fail_over_without_the_api_server_and_without_a_quorum(lab):
    address = lab.serve("web", externalTrafficPolicy="Local")
    lab.power_off("api")
    for _ in range(2):
        [holder] = eventually(lambda: lab.list_holders(address), lambda holders: len(holders) == 1)
        lab.power_off(holder)
        lab.wait_answer(address)


def test_an_address_follows_its_pod_after_the_loss_of_two_nodes(lab, say):
    lab.deploy("solo", "b")
    address = lab.serve("solo", app="solo", externalTrafficPolicy="Local")
    eventually(lambda: lab.get("leases", "vipd", NAMESPACE)["metadata"]["annotations"].get("vipd/only-stateless"), "true")
    lab.power_off("b")
    lab.power_off("c")
    begun = time.monotonic()
    lab.deploy("solo", "a")
    eventually(lambda: lab.ask(address), lambda answer: answer and answer[0] == "a", timeout=SLOW_S)
    say(f"the address followed after {time.monotonic() - begun:.0f} s")
    lab.serve("new", app="solo")
    lab.power_on("b")
    lab.power_on("c")
    lab.wait_members("abc")


@pytest.mark.skipif(shutil.which("prometheus") is None, reason="Prometheus is not installed")
def test_prometheus_scrapes_the_pods_through_an_update_and_a_lost_address_fires_a_rule(lab, tmp_path):
    address = lab.serve("web")
    moves = read_moves(lab)
    lab.helm_upgrade(metrics={"enabled": True})
    lab.wait_rolled_out()
    lab.helm_upgrade(metrics={"enabled": True}, podAnnotations={"restart": "1"})
    lab.wait_rolled_out()
    assert read_moves(lab) == moves
    targets = [f"{pod['status']['podIP']}:{port['containerPort']}" for pod in lab.list("pods", NAMESPACE)
               for port in pod["spec"]["containers"][0]["ports"] if port["name"] == "metrics"]
    config = {"global": {"scrape_interval": "2s", "evaluation_interval": "2s"}, "rule_files": [str(CHART / "rules/*.yml")],
              "scrape_configs": [{"job_name": "vipd", "static_configs": [{"targets": targets, "labels": {"cluster": "lab"}}]}]}
    (tmp_path / "prometheus.yml").write_text(json.dumps(config))

    def query(expression):
        done = lab.on("client", "curl", "-s", "127.0.0.1:9090/api/v1/query", "--data-urlencode", f"query={expression}", check=False)
        return [row["value"][1] for row in json.loads(done.stdout)["data"]["result"]] if done.stdout.startswith("{") else None

    server = spawn(["ip", "netns", "exec", lab.client, "prometheus", f"--config.file={tmp_path}/prometheus.yml",
                    f"--storage.tsdb.path={tmp_path}/data", "--web.listen-address=127.0.0.1:9090", "--log.level=warn"])
    try:
        eventually(lambda: query("vipd_up"), ["1"] * 3, every=1)
        eventually(lambda: query('vipd_pool_addresses_used{family="ipv4"}'), ["1"], every=1)
        assert query('ALERTS{severity="page",alertstate="firing"}') == []
        lab.deploy("solo", "c")
        lab.serve("solo", app="solo", externalTrafficPolicy="Local")
        lab.power_off("c")
        eventually(lambda: query('ALERTS{alertname="VipOutage",vip="default.solo"}'), ["1"], every=1)
        lab.wait_answer(address)
    finally:
        server.terminate()
        server.wait()


def test_a_lost_secret_makes_no_second_cluster(lab):
    secret, keys = read_secret(lab), read_keys(lab)
    lab.delete("secrets", "vipd", NAMESPACE)
    eventually(lambda: read_secret(lab), secret, every=0.3)
    lab.power_off("a")
    lab.power_off("b")
    lab.power_off("c")
    lab.delete("secrets", "vipd", NAMESPACE)
    shutil.rmtree(lab.folder / "c")
    lab.power_on("c")
    eventually(lab.read_logs, lambda logs: "waits to be added" in logs.partition("/c/log")[2], timeout=SLOW_S, every=0.5)
    stays(lambda: (read_secret(lab), lab.find_pids("c", DAEMON)), (None, []), until=after(40), every=1)
    lab.power_on("a")
    lab.power_on("b")
    wait_replaced(lab, "c", keys["c"], "a")
    lab.wait_members("abc")
    assert read_secret(lab) == secret and read_keys(lab)["a"] == keys["a"]


def test_nodes_join_and_are_deleted(lab, say):
    address = lab.serve("web")
    try:
        lab.power_on("d")
        lab.power_on("e")
        lab.wait_members("abcde")
        eventually(lambda: lab.vipctl("settings")["voters"]["count"], 5)
        lab.power_off("d")
        lab.power_on("d", 44)
        eventually(lambda: lab.rows("node")["d"]["address"], "10.77.0.44:7400", timeout=SLOW_S, every=0.5)
        lab.wait_members("abcde")
    finally:
        for node in set(lab.nodes) & set("de"):
            lab.power_off(node)
            lab.delete("nodes", node, None)
            shutil.rmtree(lab.folder / node)
    lab.wait_members("abc")
    lab.vipctl("settings", "set", "voters.count=3")
    lab.wait_answer(address)


def test_a_reinstalled_damaged_or_removed_node_starts_as_a_new_one(lab):
    keys = read_keys(lab)
    lab.reinstall("c")
    wait_replaced(lab, "c", keys["c"], "a")
    lab.wait_members("abc")
    lab.power_off("b")
    (lab.data("b") / "data/vipd.db").write_bytes(b"damaged" * 9999)
    lab.power_on("b")
    wait_replaced(lab, "b", keys["b"], "a")
    lab.wait_members("abc")
    assert list(lab.data("b").glob("set-aside-*/vipd.db"))
    assert lab.vipctl("node", "remove", "a", "--force", node="b")
    wait_replaced(lab, "a", keys["a"], "b")
    lab.wait_members("abc")


def test_a_node_of_a_pair_is_reinstalled(lab):
    absent = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "NotIn", "values": ["c"]}]}
    lab.helm_upgrade(affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [absent]}}})
    lab.wait_members("ab")
    address, keys = lab.serve("web"), read_keys(lab)
    lab.reinstall("b")
    wait_replaced(lab, "b", keys["b"], "a")
    lab.wait_members("ab")
    lab.wait_answer(address)
    lab.serve("second")


def test_a_single_node_serves_addresses(lab):
    lab.helm_uninstall()
    for node in lab.nodes:
        shutil.rmtree(lab.data(node))
    lab.helm_upgrade(nodeSelector={"kubernetes.io/hostname": "a"})
    lab.wait_members("a")
    assert lab.list_holders(lab.serve("web")) == ["a"]


def test_the_controller_uses_the_hosts_own_daemons(lab):
    """The hosts' daemons have other names than their Nodes, and their directory is deleted at a restart, as under systemd."""
    peers = {f"host-{node}": f"10.77.0.{number}:7400" for number, node in enumerate("abc", 1)}
    script = f"setsid {BIN}/vipd -c /var/lib/own.yaml >>/var/log/own.log 2>&1 &"

    def stop_daemon(node):
        for pid in lab.find_pids(node, [str(BIN / "vipd"), "-c", "/var/lib/own.yaml"]):
            lab.on(node, "kill", pid, check=False)
        eventually(lambda: lab.find_pids(node, [str(BIN / "vipd"), "-c", "/var/lib/own.yaml"]), [], every=0.2)
        lab.on(node, "rm", "-r", "/run/vipd")

    lab.helm_uninstall()
    try:
        for node, name in zip("abc", peers):
            config = {"cluster": "own", "node": name, "listen": peers[name], "peers": peers, "control-group": "0",
                      "control": "/run/vipd/control.sock", "data": "/var/lib/own", "key-file": "/var/lib/own.key"}
            (lab.folder / node / "lib/own.yaml").write_text(json.dumps(config))
            lab.on(node, "sh", "-c", f"umask 077; echo {'5a' * 32} >/var/lib/own.key; {script}")
        lab.wait_members(peers)
        for node in "abc":
            lab.on(node, "sh", "-c", "chown -R 65534:65534 /run/vipd; chmod 750 /run/vipd")
        lab.helm_upgrade(daemon="host")
        lab.deploy("solo", "b")
        lab.serve("solo", app="solo", externalTrafficPolicy="Local")
        assert lab.rows("vip")["default.solo"]["nodes"] == ["host-b"]
        for node in "abc":
            stop_daemon(node)
            lab.on(node, "sh", "-c", script)
            lab.wait_members(peers)
        lab.serve("web")
    finally:
        lab.helm_uninstall()
        for node in "abc":
            stop_daemon(node)
            shutil.rmtree(lab.folder / node / "lib/own")


ROUTER = """router id 10.77.0.250;
protocol device {}
protocol kernel { ipv4 { export where source = RTS_BGP; }; }
template bgp node { local as 65000; ipv4 { import all; export none; }; }
""" + "".join(f"protocol bgp n{number} from node {{ neighbor 10.77.0.{number} as 65100; }}\n" for number in (1, 2, 3))


@pytest.mark.skipif(shutil.which("bird") is None, reason="BIRD is not installed")
def test_an_address_is_announced_by_bgp(lab, tmp_path):
    """The client's host is the router."""
    (tmp_path / "bird.conf").write_text(ROUTER)
    lab.lab("image", "routed", BIN / "vipd", BIN / "vipctl", BIN / "vipd-kubernetes", shutil.which("bird"))
    values = {"image": {"repository": "localhost/routed", "tag": "1", "pullPolicy": "Never"}, "node": {"bgp": {"neighbors": [CLIENT]}},
              "pools": {"far": {"addresses": ["192.0.2.8/30"], "vip": {"bgp": True}}}, "cluster": {"settings": {"bgp": {"as": 65100}}}}
    router = spawn(["ip", "netns", "exec", lab.client, "bird", "-f", "-c", tmp_path / "bird.conf", "-s", tmp_path / "bird.ctl"])
    try:
        lab.helm_upgrade(**values)
        lab.wait_rolled_out()
        assert lab.serve("web") == "192.0.2.8"
        lab.helm_upgrade(podAnnotations={"round": "2"}, **values)
        lab.wait_rolled_out()
        lab.wait_answer("192.0.2.8")
        lab.delete("services", "web")
        eventually(lambda: lab.vipctl("vip", "list"), [])
        lab.helm_upgrade(**{**values, "cluster": {"settings": {}}, "prune": True})
        eventually(lambda: lab.vipctl("settings")["bgp"]["as"], 0)
    finally:
        router.terminate()
        router.wait()


def test_ipvs_mode_is_reported(lab):
    [pod] = [pod["metadata"]["name"] for pod in lab.list("pods", NAMESPACE) if pod["spec"]["nodeName"] == "a"]
    lab.on("a", "ip", "link", "add", "kube-ipvs0", "type", "bridge")
    try:
        lab.wait_event(pod, "UnsupportedProxyMode", "pods", NAMESPACE)
    finally:
        lab.on("a", "ip", "link", "del", "kube-ipvs0")


def make_list(items=(), **metadata):
    return json.dumps({"kind": "ServiceList", "metadata": {"resourceVersion": "1", **metadata}, "items": items})


def answer_services(list_reply, watch_reply=(500, "")):
    def fault(handler):
        if not handler.path.startswith("/api/v1/services?"):
            return False
        handler.reply(*(watch_reply if "watch=" in handler.path else list_reply(handler.path) if callable(list_reply) else list_reply))
        return True

    return fault


GONE = json.dumps({"type": "ERROR", "object": {"kind": "Status", "code": 410}})
FAULTS = {
    "error": answer_services((500, json.dumps({"kind": "Status", "code": 500})), (200, GONE)),
    "forbidden": answer_services((403, json.dumps({"kind": "Status", "code": 403}))),
    "html": answer_services((200, "<html>Please log in</html>"), (200, "<html>")),
    "another kind": answer_services((200, "{}")),
    "truncated": answer_services((200, make_list()[:-1])),
    "second page fails": answer_services(lambda path: (410, "") if "continue=" in path else (200, make_list(**{"continue": "x"}))),
    "endless pages": answer_services((200, make_list(**{"continue": "x"}))),
    "oversized": answer_services((200, make_list([{"x": "y" * 30_000_000}])), (200, '{"type": "ADDED", "object": [' + "{}," * 9_000_000)),
    "malformed": answer_services((200, make_list([{"metadata": 7}]))),
}


def read_peak_mb(lab, node):
    status = lab.on(node, "cat", f"/proc/{lab.find_pids(node, CONTROLLER)[0]}/status").stdout
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def test_nothing_changes_while_the_api_server_misbehaves(lab, say):
    address = lab.serve("web")
    moves = read_moves(lab)
    with faulty_api(lab) as api:
        def list_times():
            return [at for at, _, path in api.requests
                    if path.startswith("/api/v1/services?") and "watch=" not in path and "continue=" not in path]

        eventually(list_times)
        for name, fault in FAULTS.items():
            api.set_fault(fault)
            stays(lambda: read_moves(lab), moves, f"the same VIPs after: {name}", until=lambda: len(list_times()) >= 2, every=0.3)
            assert lab.ask(address)
        api.set_fault(answer_services((429, json.dumps({"kind": "Status"}), {"Retry-After": "12"})))
        first, second = eventually(list_times, lambda times: len(times) >= 2)[:2]
        assert second - first >= 12
        lab.delete("services", "web")
        lab.expose("new", loadBalancerIP="10.77.1.60")
        stays(lambda: read_moves(lab), moves, until=after(3))
        api.set_fault(lambda _: time.sleep(3))  # The API server delays each reply.
        lab.wait_answer(lab.wait_addresses("new")[0])
        eventually(lambda: set(lab.rows("vip")), {"default.new"})
        peak_mb = read_peak_mb(lab, lab.find_controller())
    say(f"the controller's peak was {peak_mb:.0f} MB")
    assert peak_mb < 50
