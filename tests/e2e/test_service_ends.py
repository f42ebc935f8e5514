"""The end of a connection through a service reaches both of its ends, though neither speaks: with servers that people put behind one."""

import contextlib
import glob
import os
import select
import shutil
import subprocess
import tempfile

import kernel
import pytest
from cluster import CALM, Cluster, ip, wait_until
from test_balance import program
from test_services import Host
from test_services_local import Scene
from witness import spawn

FIRST, SECOND = "10.77.0.201", "10.77.0.202"
SUBSCRIBERS = 20
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")

# Subscribes, and waits for ever. A line as soon as one is told of its end, with how many are.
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
def subscribers(netns, port):
    process = spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", SUBSCRIBE, "10.77.1.1", str(port), str(SUBSCRIBERS)],
                    stdout=subprocess.PIPE, text=True)  # fmt: skip
    try:
        assert process.stdout.readline() == "ready\n"
        yield process
    finally:
        process.kill()
        process.wait()


def redis(host, port):
    return host.serve("redis-server", "--port", str(port), "--protected-mode", "no", "--save", "", "--dir", "/tmp", "--bind", "0.0.0.0")


def test_a_subscriber_is_told_that_its_server_is_dead(say):
    """A host loses its power. Its clients only listen, wherever they are."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        hosts = [Host(cluster, 201), Host(cluster, 202, vip="10.77.1.2")]
        for host, port in zip(hosts, (82, 81), strict=True):
            redis(host, port)
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        a.vipctl("service", "add", "nat", "--vip", "web", "--port", "81", "--to", f"{SECOND}:81", "--wait")
        a.vipctl("service", "add", "direct", "--vip", "web", "--port", "82", "--to", FIRST, "--mode", "direct", "--wait")
        owner = cluster.owner("web")
        other = next(node for node in cluster if node is not owner)
        places = {"outside": cluster.client, "on another node": other.netns, "on the owner": owner.netns}
        waiting = {f"{mode}, {place}": stack.enter_context(subscribers(netns, port))
                   for mode, port in (("nat", 81), ("direct", 82)) for place, netns in places.items()}  # fmt: skip
        # others take their place, so that these are not kept as the last ones that there are
        redis(Host(cluster, 203), 82)
        redis(Host(cluster, 204, vip="10.77.1.2"), 81)
        a.vipctl("service", "set", "nat", "--add", "10.77.0.204:81", "--wait")
        a.vipctl("service", "set", "direct", "--add", "10.77.0.203", "--wait")
        for host in hosts:
            ip("-n", host.netns, "link", "set", "eth0", "down")
        for name, process in waiting.items():
            for number in range(SUBSCRIBERS):
                assert process.stdout.readline() == f"{number + 1}\n", name

        def counted():
            return sum(row["connections"] for mode in ("nat", "direct") for row in a.vipctl("service", "show", mode)["backends"])

        wait_until(lambda: counted() == 0, 10, "none is counted")
        a.vipctl("vip", "move", "web", "--to", other.name, "--wait")
        stack.enter_context(subscribers(cluster.client, 81))
        wait_until(lambda: counted() == SUBSCRIBERS, 10, "the next owner counts these alone")


# Says who it is, and nothing more.
SILENT = """
import socket, sys
all = []
with socket.create_server((sys.argv[1], 8080), backlog=64) as server:
    while True:
        all.append(server.accept()[0])
        all[-1].sendall(sys.argv[1].encode() + b"\\n")
"""

# How many connections the server in question has; a line for each that is reset.
LISTEN = """
import select, socket, sys
all = [socket.create_connection(("10.77.1.1", 80), 5) for _ in range(30)]
print(sum(one.recv(100).decode().strip() == sys.argv[1] for one in all), flush=True)
while all:
    gone = select.select(all, [], [])[0][0]
    try: gone.recv(100)
    except ConnectionResetError: print("reset", flush=True)
    all.remove(gone)
"""


@pytest.mark.parametrize("translated", [False, True])
def test_the_owner_dies_with_its_backend(say, translated):
    """Backends are nodes. Clients on the next owner, its processes and its containers, hear of it as others do."""
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, 4, translated)
        for node in scene.cluster:
            stack.enter_context(program(node.netns, SILENT, node.ip4))
        pool = ",".join(f"{node.ip4}:8080" for node in scene.cluster)
        scene.a.vipctl("service", "add", "app", "--vip", "web", "--port", "80", "--to", pool, "--wait")
        netns = {"outside": scene.cluster.client, "process": scene.b.netns, "container": scene.box}
        clients = {name: stack.enter_context(program(at, LISTEN, scene.a.ip4)) for name, at in netns.items()}
        lost = {name: int(client.stdout.readline()) for name, client in clients.items()}
        say(f"connections to the owner's backend: {lost}")
        known = f"vipd_service_flows_known {30 * len(clients)}\n"  # what the owner has not told yet dies with it
        wait_until(lambda: known in scene.b.vipctl_raw("metrics").stdout, 10, "the next owner knows all connections")
        scene.a.link("down")
        scene.a.kill()
        scene.cluster.wait_held("web", but=("a",))
        told = dict.fromkeys(clients, 0)

        def look():
            for name, client in clients.items():
                while select.select([client.stdout.fileno()], [], [], 0)[0]:
                    told[name] += os.read(client.stdout.fileno(), 4096).count(b"\n")
            return told

        wait_until(lambda: look() == lost, 30, f"all of {lost} are reset, and not {told}")


def start_chat(cluster):
    """The VIP web, with the service chat to one server; a node to ask."""
    redis(Host(cluster, 201, vip="10.77.1.2"), 81)
    a = cluster.start()["a"]
    cluster.wait_formed()
    a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
    a.vipctl("service", "add", "chat", "--vip", "web", "--port", "81", "--to", f"{FIRST}:81", "--wait")
    return a


@pytest.mark.parametrize("commands", [["vip disable web"], ["service del chat", "vip del web"], ["service del chat", "vip disable web"]])
def test_a_vip_ends_with_its_connections(say, commands):
    """It goes to nobody, who could say so later."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat(cluster)
        places = {"outside": cluster.client, "on the owner": cluster.owner("web").netns}
        waiting = {name: stack.enter_context(subscribers(netns, 81)) for name, netns in places.items()}
        for command in commands:
            a.vipctl(*command.split())
        for name, process in waiting.items():
            wait_until(lambda process=process: process.poll() == 0, 10, f"{name}: all are told")
            assert len(process.stdout.readlines()) == SUBSCRIBERS, f"{name}: by a reset"
        servers = ["ip", "netns", "exec", f"{cluster.prefix}-201", "ss", "-Htn", "state", "established", "sport = :81"]
        wait_until(lambda: not subprocess.run(servers, capture_output=True, check=True).stdout, 10, "the server is told")


@pytest.mark.alone
def test_a_vip_that_goes_with_its_service_waits_on_a_busy_host(tmp_path):
    """The thread that asks the clients is later there than the release would be, after which the owner's own cannot answer."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat(cluster)
        waiting = stack.enter_context(subscribers(cluster.owner("web").netns, 81))
        (tmp_path / "nothing").write_text("vips: {}\nservices: {}\n")
        with contextlib.ExitStack() as busy:
            for _ in range(2 * os.cpu_count()):
                hog = spawn(["nice", "-n", "-15", "sh", "-c", "echo; while :; do :; done"], stdout=subprocess.PIPE)
                busy.callback(hog.wait)
                busy.callback(hog.kill)
                hog.stdout.readline()
            a.vipctl("apply", "-f", str(tmp_path / "nothing"), "--force")
        wait_until(lambda: waiting.poll() == 0, 10, "all are told")


def test_a_client_that_is_cut_off_hears_of_it_later(say):
    """... when the VIP has left already."""
    rules = "table inet own {\n chain in {\n type filter hook input priority 0\n ip saddr 10.77.1.1 drop\n }\n}\n"
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        a = start_chat(cluster)
        waiting = stack.enter_context(subscribers(cluster.watcher, 81))
        kernel.inside(cluster.watcher, lambda: subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True))
        a.vipctl("vip", "disable", "web", "--wait")
        assert cluster.owner("web") is None
        assert waiting.poll() is None, "nobody could tell them yet"
        kernel.inside(cluster.watcher, lambda: subprocess.run(["nft", "delete", "table", "inet", "own"], check=True))
        wait_until(lambda: waiting.poll() == 0, 10, "all are told")


class Database:
    """PostgreSQL on a host, beside a web page that says whether it is well."""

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
        self.server = host.serve(*user, f"{POSTGRES}/postgres", "-D", data, *(word for one in settings for word in ("-c", one)))
        stack.callback(self.stop)
        self.page = f"{self.folder}/well"
        self.turn(True)
        host.serve("busybox", "httpd", "-f", "-p", "8000", "-h", self.folder)

    def turn(self, well):
        if well:
            with open(self.page, "w") as page:
                page.write("well\n")
        else:
            os.unlink(self.page)

    def stop(self):
        self.server.terminate()
        self.server.wait()


def test_a_server_is_told_that_its_client_was_reset(say):
    """PostgreSQL works, but its check fails for a while. A transaction that was cut off must not keep its locks."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        hosts = [Host(cluster, number, vip="10.77.1.2") for number in (201, 202)]
        bases = [Database(stack, host) for host in hosts]
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "db", "--wait")
        check = ["--http", "/well", "--check-port", "8000", "--every", "500ms"]
        a.vipctl("service", "add", "sql", "--vip", "db", "--port", "5432", "--to", f"{FIRST},{SECOND}=1", *check, "--wait")

        def sql(*words, address="10.77.1.1"):
            return ["ip", "netns", "exec", cluster.client, "psql", "-h", address, "-U", "postgres", "-qAt", *words]

        wait_until(lambda: subprocess.run(sql("-c", "select 1", address=FIRST), capture_output=True).returncode == 0, 20, "it serves")
        for address in (FIRST, SECOND):
            subprocess.run(sql("-c", "create table t as select 1 as n", address=address), check=True)
        client = spawn(sql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        stack.callback(client.kill)
        print("begin; update t set n = 2; select inet_server_addr();", file=client.stdin, flush=True)
        server = client.stdout.readline().strip()
        bases[server == SECOND].turn(False)
        done = subprocess.run(sql("-c", "set lock_timeout = '20s'; update t set n = 3", address=server), capture_output=True, text=True)
        assert done.returncode == 0, done
        print("select 1;", file=client.stdin, flush=True)
        assert "closed" in client.stderr.readline()


# Asks a DNS server 20 times a second, from a port of its own each time: a line for each answer that is missing.
ASK = """
import socket, time
query = bytes.fromhex("1234010000010000000000000000020001")
while True:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.settimeout(0.5)
        one.connect(("10.77.1.1", 53))
        try:
            one.send(query)
            one.recv(512)
        except OSError: print("lost", flush=True)
    time.sleep(0.05)  # the client's pace
"""

# A UDP port that takes everything.
SINK = "import signal, socket, sys; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('', int(sys.argv[1]))); signal.pause()"


def test_all_udp_servers_of_a_host_are_dead(say):
    """The host runs on, and refuses one datagram a second, for all of its ports together."""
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
            host.servers[1].kill()  # the one at port 53
            host.servers[1].wait()
            servers.append([host.serve("named", "-f", "-n", "1", "-c", f"{folder}/named.conf"),
                            *(host.serve("/usr/bin/python3", "-c", SINK, str(port)) for port in (123, 514))])  # fmt: skip
        a = cluster.start()["a"]
        cluster.wait_formed()
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        for name, port in ports.items():
            a.vipctl("service", "add", name, "--vip", "web", "--port", f"{port}/udp", "--to", f"{FIRST},{SECOND}", "--wait")

        def states():
            return {name: a.vipctl("service", "show", name)["backends"][0]["state"] for name in ports}

        wait_until(lambda: set(states().values()) == {"up"}, 20, "all are up")
        for server in servers[0]:
            server.kill()
            server.wait()
        wait_until(lambda: set(states().values()) == {"down"}, 20, "each of them is found")
        client = stack.enter_context(program(cluster.client, ASK))
        rows = []
        for _ in range(60):  # half a minute, in which most rows of ten runs without a refusal would come
            rows.append(set(states().values()))
            assert not select.select([client.stdout], [], [], 0.5)[0], "a question was lost"
        assert all(row == {"down"} for row in rows), rows
        show = a.vipctl("service", "show", "dns")
        assert "nobody listens" in show["backends"][0]["why"], show
