"""Tests notifications end to end, with real daemons and with an HTTP server and a mail server on the same network."""

import json
import socketserver
import ssl
import threading

import pytest

from cluster import CALM, DONE, FAILED, TIMED_OUT, VIPCTL, Cluster, run, wait_until
from desk import vipctl
from inbox import SmtpHandler
from receivers import ADDRESS, WEB, run_inbox

DROP_WEBHOOK_TRAFFIC = "table inet mute { chain output { type filter hook output priority 0; tcp dport 8080 drop; }; }"


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as made:
        made.scripts = made.folder / "hooks.d"
        made.scripts.mkdir(mode=0o755)
        for node in made:
            node.extra["hooks-dir"] = made.scripts
            node.extra["notify"] = f'{{relay: "smtp://{ADDRESS}:2525", from: vipd@example.com}}'
        made.start().wait_formed()
        with run_inbox(made) as made.came:
            yield made


def test_notify_test_delivers_by_webhook_mail_and_program(cluster):
    node = cluster["b"]
    program = cluster.scripts / "page"
    program.write_text(f'#!/bin/sh\necho "$VIPD_TITLE" >{cluster.folder}/paged\ncat >>{cluster.folder}/paged\n')
    program.chmod(0o755)
    node.vipctl("notify", "add", "chat", "--webhook", f"{WEB}/hooks/sesame")
    node.vipctl("notify", "add", "ops", "--mail", "ops@example.com,root")
    node.vipctl("notify", "add", "pager", "--exec", "page")
    for name in ("chat", "ops", "pager"):
        assert node.vipctl("notify", "test", name)["sent"] == 1
    (chat,) = cluster.came("http", "test of notification chat")
    assert json.loads(chat["body"])["text"].startswith("*[")
    (mail,) = cluster.came("smtp")
    assert mail["to"] == ["ops@example.com", "root"] and mail["sender"] == "vipd@example.com"
    assert f"Subject: [{cluster.name}] test of notification ops" in mail["body"]
    paged = (cluster.folder / "paged").read_text()
    assert "test of notification pager" in paged and json.loads(paged.split("\n", 1)[1])["receiver"] == "pager"
    shown = node.vipctl_raw("notify", "list").stdout + "".join(each.log_text() for each in cluster)
    assert "sesame" not in shown and f"{WEB}/***" in shown


def test_failed_delivery_is_reported(cluster):
    node = cluster["b"]
    for name, to, why in (("gone", f"{WEB}/refuse", "404"), ("closed", f"http://{ADDRESS}:81/", "connect")):
        node.vipctl("notify", "add", name, to)
        done = node.vipctl_raw("notify", "test", name)
        assert done.returncode == FAILED and why in done.stderr, done.stderr
    node.vipctl("notify", "add", "nobody", "nobody@example.com")
    assert "no such user" in node.vipctl_raw("notify", "test", "nobody").stderr
    assert "gone" in node.vipctl_raw("status").stdout
    assert node.vipctl_raw("notify", "del", "gone", "closed", "nobody").returncode == DONE


def test_notify_test_succeeds_after_the_receiver_is_repaired(cluster):
    """After the receiver of notifications is repaired, both the queued message and the second test
    message are sent at once."""
    node = cluster["b"]
    node.vipctl("notify", "add", "mended", "--exec", "mended")
    done = node.vipctl_raw("notify", "test", "mended")
    assert done.returncode == FAILED and "No such file" in done.stderr, done
    program = cluster.scripts / "mended"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    assert node.vipctl("notify", "test", "mended")["sent"] == 2
    assert node.vipctl_raw("notify", "del", "mended").returncode == DONE


@pytest.mark.release
def test_hanging_webhook_blocks_nothing_and_deferred_mail_is_retried(cluster):
    """A webhook that never responds delays no other receiver. A deferred mail is sent again only to the recipients that have not
    received it."""
    node = cluster["b"]
    node.vipctl("notify", "add", "stuck", "--webhook", f"{WEB}/hang")
    done = node.vipctl_raw("notify", "test", "stuck", "--timeout", "1s")
    assert done.returncode == TIMED_OUT, done
    node.vipctl("notify", "add", "grey", "--mail", "first@example.com,later@example.com,third@example.com")
    done = node.vipctl_raw("notify", "test", "grey")
    assert done.returncode == FAILED and "greylisted" in done.stderr, done
    wait_until(lambda: node.vipctl("notify", "show", "grey")["sent"] == 1, "the last address has it")
    mails = cluster.came("smtp", "test of notification grey")
    assert [mail["to"] for mail in mails] == [["first@example.com", "third@example.com"], ["later@example.com"]], mails
    assert node.vipctl_raw("notify", "del", "stuck", "grey").returncode == DONE


def test_node_failure_and_recovery_send_one_notification_each(cluster):
    cluster["a"].vipctl("notify", "add", "chat", "--webhook", f"{WEB}/hooks/sesame")
    cluster["a"].vipctl("notify", "add", "ops", "--mail", "ops@example.com,root")
    cluster["a"].vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--prefer", "a", "--wait")
    cluster["a"].vipctl("vip", "add", "10.77.1.2/16", "--name", "only", "--nodes", "c", "--wait")
    cluster["a"].vipctl("leader", "transfer", "a", "--wait")  # A long election would add messages about the quorum.
    cluster["c"].kill()  # Node c is the only node that can hold the VIP `only`.
    (message,) = wait_until(lambda: cluster.came("http", "DOWN: 1 VIP"), "the failure is told")
    body = json.loads(message["body"])
    assert body["severity"] == "critical" and body["status"] == "firing"
    for words in ("node c is down since", "journalctl -u vipd  # on c", "VIP only is not held by any node since",
                  "vipctl explain vip only"):
        assert words in body["text"], body["text"]  # The message uses the same wording as `vipctl status`.
    wait_until(lambda: cluster.came("smtp", "DOWN: 1 VIP"), "the failure is told by mail")
    cluster["c"].start()
    (message,) = wait_until(lambda: cluster.came("http", "resolved:"), "the end is told")
    assert json.loads(message["body"])["status"] == "resolved"
    assert len(cluster.came("http", "node c failed")) == 1  # Only one node sends the message.


def test_next_leader_repeats_an_interrupted_delivery_with_the_same_id(cluster):
    node = cluster["a"]
    node.vipctl("notify", "add", "once", "--webhook", f"{WEB}/once")
    leader = cluster[node.vipctl("leader")["leader"]]
    other = next(each for each in cluster if each is not leader)
    with vipctl(other, "notify", "test", "once"):  # This vipctl blocks until the delivery ends, so it runs in the background.
        wait_until(lambda: cluster.came("http", "/once"), "it is being told")
        leader.kill()
    first, second = wait_until(lambda: len(found := cluster.came("http", "/once")) > 1 and found[:2], "the next leader tells it")
    assert json.loads(first["body"])["id"] == json.loads(second["body"])["id"]
    wait_until(lambda: other.vipctl("notify", "show", "once")["sent"] >= 1, "it is told")


@pytest.mark.release
def test_next_leader_sends_a_notification_that_was_still_pending(cluster):
    """The leader dies between an event and its notification. The next leader must send the notification exactly once."""
    node = cluster["a"]
    leader = cluster[node.vipctl("leader")["leader"]]
    other = next(each for each in cluster if each is not leader)
    other.vipctl("notify", "add", "early", "--webhook", f"{WEB}/early", "--severity", "info")
    # This blocks the leader's delivery, in case it gets that far before it is killed.
    leader.exec("nft", "-f", "-", input=DROP_WEBHOOK_TRAFFIC)
    other.vipctl("vip", "add", "10.77.1.9/16", "--name", "lark")
    leader.kill()
    wait_until(lambda: cluster.came("http", "VIP lark was added"), "the next leader tells it")
    failure = f"node {leader.name} failed"
    wait_until(lambda: any(row["path"] == "/early" for row in cluster.came("http", failure)), "and the previous leader's failure")
    leader.start()
    wait_until(lambda: cluster.came("http", f"node {leader.name} is back"), "and what comes after it")
    told = [row for row in cluster.came("http", "VIP lark was added") if row["path"] == "/early"]
    assert len({json.loads(row["body"])["id"] for row in told}) == len(told) == 1
    leader.exec("nft", "delete", "table", "inet", "mute")


@pytest.mark.release
def test_next_leader_does_not_wait_for_a_former_one_that_is_not_delivering(cluster):
    """A former leader gets time to report a delivery. This one has begun the message, but has no attempt in progress.
    The attempts for another receiver measure the next leader's time: it makes three of them while it waits for a former leader."""
    leader = cluster.leader()
    other = next(each for each in cluster if each is not leader)
    leader.vipctl("notify", "add", "handed", "--webhook", f"{WEB}/handed", "--vip", "other-*", "--force")
    leader.vipctl("notify", "add", "retried", "--webhook", f"{WEB}/late", "--vip", "other-*", "--force")
    leader.exec("ip", "route", "add", "unreachable", ADDRESS)
    assert leader.vipctl_raw("notify", "test", "handed").returncode == FAILED

    leader.vipctl("leader", "transfer", other.name, "--wait")

    assert other.vipctl_raw("notify", "test", "retried").returncode == FAILED
    wait_until(lambda: cluster.came("http", "/handed"), "the next leader sends the message")
    paths = [row["path"] for row in cluster.came("http")]
    assert paths[: paths.index("/handed")].count("/late") < 3
    leader.exec("ip", "route", "del", "unreachable", ADDRESS)
    leader.vipctl("notify", "del", "handed")


def test_notifications_survive_export_apply_and_rollback(cluster, tmp_path):
    node = cluster["b"]

    def write_document(text):
        path = tmp_path / "cluster.yaml"
        path.write_text(text)
        return path

    node.vipctl("notify", "add", "doc", "--webhook", f"{WEB}/hooks/secret", "--vip", "web-*", "--force")
    before = node.vipctl_raw("export", "--secrets").stdout
    assert f'doc: {{webhook: "{WEB}/hooks/secret", vips: ["web-*"]}}' in before
    assert not node.vipctl("diff", "-f", write_document(before))["differs"]
    revision = node.vipctl("diff", "-f", write_document(before))["revision"]
    only_ops = write_document("notifications:\n  ops: {mail: [ops@example.com, root], severity: info}\n")
    changed = node.vipctl("apply", "--prune", "-f", only_ops)
    assert {row["name"]: row["change"] for row in changed["changes"]}["doc"] == "delete"
    assert [row["name"] for row in node.rows("notify", "list")] == ["ops"]
    shown = node.vipctl("rollback", str(revision), "--dry-run")
    assert "secret" not in json.dumps(shown) and f"{WEB}/***" in json.dumps(shown)
    node.vipctl("rollback", str(revision))
    assert node.vipctl_raw("export", "--secrets").stdout.split("\n", 1)[1] == before.split("\n", 1)[1]
    # Applying a read-only user's export, in which the URL is redacted, leaves the URL unchanged.
    hidden = before.replace("/hooks/secret", "/***")
    assert not node.vipctl("diff", "-f", write_document(hidden))["differs"]
    refused = node.vipctl_raw("apply", "-f", write_document(hidden.replace("doc:", "other:")))
    assert refused.returncode != DONE and "hidden" in refused.stderr


def create_certificate(folder, name):
    files = [folder / f"{name}.{end}" for end in ("key", "pem")]
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
        "-subj", "/CN=relay", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", files[0], "-out", files[1])  # fmt: skip
    return files


def test_self_signed_relay_is_trusted_only_with_its_ca_file(tmp_path):
    (key, own), (_, other) = create_certificate(tmp_path, "relay"), create_certificate(tmp_path, "other")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(own, key)

    class Relay(socketserver.ThreadingTCPServer):
        daemon_threads = True

        def get_request(self):
            connection, at = self.socket.accept()
            return context.wrap_socket(connection, server_side=True), at

        def handle_error(self, *_):
            pass

    def deliver_mail_with_ca_file(ca, *wrapper):
        url = f"smtps://127.0.0.1:{relay.server_address[1]}"
        order = f"url {url}\nfrom a@example.com\nto b@example.com\nca {ca}\n\nSubject: x\r\n\r\nx\r\n"
        return run(*wrapper, VIPCTL.with_name("vipd-notify"), input=order, check=False)

    with Relay(("127.0.0.1", 0), SmtpHandler) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        assert deliver_mail_with_ca_file(own).returncode == 0
        # The host's authorities stay trusted if they are only a bundle, without hashed names.
        (tmp_path / "ca-certificates.crt").write_text(own.read_text())
        with_bundle = ("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$1"', tmp_path)
        assert deliver_mail_with_ca_file(other, *with_bundle).returncode == 0
        refused = deliver_mail_with_ca_file(other)
        assert refused.returncode == 1 and "ca-file" in refused.stdout, refused
        relay.shutdown()
