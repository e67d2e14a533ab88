"""Lists tests and chooses them with cargo-nextest. A test is `PROGRAM PATH`, as in `suites.toml`."""

import json
import os
import re
import subprocess
from collections import defaultdict

from plan import Problem

# As in `PASS [   1.250s] (3/20) muster-chaos::stories lab::name`. A test that still runs has `>` before its time.
RESULT = re.compile(r"\s*([A-Z][A-Z +-]*?) \[ *([\d.]+)s\] (?:\(.*?\) )?(\S+) (\S+)$")
PASSED = ("PASS", "LEAK")
# `suites.toml` alone chooses the tests.
ALL_TESTS = ("--ignore-default-filter", "--run-ignored", "all")


def cargo_flags() -> list[str]:
    return [*os.environ.get("LOCKED", "").split(), "--workspace"]


def command(verb: str, *flags: str) -> list[str]:
    tool = subprocess.check_output(["deploy/build/tool.sh", "cargo-nextest"], text=True).strip()
    return [tool, "nextest", verb, *cargo_flags(), "--cargo-quiet", *ALL_TESTS, *flags]


class Tests:
    """All tests of the workspace. They are compiled if need be."""

    def __init__(self) -> None:
        listing = subprocess.run(command("list", "--message-format", "json"), stdout=subprocess.PIPE, check=False)
        if listing.returncode != 0:
            raise Problem("the tests do not compile")
        # The name of each test by the id of its program and its path.
        self.names: dict[tuple[str, str], str] = {}
        # The tests that plain `cargo test` runs.
        self.not_ignored: list[str] = []
        for program_id, program in json.loads(listing.stdout)["rust-suites"].items():
            for path, test in program["testcases"].items():
                name = f"{program['binary-name']} {path}"
                self.names[program_id, path] = name
                if not test["ignored"]:
                    self.not_ignored.append(name)

    def all(self) -> list[str]:
        return sorted(self.names.values())

    def filterset(self, tests: set[str]) -> str:
        """An expression that chooses these tests."""
        paths = defaultdict(list)
        for (program_id, path), name in self.names.items():
            if name in tests:
                paths[program_id].append(path)
        parts = [f"(binary_id(={program_id}) & test(/^({'|'.join(paths[program_id])})$/))" for program_id in paths]
        return " | ".join(parts) or "none()"

    def result(self, line: str) -> tuple[str, bool, float] | None:
        """The test whose end a line of nextest reports, whether it has passed, and its seconds."""
        found = RESULT.match(line)
        if not found or (found[3], found[4]) not in self.names:
            return None
        return self.names[found[3], found[4]], found[1] in PASSED, float(found[2])
