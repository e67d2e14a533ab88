"""How far one run of a suite has come."""

import history
from plan import Suite
from verdicts import WHOLE, Verdict, Verdicts


class SuiteRun:
    """It goes on from the verdicts in `passed`. Without `known` it keeps none."""

    def __init__(self, suite: Suite, known: Verdicts | None, passed: list[Verdict]) -> None:
        self.suite = suite
        self.known = known
        self.commit = history.head()
        self.results = {verdict.test: verdict for verdict in passed}
        self.tests: set[str] = set()

    def begin(self, tests: set[str]) -> None:
        self.tests = tests
        if not self.left():
            self.finish()

    def left(self) -> set[str]:
        return self.tests - self.results.keys()

    def chosen(self, parts: list[str]) -> set[str]:
        """Those that are left and have one of these parts in their name. Without parts, all that are left."""
        return {test for test in self.left() if not parts or any(part in test for part in parts)}

    def failed(self) -> list[str]:
        return [test for test, verdict in self.results.items() if not verdict.passed]

    def record(self, test: str, has_passed: bool, seconds: float) -> None:
        # The earlier verdict of the whole suite stands only while none of its tests has run.
        self.results.pop(WHOLE, None)
        self.results[test] = Verdict(self.suite.name, has_passed, self.commit, round(seconds), test)
        if self.known:
            self.known.add(self.suite, self.results[test])
        if self.tests and not self.left():
            self.finish()

    def finish(self) -> None:
        """Tests that do not exist any more lose their verdicts. A short suite that has passed needs only one."""
        kept = [self.results[test] for test in self.tests]
        failed = len(self.failed())
        if not failed:
            seconds = sum(verdict.seconds for verdict in kept)
            whole = self.results.get(WHOLE) or Verdict(self.suite.name, True, self.commit, seconds, WHOLE)
            kept = [whole, *kept] if self.suite.long else [whole]
        if self.known:
            self.known.replace(self.suite, kept)
        print(f"suites: {self.suite.name}: {len(self.tests) - failed} passed, {failed} failed", flush=True)
