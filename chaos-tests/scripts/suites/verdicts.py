"""What has passed or failed on which commit, and whether that still counts."""

from dataclasses import dataclass
from functools import cache
from pathlib import Path

import history
from plan import Plan, Suite

FILE = Path("chaos-tests/verdicts.txt")

# Stands in the place of a test when all tests of the suite have passed.
WHOLE = "*"


@dataclass(frozen=True)
class Verdict:
    suite: str
    passed: bool
    commit: str
    seconds: int
    test: str

    def line(self) -> str:
        return f"{self.suite} {'passed' if self.passed else 'FAILED'} {self.commit} {self.seconds} {self.test}"


class Verdicts:
    """The file of verdicts. Each call reads it again, because git and people change it too."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def of(self, suite: Suite) -> list[Verdict]:
        found = []
        for line in self.path.read_text().splitlines():
            if line.startswith(f"{suite.name} "):
                name, result, commit, seconds, test = line.split(" ", 4)
                found.append(Verdict(name, result == "passed", commit, int(seconds), test))
        return found

    def replace(self, suite: Suite, verdicts: list[Verdict]) -> None:
        lines = [line for line in self.path.read_text().splitlines() if not line.startswith(f"{suite.name} ")]
        lines += [verdict.line() for verdict in verdicts]
        # A cut must not leave half a file.
        draft = self.path.with_suffix(".new")
        draft.write_text("".join(f"{line}\n" for line in sorted(lines)))
        draft.replace(self.path)

    def add(self, suite: Suite, verdict: Verdict) -> None:
        """A verdict replaces the earlier one of its test. A failure also ends that of the whole suite."""
        outdated = {verdict.test} if verdict.passed else {verdict.test, WHOLE}
        self.replace(suite, [old for old in self.of(suite) if old.test not in outdated] + [verdict])


class Judge:
    """Says whether a verdict holds for the files of this checkout. A strict one minds every change of code."""

    def __init__(self, plan: Plan, strict: bool = False) -> None:
        self.plan = plan
        self.strict = strict
        self.changed_since = cache(history.changed_since)
        self.version = cache(history.version)

    def doubt(self, suite: Suite, verdict: Verdict) -> str | None:
        """Why the verdict does not hold any more."""
        changed = self.changed_since(verdict.commit)
        if changed is None:
            return "this clone does not have that commit"
        is_for_one_version = verdict.test == WHOLE or verdict.test.startswith(suite.each_version)
        if suite.long and is_for_one_version and self.version(verdict.commit) != self.version("HEAD"):
            return "that was another version"
        if self.strict and not suite.long:
            causes = [path for path in changed if self.plan.is_code(path)]
        else:
            causes = [path for path in changed if self.plan.calls_for(path, suite)]
        if not causes:
            return None
        return f"{causes[0]} has changed" + (f", and {len(causes) - 1} more" if len(causes) > 1 else "")

    def passed(self, suite: Suite, verdicts: Verdicts) -> list[Verdict]:
        return [verdict for verdict in verdicts.of(suite) if verdict.passed and not self.doubt(suite, verdict)]

    def is_due(self, suite: Suite, verdicts: Verdicts) -> bool:
        return all(verdict.test != WHOLE for verdict in self.passed(suite, verdicts))

    def versions(self, suite: Suite, verdicts: Verdicts) -> list[str]:
        """A line for a short suite, or for each test of a long one: the version on which it last passed."""
        passed = [verdict for verdict in self.passed(suite, verdicts) if (verdict.test == WHOLE) != suite.long]
        return [
            f"{self.version(verdict.commit):8}{verdict.commit}  {verdict.test if suite.long else 'suite ' + suite.name}"
            for verdict in passed
        ]

    def describe(self, suite: Suite, verdicts: Verdicts) -> str:
        """One line about the suite, and one for each test that has failed."""
        all_verdicts = verdicts.of(suite)
        whole = next((verdict for verdict in all_verdicts if verdict.test == WHOLE), None)
        failed = [verdict for verdict in all_verdicts if not verdict.passed]
        facts = []
        if whole:
            facts.append(f"passed on {whole.commit} (its tests took {whole.seconds} s)")
            if doubt := self.doubt(suite, whole):
                facts.append(doubt)
        state = "ok"
        if self.is_due(suite, verdicts):
            state = "FAILED" if failed else "due"
            facts.append(f"{len(self.passed(suite, verdicts))} tests have passed on this code")
        lines = [f"{suite.name:11}{state:7}{'; '.join(facts)}"]
        lines += [f"{'':18}failed on {verdict.commit}: {verdict.test}" for verdict in failed]
        return "\n".join(lines)
