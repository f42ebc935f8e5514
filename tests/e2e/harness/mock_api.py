"""As much of Kubernetes 1.26's API server as the chart's controller uses. It ignores selectors, and has one page for each list."""

import contextlib
import http.server
import json
import re
import socket
import socketserver
import ssl
import sys
import threading

from cluster import run

KINDS = {"services": "Service", "pods": "Pod", "configmaps": "ConfigMap", "leases": "Lease", "events": "Event",
         "endpointslices": "EndpointSlice", "nodes": "Node"}
PATH = re.compile(rf"(?:/namespaces/([^/]+))?/({'|'.join(KINDS)})\b(?:/([^/?]+))?")
FAILURE = {"kind": "Status"}


def merge(target, patch):
    if not isinstance(patch, dict) or not isinstance(target, dict):
        return patch
    return target | {key: merge(target.get(key), value) for key, value in patch.items()}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_arguments):
        pass

    def watch(self, kind):
        api = self.server
        n_seen = int(re.search(r"resourceVersion=(\d+)", self.path)[1])
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        while not api.is_closed:
            with api.news:
                api.news.wait_for(lambda: len(api.changes) > n_seen or api.is_closed)
                fresh, n_seen = api.changes[n_seen:], len(api.changes)
            self.wfile.write("".join(json.dumps(each) + "\n" for each in fresh if each["object"]["kind"] == kind).encode())

    def handle_request(self):
        namespace, resource, name = PATH.search(self.path).groups()
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if "spec.type" in self.path:
            status, value = 400, FAILURE
        elif "watch=true" in self.path:
            self.watch(KINDS[resource])
            return
        else:
            status, value = self.server.answer(self.command, KINDS[resource], namespace, name, body)
        text = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_PUT = do_POST = do_PATCH = handle_request


class MockApi(socketserver.ThreadingTCPServer):
    """It listens on the loopback interface of the namespace in which it is made, and writes its ca.crt to `account`."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, account):
        super().__init__(("127.0.0.1", 0), Handler)
        self.account, self.connections, self.is_closed = account, [], False
        self.objects, self.changes, self.news = {}, [], threading.Condition()
        self.requests = []  # (method, kind, status), without the watches
        self.failures = []  # The next request with each (method, kind) fails.
        self.replace_authority()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        with self.news:
            self.is_closed = True
            self.news.notify_all()
        self.shutdown()
        self.server_close()

    def get_request(self):
        plain, address = super().get_request()
        connection = self.context.wrap_socket(plain, server_side=True, do_handshake_on_connect=False)
        self.connections.append(connection)
        return connection, address

    def handle_error(self, *arguments):
        if not isinstance(sys.exc_info()[1], OSError):  # The controller closes its watches.
            super().handle_error(*arguments)

    def replace_authority(self):
        """Also ends all connections."""
        certificate, key = self.account / "new.crt", self.account / "server.key"
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=api",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.context = context
        certificate.rename(self.account / "ca.crt")
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def put(self, kind, namespace, name, value):
        with self.news:
            version = str(len(self.changes) + 1)
            metadata = {"uid": f"{kind}.{namespace}.{name}", "namespace": namespace, "name": name, "resourceVersion": version}
            stored = self.objects[kind, namespace, name] = merge(value, {"kind": kind, "metadata": metadata})
            self.changes.append({"type": "MODIFIED", "object": stored})
            self.news.notify_all()
            return stored

    def list(self, kind):
        with self.news:
            return [value for key, value in self.objects.items() if key[0] == kind]

    def decide(self, method, kind, namespace, name, body):
        if (method, kind) in self.failures:
            self.failures.remove((method, kind))
            return 500, FAILURE
        if method == "GET" and not name:
            return 200, {"kind": f"{kind}List", "metadata": {"resourceVersion": str(len(self.changes))}, "items": self.list(kind)}
        if method == "POST":
            return 201, self.put(kind, namespace, body["metadata"].get("name", str(len(self.changes))), body)
        stored = self.objects.get((kind, namespace, name))
        if stored is None:
            return 404, FAILURE
        if method == "GET":
            return 200, stored
        if body.get("metadata", {}).get("resourceVersion") not in (None, stored["metadata"]["resourceVersion"]):
            return 409, FAILURE
        return 200, self.put(kind, namespace, name, merge(stored, body) if method == "PATCH" else body)

    def answer(self, method, kind, *request):
        with self.news:
            status, value = self.decide(method, kind, *request)
            self.requests.append((method, kind, status))
            return status, value
