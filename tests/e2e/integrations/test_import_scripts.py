"""Tests that imported scripts run as they do under keepalived: with the same arguments, and for as long."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from cluster import CALM, VIPCTL, Cluster, run, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import rival  # noqa: E402

VIP = "10.77.9.1/16"
GLOBAL = "global_defs {\n    script_user root\n}\n"
INSTANCE = """vrrp_instance VI_1 {{
    state MASTER
    interface eth0
    virtual_router_id 51
    priority 100
    virtual_ipaddress {{
        {vip}
    }}
{lines}
}}
"""

# These are the values of `script`. RECORD is replaced by a program that writes its arguments to a file.
COMMANDS = [
    r'''"RECORD plain -x"''',
    r'''"RECORD 'two words' pa$$word;"''',
    r'''"RECORD * ~ a&b (c) $HOME"''',
    r'''"RECORD \"in quotes # too\" it\\\'s"''',
    r'''"RECORD a\\ b \\x41\\102 c\\\\d ''"''',
    r"""'RECORD "single outside"'""",
    r'''"/bin/sh -c \"x=$(echo one); true && RECORD $x\""''',
]

needs_keepalived = pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")


def write_program(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


def format_config(scripts, lines=""):
    """Returns a keepalived.conf whose instance tracks all `scripts`, which maps their names to their blocks."""
    blocks = "".join(f"vrrp_script {name} {{\n{block}\n}}\n" for name, block in scripts.items())
    tracked = "track_script {\n" + "".join(f"{name}\n" for name in scripts) + "}\n" if scripts else ""
    return blocks + INSTANCE.format(vip=VIP, lines=tracked + lines)


@contextlib.contextmanager
def running_keepalived(node, config):
    daemon = rival.Keepalived(node, VIP, 100, None)
    daemon.config.write_text(GLOBAL + config)
    with contextlib.closing(daemon):
        daemon.start()
        yield
        daemon.terminate()


def import_config(cluster, config):
    """Imports the configuration as that of node a. Returns the document's path, and the folder with the programs."""
    source, document, made = (cluster.folder / name for name in ("a.conf", "cluster.yaml", "made"))
    source.write_text(config)
    document.write_text(run(VIPCTL, "import", f"a={source}", "--nodes", made).stdout)
    return document, made


def apply_imported_config(cluster, config):
    document, made = import_config(cluster, config)
    cluster.folder.chmod(0o755)
    for kind in ("checks", "hooks"):
        if (made / f"{kind}.d").exists():
            cluster["a"].extra[f"{kind}-dir"] = shutil.copytree(made / f"{kind}.d", cluster.folder / f"{kind}.d")
    cluster.start().wait_formed()
    cluster["a"].vipctl("apply", "-f", document)


@needs_keepalived
def test_imported_commands_get_the_same_arguments():
    with Cluster(1, profile=CALM) as cluster:
        outputs = [cluster.folder / f"arguments-{i}" for i in range(len(COMMANDS))]
        scripts = {}
        for i, output in enumerate(outputs):
            record = write_program(cluster.folder / f"record-{i}", f'printf "[%s]" "$@" >{output}.new; mv {output}.new {output}')
            scripts[f"chk_{i}"] = "script " + COMMANDS[i].replace("RECORD", str(record)) + "\ninterval 3600"
        with running_keepalived(cluster["a"], format_config(scripts)):
            wait_until(lambda: all(output.exists() for output in outputs), "keepalived has run all scripts")
        expected = [output.read_text() for output in outputs]
        _, made = import_config(cluster, format_config(scripts))
        for output, name in zip(outputs, scripts):
            output.unlink()
            subprocess.run([made / "checks.d" / name], check=True)
        assert [output.read_text() for output in outputs] == expected


@pytest.mark.parametrize(
    "command, is_on_all_nodes",
    [
        ("killall -0 NAME", False),
        ("pgrep NAME", False),
        ("pgrep -f 'NAME|NAME: master'", True),
        ("pgrep -f NAME >/dev/null || exit 1", True),
        ("ps -e | grep -q NAME", False),
    ],
)
def test_check_named_after_its_server_does_not_find_itself(tmp_path, command, is_on_all_nodes):
    name = f"srv{os.getpid()}d"
    tracking = format_config({name: f'script "{command.replace("NAME", name)}"'})
    (tmp_path / "a.conf").write_text(tracking)
    (tmp_path / "b.conf").write_text(tracking if is_on_all_nodes else INSTANCE.format(vip=VIP, lines=""))
    run(VIPCTL, "import", f"a={tmp_path}/a.conf", f"b={tmp_path}/b.conf", "--nodes", tmp_path / "made")

    def run_check():
        return subprocess.run([tmp_path / "made/checks.d" / name], env={**os.environ, "VIPD_NODE": "a"}).returncode

    assert run_check() in (1, 2)  # grep exits with 2 if any process ends while it reads /proc.
    server = subprocess.Popen([shutil.copy(shutil.which("sleep"), tmp_path / name), "600"])
    try:
        assert run_check() == 0
    finally:
        server.kill()
        server.wait()


@pytest.mark.release
@needs_keepalived
def test_script_may_take_longer_than_its_interval():
    with Cluster(1, profile=CALM) as cluster:
        slow = write_program(cluster.folder / "slow", "exec sleep 1.5")
        config = format_config({"slow": f"script {slow}\ninterval 1\ntimeout 20"})
        with running_keepalived(cluster["a"], config):
            wait_until(lambda: cluster["a"].has(VIP), "keepalived holds the address")
        wait_until(lambda: not cluster["a"].has(VIP), "keepalived has removed the address")
        apply_imported_config(cluster, config)
        wait_until(lambda: cluster["a"].has(VIP), "vipd holds the address")


def test_notify_script_outlives_its_hook():
    """The script waits until the hook that started it has ended, and then writes output and a file."""
    with Cluster(1, profile=CALM) as cluster:
        go, promoted = cluster.folder / "go", cluster.folder / "promoted"
        waits = f"while [ -d {cluster.folder} ] && [ ! -e {go} ]; do sleep 0.1; done"
        promote = write_program(cluster.folder / "promote", f"{waits}\necho promoting && touch {promoted}")
        apply_imported_config(cluster, format_config({}, f"notify_master {promote}"))

        def has_hook_ended():
            shown = cluster["a"].vipctl_raw("vip", "show", "VI_1").stdout
            return re.search("after-take: VI_1-master.*done in", shown)

        wait_until(has_hook_ended, "the hook has ended")
        go.touch()
        wait_until(promoted.exists, "the script has finished")
