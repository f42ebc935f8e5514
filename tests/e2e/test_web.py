"""vipctl web: what it serves is what vipctl prints, whoever asks; and the page, clicked through in Chromium."""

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

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "web"))
import browser as chromium  # noqa: E402
import scenes  # noqa: E402

AXE = pathlib.Path(scenes.__file__).with_name("axe.min.js")
SAME = {
    "/api/vips": "vip list",
    "/api/vips?state=unheld": "vip list --state unheld",
    "/api/vips/web": "vip show web",
    "/api/services": "service list",
    "/api/history?limit=3": "history --limit 3",
    "/api/settings": "settings",
    "/api/plan?fail=a,b": "plan --fail a,b",
    "/api/explain/vip/web": "explain vip web",
    "/api/explain/vip/nix": "explain vip nix",
}
WRONG = [
    ("POST", "/api/vips", 405),
    ("DELETE", "/api/vips/web", 405),
    ("PUT", "/", 405),
    ("GET", "/api/drain/a", 404),
    ("GET", "/nix", 404),
    ("GET", "/api/vips/--force", 404),
    ("GET", "/api/vips?force=1", 400),
]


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


def test_it_says_what_vipctl_says(cluster, web):
    wait_until(lambda: all(vip["reached"] for vip in cluster.any().rows("vip", "list")), 30, "other nodes have asked for each VIP")

    def told(words):
        return cluster["a"].vipctl_raw(*words.split(), "-o", "json").stdout

    for path, words in SAME.items():  # something may happen between the two answers
        wait_until(lambda at=path, by=words: web.get(at)[2] == told(by), 10, f"{path} says the same as vipctl {words}")
        status, headers, _ = web.get(path)
        assert (status, headers["Content-Type"]) == (404 if "nix" in path else 200, "application/json"), path
    assert json.loads(web.get("/api/status")[2])["vips"]["held"] == 3
    names = re.compile(r"^# TYPE (\S+)", re.MULTILINE)
    assert names.findall(web.get("/metrics")[2]) == names.findall(cluster["a"].vipctl_raw("metrics").stdout)
    assert web.get("/healthz")[::2] == (200, "ok\n")
    assert {row["path"] for row in json.loads(web.get("/api")[2])} >= {"/api/status", "/api/plan"}


def test_a_daemon_that_hangs_is_unhealthy():
    """Whoever waits gets the refusal of the first request, with the status of its own path."""
    with Cluster(1) as alone, scenes.Web(VIPCTL, alone.start().wait_formed()["a"].control) as web:
        alone["a"].stop()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", web.port, timeout=60)) as first:
            first.request("GET", "/api/status")
            assert web.get("/healthz")[0] == 503
            assert first.getresponse().status == 504


def test_it_changes_nothing(web):
    for method, path, status in WRONG:
        answer = web.get(path, method)
        assert answer[0] == status and json.loads(answer[2])["hint"], (method, path, answer)
    assert web.get("/api/status", "HEAD")[::2] == (200, "")
    assert web.get("/", headers={"Host": "web.example"})[0] == 421  # a name whose owner points it to 127.0.0.1
    assert web.get("/", headers={"Host": f"localhost:{web.port}"})[0] == 200


class Counted(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    """Passes requests on to the daemon: `most` were under way at the same time."""

    daemon_threads = True

    def __init__(self, path, control):
        self.control, self.now, self.most, self.lock = str(control), 0, 0, threading.Lock()
        super().__init__(str(path), None)

    def finish_request(self, request, client_address):
        def frame(source):
            size = source.recv(4, socket.MSG_WAITALL)
            return size + source.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL)

        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.connect(self.control)
            while asked := frame(request):
                with self.lock:
                    self.now += 1
                    self.most = max(self.most, self.now)
                daemon.sendall(asked)
                answer = frame(daemon)
                with self.lock:
                    self.now -= 1
                request.sendall(answer)


def test_who_asks_at_the_same_time(cluster, tmp_path):
    """Thirty clients that say nothing, and sixty that ask: all are answered, and the daemon is asked one thing at a time."""
    paths = ["/api/vips", "/api/status", "/api/settings", *(f"/api/history?limit={number}" for number in range(1, 18))]
    answers = []
    with Counted(tmp_path / "control", cluster["a"].control) as counted, scenes.Web(VIPCTL, tmp_path / "control") as web:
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


def test_it_runs_as_root_only_where_it_says_so(capfd):
    """Where nobody else may open the socket's folder, or no group may use the socket."""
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


def test_beyond_this_host_it_is_protected(cluster, tmp_path):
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


# ------------------------------------------------------------------------------------------------------------- Chromium

needs_browser = pytest.mark.skipif(chromium.missing() is not None, reason=str(chromium.missing()))


@pytest.fixture(scope="module")
def chrome():
    with chromium.browser() as chrome:
        yield chrome


def open_page(chrome, url):
    """As if it were the first one: what the browser said of the page before is forgotten."""
    chrome.get("about:blank")
    chrome.get_log("browser")
    chrome.get(url)


def text(chrome, selector="body"):
    return chrome.execute_script("return document.querySelector(arguments[0])?.innerText || ''", selector)


def shown(chrome):
    """What a person reads there, as one line."""
    return " ".join(text(chrome).split())


def press(chrome, *keys):
    from selenium.webdriver.common.action_chains import ActionChains

    ActionChains(chrome).send_keys(*keys).perform()


def says(chrome, selector, *words):
    wait_until(lambda: all(word in text(chrome, selector) for word in words), 30, f"{selector} says {words}", every=0.1)


def assert_clean(chrome):
    """No error, and nothing that the page's own policy forbids."""
    assert [entry["message"] for entry in chrome.get_log("browser") if "/favicon" not in entry["message"]] == []


@needs_browser
def test_the_page_lives(cluster, web, chrome):
    from selenium.webdriver.common.keys import Keys

    chromium.look(chrome)
    open_page(chrome, web.url)
    says(chrome, "#health", "Everything is held")
    says(chrome, "#vip-table", "web", cluster.vip4(2))
    assert_clean(chrome)
    # by keyboard: filter, open the first one, leave it
    press(chrome, "/", "web", Keys.TAB, Keys.TAB)
    says(chrome, "#vips-count", "1 of 3")
    chrome.find_element("css selector", "#vip-table tbody a").send_keys(Keys.ENTER)
    says(chrome, "#detail", "Why it is there", "chosen", "VIP web went to")
    press(chrome, Keys.ESCAPE)
    wait_until(lambda: not chrome.execute_script("return document.querySelector('#detail').open"), 5, "the dialog closes")
    # what happens is seen without a reload
    owner = cluster.owner("web")
    other = next(node for node in cluster if node is not owner and node.name != "a")
    cluster["a"].vipctl("vip", "move", "web", "--to", other.name, "--wait")
    says(chrome, "#vip-table", other.name)
    says(chrome, "#event-list", f"VIP web moved from {owner.name} to {other.name}: moved by hand")
    other.vipctl("drain", other.name, "--wait")
    says(chrome, "#node-list", "drained")
    assert_clean(chrome)


@needs_browser
def test_the_page_outlives_its_daemon(cluster, web, chrome):
    open_page(chrome, web.url)
    says(chrome, "#live", "live")
    says(chrome, "#vip-table", "web")
    cluster["a"].kill()
    says(chrome, "#age", "vipd does not answer: what is shown is", "old")
    assert "web" in text(chrome, "#vip-table")
    assert web.get("/healthz")[0] == 503 and web.get("/api/status")[0] == 503
    assert "\nvipd_up 0\n" in web.get("/metrics")[2]
    for node in cluster:
        if node.name != "a":
            node.kill()
    cluster["a"].start()
    says(chrome, "#health", "What the other nodes do is not known here", "this node reaches no majority of the voters")
    says(chrome, "#vip-table", "unknown")
    assert "held" not in text(chrome, "#vip-table")
    assert web.get("/healthz")[0] == 503
    cluster.start("b", "c")
    says(chrome, "#live", "live")
    wait_until(lambda: web.get("/healthz")[::2] == (200, "ok\n"), 30, "it is well again", every=0.2)


@needs_browser
def test_the_page_outlives_its_leader(cluster, web, chrome):
    cluster["a"].vipctl("undrain", "b", "--wait")  # an earlier test may have drained it
    cluster["a"].vipctl("leader", "transfer", "b", "--wait")
    open_page(chrome, web.url)
    says(chrome, "#node-list", "leads")
    chrome.execute_script("window.kept = true")
    cluster["b"].kill()
    says(chrome, "#health", "node b is down since", "journalctl -u vipd", "on b", "Nodes up\n2 of 3")
    says(chrome, "#node-list", "leads", "since")
    says(chrome, "#live", "live")
    cluster.start("b")
    says(chrome, "#health", "Nodes up\n3 of 3")
    assert chrome.execute_script("return window.kept")  # nobody had to load it again


@needs_browser
def test_the_page_outlives_its_server(cluster, chrome):
    """vipd-web is restarted, as by an upgrade: the same page goes on."""
    with scenes.Web(VIPCTL, cluster["a"].control) as web:
        open_page(chrome, web.url)
        says(chrome, "#vip-table", "web")
        chrome.execute_script("window.kept = true")
    says(chrome, "#age", "No connection to this page's server: what is shown is", "old")
    assert "web" in text(chrome, "#vip-table")
    with scenes.Web(VIPCTL, cluster["a"].control, port=web.port):
        says(chrome, "#live", "live")
        assert chrome.execute_script("return window.kept")


@needs_browser
def test_an_upgrade_brings_the_new_page(chrome):
    server = scenes.Server(VIPCTL, scenes.calm())
    with server as url:
        open_page(chrome, url)
        says(chrome, "footer", "This page only shows")
        says(chrome, "#vip-table", "shop")
        first = chrome.current_window_handle
        chrome.switch_to.new_window("tab")  # of which one alone has a connection
        chrome.get(url)
        says(chrome, "#vip-table", "shop")
        second = chrome.current_window_handle
        server.upgrade("This page only shows", "The next page shows more")
        for tab in (second, first):
            chrome.switch_to.window(tab)
            says(chrome, "footer", "The next page shows more")
            says(chrome, "#vip-table", "shop")
        chrome.switch_to.window(second)
        chrome.close()
        chrome.switch_to.window(first)


@needs_browser
def test_names_are_text_and_many_are_pages(chrome):
    """10,000 VIPs on 64 nodes, one of them named like a script."""
    scene = scenes.many()
    evil = "<img src=x onerror=document.title='seen'>"
    scene.vips[0]["name"] = scene.vips[0]["group"] = evil
    scene.problem("foreign", f"VIP {evil}: another host has it", vip=evil, command=f"vipctl explain vip {evil}")
    scene.happened(0, "vip-add", evil, f"VIP {evil} was added")
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        says(chrome, "#vip-range", "1–10 of 10,000")
        assert evil in text(chrome, "#vip-table") and evil in text(chrome, "#health")
        assert chrome.execute_script("return document.querySelectorAll('img').length") == 0 and "seen" not in chrome.title
        assert chrome.execute_script("return document.querySelectorAll('*').length") < 4000
        chrome.execute_script("document.querySelector('#vip-after').click()")
        says(chrome, "#vip-range", "11–20 of 10,000")
        press(chrome, "/", "service-9999")
        says(chrome, "#vips-count", "1 of 10,000")
        assert_clean(chrome)


@needs_browser
def test_events_of_an_hour_a_day_or_a_week(chrome):
    """With what users changed, and the way to the other nodes' pages."""
    scene = scenes.Scene()
    for hours, name in ((0.5, "shop"), (5, "api"), (50, "mail")):
        scene.move(next(vip for vip in scene.vips if vip["name"] == name), "web3", "crash", hours)
        scene.happened(hours, "vip-set", name, f"VIP {name} was changed", who="alice on web1")
    scene.happened(60, "outage", "prod", "no majority", **{"from": scene.now - 61 * scenes.HOUR, "until": scene.now - 60 * scenes.HOUR})
    scene.nodes[0]["address"] = "127.0.0.1:7400"
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        for range, moves, outages in (("day", 2, 0), ("week", 3, 1), ("hour", 1, 0), ("day", 2, 0)):
            chrome.execute_script(f"document.querySelector('input[name=range][value={range}]').click()")
            count = f"{moves} move{'s' * (moves > 1)}"
            says(chrome, "#chart-legend", f"{count} after failures", f"{moves} change{'s' * (moves > 1)} by users")
            says(chrome, "#events-count", count)
            says(chrome, "#health", f"Outages, last {range}\n{outages}")
            marks = chrome.execute_script("return [...document.querySelectorAll('#chart .change title')].map((mark) => mark.textContent)")
            assert len(marks) == moves and "VIP shop was changed" in marks[-1], marks
        chrome.execute_script("location.hash = 'node/web2'")
        says(chrome, "#detail", "The page of web2")
        assert chrome.execute_script("return document.querySelector('#detail a[href^=http]').href") == url.replace("127.0.0.1", "10.1.0.2")
        assert_clean(chrome)


@needs_browser
def test_the_page_is_for_everybody(chrome):
    """axe finds nothing, with and without an explanation open; and nothing is wider than the window."""
    axe = "axe.run().then(({violations}) => arguments[0](violations.map((v) => [v.id, v.nodes.map((n) => [n.html, n.failureSummary])])))"
    with scenes.Server(VIPCTL, scenes.troubled()) as url:
        for width, dark in ((1280, False), (360, True)):
            chromium.look(chrome, width, 800, dark)
            open_page(chrome, url)
            says(chrome, "#event-list", "drain")
            chrome.execute_script(AXE.read_text())
            assert chrome.execute_async_script(axe) == []
            chrome.execute_script("location.hash = 'vip/shop'")
            says(chrome, "#detail", "Why it is there")
            assert chrome.execute_async_script(axe) == []
            assert chrome.execute_script("return document.documentElement.scrollWidth") <= width
