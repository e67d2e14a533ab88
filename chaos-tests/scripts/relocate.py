"""Makes a copied build watch the files of its new checkout.

    relocate.py OLD     in the new checkout; OLD is the one in which it was built

Cargo notes the files of each crate in `dep-*`. Those outside the package, such as a page that a test includes, have
absolute paths there, each after its length in four bytes.
"""

import os
import sys
from pathlib import Path

LENGTH_BYTES = 4
PATH_MAX = 4096


def relocated(notes: bytes, old: bytes, new: bytes) -> bytes | None:
    """None if the notes have another form."""
    result, *parts = notes.split(old)
    for part in parts:
        length = int.from_bytes(result[-LENGTH_BYTES:], "little")
        if not len(old) <= length <= min(PATH_MAX, len(old) + len(part)):
            return None
        length += len(new) - len(old)
        result = result[:-LENGTH_BYTES] + length.to_bytes(LENGTH_BYTES, "little") + new + part
    return result


def main() -> None:
    old = os.fsencode(Path(sys.argv[1]).resolve()) + b"/"
    new = os.fsencode(Path.cwd()) + b"/"
    for file in Path("target").glob("*/build/*/*/fingerprint/dep-*"):
        times = file.stat()
        notes = relocated(file.read_bytes(), old, new)
        if notes is None:
            # Cargo then compiles the crate again.
            file.unlink()
        else:
            file.write_bytes(notes)
            os.utime(file, ns=(times.st_atime_ns, times.st_mtime_ns))


if __name__ == "__main__":
    main()
