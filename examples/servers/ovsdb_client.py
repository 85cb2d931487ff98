"""A set whose elements are the rows of an OVSDB table. Usage: HOST"""

import json
import socket
import sys
from typing import Any

from workload import Call, NoEffect, serve

host = sys.argv[1]


class OvsdbError(Exception):
    """The server has answered with an error."""


def transact(operation: dict[str, Any]) -> dict[str, Any]:
    """Runs one operation as a durable transaction, on a connection of its own."""
    operations = [{"table": "Element", **operation}, {"op": "commit", "durable": True}]
    request = {"id": 0, "method": "transact", "params": ["Set", *operations]}
    try:
        connection = socket.create_connection((host, 6640), timeout=1)
    except OSError as error:
        raise NoEffect(str(error)) from error
    with connection:
        connection.sendall(json.dumps(request).encode())
        text = b""
        # No string of a reply has a brace that is not closed.
        while not text or text.count(b"{") > text.count(b"}"):
            if not (more := connection.recv(1 << 16)):
                raise ConnectionError("the server has closed the connection")
            text += more
    reply = json.loads(text)
    if reply["error"] or any(result and "error" in result for result in reply["result"]):
        raise OvsdbError(reply["error"] or reply["result"])
    return dict(reply["result"][0])


def perform(call: Call) -> object:
    """Returns the result of a call."""
    if call["f"] == "read":
        rows = transact({"op": "select", "where": [], "columns": ["value"]})["rows"]
        return sorted(row["value"] for row in rows)
    transact({"op": "insert", "row": {"value": call["value"]}})
    return call["value"]


serve(perform, (OvsdbError, OSError))
