"""Libraries that store keys. Usage: setup|work|check KIND

Each write is made durable with what its library offers, and is then promised. The check also
writes, and opens the store again.

- `dumb`: a crash loses all keys, because the index is renamed before the new one is written. See
  dbm-dumb.md.
- `leveldb`: folders are not synced, so it fails only under `posix`.
- `lmdb` and `lmdb-writemap` pass under `journaled`. `lmdb-nosync` also has `MDB_NOSYNC`, so a power
  loss undoes its writes to the mapping. The setup creates these three stores.
- `lmdb-new` is created by the command, with one write of two pages. If that is torn, the store
  never opens.
"""

import sys
from typing import Protocol

KEYS = 12


class Store(Protocol):
    def get(self, key: bytes) -> bytes | None: ...

    def put(self, key: bytes, value: bytes) -> None: ...

    def close(self) -> None: ...


class Dumb:
    def __init__(self) -> None:
        import dbm.dumb

        self.store = dbm.dumb.open("db", "c")

    def get(self, key: bytes) -> bytes | None:
        return self.store.get(key)

    def put(self, key: bytes, value: bytes) -> None:
        self.store[key] = value
        self.store.sync()

    def close(self) -> None:
        self.store.close()


class LevelDb:
    def __init__(self) -> None:
        import plyvel

        self.store = plyvel.DB("db", create_if_missing=True, write_buffer_size=1 << 16)

    def get(self, key: bytes) -> bytes | None:
        value: bytes | None = self.store.get(key)
        return value

    def put(self, key: bytes, value: bytes) -> None:
        self.store.put(key, value, sync=True)

    def close(self) -> None:
        self.store.close()


class Lmdb:
    def __init__(self, writemap: bool, sync: bool) -> None:
        import lmdb

        self.store = lmdb.open("db", map_size=1 << 20, writemap=writemap, sync=sync)

    def get(self, key: bytes) -> bytes | None:
        with self.store.begin() as transaction:
            value: bytes | None = transaction.get(key)
            return value

    def put(self, key: bytes, value: bytes) -> None:
        with self.store.begin(write=True) as transaction:
            transaction.put(key, value)

    def close(self) -> None:
        self.store.close()


def open_store(kind: str) -> Store:
    if kind == "dumb":
        return Dumb()
    if kind == "leveldb":
        return LevelDb()
    return Lmdb(writemap=kind not in ("lmdb", "lmdb-new"), sync=kind != "lmdb-nosync")


def value_of(key: bytes, kind: str) -> bytes:
    """LevelDB gets large values, so that it begins a second log."""
    return (key + b";") * (3000 if kind == "leveldb" else 300)


def setup(kind: str) -> None:
    if kind in ("lmdb", "lmdb-writemap", "lmdb-nosync"):
        open_store(kind).close()


def work(kind: str) -> None:
    store = open_store(kind)
    for number in range(KEYS):
        key = b"%d" % number
        store.put(key, value_of(key, kind))
        print(number, flush=True)
    store.close()


def check(kind: str) -> None:
    promised = sys.stdin.buffer.read().split()
    store = open_store(kind)
    store.put(b"later", value_of(b"later", kind))
    store.close()
    store = open_store(kind)
    if any(store.get(key) != value_of(key, kind) for key in [*promised, b"later"]):
        sys.exit("a write is lost")


{"setup": setup, "work": work, "check": check}[sys.argv[1]](sys.argv[2])
