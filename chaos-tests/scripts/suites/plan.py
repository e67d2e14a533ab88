"""What `suites.toml` says: where each test belongs, and which changes make a suite due."""

import tomllib
from dataclasses import dataclass
from pathlib import Path

FILE = Path("chaos-tests/suites.toml")


class Problem(Exception):
    """A reason to stop, with what to do about it."""


def is_long(test: str) -> bool:
    return " long::" in test or "::long::" in test


def any_begins(tests: set[str], entries: tuple[str, ...]) -> bool:
    return any(test.startswith(entries) for test in tests)


@dataclass(frozen=True)
class Suite:
    name: str
    tests: tuple[str, ...]
    targets: tuple[str, ...]
    needs: tuple[str, ...]
    # Further make targets, each with the tests that it prepares.
    some_need: dict[str, tuple[str, ...]]
    paths: tuple[str, ...]
    long: bool
    # The tests of a long suite that have to pass on each version. For the others, an earlier verdict counts.
    each_version: tuple[str, ...]

    def has(self, test: str) -> bool:
        return is_long(test) == self.long and test.startswith(self.tests)

    def needs_of(self, tests: set[str]) -> set[str]:
        """The make targets that prepare these tests."""
        further = {target for target, entries in self.some_need.items() if any_begins(tests, entries)}
        return {*self.needs, *further}


@dataclass(frozen=True)
class Plan:
    gate: dict[str, tuple[str, ...]]
    suites: list[Suite]
    paths_for_no_suite: tuple[str, ...]
    # The tests that `make test` leaves to `make test-slow`, unless they are in a suite.
    slow: tuple[str, ...] = ()

    def suite(self, name: str) -> Suite:
        for suite in self.suites:
            if suite.name == name:
                return suite
        names = ", ".join(suite.name for suite in self.suites)
        raise Problem(f"there is no suite `{name}`; give one of these as NAME: {names}")

    def is_in_gate(self, test: str, part: str) -> bool:
        if is_long(test):
            return False
        if test.startswith(self.gate.get(part, ())):
            return True
        if self.is_costly(test):
            return False
        return part == ("slow" if test.startswith(self.slow) else "test")

    def is_costly(self, test: str) -> bool:
        """Whether a test needs the lab, or is too slow for the gate."""
        return test.startswith("stories ") or any(suite.has(test) for suite in self.suites)

    def calls_for(self, path: str, suite: Suite) -> bool:
        """Whether a change of this file makes the suite due."""
        if path.startswith(suite.paths):
            return True
        if suite.long or path.startswith(self.paths_for_no_suite):
            return False
        return not any(path.startswith(other.paths) for other in self.suites if not other.long)

    def is_code(self, path: str) -> bool:
        """Whether a change of this file makes any suite due."""
        return any(self.calls_for(path, suite) for suite in self.suites)

    def mistakes(self, tests: list[str], files: list[str]) -> list[str]:
        """Tests that nothing would run, and entries that fit nothing, for example after a rename."""
        found = []
        for test in tests:
            is_in_gate = any(self.is_in_gate(test, part) for part in [*self.gate, "slow"])
            if not is_in_gate and not any(suite.has(test) for suite in self.suites):
                found.append(f"the test `{test}` belongs nowhere; add it to a suite")
        of_suites = [suite.tests + suite.each_version for suite in self.suites]
        of_suites += [entries for suite in self.suites for entries in suite.some_need.values()]
        for entries in [*self.gate.values(), self.slow, *of_suites]:
            found += [f"no test begins with `{entry}`" for entry in unused(entries, tests)]
        for entries in [self.paths_for_no_suite, *(suite.paths for suite in self.suites)]:
            found += [f"no file begins with `{entry}`" for entry in unused(entries, files)]
        return found


def unused(entries: tuple[str, ...], names: list[str]) -> list[str]:
    return [entry for entry in entries if not any(name.startswith(entry) for name in names)]


def read() -> Plan:
    document = tomllib.loads(FILE.read_text())
    suites = [
        Suite(
            name=name,
            tests=tuple(fields.get("tests", [])),
            targets=tuple(fields.get("targets", [])),
            needs=tuple(fields.get("needs", [])),
            some_need={target: tuple(tests) for target, tests in fields.get("some_need", {}).items()},
            paths=tuple(fields.get("paths", [])),
            long=fields.get("long", False),
            each_version=tuple(fields.get("each_version", [""])),
        )
        for name, fields in document["suites"].items()
    ]
    gate = {part: tuple(tests) for part, tests in document["gate"].items()}
    slow = gate.pop("slow", ())
    return Plan(gate, suites, tuple(document["paths"]["for_no_suite"]), slow)
