"""What git knows about the checkout."""

import re
import subprocess


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, text=True, capture_output=True).stdout


def head() -> str:
    return git("rev-parse", "HEAD")[:10]


def files(*which: str) -> list[str]:
    """The files that are not committed yet, and those that `which` adds."""
    return git("ls-files", "-z", "--others", "--exclude-standard", *which).split("\0")[:-1]


def changed_since(commit: str, *until: str) -> list[str] | None:
    """The files that differ from a commit, now or in the commit `until`. None if this clone does not have the commit."""
    try:
        changed = git("diff", "--name-only", "--no-renames", "-z", commit, *until, "--").split("\0")[:-1]
    except subprocess.CalledProcessError:
        return None
    return changed if until else changed + files()


def version(commit: str) -> str:
    found = re.search(r'^version = "(.*)"', git("show", f"{commit}:Cargo.toml"), re.MULTILINE)
    return found[1] if found else ""
