#!/usr/bin/python3
"""An HTTP server and a mail server that receive notifications, and print each as a line of JSON.

Usage: inbox.py ADDRESS HTTP-PORT SMTP-PORT

HTTP: POST /refuse gets 404, /late gets 503, /hang gets no response, and /once gets none the first time. Other paths get 200.
      /picky gets 403 if it comes from the first host that has used it.
SMTP: recipients that begin with "no" are rejected. Those that begin with "later" are deferred the first time.
"""

import http.server
import json
import socketserver
import sys
import threading
import time
from typing import ClassVar


def print_json_line(**what):
    sys.stdout.write(json.dumps(what) + "\n")
    sys.stdout.flush()


class WebhookHandler(http.server.BaseHTTPRequestHandler):
    hung = False
    refused_host = None

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        print_json_line(by="http", path=self.path, body=body)
        if self.path == "/hang" or (self.path == "/once" and not WebhookHandler.hung):
            WebhookHandler.hung |= self.path == "/once"
            time.sleep(60)
        if self.path == "/picky" and WebhookHandler.refused_host is None:
            WebhookHandler.refused_host = self.client_address[0]
        picky_status = 403 if self.client_address[0] == WebhookHandler.refused_host else 200
        self.send_response({"/refuse": 404, "/late": 503, "/picky": picky_status}.get(self.path, 200))
        self.end_headers()
        self.wfile.write(b"no_service" if self.path in ("/refuse", "/late") else b"ok")

    def log_message(self, *_):
        pass


class SmtpHandler(socketserver.StreamRequestHandler):
    seen: ClassVar[set[str]] = set()

    def send_reply(self, line):
        self.wfile.write(line.encode() + b"\r\n")

    def handle(self):
        sender, to = None, []
        self.send_reply("220 inbox")
        for line in self.rfile:
            words = line.decode().strip()
            command = words[:4].upper()
            if command == "DATA":
                if not to:
                    self.send_reply("554 no recipients")
                    continue
                self.send_reply("354 go on")
                lines = []
                for text in self.rfile:
                    if text == b".\r\n":
                        break
                    lines.append(text.decode())
                print_json_line(by="smtp", sender=sender, to=to, body="".join(lines))
                self.send_reply("250 taken")
            elif command == "RCPT":
                address = words.partition("<")[2].rstrip(">")
                if address.startswith("no"):
                    self.send_reply("550 no such user")
                    continue
                if address.startswith("later") and address not in self.seen:
                    self.seen.add(address)
                    self.send_reply("451 greylisted: try again later")
                    continue
                to.append(address)
                self.send_reply("250 ok")
            elif command == "QUIT":
                self.send_reply("221 bye")
                return
            else:
                sender = words.partition("<")[2].partition(">")[0] if command == "MAIL" else sender
                self.send_reply("250 ok")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


def main():
    address, web, mail = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    threading.Thread(target=Server((address, mail), SmtpHandler).serve_forever, daemon=True).start()
    server = Server((address, web), WebhookHandler)
    print_json_line(by="ready")
    server.serve_forever()


if __name__ == "__main__":
    main()
