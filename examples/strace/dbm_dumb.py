"""Confirms the failure of `stores.py dumb`: strace kills Python as it writes the index again."""

import dbm.dumb
import sys

from native import Lab, confirm

UPDATE = """import dbm.dumb
with dbm.dumb.open("db") as store:
    store["new"] = "value"
"""


def shows_bug(lab: Lab, fault: bool) -> bool:
    """A store with one key is closed. A second process adds another key."""
    path = str(lab.folder / "db")
    with dbm.dumb.open(path) as store:
        store["old"] = "value"
    (lab.folder / "update.py").write_text(UPDATE)
    # The first write appends the new key to the old index.
    strace = f"strace -o /dev/null -P {path}.dir --inject=write:signal=KILL:when=2"
    lab.start(f"{strace if fault else ''} {sys.executable} update.py").wait(30)
    with dbm.dumb.open(path) as store:
        print("  the keys are", store.keys())
        return "old" not in store


confirm(shows_bug)
