"""A set in a collection of MongoDB.

Usage: 1|majority HOST... (the write concern), or: --initiate HOST...
"""

import sys

from pymongo import MongoClient
from pymongo.errors import PyMongoError, ServerSelectionTimeoutError
from workload import Call, NoEffect, serve

mode, *hosts = sys.argv[1:]


def initiate() -> None:
    """Forms the replica set, as `rs.initiate` does, and waits until all members replicate."""
    members = [{"_id": index, "host": host} for index, host in enumerate(hosts)]
    settings = {"electionTimeoutMillis": 1000, "heartbeatIntervalMillis": 250}
    configuration = {"_id": "main", "members": members, "settings": settings}
    MongoClient(hosts[0], directConnection=True).admin.command("replSetInitiate", configuration)
    database = MongoClient(hosts, replicaSet="main").test
    database.command("create", "elements", writeConcern={"w": len(hosts)})


def connect() -> MongoClient:
    return MongoClient(
        hosts,
        replicaSet="main",
        w=int(mode) if mode.isdigit() else mode,
        # A final read must not come from a former primary, or lack the latest writes.
        readConcernLevel="linearizable",
        retryWrites=False,
        connectTimeoutMS=1000,
        socketTimeoutMS=1000,
        serverSelectionTimeoutMS=1000,
        heartbeatFrequencyMS=1000,
    )


def perform(call: Call) -> object:
    try:
        if call["f"] == "read":
            return sorted(elements.distinct("_id"))
        elements.insert_one({"_id": call["value"]})
    except ServerSelectionTimeoutError as error:
        raise NoEffect("no primary is reachable") from error
    return call["value"]


if mode == "--initiate":
    initiate()
else:
    elements = connect().test.elements
    serve(perform, (PyMongoError,))
