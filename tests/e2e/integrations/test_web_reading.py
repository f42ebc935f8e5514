"""Tests in Chromium that the page's times, filter, addresses and dialogs mean what they say."""

import re

import pytest

import browser as chromium
import scenes
from cluster import CALM, VIPCTL, Cluster, run
from outage_stories import FIRST_PORT, OutageStage
from role_programs import install_role_programs, set_answer
from waits import after, eventually
from web_page import assert_no_browser_errors, click_element, get_element_text, needs_browser, open_page, wait_element_shows

pytestmark = [needs_browser, pytest.mark.weight(2)]

LONG_ADDRESS = "2001:db8:1234:5678:9abc:def0:1234:5678/128"
STALE_COUNTS_S = 30  # The counts of a minute would not have run out by then.


@pytest.fixture(scope="module")
def chrome():
    with chromium.start_browser() as chrome:
        chromium.set_viewport(chrome)
        chrome.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Tokyo"})
        yield chrome


@pytest.fixture(scope="module")
def cluster():
    """Node b has died. `web` has failed over, and `db` has been moved there and back twice."""
    with Cluster(3, profile=CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(cluster.vip4(1), "--name", "web", "--prefer", "b")
        cluster.add_vip(cluster.vip4(2), "--name", "db", "--prefer", "a")
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", "db", "--port", "80", "--to", cluster["c"].endpoint)
        for name in "caca":
            cluster.move("db", cluster[name])
        cluster["b"].kill()
        eventually(lambda: cluster.vip("web", at=a), lambda vip: vip["state"] == "held" and vip["owner"] != "b")
        yield cluster


@pytest.fixture(scope="module")
def web(cluster):
    with scenes.Web(VIPCTL, cluster["a"].control) as web:
        yield web


def list_texts(chrome, selector):
    return chrome.execute_script("return [...document.querySelectorAll(arguments[0])].map((each) => each.innerText)", selector)


def test_filter_finds_what_its_words_say(chrome):
    scene = scenes.Scene(vips=4, names=["web2-admin", "api", "mail", "cache"])
    scene.vips[3].update(serving=False, serving_why="check app fails")
    scene.vips[2].update(serving=False, paused_until_ms=scene.now + 720_000, pause_left_ms=720_000)
    script = "const field = document.querySelector(arguments[0]); field.value = arguments[1]; field.dispatchEvent(new Event(arguments[2]))"
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#vip-table", "mail", "paused", "12m left")
        cases = {"web2": ["api"], "stateless": ["mail", "web2-admin"], "not serving": ["cache"], "exclusive web2": ["api"], "ai": ["mail"]}
        for text, names in cases.items():
            chrome.execute_script(script, "#vip-text", text, "input")
            eventually(lambda: sorted(list_texts(chrome, "#vip-table tbody th")), names, every=0.1)
        chrome.execute_script(script, "#vip-text", "", "input")
        chrome.execute_script(script, "#vip-state", "not serving", "change")
        eventually(lambda: list_texts(chrome, "#vip-table tbody th"), ["cache"], every=0.1)


def test_an_ipv6_address_is_not_cut_off(chrome):
    scene = scenes.Scene(vips=1)
    scene.vips[0]["address"] = LONG_ADDRESS
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, url)
        wait_element_shows(chrome, "#vip-table", LONG_ADDRESS)
        cell = chrome.find_element("css selector", "td[data-of=address]")
        assert cell.get_property("scrollWidth") <= cell.get_property("clientWidth")


def test_history_of_a_dialog_has_days_and_the_order_of_time(chrome):
    """An event may be recorded after a later one, as an outage is."""
    scene = scenes.Scene()
    for hours, text in ((50, "first"), (1, "third"), (2, "second")):
        scene.add_event(hours, "vip-set", "shop", text)
    build_response, shop = scene.build_api_response, {**scene.vips[0], "history": scene.events}
    scene.build_api_response = lambda path, query: shop if path == "vips/shop" else build_response(path, query)
    with scenes.Server(VIPCTL, scene) as url:
        open_page(chrome, f"{url}#vip/shop")
        wait_element_shows(chrome, "#detail .events", "first")
        assert [text.strip() for text in list_texts(chrome, "#detail .events .text")] == ["third", "second", "first"]
        assert len(list_texts(chrome, "#detail .events .day")) >= 2


@pytest.mark.release
def test_all_times_are_in_one_zone(web, chrome):
    open_page(chrome, web.url)
    problem = re.search(r"node b is down since (\d\d:\d\d):", wait_element_shows(chrome, "#health", "node b is down since"))
    wait_element_shows(chrome, "#node-list", f"since {problem[1]}")
    wait_element_shows(chrome, "footer", "times in UTC")


@pytest.mark.release
def test_a_failover_has_one_length(web, chrome):
    open_page(chrome, f"{web.url}#vip/web")
    text = wait_element_shows(chrome, "#detail .events", "clients had a gap of")
    assert "no heartbeat for" not in text
    assert 2.5 < float(re.search(r"a gap of up to ([\d.]+) s", text)[1]) < 10


@pytest.mark.release
def test_only_one_event_is_folded(cluster, web, chrome):
    open_page(chrome, web.url)
    text = wait_element_shows(chrome, "#event-list", "node b failed (heartbeat timeout); VIP web moved")
    printed = " ".join(cluster["a"].vipctl_raw("events", "--limit", "0").stdout.split())
    assert text.count("VIP db moved from a to c") == printed.count("VIP db moved from a to c") == 2


@pytest.mark.release
def test_a_service_has_a_dialog(cluster, web, chrome):
    open_page(chrome, web.url)
    click_element(chrome, "#service-list a")
    wait_element_shows(chrome, "#detail", "VIPs\ndb", "80/tcp", cluster["c"].endpoint, "service shop was added")
    assert_no_browser_errors(chrome)


@pytest.mark.release
def test_page_works_with_tls_and_passwords(cluster, chrome, tmp_path):
    """The browser gets the password once, and must repeat it for the stream and for every part of the page."""
    certificate, key, users = (tmp_path / name for name in ("cert", "key", "users"))
    kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=web"]
    run("openssl", "req", "-x509", *kind, "-keyout", key, "-out", certificate)
    users.write_text(f"ops:{run('openssl', 'passwd', '-6', 'secret').stdout}")
    chrome.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
    with scenes.Web(VIPCTL, cluster["a"].control, "--certificate", certificate, "--key", key, "--passwords", users) as web:
        open_page(chrome, web.url.replace("https://", "https://ops:wrong@"))
        assert get_element_text(chrome, "#cluster") == ""
        open_page(chrome, web.url.replace("https://", "https://ops:secret@") + "#vip/db")
        wait_element_shows(chrome, "#live", "live")
        wait_element_shows(chrome, "#vip-table", "web")
        wait_element_shows(chrome, "#detail", "Held by\na")
        cluster["a"].vipctl("vip", "set", "db", "--group", "data")
        wait_element_shows(chrome, "#detail", "Group\ndata")
        click_element(chrome, "#detail-close")
        eventually(lambda: chrome.execute_script("return document.querySelector('#detail').open"), False)


@pytest.mark.release
def test_a_dead_primary_is_one_problem(chrome):
    with Cluster(3, profile=CALM) as cluster:
        install_role_programs(cluster, "a")
        a = cluster.start().wait_formed()["a"]
        a.vipctl("check", "add", "primary", "--exec", "primary", "--role", "--rise", "1", "--every", "1s")
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--require", "primary")
        with scenes.Web(VIPCTL, a.control) as web:
            open_page(chrome, web.url)
            set_answer(a, "down")
            eventually(lambda: cluster.vip("db"), lambda vip: vip["outage"] and vip["state"] == "unheld")
            wait_element_shows(chrome, "#health", "VIP db is down", "no node has the role")
            wait_element_shows(chrome, "#vip-table", "unheld")
            assert len(list_texts(chrome, "#health .problems > li")) == 1
            assert "to nobody" not in wait_element_shows(chrome, "#event-list", "VIP db", "role")


@pytest.mark.release
def test_clients_are_counted_only_at_open_ports_of_a_held_vip(chrome):
    def read_counts():
        return list_texts(chrome, "#vip-table td[data-of=clients]")

    def has_answers(counts):
        return any(re.match(r"[1-9]\d* of ", count) for count in counts)

    with Cluster(3, profile=CALM) as cluster, OutageStage(cluster.start().wait_formed(), {"web": ["--nodes", "c"]}).serve_clients():
        a = cluster["a"]
        with scenes.Web(VIPCTL, a.control) as web:
            open_page(chrome, web.url)
            eventually(read_counts, has_answers)
            a.vipctl("vip", "set", "web", "--ports", "443", "--force")
            closed = after(STALE_COUNTS_S)
            assert not has_answers(eventually(read_counts, lambda counts: not has_answers(counts) or closed()))
            a.vipctl("vip", "set", "web", "--ports", str(FIRST_PORT), "--force")
            eventually(read_counts, has_answers)
            cluster["c"].kill()
            wait_element_shows(chrome, "#vip-table", "unheld")
            assert read_counts() == [""]
            assert "1 min" in get_element_text(chrome, "#vip-table th[data-of=clients]").lower()
