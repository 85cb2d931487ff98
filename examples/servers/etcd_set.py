"""A set whose elements are keys of etcd, over its JSON gateway. Usage: HOST"""

import json
import sys
from binascii import a2b_base64, b2a_base64
from typing import Any

from wire import Connection, Refused, serve


def encoded(data: bytes) -> str:
    return b2a_base64(data, newline=False).decode()


class Keys(Connection):
    revision = 0

    def body(self, headers: list[bytes]) -> bytes:
        """Reads the body of a response, which has a length or else comes in chunks."""
        for header in headers:
            if header.startswith(b"Content-Length:"):
                return self.take(int(header.split()[1]))
        body = b""
        while size := int(self.line(), 16):
            body += self.take(size + 2)[:-2]
        while self.line():
            pass
        return body

    def post(self, path: str, **fields: object) -> dict[str, Any]:
        request = json.dumps(fields)
        head = f"POST /v3/{path} HTTP/1.1\r\nHost: etcd\r\nContent-Length: {len(request)}\r\n\r\n"
        self.send((head + request).encode())
        status, *headers = iter(self.line, b"")
        body = self.body(headers)
        if status.split()[1] != b"200":
            raise Refused(body[:100].decode())
        response: dict[str, Any] = json.loads(body)
        return response

    def add(self, element: int) -> None:
        response = self.post("kv/put", key=encoded(b"k%d" % element), value=encoded(b"x" * 600))
        self.revision = response["header"]["revision"]

    def read(self) -> list[int]:
        response = self.post("kv/range", key=encoded(b"k"), range_end=encoded(b"l"), keys_only=True)
        return [int(a2b_base64(entry["key"])[1:]) for entry in response.get("kvs", [])]

    def maintain(self) -> None:
        self.post("kv/compaction", revision=self.revision)
        self.post("maintenance/defragment")


serve(lambda: Keys(sys.argv[1], 2379))
