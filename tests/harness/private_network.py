"""A network for one test program: loopback only, with its own /etc/hosts and resolv.conf."""
import os
import pathlib
import subprocess
import sys
import tempfile

INSIDE = "STRATA_TEST_IN_PRIVATE_NETWORK"
HOSTS = pathlib.Path("/etc/hosts")
RESOLV_CONF = pathlib.Path("/etc/resolv.conf")


def enter() -> None:
    """Runs the program again in new namespaces. Afterwards it may rewrite HOSTS and RESOLV_CONF."""
    if INSIDE not in os.environ:
        command = ["unshare", "--user", "--map-root-user", "--mount", "--net", sys.executable, *sys.argv]
        os.execvpe(command[0], command, {**os.environ, INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    directory = pathlib.Path(tempfile.mkdtemp(dir=os.environ.get("TEST_TMPDIR")))
    for path, text in ((RESOLV_CONF, "nameserver 127.0.0.1\n"), (HOSTS, "127.0.0.1 localhost\n")):
        (directory / path.name).write_text(text)
        subprocess.run(["mount", "--bind", directory / path.name, path], check=True)
