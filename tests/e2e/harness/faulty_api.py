"""A proxy between the chart's pods and the API server of a lab, which misbehaves on request."""

import contextlib
import http.client
import http.server
import ssl
import threading
import time

import kernel
from pods import API, CLIENT

PORT = 7443
REDIRECT = f"""table ip faulty {{
    chain output {{
        type nat hook output priority -110
        ip daddr 10.96.0.1 tcp dport 443 dnat to {CLIENT}:{PORT}
    }}
}}"""


class Handler(http.server.BaseHTTPRequestHandler):
    """It speaks HTTP/1.0, so the end of the connection ends a response."""

    def log_message(self, *_arguments):
        pass

    def reply(self, status, body, headers=None):
        self.send_response(status)
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body if isinstance(body, bytes) else body.encode())

    def forward(self, body):
        fault = self.server.fault
        with contextlib.closing(http.client.HTTPSConnection(API, 6443, context=self.server.trust, timeout=90)) as upstream:
            upstream.request(self.command, self.path, body,
                             {name: self.headers[name] for name in ("Authorization", "Content-Type") if name in self.headers})
            response = upstream.getresponse()
            self.reply(response.status, b"")
            self.server.open_sockets.add(self.connection)
            while fault is self.server.fault and (chunk := response.read1()):
                self.wfile.write(chunk)

    def handle_request(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((time.monotonic(), self.command, self.path))
        with contextlib.suppress(OSError, http.client.HTTPException):
            if self.server.fault is None or not self.server.fault(self):
                self.forward(body or None)

    do_GET = do_PUT = do_POST = do_PATCH = handle_request


class FaultyApi(http.server.ThreadingHTTPServer):
    """A fault is a function that gets the Handler, and returns True if it has answered the request."""

    def __init__(self, lab):
        super().__init__((CLIENT, PORT), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(lab.folder / "api.crt", lab.folder / "api.key")
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.trust, self.fault, self.requests, self.open_sockets = lab.trust, None, [], set()

    def handle_error(self, *_arguments):
        pass  # The controller closes the connections whose responses it rejects.

    def set_fault(self, fault):
        """Also ends the watches."""
        self.fault, self.requests = fault, []
        for connection in list(self.open_sockets):
            self.open_sockets.discard(connection)
            with contextlib.suppress(OSError):
                super(ssl.SSLSocket, connection).shutdown(2)


def reconnect_pods(lab):
    for node in lab.nodes:
        for pid in lab.find_pids(node, ["vipd-kubernetes", "control"]):
            lab.on(node, "kill", "-KILL", pid)


@contextlib.contextmanager
def faulty_api(lab):
    def start():
        server = FaultyApi(lab)
        threading.Thread(target=server.serve_forever, daemon=True).start()  # Its threads inherit the namespace.
        return server

    server = kernel.inside(lab.client, start)
    try:
        for node in lab.nodes:
            lab.on(node, "nft", "-f", "-", input=REDIRECT)
        reconnect_pods(lab)
        yield server
    finally:
        for node in lab.nodes:
            lab.on(node, "nft", "delete", "table", "ip", "faulty", check=False)
        server.set_fault(None)
        server.shutdown()
        server.server_close()
