"""Runs an HTTP and an HTTPS server for keepalived's checkers to probe. Usage: backends.py CERTIFICATE-AND-KEY"""

import contextlib
import http.server
import ssl
import sys
import threading

HTTP, HTTPS = 8080, 8443
PAGES = {"/": (200, "all is well\n"), "/missing": (404, "nothing\n"), "/sum": (200, "hello")}


class PageHandler(http.server.BaseHTTPRequestHandler):
    """Serves PAGES. The path /host exists only for the virtual host www.example.org, and /sloppy has an invalid status line."""

    def do_GET(self):
        if self.path == "/sloppy":
            self.wfile.write(b"HTTP/1.1  200OK\r\n\r\n")
            return
        status, text = PAGES.get(self.path, (404, ""))
        if (self.path, self.headers["Host"]) == ("/host", "www.example.org"):
            status, text = 200, "it is me\n"
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class HttpsServer(http.server.ThreadingHTTPServer):
    def __init__(self, at, handler, certificate):
        super().__init__(at, handler)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(certificate)

    def finish_request(self, request, address):
        with contextlib.suppress(ssl.SSLError), self.tls.wrap_socket(request, server_side=True) as connection:
            super().finish_request(connection, address)


def main():
    servers = [http.server.ThreadingHTTPServer(("", HTTP), PageHandler), HttpsServer(("", HTTPS), PageHandler, sys.argv[1])]
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    print("ready", flush=True)
    threading.Event().wait()


if __name__ == "__main__":
    main()
