"""Reads, writes and compares-and-sets keys of memcached. Usage: RETRIES HOST..."""

import sys

from pymemcache.client.hash import HashClient
from pymemcache.exceptions import MemcacheError
from workload import Call, NoEffect, serve

cache = HashClient(
    [(host, 11211) for host in sys.argv[2:]],
    timeout=1,
    connect_timeout=1,
    default_noreply=False,
    # After so many failures, the keys of a server go to the others, for two seconds.
    retry_attempts=int(sys.argv[1]),
    retry_timeout=0,
    dead_timeout=2,
)


def perform(call: Call) -> object:
    key = call["key"]
    if call["f"] == "write":
        cache.set(key, call["value"])
        return call["value"]
    stored, version = cache.gets(key)
    value = stored and stored.decode()
    if call["f"] == "read":
        return value
    expected, new = call["value"]
    if value != expected or not cache.cas(key, new, version):
        raise NoEffect("the key has another value")
    return call["value"]


serve(perform, (MemcacheError, OSError))
