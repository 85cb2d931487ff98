"""Writes keys at PostgreSQL's primary, and reads them at a standby. Usage: PRIMARY STANDBY"""

import sys

import psycopg
from workload import Call, NoEffect, serve

primary, standby = sys.argv[1:]
READ = "select value from kv where key = %s"
WRITE = "insert into kv values (%s, %s) on conflict (key) do update set value = excluded.value"
connections: dict[str, psycopg.Connection] = {}


def connection_to(host: str) -> psycopg.Connection:
    # A write waits for as long as the standby is away. It must not be cancelled by a timeout:
    # PostgreSQL would then report a successful commit, although the standby lacks it.
    if host not in connections or connections[host].closed:
        try:
            connections[host] = psycopg.connect(
                host=host, user="test", dbname="postgres", connect_timeout=2, autocommit=True
            )
        except psycopg.OperationalError as error:
            raise NoEffect(str(error)) from error
    return connections[host]


def perform(call: Call) -> object:
    if call["f"] == "read":
        row = connection_to(standby).execute(READ, [call["key"]]).fetchone()
        return None if row is None else row[0]
    connection_to(primary).execute(WRITE, [call["key"], call["value"]])
    return call["value"]


serve(perform, (psycopg.Error,))
