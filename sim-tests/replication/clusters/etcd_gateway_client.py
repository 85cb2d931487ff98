"""A set whose elements are keys of etcd, through its JSON gateway. Usage: HOST

It uses a bare socket, because the import of `http.client` would cost much of a run's time.
"""

import binascii
import json
import socket
import sys
from typing import Any

from workload import Call, serve

host = sys.argv[1]


class EtcdError(Exception):
    """The server has answered with an error."""


class Connection:
    def __init__(self) -> None:
        with socket.create_connection((host, 2379), timeout=1) as connected:
            self.file = connected.makefile("rwb")

    def line(self) -> bytes:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server has closed the connection")
        return line[:-2]

    def post(self, path: str, request: object) -> dict[str, Any]:
        text = json.dumps(request)
        head = f"POST /v3/{path} HTTP/1.1\r\nHost: {host}\r\nContent-Length: {len(text)}\r\n"
        self.file.write(f"{head}\r\n{text}".encode())
        self.file.flush()
        self.line()
        headers = dict(line.lower().split(b":", 1) for line in iter(self.line, b""))
        if b"content-length" in headers:
            return dict(json.loads(self.file.read(int(headers[b"content-length"]))))
        body = b""
        while size := int(self.line(), 16):
            body += self.file.read(size)
            self.line()
        # These lines are the trailers.
        while self.line():
            pass
        return dict(json.loads(body))


connection: Connection | None = None


def post(path: str, request: object) -> dict[str, Any]:
    """Sends one request, on a new connection if the last one has failed."""
    global connection
    try:
        connection = connection or Connection()
        reply = connection.post(path, request)
    except (OSError, ValueError):
        connection = None
        raise
    if "error" in reply:
        raise EtcdError(reply["error"])
    return reply


def encoded(text: str) -> str:
    return binascii.b2a_base64(text.encode(), newline=False).decode()


def perform(call: Call) -> object:
    if call["f"] == "read":
        keys = {"key": encoded("k"), "range_end": encoded("l"), "keys_only": True}
        pairs = post("kv/range", keys).get("kvs", [])
        return [int(binascii.a2b_base64(pair["key"]).removeprefix(b"k")) for pair in pairs]
    post("kv/put", {"key": encoded(f"k{call['value']}"), "value": encoded("x")})
    return call["value"]


serve(perform, (EtcdError, OSError, ValueError))
