"""Follows docs/recipes/kubernetes.md with real kubeadm, API servers and kubectl. There is no kubelet, so the test starts the servers."""

import shutil
import subprocess
import time

import pytest

from cluster import CALM, DONE, Cluster, run, wait_until
from kubeadm import PREFIX, needs_kubernetes, run_kubeadm_phase
from service_probes import read_metric
from waits import stays
from witness import spawn

VIP, ETCD_HOST = "10.77.1.1", "10.77.0.250"
ENDPOINT = f"--control-plane-endpoint={VIP}:6443"
WAIT_S = 240  # Three API servers start at once.
pytestmark = [needs_kubernetes, pytest.mark.exclusive, pytest.mark.release]


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as made:
        made.processes = []
        for node in made:
            node.extra["checks-dir"] = node.folder / "checks.d"
            node.extra["checks-dir"].mkdir(mode=0o755)
            node.exec("ip", "route", "add", "default", "via", ETCD_HOST)  # kubeadm chooses the interface by this route.
        made.start().wait_formed()
        try:
            yield made
        finally:
            for process in made.processes:
                process.kill()
                process.wait()


def start(cluster, netns, name, *command):
    with open(cluster.folder / f"{name}.log", "wb") as log:
        process = spawn(["ip", "netns", "exec", netns, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    cluster.processes.append(process)
    return process


def make_certificates(cluster):
    first = cluster["a"]
    run_kubeadm_phase(first, "certs", "ca")
    run("openssl", "genrsa", "-out", first.folder / "pki/sa.key", "2048")
    for node in cluster.nodes[1:]:
        shutil.copytree(first.folder / "pki", node.folder / "pki")
    for node in cluster:
        run_kubeadm_phase(node, "certs", "apiserver", ENDPOINT)
        shutil.copy(node.folder / "pki/ca.crt", node.extra["checks-dir"] / "kubernetes.pem")
    run_kubeadm_phase(first, "kubeconfig", "super-admin", ENDPOINT, "--kubeconfig-dir", cluster.folder)


def start_api_server(node):
    pki = node.folder / "pki"
    return start(node.cluster, node.netns, f"api-{node.name}", PREFIX / "bin/kube-apiserver", f"--etcd-servers=http://{ETCD_HOST}:2379",
                 f"--tls-cert-file={pki}/apiserver.crt", f"--tls-private-key-file={pki}/apiserver.key", f"--client-ca-file={pki}/ca.crt",
                 f"--service-account-key-file={pki}/sa.key", f"--service-account-signing-key-file={pki}/sa.key",
                 "--service-account-issuer=https://kubernetes.default.svc", "--service-cluster-ip-range=10.96.0.0/12",
                 "--authorization-mode=Node,RBAC")  # fmt: skip


def build_kubectl_command(cluster, *words):
    return ["env", "no_proxy=*", "NO_PROXY=*", PREFIX / "bin/kubectl", "--kubeconfig", cluster.folder / "super-admin.conf",
            "--cache-dir", cluster.folder / "cache", *words]  # fmt: skip


def kubectl(cluster, *words, netns=None):
    command = build_kubectl_command(cluster, "--request-timeout=20s", *words)
    return run("ip", "netns", "exec", netns or cluster.client, *command, check=False)


def wait_for_api(cluster):
    wait_until(lambda: kubectl(cluster, "get", "--raw", "/readyz").stdout == "ok", "the API answers at the VIP", timeout=WAIT_S)


@pytest.mark.parametrize("stateless", ["no", "yes"], ids=["exclusive", "stateless"])
def test_control_plane_behind_a_vip(cluster, say, stateless):
    a, b, c = cluster
    cluster.add_vip(f"{VIP}/16", "--name", "api", "--prefer", "a=100,b=50", "--stateless", stateless)
    make_certificates(cluster)
    names = run("openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", a.folder / "pki/apiserver.crt").stdout
    stays(lambda: a.has(VIP) and f"IP Address:{a.ip4}" in names and f"IP Address:{VIP}" in names)

    start(cluster, cluster.client, "etcd", "etcd", "--data-dir", cluster.folder / "etcd",
          "--listen-client-urls", f"http://{ETCD_HOST}:2379", "--advertise-client-urls", f"http://{ETCD_HOST}:2379")  # fmt: skip
    servers = {a: start_api_server(a)}
    wait_for_api(cluster)
    servers |= {node: start_api_server(node) for node in (b, c)}
    a.vipctl("check", "add", "api", "--http", "https://{address}:6443/readyz", "--ca", "kubernetes.pem")
    a.vipctl("vip", "set", "api", "--require", "api", "--force")
    wait_until(lambda: set(a.vipctl("check", "show", "api")["nodes"].values()) == {"passes"}, "all are ready", timeout=WAIT_S, every=0.5)
    wait_until(lambda: a.vipctl_raw("doctor").returncode == DONE, "doctor finds no problem", timeout=WAIT_S, every=0.5)

    def list_endpoints():
        path = "jsonpath={.endpoints[*].addresses[*]}"
        return sorted(kubectl(cluster, "get", "endpointslice", "kubernetes", "-o", path).stdout.split())

    wait_until(lambda: list_endpoints() == [node.ip4 for node in cluster], "each server advertises its own address", timeout=WAIT_S)

    cluster.move("api", a)
    servers[a].kill()
    killed = time.monotonic()
    (owner,) = cluster.wait_held("api", but=["a"])
    say(f"the VIP left a dead API server after {time.monotonic() - killed:.1f} s")
    wait_for_api(cluster)

    backends = ",".join(node.ip4 for node in cluster)
    a.vipctl("service", "add", "api", "--allow", "all", "--vip", "api", "--port", "6443", "--to", backends, "--https", "/readyz",
             "--ca", "kubernetes.pem")
    wait_until(lambda: [row["state"] for row in owner.vipctl("service", "show", "api")["backends"]] == ["down", "up", "up"],
               "the service knows the dead server", timeout=WAIT_S, every=0.5)  # fmt: skip
    for netns in (cluster.client, a.netns, b.netns, c.netns) * 2:
        done = kubectl(cluster, "get", "--raw", "/version", netns=netns)
        assert done.returncode == 0, done.stderr
    a.vipctl("service", "del", "api")

    wait_for_api(cluster)
    (owner,) = cluster.wait_held("api")
    standby = c if owner is b else b
    learned = read_metric(standby, "vipd_connections_learned_total")
    path = "/api/v1/namespaces?watch=1&resourceVersion=0"  # Debian's etcd is too old for a watch from the newest version.
    watch = start(cluster, cluster.client, "watch", *build_kubectl_command(cluster, "get", "--raw", path))
    output = wait_until((cluster.folder / "watch.log").read_text, "the watch runs", timeout=WAIT_S)
    assert "ADDED" in output
    wait_until(lambda: read_metric(standby, "vipd_connections_learned_total") > learned, "the watch is known", timeout=WAIT_S, every=0.1)
    owner.carry(False)
    owner.kill()
    wait_until(lambda: standby.has(VIP), "the VIP has moved", timeout=WAIT_S)
    moved = time.monotonic()
    wait_until(lambda: watch.poll() is not None, "the watch has ended", timeout=WAIT_S)
    say(f"a watch ended {time.monotonic() - moved:.1f} s after the VIP had left a node without power")
    assert "connection reset" in (cluster.folder / "watch.log").read_text()
    wait_for_api(cluster)
