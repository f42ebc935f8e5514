"""The control socket, asked without a process for each question (docs/design/control-protocol.md): for what a test looks at again and again
until it is so. What a user types is typed, to vipctl."""

import secrets
import socket
import struct
import time

import msgpack

ANSWER_S = 10
RETRY_S = 2  # as vipctl repeats what cannot be answered now
PAUSE_S = 0.05


def _receive(asked, size, until):
    data = bytearray()
    while len(data) < size:
        asked.settimeout(max(0.001, until - time.monotonic()))
        more = asked.recv(size - len(data))
        if not more:
            raise ConnectionResetError
        data += more
    return bytes(data)


def _exchange(path, request, until):
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as asked:
        left_s = max(0.001, until - time.monotonic())
        # Only a connect() that blocks waits for room in the listen queue; after settimeout() it fails at once.
        asked.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", *divmod(int(left_s * 1e6), 10**6)))
        asked.connect(str(path))
        asked.settimeout(max(0.001, until - time.monotonic()))
        body = msgpack.packb(request)
        asked.sendall(struct.pack(">I", len(body)) + body)
        (size,) = struct.unpack(">I", _receive(asked, 4, until))
        return msgpack.unpackb(_receive(asked, size, until))


def ask(path, op, args=None, timeout=ANSWER_S):
    """The result of an operation that only reads; None when nobody answers in time, or not with a result."""
    start = time.monotonic()
    retry_s = min(timeout, RETRY_S)
    while True:
        request = {"v": 1, "id": secrets.randbits(64), "op": op, "args": args or {}, "timeout_ms": int(retry_s * 1000)}
        try:
            reply = _exchange(path, request, start + timeout)
        except OSError:
            return None
        if reply["code"] == 0:
            return reply["result"]
        if not reply.get("retry") or time.monotonic() + PAUSE_S > start + retry_s:
            return None
        time.sleep(PAUSE_S)


def listens(path):
    """Whether there is a daemon at the socket, be it too busy to answer."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as asked:
        asked.setblocking(False)
        try:
            asked.connect(str(path))
        except BlockingIOError:
            return True
        except (FileNotFoundError, ConnectionRefusedError):
            return False
        return True


def rows(path, op, timeout=ANSWER_S):
    """All rows of a listing, as vipctl's -o json has them; none when nobody answers."""
    found, args = [], {}
    while args is not None:
        page = ask(path, op, args, timeout)
        if page is None:
            return []
        found += page.get("rows") or []
        args = page.get("next")
    return found
