"""Tests vipd-notify against servers on loopback that hang, reject a message, or defer it."""

import base64
import concurrent.futures
import contextlib
import socket
import socketserver
import threading
import time

import pytest

from cluster import VIPCTL, run

DELIVERED, TRY_LATER, REFUSED, PARTLY, UNREACHABLE = range(5)
TRANSFER_TIMEOUT_S = 25  # vipd-notify's timeout for a whole transfer
MAILS = [  # Each row has an SMTP command, the server's reply to it, and the expected exit status.
    ("", "421 too busy", TRY_LATER),
    ("", "554 no service for you", REFUSED),
    ("MAIL", "452 no room", TRY_LATER),
    ("MAIL", "550 who are you?", REFUSED),
    ("RCPT", "451 greylisted: come back in five minutes", TRY_LATER),
    ("DATA", "451 try again", TRY_LATER),
    (".", "552 too long", REFUSED),
]
ANSWERS = [
    (b"HTTP/1.1 204 No Content\r\n\r\n", DELIVERED),
    (b"HTTP/1.1 429 Too Many Requests\r\nContent-Length: 0\r\n\r\n", TRY_LATER),
    (b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n", TRY_LATER),
    (b"HTTP/1.1 410 Gone\r\nContent-Length: 0\r\n\r\n", REFUSED),
    (b"HTTP/1.1 301 Moved\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n", REFUSED),
    (b"", TRY_LATER),
    (b"what do you want?\r\n", TRY_LATER),
]


@contextlib.contextmanager
def run_tcp_server(talk):
    """Runs a TCP server that calls `talk(connection)` for each connection, and yields its port."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                talk(self)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True

    with Server(("127.0.0.1", 0), Handler) as made:
        threading.Thread(target=made.serve_forever, daemon=True).start()
        yield made.server_address[1]
        made.shutdown()


def run_vipd_notify(order):
    return run(VIPCTL.with_name("vipd-notify"), input=order, check=False)


def deliver_mail(port, *to):
    lines = "".join(f"to {address}\n" for address in to or ["ops@example.com"])
    return run_vipd_notify(f"url smtp://127.0.0.1:{port}\nfrom vipd@example.com\n{lines}\nSubject: x\r\n\r\nx\r\n")


def deliver_webhook(port):
    return run_vipd_notify(f"url http://127.0.0.1:{port}/hook\n\n{{}}")


def run_smtp_server(says):
    """Returns an SMTP server. The callback `says(command, argument)` returns the server's reply to a
    command, or None to accept the command."""

    def run_smtp_session(connection):
        def send_reply(line):
            connection.wfile.write(line.encode() + b"\r\n")

        send_reply(says("", "") or "220 here")
        for line in connection.rfile:
            command, _, rest = line.decode().strip().partition(" ")
            answer = says(command, rest)
            send_reply(answer or ("354 go on" if command == "DATA" else "250 yes"))
            if command == "QUIT":
                return
            if command == "DATA" and answer is None:
                while connection.rfile.readline() not in (b".\r\n", b""):
                    pass
                send_reply(says(".", "") or "250 taken")

    return run_tcp_server(run_smtp_session)


@pytest.mark.parametrize(("when", "answer", "status"), MAILS)
def test_smtp_errors_are_classified_as_temporary_or_permanent(when, answer, status):
    with run_smtp_server(lambda command, _: answer if command == when else None) as port:
        done = deliver_mail(port)
    assert done.returncode == status and answer in done.stdout, done


@pytest.mark.parametrize("offer", ["GSSAPI LOGIN", "XOAUTH2 OAUTHBEARER LOGIN", "GSSAPI PLAIN"])
def test_a_password_is_sent_by_a_mechanism_for_passwords(offer, tmp_path):
    """libcurl prefers Kerberos for a login with a domain, although it has no ticket."""
    mechanism = offer.split()[-1]
    replies = []
    exchange = ["235 welcome", "334 UGFzc3dvcmQ6"] if mechanism == "LOGIN" else ["235 welcome"]

    def authenticate(command, argument):
        if command == "EHLO":
            return f"250-here\r\n250 AUTH {offer}"
        if command == "AUTH" and argument == mechanism:
            replies.extend(exchange)
            return "334 "
        if command == "AUTH":
            return "535 no ticket or token"
        if not replies:
            return None
        received.append(base64.b64decode(command))
        return replies.pop()

    received = []
    file = tmp_path / "netrc"
    file.write_text("machine 127.0.0.1 login ops@example.com password secret\n")
    with run_smtp_server(authenticate) as port:
        headers = f"url smtp://127.0.0.1:{port}\nfrom vipd@example.com\nto ops@example.com\ncredentials {file}\n"
        done = run_vipd_notify(f"{headers}\nSubject: x\r\n\r\nx\r\n")
    assert done.returncode == DELIVERED and received[-1].endswith(b"secret"), done


def test_deferred_recipients_are_reported_as_a_bit_mask():
    """Only the deferred recipients should get the mail again, and the printed bit mask identifies them."""

    def reply_for_recipient(command, rest):
        return {"<b@x>": "451 greylisted", "<c@x>": "550 nobody"}.get(rest.partition(":")[2]) if command == "RCPT" else None

    with run_smtp_server(reply_for_recipient) as port:
        done = deliver_mail(port, "a@x", "b@x", "c@x", "d@x")
    assert done.returncode == PARTLY and done.stdout.startswith("2 "), done


@pytest.mark.parametrize(("answer", "status"), ANSWERS)
def test_http_responses_are_classified_as_success_temporary_or_permanent(answer, status):
    def send_canned_response(connection):
        while connection.rfile.readline().strip():
            pass
        connection.rfile.read(2)
        connection.wfile.write(answer)

    with run_tcp_server(send_canned_response) as port:
        done = deliver_webhook(port)
    assert done.returncode == status and (status == DELIVERED or done.stdout), done


@pytest.mark.release
def test_a_server_that_refuses_or_ignores_connections_is_unreachable():
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        port = server.getsockname()[1]
        assert deliver_webhook(port).returncode == deliver_mail(port).returncode == UNREACHABLE
        server.listen(0)
        with socket.create_connection(server.getsockname()):  # This fills the queue, so the kernel drops further requests.
            done = deliver_webhook(port)
    assert done.returncode == UNREACHABLE, done


@pytest.mark.release
def test_delivery_to_a_hanging_server_times_out():
    """Each delivery must time out, even if the server sends an occasional byte."""
    over = threading.Event()

    def never_respond(connection):
        over.wait()

    def respond_byte_by_byte(connection):
        while not over.wait(0.5):
            connection.wfile.write(b"H")

    def call_and_record_end_time(function, *args):
        return function(*args), time.monotonic()

    with (run_tcp_server(never_respond) as dead, run_tcp_server(respond_byte_by_byte) as drips,
          concurrent.futures.ThreadPoolExecutor(5) as at_once):
        # The timeout is compared with this sleep and not with a fixed time, because a busy machine delays
        # both equally.
        slept = at_once.submit(call_and_record_end_time, run, "sleep", TRANSFER_TIMEOUT_S)
        tries = [at_once.submit(call_and_record_end_time, tell, port) for tell in (deliver_webhook, deliver_mail) for port in (dead, drips)]
        ended = [one.result() for one in tries]
        over.set()
    assert [done.returncode for done, _ in ended] == [TRY_LATER] * 4, ended
    assert max(at for _, at in ended) < slept.result()[1] + 4


def test_credentials_file_is_decoded_and_not_sent_in_clear_to_other_hosts(tmp_path):
    """The file may be in any encoding that editors use. A password never goes unencrypted to another host. If the file is unreadable,
    the error says so."""
    seen = []

    def require_basic_auth(connection):
        header = "".join(iter(lambda: connection.rfile.readline().decode().strip(), ""))
        connection.rfile.read(2)
        seen.append(base64.b64encode(b"ops:secret").decode() in header)
        connection.wfile.write(b"HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n" % (b"200 OK" if seen[-1] else b"401 No"))

    file = tmp_path / "netrc"
    text = "machine 127.0.0.1 login ops password secret\r\n"
    with run_tcp_server(require_basic_auth) as port:
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            file.write_bytes(text.encode(encoding))
            done = run_vipd_notify(f"url http://127.0.0.1:{port}/hook\ncredentials {file}\n\n{{}}")
            assert done.returncode == DELIVERED and seen[-1], (encoding, done)
        # This name resolves to loopback, but vipd-notify treats it as another host.
        file.write_text(text + text.replace("127.0.0.1", "chat.localhost"))
        done = run_vipd_notify(f"url http://chat.localhost:{port}/hook\ncredentials {file}\n\n{{}}")
        assert done.returncode == REFUSED and not seen[-1] and "only over HTTPS" in done.stdout, done
        file.unlink()
        done = run_vipd_notify(f"url http://127.0.0.1:{port}/hook\ncredentials {file}\n\n{{}}")
    assert done.returncode == REFUSED and "cannot read the credentials file" in done.stdout and "No such file" in done.stdout, done
