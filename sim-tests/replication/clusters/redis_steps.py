"""Each step writes to every master of a Redis Cluster. Usage: HOST"""

import sys

from wire import Connection, Refused
from workload import Call, serve

# The hash slots of these keys belong to three different masters.
KEYS = ["a", "b", "c"]


def increment(host: str, key: str) -> str:
    connection = Connection(host, 6379)
    connection.send(f"INCR {key}\r\n".encode())
    return connection.line().decode()


def perform(_step: Call) -> None:
    for key in KEYS:
        reply = increment(sys.argv[1], key)
        if reply.startswith("-MOVED"):
            reply = increment(reply.split()[2].rpartition(":")[0], key)
        if reply.startswith("-"):
            raise Refused(reply)


serve(perform, (Refused, OSError))
