"""A set whose elements are the children of ZooKeeper's root. Usage: HOST"""

import struct
import sys

from wire import Connection, Refused, serve

CREATE = 1
GET_CHILDREN = 8
ALL_PERMISSIONS = 31
SESSION_MILLISECONDS = 30_000


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Children(Connection):
    def __init__(self, host: str) -> None:
        super().__init__(host, 2181)
        self.exchange(struct.pack(">iqiq", 0, 0, SESSION_MILLISECONDS, 0) + sized(bytes(16)))

    def exchange(self, request: bytes) -> bytes:
        self.send(sized(request))
        return self.take(int.from_bytes(self.take(4)))

    def ask(self, operation: int, request: bytes) -> bytes:
        response = self.exchange(struct.pack(">ii", 1, operation) + request)
        if error := int.from_bytes(response[12:16], signed=True):
            raise Refused(f"error {error}")
        return response[16:]

    def add(self, element: int) -> None:
        anyone = struct.pack(">ii", 1, ALL_PERMISSIONS) + sized(b"world") + sized(b"anyone")
        self.ask(CREATE, sized(b"/%d" % element) + sized(b"x" * 600) + anyone + bytes(4))

    def read(self) -> list[int]:
        rest = self.ask(GET_CHILDREN, sized(b"/") + b"\0")[4:]
        names = []
        while rest:
            end = 4 + int.from_bytes(rest[:4])
            names.append(rest[4:end])
            rest = rest[end:]
        return [int(name) for name in names if name.isdigit()]

    def maintain(self) -> None:
        """ZooKeeper takes its snapshots by itself."""


serve(lambda: Children(sys.argv[1]))
