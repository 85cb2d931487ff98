"""What the clients `*_set.py` share: a connection, and the loop over the calls.

They use bare sockets and short timeouts, so that a crash costs little time.
"""

import json
import socket
import sys
from collections.abc import Callable
from typing import Protocol

# A client makes its server do maintenance after so many additions.
ADDITIONS_PER_MAINTENANCE = 10


class Refused(Exception):
    """The server has answered with an error."""


class Connection:
    def __init__(self, host: str, port: int) -> None:
        self.socket = socket.create_connection((host, port), timeout=0.15)
        self.reader = self.socket.makefile("rb")

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def take(self, count: int) -> bytes:
        data = self.reader.read(count)
        if len(data) < count:
            raise ConnectionError("the connection is closed")
        return data

    def line(self) -> bytes:
        """The next line, without its end."""
        data = self.reader.readline()
        if not data.endswith(b"\r\n"):
            raise ConnectionError("the connection is closed")
        return data[:-2]


class Session(Protocol):
    """A connection to a server that stores a set of numbers."""

    def add(self, element: int) -> None: ...

    def read(self) -> list[int]: ...

    def maintain(self) -> None:
        """Makes the server compact or rewrite its files."""


def serve(connect: Callable[[], Session]) -> None:
    """Answers each call on standard input. A read, and a call after an error, connect anew."""
    session: Session | None = None
    additions = 0
    for line in sys.stdin:
        call = json.loads(line)
        try:
            if session is None or call["f"] == "read":
                session = connect()
            if call["f"] == "read":
                answer = {"type": "ok", "value": sorted(set(session.read()))}
            else:
                session.add(call["value"])
                answer = {"type": "ok"}
                additions += 1
        except (OSError, Refused) as error:
            session = None
            answer = {"type": "info", "error": str(error)}
        print(json.dumps(answer), flush=True)
        if session and call["f"] == "add" and additions % ADDITIONS_PER_MAINTENANCE == 0:
            try:
                session.maintain()
            except (OSError, Refused):
                session = None
