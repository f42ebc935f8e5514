"""A client of the control socket (docs/design/control-protocol.md) that needs no process for each request.

Tests use it for polling. Commands that a user would type still go through vipctl.
"""

import secrets
import socket
import struct
import time

import msgpack

REPLY_TIMEOUT_S = 10
RETRY_S = 2  # A request that cannot be answered yet is retried for this long, as vipctl does.
PAUSE_S = 0.05


def _receive_exactly(asked, size, until):
    data = bytearray()
    while len(data) < size:
        asked.settimeout(max(0.001, until - time.monotonic()))
        more = asked.recv(size - len(data))
        if not more:
            raise ConnectionResetError
        data += more
    return bytes(data)


def _send_request(path, request, until):
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as asked:
        left_s = max(0.001, until - time.monotonic())
        # Only a blocking connect() waits for space in the listen queue; after settimeout() it fails at once.
        asked.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", *divmod(int(left_s * 1e6), 10**6)))
        asked.connect(str(path))
        asked.settimeout(max(0.001, until - time.monotonic()))
        body = msgpack.packb(request)
        asked.sendall(struct.pack(">I", len(body)) + body)
        (size,) = struct.unpack(">I", _receive_exactly(asked, 4, until))
        return msgpack.unpackb(_receive_exactly(asked, size, until))


def ask(path, op, args=None, timeout=REPLY_TIMEOUT_S):
    """Sends a read-only request and returns its result. Returns None after a timeout or an error reply."""
    start = time.monotonic()
    retry_s = min(timeout, RETRY_S)
    while True:
        request = {"v": 1, "id": secrets.randbits(64), "op": op, "args": args or {}, "timeout_ms": int(retry_s * 1000)}
        try:
            reply = _send_request(path, request, start + timeout)
        except OSError:
            return None
        if reply["code"] == 0:
            return reply["result"]
        if not reply.get("retry") or time.monotonic() + PAUSE_S > start + retry_s:
            return None
        time.sleep(PAUSE_S)


def listens(path):
    """Returns whether a daemon listens on the socket, even if it is too busy to reply."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as asked:
        asked.setblocking(False)
        try:
            asked.connect(str(path))
        except BlockingIOError:
            return True
        except (FileNotFoundError, ConnectionRefusedError):
            return False
        return True


def rows(path, op, timeout=REPLY_TIMEOUT_S):
    """Returns all rows of a listing, in the form of vipctl's JSON output. The list is empty if the daemon does not reply."""
    found, args = [], {}
    while args is not None:
        page = ask(path, op, args, timeout)
        if page is None:
            return []
        found += page.get("rows") or []
        args = page.get("next")
    return found
