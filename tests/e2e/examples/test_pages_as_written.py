"""Runs the commands of the README, docs/start/tasks.md and docs/recipes/from-keepalived.md as they are written there."""

import contextlib
import re
import shutil
import subprocess

import pytest

import witness as witnesses
from cluster import TOP, ip_batch, wait_until
from machines import Machines

README = (TOP / "README.md").read_text()
VIP = "10.1.0.50"

# These lines of the README build or install vipd, or run examples. The values are the tests that run them.
RUN_ELSEWHERE = {
    r"sudo apt install |git clone |vipd/src/packages/build": "tests/vm/readme",
    r"sudo dnf install ": "tests/vm/platforms",  # It installs the package with rpm, as Debian has no repository for dnf.
    r"cluster-examples/quickstart/run": "tests/e2e/core/test_quickstart.py",
}

# The machines have no sshd and no mirror. Like apt, this ssh fails unless the remote command becomes root.
SSH = '#!/bin/sh\n[ "$2" = sudo ] && echo "$1" >>/var/tmp/ssh.log\n'
SCP = '#!/bin/sh\n[ "${{1#*:}}" = /etc/keepalived/keepalived.conf ] && cp "{folder}/${{1%%:*}}.conf" "$2"\n'

ROUTER_CONF = """\
router id 10.1.0.250;
protocol device {}
protocol bgp { local as 65000; neighbor range 10.1.0.0/24 external; ipv4 { import all; export none; }; }
"""

KEEPALIVED_CONF = """\
vrrp_script chk_haproxy {{
    script "/usr/bin/test -d /run"
    interval 1
}}
vrrp_instance web {{
    state {state}
    interface eth0
    virtual_router_id 51
    priority {priority}
    virtual_ipaddress {{
        10.1.0.50/24
    }}
    track_script {{
        chk_haproxy
    }}
}}
"""


def get_section(page, heading):
    return page.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def list_code_lines(text):
    """Returns the lines of the text's code blocks, each as a pair of the command and its comment."""
    lines = [line for block in re.findall(r"```\n(.*?)```", text, re.DOTALL) for line in block.splitlines() if line.strip()]
    return [tuple(part.strip() for part in line.partition("  #")[::2]) for line in lines]


def make_cluster_as_the_readme_says(machines, until=None):
    """Types the lines that have a prompt, up to the one that contains `until`. Returns the output of the last one."""
    token, output = None, ""
    for line, _ in list_code_lines(get_section(README, "A cluster in three commands")):
        typed = re.fullmatch(r"([abc])\$ (.*)", line)
        if not typed:
            continue
        if until and until in line:
            break
        machine = machines.machines["abc".index(typed[1])]
        command = re.sub(r" vipd1:\S+", "", typed[2])
        output = machine.shell(f"echo {token} | {command}" if "vipctl join" in command else command).stdout
        if "vipctl init" in line:
            token = re.search(r"vipd1:\S+", output)[0]
            machine.vipctl("settings set timing=wan --wait")  # On a busy machine, a faster timing would fence nodes.
    return output


def test_every_code_block_of_the_readme_is_run_by_a_test():
    rest = README.replace(get_section(README, "A cluster in three commands"), "")
    for command, _ in list_code_lines(rest):
        tests = [test for pattern, test in RUN_ELSEWHERE.items() if re.match(pattern, command)]
        assert tests and (TOP / tests[0]).exists(), command


def provide_what_the_examples_assume(machines):
    a = machines.machines[0]
    for machine in machines.machines:
        ip_batch(["link add lan0 type veth peer name lan1", "link set lan1 up", "link set lan0 up"], machine.node.netns)
        ip_batch(["route add default via 10.1.0.250"], machine.node.netns)
        machine.shell("install -D -m 644 /dev/null /etc/vipd/units.d/app.service")
    for name, priority in (("a", 101), ("b", 100)):
        a.path(f"/var/tmp/{name}.conf").write_text(KEEPALIVED_CONF.format(state="BACKUP", priority=priority))
    a.put_program("ssh", SSH)
    wait_until(lambda: all("lan0" in str(a.vipctl(f"node show {name}")["links"]) for name in "abc"), "the nodes report lan0")
    dry_run = "vipctl vip add 10.1.0.63/24 --unit app.service --dry-run"
    wait_until(lambda: a.shell(dry_run, code=None).returncode == 0, "the nodes permit the unit")


def start_bird_like_its_unit(machine):
    """Does what the units of the package vipd-bgp do."""
    command = re.search(r"^ExecStart=(.*)", (TOP / "src/io/bgp/vipd-bgp.service").read_text(), re.MULTILINE)[1]
    wait_until(machine.path("/var/lib/vipd/bgp/bird.conf").exists, "vipd has written BIRD's file")
    machine.shell(f"setsid {command} -u vipd -g vipd >>/run/journal 2>&1 &")


def run_router(machines):
    """Returns a context in which the client is a BGP router."""
    config = machines.folder / "router.conf"
    config.write_text(ROUTER_CONF)
    return in_background("ip", "netns", "exec", machines.client, "bird", "-f", "-c", config, "-s", machines.folder / "router.ctl")


@contextlib.contextmanager
def in_background(*command):
    process = witnesses.spawn(command, stdin=subprocess.DEVNULL)
    try:
        yield process
    finally:
        process.kill()  # A command on a machine ends with that machine.
        process.wait()


@pytest.mark.skipif(not shutil.which("bird"), reason="BIRD is not installed")
def test_readme_commands_work_in_their_order():
    with Machines(3) as machines, run_router(machines):
        a = machines.machines[0]
        machines.install_vipd()
        status = make_cluster_as_the_readme_says(machines)
        assert re.search(rf"^web +{VIP}/24 +[abc] +held", status, re.MULTILINE), status
        wait_until(lambda: machines.client_reaches(VIP), "the VIP replies")

        provide_what_the_examples_assume(machines)
        access = get_section((TOP / "docs/operate/security.md").read_text(), "Give users access")
        a.shell("useradd --user-group eva; USER=eva; " + re.search(r"`(sudo usermod [^`]*)`", access)[1])
        table = (TOP / "docs/start/tasks.md").read_text().split("\n|", 1)[1]
        commands = re.findall(r"`(vipctl [^`]*)`", table)
        assert len(commands) >= 15
        for command in commands:
            if command == "vipctl web":
                with in_background(a.enter_script, *command.split()):
                    wait_until(lambda: a.shell("curl -sf http://127.0.0.1:7480/api/vips", code=None).stdout, "the page replies")
                continue
            if command.endswith("--bgp"):
                start_bird_like_its_unit(a)
                wait_until(lambda: a.shell(f"{command} --dry-run", code=None).returncode == 0, "a node has a session with the router")
            output = a.shell(command, user="eva").stdout
            if command == "vipctl export":
                a.path("/var/tmp/cluster.yaml").write_text(output)
        assert sorted(a.path("/var/tmp/ssh.log").read_text().split()) == [machine.address for machine in machines.machines]


# Only the copies that are imported have these lines, because the kernel may lack IPVS. They give the documents services and settings.
LOAD_BALANCER_CONF = """\
global_defs {
    vrrp_garp_master_refresh 30
}
virtual_server 10.1.0.50 80 {
    protocol TCP
    real_server 10.1.0.11 80 {
    }
}
"""


@pytest.mark.release
@pytest.mark.skipif(not shutil.which("keepalived"), reason="keepalived is not installed")
def test_steps_of_the_switch_from_keepalived():
    page = get_section((TOP / "docs/recipes/from-keepalived.md").read_text(), "Switching over")
    with Machines(3) as machines:
        a, b, _ = machines.machines
        for machine, state, priority in ((a, "MASTER", 101), (b, "BACKUP", 100)):
            machine.shell("ip route add default via 10.1.0.254")  # It tells the host's own address from keepalived's.
            machine.path("/etc/keepalived").mkdir()
            machine.path("/etc/keepalived/keepalived.conf").write_text(KEEPALIVED_CONF.format(state=state, priority=priority))
            machine.shell("systemctl enable keepalived; systemctl start keepalived")
        for host, machine in (("a", a), ("b", b)):
            config = machine.path("/etc/keepalived/keepalived.conf").read_text()
            (machines.folder / f"{host}.conf").write_text(LOAD_BALANCER_CONF + config)
        a.put_program("scp", SCP.format(folder=machines.folder))

        # Step 1
        machines.install_vipd()
        wait_until(lambda: machines.list_holders(VIP) == ["a"], "keepalived holds the address on a")
        make_cluster_as_the_readme_says(machines, until="vip add")
        wait_until(lambda: VIP in str(a.vipctl("node show a")["links"]), "the cluster knows that")
        a.vipctl("settings set rebalance=auto")

        # Step 2
        conversion, preparation, switch = re.findall(r"```\n.*?```", page, re.DOTALL)
        *imports, diff = [command for command, _ in list_code_lines(conversion)]
        for command in imports:
            a.shell(command)
        assert "--allow" in a.shell(diff, code=3).stderr
        allow = re.search(r"such as `(--allow [^`]*)`", page)[1]
        a.shell("rm -r new")
        for command in imports:
            a.shell(command.replace("--stateless", f"--stateless {allow}"))
        done = a.shell(diff)
        assert "+ vip web" in done.stdout and f"node a has {VIP} now" in done.stderr, done

        # Step 3
        for program in a.path("/var/tmp/new").glob("*.d/*"):
            for machine in machines.machines:
                machine.path(f"/etc/vipd/{program.parent.name}").mkdir(exist_ok=True)
                shutil.copy(program, machine.path(f"/etc/vipd/{program.parent.name}"))

        # Step 4
        for command, _ in list_code_lines(preparation):
            a.shell(command)
        wait_until(lambda: a.vipctl("vip show spare")["state"] == "held", "the check has passed before the switch")

        # Step 5: the comments say where each line is typed. The lines of one node are typed into one shell.
        a.shell(re.search(r"First make sure that `([^`]*)`", page)[1])
        on_master = []
        lines = list_code_lines(switch)
        for command, comment in lines:
            if "where it is backup" in comment:
                b.shell(command)
            elif "on every node" not in comment:
                on_master.append(command)
        output = a.shell("\n".join(on_master)).stdout
        assert re.findall(r"^([+~]) vip web", output, re.MULTILINE) == ["+", "~"], output  # `wait` hides the exit code of the first apply.
        for machine in (a, b):
            machine.shell(next(command for command, comment in lines if "on every node" in comment))
        wait_until(lambda: a.vipctl("vip show web")["state"] == "held", "vipd holds the VIP")
        assert len(machines.list_holders(VIP)) == 1 and not a.vipctl("diff -f cluster.yaml")["differs"]
        assert [row["kind"] for row in a.vipctl("history --vip web")].count("vip-add") == 1
        wait_until(lambda: machines.client_reaches(VIP), "the VIP replies")
        assert [row["name"] for row in a.vipctl("vip list")] == ["web"]
        assert [row["allow"] for row in a.vipctl("service list")] == [["10.0.0.0/8", "192.0.2.7/32"]]
        exported = a.shell("vipctl export").stdout
        assert "rebalance: auto" in exported and "refresh: 30s" in exported, exported

        # The way back
        stop, start = re.search(r"Run `([^`]*)` on all nodes, then `([^`]*)`", page).groups()
        for machine in machines.machines:
            machine.shell(stop)
        assert machines.list_holders(VIP) == []
        for machine in (a, b):
            machine.shell(start)
        wait_until(lambda: machines.list_holders(VIP) == ["a"] and machines.client_reaches(VIP), "keepalived holds the address again")
