"""Other workspaces can still depend on each released Bazel target: targets_test.py PUBLIC LABEL...

PUBLIC is a file that lists those of the labels that are public. If a target no longer exists, Bazel
fails to make that file.
"""
import pathlib
import sys


def main() -> None:
    public, *released = sys.argv[1:]
    hidden = set(released) - set(pathlib.Path(public).read_text(encoding="utf-8").split())
    if hidden:
        sys.exit(f"released targets are no longer public: {' '.join(sorted(hidden))}")


if __name__ == "__main__":
    main()
