"""Builds the manual as a site with search, and fails on a broken link.

The rows of docs/README.md become the site's sections, and a link to any other page, such as one of
the internals, becomes text. Files outside docs/ go below project/.
"""

import argparse
import functools
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from context import TOP, Failure, Release, conda_programs, npm_packages, run
from packages import write_tar

TOOLS = ("mdbook==0.5.2", "lychee==0.23.0")
DOCS = TOP / "docs"
INDEX = DOCS / "README.md"
SCRIPTS = TOP / "scripts/parts/site"
MARK = ".ottla-site"
LINK = r"\[(?P<text>[^\[\]]*)\]\((?P<path>(?!https?:|#)[^)#\s]+)(?P<anchor>#[^)\s]*)?\)"
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|" + LINK, re.S)
ROW = re.compile(r"(?m)^\| (\w.*?) \| (\[.*) \|$")
BOOK = """[book]
title = "Ottla"
language = "en"
[build]
create-missing = false
[output.html]
no-section-label = true
smart-punctuation = false
additional-css = ["ottla.css"]
additional-js = ["tables.js"]
print.enable = false
playground.runnable = false
"""
STYLE = """:root { --content-max-width: 920px; }
table { margin: 1em 0; font-size: 0.95em; }
table td { padding: 4px 8px; vertical-align: top; }
table thead th { padding: 4px 8px; }
"""


def place_of(source: Path) -> Path:
    """A file's path within the site."""
    path = (
        source.relative_to(DOCS) if DOCS in source.parents else "project" / source.relative_to(TOP)
    )
    return path.with_name("index.md") if path.name == "README.md" else path


@functools.cache
def pages() -> set[Path]:
    links = (re.finditer(LINK, row[2]) for row in ROW.finditer(INDEX.read_text()))
    listed = {(DOCS / link["path"]).resolve() for row in links for link in row}
    return listed | {INDEX, TOP / "README.md"}


def stage(source: Path, folder: Path) -> None:
    """Copies a file, and all that it links to."""
    target = folder / place_of(source)
    if target.exists():
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)

    def moved(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        linked = (source.parent / match["path"]).resolve()
        if not linked.exists() or TOP not in linked.parents:
            raise Failure(f"{source.relative_to(TOP)} has a broken link to {match['path']}.")
        if linked.is_dir() or (linked.suffix == ".md" and linked not in pages()):
            return match["text"]
        stage(linked, folder)
        path = os.path.relpath(folder / place_of(linked), target.parent)
        return f"[{match['text']}]({path}{match['anchor'] or ''})"

    if source.suffix == ".md":
        target.write_text(CODE_OR_LINK.sub(moved, source.read_text()))


def summary(folder: Path) -> str:
    """From the staged index, whose links are those of the site."""
    lines = ["[The manual](index.md)", "[Overview](project/index.md)"]
    for task, links in ROW.findall((folder / "index.md").read_text()):
        lines += [f"\n# {task}\n", *(f"- {link[0]}" for link in re.finditer(LINK, links))]
    return "\n".join(lines) + "\n"


def add_ranking(site: Path) -> None:
    """Appends it to the index, so that it is loaded before the first search, and only for one."""
    library = npm_packages(SCRIPTS) / "minisearch"
    notice = f"/* MiniSearch\n\n{(library / 'LICENSE.txt').read_text()}*/"
    code = re.sub(r"//# sourceMappingURL=.*", "", (library / "dist/umd/index.js").read_text())
    (index,) = site.glob("searchindex*.js")
    with index.open("a") as file:
        file.write("\n".join(["", notice, code, (SCRIPTS / "ranking.js").read_text()]))


def build(site: Path) -> None:
    """Replaces an earlier site in the folder."""
    if site.exists() and any(site.iterdir()) and not (site / MARK).exists():
        raise Failure(f"{site} has other files than a site. Name an empty or a new folder.")
    tools = conda_programs(*TOOLS)
    with tempfile.TemporaryDirectory() as name:
        book = Path(name)
        stage(INDEX, book / "src")
        (book / "src/SUMMARY.md").write_text(summary(book / "src"))
        (book / "book.toml").write_text(BOOK)
        (book / "ottla.css").write_text(STYLE)
        shutil.copy(SCRIPTS / "tables.js", book)
        run(tools / "mdbook", "build", cwd=book)
        built = book / "book"
        check = ("--offline", "--include-fragments", "--no-progress", "--root-dir", built)
        run(tools / "lychee", *check, "**/*.html", cwd=built)
        add_ranking(built)
        (built / MARK).touch()
        shutil.rmtree(site, ignore_errors=True)
        shutil.copytree(built, site)


def archive(release: Release) -> None:
    site = release.scratch("manual") / f"ottla-{release.version}-manual"
    build(site)
    write_tar(release, release.output / f"{site.name}.tar.gz", site.parent, site.name)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="scripts/site", description=__doc__)
    default = Path(os.environ["OTTLA_BUILD"], "site")
    parser.add_argument("folder", nargs="?", type=Path, default=default, help="default: build/site")
    destination = parser.parse_args().folder
    try:
        build(destination)
    except (Failure, OSError) as failure:
        sys.exit(f"site: {failure}")
    print(destination / "index.html")
