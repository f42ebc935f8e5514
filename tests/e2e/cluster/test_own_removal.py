"""Tests `vipctl node remove --wait` on the node that is removed, whose daemon exits while the command runs."""

import contextlib
import json
import socket
import struct
import subprocess

import msgpack
import pytest

from cluster import CALM, PATIENCE_S, UNWANTED, VIPCTL, Cluster

NOT_SETTLED = msgpack.packb({"v": 1, "code": 0, "result": {"settled": False, "why": "the relay has not asked"}})


def receive_message(connection):
    length = connection.recv(4, socket.MSG_WAITALL)
    if not length:
        raise ConnectionResetError
    return connection.recv(struct.unpack(">I", length)[0], socket.MSG_WAITALL)


def send_message(connection, message):
    with contextlib.suppress(BrokenPipeError):  # Like vipctl, the relay still reads what the other side has written.
        connection.sendall(struct.pack(">I", len(message)) + message)


def relay_until_exit(listener, node, command, n_relayed_waits):
    """Relays vipctl's requests, but answers its later waits itself while the daemon runs. So the daemon exits between two requests."""
    listener.settimeout(0.05)
    with socket.socket(socket.AF_UNIX) as daemon:
        daemon.connect(str(node.control))
        n_waits = 0
        while command.poll() is None:
            with contextlib.suppress(TimeoutError, ConnectionResetError), listener.accept()[0] as client:
                while request := receive_message(client):
                    n_waits += msgpack.unpackb(request)["op"] == "wait"
                    if n_waits > n_relayed_waits and node.running:
                        send_message(client, NOT_SETTLED)
                        continue
                    send_message(daemon, request)
                    send_message(client, receive_message(daemon))


@pytest.mark.parametrize(("named_by", "n_relayed_waits"), [("name", 0), ("endpoint", 1)])
def test_the_command_succeeds_if_the_daemon_exits_between_two_of_its_requests(named_by, n_relayed_waits):
    with Cluster(4, profile=CALM) as cluster, socket.socket(socket.AF_UNIX) as listener:
        cluster.start().wait_formed()
        node, path = cluster["d"], cluster.folder / "relay"
        listener.bind(str(path))
        listener.listen()
        arguments = ["-s", path, "node", "remove", getattr(node, named_by), "--wait", "--timeout", "60s", "-o", "json"]
        with subprocess.Popen([VIPCTL, *arguments], stdout=subprocess.PIPE, text=True) as command:
            relay_until_exit(listener, node, command, n_relayed_waits)
            output = command.stdout.read()
        assert command.returncode == 0, output
        assert json.loads(output)["settled"]
        assert node.process.wait(PATIENCE_S) == UNWANTED


def test_a_client_that_has_moved_on_is_not_told_that_its_wait_is_over():
    with Cluster(4, profile=CALM) as cluster, socket.socket(socket.AF_UNIX) as client:
        cluster.start().wait_formed()
        node = cluster["d"]
        client.connect(str(node.control))
        for op, arguments in (("wait", {"until": "node.remove", "node": "d"}), ("version", {})):
            send_message(client, msgpack.packb({"v": 1, "op": op, "args": arguments}))
            receive_message(client)
        cluster["a"].vipctl("node", "remove", "d", "--wait")
        assert client.recv(1) == b""
