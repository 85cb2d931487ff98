"""Lists or runs CPython's own tests. Usage: list MODULE... | run TEST...

`list` prints the name of each test. `run` prints a line when a test begins, and one when it ends.
"""

import os
import sys
import time
import unittest
from collections.abc import Iterator

# The tests may close or replace standard output.
REPORT = os.fdopen(os.dup(1), "w", buffering=1)


def cases(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for item in suite:
        if isinstance(item, unittest.TestSuite):
            yield from cases(item)
        else:
            yield item


def load(module: str) -> dict[str, unittest.TestCase]:
    suite = unittest.defaultTestLoader.loadTestsFromName(f"test.{module}")
    return {case.id().removeprefix("test."): case for case in cases(suite)}


class Result(unittest.TestResult):
    def startTest(self, test: unittest.TestCase) -> None:
        # The limit on CPU time counts from the last wait, and must end the test that exceeds it.
        time.sleep(0.001)
        print("begins", test.id().removeprefix("test."), file=REPORT)
        super().startTest(test)

    def addSuccess(self, test: unittest.TestCase) -> None:
        print("passes", test.id().removeprefix("test."), file=REPORT)


def main(command: str, names: list[str]) -> None:
    os.dup2(2, 1)
    # No test may use a resource such as the Internet.
    __import__("test.support").support.use_resources = []
    if command == "list":
        print(*(name for module in names for name in load(module)), sep="\n", file=REPORT)
        return
    known: dict[str, unittest.TestCase] = {}
    for module in dict.fromkeys(name.rsplit(".", 2)[0] for name in names):
        known |= load(module)
    result = unittest.TestSuite(known[it] for it in names).run(Result())
    for test, traceback in result.errors + result.failures:
        print(test.id(), traceback, file=sys.stderr)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
