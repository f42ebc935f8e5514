"""Imitations of the APIs of Hetzner Cloud and AWS, written from their references, and a cluster whose VIPs they move.

The server listens in the namespace of the nodes' gateway. All settings of the programs, including that of the
instance metadata service, name this server."""

import contextlib
import hashlib
import hmac
import http.server
import ipaddress
import json
import pathlib
import re
import threading
import time
import urllib.parse

import kernel
from cluster import Cluster, ip, ip_batch, run

PROGRAMS = pathlib.Path(__file__).parents[3] / "src" / "programs" / "providers"
GATEWAY = "10.77.0.250"
PORT = 8080
URL = f"http://{GATEWAY}:{PORT}"
VIP = "203.0.113.5"
FIRST_SERVER_ID = 100
HOURLY_LIMIT = 3600
PAGE_SIZE_MAX = 50
AWS_SECRETS = {"KEY": "SECRET", "ROLEKEY": "ROLESECRET"}


def hetzner_error(status, code, message):
    return status, {"error": {"code": code, "message": message}}


def aws_error(code, message, status=400):
    return status, f"<Response><Errors><Error><Code>{code}</Code><Message>{message}</Message></Error></Errors></Response>"


class Hetzner:
    """Floating IPs. An assignment takes effect when its action ends, which is at the action's first poll."""

    def __init__(self, cloud):
        self.cloud = cloud
        self.floating_ips = [VIP, "2001:db8::/64"]
        self.actions = []
        self.n_locked_replies = 0
        self.remaining = HOURLY_LIMIT
        self.needs_unassign = False

    def get_server_id(self, address):
        name = self.cloud.at.get(address)
        return None if name is None else FIRST_SERVER_ID + self.cloud.names.index(name)

    def list_floating_ips(self, query):
        size = min(int(query["per_page"]), PAGE_SIZE_MAX)
        page = int(query["page"])
        ips = [{"id": i, "ip": address, "server": self.get_server_id(address)} for i, address in enumerate(self.floating_ips)]
        next_page = page + 1 if page * size < len(ips) else None
        return 200, {"floating_ips": ips[(page - 1) * size : page * size], "meta": {"pagination": {"next_page": next_page}}}

    def start_action(self, address, server_id):
        if self.n_locked_replies > 0:
            self.n_locked_replies -= 1
            return hetzner_error(423, "locked", "there is already an action running")
        if server_id is None:
            self.cloud.at.pop(address)
            return 201, {"action": {"id": 0, "status": "success"}}
        if self.get_server_id(address) == server_id or (self.needs_unassign and address in self.cloud.at):
            return hetzner_error(422, "floating_ip_assigned", "the Floating IP is already assigned")
        self.actions.append((address, self.cloud.names[server_id - FIRST_SERVER_ID]))
        return 201, {"action": {"id": len(self.actions), "status": "running"}}

    def reply(self, path, query, headers, body):
        if headers["Authorization"] != "Bearer secret":
            return hetzner_error(401, "unauthorized", "unable to authenticate")
        if path == "/v1/servers":
            names = [node.name for node in self.cloud if node.name == query["name"]]
            return 200, {"servers": [{"id": FIRST_SERVER_ID + self.cloud.names.index(name), "name": name} for name in names]}
        if path == "/v1/floating_ips":
            return self.list_floating_ips(query)
        if found := re.fullmatch(r"/v1/floating_ips/(\d+)/actions/(un)?assign", path):
            return self.start_action(self.floating_ips[int(found[1])], json.loads(body).get("server"))
        if found := re.fullmatch(r"/v1/floating_ips/actions/(\d+)", path):
            self.cloud.route_to_node(*self.actions[int(found[1]) - 1])
            return 200, {"action": {"id": int(found[1]), "status": "success"}}
        return hetzner_error(404, "not_found", "not found")


class Aws:
    """Route tables, and the instance metadata service. The clients' packets follow the table rtb-1."""

    def __init__(self, cloud):
        self.cloud = cloud
        self.tables = {"rtb-1": cloud.at, "rtb-2": {}}
        self.stale_tables = None  # what DescribeRouteTables shows instead of the present tables
        self.has_two_interfaces = False
        self.has_role = True
        self.is_read_only = False  # whether dry runs find that the permission to write is missing

    @staticmethod
    def is_signed(headers, body):
        key_id, scope, names, signature = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), SignedHeaders=(\S+), Signature=(\w+)", headers["Authorization"]
        ).groups()
        if key_id == "ROLEKEY" and (headers["X-Amz-Security-Token"] != "SESSION" or "x-amz-security-token" not in names):
            return False
        lines = [f"{name}:{headers[name]}" for name in names.split(";")]
        request = "\n".join(["POST", "/", "", *lines, "", names, hashlib.sha256(body).hexdigest()])
        text = "\n".join(["AWS4-HMAC-SHA256", headers["X-Amz-Date"], scope, hashlib.sha256(request.encode()).hexdigest()])
        digest = f"AWS4{AWS_SECRETS[key_id]}".encode()
        for part in [*scope.split("/"), text]:
            digest = hmac.digest(digest, part.encode(), "sha256")
        return digest.hex() == signature

    def describe(self, table_ids):
        items = ""
        for table_id in table_ids:
            routes = ""
            for address, name in (self.stale_tables or self.tables)[table_id].items():
                tag = "destinationIpv6CidrBlock" if ":" in address else "destinationCidrBlock"
                targets = f"<instanceId>i-{name}</instanceId><networkInterfaceId>eni-{name}</networkInterfaceId>"
                routes += f"<item><{tag}>{ipaddress.ip_network(address)}</{tag}>{targets}</item>"
            items += f"<item><routeTableId>{table_id}</routeTableId><routeSet>{routes}</routeSet></item>"
        return 200, f'<DescribeRouteTablesResponse xmlns="urn:ec2"><routeTableSet>{items}</routeTableSet></DescribeRouteTablesResponse>'

    def write(self, call):
        table = self.tables[call["RouteTableId"]]
        address = (call.get("DestinationCidrBlock") or call["DestinationIpv6CidrBlock"]).partition("/")[0]
        if call.get("DryRun") == "true":
            if self.is_read_only:
                return aws_error("UnauthorizedOperation", "You are not authorized to perform this operation", 403)
            return aws_error("DryRunOperation", "Request would have succeeded, but DryRun flag is set", 412)
        if "InstanceId" in call and self.has_two_interfaces:
            return aws_error("InvalidInstanceID", "There are multiple interfaces attached to the instance")
        if call["Action"] == "CreateRoute" and address in table:
            return aws_error("RouteAlreadyExists", "The route already exists")
        if call["Action"] == "ReplaceRoute" and address not in table:
            return aws_error("InvalidParameterValue", "There is no route defined. Use CreateRoute instead")
        name = (call.get("InstanceId") or call["NetworkInterfaceId"]).partition("-")[2]
        if table is self.cloud.at:
            self.cloud.route_to_node(address, name)
        table[address] = name
        return 200, "<Response><return>true</return></Response>"

    def reply(self, headers, body):
        call = dict(urllib.parse.parse_qsl(body.decode()))
        table_ids = [value for key, value in call.items() if key.startswith("RouteTableId")]
        if not self.is_signed(headers, body):
            return aws_error("AuthFailure", "AWS was not able to validate the provided access credentials", 401)
        for table_id in set(table_ids) - set(self.tables):
            return aws_error("InvalidRouteTableID.NotFound", f"The routeTable ID '{table_id}' does not exist")
        return self.describe(table_ids) if call["Action"] == "DescribeRouteTables" else self.write(call)

    def reply_with_metadata(self, method, path, headers, name):
        if (method, path) == ("PUT", "/latest/api/token") and headers["X-aws-ec2-metadata-token-ttl-seconds"]:
            return 200, "METADATA-TOKEN"
        if headers["X-aws-ec2-metadata-token"] != "METADATA-TOKEN":
            return 401, ""
        items = {"mac": "02:00:00:00:00:01", "network/interfaces/macs/02:00:00:00:00:01/interface-id": f"eni-{name}"}
        if self.has_role:
            items["iam/security-credentials/"] = "node"
            items["iam/security-credentials/node"] = {"AccessKeyId": "ROLEKEY", "SecretAccessKey": "ROLESECRET", "Token": "SESSION"}
        item = items.get(path.removeprefix("/latest/meta-data/"))
        return (404, "") if item is None else (200, item)


class Handler(http.server.BaseHTTPRequestHandler):
    def find_reply(self, body):
        cloud = self.server.cloud
        url = urllib.parse.urlsplit(self.path)
        name = next(node.name for node in cloud if node.ip4 == self.client_address[0])
        cloud.requests.append((time.monotonic(), name, url.path))
        if url.path.startswith("/latest/"):
            return cloud.aws.reply_with_metadata(self.command, url.path, self.headers, name)
        if cloud.next_replies:
            return cloud.next_replies.pop(0)
        if name in cloud.unserved:
            return 503, "<html><body>Service Unavailable<br></body></html>"
        if url.path.startswith("/v1/"):
            return cloud.hetzner.reply(url.path, dict(urllib.parse.parse_qsl(url.query)), self.headers, body)
        return cloud.aws.reply(self.headers, body)

    def handle_request(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        with self.server.cloud.lock:
            status, reply = self.find_reply(body)
        text = reply if isinstance(reply, str) else json.dumps(reply)
        self.send_response(status)
        self.send_header("RateLimit-Limit", str(HOURLY_LIMIT))
        self.send_header("RateLimit-Remaining", str(self.server.cloud.hetzner.remaining))
        self.send_header("Content-Length", str(len(text)))
        with contextlib.suppress(ConnectionError):  # The daemon kills the program when the VIP moves.
            self.end_headers()
            self.wfile.write(text.encode())

    do_GET = do_POST = do_PUT = handle_request  # noqa: N815

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


class Cloud(Cluster):
    """A cluster whose nodes have the programs hcloud and aws-route."""

    def __init__(self, n=3, **kwargs):
        super().__init__(n, **kwargs)
        self.lock = threading.Lock()
        self.n_resets = 0
        for node in self.nodes:
            ip_batch([f"route add default via {GATEWAY}"], node.netns)
            node.extra["hooks-dir"] = node.folder / "hooks.d"
            (node.folder / "hooks.d").mkdir(mode=0o755)
        self.reset_provider()
        self.server = kernel.inside(self.client, lambda: Server((GATEWAY, PORT), Handler))
        self.server.cloud = self
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def reset_provider(self):
        """Gives the provider its initial state, and the programs their default settings and an empty cache."""
        with self.lock:
            self.n_resets += 1
            self.at = {}  # address: the name of the node to which the provider sends it
            self.had = []  # nodes that still had an address when the provider sent it elsewhere
            self.requests = []  # (time, node's name, path)
            self.unserved = set()  # names of the nodes that get the HTTP status 503
            self.next_replies = []  # (status, body) for the next requests, whatever they are
            self.hetzner = Hetzner(self)
            self.aws = Aws(self)
        for node in self.nodes:
            self.configure_hcloud(node)
            self.configure_aws_route(node, f"table=rtb-1\ninstance=i-{node.name}\nkey=KEY\nsecret=SECRET\n")

    def install_shipped_program(self, node, name, settings):
        self.install_program(node, name, (PROGRAMS / name).read_text(), f"cache={node.folder}/cache-{self.n_resets}\n{settings}")

    def configure_hcloud(self, node, settings="token=secret\n"):
        self.install_shipped_program(node, "hcloud", f"# a comment\napi={URL}/v1\n{settings}")

    def configure_aws_route(self, node, settings):
        self.install_shipped_program(node, "aws-route", f"api={URL}\nmetadata={URL}\nregion=x\n{settings}")

    @staticmethod
    def install_program(node, name, text, settings=""):
        path = node.folder / "hooks.d" / name
        for file, content, mode in ((path, text, 0o755), (path.with_name(f"{name}.conf"), settings, 0o600)):
            temporary = node.folder / "new-file"
            temporary.write_text(content)
            temporary.chmod(mode)
            temporary.replace(file)

    def route_to_node(self, address, name):
        """Routes the address to the node. If another node with a running daemon still has the address,
        this records it as a fault. A node whose daemon was killed does not count, because the packet
        fence blocks its leftover address."""
        self.at[address] = name
        if ":" not in address:
            self.had += [node.name for node in self.nodes if node.name != name and node.running and node.has(address)]
            ip("-n", self.client, "route", "replace", f"{address}/32", "via", self[name].ip4)

    def answers_ping(self, address=VIP):
        return run("ip", "netns", "exec", self.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0

    def close(self):
        if hasattr(self, "server"):
            self.server.shutdown()
            self.server.server_close()
        super().close()
