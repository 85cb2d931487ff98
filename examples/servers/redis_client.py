"""A set and a lock in Redis.

Usage: HOST [MILLISECONDS after which the lock expires, or 0], or: --sentinels HOST...
"""

import sys

from redis import Redis, RedisError, Sentinel
from redis.exceptions import BusyLoadingError, ReadOnlyError, ResponseError
from redis.sentinel import MasterNotFoundError
from workload import Call, NoEffect, serve

TIMEOUTS = {"socket_timeout": 0.5, "socket_connect_timeout": 0.5}
RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"

if sys.argv[1] == "--sentinels":
    sentinels = Sentinel([(host, 26379) for host in sys.argv[2:]], **TIMEOUTS)
    redis = sentinels.master_for("main")
else:
    redis = Redis(sys.argv[1], **TIMEOUTS)


def send(call: Call) -> object:
    match call["f"]:
        case "add":
            redis.sadd("set", call["value"])
        case "read":
            return sorted(int(element) for element in redis.smembers("set"))
        case "acquire":
            if not redis.set("lock", call["value"], nx=True, px=int(sys.argv[2]) or None):
                raise NoEffect("the lock is taken")
        case "release":
            if not redis.eval(RELEASE, 1, "lock", call["value"]):
                raise NoEffect("the lock is not ours")
    return call["value"]


def perform(call: Call) -> object:
    try:
        return send(call)
    except (BusyLoadingError, MasterNotFoundError, ReadOnlyError, ResponseError) as error:
        raise NoEffect(str(error)) from error


serve(perform, (RedisError, OSError))
