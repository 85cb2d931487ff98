"""Each step writes to one shard of a Valkey cluster. The final step writes to all shards, and
checks the role of each server. Usage: HOST..."""

import itertools
import sys

from wire import Connection, Refused
from workload import Call, serve

# The hash slots of these keys belong to three different shards.
KEYS = ["a", "b", "c"]
# In a line of `CLUSTER NODES`, the slots follow so many other fields.
FIELDS_BEFORE_SLOTS = 8

hosts = sys.argv[1:]
next_hosts = itertools.cycle(hosts)
next_keys = itertools.cycle(KEYS)


def ask(host: str, command: str) -> str:
    """Sends a command to `host`, or to the server to which that redirects it."""
    for _ in range(2):
        connection = Connection(host, 6379)
        connection.send(f"{command}\r\n".encode())
        reply = connection.line().decode()
        if reply.startswith("$"):
            return connection.take(int(reply[1:])).decode()
        if not reply.startswith("-"):
            return reply
        if not reply.startswith("-MOVED"):
            break
        host = reply.split()[2].rpartition(":")[0]
    raise Refused(reply)


def check_role(host: str) -> None:
    for line in ask(host, "CLUSTER NODES").splitlines():
        fields = line.split()
        if {"myself", "master"} <= set(fields[2].split(",")) and len(fields) == FIELDS_BEFORE_SLOTS:
            sys.exit(f"{host} is a primary without slots")


def perform(step: Call) -> None:
    if not step.get("final"):
        ask(next(next_hosts), f"INCR {next(next_keys)}")
        return
    for key in KEYS:
        ask(next(next_hosts), f"INCR {key}")
    for host in hosts:
        check_role(host)


serve(perform, (Refused, OSError))
