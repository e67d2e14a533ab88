"""Runs the tests of a suite, and tells each verdict as it comes."""

import fcntl
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

import nextest
from plan import Suite

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "muster"

# The tests of this program share one rendering of all content. So they run in one process, and have one verdict.
CONTENT = "content "

# Is told a test, whether it has passed, and its seconds.
Listener = Callable[[str, bool, float], None]


def is_gate_running() -> bool:
    (CACHE / "gate").mkdir(parents=True, exist_ok=True)
    with (CACHE / "gate/running.lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        return False


class Step:
    """A command that gives way to the gate, because tests of clusters fail on a busy host."""

    def __init__(self, command: list[str]) -> None:
        if is_gate_running():
            print("suites: waiting for `make check` to end", flush=True)
        while is_gate_running():
            time.sleep(1)
        self.command = command
        self.was_cut = False

    def run(self, see_line: Callable[[str], None] = lambda _: None) -> bool:
        """Returns whether the command has succeeded."""
        process = subprocess.Popen(
            self.command,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            process_group=0,
        )
        threading.Thread(target=self.watch_gate, args=[process], daemon=True).start()
        try:
            for line in process.stdout or []:
                print(line, end="", flush=True)
                if not self.was_cut:
                    see_line(line.rstrip())
            return process.wait() == 0
        finally:
            end(process)
            process.communicate()

    def watch_gate(self, process: subprocess.Popen[str]) -> None:
        while process.poll() is None:
            if is_gate_running():
                self.was_cut = True
                end(process)
                return
            time.sleep(1)


def end(process: subprocess.Popen[str]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGTERM)


def make(*targets: str) -> tuple[bool, float]:
    """Runs make to its end. Returns whether it has succeeded, and its seconds."""
    while True:
        step = Step(["make", "--no-print-directory", *targets])
        began = time.monotonic()
        succeeded = step.run()
        if not step.was_cut:
            return succeeded, time.monotonic() - began


def items_of(suite: Suite, tests: nextest.Tests) -> set[str]:
    """All that gets a verdict in a suite: tests, and targets as `make TARGET`."""
    own = filter(suite.has, tests.all())
    items = {"make test-content" if test.startswith(CONTENT) else test for test in own}
    return items | {f"make {target}" for target in suite.targets}


def run(items: set[str], tests: nextest.Tests, tell: Listener) -> None:
    """Runs each item once. Only what the gate has cut off begins again."""
    targets = {item for item in items if item.startswith("make ")}
    run_tests(items - targets, tests, tell)
    for item in sorted(targets):
        tell(item, *make(item.removeprefix("make ")))


def run_tests(left: set[str], tests: nextest.Tests, tell: Listener) -> None:
    def see_line(line: str) -> None:
        result = tests.result(line)
        if result and result[0] in left:
            left.remove(result[0])
            tell(*result)

    while left:
        step = Step(nextest.command("run", "--profile", "suite", "--color", "never", "-E", tests.filterset(left)))
        step.run(see_line)
        if not step.was_cut:
            break
    # Nextest has ended without a word about these.
    for test in sorted(left):
        tell(test, False, 0)
