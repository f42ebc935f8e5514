"""Tests the web server under its systemd unit, set up as docs/operate/web.md describes it."""

import json
import re
import shutil

import pytest

from cluster import BIN, CALM, TOP, run
from systemd_hosts import systemd_hosts
from waits import eventually

GUIDE = TOP / "docs/operate/web.md"
GUIDE_ADDRESS = "10.1.0.1"


def install_web_server(host):
    shutil.copy(BIN / "vipd-web", host.path("/opt/vipd/bin"))
    unit = (TOP / "src/web/vipd-web.service.in").read_text()
    host.write("/etc/systemd/system/vipd-web.service", unit.replace("@CMAKE_INSTALL_FULL_BINDIR@", "/opt/vipd/bin"))


def configure_access_from_other_hosts(host):
    guide = GUIDE.read_text()
    credentials = re.findall(r"LoadCredential=.*\n", guide)
    host.write("/etc/systemd/system/vipd-web.service.d/override.conf", "[Service]\n" + "".join(credentials))
    host.write("/etc/default/vipd-web", re.search(r'OPTIONS=".*"\n', guide)[0].replace(GUIDE_ADDRESS, host.node.ip4))
    host.write("/etc/vipd/web.users", f"ops:{run('openssl', 'passwd', '-6', 'secret').stdout}", mode=0o600)
    host.path("/etc/ssl").mkdir(exist_ok=True)
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", host.path("/etc/ssl/web.key")]
    names = ["-subj", "/CN=web", "-addext", f"subjectAltName=IP:{host.node.ip4}"]
    run("openssl", "req", "-x509", *key, *names, "-out", host.path("/etc/ssl/web.pem"))


@pytest.mark.weight(2)
@pytest.mark.skipif(shutil.which("curl") is None, reason="curl is missing: tests/install all")
def test_unit_serves_the_page_locally_and_to_other_hosts():
    def fetch(netns, *words):
        return run("ip", "netns", "exec", netns, "curl", "--silent", "--noproxy", "*", *words, check=False).stdout

    with systemd_hosts(["a"], CALM) as (cluster, hosts):
        host = hosts["a"]
        install_web_server(host)
        host.power_on()
        host.wait_booted()
        host.systemctl("enable", "--now", "vipd-web")
        eventually(lambda: fetch(host.node.netns, "http://127.0.0.1:7480/healthz"), "ok\n", every=0.1)
        assert "<title>vipd</title>" in fetch(host.node.netns, "http://127.0.0.1:7480/")
        eventually(lambda: "event: status" in fetch(host.node.netns, "--max-time", "1", "http://127.0.0.1:7480/events"))

        # The unit's user must reach the socket of a restarted daemon too.
        host.systemctl("restart", "vipd")
        eventually(lambda: fetch(host.node.netns, "http://127.0.0.1:7480/healthz"), "ok\n", every=0.1)

        configure_access_from_other_hosts(host)
        host.systemctl("daemon-reload")
        host.systemctl("restart", "vipd-web")
        request = ["--cacert", host.path("/etc/ssl/web.pem"), f"https://{host.node.ip4}:7480/api/status"]
        status = eventually(lambda: fetch(cluster.client, "--user", "ops:secret", *request), every=0.1)
        assert json.loads(status)["node"] == "a"
        assert json.loads(fetch(cluster.client, *request))["cause"] == "password-required"
