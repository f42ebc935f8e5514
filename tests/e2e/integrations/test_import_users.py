"""Tests the import of scripts that keepalived runs as another user. The import writes systemd socket and
service units for such scripts, and the tests start those units with systemd-socket-activate."""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

import pytest

from cluster import PATIENCE_S, VIPCTL, run, wait_until
from witness import spawn

ACTIVATE = shutil.which("systemd-socket-activate")
ACCEPTS = 0x10000  # the flag of a listening socket in /proc/net/unix

CONFIG = """vrrp_script {name} {{
    script "{script}"
    user nobody
}}
vrrp_instance VI_1 {{
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {{
        10.77.9.1/16
    }}
    track_script {{
        {name}
    }}
}}
"""


@pytest.fixture
def folder():
    """Yields a temporary folder that every user can read."""
    with tempfile.TemporaryDirectory(prefix="vipd-e2e-") as name:
        os.chmod(name, 0o755)
        yield pathlib.Path(name)


def is_socket_listening(path):
    """Returns whether the Unix socket is listening. The socket's file is no proof, because it appears a
    moment before listen()."""
    sockets = [line.split() for line in pathlib.Path("/proc/net/unix").read_text().splitlines()]
    return any(words[-1] == str(path) and int(words[3], 16) & ACCEPTS for words in sockets[1:])


def run_imported_program_as_user_nobody(new, kind, name, env=None):
    """Activates the generated units of an imported program, runs the program, and returns the completed process."""
    program, units = new / f"{kind}s.d" / name, new / "systemd.d"
    service, listen = ((units / f"vipd-{kind}-{name}{end}").read_text() for end in ("@.service", ".socket"))
    assert "User=nobody\n" in service
    started = re.search("^ExecStart=(.*)$", service, re.MULTILINE).group(1)
    started = " ".join(["env", *re.findall("^Environment=(.*)$", service, re.MULTILINE), started])
    started = started.replace("$$", "$").replace(f"/etc/vipd/{kind}s.d", str(program.parent))
    socket = pathlib.Path(re.search("^ListenStream=(.*)$", listen, re.MULTILINE).group(1))
    as_nobody = ["setpriv", "--reuid", "nobody", "--clear-groups", *shlex.split(started)]
    activate = spawn([ACTIVATE, "--accept", "--inetd", "-l", str(socket), *as_nobody])
    try:
        wait_until(lambda: is_socket_listening(socket), "somebody listens")
        return subprocess.run([program], capture_output=True, text=True, env=env)
    finally:
        activate.terminate()
        activate.wait(PATIENCE_S)
        socket.unlink(missing_ok=True)


@pytest.mark.skipif(ACTIVATE is None, reason="systemd-socket-activate is not installed")
@pytest.mark.parametrize("status", [0, 3])
def test_imported_check_runs_as_its_configured_user(folder, status):
    name = f"test-{os.getpid()}-{status}"
    script, config, new = folder / "script", folder / "keepalived.conf", folder / "new"
    script.write_text(f"#!/bin/sh\nid -un\nexit {status}\n")
    script.chmod(0o755)
    config.write_text(CONFIG.format(name=name, script=script))
    run(VIPCTL, "import", str(config), "--nodes", str(new))
    program = new / "checks.d" / name
    # Without the units, the script runs as the calling user.
    assert subprocess.run([program], capture_output=True, text=True).stdout == "root\n"
    done = run_imported_program_as_user_nobody(new, "check", name)
    assert (done.stdout.split(), done.returncode) == (["nobody"], status), done


@pytest.mark.skipif(ACTIVATE is None, reason="systemd-socket-activate is not installed")
def test_script_does_not_find_its_own_wrappers_by_the_name_of_the_check(folder):
    """A check is often named after the server that its script looks for in the list of processes."""
    server = f"srv{os.getpid()}d"
    script, config, new = folder / "script", folder / "keepalived.conf", folder / "new"
    script.write_text(f"#!/bin/sh\nexec pgrep -af '^(perl|/bin/sh) .*{server[:-1]}[d]'\n")
    script.chmod(0o755)
    config.write_text(CONFIG.format(name=f"chk_{server}", script=script))
    run(VIPCTL, "import", str(config), "--nodes", str(new))
    done = run_imported_program_as_user_nobody(new, "check", f"chk_{server}")
    assert (done.stdout.split(), done.returncode) == ([], 1), done


HOOKS = """global_defs {{
    script_user nobody
}}
vrrp_instance {name} {{
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {{
        10.77.9.1/16
    }}
    notify_master "{script} master"
    notify_backup "{script} backup"
    notify_stop "{script} stop"
}}
"""


@pytest.mark.skipif(ACTIVATE is None, reason="systemd-socket-activate is not installed")
def test_imported_notify_scripts_run_as_their_configured_user(folder):
    """The notify scripts are started through a systemd socket unit, and must still learn why the node has
    released the VIP."""
    name = f"test-{os.getpid()}"
    script, config, new = folder / "script", folder / "keepalived.conf", folder / "new"
    log = folder / "log"
    log.touch()
    log.chmod(0o666)
    script.write_text(f'#!/bin/sh\necho "$1" "$(id -un)" >>{log}\n')
    script.chmod(0o755)
    config.write_text(HOOKS.format(name=name, script=script))
    run(VIPCTL, "import", str(config), "--nodes", str(new))
    env = {"PATH": "/usr/bin:/bin", "VIPD_NODE": "a", "VIPD_REASON": "drain"}
    for kind, stopping in (("master", ""), ("backup", ""), ("backup", "yes")):
        run_imported_program_as_user_nobody(new, "hook", f"{name}-{kind}", env | {"VIPD_STOPPING": stopping})
    # A hook stops waiting for a slow script, so the scripts may still be running.
    wait_until(lambda: log.read_text().count("\n") == 3, "all scripts have run")
    assert sorted(log.read_text().splitlines()) == ["backup nobody", "master nobody", "stop nobody"]
