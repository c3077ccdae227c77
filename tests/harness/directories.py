"""Copies of data directories, and whether somebody has written to one.

A segment of the log is up to 64 MB, of which most may be zeros. In a copy those are
holes, so that a test can make one for each case.
"""
import subprocess


def copy(source, target):
    """`target` becomes what `source` is."""
    subprocess.run(["cp", "--recursive", "--sparse=always", str(source), str(target)], check=True)


def stamps(directory):
    """Of every file what changes when it is written, replaced or removed."""
    return {str(path.relative_to(directory)): (stat.st_ino, stat.st_size, stat.st_mtime_ns)
            for path in sorted(directory.rglob("*")) if path.is_file() for stat in [path.stat()]}
