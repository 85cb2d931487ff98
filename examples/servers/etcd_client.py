"""Keys of etcd, and a set that a lock guards.

Usage: HOST linearizable|serializable, or: HOST fenced|unfenced
"""

import json
import sys
import time

import etcd3
import grpc
from workload import Call, NoEffect, serve

host, mode = sys.argv[1:]
RECONNECT = [("grpc.max_reconnect_backoff_ms", 1000)]
etcd = etcd3.client(host, timeout=1, grpc_options=RECONNECT)
compare = etcd.transactions
ERRORS = (etcd3.exceptions.Etcd3Exception, grpc.RpcError)


def read(key: str) -> str | None:
    stored, _ = etcd.get(key, serializable=mode == "serializable")
    return None if stored is None else str(stored.decode())


def add_under_lock(element: int) -> None:
    """Reads the set, works for a while, and writes it back. The lock is a key with a lease."""
    lease = etcd.lease(2)
    try:
        create = compare.put("lock", "", lease=lease)
        taken, responses = etcd.transaction([compare.create("lock") == 0], [create], [])
        if not taken:
            raise NoEffect("the lock is taken")
        token = responses[0].response_put.header.revision
        elements = [*json.loads(read("set") or "[]"), element]
        time.sleep(0.3)
        guards = [compare.create("lock") == token] if mode == "fenced" else []
        written, _ = etcd.transaction(guards, [compare.put("set", json.dumps(elements))], [])
        if not written:
            raise NoEffect("the lock has expired")
    finally:
        try:
            lease.revoke()
        except ERRORS:
            pass


def perform(call: Call) -> object:
    key = call.get("key")
    match call["f"]:
        case "read":
            return read(key) if key else json.loads(read("set") or "[]")
        case "write":
            etcd.put(key, call["value"])
        case "cas":
            if not etcd.replace(key, *call["value"]):
                return False
        case "add":
            add_under_lock(call["value"])
    return call["value"]


serve(perform, ERRORS)
