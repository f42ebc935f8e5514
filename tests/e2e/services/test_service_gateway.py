"""Tests mode dnat and wide ranges of ports with real servers, which are in a second network behind the nodes."""

import concurrent.futures
import contextlib
import ftplib
import http.client
import json
import random
import shutil
import socket
import threading

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, CONFLICT, PATIENCE_S, USAGE, Cluster, ip_batch, run, wait_until
from service_probes import read_metric
from waits import eventually, wait_listening

VIP, VIP6, GATEWAY, GATEWAY6 = "10.77.1.1", "fd77::1:1", "10.80.0.100", "fd80::100"
CLIENT, CLIENT6 = "10.77.0.250", "fd77::c"
NUMBERS = (201, 202)
BACKENDS = ",".join(f"10.80.0.{number}" for number in NUMBERS)
BACKENDS6 = ",".join(f"fd80::{number}" for number in NUMBERS)
FILE = random.Random(0).randbytes(8 << 20)  # This is more than the sockets of a transfer can buffer.
VSFTPD_CONFIG = """listen=YES
run_as_launching_user=YES
seccomp_sandbox=NO
anonymous_enable=YES
anon_root={folder}
pasv_address={vip}
pasv_min_port=30000
pasv_max_port=60000
"""
SNAT_RULES = f"""table ip backends {{
    chain postrouting {{
        type nat hook postrouting priority srcnat;
        ip saddr 10.80.0.0/24 oifname eth0 snat to {VIP};
    }}
}}
"""

SERVERS = ("nginx", "vsftpd", "dnsmasq")
pytestmark = pytest.mark.skipif(not all(map(shutil.which, SERVERS)), reason="packages are missing: tests/install all")


def add_inside_network(cluster):
    ip_batch(["link add inside up type bridge mcast_snooping 0"], cluster.bridge)
    for number, node in enumerate(cluster, 1):
        node.extra["interfaces"] = "[eth0, eth1]"
        ip_batch([f"link add i-{node.name} up master inside type veth peer name eth1 netns {node.netns}"], cluster.bridge)
        ip_batch(["link set eth1 up", f"addr add 10.80.0.{number}/24 dev eth1", f"addr add fd80::{number}/64 dev eth1 nodad"], node.netns)


def start_vsftpd(host):
    host.vsftpd = host.start("vsftpd", host.folder / "vsftpd.conf")


def add_server(cluster, stack, number):
    host = BackendHost(cluster, stack, str(number), [f"10.80.0.{number}/24", f"fd80::{number}/64"], bridge="inside")
    host.ip(f"route add default via {GATEWAY}", f"route add ::/0 via {GATEWAY6}")
    host.start_nginx(80)
    (host.folder / "file").write_bytes(FILE)
    (host.folder / "file").chmod(0o644)
    (host.folder / "vsftpd.conf").write_text(VSFTPD_CONFIG.format(folder=host.folder, vip=VIP))
    start_vsftpd(host)
    return host


@contextlib.contextmanager
def run_site(n_nodes):
    with Cluster(n_nodes, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        add_inside_network(cluster)
        servers = [add_server(cluster, stack, number) for number in NUMBERS]
        cluster.start().wait_formed()
        for name, address in {"web": f"{VIP}/16", "web6": f"{VIP6}/64", "gateway": f"{GATEWAY}/24", "gateway6": f"{GATEWAY6}/64"}.items():
            cluster["a"].vipctl("vip", "add", address, "--name", name, "--group", "front", "--wait")
        yield cluster, servers


@pytest.fixture(scope="module")
def single():
    with run_site(1) as site:
        yield site


def add_service(cluster, name, ports, *options, **expected):
    return cluster["a"].vipctl("service", "add", name, "--allow", "all", "--vip", "web", "--port", ports,
                               "--to", BACKENDS, *options, **expected)


def wait_backends_up(cluster):
    def are_up():
        backends = [backend for row in cluster["a"].rows("service", "list") for backend in row["backends"]]
        return all(backend["state"] == "up" and "elsewhere" not in backend for backend in backends)

    wait_until(are_up, "all backends pass", every=0.2)


def open_http(netns, address):
    connection = http.client.HTTPConnection(address, 80, timeout=PATIENCE_S)
    connection.auto_open = False
    kernel.inside(netns, connection.connect)
    return connection


def ask_for_own_address(connection):
    connection.request("GET", "/")
    return connection.getresponse().read().decode()


def count_known_flows(node):
    return read_metric(node, "vipd_service_flows_known")


def start_download(cluster, ftp):
    with kernel.inside(cluster.client, lambda: ftp.transfercmd("RETR file")) as data:
        return data.makefile("rb")


def test_nginx_and_vsftpd_keep_their_clients_through_a_power_loss():
    with run_site(3) as (cluster, servers), contextlib.ExitStack() as stack:
        cluster["a"].vipctl("service", "add", "web", "--allow", "all", "--vip", "web,web6", "--port", "80",
                            "--to", f"{BACKENDS},{BACKENDS6}", "--mode", "dnat", "--on-fail", "keep", "--wait")  # fmt: skip
        add_service(cluster, "ftp", "21,30000-60000", "--mode", "dnat", "--sticky", "client", "--on-fail", "keep", "--wait")
        wait_backends_up(cluster)
        # A client in the backends' own subnet appears as the VIP.
        paths = 4 * [(cluster.client, VIP, CLIENT), (cluster.client, VIP6, CLIENT6), (servers[0].netns, VIP, VIP)]
        browsers = {stack.enter_context(contextlib.closing(open_http(netns, vip))): seen for netns, vip, seen in paths}
        assert list(map(ask_for_own_address, browsers)) == list(browsers.values())
        ftp = stack.enter_context(contextlib.closing(kernel.inside(cluster.client, lambda: ftplib.FTP(VIP, "ftp", timeout=PATIENCE_S))))
        ftp.voidcmd("TYPE I")
        download = stack.enter_context(start_download(cluster, ftp))
        assert download.read(1000) == FILE[:1000]
        wait_until(lambda: all(count_known_flows(node) >= len(paths) + 2 for node in cluster), "all have the flows", every=0.2)

        owner = cluster.wait_held("web")[0]
        ip_batch([f"link set {side}-{owner.name} nomaster" for side in "pi"], cluster.bridge)
        owner.kill()
        cluster.wait_held("web", "web6", "gateway", "gateway6", but=[owner.name])

        assert list(map(ask_for_own_address, browsers)) == list(browsers.values())
        assert download.read() == FILE[1000:]
        ftp.voidresp()
        assert stack.enter_context(start_download(cluster, ftp)).read() == FILE
        assert {client for server in servers for client in server.read_logged_clients()} == {CLIENT, CLIENT6, VIP}


def log_in(cluster, source=None):
    ftp = kernel.inside(cluster.client, lambda: ftplib.FTP(VIP, "ftp", timeout=PATIENCE_S, source_address=source))
    ftp.voidcmd("TYPE I")
    return contextlib.closing(ftp)


def download_file(cluster, ftp):
    with start_download(cluster, ftp) as download:
        content = download.read()
    ftp.voidresp()
    return content


@pytest.mark.release
def test_an_ftp_session_lasts_through_drains_and_a_move():
    with run_site(3) as (cluster, _):
        node = cluster["a"]
        add_service(cluster, "ftp", "21,30000-60000", "--sticky", "client", "--on-fail", "keep", "--wait")
        wait_backends_up(cluster)

        def find_used_backends():
            return [backend["address"] for backend in node.vipctl("service", "show", "ftp")["backends"] if backend["connections"]]

        with log_in(cluster) as ftp:
            [preferred] = eventually(find_used_backends, every=0.2)
            node.vipctl("service", "drain", "ftp", preferred)
            eventually(lambda: [row["state"] for row in node.vipctl("service", "show", "ftp")["backends"]], lambda now: "draining" in now)
            assert download_file(cluster, ftp) == FILE
            waited = node.vipctl_raw("service", "drain", "ftp", preferred, "--wait", "--timeout", "1s")
            assert waited.returncode == 5
            assert "sticky" in waited.stderr or "remain" not in waited.stderr  # On a busy machine, the change itself may time out.
        node.vipctl("service", "drain", "ftp", preferred, "--wait")
        with log_in(cluster) as ftp:
            node.vipctl("service", "undrain", "ftp", preferred, "--wait")
            assert download_file(cluster, ftp) == FILE
            cluster.move("web", next(other for other in cluster if other is not cluster.owner("web")))
            cluster.wait_held("web", "gateway")
            assert download_file(cluster, ftp) == FILE


@pytest.mark.release
def test_ftp_sessions_last_through_the_manuals_loop_of_restarts():
    """Each of four clients has one session after the other, and fetches the file three times in each."""
    with run_site(1) as (cluster, servers), concurrent.futures.ThreadPoolExecutor() as pool:
        node, is_done = cluster["a"], threading.Event()
        add_service(cluster, "ftp", "21,30000-60000", "--sticky", "client", "--wait")
        wait_backends_up(cluster)

        def use_sessions(source):
            n_sessions = 0
            while not is_done.wait(0.2):
                with log_in(cluster, (source, 0)) as ftp:
                    assert all(download_file(cluster, ftp) == FILE for _ in range(3))
                n_sessions += 1
            return n_sessions

        sources = [f"10.77.3.{number}" for number in range(1, 5)]
        ip_batch([f"addr add {source}/16 dev eth0" for source in sources], cluster.client)
        clients = [pool.submit(use_sessions, source) for source in sources]
        try:
            wait_until(lambda: count_known_flows(node) >= 2 * len(sources), "sessions have begun", every=0.2)
            for number, server in zip(NUMBERS, servers):
                node.vipctl("service", "drain", "ftp", f"10.80.0.{number}", "--wait", "--timeout", f"{PATIENCE_S}s")
                server.vsftpd.kill()
                server.vsftpd.wait()
                start_vsftpd(server)
                wait_listening(server.netns, ":21")
                node.vipctl("service", "undrain", "ftp", f"10.80.0.{number}", "--wait")
        finally:
            is_done.set()
        assert sum(client.result() for client in clients) > 0


def test_backends_send_from_the_vip_beside_a_range_of_ports():
    """Every port that Linux chooses as a source is in the range of a service."""
    with run_site(1) as (cluster, servers):
        kernel.sysctl(cluster["a"].netns, ipv4__ip_forward=1)
        cluster["a"].exec("nft", "-f", "-", input=SNAT_RULES)
        for server in servers:
            kernel.sysctl(server.netns, ipv4__ip_local_port_range="40000 50000")
            (server.folder / "boot").write_text(2000 * "x")
            server.start("dnsmasq", "-k", "-C/dev/null", "-p0", "--pid-file=", "-uroot", "--enable-tftp", f"--tftp-root={server.folder}")
            wait_listening(server.netns, ":69")
        for name, ports in {"ftp": "21,30000-60000", "tftp": "69/udp", "media": "30000-60000/udp"}.items():
            add_service(cluster, name, ports, "--mode", "dnat", "--sticky", "client", "--on-fail", "keep", "--wait")
        wait_backends_up(cluster)

        with kernel.inside(cluster.client, lambda: socket.create_server((CLIENT, 25))) as mail_server:
            with kernel.inside(servers[0].netns, lambda: socket.create_connection((CLIENT, 25), PATIENCE_S)):
                accepted, (source, _) = mail_server.accept()
                accepted.close()
        assert source == VIP
        with log_in(cluster) as ftp:
            ftp.set_pasv(False)
            assert download_file(cluster, ftp) == FILE
        assert kernel.inside(cluster.client, lambda: run("curl", "-sS", f"tftp://{VIP}/boot")).stdout == 2000 * "x"


@pytest.mark.release
def test_status_names_the_missing_route_even_for_one_way_traffic(single):
    cluster, servers = single

    def find_problems():
        status = json.loads(cluster["a"].vipctl_raw("status", "-o", "json").stdout)
        return [problem for problem in status["problems"] if problem["cause"] == "backend-route-missing"]

    add_service(cluster, "syslog", "10000-20000/udp", "--mode", "dnat", "--wait")
    for server in servers:
        server.ip("route del default")
    with kernel.inside(cluster.client, lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender:
        problems = wait_until(lambda: sender.sendto(b"line", (VIP, 15000)) and find_problems(), "the problem", every=0.2)
        assert f"ip route replace default via {GATEWAY}" in json.dumps(problems)

        def has_outage():
            """The datagrams come from new ports, so that both backends get some."""
            with kernel.inside(cluster.client, lambda: socket.socket(type=socket.SOCK_DGRAM)) as other:
                other.sendto(b"line", (VIP, 15000))
            return cluster["a"].vipctl("vip", "show", "web")["outage"]

        wait_until(has_outage, "the VIP has an outage", every=0.2)
    for server in servers:
        server.ip(f"route replace default via {GATEWAY}")
    wait_until(lambda: not find_problems(), "the problem ends", every=0.2)


def test_ranges_must_not_overlap_and_all_gets_the_rest(single):
    cluster, _ = single
    add_service(cluster, "media", "1000-20000")
    assert "service media" in str(add_service(cluster, "other", "20000-30000", code=CONFLICT))
    add_service(cluster, "rest", "all", "--http", "/", code=USAGE)
    add_service(cluster, "rest", "all", "--wait")
    assert "service rest" in str(add_service(cluster, "other", "all", code=CONFLICT))
    wait_backends_up(cluster)  # Nothing listens at the first port of the range.
    with contextlib.closing(open_http(cluster.client, VIP)) as connection:
        assert ask_for_own_address(connection) == VIP
    rows = {row["name"]: row["port_ranges"] for row in cluster["a"].rows("service", "list") if row["protocol"] == "tcp"}
    assert rows == {"media": ["1000-20000"], "rest": ["all"]}
