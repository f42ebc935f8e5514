"""Tests that secrets (webhook URLs, invitations, the cluster key, credentials) appear in no process list, log or reply. Only the
commands meant to print them may show them (docs/operate/security.md)."""

import os
import pathlib
import shutil
import subprocess
import sys
import termios

import pytest

from cluster import CALM, DONE, PATIENCE_S, USAGE, VIPCTL, VIPD, Cluster, run, wait_until
from empty_hosts import build_setup_command
from users import ADMIN, CONTROL, vipctl_as
from waits import wait_listening
from witness import spawn

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "web"))
import scenes  # noqa: E402

CLIENT = "10.77.0.250"
URL, LOGIN, RELAY = "sesame-of-the-webhook", "sesame-of-the-login", "sesame-of-the-relay"
READ_COMMANDS = """
status | doctor | events | history | revisions | leader | settings | metrics | version | plan --fail a | maintenance status | key list
notify list | notify show chat | notify show both | vip list | node list | node show a | explain node a | check list | service list
"""
# This server holds its responses back while the file in its argument exists.
PATH_ECHOING_SERVER = f"""
import http.server, os, sys, time
class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        while os.path.exists(sys.argv[1]):
            time.sleep(0.01)
        self.send_response(404)
        self.end_headers()
        self.wfile.write(f"Cannot POST {{self.path}}".encode())
http.server.ThreadingHTTPServer(("{CLIENT}", 8080), Web).serve_forever()
"""


def read_all_command_lines():
    """Returns the command lines of all processes, which every user can read."""
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            found.append((path / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace"))
        except OSError:
            continue  # The process has exited.
    return "\n".join(found)


@pytest.fixture(scope="module")
def cluster():
    with Cluster(2, profile=CALM, founders=1) as cluster:
        cluster.folder.chmod(0o711)
        shutil.copy(VIPCTL, cluster.folder)
        node = cluster["a"]
        node.folder.chmod(0o711)
        netrc = node.folder / "netrc"
        netrc.write_text(f"machine {CLIENT} login vipd password {LOGIN}\n")
        node.extra |= {"control-group": CONTROL, "admin-group": ADMIN, "notify": f"{{credentials: {netrc}}}"}
        cluster.start("a").wait_formed()
        command = ["ip", "netns", "exec", cluster.client, "/usr/bin/python3", "-c", PATH_ECHOING_SERVER, cluster.folder / "hold"]
        server = spawn(command, stderr=subprocess.DEVNULL)
        wait_listening(cluster.client, ":8080")
        yield cluster
        server.kill()
        server.wait()


def assert_command_hides_secret(node, command, secret):
    """Runs a command while the daemon is stopped, and asserts that the secret is in neither the process list nor the command's output."""
    node.stop()
    try:
        process = subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        arguments = pathlib.Path(f"/proc/{process.pid}/cmdline")
        wait_until(lambda: b"***" in arguments.read_bytes(), "the arguments are covered")
        assert secret not in read_all_command_lines()
    finally:
        node.cont()
    said = process.communicate(timeout=PATIENCE_S)[0].decode()
    assert process.returncode == DONE and secret not in said, said


def test_secret_arguments_are_hidden_from_the_process_list(cluster):
    a, b = cluster
    url = f"http://{CLIENT}:8080/hooks/{URL}"
    assert_command_hides_secret(a, [VIPCTL, "-s", a.control, "notify", "add", "typed", url], URL)
    assert_command_hides_secret(a, [VIPCTL, "-s", a.control, "notify", "set", "typed", f"--webhook={url}"], URL)
    token = a.vipctl("invite")["token"]
    assert_command_hides_secret(a, build_setup_command(b, "join", token, start=False), token[20:60])


def test_webhook_url_is_read_from_stdin_or_a_file(cluster, tmp_path):
    """A URL from standard input or a file stays out of sudo's log and the shell's history."""
    node = cluster["a"]
    url = f"http://{CLIENT}:8080/hooks/{URL}"
    (tmp_path / "url").write_text(f"{url}\n")
    for way in ("-", tmp_path / "url"):
        run(VIPCTL, "-s", node.control, "notify", "add", "given", "--webhook", way, input=f"{url}\n")
        assert f'given: {{webhook: "{url}"}}' in node.vipctl_raw("export", "--secrets").stdout
        node.vipctl("notify", "del", "given")
    done = node.vipctl_raw("notify", "add", "given", "--webhook", "nix")
    assert done.returncode == USAGE and "neither a valid URL nor a readable file" in done.stderr


def test_replies_and_logs_contain_no_secrets(cluster):
    """The webhook server rejects each message with a response that repeats the secret path of its URL."""
    node = cluster["a"]
    secrets = [URL, LOGIN, RELAY, cluster.key.read_text().strip(), node.vipctl("invite")["token"][20:60]]
    node.vipctl("notify", "add", "chat", "--webhook", f"http://{CLIENT}:8080/hooks/{URL}", "--severity", "info")
    node.vipctl("notify", "add", "both", "--webhook", f"http://{LOGIN}:{URL}@{CLIENT}:8080/")
    (cluster.folder / "hold").touch()
    told = subprocess.Popen([VIPCTL, "-s", str(node.control), "notify", "test", "chat"], stderr=subprocess.PIPE, text=True)
    wait_until(lambda: "vipd-notify" in read_all_command_lines(), "it is sent")
    seen = {"the processes": read_all_command_lines()}
    (cluster.folder / "hold").unlink()
    seen["notify test"] = told.communicate(timeout=PATIENCE_S)[1]
    assert "Cannot POST" in seen["notify test"], seen

    document = cluster.folder / "cluster.yaml"
    document.write_text(node.vipctl_raw("export", "--secrets").stdout.replace(URL, f"{URL}-too"))
    for line in [*READ_COMMANDS.replace("\n", "|").split("|"), f"diff -f {document}", f"apply -f {document} --dry-run",
                 "rollback 2 --dry-run", "export"]:
        for way in ("table", "json", "yaml") if line.strip() else ():
            done = node.vipctl_raw(*line.split(), "-o", way)
            assert done.returncode != USAGE, done
            seen[f"{line} -o {way}"] = done.stdout + done.stderr
    for line in ("export --secrets", "export --state", "export --secrets -o json"):
        seen[line] = vipctl_as(node, [CONTROL], *line.split()).stdout
        assert URL in vipctl_as(node, [CONTROL, ADMIN], *line.split()).stdout
    with scenes.Web(VIPCTL, node.control) as web:
        for path in ("/metrics", "/healthz", "/api/status", "/api/history", "/api/settings", "/api/maintenance", "/api/nodes"):
            seen[path] = web.get(path)[2]
    for relay in (f"smtp://vipd:{RELAY}@{CLIENT}", f"smtp://vipd:{RELAY} @{CLIENT}", f"smtpx://vipd:{RELAY}@{CLIENT}"):
        node.write_config(notify=f'{{relay: "{relay}"}}')
        done = run(VIPD, "--check", "-c", node.config, check=False)
        assert done.returncode != 0
        seen[relay] = done.stdout + done.stderr
    node.write_config()
    document.write_text(f'notifications:\n  chat: {{webhook: "https:/{URL}"}}\n')
    seen["a document that is refused"] = node.vipctl_raw("apply", "-f", document).stderr
    seen["the log"] = node.log_text()
    assert {(where, secret) for where, text in seen.items() for secret in secrets if secret in text} == set()


def test_file_that_gets_secrets_becomes_private_and_a_document_without_them_keeps_them(cluster):
    node, path = cluster["a"], cluster.folder / "printed"
    node.vipctl("notify", "add", "file", "--webhook", f"http://{CLIENT}:8080/hooks/{URL}")
    for command in ("invite", "keygen", "export --state", "export --secrets -o json", "export"):
        with path.open("w") as out:
            path.chmod(0o644)
            subprocess.run([VIPCTL, "-s", str(node.control), *command.split()], stdout=out, check=True)
        assert path.stat().st_mode & 0o777 == (0o644 if command == "export" else 0o600), command
    assert URL not in path.read_text()
    assert not node.vipctl("apply", "--prune", "-f", path)["changed"]
    node.vipctl("notify", "del", "file")


def test_join_asks_for_the_token_without_showing_it(cluster):
    """The token is damaged, so that the host stays as it is."""
    master, terminal = os.openpty()
    command = [str(word) for word in build_setup_command(cluster["b"], "join", start=False)]
    with subprocess.Popen(command, stdin=terminal, stderr=subprocess.PIPE) as process, open(master, "r+b", buffering=0) as screen:
        assert b"token" in process.stderr.read1()
        screen.write(b"vipd1:sesame\n")
        process.communicate(timeout=PATIENCE_S)
        os.write(terminal, b"end")
        assert screen.read(100) == b"end"
        assert termios.tcgetattr(terminal)[3] & termios.ECHO
    os.close(terminal)


def test_doctor_finds_secrets_in_the_forms_that_settings_files_have():
    forms = {
        "etcd.conf": "export ETCDCTL_USER='vipd:sesame'\n",
        "url.conf": "url=https://vipd:sesame@10.77.0.250/\n",
        "client.key": "-----BEGIN EC PRIVATE KEY-----\n",
    }
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        folder = node.extra["hooks-dir"] = cluster.folder / "hooks"
        folder.mkdir(mode=0o755)
        harmless = "ETCDCTL_USER=vipd\nETCDCTL_KEY=/etc/vipd/etcd.key\nuser=www:www\nurl=http://a:80/@b\n# https://name:password@host\n"
        for name, text in {**forms, "harmless.conf": harmless}.items():
            (folder / name).write_text(text)
            (folder / name).chmod(0o644)
        cluster.start().wait_formed()

        def find_reported_file():
            findings = node.vipctl_raw("doctor", "-o", "json").stdout
            return next((name for name in forms if name in findings), None)

        while forms:
            name = wait_until(find_reported_file, f"doctor names one of {list(forms)}", every=0.2)
            (folder / name).chmod(0o600)
            del forms[name]
        wait_until(lambda: str(folder) not in node.vipctl_raw("doctor", "-o", "json").stdout, "doctor names no file", every=0.2)
