"""Renders the Helm chart. This needs no Kubernetes."""

import ipaddress
import json
import re
import shutil

import pytest
import yaml

from cluster import TOP, VIPD, run
from pods import CHART, HELM

pytestmark = pytest.mark.skipif(not HELM.exists(), reason="conda-forge's kubernetes-helm is missing: tests/install helm")


def render_text(**values):
    return run(HELM, "template", "vipd", CHART, "-n", "lb", "-f", "-", input=json.dumps(values), check=False)


def render(**values):
    done = render_text(**values)
    assert done.returncode == 0, done.stderr
    return {each["kind"]: each for each in yaml.safe_load_all(done.stdout) if each}


def get_pod(objects):
    return objects["DaemonSet"]["spec"]["template"]["spec"]


def list_rights(role):
    return {(resource, *rule.get("resourceNames", []), verb) for rule in role["rules"] for resource in rule["resources"]
            for verb in rule["verbs"]}


def test_the_defaults():
    objects = render()
    daemons, pod = objects["DaemonSet"]["spec"], get_pod(objects)
    [container] = pod["containers"]
    assert set(objects) == {"ConfigMap", "DaemonSet", "ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"}
    assert daemons["updateStrategy"]["rollingUpdate"] == {"maxSurge": 1, "maxUnavailable": 0} and "minReadySeconds" not in daemons
    assert pod["hostNetwork"] and pod["tolerations"] == [{"operator": "Exists"}]
    assert {volume["hostPath"]["path"] for volume in pod["volumes"] if "hostPath" in volume} == {"/var/lib/vipd-kubernetes", "/run/vipd"}
    assert container["image"] == f"localhost/vipd:{run(VIPD, '--version').stdout.split()[1]}"
    assert container["securityContext"]["capabilities"] == {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW", "BPF", "SYS_NICE", "IPC_LOCK"]}
    assert not {"livenessProbe", "ports"} & set(container) and "limits" not in container["resources"]


def test_the_daemon_may_be_allowed_to_raise_its_limits():
    [container] = get_pod(render(raiseLimits=True))["containers"]
    assert container["securityContext"]["capabilities"]["add"] == ["NET_ADMIN", "NET_RAW", "BPF", "SYS_NICE", "IPC_LOCK", "SYS_RESOURCE"]


def test_the_rights():
    objects = render()
    assert list_rights(objects["ClusterRole"]) == {
        ("nodes", "list"), ("nodes", "watch"),
        ("services", "list"), ("services", "watch"), ("services/status", "patch"), ("endpointslices", "list"),
        ("endpointslices", "watch"), ("events", "create")}
    assert {right for right in list_rights(objects["Role"])
            if right[0] == "secrets"} == {("secrets", "create"), ("secrets", "vipd", "get"), ("secrets", "vipd", "update")}


def test_pools_and_the_cluster_document_restart_nothing():
    pools = {"lan": {"addresses": ["10.0.0.200-10.0.0.250", "2001:db8::200/120"], "vip": {"bgp": True}}}
    document = {"voters": {"count": 3}, "settings": {"bgp": {"as": 4200000000}}}
    objects = render(pools=pools, cluster=document, classOnly=True, kubeProxy=False)
    data = objects["ConfigMap"]["data"]
    assert objects["DaemonSet"] == render()["DaemonSet"]
    assert (json.loads(data["pools"]), yaml.safe_load(data["cluster"])) == (pools, document)
    assert (data["clusterSetsVoters"], data["classOnly"], data["kubeProxy"]) == ("true", "true", "false")
    assert render(cluster="settings: {}\n")["ConfigMap"]["data"]["cluster"] == "settings: {}\n"


def test_the_values_of_the_pods():
    usual = {"nodeSelector": {"lb": "yes"}, "tolerations": [{"key": "x"}], "affinity": {"nodeAffinity": {}}}
    objects = render(node={"bgp": {"neighbors": ["10.0.0.1"]}}, image={"repository": "r/v", "tag": 1, "pullPolicy": "Never"},
                     podAnnotations={"a": "b"}, **usual)
    pod = get_pod(objects)
    [container] = pod["containers"]
    assert {key: pod[key] for key in usual} == usual and objects["DaemonSet"]["spec"]["template"]["metadata"]["annotations"] == {"a": "b"}
    assert (container["image"], container["imagePullPolicy"]) == ("r/v:1", "Never")
    assert [yaml.safe_load(each["value"]) for each in container["env"]
            if each["name"] == "VIPD_NODE_KEYS"] == [{"bgp": {"neighbors": ["10.0.0.1"]}}]


def test_with_the_hosts_daemon_the_pod_has_no_data_and_no_secret():
    objects = render(daemon="host")
    assert "secrets" not in str(objects["Role"]) and "vipd-kubernetes'" not in str(get_pod(objects)["volumes"])
    assert "NET_ADMIN" not in str(objects["DaemonSet"])


@pytest.mark.parametrize("values, complaint",
                         [({"daemon": "both"}, "daemon"), ({"node": {"listen": "x"}}, "listen"), ({"classOnly": "no"}, "classOnly"),
                          ({"kubeProxy": None}, "kubeProxy"), ({"raiseLimits": "false"}, "raiseLimits")])
def test_invalid_values_are_refused(values, complaint):
    done = render_text(**values)
    assert done.returncode != 0 and complaint in done.stderr


def read_notes(**values):
    text = run(HELM, "install", "vipd", CHART, "--dry-run=client", "-o", "json", "-f", "-", input=json.dumps(values)).stdout
    return json.loads(text)["info"]["notes"]


def test_all_mistakes_are_refused_at_once():
    done = render_text(nodeselector={"a": "b"}, pool={}, anchors=[], image={"pullpolicy": "Never"}, metrics={"enable": True},
                       pools={"wrong": {"adresses": ["10.0.0.1"]}, "bare": ["10.0.0.2"]})
    assert done.returncode != 0
    assert re.findall(r"The value (\S+) is unknown", done.stderr) == [
        "nodeselector", "pool", "image.pullpolicy", "metrics.enable", "pools.wrong.adresses"]
    assert re.findall(r"The pool (\w+) must", done.stderr) == ["bare", "wrong"]


def test_other_unknown_values_are_accepted_and_named_in_the_notes():
    notes = read_notes(anchors=[], tolerations=None, resources="")
    assert re.findall(r"WARNING: The value (\S+) is unknown", notes) == ["anchors"]


def test_no_valid_value_is_named_in_the_notes():
    pool = {"addresses": ["10.0.0.1"], "auto": False, "balance": True, "namespaces": ["a"], "nodeSelector": {"a": "b"}, "prefix-length": 24,
            "vip": {"bgp": True}}
    assert "WARNING" not in read_notes(pools={"lan": pool})


def test_the_schema_describes_each_value():
    schema = json.loads((CHART / "values.schema.json").read_text())
    assert set(schema["properties"]) == set(yaml.safe_load((CHART / "values.yaml").read_text()))


def get_metrics_port(**values):
    [container] = get_pod(render(**{"metrics": {"enabled": True}, **values}))["containers"]
    [port] = container["ports"]
    assert {"name": "VIPD_METRICS_PORT", "value": str(port["containerPort"])} in container["env"]
    return port


def test_the_pods_declare_the_port_that_the_pod_monitor_names():
    [endpoint] = render(metrics={"enabled": True, "podMonitor": True})["PodMonitor"]["spec"]["podMetricsEndpoints"]
    assert endpoint["port"] == get_metrics_port()["name"] == "metrics"
    assert (get_metrics_port()["containerPort"], get_metrics_port(metrics={"enabled": True, "port": 99})["containerPort"]) == (7401, 99)


def test_the_port_of_the_metrics_lets_a_new_pod_start_beside_the_old_one():
    updates = [{}, {"image": {"tag": "1"}}, {"image": {"tag": "2"}}, {"podAnnotations": {"restart": "1"}}, {"node": {"log": "info"}}]
    addresses = {ipaddress.ip_address(get_metrics_port(**values)["hostIP"]) for values in updates}
    assert len(addresses) == len(updates) and all(address.is_loopback for address in addresses)
    assert get_metrics_port(pools={"lan": {"addresses": ["10.0.0.1"]}}) == get_metrics_port()


def test_only_pods_with_a_port_may_be_deleted():
    assert ("pods", "delete") in list_rights(render(metrics={"enabled": True})["Role"]) - list_rights(render()["Role"])


def test_the_objects_of_the_prometheus_operator():
    assert not {"PodMonitor", "PrometheusRule"} & set(render(metrics={"enabled": True}))
    objects = render(metrics={"enabled": True, "podMonitor": True, "rules": True, "labels": {"release": "x"}})
    assert objects["PodMonitor"]["metadata"]["labels"]["release"] == objects["PrometheusRule"]["metadata"]["labels"]["release"] == "x"
    general, pools = objects["PrometheusRule"]["spec"]["groups"]
    assert [general] == yaml.safe_load((TOP / "cluster-examples/monitoring/vipd.rules.yml").read_text())["groups"]
    assert pools["name"] == "vipd-pools"


@pytest.mark.skipif(not shutil.which("promtool"), reason="no Prometheus here: tests/install monitoring")
def test_the_rules_for_pools_fire_after_five_minutes(tmp_path):
    metrics = ("vipd_pending_services", "vipd_pool_errors", "vipd_pool_addresses_used", "vipd_pool_addresses")
    clusters = {"calm": (0, 0, 8, 10), "pending": (1, 0, 8, 10), "invalid": (0, 1, 8, 10), "full": (0, 0, 9, 10)}
    alerts = {"pending": "VipdServicePending", "invalid": "VipdPoolInvalid", "full": "VipdPoolNearlyFull"}
    series = [{"series": f'{metric}{{cluster="{cluster}"}}', "values": f"{value}x10"}
              for cluster, values in clusters.items() for metric, value in zip(metrics, values)]
    firing = [{"labels": f'{{alertname="{alert}", cluster="{cluster}"}}', "value": 1} for cluster, alert in alerts.items()]
    checks = [{"expr": 'count by (alertname, cluster) (ALERTS{alertstate="firing"})', "eval_time": time, "exp_samples": samples}
              for time, samples in (("4m", []), ("6m", firing))]
    test = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(CHART / "rules/pools.yml")], "tests": [test]}))
    run("promtool", "test", "rules", tmp_path / "test.yml")


def test_the_archive_renders_like_the_folder(tmp_path):
    run(CHART.with_name("chart-archive"), tmp_path)
    [archive] = tmp_path.iterdir()
    values = ["--set", "metrics.enabled=true,metrics.rules=true"]
    assert run(HELM, "template", "vipd", archive, *values).stdout == run(HELM, "template", "vipd", CHART, *values).stdout
