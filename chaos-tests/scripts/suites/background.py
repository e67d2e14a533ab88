"""The process that runs suites in the background, in a frozen checkout. A host has one."""

import fcntl
import os
import signal
import subprocess
import sys

import history
import verdicts
from plan import Plan, Problem
from runner import CACHE

HOME = CACHE / "suites"
CHECKOUT = HOME / "checkout"
LOG = HOME / "log"
# Is locked while the process lives, and has its id.
LOCK = HOME / "running.lock"


def running() -> int | None:
    """The id of the process."""
    if not LOCK.exists():
        return None
    with LOCK.open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return int(lock.read() or 0) or None
        return None


def freeze(layout: Plan) -> None:
    """With the same code the checkout keeps its build, which may be further than that of the clone."""
    frozen = HOME / "commit"
    changed = history.changed_since(frozen.read_text(), "HEAD") if frozen.exists() else None
    command = ["chaos-tests/scripts/freeze.sh", ".", str(CHECKOUT)]
    if changed is None or any(map(layout.is_code, changed)):
        command += [os.getcwd(), os.path.abspath(os.environ.get("CARGO_TARGET_DIR") or "target")]
    if subprocess.run(command, check=False).returncode != 0:
        raise Problem("the last commit could not be copied")
    frozen.write_text(history.head())


def start(layout: Plan, flags: list[str]) -> None:
    """Starts `due` with these flags in the frozen checkout. It writes its verdicts to this clone."""
    HOME.mkdir(parents=True, exist_ok=True)
    with LOCK.open("a") as lock, LOG.open("a") as log:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Problem("suites are running already; `make suites-stop` ends them") from None
        lock.truncate(0)
        log.truncate(0)
        freeze(layout)
        # The checkout has its own build, and the variables of this `make` are not for the ones there.
        foreign = ("CARGO_TARGET_DIR", "MAKEFLAGS", "MAKELEVEL", "TESTS", "MUSTER_BIN", "PROGRAM")
        process = subprocess.Popen(
            [sys.executable, "-B", "chaos-tests/scripts/suites", "--verdicts", verdicts.FILE.resolve(), "due", *flags],
            cwd=CHECKOUT,
            env={name: value for name, value in os.environ.items() if name not in foreign},
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            pass_fds=[lock.fileno()],
            start_new_session=True,
        )
        lock.write(str(process.pid))


def stop() -> bool:
    """Ends the process and waits for that. Returns whether there was one."""
    process_id = running()
    if process_id is None:
        return False
    os.kill(process_id, signal.SIGTERM)
    with LOCK.open() as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
    return True
