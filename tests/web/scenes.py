"""Fictitious clusters for testing the web page. A fake server replies as `vipctl web` would, without a daemon. The page itself is the
real one."""

import contextlib
import http.client
import http.server
import json
import pathlib
import random
import socket
import subprocess
import threading
import time
import urllib.parse

TOP = pathlib.Path(__file__).resolve().parents[2]
HOUR = 3600 * 1000


class Scene:
    """The state of a fictitious cluster: its status, and its lists of nodes, VIPs and events. A test may
    change them while the page is open."""

    def __init__(self, nodes=3, vips=8, cluster="prod", names=None):
        self.now = int(time.time() * 1000)
        self.rng = random.Random(7)
        self.events = []
        self.services = []
        self.away = None
        few = nodes <= 6
        self.nodes = [self.node(i, f"{'web' if few else 'rack'}{i + 1:0{1 if few else 2}}") for i in range(nodes)]
        self.nodes[0]["leader"] = True
        names = names or ["shop", "api", "mail", "database", "git", "cache", "login", "files"]
        self.vips = [self.vip(i, names[i] if i < len(names) else f"service-{i + 1}") for i in range(vips)]
        self.cluster = cluster
        self.problems, self.losses, self.checks, self.maintenance = [], [], [], None
        self.index = 4711

    def node(self, i, name):
        role = "voter" if i < 5 else "spare"
        return {"id": i + 1, "name": name, "address": f"10.1.0.{i + 1}:7400", "role": role, "status": "up", "leader": False,
                "lease_ms": 480, "vips": 0, "owns": 0, "witness": False, "since_ms": self.now - 90 * HOUR, "why": None,
                "version": "0.3.0"}  # fmt: skip

    def vip(self, i, name):
        node = self.nodes[i % len(self.nodes)]
        node["owns"] = node["vips"] = node["vips"] + 1
        reason, hours = ("prefer", "drain", "new", "rebalance")[i % 4], 3 + (i * 37) % 700
        return {"name": name, "address": f"10.1.{8 + i // 250}.{i % 250 + 1}/16", "dev": "eth0", "owner": node["name"], "state": "held",
                "since_ms": self.now - hours * HOUR, "state_since_ms": self.now - hours * HOUR, "reason": reason, "moved": i,
                "enabled": True, "stateless": i % 2 == 0,
                "clients": [{"protocol": "tcp", "port": 443, "attempts": 150, "answers": 148, "refusals": 2}]}  # fmt: skip

    def add_event(self, hours, kind, subject, text, severity="info", **more):
        row = {"at_ms": int(self.now - hours * HOUR), "kind": kind, "subject": subject, "text": text, "severity": severity, "over": False}
        self.events.append({**row, **more})

    def add_problem(self, check, text, **more):
        """Adds a problem in the format of the cluster's status: a message, and optionally a suggested command."""
        self.problems.append({"check": check, "ok": False, "text": text, **more})

    def fail_node(self, node, hours):
        """Marks the node as failed `hours` ago, and adds the matching problem and event."""
        node["status"] = "down"
        since = int(self.now - hours * HOUR)
        node["since_ms"] = since
        at = time.strftime("%H:%M:%S", time.localtime(since / 1000))
        self.add_problem("node", f"node {node['name']} is down since {at} (no heartbeats for {int(hours * 60)}m)", node=node["name"],
                         since_ms=since, effect="until the node is back, no other node can fail without an outage",
                         command=f"journalctl -u vipd  # on {node['name']}")  # fmt: skip
        self.add_event(hours, "fence", node["name"], f"node {node['name']} failed (heartbeat timeout)", "warning", part_of=f"{hours}")

    def move(self, vip, to, reason, hours=0.0, **more):
        """Moves the VIP to the node `to`, and records the move in the history."""
        name = vip["owner"]
        because = {"crash": f"{name} failed", "drain": f"{name} was drained or shut down", "manual": "moved manually"}.get(reason, reason)
        self.add_event(hours, "move", vip["name"], f"VIP {vip['name']} moved from {name} to {to}: {because}",
                       "warning" if reason == "crash" else "info", **{"from": name}, to=to, reason=reason, why=because, **more)  # fmt: skip
        for node in self.nodes:
            node["owns"] = node["vips"] = node["vips"] + (node["name"] == to) - (node["name"] == name)
        vip.update(owner=to, reason=reason, since_ms=int(self.now - hours * HOUR), state_since_ms=int(self.now - hours * HOUR))

    @property
    def history(self):
        return [{"number": i, "index": 100 + i, **row} for i, row in enumerate(sorted(self.events, key=lambda row: row["at_ms"]))]

    @property
    def status(self):
        counts = {state: sum(vip["state"] == state for vip in self.vips) for state in ("held", "moving", "unheld", "disabled")}
        first = self.nodes[0]["name"]
        return {"cluster": self.cluster, "quorum": True, "leader": first, "index": self.index, "nodes": self.nodes,
                "vips": {"total": len(self.vips), **counts}, "problems": self.problems, "survives": not self.losses,
                "losses": self.losses, "node": first, "version": "0.3.0", "local": False, "counters": {},
                **({"maintenance": self.maintenance} if self.maintenance else {})}  # fmt: skip

    def build_api_response(self, path, query):
        """Returns the JSON value for a path below /api, or None if the path does not exist."""
        part = path.split("/")
        if path in ("status", "services", "checks"):
            return getattr(self, path)
        if path == "vips":
            return self.vips
        if path == "history":
            since = self.now - int(query["since"][0].removesuffix("h")) * HOUR
            rows = [row for row in self.history if row["at_ms"] >= since and row["kind"] in query.get("kind", [row["kind"]])]
            return rows[-int(query["limit"][0]):]
        named = next((row for row in self.vips + self.nodes if row["name"] == part[-1]), None)
        if part[0] == "vips":
            return named and {**named, "history": [row for row in self.history if row["subject"] == named["name"]]}
        if path.startswith("explain/vip/"):
            return named and self.explain_vip(named)
        if path.startswith("explain/node/"):
            checks = [{"ok": True, "text": text} for text in ("it is in service", "it is not drained", "interface eth0 is up")]
            return named and {"node": named, "can_hold": True, "checks": checks}
        if path == "plan":
            moved = [vip for vip in self.vips if vip["owner"] in query.get("fail", [])]
            rows = [{"vip": vip["name"], "from": vip["owner"], "to": self.nodes[i % 3]["name"]} for i, vip in enumerate(moved)]
            plan = {"moves": len(moved), "quorum": True, "voters": 3, "voters_left": 2, "rows": rows[:1000], "nowhere": []}
            return plan | {"services": [{"name": "shop", "text": "12 connections would continue through web3"}]}
        return {"state": "none"} if path == "maintenance" else None

    def explain_vip(self, vip):
        because = {True: "chosen", False: "eligible, but the VIP has no reason to move"}
        rows = [{"node": node["name"], "chosen": node["name"] == vip["owner"]} for node in self.nodes]
        for row in rows:
            row["because"] = because[row["chosen"]]
        return {"vip": vip, "nodes": rows, "checks": [], "hosts": "Address conflict: none (policy: defend)"}


def find_free_port():
    """Returns an unused port below the ephemeral range, so that no outgoing connection takes it before it is used."""
    while True:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", random.randrange(10000, 32768)))
            return probe.getsockname()[1]


class Web:
    """Runs the real `vipctl web` on loopback with the given options. `url` is the address of its page."""

    def __init__(self, program, control, *options, port=None):
        self.port = port or find_free_port()
        words = [program, "-s", control, "web", "--listen", f"127.0.0.1:{self.port}", *options]
        self.process = subprocess.Popen([str(word) for word in words], stdout=subprocess.PIPE)
        self.url = self.process.stdout.readline().decode().split(" ")[0]
        if not self.url:
            self.__exit__()
            raise RuntimeError("vipctl web does not start")

    def get(self, path, method="GET", headers=None, **ways):
        """Sends an HTTP request, and returns the status, the headers and the body of the response."""
        kind = http.client.HTTPSConnection if ways else http.client.HTTPConnection
        connection = kind("127.0.0.1", self.port, timeout=60, **ways)
        try:
            connection.request(method, path, headers=headers or {})
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read().decode()
        finally:
            connection.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


def fetch_real_page(program):
    """Fetches the real page and its headers from `vipctl web`, which needs no daemon for that."""
    with Web(program, "/nonexistent") as web:
        _, headers, text = web.get("/")
        return text.encode(), {name: headers[name] for name in ("Content-Type", "Content-Security-Policy", "ETag")}


class Server:
    """Serves the real page with the data of a Scene. Use it as `with Server(VIPCTL, scene) as url: ...`."""

    def __init__(self, program, scene):
        self.page, self.headers = fetch_real_page(program)
        self.edition = 0
        server = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def send(self, status, body, sent):
                self.send_response(status)
                for name, value in {**sent, "Content-Length": len(body)}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body)

            def stream_events(self):
                self.send_response(200)
                self.send_header("Content-Type", "text/event-stream")
                self.send_header("Connection", "close")
                self.end_headers()
                edition = server.edition
                while not scene.ended and edition == server.edition:
                    event, data = ("away", scene.away) if scene.away else ("status", scene.status)
                    self.wfile.write(f"event: {event}\nid: {scene.index}\ndata: {json.dumps(data)}\n\n".encode())
                    time.sleep(0.3)  # The real server sends the status once per second.

            def do_GET(self):
                url = urllib.parse.urlsplit(self.path)
                if url.path == "/":
                    self.send(200, server.page, server.headers)
                elif url.path == "/events":
                    try:
                        self.stream_events()
                    except OSError:
                        self.close_connection = True
                else:
                    path = urllib.parse.unquote(url.path.removeprefix("/api/"))
                    found = scene.build_api_response(path, urllib.parse.parse_qs(url.query))
                    body = json.dumps(found if found is not None else {"error": "there is no such thing", "code": 6}).encode()
                    self.send(200 if found is not None else 404, body, {"Content-Type": "application/json"})

            do_HEAD = do_GET

        scene.ended = False
        self.scene = scene
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True

    def upgrade(self, old, new):
        """Imitates an upgrade of vipd-web to a version whose page has the text `new` in place of `old`."""
        self.page = self.page.replace(old.encode(), new.encode())
        self.headers = {**self.headers, "ETag": '"another"'}
        self.edition += 1  # This ends the open event streams.

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{self.server.server_port}/"

    def __exit__(self, *_):
        self.scene.ended = True
        self.server.shutdown()
        self.server.server_close()


# The predefined scenes follow.


def add_history_of_a_day(scene):
    """Adds the history of a quiet day: one node failed at night, and another was drained in the morning."""
    a, b, c = (node["name"] for node in scene.nodes[:3])
    scene.add_event(14.2, "fence", b, f"node {b} failed (heartbeat timeout)", "warning", part_of="night")
    for vip in [vip for vip in scene.vips if vip["owner"] == b]:
        scene.move(vip, a if scene.rng.random() < 0.5 else c, "crash", 14.2, gap_ms=510, part_of="night")
    scene.add_event(14.1, "admit", b, f"node {b} is back", "warning", over=True)
    scene.add_event(6.5, "drain", c, f"node {c} is drained", who="uid 0 on web1", part_of="morning")
    for i, vip in enumerate([vip for vip in scene.vips if vip["owner"] == c]):
        scene.move(vip, (a, b)[i % 2], "drain", 6.499 - i / 3600, held_ms=3, part_of="morning")
    scene.add_event(6.3, "undrain", c, f"node {c} is no longer drained", who="uid 0 on web1")
    for vip in scene.vips[:2]:
        scene.move(vip, c, "manual", 2.2, held_ms=4)
    scene.add_event(1.1, "vip-set", scene.vips[3]["name"], f"VIP {scene.vips[3]['name']}: prefer changed", who="uid 1000 on web2")
    until = int(scene.now - 9.7 * HOUR)
    scene.add_event(9.7, "outage", "", "no quorum for a time; VIPs shop, api, mail and 5 more were down for 13 s", "critical",
                    **{"from": until - 12900}, until=until, vips=[vip["name"] for vip in scene.vips], took_ms=12900)  # fmt: skip
    scene.move(scene.vips[4], b, "rebalance", 0.4, held_ms=3)
    return scene


def add_services(scene):
    def make_backend_row(i, state="up", why=""):
        connections = 112 + i * 7 if state == "up" else 0
        return {"address": f"10.1.2.{i}", "port": 8080, "weight": 100, "state": state, "connections": connections, "why": why}

    common = {"protocol": "tcp", "mode": "nat", "all_failed": False, "node": scene.nodes[0]["name"]}
    refused = make_backend_row(22, "down", "the connection was refused")
    scene.services = [
        {"name": "shop-https", "vips": ["shop"], "ports": [443],
         "backends": [make_backend_row(11), make_backend_row(12), make_backend_row(13)], **common},
        {"name": "api", "vips": ["api"], "ports": [80, 443], "backends": [make_backend_row(21), refused], **common},
    ]
    return scene


def add_checks(scene, fails=None):
    nodes = [node["name"] for node in scene.nodes]
    for name, needed in (("haproxy", ["shop", "api"]), ("postgres", ["database"])):
        failing = [fails] if fails and name == "haproxy" else []
        scene.checks.append({"name": name, "kind": "process", "nodes": {node: "fails" if node in failing else "passes" for node in nodes},
                             "outputs": {node: "no process haproxy" for node in failing}, "required_by": needed})  # fmt: skip
    return scene


def make_healthy_scene():
    return add_checks(add_services(add_history_of_a_day(Scene())))


def make_troubled_scene():
    """Returns a scene in which one node has just failed, another is being drained, and a check fails."""
    scene = add_services(add_history_of_a_day(Scene()))
    a, b, c = scene.nodes[:3]
    scene.nodes.append(scene.node(3, "web4"))
    add_checks(scene, "web4")
    scene.fail_node(b, 0.07)
    for vip in [vip for vip in scene.vips if vip["owner"] == b["name"]]:
        scene.move(vip, a["name"], "crash", 0.0699, gap_ms=504, part_of="0.07")
    c["status"] = "draining"
    scene.add_event(0.001, "drain", c["name"], f"node {c['name']} is drained", who="uid 0 on web1", part_of="now")
    leaving = [vip for vip in scene.vips if vip["owner"] == c["name"]]
    for vip in leaving[:1]:
        scene.move(vip, "web4", "drain", 0.0008, held_ms=3, part_of="now")
    scene.add_problem("checks", "check haproxy fails on web4 since 09:12:44: no process haproxy", node="web4",
                      since_ms=scene.now - HOUR,
                      effect="shop and 1 more VIP cannot run on a node where the check fails",
                      command="vipctl check show haproxy")  # fmt: skip
    lost = scene.vips[5]
    lost.update(state="unheld", why="no node that passes its checks can hold it now", owner=None)
    scene.add_problem("held", f"VIP {lost['name']} is not held by any node since 09:12:44: {lost['why']}", vip=lost["name"],
                      command=f"vipctl explain vip {lost['name']}")  # fmt: skip
    return scene


def make_large_scene():
    scene = Scene(nodes=64, vips=10000, cluster="frankfurt")
    for i in range(700):
        reason = ("rebalance", "drain", "prefer", "crash")[i % 4]
        scene.move(scene.vips[i * 13 % 10000], scene.nodes[(i * 5) % 64]["name"], reason, 23.5 * (i / 700) ** 0.7, held_ms=5)
    scene.nodes[17]["status"] = "drained"
    scene.fail_node(scene.nodes[40], 0.5)
    return scene


SCENES = {"calm": make_healthy_scene, "troubled": make_troubled_scene, "many": make_large_scene}
