"""Tests in Chromium that the web page shows what vipctl shows, or else says that it is stale."""

import os
import pathlib
import shutil
import signal
import sys

import pytest

import browser as chromium
import scenes
from cluster import CALM, VIPCTL, Cluster, run
from waits import after, eventually, wait_listening
from web_page import assert_no_browser_errors, click_element, get_element_text, needs_browser, open_page, wait_element_shows
from witness import spawn

pytestmark = [needs_browser, pytest.mark.weight(2)]

GREY = "8a939e"
N_LOADED_EVENTS = 2000
RECORDED_OUTAGE_MS = 4500  # A shorter outage is an ordinary failover.
PROXY_CONFIG = """daemon off;
user root;
pid {folder}/nginx.pid;
events {{}}
http {{
    access_log off;
    keepalive_timeout 0;
    server {{
        listen 127.0.0.1:{port};
        location /vipd/ {{
            proxy_pass {url};
            proxy_set_header Host ops.example;
        }}
    }}
}}
"""


@pytest.fixture(scope="module")
def chrome():
    with chromium.start_browser() as chrome:
        chromium.set_viewport(chrome)
        yield chrome


@pytest.fixture(scope="module")
def cluster():
    """Node b has died. `web` and `mail` were down together until node a was undrained, and `db` still is down."""
    with Cluster(3, profile=CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        a.vipctl("check", "add", "app", "--process", "vipd", "--every", "200ms")
        a.vipctl("drain", "a", "--wait")
        for number, (name, nodes) in enumerate([("web", "a,b"), ("mail", "a,b"), ("db", "b")]):
            a.vipctl("vip", "add", cluster.vip4(number), "--name", name, "--nodes", nodes, "--wait")
        a.vipctl("vip", "add", cluster.vip4(4), "--name", "proxy", "--nodes", "c", "--stateless", "yes", "--wait")
        eventually(lambda: all(vip["reached"] for vip in a.rows("vip", "list")))
        cluster["b"].kill()
        wait_for_long_outage(a)
        a.vipctl("undrain", "a")
        eventually(lambda: all(list_outages(a, "--vip", name) for name in ("web", "mail")), what="the outage is recorded", every=0.1)
        a.vipctl("vip", "add", cluster.vip4(3), "--name", "cache", "--nodes", "a", "--require", "app", "--wait")
        a.vipctl("vip", "set", "mail", "--nodes", "a,c")
        cluster.move("mail", cluster["c"])
        yield cluster


@pytest.fixture
def web(cluster):
    with scenes.Web(VIPCTL, cluster["a"].control) as web:
        yield web


def wait_for_long_outage(node):
    """It measures the time itself, because a new state has the time of the last move until the node has logged it."""

    def is_down():
        return node.rows("vip", "list")[0]["state"] in ("unheld", "unknown")

    eventually(is_down, every=0.1)
    is_long = after(RECORDED_OUTAGE_MS / 1000)
    eventually(lambda: is_long() and is_down(), every=0.1)


def list_outages(node, *options):
    return [row for row in node.rows("history", *options) if row["kind"] == "outage"]


def list_column(chrome, cell):
    script = "return [...document.querySelectorAll(`#vip-table tbody ${arguments[0]}`)].map((cell) => cell.innerText)"
    return chrome.execute_script(script, cell)


def has_grey_icon(chrome):
    return GREY in chrome.execute_script("return document.querySelector('#icon').href")


def test_dialog_lists_an_outage_that_the_vip_has_shared(cluster, web, chrome):
    for name in ("web", "mail"):
        outage, *_ = list_outages(cluster["a"], "--vip", name)
        assert name in outage["vips"] and set(outage["vips"]) <= {"web", "mail"}
        open_page(chrome, f"{web.url}#vip/{name}")
        assert outage["text"] in wait_element_shows(chrome, "#detail", "History")
        assert outage["text"] in [row["text"] for row in cluster["a"].vipctl("vip", "show", name)["history"]]
    open_page(chrome, f"{web.url}#vip/proxy")
    assert outage["text"] not in wait_element_shows(chrome, "#detail", "History")


@pytest.mark.release
def test_dialog_omits_the_outage_of_another_vip(chrome):
    with Cluster(3, profile=CALM) as cluster, scenes.Web(VIPCTL, cluster["a"].control) as web:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(cluster.vip4(1), "--name", "old")
        eventually(lambda: a.rows("vip", "list")[0]["reached"])
        for name in "bc":
            cluster[name].kill()
        wait_for_long_outage(a)
        cluster.start("b", "c").wait_formed()
        outage, *_ = eventually(lambda: list_outages(a))
        cluster.add_vip(cluster.vip4(2), "--name", "new")
        for name, is_listed in (("old", True), ("new", False)):
            open_page(chrome, f"{web.url}#vip/{name}")
            assert (outage["text"] in wait_element_shows(chrome, "#detail", "History")) == is_listed


@pytest.mark.release
def test_outages_are_counted_beyond_the_loaded_events(chrome):
    scene = scenes.Scene()
    scene.add_event(2, "outage", "shop", "VIP shop was down", **{"from": scene.now - 3 * scenes.HOUR, "until": scene.now - 2 * scenes.HOUR})
    for _ in range(N_LOADED_EVENTS):
        scene.add_event(1, "vip-set", "shop", "VIP shop was changed")
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#chart-legend", "too many events")
        wait_element_shows(chrome, "#health", "Outages, last day\n1")


@pytest.mark.release
def test_dialog_and_icon_are_stale_without_the_daemon_or_the_web_server(chrome):
    def expect_stale(cause):
        wait_element_shows(chrome, "#detail", cause, "the data shown is")
        assert has_grey_icon(chrome) and "stale" in chrome.title

    def expect_recovery(group):
        node.vipctl("vip", "set", "web", "--group", group)
        wait_element_shows(chrome, "#detail", f"Group\n{group}")
        eventually(lambda: "the data shown is" not in get_element_text(chrome, "#detail") and not has_grey_icon(chrome))

    with Cluster(1) as cluster:
        node = cluster.start().wait_formed()["a"]
        cluster.add_vip(cluster.vip4(1), "--name", "web")
        with scenes.Web(VIPCTL, node.control) as web:
            open_page(chrome, f"{web.url}#vip/web")
            wait_element_shows(chrome, "#detail", "Held by\na")
            node.terminate()
            expect_stale("vipd is not responding")
            cluster.start().wait_formed()
            expect_recovery("first")
        expect_stale("No connection to the web server")
        with scenes.Web(VIPCTL, node.control, port=web.port):
            expect_recovery("second")


@pytest.mark.release
@pytest.mark.skipif(shutil.which("nginx") is None, reason="nginx is missing: tests/install all")
def test_page_works_behind_nginx_and_replaces_a_silent_stream(cluster, chrome, tmp_path):
    """The worker that carries the stream is frozen for good, and a new worker serves further connections."""
    port = scenes.find_free_port()
    with scenes.Web(VIPCTL, cluster["a"].control, "--behind-proxy") as web:
        (tmp_path / "nginx.conf").write_text(PROXY_CONFIG.format(folder=tmp_path, port=port, url=web.url))
        with spawn(["nginx", "-e", "stderr", "-c", tmp_path / "nginx.conf"]) as nginx:
            children = pathlib.Path(f"/proc/{nginx.pid}/task/{nginx.pid}/children")
            worker = int(eventually(children.read_text, what="nginx has started its worker"))
            try:
                open_page(chrome, f"http://127.0.0.1:{port}/vipd/#vip/web")
                wait_element_shows(chrome, "#detail", "Held by\na")
                wait_element_shows(chrome, "#vip-table", "mail")
                assert_no_browser_errors(chrome)
                os.kill(worker, signal.SIGSTOP)
                wait_element_shows(chrome, "#age", "No connection to the web server")
                nginx.send_signal(signal.SIGHUP)
                wait_element_shows(chrome, "#live", "live")
            finally:
                os.kill(worker, signal.SIGKILL)
                nginx.terminate()


def test_section_with_selected_text_is_updated(cluster, web, chrome):
    open_page(chrome, web.url)
    wait_element_shows(chrome, "#vip-table", "mail")
    chrome.execute_script("getSelection().selectAllChildren(document.querySelector('#vip-table tbody th'))")
    cluster["a"].vipctl("vip", "move", "mail", "--to", "a", "--wait")
    try:
        eventually(lambda: list_column(chrome, "[data-of=owner]").count("a"), 3, every=0.1)
        assert chrome.execute_script("return getSelection().toString()") == "db"
    finally:
        cluster["a"].vipctl("vip", "move", "mail", "--to", "c", "--wait")


@pytest.mark.release
def test_node_without_a_quorum_knows_nothing_of_the_others(chrome):
    with Cluster(3, profile=CALM) as cluster, scenes.Web(VIPCTL, cluster["a"].control) as web:
        a = cluster.start().wait_formed()["a"]
        a.vipctl("check", "add", "app", "--process", "vipd", "--every", "200ms")
        cluster.add_vip(cluster.vip4(1), "--name", "web", "--prefer", "b", "--require", "app")
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", cluster["c"].endpoint)
        open_page(chrome, f"{web.url}#vip/web")
        wait_element_shows(chrome, "#check-table", "b: passes")
        wait_element_shows(chrome, "#service-list", "1 of 1 up")
        for name in "bc":
            cluster[name].kill()
        wait_element_shows(chrome, "#check-table", "b: unknown", "c: unknown")
        assert " up" not in wait_element_shows(chrome, "#service-list", "unknown")
        wait_element_shows(chrome, "#health", "Backends up\n?")
        assert "chosen" not in wait_element_shows(chrome, "#detail", "Held by\nunknown", "Which node could hold it")
        wait_element_shows(chrome, "#live", "live")
        eventually(lambda: get_element_text(chrome, "#node-list").count("VIPs unknown"), 2)
        assert [line.split()[-2] for line in a.vipctl_raw("status").stdout.splitlines() if line.startswith(("b ", "c "))] == ["unknown"] * 2
        assert not any(row["chosen"] for row in a.vipctl("explain", "vip", "web")["nodes"])
        open_page(chrome, f"{web.url}#node/b")
        assert "cannot hold" not in wait_element_shows(chrome, "#detail", "VIPs\nunknown")


def test_nobody_holds_a_vip_that_is_down(cluster, web, chrome):
    open_page(chrome, f"{web.url}#vip/db")
    assert "Held by\nnobody" in wait_element_shows(chrome, "#detail", "unheld")
    assert eventually(lambda: list_column(chrome, "[data-of=owner]"))[0] == "nobody"


def test_link_of_a_node_leads_to_its_vips(cluster, web, chrome):
    open_page(chrome, f"{web.url}#node/c")
    wait_element_shows(chrome, "#vip-table", "cache")
    click_element(chrome, "#detail a[href='#vips']")
    wait_element_shows(chrome, "#vips-count", "of 5")
    assert sorted(list_column(chrome, "th")) == ["mail", "proxy"]
    click_element(chrome, "#vip-holder")
    wait_element_shows(chrome, "#vip-table", "cache")


def test_link_of_a_check_leads_to_the_check(cluster, web, chrome):
    open_page(chrome, web.url)
    click_element(chrome, "input[name=kind][value=all]")
    click_element(chrome, "#event-more")
    click_element(chrome, "#event-list a[href$='/app']")
    wait_element_shows(chrome, "#detail", "process vipd", "a: passes", "Needed by\ncache")
    assert_no_browser_errors(chrome)


@pytest.mark.release
def test_each_node_at_risk_has_its_own_reason(chrome):
    scene = scenes.Scene()
    scene.losses = [
        {"node": "web1", "quorum": True, "unheld": 1, "vips": ["mail"]},
        {"node": "web2", "quorum": True, "unheld": 0, "vips": [], "service": "shop"},
    ]
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        health = wait_element_shows(chrome, "#health", "web2")
        assert "If web1 fails, no node can hold mail." in health and "If web2 fails, service shop has no working backend." in health


def test_list_and_dialog_show_the_kind(cluster, web, chrome):
    for name, kind in (("proxy", "stateless"), ("cache", "exclusive")):
        open_page(chrome, f"{web.url}#vip/{name}")
        assert f"Kind\n{kind}" in wait_element_shows(chrome, "#detail", "History")
        names = eventually(lambda: list_column(chrome, "th"))
        assert list_column(chrome, "[data-of=kind]")[names.index(name)] == kind


def test_list_and_dialog_count_the_clients(cluster, web, chrome):
    holder, address = cluster["c"], cluster.vip4(4).split("/")[0]
    connect = f"import socket; [socket.create_connection(('{address}', 8080)).close() for _ in range(3)]"
    with spawn(["ip", "netns", "exec", holder.netns, "busybox", "httpd", "-f", "-p", "8080", "-h", holder.folder]) as server:
        try:
            wait_listening(holder.netns, ":8080")
            open_page(chrome, f"{web.url}#vip/proxy")
            wait_element_shows(chrome, "#detail", "Clients")
            run("ip", "netns", "exec", cluster.client, sys.executable, "-c", connect)
            wait_element_shows(chrome, "#detail", "Port\tAttempts\tAnswers\tRefusals", "8080/tcp\t3\t3\t0")
            wait_element_shows(chrome, "#vip-table", "3 of 3")
        finally:
            server.kill()
