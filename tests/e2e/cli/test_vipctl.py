"""vipctl by itself: its words, options and formats, before any daemon is asked. What it says of a cluster: test_basic.py."""

import json
import os
import pty
import re
import shlex
import shutil
import socket
import stat
import subprocess
import tempfile

import command_reference
import pytest
from cluster import BIN, CONFLICT, DONE, FAILED, NOT_FOUND, PATIENCE_S, TOP, USAGE, VIPCTL, VIPD, run

# Without those that only a build has which pretends to be the next version.
SOURCE = re.sub(r"^#if VIPD_PRETEND_FORMAT$.*?^#endif$", "", (TOP / "src/cli/parse/commands.c").read_text(), flags=re.M | re.S)
COMMANDS = re.findall(r'^        "([a-z ]+)", "', SOURCE, re.MULTILINE)


def vipctl(*args, **kwargs):
    return run(VIPCTL, *args, check=False, **kwargs)


def test_every_command_has_help_with_an_example():
    assert len(COMMANDS) > 20
    for words in COMMANDS:
        done = vipctl(*words.split(), "--help")
        assert done.returncode == DONE and not done.stderr
        assert f"usage: vipctl {words}" in done.stdout and "Examples\n  vipctl" in done.stdout
        assert vipctl("help", *words.split()).stdout == done.stdout


def test_a_bare_vipctl_lists_every_command():
    done = vipctl()
    assert done.returncode == DONE
    for words in COMMANDS:
        assert f"\n  {words}" in done.stdout
    headings = [line for line in done.stdout.splitlines() if line and line[0] != " "]
    assert len(headings) == len(set(headings))


@pytest.mark.parametrize("words", ["", *COMMANDS, *sorted({words.split()[0] for words in COMMANDS if " " in words})])
def test_help_fits_a_terminal(words):
    done = vipctl(*words.split(), "--help")
    assert done.returncode == DONE and not done.stderr
    for line in done.stdout.splitlines():
        assert len(line) <= 80 and line == line.rstrip(), line


def test_the_first_word_alone():
    for word in ("vip", "node", "check", "key", "maintenance"):
        told = vipctl(word, "--help")
        assert told.returncode == DONE and f"usage: vipctl {word} COMMAND" in told.stdout
        assert told.stdout == vipctl("help", word).stdout == vipctl(word, "-h", "-o", "json").stdout
        alone = vipctl(word)
        assert alone.returncode == USAGE and f"vipctl {word} " in alone.stderr


def test_the_manual_page():
    page = vipctl("help", "--man").stdout
    for words in COMMANDS:
        assert f"\n.SS vipctl {words}" in page
    assert not {line.split()[0] for line in page.splitlines() if line.startswith((".", "'"))} - {
        ".TH", ".SH", ".SS", ".TP", ".PP", ".B", ".I", ".EX", ".EE", ".br", ".ad", ".nh",
    }  # fmt: skip
    if shutil.which("man"):
        shown = subprocess.run(["man", "--warnings", "-l", "-"], input=page, capture_output=True, text=True)
        assert not shown.stderr and "vip add ADDRESS[/LEN]..." in shown.stdout


def test_the_daemons_manual_page():
    told = run(VIPD, "--help").stdout
    assert all(len(line) <= 80 for line in told.splitlines())
    page = (BIN / "vipd.8").read_text()
    assert "@" not in page
    for option in re.findall(r"--[a-z]+", told):
        assert option.replace("-", r"\-") in page, option
    if shutil.which("man"):
        shown = subprocess.run(["man", "--warnings", "-l", "-"], input=page, capture_output=True, text=True)
        assert not shown.stderr and "SIGUSR2" in shown.stdout


def test_the_documents_have_the_current_help_of_every_command():
    text = command_reference.PAGE.read_text()
    assert text.splitlines() == command_reference.make_page().splitlines(), "run tests/e2e/harness/command_reference.py"
    assert set(COMMANDS) <= set(re.findall(r"^### (.+)", text, re.MULTILINE))


def printed_commands():
    """Each `vipctl ...` of the documents, as one would copy it, without its comment and what a shell does behind it."""
    for path in [TOP / "README.md", *TOP.glob("docs/*.md"), *TOP.glob("docs/[!d]*/*.md"), *TOP.glob("cluster-examples/*/README.md")]:
        if path == command_reference.PAGE:  # It is vipctl's own help.
            continue
        for line in re.findall(r"(?:^|`|sudo |=-)(vipctl [^`\n]+)", path.read_text().replace("\\\n", " "), re.MULTILINE):
            yield path.name, re.split(r"\s+#|\s{3}|&&|;|[|>]", line)[0].strip()


def test_the_documents_name_nothing_that_is_not_there():
    commands = set(printed_commands())
    assert len(commands) > 80
    for path, command in commands:
        if "COMMAND" in command or "..." in command or command.startswith(("vipctl -", "vipctl keygen")):
            continue
        words = shlex.split(re.sub(r"[][]", "", command))[1:]
        if words[0] in ("init", "join", "reset", "web"):  # these would change this host, or serve
            words.append("--help")
        done = vipctl("-s", "/nonexistent/socket", *words, stdin=subprocess.DEVNULL)
        assert "there is no command" not in done.stderr and "has no option" not in done.stderr, (path, command, done.stderr)
        assert "there is no setting" not in done.stderr, (path, command, done.stderr)


@pytest.mark.parametrize(
    "args, word",
    [
        (("stauts",), "status"),
        (("vip", "lst"), "vip list"),
        (("vip", "list", "--gruop", "g"), "--group"),
        (("vip", "list", "-o", "xml"), "jsonl"),
        (("vip", "list", "--gruop", "g", "-o", "json"), "--group"),
        (("vip", "list", "more"), "more"),
        (("vip", "list", "-z"), "-z"),
        (("drain",), "needs NODE"),
        (("drain", "a", "--timeout"), "--timeout TIME"),
        (("drain", "a", "--timeout", "10x"), "10x"),
        (("drain", "a", "--timeout", "0s"), "0s"),
        (("drain", "a", "--timeout", "99999999999999999999"), "timeout"),
        (("vip", "add", "10.0.0.1/24", "10.0.0.2/24", "--name", "x"), "--name"),
        (("history", "--since", "tomorrow"), "tomorrow"),
        (("history", "--limit", "-1"), "-1"),
        (("explain", "vpi", "web"), "vpi"),
        (("settings", "set", "announce.cuont=5"), "announce.count"),
        (("--frobnicate",), "--frobnicate"),
        (("check", "add", "x", "--expect", "x" * 66000), "longer than 65536 bytes"),
        (("vip", "add", *["10.0.0.1"] * 20100), "at most 20000 arguments"),
    ],
)
def test_misuse(args, word):
    done = vipctl("-s", "/nonexistent/socket", *args)
    assert done.returncode == USAGE, done
    assert word in done.stderr and (not done.stdout or "json" in args)
    assert "vipctl: " in done.stderr


def test_a_refused_line_asks_nobody(tmp_path):
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(tmp_path / "ctl"))
        server.listen()
        server.setblocking(False)
        for line in ("web down", "kubectl delete pod web", "vip lst", "vip list more", "vip del web --now", "drain", "explain web", "vips"):
            done = vipctl("-s", tmp_path / "ctl", *line.split())
            assert done.returncode == USAGE and "\n        vipctl " in done.stderr, (line, done)
            with pytest.raises(BlockingIOError):
                server.accept()


@pytest.mark.parametrize(
    "typed, offered, not_offered",
    [
        ([""], {"vip", "drain", "status"}, {"list", "--wait"}),
        (["vip", "m"], {"move"}, {"list"}),
        (["help", "node", ""], {"list", "add"}, {"node"}),
        (["vip", "list", "--"], {"--state", "--output"}, {"--wait", "--name"}),
        (["vip", "list", "--state", "u"], {"unheld"}, {"held"}),
        (["vip", "list", "--state=u"], {"unheld"}, {"held"}),
        (["-o", "json", "explain", ""], {"vip", "node"}, {"json"}),
        (["settings", "set", "announce."], {"announce.count="}, {"timing="}),
        (["settings", "set", "timing=f"], {"fast"}, {"wan"}),
        (["vip", "add", "--dev", "l"], {"lo"}, set()),
    ],
)
def test_completion(typed, offered, not_offered):
    """As bash asks for it."""
    line = " ".join(["vipctl", *typed])
    script = f". {TOP}/src/cli/vipctl.bash; COMP_LINE='{line}'; COMP_POINT={len(line)}; _vipctl; printf '%s\\n' \"${{COMPREPLY[@]}}\""
    env = {**os.environ, "PATH": f"{VIPCTL.parent}:{os.environ['PATH']}", "VIPD_SOCKET": "/nonexistent/socket"}
    told = run("bash", "-c", script, env=env).stdout.split()
    assert offered <= set(told) and not not_offered & set(told) and len(told) == len(set(told)), told


def test_errors_as_json():
    for args in (("stauts",), ("vip", "list", "--nosuch"), ("status",)):
        done = vipctl("-o", "json", "-s", "/nonexistent/socket", *args)
        told = json.loads(done.stdout)
        assert told["code"] == done.returncode != DONE and told["error"] in done.stderr


def test_options_stand_anywhere(tmp_path):
    nobody = tmp_path / "nobody"
    for args in (
        ("-s", nobody, "vip", "list"),
        ("vip", "-s", nobody, "list"),
        ("vip", "list", f"--socket={nobody}"),
        ("vip", "list", f"-s{nobody}"),
    ):
        done = vipctl(*args)
        assert done.returncode == FAILED and str(nobody) in done.stderr
    done = vipctl("vip", "list", env={**os.environ, "VIPD_SOCKET": str(nobody)})
    assert str(nobody) in done.stderr


def test_the_daemon_is_away(tmp_path):
    done = vipctl("-s", tmp_path / "nobody", "status")
    assert done.returncode == FAILED and "vipd is not running on this host" in done.stderr and "systemctl" in done.stderr
    dead = tmp_path / "dead"
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(dead))
    done = vipctl("-s", dead, "status")
    assert done.returncode == FAILED and "no longer running" in done.stderr


def test_not_allowed():
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX) as server:
        os.chmod(folder, 0o755)
        path, command = f"{folder}/socket", f"{folder}/vipctl"
        server.bind(path)
        server.listen(1)
        os.chmod(path, 0o600)
        shutil.copy(VIPCTL, command)
        done = run(command, "-s", path, "status", check=False, user=65534)
        assert done.returncode == FAILED and "not allowed" in done.stderr and "sudo" in done.stderr


def test_keygen(tmp_path):
    one, two = vipctl("keygen").stdout, vipctl("keygen").stdout
    assert re.fullmatch(r"[0-9a-f]{64}\n", one) and one != two
    path = tmp_path / "key"
    assert vipctl("keygen", "--dry-run", path).returncode == DONE and not path.exists()
    assert vipctl("keygen", path).returncode == DONE
    assert stat.S_IMODE(path.stat().st_mode) == 0o600 and re.fullmatch(r"[0-9a-f]{64}\n", path.read_text())
    before = path.read_text()
    assert vipctl("keygen", path).returncode == CONFLICT and path.read_text() == before
    assert vipctl("keygen", tmp_path / "no" / "key").returncode == FAILED
    assert re.fullmatch(r"[0-9a-f]{64}", json.loads(vipctl("keygen", "-o", "json").stdout)["key"])


def test_version_without_a_daemon():
    done = vipctl("-s", "/nonexistent/socket", "version")
    assert done.returncode == DONE and done.stdout.startswith("vipctl ")
    told = json.loads(vipctl("-s", "/nonexistent/socket", "version", "-o", "json").stdout)
    assert told["vipctl"] and told["vipd"] is None
    assert vipctl("-s", "/nonexistent/socket", "--version").stdout == done.stdout


@pytest.mark.parametrize("command", ["keygen", "help", "help --man"])
def test_a_full_disk_is_told(command):
    with open("/dev/full", "w") as full:
        done = subprocess.run([VIPCTL, *command.split()], stdout=full, stderr=subprocess.PIPE, text=True)
    assert done.returncode == FAILED and "cannot write" in done.stderr


def test_a_closed_descriptor_is_not_taken_for_the_daemons(tmp_path):
    """What is meant for standard error does not go to the daemon as a request."""
    refusal = b"\x83\xa1v\x01\xa4code\x06\xa5error\xa2no"
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(tmp_path / "ctl"))
        server.listen()
        child = subprocess.Popen(["sh", "-c", 'exec "$0" -s "$1" vip show web 2>&-', VIPCTL, tmp_path / "ctl"])
        connection, _ = server.accept()
        with connection, connection.makefile("rb") as read:
            read.read(int.from_bytes(read.read(4), "big"))
            connection.sendall(len(refusal).to_bytes(4, "big") + refusal)
            assert read.read() == b""
        assert child.wait(PATIENCE_S) == NOT_FOUND


def test_options_of_a_command_are_its_own():
    """Also -o json of a COMMAND: on a terminal it would begin without a question."""
    done = vipctl("-s", "/nonexistent/socket", "maintenance", "run", "--", "kubectl", "get", "nodes", "-o", "json")
    assert done.returncode == FAILED and done.stdout == "", done


def test_control_characters_do_not_reach_the_terminal():
    done = vipctl("vip", "\033[31mlist\007")
    assert done.returncode == USAGE and "\033" not in done.stderr and "\007" not in done.stderr


def test_output_to_a_terminal_that_has_gone_away_is_reported():
    main, other = pty.openpty()
    os.close(main)
    with open(other, "wb") as terminal:
        done = subprocess.run([VIPCTL, "--help"], stdout=terminal, stderr=subprocess.PIPE, text=True, timeout=PATIENCE_S)
    assert done.returncode == FAILED and done.stderr.startswith("vipctl: ") and len(done.stderr.splitlines()) == 1, done


@pytest.mark.parametrize("words", ["vip list --node --help", "vip add -n -h", "apply -f --help --help"])
def test_help_after_an_option_without_its_value_shows_the_help(words):
    done = vipctl("-s", "/nonexistent/socket", *words.split())
    assert done.returncode == 0 and f"vipctl {words.split()[0]}" in done.stdout, done.stderr
