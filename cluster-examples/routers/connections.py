"""Both ends of the TCP connections that the tour keeps open while the routers fail.

    connections.py serve                 the server on the provider's side
    connections.py open ADDRESS COUNT    the client in the LAN

Half of the connections are downloads, in which only the server sends. In the others the server replies to requests of the client.
Each message is the time at which the server sent it. The client prints "NUMBER TIME" for each message, and never reconnects.
"""

import asyncio
import contextlib
import sys
import time

PORT = 8000
MESSAGE_INTERVAL_S = 0.2
DOWNLOAD = b"download\n"
REQUEST = b"request\n"


async def send_time(writer: asyncio.StreamWriter) -> None:
    writer.write(f"{time.time():.6f}\n".encode())
    await writer.drain()


async def serve_connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):  # The client reports connections that break.
        line = await reader.readline()
        print("connection from", writer.get_extra_info("peername")[0], flush=True)
        while line == DOWNLOAD:
            await send_time(writer)
            await asyncio.sleep(MESSAGE_INTERVAL_S)
        while line == REQUEST:
            await send_time(writer)
            line = await reader.readline()


async def serve() -> None:
    server = await asyncio.start_server(serve_connection, port=PORT)
    print("listening", flush=True)
    await server.serve_forever()


async def run_connection(address: str, number: int) -> None:
    is_download = number % 2 == 0
    try:
        reader, writer = await asyncio.open_connection(address, PORT)
        writer.write(DOWNLOAD if is_download else REQUEST)
        async for line in reader:
            print(number, line.decode().strip(), flush=True)
            if not is_download:
                await asyncio.sleep(MESSAGE_INTERVAL_S)
                writer.write(REQUEST)
    except OSError as error:
        print(f"connection {number} failed: {error}", flush=True)


async def open_connections(address: str, count: int) -> None:
    await asyncio.gather(*(run_connection(address, number) for number in range(count)))


if __name__ == "__main__":
    if sys.argv[1:] == ["serve"]:
        asyncio.run(serve())
    elif len(sys.argv) == 4 and sys.argv[1] == "open":
        asyncio.run(open_connections(sys.argv[2], int(sys.argv[3])))
    else:
        sys.exit(__doc__)
