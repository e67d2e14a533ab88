"""Builds the manual as a site with search, which needs neither a server nor the internet: `make docs`.

    manual.py DIR    replaces DIR with the site

The contents follow docs/README.md: each section is a chapter, with the first link of each bullet, or with the rows of
its table. A file elsewhere in the repository becomes a page if the manual links to it.
"""

import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"

# Files that a browser shows as they are. It would download the others, so these get a page around them.
COPIED = (".png", ".svg", ".json")

# Pages that list further pages, and the folder of those.
LISTS = {"docs/reference/commands.md": "docs/reference/commands/", "docs/development/adr": "docs/development/adr/"}

LINK = re.compile(r"\[([^\]]+)\]\(([^)#\s]+)[^)\s]*\)")
# Code, in which nothing is a link; or else the path of an inline link or of a definition.
CODE_OR_PATH = re.compile(
    r"^ *```(?s:.*?)^ *```|`[^`]*`|(?:(?<=\]\()|^(?P<label>\[[^\]\n]+\]: ))(?P<path>[^)#\s:]+)(?=[)#\s])", re.MULTILINE
)


@dataclass
class Chapter:
    title: str
    page: str
    below: list["Chapter"] = field(default_factory=list)

    def summary(self, depth: int = 0) -> Iterator[str]:
        yield f"{'  ' * depth}- [{self.title}]({self.page})\n"
        for chapter in self.below:
            yield from chapter.summary(depth + 1)


def place(source: str) -> str:
    """The path in the book of a file or folder of the repository."""
    path = source.removeprefix("docs/") if source.startswith("docs/") else f"project/{source}"
    if (ROOT / source).is_dir():
        return f"{path}/index.md"
    if source.endswith((".md", *COPIED)):
        return re.sub(r"(^|/)README\.md$", r"\1index.md", path)
    return f"files/{source}.md"


def resolve(source: str, link: str) -> str:
    """The file of the repository to which a link in `source` leads."""
    folder = source if (ROOT / source).is_dir() else posixpath.dirname(source)
    target = posixpath.normpath(posixpath.join(folder, link))
    if target.startswith(("..", "/")) or not (ROOT / target).exists():
        sys.exit(f"manual: {source} links to {link}, which is not in the repository")
    return target


def markdown(source: str) -> str:
    """The page for a file or a folder."""
    path = ROOT / source
    if path.is_dir():
        names = sorted(page.name for page in path.glob("*.md"))
        return f"# `{source}`\n\n" + "".join(f"- [{title_of(f'{source}/{name}')}]({name})\n" for name in names)
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return text
    return f"# `{source}`\n\n`````{path.suffix.removeprefix('.') or 'text'}\n{text.rstrip()}\n`````\n"


def title_of(source: str) -> str:
    return markdown(source).partition("\n")[0].removeprefix("# ")


class Book:
    """The sources for mdBook, in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.added: set[str] = set()
        self.linked: set[str] = set()

    def write(self, page: str, content: bytes) -> None:
        path = self.folder / page
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)

    def add(self, source: str, title: str) -> list[Chapter]:
        """Adds a file, and returns its chapter. A picture has none, and a page gets only one."""
        if source in self.added:
            return []
        self.added.add(source)
        if source.endswith(COPIED):
            self.write(place(source), (ROOT / source).read_bytes())
            return []
        text = markdown(source)
        if "```mermaid" in text:
            sys.exit(f"manual: the site cannot draw the Mermaid diagram in {source}; draw it as text")
        is_code = place(source).startswith("files/")
        self.write(place(source), (text if is_code else self.relink(source, text)).encode())
        chapter = Chapter(title, place(source))
        if source in LISTS:
            for name, link in LINK.findall(text):
                if (target := resolve(source, link)).startswith(LISTS[source]):
                    chapter.below += self.add(target, name)
        return [chapter]

    def relink(self, source: str, text: str) -> str:
        def moved(found: re.Match[str]) -> str:
            if not found["path"]:
                return found[0]
            target = resolve(source, found["path"])
            self.linked.add(target)
            return (found["label"] or "") + posixpath.relpath(place(target), posixpath.dirname(place(source)) or ".")

        return CODE_OR_PATH.sub(moved, text)

    def group(self, title: str, chapters: list[Chapter], prefix: str = "") -> list[Chapter]:
        """A chapter whose page only lists those below it."""
        if not chapters:
            return []
        page = f"contents/{prefix}{re.sub(r'[^a-z0-9]+', '-', title.lower())}.md"
        items = "".join(f"- [{chapter.title}](../{chapter.page})\n" for chapter in chapters)
        self.write(page, f"# {title}\n\n{items}".encode())
        return [Chapter(title, page, chapters)]

    def section(self, heading: str, lines: list[str]) -> list[Chapter]:
        def add_all(links: list[tuple[str, str]]) -> list[Chapter]:
            return [chapter for title, link in links for chapter in self.add(resolve(INDEX, link), title)]

        chapters: list[Chapter] = []
        for line in lines:
            if line.startswith("- "):
                chapters += add_all(LINK.findall(line)[:1])
            elif line.startswith("| "):
                chapters += self.group(line.split("|")[1].strip(), add_all(LINK.findall(line)), "reference-")
        return self.group(heading, chapters)

    def fill(self) -> None:
        chapters = self.add(INDEX, "Contents") + self.add("README.md", "About Muster")
        for section in markdown(INDEX).split("\n## ")[1:]:
            heading, *lines = section.splitlines()
            chapters += self.section(heading, lines)
        others: list[Chapter] = []
        while left := sorted(self.linked - self.added):
            for source in left:
                is_top_page = source.endswith(".md") and not source.startswith("deploy/")
                others += self.add(source, title_of(source) if is_top_page else f"`{source}`")
        chapters += self.group("Changelog and other files", others)
        self.write("SUMMARY.md", "".join(line for chapter in chapters for line in chapter.summary()).encode())


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: manual.py DIR")
    site = Path(sys.argv[1]).resolve()
    # mdBook empties the directory.
    if site.exists() and any(site.iterdir()) and not (site / "toc.html").exists():
        sys.exit(f"manual: {site} has other files than an earlier site; give an empty directory")
    tool = subprocess.run([ROOT / "deploy/build/tool.sh", "mdbook"], stdout=subprocess.PIPE, text=True, check=False)
    if tool.returncode != 0:
        sys.exit("manual: mdBook is missing; the reason is above")
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        Book(work / "src").fill()
        shutil.copy(ROOT / "docs/book.toml", work)
        shutil.copy(ROOT / "docs/book.css", work)
        # With this file, mdBook leaves out its own fonts.
        (work / "theme/fonts").mkdir(parents=True)
        (work / "theme/fonts/fonts.css").write_text("/* The site uses the fonts of the reader. */\n")
        command = [tool.stdout.strip(), "build", "--dest-dir", str(site), name]
        built = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
    # A warning means lost text, such as a `<NAME>` that was taken for a tag.
    problems = [line for line in built.stderr.splitlines() if not line.lstrip().startswith("INFO")]
    if built.returncode != 0 or problems:
        sys.exit("\n".join(["manual: mdBook has problems with the pages:", *problems]))
    (site / ".nojekyll").unlink(missing_ok=True)


if __name__ == "__main__":
    main()
