"""The rules for what is due and where a test belongs, in a repository of their own."""

import contextlib
import dataclasses
import io
import runpy
import tempfile
import unittest
from pathlib import Path

import history
import plan
from suite_run import SuiteRun
from verdicts import WHOLE, Judge, Verdict, Verdicts

SUITES = """
gate = {test = ["stories cluster::restart"]}
paths = {for_no_suite = ["docs/", "verdicts.txt"]}
[suites]
cluster = {tests = ["stories cluster::"], paths = ["raft/"]}
api = {tests = ["program sign_on::"], paths = ["api/", "docs/api.md"]}
long = {long = true, tests = [""], each_version = ["stories cluster::"], needs = ["setup"], some_need.lab = ["stories "]}
"""
TESTS = ["stories cluster::restart", "stories cluster::join", "program sign_on::a", "program apply::a"]


class Suites(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        history.git("init")
        self.commit({str(plan.FILE): SUITES, "Cargo.toml": 'version = "1.0.0"', "verdicts.txt": ""})
        self.plan = plan.read()
        self.known = Verdicts(Path("verdicts.txt"))
        self.pass_all()

    def commit(self, files: dict[str, str]) -> None:
        for path, text in files.items():
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).write_text(text)
        history.git("add", "--all")
        history.git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--message", "change")

    def pass_all(self) -> None:
        for suite in self.plan.suites:
            self.known.add(suite, Verdict(suite.name, True, history.head(), 1, WHOLE))

    def due(self, strict: bool = False) -> list[str]:
        judge = Judge(self.plan, strict)
        return [suite.name for suite in self.plan.suites if judge.is_due(suite, self.known)]

    def test_a_change_makes_the_suites_due_that_name_it_or_else_all_short_ones(self) -> None:
        cases = {"raft/a.rs": ["cluster"], "docs/api.md": ["api"], "docs/b.md": [], "model/a.rs": ["cluster", "api"]}
        for path, due in cases.items():
            self.commit({path: "changed"})
            self.assertEqual(self.due(), due, path)
            self.pass_all()

    def test_a_file_that_is_not_committed_counts(self) -> None:
        Path("new.rs").touch()
        self.assertEqual(self.due(), ["cluster", "api"])

    def test_a_run_of_all_minds_each_change_of_code(self) -> None:
        self.commit({"docs/b.md": "changed"})
        self.assertEqual(self.due(strict=True), [])
        self.commit({"raft/a.rs": "changed"})
        self.assertEqual(self.due(strict=True), ["cluster", "api"])

    def test_a_release_needs_all_short_suites_after_any_change_of_code(self) -> None:
        require_passed = runpy.run_path(str(Path(__file__).with_name("__main__.py")))["require_passed"]
        self.commit({"raft/a.rs": "changed"})
        with self.assertRaisesRegex(plan.Problem, "due: cluster, api;"):
            require_passed(self.plan, self.known)

    def test_a_long_suite_is_due_with_each_version(self) -> None:
        self.commit({"Cargo.toml": 'version = "1.1.0"'})
        self.assertEqual(self.due(), ["cluster", "api", "long"])

    def test_only_the_named_long_tests_run_again_for_a_new_version(self) -> None:
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        suite = self.plan.suite("long")
        kept, repeated, added = "program long::a", "stories cluster::long::b", "program long::c"
        earlier = history.head()
        for test in [kept, repeated]:
            self.known.add(suite, Verdict("long", True, earlier, 1, test))
        self.commit({"Cargo.toml": 'version = "1.1.0"'})

        run = SuiteRun(suite, self.known, Judge(self.plan).passed(suite, self.known))
        run.begin({kept, repeated, added})
        self.assertEqual(run.left(), {repeated, added})
        for test in run.left():
            run.record(test, True, 1)
        self.assertNotIn("long", self.due())
        self.assertCountEqual(
            [line.split(maxsplit=2) for line in Judge(self.plan).versions(suite, self.known)],
            [["1.0.0", earlier, kept], ["1.1.0", history.head(), repeated], ["1.1.0", history.head(), added]],
        )

    def test_a_lab_is_prepared_only_for_the_tests_that_need_it(self) -> None:
        suite = self.plan.suite("long")
        self.assertEqual(suite.needs_of({"program long::a"}), {"setup"})
        self.assertEqual(suite.needs_of({"program long::a", "stories cluster::long::b"}), {"setup", "lab"})

    def test_a_verdict_on_an_unknown_commit_does_not_count(self) -> None:
        self.known.add(self.plan.suite("api"), Verdict("api", True, "0123456789", 1, WHOLE))
        self.assertEqual(self.due(), ["api"])

    def test_a_failure_makes_its_suite_due_and_is_shown(self) -> None:
        suite = self.plan.suite("cluster")
        self.known.add(suite, Verdict("cluster", True, history.head(), 1, "stories cluster::restart"))
        self.known.add(suite, Verdict("cluster", False, history.head(), 1, "stories cluster::join"))
        judge = Judge(self.plan)
        self.assertEqual(self.due(), ["cluster"])
        self.assertEqual([verdict.test for verdict in judge.passed(suite, self.known)], ["stories cluster::restart"])
        self.assertIn(f"failed on {history.head()}: stories cluster::join", judge.describe(suite, self.known))

    def test_a_run_goes_on_with_the_tests_that_have_not_passed(self) -> None:
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.commit({"raft/a.rs": "changed"})
        suite = self.plan.suite("cluster")
        cut = SuiteRun(suite, self.known, Judge(self.plan).passed(suite, self.known))
        cut.begin({"a", "b", "c"})
        cut.record("a", True, 1)
        cut.record("b", False, 1)

        self.commit({"docs/b.md": "changed"})
        again = SuiteRun(suite, self.known, Judge(self.plan).passed(suite, self.known))
        again.begin({"a", "b", "c"})
        self.assertEqual(again.left(), {"b", "c"})
        again.record("b", True, 2)
        self.assertEqual(self.due(), ["cluster"])
        again.record("c", True, 3)
        self.assertEqual(self.known.of(suite), [Verdict("cluster", True, history.head(), 6, WHOLE)])

    def test_a_suite_passes_when_all_its_parts_have(self) -> None:
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.commit({"Cargo.toml": 'version = "1.1.0"'})
        suite = self.plan.suite("long")
        for parts, chosen, is_due in [(["up", "si"], {"upgrade", "site"}, True), ([], {"boot"}, False)]:
            run = SuiteRun(suite, self.known, Judge(self.plan).passed(suite, self.known))
            run.begin({"boot", "site", "upgrade"})
            self.assertEqual(run.chosen(parts), chosen)
            for test in chosen:
                run.record(test, True, 1)
            self.assertEqual("long" in self.due(), is_due)

    def test_a_suite_keeps_its_commit_until_one_of_its_tests_runs(self) -> None:
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        suite = self.plan.suite("long")
        earlier = history.head()
        self.known.add(suite, Verdict("long", True, earlier, 1, "boot"))
        self.commit({"docs/b.md": "changed"})
        for tests, commit in [({"boot"}, earlier), ({"boot", "site"}, history.head())]:
            run = SuiteRun(suite, self.known, Judge(self.plan).passed(suite, self.known))
            run.begin(tests)
            for test in run.left():
                run.record(test, True, 1)
            self.assertIn(f"passed on {commit}", Judge(self.plan).describe(suite, self.known))

    def test_the_gate_has_the_cheap_tests_and_the_stories_that_it_names(self) -> None:
        tests = [*TESTS, "program long::a", "stories cluster::restart::long::a"]
        chosen = [test for test in tests if self.plan.is_in_gate(test, "test")]
        self.assertEqual(chosen, ["stories cluster::restart", "program apply::a"])

    def test_slow_tests_leave_the_quick_part_of_the_gate_but_not_their_suite(self) -> None:
        layout = dataclasses.replace(self.plan, slow=("program ",))
        for part, expected in [("test", ["stories cluster::restart"]), ("slow", ["program apply::a"])]:
            self.assertEqual([test for test in TESTS if layout.is_in_gate(test, part)], expected)

    def test_a_test_without_a_place_and_an_entry_without_a_test_are_mistakes(self) -> None:
        files = ["raft/a.rs", "api/a.rs", "docs/api.md", "verdicts.txt"]
        self.assertEqual(self.plan.mistakes(TESTS, files), [])
        self.assertEqual(
            self.plan.mistakes([*TESTS[1:], "stories new::a"], files[1:]),
            [
                "the test `stories new::a` belongs nowhere; add it to a suite",
                "no test begins with `stories cluster::restart`",
                "no file begins with `raft/`",
            ],
        )
