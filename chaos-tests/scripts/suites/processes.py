"""Starts git, make and other programs, in this clone or in a checkout that nobody edits."""

import contextlib
import fcntl
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from problem import Problem

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "muster"

# These would narrow a test, or give it another binary or build. So would most variables with these prefixes.
FOREIGN_VARIABLES = ("CARGO_TARGET_DIR", "EXAMPLES", "MAKEFLAGS", "MAKELEVEL", "PROGRAM", "PROPTEST_CASES", "TESTS")
FOREIGN_PREFIXES = ("CONSOLE_", "MUSTER_")
HOST_VARIABLES = ("MUSTER_ACCEL",)


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).strip()


@contextlib.contextmanager
def child(command: list[str], capture: bool = False) -> Iterator[subprocess.Popen[str]]:
    """Starts a command in a process group, and ends that group if the block is left before the command has ended."""
    process = subprocess.Popen(
        # It also ends if this program is killed. Otherwise the next run would find the host busy.
        ["setpriv", "--pdeathsig", "TERM", "--", *command],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE if capture else None,
        stderr=subprocess.STDOUT if capture else None,
        text=True,
        errors="replace",
        process_group=0,
    )
    try:
        yield process
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
        process.communicate()


def make(*target_lists: list[str]) -> None:
    """Runs one make for each list of targets, all at the same time. The first failure ends the others."""
    with contextlib.ExitStack() as stack:
        running = {
            stack.enter_context(child(["make", "--no-print-directory", *targets])): " ".join(targets)
            for targets in target_lists
            if targets
        }
        while running:
            # This waits for any child, and leaves its status to `poll`.
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
            for process in [process for process in running if process.poll() is not None]:
                targets = running.pop(process)
                if process.returncode != 0:
                    raise Problem(f"`make {targets}` has failed; the reason is above")


@contextlib.contextmanager
def host_lock() -> Iterator[None]:
    """Tests of clusters fail on a busy host, so the gate, suites and releases take turns. check.sh has this lock too."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "tests.lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("suites: waiting for the gate, the suites or the release that runs on this host", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def enter_checkout(checkout: Path, take_build: bool) -> None:
    """Goes on in a checkout of the last commit. With `take_build`, the build of this clone replaces the one there."""
    command = ["chaos-tests/scripts/freeze.sh", ".", str(checkout)]
    if take_build:
        command += [os.getcwd(), os.path.abspath(os.environ.get("CARGO_TARGET_DIR") or "target")]
    if subprocess.run(command, check=False).returncode != 0:
        raise Problem(f"the last commit could not be copied to {checkout}")
    os.chdir(checkout)
    for name in list(os.environ):
        if name in FOREIGN_VARIABLES or (name.startswith(FOREIGN_PREFIXES) and name not in HOST_VARIABLES):
            del os.environ[name]
