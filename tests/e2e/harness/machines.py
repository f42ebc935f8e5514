"""Machines on which a page's commands run as they are written: with vipd's default paths, and the addresses of the manual.

Each machine has the network namespace of a Cluster's node, its own processes and host name, and private copies of /etc,
/usr, /var and /run. Nothing that it writes there reaches this machine. It does not boot systemd: the script `systemctl`
beside this file starts and stops the daemons."""

import json
import pathlib
import shutil
import subprocess

import witness as witnesses
from cluster import BIN, COMMAND_S, PATIENCE_S, Cluster, ip_batch, run

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
BOOT = """
mount -t tmpfs tmpfs {disk}
for folder in etc usr var; do
    mkdir {disk}/$folder {disk}/$folder.work
    mount -t overlay -o lowerdir=/$folder,upperdir={disk}/$folder,workdir={disk}/$folder.work overlay /$folder
done
mount -t tmpfs -o mode=755 tmpfs /run
rm -rf /etc/vipd /var/lib/vipd /etc/keepalived /usr/local/bin/vipctl /usr/local/sbin/vipd
mkdir -p /run/systemd/system /run/lock /usr/local/sbin /etc/rpm
echo "%_dbpath /var/lib/rpm" >/etc/rpm/macros  # Debian's default is in /root, which is not private.
ln -s {journal} /run/journal
cp {systemctl} /usr/local/sbin/systemctl
printf '#!/bin/sh\\nexec "$@"\\n' >/usr/local/sbin/sudo
chmod 755 /usr/local/sbin/sudo
hostname {name}
echo booted
while :; do sleep 1000 & wait; done
"""
CONTROL = "Package: vipd\nVersion: 999\nArchitecture: all\nMaintainer: tests\nDescription: the programs under test\n"
POSTINST = """#!/bin/sh -e
getent passwd vipd >/dev/null || useradd --system --user-group vipd
getent group vipd-admin >/dev/null || groupadd --system vipd-admin
"""
# The package provides the shell of its script, because the machines' rpm knows none of Debian's files.
SPEC = """%global __os_install_post %{{nil}}
%global _binary_payload w0.ufdio
Name: vipd
Version: 999
Release: 1
Summary: the programs under test
License: none
AutoReqProv: no
Provides: /bin/sh
%description
%install
cp -a {root}/usr %{{buildroot}}/
%post
{postinst}
%files
/usr/bin/*
/usr/sbin/*
/usr/libexec/vipd/*
"""


class Machine:
    def __init__(self, node, address):
        self.node, self.name, self.address = node, node.name, address
        self.process = None
        self.pid = None

    def boot(self):
        """Starts the machine with a fresh installation of the system."""
        disk = self.node.folder / "disk"
        disk.mkdir(exist_ok=True)
        script = BOOT.format(disk=disk, name=self.name, journal=self.node.log, systemctl=pathlib.Path(__file__).with_name("systemctl"))
        unshare = ["unshare", "--mount", "--uts", "--pid", "--mount-proc", "--fork", "--kill-child"]
        command = ["ip", "netns", "exec", self.node.netns, *unshare, "bash", "-ec", script]
        self.process = witnesses.spawn(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        assert (line := self.process.stdout.readline()) == "booted\n", line
        self.pid = int(pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())
        self.enter_script.write_text(f'#!/bin/sh\nPATH={PATH} exec nsenter -t {self.pid} -m -u -n -p "$@"\n')
        self.enter_script.chmod(0o755)

    @property
    def enter_script(self):
        """A program that runs its arguments on the machine. It fails while the machine is off."""
        return self.node.folder / "enter"

    def power_off(self):
        if self.process is None:
            return
        self.enter_script.unlink(missing_ok=True)
        run("kill", "-KILL", self.pid, check=False)
        self.process.communicate(timeout=PATIENCE_S)
        self.process = None

    def reinstall(self):
        """Loses everything but the machine's name and address."""
        self.power_off()
        run("tc", "-n", self.node.netns, "qdisc", "del", "dev", "eth0", "clsact", check=False)
        ip_batch(["addr flush dev eth0 scope global", f"addr add {self.address}/24 dev eth0"], self.node.netns)
        self.boot()

    def path(self, absolute):
        """Returns the path at which this process sees a file of the machine."""
        return pathlib.Path(f"/proc/{self.pid}/root{absolute}")

    def shell(self, line, code=0, user=None, timeout=COMMAND_S):
        """Runs a line of bash in /var/tmp, and returns the completed process. With code=None, any exit code is accepted."""
        become = ["setpriv", "--reuid", user, "--regid", user, "--init-groups"] if user else []
        shell = ["bash", "-ec", f"cd /var/tmp; {line}"]
        done = run(self.enter_script, *become, *shell, check=False, timeout=timeout, stdin=subprocess.DEVNULL)
        assert code in (None, done.returncode), f"{self.name}$ {line}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    def vipctl(self, words):
        return json.loads(self.shell(f"vipctl --timeout {PATIENCE_S}s {words} -o json").stdout)

    def put_program(self, name, text):
        path = self.path(f"/usr/local/sbin/{name}")
        path.write_text(text)
        path.chmod(0o755)


class Machines(Cluster):
    """Machines a, b, ... at 10.1.0.1, 10.1.0.2, ..., without vipd. The client has 10.1.0.250."""

    def __init__(self, n):
        self.machines = []
        super().__init__(n)
        self.folder.chmod(0o755)
        ip_batch(["addr add 10.1.0.250/24 dev eth0"], self.client)
        self.machines = [Machine(node, f"10.1.0.{number}") for number, node in enumerate(self.nodes, 1)]
        for machine in self.machines:
            machine.reinstall()

    def close(self):
        for machine in self.machines:
            machine.power_off()
        super().close()

    def _stage_programs(self):
        """Returns a new folder in which the programs under test have their installed paths."""
        root = self.folder / "package"
        for program, folder in (("vipd", "sbin"), ("vipctl", "bin"), ("vipd-web", "bin"), ("vipd-fdstore", "libexec/vipd")):
            (root / "usr" / folder).mkdir(parents=True, exist_ok=True)
            run("strip", "-o", root / "usr" / folder / program, BIN / program)
        return root

    def build_package(self, path):
        """Writes a Debian package with the programs under test and their user. tests/vm tests the real package."""
        root = self._stage_programs()
        (root / "DEBIAN").mkdir()
        (root / "DEBIAN/control").write_text(CONTROL)
        (root / "DEBIAN/postinst").write_text(POSTINST)
        (root / "DEBIAN/postinst").chmod(0o755)
        run("dpkg-deb", "-Znone", "--build", root, path)
        shutil.rmtree(root)
        return path

    def build_rpm(self, path):
        """Writes an .rpm with the same contents as the package of build_package()."""
        root = self._stage_programs()
        (root / "vipd.spec").write_text(SPEC.format(root=root, postinst=POSTINST))
        run("rpmbuild", "-bb", "--define", f"_topdir {root}/rpm", "--define", f"_dbpath {root}/database", root / "vipd.spec")
        (built,) = root.glob("rpm/RPMS/*/vipd-999-*.rpm")
        shutil.move(built, path)
        shutil.rmtree(root)
        return path

    def install_vipd(self):
        package = self.build_package(self.folder / "vipd.deb")
        for machine in self.machines:
            machine.shell(f"dpkg -i {package}")

    def list_holders(self, address):
        return [machine.name for machine in self.machines if machine.node.has(address)]

    def client_reaches(self, address):
        return run("ip", "netns", "exec", self.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0
