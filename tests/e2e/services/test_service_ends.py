"""Tests, with real servers, that the client and the backend both learn when their connection through a
load-balanced service ends, even if neither sends anything."""

import contextlib
import glob
import os
import select
import shutil
import subprocess
import tempfile

import kernel
import pytest
from backend_host import Host
from cluster import CALM, Cluster, ip, wait_until
from local_clients import Scene
from traffic import start_script
from waits import wait_listening
from witness import spawn

FIRST, SECOND = "10.77.0.201", "10.77.0.202"
SUBSCRIBERS = 20
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")

# This client opens Redis subscriptions and waits forever. After each connection reset it prints the count so far.
SUBSCRIBE = """
import select, socket, sys
all = [socket.create_connection((sys.argv[1], int(sys.argv[2])), 5) for _ in range(int(sys.argv[3]))]
for one in all:
    one.sendall(b"SUBSCRIBE news\\r\\n")
    assert b"subscribe" in one.recv(100)
print("ready", flush=True)
for told in range(1, len(all) + 1):
    gone = select.select(all, [], [])[0][0]
    try: gone.recv(100)
    except ConnectionResetError: print(told, flush=True)
    all.remove(gone)
"""


@contextlib.contextmanager
def start_subscribers(netns, port):
    process = spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", SUBSCRIBE, "10.77.1.1", str(port), str(SUBSCRIBERS)],
                    stdout=subprocess.PIPE, text=True)  # fmt: skip
    try:
        assert process.stdout.readline() == "ready\n"
        yield process
    finally:
        process.kill()
        process.wait()


def start_redis(host, port):
    host.start_server("redis-server", "--port", str(port), "--protected-mode", "no", "--save", "", "--dir", "/tmp", "--bind", "0.0.0.0")
    wait_listening(host.netns, f":{port}")


def test_idle_clients_are_reset_when_their_backend_dies(say):
    """A backend host loses power. Its clients never send. They run outside the cluster, on the VIP's
    owner, and on another node."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        hosts = [Host(cluster, 201), Host(cluster, 202, vip="10.77.1.2")]
        for host, port in zip(hosts, (82, 81), strict=True):
            start_redis(host, port)
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "nat", "--allow", "all", "--vip", "web", "--port", "81", "--to", f"{SECOND}:81", "--wait")
        a.vipctl("service", "add", "direct", "--allow", "all", "--vip", "web", "--port", "82", "--to", FIRST, "--mode", "direct", "--wait")
        owner = cluster.owner("web")
        other = next(node for node in cluster if node is not owner)
        places = {"outside": cluster.client, "on another node": other.netns, "on the owner": owner.netns}
        waiting = {f"{mode}, {place}": stack.enter_context(start_subscribers(netns, port))
                   for mode, port in (("nat", 81), ("direct", 82)) for place, netns in places.items()}  # fmt: skip
        # Add replacement backends, because a service keeps using failed backends if it has no others.
        start_redis(Host(cluster, 203), 82)
        start_redis(Host(cluster, 204, vip="10.77.1.2"), 81)
        a.vipctl("service", "set", "nat", "--add", "10.77.0.204:81", "--wait")
        a.vipctl("service", "set", "direct", "--add", "10.77.0.203", "--wait")
        for host in hosts:
            ip("-n", host.netns, "link", "set", "eth0", "down")
        for name, process in waiting.items():
            for number in range(SUBSCRIBERS):
                assert process.stdout.readline() == f"{number + 1}\n", name

        def count_connections():
            return sum(row["connections"] for mode in ("nat", "direct") for row in a.vipctl("service", "show", mode)["backends"])

        wait_until(lambda: count_connections() == 0, "none is counted")
        a.vipctl("vip", "move", "web", "--to", other.name, "--wait")
        stack.enter_context(start_subscribers(cluster.client, 81))
        wait_until(lambda: count_connections() == SUBSCRIBERS, "the next owner counts these alone")


# This server sends its own address on each connection, and nothing more.
SILENT = """
import socket, sys
all = []
with socket.create_server((sys.argv[1], 8080), backlog=64) as server:
    while True:
        all.append(server.accept()[0])
        all[-1].sendall(sys.argv[1].encode() + b"\\n")
"""

# This client prints how many of its connections go to the given server, and then one line for each connection that is reset.
LISTEN = """
import select, socket, sys
all = [socket.create_connection(("10.77.1.1", 80), 120) for _ in range(30)]
print(sum(one.recv(100).decode().strip() == sys.argv[1] for one in all), flush=True)
while all:
    gone = select.select(all, [], [])[0][0]
    try: gone.recv(100)
    except ConnectionResetError: print("reset", flush=True)
    all.remove(gone)
"""


@pytest.mark.in_ci("True")
@pytest.mark.parametrize("translated", [False, True])
def test_clients_are_reset_when_the_owner_dies_with_their_backend(say, translated):
    """The backends run on the nodes. Clients in processes and containers on the VIP's next owner must get
    resets, just as clients outside the cluster do."""
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, 4, translated)
        for node in scene.cluster:
            stack.enter_context(start_script(node.netns, SILENT, node.ip4))
            wait_listening(node.netns, ":8080")
        pool = ",".join(f"{node.ip4}:8080" for node in scene.cluster)
        scene.a.vipctl("service", "add", "app", "--allow", "all", "--vip", "web", "--port", "80", "--to", pool, "--wait")
        netns = {"outside": scene.cluster.client, "process": scene.b.netns, "container": scene.box}
        clients = {name: stack.enter_context(start_script(at, LISTEN, scene.a.ip4)) for name, at in netns.items()}
        lost = {name: int(client.stdout.readline()) for name, client in clients.items()}
        say(f"connections to the owner's backend: {lost}")
        # The test waits for the flows to be copied to other nodes, because the rest would be lost with the
        # owner.
        known = f"vipd_service_flows_known {30 * len(clients)}\n"
        wait_until(lambda: known in scene.b.vipctl_raw("metrics").stdout, "the next owner knows all connections")
        scene.a.link("down")
        scene.a.kill()
        scene.cluster.wait_held("web", but=("a",))
        told = dict.fromkeys(clients, 0)

        def count_resets():
            for name, client in clients.items():
                while select.select([client.stdout.fileno()], [], [], 0)[0]:
                    told[name] += os.read(client.stdout.fileno(), 4096).count(b"\n")
            return told

        wait_until(lambda: count_resets() == lost, f"all of {lost} are reset, and not {told}")


def start_chat_service(cluster):
    """Starts the cluster with the VIP web and the service chat, which has one Redis backend. Returns node a."""
    start_redis(Host(cluster, 201, vip="10.77.1.2"), 81)
    a = cluster.start()["a"]
    cluster.wait_formed()
    a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
    a.vipctl("service", "add", "chat", "--allow", "all", "--vip", "web", "--port", "81", "--to", f"{FIRST}:81", "--wait")
    return a


@pytest.mark.in_ci("commands0")
@pytest.mark.parametrize("commands", [["vip disable web"], ["service del chat", "vip del web"], ["service del chat", "vip disable web"]])
def test_disabling_or_deleting_a_vip_resets_its_connections(say, commands):
    """The current owner must reset the connections, because the VIP gets no next owner that could do so
    later."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat_service(cluster)
        places = {"outside": cluster.client, "on the owner": cluster.owner("web").netns}
        waiting = {name: stack.enter_context(start_subscribers(netns, 81)) for name, netns in places.items()}
        for command in commands:
            a.vipctl(*command.split())
        for name, process in waiting.items():
            wait_until(lambda process=process: process.poll() == 0, f"{name}: all are told")
            assert len(process.stdout.readlines()) == SUBSCRIBERS, f"{name}: by a reset"
        servers = ["ip", "netns", "exec", f"{cluster.prefix}-201", "ss", "-Htn", "state", "established", "sport = :81"]
        wait_until(lambda: not subprocess.run(servers, capture_output=True, check=True).stdout, "the server is told")


@pytest.mark.release
@pytest.mark.exclusive
def test_deleted_vip_is_kept_until_clients_are_reset_on_a_busy_host(tmp_path):
    """On a busy host, the thread that probes the clients in order to reset them runs late. The VIP must
    not be released before then, because clients on the owner itself could no longer respond to the
    probes."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat_service(cluster)
        waiting = stack.enter_context(start_subscribers(cluster.owner("web").netns, 81))
        (tmp_path / "nothing").write_text("vips: {}\nservices: {}\n")
        with contextlib.ExitStack() as busy:
            for _ in range(2 * os.cpu_count()):
                hog = spawn(["nice", "-n", "-15", "sh", "-c", "echo; while :; do :; done"], stdout=subprocess.PIPE)
                busy.callback(hog.wait)
                busy.callback(hog.kill)
                hog.stdout.readline()
            a.vipctl("apply", "-f", str(tmp_path / "nothing"), "--prune", "--force")
        wait_until(lambda: waiting.poll() == 0, "all are told")


@pytest.mark.release
def test_unreachable_client_is_reset_once_it_is_reachable_again(say):
    """The client becomes reachable again only after the VIP has been released."""
    rules = "table inet own {\n chain in {\n type filter hook input priority 0\n ip saddr 10.77.1.1 drop\n }\n}\n"
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat_service(cluster)
        waiting = stack.enter_context(start_subscribers(cluster.watcher, 81))
        kernel.inside(cluster.watcher, lambda: subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True))
        a.vipctl("vip", "disable", "web", "--wait")
        assert cluster.owner("web") is None
        assert waiting.poll() is None, "nobody could tell them yet"
        kernel.inside(cluster.watcher, lambda: subprocess.run(["nft", "delete", "table", "inet", "own"], check=True))
        wait_until(lambda: waiting.poll() == 0, "all are told")


class Database:
    """Runs PostgreSQL on a host, together with a web page that serves as its health check."""

    def __init__(self, stack, host):
        self.folder = tempfile.mkdtemp(prefix="vipd-pg-")
        stack.callback(shutil.rmtree, self.folder)
        data = f"{self.folder}/data"
        shutil.chown(self.folder, "postgres", "postgres")
        user = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups"]
        make = [f"{POSTGRES}/initdb", "-D", data, "-U", "postgres", "-A", "trust", "--no-sync", "--locale", "C"]
        subprocess.run([*user, *make], check=True, stdout=subprocess.DEVNULL)
        with open(f"{data}/pg_hba.conf", "a") as rules:
            rules.write("host all all 10.77.0.0/16 trust\n")
        settings = ["listen_addresses=*", f"unix_socket_directories={self.folder}", "fsync=off"]
        self.server = host.start_server(*user, f"{POSTGRES}/postgres", "-D", data, *(word for one in settings for word in ("-c", one)))
        stack.callback(self.stop)
        self.page = f"{self.folder}/well"
        self.set_healthy(True)
        host.start_server("busybox", "httpd", "-f", "-p", "8000", "-h", self.folder)

    def set_healthy(self, well):
        if well:
            with open(self.page, "w") as page:
                page.write("well\n")
        else:
            os.unlink(self.page)

    def stop(self):
        self.server.terminate()
        self.server.wait()


@pytest.mark.release
def test_backend_is_reset_together_with_its_client(say):
    """PostgreSQL keeps running, but its health check fails. The interrupted transaction must not keep its locks."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        hosts = [Host(cluster, number, vip="10.77.1.2") for number in (201, 202)]
        bases = [Database(stack, host) for host in hosts]
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "db", "--wait")
        check = ["--http", "/well", "--check-port", "8000", "--every", "500ms"]
        a.vipctl("service", "add", "sql", "--allow", "all", "--vip", "db", "--port", "5432", "--to", f"{FIRST},{SECOND}=1", *check,
                 "--wait")

        def build_psql_command(*words, address="10.77.1.1"):
            return ["ip", "netns", "exec", cluster.client, "psql", "-h", address, "-U", "postgres", "-qAt", *words]

        for address in (FIRST, SECOND):
            query = build_psql_command("-c", "select 1", address=address)
            wait_until(lambda: subprocess.run(query, capture_output=True).returncode == 0, f"{address} serves")
            subprocess.run(build_psql_command("-c", "create table t as select 1 as n", address=address), check=True)
        client = spawn(build_psql_command(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        stack.callback(client.kill)
        print("begin; update t set n = 2; select inet_server_addr();", file=client.stdin, flush=True)
        server = client.stdout.readline().strip()
        bases[server == SECOND].set_healthy(False)
        done = subprocess.run(build_psql_command("-c", "set lock_timeout = '20s'; update t set n = 3", address=server), capture_output=True,
                              text=True)
        assert done.returncode == 0, done
        print("select 1;", file=client.stdin, flush=True)
        assert "closed" in client.stderr.readline()


# This client sends 20 DNS queries per second, each from a new port. It prints a line for each missing reply.
DNS_CLIENT = """
import socket, time
query = bytes.fromhex("1234010000010000000000000000020001")
while True:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.settimeout(5)
        one.connect(("10.77.1.1", 53))
        try:
            one.send(query)
            one.recv(512)
        except OSError: print("lost", flush=True)
    time.sleep(0.05)  # the client's pace
"""

# This server binds a UDP port and never replies.
SINK = "import signal, socket, sys; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('', int(sys.argv[1]))); signal.pause()"


@pytest.mark.release
def test_dead_udp_backends_stay_down_despite_icmp_rate_limits(say):
    """The backends' host keeps running, but rate-limits its ICMP errors to one per second for all ports
    together."""
    ports = {"dns": 53, "ntp": 123, "log": 514}
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        folder = tempfile.mkdtemp(prefix="vipd-named-")
        stack.callback(shutil.rmtree, folder)
        with open(f"{folder}/named.conf", "w") as config:
            options = f'directory "{folder}"; pid-file none; session-keyfile none; listen-on {{ any; }}; recursion no;'
            config.write(f"options {{ {options} }}; controls {{ }};")
        servers = []
        for number in (201, 202):
            host = Host(cluster, number, vip="10.77.1.2")
            host.servers[1].kill()  # This is the host's default server on port 53.
            host.servers[1].wait()
            servers.append([host.start_server("named", "-f", "-n", "1", "-c", f"{folder}/named.conf"),
                            *(host.start_server("/usr/bin/python3", "-c", SINK, str(port)) for port in (123, 514))])  # fmt: skip
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        for name, port in ports.items():
            a.vipctl("service", "add", name, "--allow", "all", "--vip", "web", "--port", f"{port}/udp", "--to", f"{FIRST},{SECOND}",
                     "--wait")

        def get_backend_states():
            return {name: a.vipctl("service", "show", name)["backends"][0]["state"] for name in ports}

        wait_until(lambda: set(get_backend_states().values()) == {"up"}, "all are up")
        for server in servers[0]:
            server.kill()
            server.wait()
        wait_until(lambda: set(get_backend_states().values()) == {"down"}, "each of them is found")
        client = stack.enter_context(start_script(cluster.client, DNS_CLIENT))
        rows = []
        # Because of the rate limit, many checks get no ICMP error. Half a minute very likely includes ten
        # such checks in a row, which must not mark the backend as up.
        for _ in range(60):
            rows.append(set(get_backend_states().values()))
            assert not select.select([client.stdout], [], [], 0.5)[0], "a question was lost"
        assert all(row == {"down"} for row in rows), rows
        show = a.vipctl("service", "show", "dns")
        assert "nothing is listening" in show["backends"][0]["why"], show
