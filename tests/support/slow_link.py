#!/usr/bin/env python3
"""Emulates a slow or distant network link between clients and servers on loopback.

    slow_link.py [--rtt-ms MS] [--kbit RATE] [--window BYTES] LISTEN_PORT:SERVER_PORT...

The command prints "ready" once it listens. SIGUSR1 calls drop(). As a module:

    with SlowLink(rtt_ms=100) as link:
        port = link.forward(broker_port)      # the port that the broker should advertise
        link.reset_round_trips()
        ...
        print(link.round_trips)

The link is a TCP relay, so connect() succeeds at once; the first bytes of a connection are delayed
by the round trip that the handshake would take. The attributes rtt_ms, kbit and window can be
changed at any time.
"""

import argparse
import asyncio
import contextlib
import functools
import signal
import socket
import threading
import time
from dataclasses import dataclass, field

HOST = "127.0.0.1"
UP, DOWN = 0, 1
# The relay's receive buffers stand for the queue of the link's bottleneck.
BUFFER_BYTES = 65536


@dataclass(eq=False)
class Connection:
    established_at: float
    counter: list[int]  # that of the measurement in which the connection was opened
    handshake_trips: int
    request_trips: int = 0  # the round trips that preceded the last bytes sent to the server
    window_opens_at: list[float] = field(default_factory=lambda: [0.0, 0.0])
    is_dropped: bool = False


class SlowLink:
    """kbit limits each direction of the whole link, and window the unacknowledged bytes in each
    direction of a connection, as a socket buffer does. 0 means no limit."""

    def __init__(self, rtt_ms=0, kbit=0, window=0):
        self.rtt_ms, self.kbit, self.window = rtt_ms, kbit, window
        self.bytes_down = 0  # from the servers
        self._counter = [0]
        self._idle_at = [0.0, 0.0]
        self._connections = {}
        self._servers = []
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def forward(self, server_port, listen_port=0):
        """Relays a port to the server, and returns that port."""
        listener = socket.create_server((HOST, listen_port))
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        accept = functools.partial(self._accept, server_port)
        self._servers.append(self._run(asyncio.start_server(accept, sock=listener, limit=16384)))
        return listener.getsockname()[1]

    def drop(self):
        """Silently discards all further traffic of the open connections, as a reconnected VPN
        does. New connections work."""
        for connection in list(self._connections):
            connection.is_dropped = True

    @property
    def round_trips(self):
        """The longest chain of requests that were each sent after the previous response, on the
        connections opened since reset_round_trips(). It includes TCP handshakes."""
        return self._counter[0]

    def reset_round_trips(self):
        self._counter = [0]

    def close(self):
        self._run(self._shut_down())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    async def _shut_down(self):
        for server in self._servers:
            server.close()
        tasks = list(self._connections.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _accept(self, server_port, reader, writer):
        connection = Connection(time.monotonic() + self.rtt_ms / 1000, self._counter,
                                self.round_trips + 1)
        self._connections[connection] = asyncio.create_task(
            self._relay(connection, server_port, reader, writer))

    async def _relay(self, connection, server_port, client_in, client_out):
        with contextlib.suppress(OSError), contextlib.closing(client_out):
            server_in, server_out = await asyncio.open_connection(HOST, server_port, limit=16384)
            with contextlib.closing(server_out):
                up, down = asyncio.Queue(1024), asyncio.Queue(1024)
                await asyncio.gather(self._receive(connection, UP, client_in, up),
                                     self._deliver(connection, UP, up, server_out),
                                     self._receive(connection, DOWN, server_in, down),
                                     self._deliver(connection, DOWN, down, client_out))
        del self._connections[connection]

    def _packet_bytes(self):
        """How much is delayed as one piece: on a fast link, a millisecond's worth."""
        return max(4096, self.kbit // 8) if self.kbit or self.window else 1 << 20

    async def _receive(self, connection, direction, reader, queue):
        while True:
            try:
                data = await reader.read(self._packet_bytes())
            except OSError:
                data = b""
            if direction == UP:
                trips = max(connection.counter[0], connection.handshake_trips)
            else:
                trips = connection.request_trips + 1
                self.bytes_down += len(data)
            sent_at = max(time.monotonic(), connection.established_at)
            if self.kbit and not connection.is_dropped:
                sent_at = max(sent_at, self._transmit(direction, len(data)))
            if self.window:
                sent_at = max(sent_at, connection.window_opens_at[direction])
                share = len(data) / self.window
                connection.window_opens_at[direction] = sent_at + share * self.rtt_ms / 1000
            await queue.put((sent_at + self.rtt_ms / 2000, trips, data))
            if not data:
                return
            if self.kbit or self.window:
                # Reading slightly ahead keeps the link busy when this thread is scheduled late.
                await asyncio.sleep(sent_at - time.monotonic() - 0.05)

    def _transmit(self, direction, length):
        """Queues bytes at the bottleneck, and returns when they will have passed it."""
        start = max(self._idle_at[direction], time.monotonic())
        self._idle_at[direction] = start + length * 8 / (self.kbit * 1000)
        return self._idle_at[direction]

    async def _deliver(self, connection, direction, queue, writer):
        data = True
        while data:
            due, trips, data = await queue.get()
            await asyncio.sleep(due - time.monotonic())
            if connection.is_dropped or writer.is_closing():
                continue
            if not data:
                writer.close()
                return
            if direction == UP:
                connection.request_trips = trips
            else:
                connection.counter[0] = max(connection.counter[0], trips)
            writer.write(data)
            with contextlib.suppress(OSError):
                await writer.drain()


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    for option in ("--rtt-ms", "--kbit", "--window"):
        parser.add_argument(option, type=int, default=0)
    parser.add_argument("ports", nargs="+", metavar="LISTEN_PORT:SERVER_PORT")
    args = parser.parse_args()
    signals = {signal.SIGUSR1, signal.SIGINT, signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    with SlowLink(args.rtt_ms, args.kbit, args.window) as link:
        for pair in args.ports:
            listen_port, server_port = map(int, pair.split(":"))
            link.forward(server_port, listen_port)
        print("ready", flush=True)
        while signal.sigwait(signals) == signal.SIGUSR1:
            link.drop()


if __name__ == "__main__":
    main()
