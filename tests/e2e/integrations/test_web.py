"""Tests that `vipctl web` serves the same data that vipctl prints, and tests its page in Chromium."""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import socket
import socketserver
import ssl
import sys
import threading

import pytest

from cluster import CALM, UNSAFE, VIPCTL, Cluster, run, wait_until
from web_page import assert_no_browser_errors, get_element_text, needs_browser, open_page, wait_element_shows

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "web"))
import browser as chromium  # noqa: E402
import scenes  # noqa: E402

AXE = pathlib.Path(scenes.__file__).with_name("axe.min.js")
COMMANDS_BY_PATH = {
    "/api/vips": "vip list",
    "/api/vips?state=unheld": "vip list --state unheld",
    "/api/vips/web": "vip show web",
    "/api/services": "service list",
    "/api/history?limit=3": "history --limit 3",
    "/api/history?kind=vip-add": "history --kind vip-add",
    "/api/settings": "settings",
    "/api/plan?fail=a,b": "plan --fail a,b",
    "/api/explain/vip/web": "explain vip web",
    "/api/explain/vip/nix": "explain vip nix",
}
REJECTED_REQUESTS = [
    ("POST", "/api/vips", 405),
    ("DELETE", "/api/vips/web", 405),
    ("PUT", "/", 405),
    ("GET", "/api/drain/a", 404),
    ("GET", "/nix", 404),
    ("GET", "/api/vips/--force", 404),
    ("GET", "/api/vips?force=1", 400),
    ("GET", "/api/history?kind=outages", 400),
]

pytestmark = pytest.mark.weight(2)


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster["a"].vipctl("vip", "add", cluster.vip4(1), "--name", "web", "--wait")
        cluster["a"].vipctl("vip", "add", cluster.vip4(2), cluster.vip6(3), "--wait")
        yield cluster


@pytest.fixture
def web(cluster):
    with scenes.Web(VIPCTL, cluster["a"].control) as web:
        yield web


def test_web_api_returns_the_same_json_as_vipctl(cluster, web):
    wait_until(lambda: all(vip["reached"] for vip in cluster.any().rows("vip", "list")), "other nodes have asked for each VIP")

    def run_vipctl_as_json(words):
        return cluster["a"].vipctl_raw(*words.split(), "-o", "json").stdout

    for path, words in COMMANDS_BY_PATH.items():  # The state may change between the two replies, so the comparison is retried.
        wait_until(lambda at=path, by=words: web.get(at)[2] == run_vipctl_as_json(by), f"{path} says the same as vipctl {words}")
        status, headers, _ = web.get(path)
        assert (status, headers["Content-Type"]) == (404 if "nix" in path else 200, "application/json"), path
    assert json.loads(web.get("/api/status")[2])["vips"]["held"] == 3
    assert [row["kind"] for row in json.loads(web.get("/api/history?kind=vip-add&limit=0")[2])] == ["vip-add"] * 3
    names = re.compile(r"^# TYPE (\S+)", re.MULTILINE)
    assert names.findall(web.get("/metrics")[2]) == names.findall(cluster["a"].vipctl_raw("metrics").stdout)
    assert web.get("/healthz")[::2] == (200, "ok\n")
    assert {row["path"] for row in json.loads(web.get("/api")[2])} >= {"/api/status", "/api/plan"}


def test_health_endpoint_fails_while_the_daemon_hangs():
    """A second HTTP request waits behind the first one and fails with it, but gets the HTTP status code
    that belongs to its own path."""
    with Cluster(1) as alone, scenes.Web(VIPCTL, alone.start().wait_formed()["a"].control) as web:
        alone["a"].stop()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", web.port, timeout=60)) as first:
            first.request("GET", "/api/status")
            assert web.get("/healthz")[0] == 503
            assert first.getresponse().status == 504


def test_web_server_rejects_requests_that_would_change_anything(web):
    for method, path, status in REJECTED_REQUESTS:
        answer = web.get(path, method)
        assert answer[0] == status and json.loads(answer[2])["hint"], (method, path, answer)
    assert web.get("/api/status", "HEAD")[::2] == (200, "")
    # This imitates DNS rebinding, in which a foreign name resolves to 127.0.0.1.
    assert web.get("/", headers={"Host": "web.example"})[0] == 421
    assert web.get("/", headers={"Host": f"localhost:{web.port}"})[0] == 200


class CountingProxy(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    """A proxy for the control socket. `most` is the highest number of requests that were in progress at once."""

    daemon_threads = True

    def __init__(self, path, control):
        self.control, self.now, self.most, self.lock = str(control), 0, 0, threading.Lock()
        super().__init__(str(path), None)

    def finish_request(self, request, client_address):
        def receive_frame(source):
            size = source.recv(4, socket.MSG_WAITALL)
            return size + source.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL)

        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.connect(self.control)
            while asked := receive_frame(request):
                with self.lock:
                    self.now += 1
                    self.most = max(self.most, self.now)
                daemon.sendall(asked)
                answer = receive_frame(daemon)
                with self.lock:
                    self.now -= 1
                request.sendall(answer)


def test_concurrent_web_requests_reach_the_daemon_one_at_a_time(cluster, tmp_path):
    """There are thirty idle clients and sixty active ones. All requests get a response, and the daemon receives one request at a time."""
    paths = ["/api/vips", "/api/status", "/api/settings", *(f"/api/history?limit={number}" for number in range(1, 18))]
    answers = []
    with CountingProxy(tmp_path / "control", cluster["a"].control) as counted, scenes.Web(VIPCTL, tmp_path / "control") as web:
        threading.Thread(target=counted.serve_forever, daemon=True).start()
        idle = [socket.create_connection(("127.0.0.1", web.port)) for _ in range(30)]
        threads = [threading.Thread(target=lambda path=path: answers.append(web.get(path)[0])) for path in paths * 3]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for connection in idle:
            connection.close()
        counted.shutdown()
    assert answers == [200] * 60 and counted.most == 1


def test_web_server_that_starts_before_the_daemon_can_use_its_socket():
    with Cluster(1) as cluster:
        node = cluster["a"]
        cluster.folder.chmod(0o711)
        with scenes.Web(VIPCTL, node.control) as web:
            cluster.start().wait_formed()
            wait_until(lambda: web.get("/api/status")[0] == 200, "the web server reaches the daemon")


def test_web_server_drops_root_or_warns_that_it_cannot(capfd):
    """The server keeps running as root only if no other user can open the control socket's folder, or if
    no group may use that socket."""
    nobody = 65534
    with Cluster(1) as cluster:
        node = cluster["a"]
        for group, mode, uid in ((None, 0o711, 0), (64111, 0o700, 0), (64111, 0o711, nobody)):
            if group and "control-group" not in node.extra:
                node.extra["control-group"] = group
                node.write_config()
                node.terminate()
            if not node.running:
                node.start()
                cluster.wait_formed()
            cluster.folder.chmod(mode)
            with scenes.Web(VIPCTL, node.control) as web:
                status = pathlib.Path(f"/proc/{web.process.pid}/status").read_text()
                assert f"\nUid:\t{uid}\t" in status and re.search(r"\nCapEff:\t0+\n", status), (group, mode, status)
                assert ("runs as root" in capfd.readouterr().err) == (uid == 0)
                assert web.get("/api/status")[0] == 200, (group, mode)


def test_web_server_requires_tls_and_passwords_beyond_loopback(cluster, tmp_path):
    refused = run(VIPCTL, "web", "--listen", "0.0.0.0:7480", check=False)
    assert refused.returncode == UNSAFE and "--certificate" in refused.stderr and "--behind-proxy" in refused.stderr
    certificate, key, users = (tmp_path / name for name in ("cert", "key", "users"))
    kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=web"]
    run("openssl", "req", "-x509", *kind, "-keyout", key, "-out", certificate)
    users.write_text(f"ops:{run('openssl', 'passwd', '-6', 'secret').stdout}")
    trust = ssl.create_default_context(cafile=str(certificate))
    trust.check_hostname = False
    with scenes.Web(VIPCTL, cluster["a"].control, "--certificate", certificate, "--key", key, "--passwords", users) as web:
        assert web.url.startswith("https://")
        assert web.get("/api/vips", context=trust)[0] == 401
        for password, status in (("secret", 200), ("wrong", 401)):
            login = {"Authorization": "Basic " + base64.b64encode(f"ops:{password}".encode()).decode()}
            assert web.get("/api/vips", headers=login, context=trust)[0] == status
        connect = ["openssl", "s_client", "-connect", web.url.split("/")[2], "-cipher", "DEFAULT@SECLEVEL=0"]
        versions = ("-tls1", "-tls1_1", "-tls1_2", "-tls1_3")
        accepted = [version for version in versions if run(*connect, version, input="", check=False).returncode == 0]
        assert accepted == ["-tls1_2", "-tls1_3"]


# The following tests use Chromium.


@pytest.fixture(scope="module")
def chrome():
    with chromium.start_browser() as chrome:
        yield chrome


def press_keys(chrome, *keys):
    from selenium.webdriver.common.action_chains import ActionChains

    ActionChains(chrome).send_keys(*keys).perform()


@needs_browser
def test_page_is_usable_by_keyboard_and_updates_live(cluster, web, chrome):
    from selenium.webdriver.common.keys import Keys

    chromium.set_viewport(chrome)
    open_page(chrome, web.url)
    wait_element_shows(chrome, "#health", "All VIPs are held")
    wait_element_shows(chrome, "#vip-table", "web", cluster.vip4(2))
    assert_no_browser_errors(chrome)
    # Use the keyboard to filter the VIPs, open the first one, and close it.
    press_keys(chrome, "/", "web", Keys.TAB, Keys.TAB)
    wait_element_shows(chrome, "#vips-count", "1 of 3")
    chrome.find_element("css selector", "#vip-table tbody a").send_keys(Keys.ENTER)
    wait_element_shows(chrome, "#detail", "Why it is on this node", "chosen", "VIP web was assigned to")
    press_keys(chrome, Keys.ESCAPE)
    wait_until(lambda: not chrome.execute_script("return document.querySelector('#detail').open"), "the dialog closes")
    # Changes in the cluster appear without a reload.
    owner = cluster.owner("web")
    other = next(node for node in cluster if node is not owner and node.name != "a")
    cluster["a"].vipctl("vip", "move", "web", "--to", other.name, "--wait")
    wait_element_shows(chrome, "#vip-table", other.name)
    wait_element_shows(chrome, "#event-list", f"VIP web moved from {owner.name} to {other.name}: moved manually")
    other.vipctl("drain", other.name, "--wait")
    wait_element_shows(chrome, "#node-list", "drained")
    assert_no_browser_errors(chrome)


@pytest.mark.release
@needs_browser
def test_page_recovers_after_its_daemon_is_killed(cluster, web, chrome):
    open_page(chrome, web.url)
    wait_element_shows(chrome, "#live", "live")
    wait_element_shows(chrome, "#vip-table", "web")
    cluster["a"].kill()
    wait_element_shows(chrome, "#age", "vipd is not responding: the data shown is", "old")
    assert "web" in get_element_text(chrome, "#vip-table")
    assert web.get("/healthz")[0] == 503 and web.get("/api/status")[0] == 503
    assert "\nvipd_up 0\n" in web.get("/metrics")[2]
    for node in cluster:
        if node.name != "a":
            node.kill()
    cluster["a"].start()
    wait_element_shows(chrome, "#health", "No quorum: VIP", "down unless b or c serves", "vipctl takeover b c", "it reaches 1 of 3 voters")
    wait_element_shows(chrome, "#vip-table", "unknown")
    assert "held" not in get_element_text(chrome, "#vip-table")
    assert web.get("/healthz")[0] == 503
    cluster.start("b", "c")
    wait_element_shows(chrome, "#live", "live")
    wait_until(lambda: web.get("/healthz")[::2] == (200, "ok\n"), "it is well again", every=0.2)


@needs_browser
def test_page_keeps_updating_when_the_leader_dies(cluster, web, chrome):
    cluster["a"].vipctl("undrain", "b", "--wait")  # An earlier test may have drained node b.
    cluster["a"].vipctl("leader", "transfer", "b", "--wait")
    open_page(chrome, web.url)
    wait_element_shows(chrome, "#node-list", "· leader")
    chrome.execute_script("window.kept = true")
    cluster["b"].kill()
    wait_element_shows(chrome, "#health", "node b is down since", "journalctl -u vipd", "on b", "Nodes up\n2 of 3")
    wait_element_shows(chrome, "#node-list", "· leader", "since")
    wait_element_shows(chrome, "#live", "live")
    cluster.start("b")
    wait_element_shows(chrome, "#health", "Nodes up\n3 of 3")
    assert chrome.execute_script("return window.kept")  # The variable still exists, so the page was not reloaded.


@pytest.mark.release
@needs_browser
def test_page_reconnects_after_the_web_server_restarts(cluster, chrome):
    """vipd-web is restarted as during an upgrade, and the open page continues without a reload."""
    with scenes.Web(VIPCTL, cluster["a"].control) as web:
        open_page(chrome, web.url)
        wait_element_shows(chrome, "#vip-table", "web")
        chrome.execute_script("window.kept = true")
    wait_element_shows(chrome, "#age", "No connection to the web server: the data shown is", "old")
    assert "web" in get_element_text(chrome, "#vip-table")
    with scenes.Web(VIPCTL, cluster["a"].control, port=web.port):
        wait_element_shows(chrome, "#live", "live")
        assert chrome.execute_script("return window.kept")


@pytest.mark.release
@needs_browser
def test_open_tabs_load_the_new_page_after_an_upgrade(chrome):
    server = scenes.Server(VIPCTL, scenes.make_healthy_scene())
    with server as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "footer", "This page is read-only")
        wait_element_shows(chrome, "#vip-table", "shop")
        first = chrome.current_window_handle
        chrome.switch_to.new_window("tab")  # Only one of the two tabs has a connection to the server.
        chrome.get(url)
        wait_element_shows(chrome, "#vip-table", "shop")
        second = chrome.current_window_handle
        server.upgrade("This page is read-only", "The next page shows more")
        for tab in (second, first):
            chrome.switch_to.window(tab)
            wait_element_shows(chrome, "footer", "The next page shows more")
            wait_element_shows(chrome, "#vip-table", "shop")
        chrome.switch_to.window(second)
        chrome.close()
        chrome.switch_to.window(first)


@needs_browser
def test_page_shows_a_vip_that_is_not_serving_in_red_above_the_nodes(chrome):
    scene = scenes.make_large_scene()
    vip = next(vip for vip in scene.vips if vip["state"] == "held")
    vip.update(serving=False, serving_why="nginx.service is not running", unit=["nginx.service"], unit_state="failed")
    scene.vips = [vip]
    scene.add_problem("serving", "a VIP is held, but not serving", cause="vip-not-serving")
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#vip-table", "nginx.service (failed)")
        wait_element_shows(chrome, "#vip-table [data-is=bad]", "not serving")
        wait_element_shows(chrome, "#health [data-is=bad]", "is down")
        assert chrome.find_element("id", "vips").location["y"] < chrome.find_element("id", "nodes").location["y"]
        assert_no_browser_errors(chrome)


@needs_browser
def test_page_limits_the_redundancy_to_the_services_that_work(chrome):
    scene = scenes.Scene()
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#health", "Redundancy is OK: any one node can fail.")
        scene.add_problem("services", "service shop: every backend fails its check", cause="backends-failing")
        open_page(chrome, url)
        wait_element_shows(chrome, "#health", "Redundancy is OK for the services that work: any one node can fail.")
        assert_no_browser_errors(chrome)


@needs_browser
def test_page_counts_overlapping_outages_once_and_shows_recoveries_as_over(chrome):
    scene = scenes.Scene()
    for name, start in (("shop", scene.now - 90_000), ("api", scene.now - 80_000)):
        scene.add_event(0, "outage", name, f"{name} was down", **{"from": start, "until": start + 20_000})
    scene.add_event(0, "unit-runs", "shop", "the units no longer fail", severity="warning")
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#health", "· 30", "longest 20")
        wait_element_shows(chrome, "#event-list [data-is=good]", "over")
        assert_no_browser_errors(chrome)


@needs_browser
def test_page_escapes_names_and_paginates_many_vips(chrome):
    """The scene has 10,000 VIPs on 64 nodes, and one VIP's name is an HTML injection."""
    scene = scenes.make_large_scene()
    evil = "<img src=x onerror=document.title='seen'>"
    scene.vips[0]["name"] = scene.vips[0]["group"] = evil
    scene.add_problem("foreign", f"VIP {evil} has an address conflict", vip=evil, command=f"vipctl explain vip {evil}")
    scene.add_event(0, "vip-add", evil, f"VIP {evil} was added")
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#vip-range", "1–10 of 10,000")
        assert evil in get_element_text(chrome, "#vip-table") and evil in get_element_text(chrome, "#health")
        assert chrome.execute_script("return document.querySelectorAll('img').length") == 0 and "seen" not in chrome.title
        assert chrome.execute_script("return document.querySelectorAll('*').length") < 4000
        chrome.execute_script("document.querySelector('#vip-after').click()")
        wait_element_shows(chrome, "#vip-range", "11–20 of 10,000")
        press_keys(chrome, "/", "service-9999")
        wait_element_shows(chrome, "#vips-count", "1 of 10,000")
        assert_no_browser_errors(chrome)


@needs_browser
def test_page_shows_events_of_an_hour_a_day_or_a_week(chrome):
    """The test also covers the markers that show changes made by users, and the links to the other nodes'
    pages."""
    scene = scenes.Scene()
    for hours, name in ((0.5, "shop"), (5, "api"), (50, "mail")):
        scene.move(next(vip for vip in scene.vips if vip["name"] == name), "web3", "crash", hours)
        scene.add_event(hours, "vip-set", name, f"VIP {name} was changed", who="uid 0 on web1")
    scene.add_event(60, "outage", "prod", "no majority", **{"from": scene.now - 61 * scenes.HOUR, "until": scene.now - 60 * scenes.HOUR})
    scene.nodes[0]["address"] = "127.0.0.1:7400"
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        for range, moves, outages in (("day", 2, 0), ("week", 3, 1), ("hour", 1, 0), ("day", 2, 0)):
            chrome.execute_script(f"document.querySelector('input[name=range][value={range}]').click()")
            count = f"{moves} move{'s' * (moves > 1)}"
            wait_element_shows(chrome, "#chart-legend", f"{count} after failures", f"{moves} change{'s' * (moves > 1)} by users")
            wait_element_shows(chrome, "#events-count", count)
            wait_element_shows(chrome, "#health", f"Outages, last {range}\n{outages}")
            marks = chrome.execute_script("return [...document.querySelectorAll('#chart .change title')].map((mark) => mark.textContent)")
            assert len(marks) == moves and "VIP shop was changed" in marks[-1], marks
        chrome.execute_script("location.hash = 'node/web2'")
        wait_element_shows(chrome, "#detail", "Status page of web2", "Service shop: 12 connections would continue")
        assert chrome.execute_script("return document.querySelector('#detail a[href^=http]').href") == url.replace("127.0.0.1", "10.1.0.2")
        assert_no_browser_errors(chrome)


@pytest.mark.release
@needs_browser
def test_page_passes_accessibility_checks(chrome):
    """The accessibility checker axe finds nothing, with and without an open dialog, and nothing is wider than the window."""
    axe = "axe.run().then(({violations}) => arguments[0](violations.map((v) => [v.id, v.nodes.map((n) => [n.html, n.failureSummary])])))"
    with scenes.Server(VIPCTL, scenes.make_troubled_scene()) as url:
        for width, dark in ((1280, False), (360, True)):
            chromium.set_viewport(chrome, width, 800, dark)
            open_page(chrome, url)
            wait_element_shows(chrome, "#event-list", "drain")
            chrome.execute_script(AXE.read_text())
            assert chrome.execute_async_script(axe) == []
            chrome.execute_script("location.hash = 'vip/shop'")
            wait_element_shows(chrome, "#detail", "Why it is on this node")
            assert chrome.execute_async_script(axe) == []
            assert chrome.execute_script("return document.documentElement.scrollWidth") <= width
