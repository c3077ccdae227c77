"""A program in a Bazel workspace of its own, which has Strata by a git URL.

The files of that workspace are those that docs/install.md shows; the URL is that of
a repository made of this tree. Takes as long as a build from nothing, once.

Without arguments it uses Debian's Bazel and WORKSPACE. `workspace_test.py BAZEL [FLAG...]`
uses MODULE.bazel, with a Bazel 7 or later and these build flags.
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "checks")]

import docs_check
import tree

PROGRAM = "docs/examples/embedded.cc"
# The examples of the layers that are also libraries without the store.
LAYERS = {"counter": "strata_raft", "journal": "strata_wal"}


def run(folder: pathlib.Path, *command: str | pathlib.Path) -> str:
    """What it prints; its errors go to the log of the test."""
    done = subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE, text=True)
    return done.stdout.strip()


def make_repository(top: pathlib.Path, folder: pathlib.Path) -> str:
    """A repository of the files as they are now; gives its commit."""
    folder.mkdir()
    names = run(top, "git", "-c", f"safe.directory={top}", "ls-files", "-z", "--cached",
                "--others", "--exclude-standard").split("\0")
    for name in filter(None, names):
        if (top / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(top / name, folder / name)
    run(folder, "git", "init", "--quiet")
    run(folder, "git", "add", "--all")
    run(folder, "git", "-c", "user.name=test", "-c", "user.email=test@localhost.invalid",
        "commit", "--quiet", "--message=All")
    return run(folder, "git", "rev-parse", "HEAD")


def write_workspace(top: pathlib.Path, folder: pathlib.Path, remote: pathlib.Path, commit: str, declares: str) -> None:
    """Each block of the page that begins with the name of a file is that file."""
    folder.mkdir()
    for _, _, content in docs_check.blocks(tree.read(top, "docs/install.md")):
        first, _, rest = content.partition("\n")
        if first in (f"# {declares}", "# .bazelrc", "# BUILD.bazel"):
            text = rest.replace("URL", f"file://{remote}").replace("COMMIT", commit)
            (folder / first.removeprefix("# ")).write_text(text, encoding="utf-8")
    shutil.copy(top / PROGRAM, folder / "program.cc")
    with open(folder / "BUILD.bazel", "a", encoding="utf-8") as rules:
        for name, library in LAYERS.items():
            shutil.copy(top / f"docs/examples/{name}.cc", folder)
            rules.write(f'\ncc_binary(name = "{name}", srcs = ["{name}.cc"], deps = ["@strata//:{library}"])\n')


def main() -> None:
    program, *flags = sys.argv[1:] or ["/usr/bin/bazel"]
    top = tree.root()
    with tempfile.TemporaryDirectory() as scratch:
        work = pathlib.Path(scratch)
        commit = make_repository(top, work / "strata")
        write_workspace(top, work / "program", work / "strata", commit, "MODULE.bazel" if sys.argv[1:] else "WORKSPACE")
        bazel = [program, f"--output_base={work}/output"]
        # As the user's own: its ~/.bazelrc may have a disk cache.
        os.environ["HOME"] = os.path.expanduser(f"~{os.environ.get('USER', 'root')}")
        # The strict environment lets the next run reuse what this one has built.
        flags = ["--curses=no", "--nosandbox_debug", *flags, "--incompatible_strict_action_env"]
        try:
            run(work / "program", *bazel, "build", *flags, "//:all")
            said = run(work / "program", *bazel, "run", *flags, "//:program", "--", work / "data")
            logged = run(work / "program", *bazel, "run", *flags, "//:journal", "--", work / "log", "first")
        finally:
            run(work / "program", *bazel, "shutdown")
            # Bazel's files are without write bits.
            run(work, "chmod", "-R", "u+w", "output")
    if "before   blue" not in said:
        sys.exit(f"the program printed {said!r}")
    if logged != "1 first":
        sys.exit(f"the journal printed {logged!r}")


if __name__ == "__main__":
    main()
