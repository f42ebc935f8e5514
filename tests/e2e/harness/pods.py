"""Kubernetes with real pods (cluster-examples/kubernetes/lab), the chart in it, and a client outside."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import ssl
import threading
import time

import kernel
from cluster import BIN, TOP, run, wait_until
from speakers import answer_arp
from waits import eventually
from witness import compiled

LAB = TOP / "cluster-examples/kubernetes/lab"
CHART = TOP / "src/packages/chart"
HELM = pathlib.Path("/var/cache/vipd-tests/helm/bin/helm")
KUBERNETES = pathlib.Path("/var/cache/vipd-tests/kubernetes")
PROGRAMS = ("vipd", "vipctl", "vipd-kubernetes")
NAMESPACE = "vipd-system"
API, CLIENT, CLIENT6 = "10.77.0.240", "10.77.0.250", "fd77::250"
SLOW_S = 400  # Kubernetes needs minutes to notice that a Node is gone.
POOLS = {"lan": {"addresses": ["10.77.1.10-10.77.1.99", "fd77::1:10-fd77::1:99"]}}
GROUPS = {"deployments": "apis/apps/v1", "daemonsets": "apis/apps/v1", "leases": "apis/coordination.k8s.io/v1"}


def find_obstacle():
    """Returns why the lab cannot run here, or None."""
    if not (KUBERNETES / "bin/kubelet").exists() or not HELM.exists():
        return "conda-forge's kubernetes-server is missing, or its Helm: tests/install kubernetes"
    if shutil.which("containerd") is None:
        return "containerd is missing: tests/install kubernetes"
    return None


class ApiError(Exception):
    def __init__(self, status, text):
        super().__init__(f"{status}: {text}")
        self.status = status


class Lab:
    """With VIPD_LAB=DIR, it uses a lab that runs already, and leaves it running."""

    def __init__(self, nodes="abc"):
        self.is_borrowed = "VIPD_LAB" in os.environ
        self.folder = pathlib.Path(os.environ.get("VIPD_LAB", f"/var/tmp/vipd-lab-{os.urandom(3).hex()}"))
        self.client = f"{self.folder.name}-client"
        self.values = {}
        try:
            if not self.is_borrowed:
                self.lab("up", *nodes)
                self.lab("image", "server", compiled(TOP / "build/e2e", pathlib.Path(__file__).with_name("pod_server.c")))
                self.build_image("vipd")
        except BaseException:
            self.close()
            raise
        self.token = (self.folder / "tokens").read_text().split(",")[0]
        self.trust = ssl.create_default_context(cafile=self.folder / "api.crt")

    def close(self):
        if not self.is_borrowed:
            self.lab("down")

    def lab(self, *arguments, **options):
        return run(LAB, self.folder, *arguments, timeout=2 * SLOW_S, **options)

    def on(self, host, *command, **options):
        return self.lab("on", host, *command, **options)

    def build_image(self, name, programs=BIN):
        self.lab("image", name, *(programs / program for program in PROGRAMS))

    # ---------------------------------------------------------------- Hosts

    @property
    def nodes(self):
        return sorted(path.stem for path in self.folder.glob("?.pid"))

    def root(self, node):
        return pathlib.Path("/proc", (self.folder / f"{node}.pid").read_text().strip(), "root")

    def data(self, node):
        return self.folder / node / "lib/vipd-kubernetes"

    def pull_cable(self, host):
        run("ip", "-n", f"{self.folder.name}-lan", "link", "set", f"p-{host}", "down")

    def power_off(self, host):
        self.lab("power-off", host)

    def power_on(self, host, *last_number):
        self.lab("power-on", host, *last_number)
        if host == "api":
            wait_until(self.is_api_up, "the API server answers", timeout=SLOW_S, every=0.5)

    def reinstall(self, node):
        self.power_off(node)
        shutil.rmtree(self.folder / node)
        self.power_on(node)

    def find_pids(self, node, command):
        """Returns the processes of a node whose command line is that list of words, as the node numbers them, oldest first."""
        found = self.on(node, "pgrep", "--exact", "--full", " ".join(command), check=False).stdout
        return [int(pid) for pid in found.split()]

    def list_holders(self, address):
        return [node for node in self.nodes if any(each.text == address for each in kernel.addresses(f"{self.folder.name}-{node}"))]

    def read_logs(self):
        files = sorted(self.folder.glob(f"?/log/pods/{NAMESPACE}_*/vipd/*.log"))
        return "\n".join(f"== {file}\n" + "\n".join(file.read_text().splitlines()[-40:]) for file in files)

    # ---------------------------------------------------------------- The API server

    def request(self, method, path, body=None):
        def exchange():
            with contextlib.closing(http.client.HTTPSConnection(API, 6443, context=self.trust, timeout=60)) as connection:
                kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
                headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
                connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = connection.getresponse()
                return response.status, response.read().decode()

        status, text = kernel.inside(self.client, exchange)
        if status >= 300:
            raise ApiError(status, text)
        return json.loads(text)

    def is_api_up(self):
        with contextlib.suppress(OSError, ApiError):
            return bool(self.list("nodes", None))
        return False

    @staticmethod
    def path(resource, namespace, name=""):
        scope = f"/namespaces/{namespace}" if namespace else ""
        return f"/{GROUPS.get(resource, 'api/v1')}{scope}/{resource}" + (f"/{name}" if name else "")

    def get(self, resource, name, namespace="default"):
        """Returns the object, or None."""
        try:
            return self.request("GET", self.path(resource, namespace, name))
        except ApiError as error:
            if error.status != 404:
                raise
            return None

    def list(self, resource, namespace="default", query=""):
        return self.request("GET", f"{self.path(resource, namespace)}?{query}")["items"]

    def create(self, resource, body, namespace="default"):
        return self.request("POST", self.path(resource, namespace), body)

    def patch(self, resource, name, body, namespace="default"):
        return self.request("PATCH", self.path(resource, namespace, name), body)

    def delete(self, resource, name="", namespace="default"):
        return self.request("DELETE", self.path(resource, namespace, name))

    def list_events(self, resource, name, namespace="default"):
        """Returns the messages of vipd's events on an object, by their reasons."""
        uid = self.get(resource, name, namespace)["metadata"]["uid"]
        return {event["reason"]: event["message"]
                for event in self.list("events", namespace, f"fieldSelector=involvedObject.uid={uid},source=vipd")}

    def wait_event(self, name, reason, resource="services", namespace="default"):
        return eventually(lambda: self.list_events(resource, name, namespace), lambda events: reason in events, f"the event {reason}",
                          every=0.3)[reason]

    # ---------------------------------------------------------------- The chart

    def helm_upgrade(self, wait=True, chart=CHART, **values):
        """Installs or upgrades the chart. The values replace those of the last call."""
        self.values = {"image": {"tag": "1", "pullPolicy": "Never"}, "pools": POOLS, **values}
        self.lab("helm", "upgrade", "--install", "vipd", chart, "-n", NAMESPACE, "--create-namespace", "-f", "-",
                 *(["--wait", "--timeout", "10m"] if wait else []), input=json.dumps(self.values))

    def helm_uninstall(self):
        self.lab("helm", "uninstall", "vipd", "-n", NAMESPACE, "--ignore-not-found")
        self.values = {}
        eventually(lambda: self.list("pods", NAMESPACE), [], "no pod of the chart", timeout=SLOW_S, every=0.5)

    def helm_try(self, **values):
        """Returns Helm's complaint about an installation or upgrade with these values, or None. It changes nothing."""
        done = self.lab("helm", "upgrade", "--install", "vipd", CHART, "-n", NAMESPACE, "--dry-run=server", "-f", "-",
                        input=json.dumps(values), check=False)
        return done.stderr if done.returncode != 0 else None

    def is_rolled_out(self):
        daemons = self.get("daemonsets", "vipd", NAMESPACE)
        status = daemons["status"]
        counts = {status.get(key, 0) for key in ("desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable")}
        return status.get("observedGeneration") == daemons["metadata"]["generation"] and counts == {len(self.list("pods", NAMESPACE))}

    def wait_rolled_out(self):
        wait_until(self.is_rolled_out, "the pods of the chart are up to date", timeout=SLOW_S, every=0.5)

    def find_controller(self):
        """Returns the node whose pod holds the Lease, or None."""
        holder = self.get("leases", "vipd", NAMESPACE)["spec"].get("holderIdentity")
        pod = holder and self.get("pods", holder, NAMESPACE)
        return pod["spec"]["nodeName"] if pod else None

    def vipctl(self, *arguments, node=None):
        """Returns the JSON output, or None if the command fails."""
        socket_path = self.root(node or self.nodes[0]) / "run/vipd/control.sock"
        done = run(BIN / "vipctl", "-s", socket_path, "-o", "json", *arguments, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def rows(self, kind, node=None):
        return {row["name"]: row for row in self.vipctl(kind, "list", node=node) or []}

    def wait_members(self, names, node=None):
        def read_states():
            return {name: row["status"] for name, row in self.rows("node", node).items()}

        eventually(read_states, dict.fromkeys(names, "up"), f"the members {names}", timeout=SLOW_S, every=0.5)

    # ---------------------------------------------------------------- Applications

    def deploy(self, name, nodes, linger_s=1):
        """Runs one server on each of these nodes. Its pods have the label app=NAME."""
        container = {"name": "server", "image": "localhost/server:1", "imagePullPolicy": "Never", "command": ["pod_server"],
                     "env": [{"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
                             {"name": "LINGER", "value": str(linger_s)}]}
        for node in nodes:
            labels = {"app": name, "node": node}
            template = {"metadata": {"labels": labels},
                        "spec": {"nodeName": node, "containers": [container], "terminationGracePeriodSeconds": 300}}
            self.create("deployments",
                        {"metadata": {"name": f"{name}-{node}"}, "spec": {"selector": {"matchLabels": labels}, "template": template}})
        for node in nodes:
            eventually(lambda: self.get("deployments", f"{name}-{node}")["status"].get("readyReplicas"), 1, f"the pod {name}-{node}",
                       every=0.3)

    def expose(self, name, app="web", ports=(80,), annotations=None, labels=None, namespace="default", **spec):
        """Creates a Service of type LoadBalancer. A port is a number, or a string like "53/UDP"."""
        body = {"metadata": {"name": name, "annotations": annotations or {}, "labels": labels or {}},
                "spec": {"type": "LoadBalancer", "selector": {"app": app}, "ports": describe_ports(ports), **spec}}
        return self.create("services", body, namespace)

    def read_addresses(self, name, namespace="default"):
        return [entry["ip"] for entry in self.get("services", name, namespace)["status"]["loadBalancer"].get("ingress", [])]

    def wait_addresses(self, name, expected=bool, namespace="default"):
        return eventually(lambda: self.read_addresses(name, namespace), expected, f"the addresses of {name}", every=0.2)

    def serve(self, name, **options):
        """Creates a Service, and returns its first address when its first port answers."""
        self.expose(name, **options)
        address = self.wait_addresses(name)[0]
        # The client may still know a node's MAC address from an earlier test, and every node's kube-proxy would answer.
        eventually(lambda: self.list_holders(address), what=f"a holder of {address}", every=0.1)
        port = describe_ports(options.get("ports", [80]))[0]
        self.wait_answer(address, port["port"], udp=port["protocol"] == "UDP")
        return address

    # ---------------------------------------------------------------- The client

    def connect(self, address, port=80, udp=False, host="client", timeout_s=2):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        kind = socket.SOCK_DGRAM if udp else socket.SOCK_STREAM
        client = kernel.inside(f"{self.folder.name}-{host}", lambda: socket.socket(family, kind))
        client.settimeout(timeout_s)
        try:
            client.connect((address, port))
        except OSError:
            client.close()
            raise
        return client

    def ask(self, address, port=80, **options):
        """Returns (node, pod, client's address) from a new connection, or None."""
        with contextlib.suppress(OSError), self.connect(address, port, **options) as client:
            return talk(client)
        return None

    def wait_answer(self, address, port=80, expected=bool, **options):
        return eventually(lambda: self.ask(address, port, **options), lambda answer: answer and expected(answer),
                          f"an answer from {address}:{port}", every=0.1)

    @contextlib.contextmanager
    def traffic(self, address, port=80):
        """Makes new connections all the time. It yields the list of their answers, with None for a failure."""
        answers, stop = [], threading.Event()

        def ask_repeatedly():
            while not stop.wait(0.02):
                answers.append(self.ask(address, port, timeout_s=10))

        thread = threading.Thread(target=ask_repeatedly)
        thread.start()
        try:
            yield answers
        finally:
            stop.set()
            thread.join()

    def speaker(self, node, address):
        return answer_arp(f"{self.folder.name}-{node}", address)

    @contextlib.contextmanager
    def connections(self, address, count, port=80):
        """Yields open connections, each with the node of its pod."""
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self.connect(address, port, timeout_s=30)) for _ in range(count)]
            yield {client: talk(client)[0] for client in clients}


def describe_ports(ports):
    parts = [f"{port}/TCP".split("/") for port in ports]
    return [{"name": f"{part[1].lower()}-{part[0]}", "port": int(part[0]), "protocol": part[1], "targetPort": 8080} for part in parts]


def talk(client):
    """Returns (node, pod, client's address), or None if the connection is broken."""
    with contextlib.suppress(OSError):
        client.send(b"?")
        return tuple(client.recv(512).decode().split()) or None
    return None


def measure_s(action):
    begun = time.monotonic()
    action()
    return time.monotonic() - begun
