"""Reads and writes keys of ZooKeeper. Usage: HOST local|quorum (how it reads)"""

import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError
from workload import Call, NoEffect, serve

host, reads = sys.argv[1:]
TIMEOUT = 1
zookeeper = KazooClient(host, timeout=10, connection_retry={"max_tries": -1, "max_delay": 1})
zookeeper.start_async().wait(5)


def write(path: str, value: bytes) -> None:
    try:
        zookeeper.create_async(path, value).get(timeout=TIMEOUT)
    except NodeExistsError:
        zookeeper.set_async(path, value).get(timeout=TIMEOUT)


def perform(call: Call) -> object:
    if not zookeeper.connected:
        raise NoEffect("not connected")
    path = "/" + call["key"]
    if call["f"] == "write":
        write(path, call["value"].encode())
        return call["value"]
    if reads == "quorum":
        # Any write goes through the leader's quorum, and the session's next read follows it.
        zookeeper.set_async("/", b"").get(timeout=TIMEOUT)
    try:
        stored, _ = zookeeper.get_async(path).get(timeout=TIMEOUT)
    except NoNodeError:
        return None
    return stored.decode()


serve(perform, (KazooException, KazooTimeoutError))
