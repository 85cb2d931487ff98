#!/usr/bin/env python3
"""Usage: .ci/price.py PROGRAM [ARGUMENT...]

A runner for `cargo test` that measures the CPU seconds of each test, with those of the processes
that it waits for. It runs each selected test of PROGRAM in a process of its own, one for each core
at a time, and adds a line for each to target/prices.tsv.
"""

import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

PRICES = Path(__file__).resolve().parent.parent / "target" / "prices.tsv"

# The options that decide whether ignored tests run.
IGNORED_OPTIONS = ("--ignored", "--include-ignored")


class Result(Enum):
    PASSED = "ok"
    FAILED = "FAILED"
    IGNORED = "ignored"


@dataclass
class Run:
    test: str
    result: Result
    cpu_seconds: float
    output: str


def listed(program: str, arguments: list[str]) -> list[str]:
    """The names of the tests that the arguments select."""
    command = [program, "--list", "--format", "terse", *arguments]
    lines = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    return list(dict.fromkeys(re.findall(r"^(.*): test$", lines, re.MULTILINE)))


def result_of(status: int, output: str) -> Result:
    """A process that ends with 0 has not passed unless it has run its test.

    >>> ending = "test result: ok. {} passed; 0 failed; {} ignored"
    >>> result_of(0, ending.format(1, 0)).name, result_of(0, ending.format(0, 1)).name
    ('PASSED', 'IGNORED')
    >>> result_of(0, ending.format(0, 0)).name, result_of(0, "").name
    ('FAILED', 'FAILED')
    >>> result_of(-11, ending.format(1, 0)).name
    'FAILED'
    """
    counts = re.findall(r"^test result: ok\. (\d+) passed; 0 failed; (\d+) ignored", output, re.M)
    if status != 0:
        return Result.FAILED
    if any(passed != "0" for passed, _ in counts):
        return Result.PASSED
    if any(ignored != "0" for _, ignored in counts):
        return Result.IGNORED
    return Result.FAILED


def run(program: str, options: list[str], test: str) -> Run:
    # A pipe would stay open as long as any process that the test has left behind.
    with tempfile.TemporaryFile() as file:
        command = [program, "--exact", test, *options]
        process = subprocess.Popen(command, stdout=file, stderr=file)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        file.seek(0)
        output = file.read().decode(errors="replace")
    result = result_of(process.returncode, output)
    print(f"test {test} ... {result.value}\n", end="", flush=True)
    ending = f"\nThe process has ended with the status {process.returncode}."
    return Run(test, result, usage.ru_utime + usage.ru_stime, output + ending)


def main(program: str, arguments: list[str]) -> int:
    # A test that starts cargo must not pass this runner on.
    for variable in list(os.environ):
        if re.fullmatch("CARGO_TARGET_.*_RUNNER", variable):
            del os.environ[variable]
    name, _, digest = Path(program).name.rpartition("-")
    if not name or len(digest) != 16:
        # Cargo has not named this program, so it is a test of rustdoc.
        os.execv(program, [program, *arguments])

    options = [argument for argument in arguments if argument in IGNORED_OPTIONS]
    ignored = set() if options else set(listed(program, [*arguments, "--ignored"]))
    tests = [test for test in listed(program, arguments) if test not in ignored]
    if not tests:
        # A program with a harness of its own may list nothing, and still test something.
        os.execv(program, [program, *arguments])
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        runs = list(pool.map(lambda test: run(program, options, test), tests))

    with PRICES.open("a") as prices:
        prices.writelines(f"{it.cpu_seconds:.2f}\t{name}\t{it.test}\n" for it in runs)
    failures = [it for it in runs if it.result is Result.FAILED]
    for failure in failures:
        print(f"\n---- {failure.test} ----\n{failure.output}")
    passed = sum(it.result is Result.PASSED for it in runs)
    not_run = len(ignored) + len(runs) - passed - len(failures)
    result = Result.FAILED if failures else Result.PASSED
    print(
        f"\ntest result: {result.value}. {passed} passed; {len(failures)} failed; "
        f"{not_run} ignored; 0 measured; 0 filtered out\n"
    )
    return 101 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
