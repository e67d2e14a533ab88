"""The tests of the gate, and the suites. The Makefile calls this at the top of a checkout: docs/development/testing.md."""

import argparse
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import background
import history
import nextest
import plan
import runner
import verdicts
from plan import Plan, Problem
from suite_run import SuiteRun
from verdicts import Judge, Verdicts


def gate(layout: Plan, known: Verdicts, part: str) -> bool:
    """Runs a part of the gate, after a check that each test has its place."""
    tests = nextest.Tests()
    mistakes = layout.mistakes(tests.all(), history.files("--cached"))
    costly = filter(layout.is_costly, tests.not_ignored)
    mistakes += [f"plain `cargo test` would run `{test}`; give it `#[ignore = \"REASON\"]`" for test in costly]
    chosen = {test for test in tests.all() if layout.is_in_gate(test, part)}
    others = set(tests.all()) - chosen
    # The length of an argument is limited, so the shorter list is named.
    expression = tests.filterset(chosen) if len(chosen) < len(others) else f"not ({tests.filterset(others)})"
    profile = {"test": "default", "slow": "slow"}.get(part, "suite")
    command = nextest.command("run", "--profile", profile, "-E", expression)
    status = subprocess.run(["deploy/build/timed.sh", f"run {len(chosen)} tests", *command], check=False).returncode
    for mistake in mistakes:
        print(f"error: {plan.FILE}: {mistake}", flush=True)
    if part == "test":
        name_left_out(layout, known, others)
    return status == 0 and not mistakes


def name_left_out(layout: Plan, known: Verdicts, left_out: set[str]) -> None:
    judge = Judge(layout)
    slow = sum(layout.is_in_gate(test, "slow") for test in left_out)
    print(f"{slow} slower tests were left to `make test-slow`, which `make check` runs too.")
    print("These suites were left out. `make suites` runs the due ones, and with ALL=1 the long ones too.")
    for suite in layout.suites:
        count = sum(map(suite.has, left_out)) + len(suite.targets)
        notes = ["long"] * suite.long + ["due"] * judge.is_due(suite, known)
        print(f"  {suite.name:11}{count:4} tests  {', '.join(notes)}".rstrip())


def prepare(runs: list[SuiteRun], targets: set[str]) -> bool:
    """Makes these targets. A failure is recorded for each suite."""
    if not targets:
        return True
    is_prepared, seconds = runner.make(*sorted(targets))
    if not is_prepared:
        for run in runs:
            run.record("its preparation", False, seconds)
    return is_prepared


def run_together(runs: list[SuiteRun], parts: list[str]) -> bool:
    """Runs the tests of suites that have not passed. They run side by side, because some wait while others compute."""
    if not runs:
        return True
    print(f"suites: running {', '.join(run.suite.name for run in runs)}", flush=True)
    if not prepare(runs, {"compile-tests"}):
        return False
    tests = nextest.Tests()
    for run in runs:
        run.begin(runner.items_of(run.suite, tests))
    unfinished = [run for run in runs if run.chosen(parts)]
    if not prepare(unfinished, {target for run in unfinished for target in run.suite.needs_of(run.chosen(parts))}):
        return False

    def tell(test: str, has_passed: bool, seconds: float) -> None:
        for run in runs:
            if test in run.left():
                run.record(test, has_passed, seconds)

    runner.run({test for run in runs for test in run.chosen(parts)}, tests, tell)
    return not any(run.failed() for run in runs)


def one(layout: Plan, known: Verdicts, name: str) -> bool:
    """Runs all tests of a suite, here and now."""
    suite = layout.suite(name)
    is_committed = not any(map(layout.is_code, history.changed_since("HEAD") or []))
    if not is_committed:
        print("suites: there are changes that are not committed, so the verdicts are not kept", flush=True)
    return run_together([SuiteRun(suite, known if is_committed else None, passed=[])], parts=[])


def due(layout: Plan, known: Verdicts, everything: bool, parts: list[str]) -> bool:
    judge = Judge(layout, strict=everything)
    # A long suite that has passed may have got new tests, and runs only those.
    suites = [suite for suite in layout.suites if (everything if suite.long else judge.is_due(suite, known))]
    runs = [SuiteRun(suite, known, judge.passed(suite, known)) for suite in suites]
    if parts:
        runs = with_chosen_tests(runs, parts)
    results = [run_together([run for run in runs if not run.suite.long], parts)]
    results += [run_together([run], parts) for run in runs if run.suite.long]
    which = "all that were chosen" if parts else "all"
    print(f"suites: {which} have passed" if all(results) else "suites: some have FAILED", flush=True)
    return all(results)


def with_chosen_tests(runs: list[SuiteRun], parts: list[str]) -> list[SuiteRun]:
    """The other suites need not be prepared."""
    runner.make("compile-tests")
    tests = nextest.Tests()
    for run in runs:
        run.begin(runner.items_of(run.suite, tests))
    runs = [run for run in runs if run.chosen(parts)]
    if not runs:
        raise Problem(f"no test that is due has {' or '.join(parts)} in its name")
    return runs


def start(layout: Plan, known: Verdicts, everything: bool, parts: list[str]) -> bool:
    judge = Judge(layout)
    if not everything and not any(judge.is_due(suite, known) for suite in layout.suites if not suite.long):
        print("suites: no short suite is due")
        return True
    background.start(layout, ["--all"] * everything + ["--only", *parts])
    print(f"suites: running on {history.head()}; see `make suites-status`, and {background.LOG}")
    return True


def status(layout: Plan, known: Verdicts) -> bool:
    judge = Judge(layout)
    for suite in layout.suites:
        print(judge.describe(suite, known))
    if background.running():
        print(f"Suites are running. Their output is in {background.LOG}")
    return True


def require_passed(layout: Plan, known: Verdicts) -> bool:
    judge = Judge(layout, strict=True)
    names = [suite.name for suite in layout.suites if judge.is_due(suite, known)]
    if names:
        raise Problem(f"these suites are due: {', '.join(names)}; run `make suites ALL=1` first")
    print("The version and the commit on which each suite and each long test last passed:")
    for suite in layout.suites:
        print(*judge.versions(suite, known), sep="\n")
    return True


def stop() -> bool:
    print("suites: stopped; `make suites` goes on with them" if background.stop() else "suites: none are running")
    return True


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--verdicts", type=Path, default=verdicts.FILE)
    parser.add_argument("action", choices=["gate", "one", "due", "start", "stop", "status", "require-passed"])
    parser.add_argument("name", nargs="?", default="", help="a part of the gate, or a suite")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--only", nargs="*", default=[], help="parts of the names of the tests to run")
    arguments = parser.parse_args()
    layout = plan.read()
    known = Verdicts(arguments.verdicts)
    actions: dict[str, Callable[[], bool]] = {
        "gate": lambda: gate(layout, known, arguments.name),
        "one": lambda: one(layout, known, arguments.name),
        "due": lambda: due(layout, known, arguments.all, arguments.only),
        "start": lambda: start(layout, known, arguments.all, arguments.only),
        "stop": stop,
        "status": lambda: status(layout, known),
        "require-passed": lambda: require_passed(layout, known),
    }
    return actions[arguments.action]()


if __name__ == "__main__":
    # The running command is then ended, as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # As other programs do when `head` has read enough.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    try:
        sys.exit(0 if main() else 1)
    except Problem as problem:
        sys.exit(f"suites: {problem}")
    except KeyboardInterrupt:
        sys.exit("suites: cut off")
