"""Finds the git commit of this source tree, for strata::SourceCommit().

source_commit.py                  prints it, as Bazel's --workspace_status_command
source_commit.py OUTPUT [STATUS]  writes the C++ file; STATUS is Bazel's copy of that output
"""
import pathlib
import re
import subprocess
import sys

KEY = "STABLE_STRATA_COMMIT"
DIGITS = 12
# `git archive` replaces this with the commit (.gitattributes).
ARCHIVED = "$Format:%H$"
FALLBACK = "unknown" if ARCHIVED.startswith("$") else ARCHIVED[:DIGITS]


def from_git(top: pathlib.Path) -> str:
    # Without this, a copy inside another project would get that project's commit.
    if not (top / ".git").exists():
        return FALLBACK
    git = ["git", "--no-optional-locks", "-C", str(top)]
    try:
        commit, modified = (subprocess.run(git + arguments, check=True, capture_output=True, text=True).stdout
                            for arguments in (["rev-parse", "HEAD"], ["status", "--porcelain", "-uno"]))
    except (OSError, subprocess.CalledProcessError):
        return FALLBACK
    return commit[:DIGITS] + ("-dirty" if modified else "")


def from_status(status: pathlib.Path) -> str:
    found = re.search(rf"^{KEY} ([\w-]+)$", status.read_text(encoding="utf-8"), re.MULTILINE)
    return found[1] if found else FALLBACK


def main(output: pathlib.Path | None = None, status: pathlib.Path | None = None) -> None:
    commit = from_status(status) if status else from_git(pathlib.Path(__file__).absolute().parents[2])
    if not output:
        print(KEY, commit)
        return
    text = f'#include "strata/version.h"\n\nconst char* strata::SourceCommit() {{ return "{commit}"; }}\n'
    # A new modification time would make CMake link again.
    if not output.exists() or output.read_text(encoding="utf-8") != text:
        output.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
