"""Servers and clients that send traffic through a service."""

import contextlib
import subprocess
import sys
import time

from witness import spawn

# This server replies to each line with its own address and the client's. After the line "listen" it keeps sending without requests.
SERVER = """
import asyncio, sys
async def serve(reader, writer):
    me = sys.argv[1].encode() + b" " + writer.get_extra_info("peername")[0].encode() + b" "
    try:
        while line := await reader.readline():
            writer.write(me + line)
            while line == b"listen\\n":
                await asyncio.sleep(0.1)
                writer.write(b"x\\n")
    finally:
        writer.close()
async def main():
    async with await asyncio.start_server(serve, sys.argv[1], int(sys.argv[2])) as server:
        await server.serve_forever()
asyncio.run(main())
"""

# Half of this client's connections send requests repeatedly, and the others only receive. For each round it prints the start time, the
# number of working connections, the number of servers, and the client addresses that the servers see.
CLIENT = """
import socket, sys, time
address, port, n = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
all = [socket.create_connection((address, port), 10) for _ in range(n)]
speaker = {}
for one in all[n // 2:]:
    one.sendall(b"listen\\n")
    speaker[one] = one.recv(100).split()[0]
for number in range(10**6):
    begun = time.monotonic()
    servers, clients, good, end = set(), set(), 0, begun + 8
    for i, one in enumerate(all):
        try:
            one.settimeout(max(0.01, end - time.monotonic()))
            if i >= n // 2:
                one.setblocking(False)
                try:
                    while one.recv(65536): pass
                except BlockingIOError: pass
                one.settimeout(max(0.3, end - time.monotonic()))
                if one.recv(100)[-2:] == b"x\\n":
                    good += 1
                    servers.add(speaker[one])
                continue
            one.sendall(b"%d\\n" % number)
            said = None
            while said != b"%d" % number:  # the answer to an earlier round may come first
                server, client, said = one.recv(4096).splitlines()[-1].split()
            good += 1
            servers.add(server)
            clients.add(client)
        except (OSError, ValueError):
            pass
    print(begun, good, len(servers), b",".join(clients).decode(), flush=True)
    time.sleep(0.05)
"""

# This client opens connections one after another. For each it prints the server's address and the client address that the server sees.
SEQUENTIAL_CLIENT = """
import socket, sys
for _ in range(int(sys.argv[3])):
    with socket.create_connection((sys.argv[1], int(sys.argv[2])), 5) as one:
        one.sendall(b"hello\\n")
        print(*one.recv(100).decode().split()[:2])
"""


@contextlib.contextmanager
def start_script(netns, text, *args):
    command = ["ip", "netns", "exec", netns, sys.executable, "-u", "-c", text, *map(str, args)]
    process = spawn(command, stdout=subprocess.PIPE, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def read_next_client_round(client, since=None):
    """Returns (working connections, servers, client addresses seen) for the client's first unread round that starts after the
    monotonic time `since`, or else after this call."""
    since, begun = since or time.monotonic(), 0
    while begun < since:
        begun, good, servers, *clients = client.stdout.readline().split()
        begun = float(begun)
    return int(good), int(servers), "".join(clients)


def run_script(netns, text, *args):
    return subprocess.run(["ip", "netns", "exec", netns, sys.executable, "-c", text, *args], capture_output=True, text=True).stdout
