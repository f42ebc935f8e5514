"""Tests that vipctl and the web page name a broken standby. tests/unit/api/test_port_reports.c has the cases."""

import pytest

import browser as chromium
import scenes
from cluster import VIPCTL
from plain_site import PORT, VIP4, open_site
from waits import eventually
from web_page import assert_no_browser_errors, needs_browser, open_page, wait_element_shows

NAME = f"{PORT}/tcp"


@pytest.fixture
def site():
    """Only a and b may hold the VIP, and b has no server."""
    with open_site() as site:
        a = site.cluster["a"]
        a.vipctl("vip", "set", VIP4, "--nodes", "a,b", "--wait")
        site.start_server(a, address="0.0.0.0")

        def ask_and_list_states():
            site.ask()
            return {row["node"]: row["state"] for row in a.vipctl("vip", "show", VIP4)["readiness"]}

        eventually(ask_and_list_states, {"a": "works", "b": "fails"}, every=0.2)
        yield site


def test_every_command_names_the_node_the_port_and_the_sign(site):
    a, b, c = site.cluster
    why = next(row["why"] for row in c.vipctl("vip", "show", VIP4)["readiness"] if row["node"] == "b")
    for command in ("status", "doctor", f"vip show {VIP4}", f"explain vip {VIP4}", "explain node b", "plan --fail a"):
        text = " ".join(c.vipctl_raw(*command.split()).stdout.split())
        assert NAME in text and why in text, text

    status = eventually(lambda: c.vipctl("status"), lambda status: status["survives"] is False)
    assert [(row["node"], row["port"]) for row in status["problems"] if row["cause"] == "port-failing"] == [("b", PORT)]
    assert [(loss["node"], loss["unready"]["node"]) for loss in status["losses"]] == [("a", "b")]
    for node, value in ((a, 1), (b, 0)):
        assert f'vipd_vip_port_ready{{vip="{VIP4}",protocol="tcp",port="{PORT}"}} {value}' in node.vipctl_raw("metrics").stdout
    assert "vipd_vip_port_ready{" not in c.vipctl_raw("metrics").stdout


@needs_browser
@pytest.mark.release
def test_the_page_shows_the_table_and_the_risk(site):
    with scenes.Web(VIPCTL, site.cluster["c"].control) as web, chromium.start_browser() as chrome:
        open_page(chrome, web.url)
        wait_element_shows(chrome, "body", f"port {NAME} of VIP {VIP4} fails", "If a fails, b takes")
        open_page(chrome, f"{web.url}#vip/{VIP4}")
        wait_element_shows(chrome, "#detail table", NAME, "works", "fails")
        open_page(chrome, f"{web.url}#node/a")
        wait_element_shows(chrome, "#detail", "No node is ready", NAME)
        assert_no_browser_errors(chrome)
