"""Runs the playbook of cluster-examples/ansible with Debian's Ansible. Its tasks run on the machines of machines.py."""

import os
import re
import shutil
import subprocess

import pytest

from cluster import TOP, run, wait_until
from machines import Machines

pytestmark = [
    pytest.mark.weight(2),
    pytest.mark.skipif(not shutil.which("ansible-playbook"), reason="Ansible is not installed"),
]

VIP = "10.1.0.50"
# The slow timing keeps a busy machine from moving VIPs.
DOCUMENT = """\
settings: {timing: wan}
vips:
  web: {address: 10.1.0.50/24}
  only-a: {address: 10.1.0.51/24, nodes: [a]}
"""
PLAYBOOK_S = 400

# This connection plugin takes the place of ssh.
CONNECTION = '''
import os
import shlex

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.connection import local

DOCUMENTATION = """
name: machine
short_description: runs commands on a machine of the tests
extends_documentation_fragment: [connection_pipelining]
options:
  enter: {description: the program that runs its arguments on the machine, vars: [{name: enter}]}
"""


class Connection(local.Connection):
    transport = "machine"

    def exec_command(self, cmd, in_data=None, sudoable=True):
        enter = self.get_option("enter")
        if not os.path.exists(enter):
            raise AnsibleConnectionFailure("the machine is off")
        return super().exec_command(f"{enter} sh -c {shlex.quote(cmd)}", in_data, sudoable)
'''


class Site:
    """A copy of the example, with an inventory of the machines."""

    def __init__(self, machines):
        self.machines = machines
        self.folder = machines.folder / "site"
        shutil.copytree(TOP / "cluster-examples/ansible", self.folder)
        machines.build_package(self.folder / "vipd.deb")
        (self.folder / "connection_plugins").mkdir()
        (self.folder / "connection_plugins/machine.py").write_text(CONNECTION)
        self.write_inventory()

    def write_inventory(self, **host_variables):
        hosts = [f"{m.name} enter={m.enter_script} {host_variables.get(m.name, '')}" for m in self.machines.machines]
        variables = ["ansible_connection=machine", "ansible_become=false", "ansible_python_interpreter=/usr/bin/python3",
                     f"ansible_remote_tmp={self.folder}/remote"]  # fmt: skip
        (self.folder / "inventory.ini").write_text("\n".join(["[vipd]", *hosts, "[vipd:vars]", *variables, ""]))

    def play(self, *options, succeeds=True):
        """Runs the playbook. Returns its output, and the number of tasks that have changed something."""
        environment = {**os.environ, "ANSIBLE_HOME": f"{self.folder}/home", "ANSIBLE_PIPELINING": "1", "LC_ALL": "C.UTF-8"}
        done = run("ansible-playbook", "-i", "inventory.ini", "site.yml", *options, cwd=self.folder, env=environment, check=False,
                   stdin=subprocess.DEVNULL, timeout=PLAYBOOK_S)  # fmt: skip
        output = done.stdout + done.stderr
        assert (done.returncode == 0) == succeeds, output
        assert "vipd1:" not in output, "an invitation is a secret"
        return output, sum(int(n) for n in re.findall(r"changed=(\d+)", output))


def is_node(machine):
    return machine.path("/etc/vipd/vipd.yaml").exists()


def get_node_ids(machine):
    return {row["name"]: row["id"] for row in machine.vipctl("node list")}


@pytest.mark.release
@pytest.mark.limit(900)
def test_role_makes_one_cluster_shows_drift_and_replaces_the_first_host():
    with Machines(3) as machines:
        a, b, c = machines.machines
        site = Site(machines)
        (site.folder / "cluster.yaml").write_text(DOCUMENT)

        output, _ = site.play("--check")
        assert "a would bootstrap" in output and "c would join" in output and not is_node(a)
        for machine in machines.machines:
            machine.shell(f"dpkg -i {site.folder}/vipd.deb")
        installed = ("-e", "vipd_package=")  # This saves the time that apt takes. The role installs the package on a, below.
        site.play("-v", *installed)
        ids = get_node_ids(a)
        assert sorted(ids) == ["a", "b", "c"] and len(machines.list_holders(VIP)) == 1

        a.vipctl("vip set web --nodes b --wait")
        output, n_changed = site.play("--check", *installed)
        assert n_changed == 1 and "~ vip web" in output and a.vipctl("vip show web")["nodes"] == ["b"]

        a.reinstall()
        site.play("--limit", "a")
        assert get_node_ids(a) == get_node_ids(b) and get_node_ids(b)["a"] != ids["a"] and get_node_ids(b)["c"] == ids["c"]
        wait_until(lambda: (machines.list_holders(VIP), machines.list_holders("10.1.0.51")) == (["b"], ["a"]), "the VIPs are held")
        assert site.play("--limit", "a")[1] == 0


@pytest.mark.release
@pytest.mark.limit(900)
def test_role_bootstraps_nothing_while_a_cluster_may_exist(tmp_path):
    with Machines(3) as machines:
        w, b, c = machines.machines
        site = Site(machines)
        site.write_inventory(a="vipd_witness=true vipd_node_name=w")
        (tmp_path / "hooks").mkdir()
        (tmp_path / "hooks/announce").write_text("#!/bin/sh\n")
        (tmp_path / "hooks/announce").chmod(0o755)
        options = ("-e", f"vipd_package= vipd_hooks={tmp_path}/hooks")

        c.power_off()
        assert "c did not answer" in site.play("--limit", "a,b", *options, succeeds=False)[0]
        c.boot()
        for machine in machines.machines:
            machine.shell(f"dpkg -i {site.folder}/vipd.deb")

        # Two hosts have bootstrapped a cluster each.
        b.shell("vipctl init --cluster prod --timing wan")
        c.shell("vipctl init --cluster prod --timing wan")
        assert "c is not a running member" in site.play(*options, succeeds=False)[0] and not is_node(w)

        # The only member is stopped, and is not in the play.
        c.shell("systemctl stop vipd; vipctl reset")
        b.shell("systemctl stop vipd")
        assert "no host has a quorum" in site.play("--check", "--limit", "a,c", *options, succeeds=False)[0]

        site.play(*options, "-e", '{"vipd_units": ["app", "data.mount"]}')
        assert sorted(os.listdir(c.path("/etc/vipd/units.d"))) == ["app.service", "data.mount"]
        assert {row["name"]: row["witness"] for row in b.vipctl("node list")} == {"w": True, "b": False, "c": False}
        assert os.access(c.path("/etc/vipd/hooks.d/announce"), os.X_OK)
        wait_until(lambda: machines.client_reaches(VIP), "the VIP of the example's document replies")


@pytest.mark.release
@pytest.mark.limit(900)
@pytest.mark.skipif(not shutil.which("dnf"), reason="dnf is not installed")
def test_role_installs_an_rpm_with_dnf():
    with Machines(1) as machines:
        (a,) = machines.machines
        site = Site(machines)
        options = ("-e", f"vipd_package={machines.build_rpm(site.folder / 'vipd.rpm')}")

        site.play(*options)
        assert a.shell("rpm --query --queryformat %{VERSION} vipd").stdout == "999"
        wait_until(lambda: machines.client_reaches(VIP), "the VIP of the example's document replies")
        assert site.play(*options)[1] == 0
