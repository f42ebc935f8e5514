"""Runs the commands of docs/start/tutorial.md as they are written, on three hosts with systemd and Debian's HAProxy."""

import re

import pytest

from cluster import TOP, wait_until
from systemd_hosts import systemd_hosts

PAGE = TOP / "docs/start/tutorial.md"
# A step is a block of commands after "On `lb1`:", or a sentence that switches a host.
STEP = re.compile(r"^On (?P<hosts>`.+`):\n\n```sh\n(?P<block>(?s:.*?))```|[Ss]witch `(?P<host>\w+)` (?P<power>on|off)", re.MULTILINE)
EXPECTATION = re.compile(r"(?P<command>.+?) +# prints (?P<output>\w+)")

pytestmark = pytest.mark.weight(2)


def prepare_host(host):
    """Gives the host what the packages of vipd and HAProxy leave there, and no cluster."""
    for name in ("vipd.yaml", "cluster.key"):
        host.path(f"/etc/vipd/{name}").unlink()
    for name, line in (("passwd", "haproxy:x:910:910::/var/lib/haproxy:/usr/sbin/nologin\n"), ("group", "haproxy:x:910:\n")):
        host.write(f"/etc/{name}", host.path(f"/etc/{name}").read_text() + line)
    host.write("/etc/haproxy/haproxy.cfg", "")
    host.write("/var/lib/haproxy/dev/log", "")
    host.path("/etc/systemd/system/multi-user.target.wants/haproxy.service").symlink_to("/usr/lib/systemd/system/haproxy.service")


def succeeds(host, *command):
    return host.run(*command, check=False).returncode == 0


def boot(host):
    host.power_on()
    wait_until(lambda: succeeds(host, "systemctl", "is-active", "basic.target"), f"{host.name} has booted")


def wait_redundant(host):
    """Waits as a reader would, until the cluster can lose a node."""

    def is_redundant():
        if not succeeds(host, "vipctl", "check", "list"):
            return False
        verdicts = list(host.vipctl("check", "list")[0]["nodes"].values())
        return verdicts.count("passes") == 2 and succeeds(host, "vipctl", "doctor")

    wait_until(is_redundant, "the cluster is healthy", every=0.3)


def wait_for_own_verdict(host):
    """A pair cannot record a failure, so its table may still have the verdict from before the host's power cut."""
    wait_until(lambda: "health check passes" in host.read_journal("--boot", "VIPD_MSG_ID=check-passes"), f"{host.name} has run its check")


def run_block(host, block):
    """Runs a block of the page, and returns its output. A command with "# prints WORD" is repeated until it does."""
    if "<<" in block:
        return host.run("sh", "-ec", block).stdout
    output = ""
    for line in block.splitlines():
        expectation = EXPECTATION.fullmatch(line)
        if expectation is None:
            output += host.run("sh", "-ec", line).stdout
            continue

        def prints_it(expected=expectation):
            return host.run("timeout", "2", "sh", "-c", expected["command"], check=False).stdout == expected["output"] + "\n"

        wait_until(prints_it, line, every=0.2)
    return output


@pytest.mark.limit(400)
def test_every_step_of_the_tutorial_works():
    text = PAGE.read_text().replace("10.1.0.", "10.77.0.").replace("/24", "/16")
    steps = list(STEP.finditer(text))
    assert sum(step["block"] is not None for step in steps) == text.count("```sh")
    token = None

    with systemd_hosts(["lb1", "lb2", "third"], "default") as (_, hosts):
        for host in hosts.values():
            prepare_host(host)
            boot(host)
        for step in steps:
            if step["power"] == "off":
                wait_redundant(hosts["lb1"])
                hosts[step["host"]].power_off()
            elif step["power"] == "on":
                boot(hosts[step["host"]])
                wait_for_own_verdict(hosts[step["host"]])
                wait_redundant(hosts["lb1"])
            else:
                for name in re.findall(r"`(\w+)`", step["hosts"]):
                    output = run_block(hosts[name], step["block"].replace("vipctl join", f"echo {token} | vipctl join"))
                    if re.search("vipctl (init|invite)", step["block"]):
                        token = re.search(r"vipd1:\S+", output)[0]
                    if "vipctl init" in step["block"]:
                        # On a busy machine, a short lease would move the VIP between two steps.
                        hosts[name].vipctl("settings", "set", "timing=wan")
        assert [row["name"] for row in hosts["third"].vipctl("node", "list") if row["witness"]] == ["third"]
