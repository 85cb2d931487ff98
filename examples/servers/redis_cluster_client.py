"""A set that is spread over the masters of Redis Cluster.

Usage: HOST REPLICAS (how many must confirm a write)
"""

import sys
from functools import cache
from typing import Any

from redis import Redis, RedisError, ResponseError
from workload import Call, NoEffect, serve

first_host = sys.argv[1]
replicas = int(sys.argv[2])
# The hash slots of these keys belong to three different masters.
KEYS = ["a", "b", "c"]


@cache
def server(host: str) -> Redis:
    return Redis(host, socket_timeout=0.2, socket_connect_timeout=0.2)


def send(*commands: tuple[object, ...]) -> list[Any]:
    """Sends the commands on one connection, to the master of the first command's key.

    The library's own `RedisCluster` would repeat a write whose outcome is unknown.
    """
    host = first_host
    for _ in range(2):
        pipeline = server(host).pipeline(transaction=False)
        for command in commands:
            pipeline.execute_command(*command)
        replies = list(pipeline.execute(raise_on_error=False))
        if not isinstance(replies[0], ResponseError):
            return replies
        match str(replies[0]).split():
            case ["MOVED", _, address]:
                host = address.rpartition(":")[0]
            case _:
                break
    raise NoEffect(str(replies[0]))


def perform(call: Call) -> object:
    if call["f"] == "read":
        return sorted(int(element) for key in KEYS for element in send(("SMEMBERS", key))[0])
    element = call["value"]
    key = KEYS[element % len(KEYS)]
    _, confirmed = send(("SADD", key, element), ("WAIT", replicas, 100))
    if isinstance(confirmed, ResponseError) or confirmed < replicas:
        raise TimeoutError("too few replicas have confirmed the write")
    return element


serve(perform, (RedisError, OSError))
