"""A client of dqlite-demo. Usage: HOST"""

import socket
import sys

from workload import Call, serve

NO_ROW = "Error: sql: no rows in result set"


def request(method: str, key: object, body: str = "") -> str:
    with socket.create_connection((sys.argv[1], 8000), timeout=1) as connection:
        head = f"{method} /{key} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n"
        connection.sendall((head + body).encode())
        return connection.makefile().read().partition("\n\n")[2].strip()


def perform(call: Call) -> object:
    if call["f"] == "write":
        answer = request("PUT", call["key"], str(call["value"]))
        if answer == "done":
            return call["value"]
    else:
        answer = request("GET", call["key"])
        if answer == NO_ROW:
            return None
        if answer.isdigit():
            return int(answer)
    raise OSError(answer)


serve(perform, (OSError,))
