"""tools/setup on systems that it does not know: this one, with another /etc/os-release.

The real apt and dpkg run, but on a repository and a root directory that each test makes for itself.
"""
import hashlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import unittest.mock

import tree

OTHER = 'ID=fedora\nVERSION_ID="12"\n'
UBUNTU = 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n'
RELATIVES = (UBUNTU, 'ID=linuxmint\nID_LIKE="ubuntu debian"\n', "ID=elementary\nID_LIKE=ubuntu\n",
             'ID=debian\nVERSION_ID="14"\n')


class System:
    """A copy of tools/setup, and an apt that offers `offered`, a dict from packages to versions."""

    def __init__(self, test, os_release, offered=None):
        self.top = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tools", "repository", "apt.conf.d", "preferences.d", "lists/partial", "cache/archives/partial",
                       "root/var/lib/dpkg"):
            (self.top / folder).mkdir(parents=True)
        shutil.copy(tree.root() / "tools/setup", self.top / "tools")
        (self.top / "os-release").write_text(os_release)
        (self.top / "root/var/lib/dpkg/status").touch()
        (self.top / "repository/Packages").write_text("".join(self.pack(*item) for item in (offered or {}).items()))
        (self.top / "sources.list").write_text(f"deb [trusted=yes] file:{self.top}/repository ./\n")
        (self.top / "apt.conf").write_text(f"""
            Dir::Etc "{self.top}"; Dir::State "{self.top}"; Dir::Cache "{self.top}/cache"; Dir::Log "{self.top}";
            Dir::State::status "{self.top}/root/var/lib/dpkg/status";
            APT::Sandbox::User "root";
            DPkg::Options {{ "--root={self.top}/root"; "--log=/dev/null"; "--force-bad-path"; }};
            """)

    def pack(self, name, version):
        """Makes a package that holds the file /opt/NAME, and returns its entry in the index."""
        folder, deb = self.top / name, self.top / f"repository/{name}.deb"
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: none\n"
        for path, text in (("DEBIAN/control", control), (f"opt/{name}", "")):
            (folder / path).parent.mkdir(parents=True, mode=0o755)
            (folder / path).write_text(text)
        subprocess.run(["dpkg-deb", "--root-owner-group", "--build", folder, deb], check=True, capture_output=True)
        digest = hashlib.sha256(deb.read_bytes()).hexdigest()
        return f"{control}Filename: ./{deb.name}\nSize: {deb.stat().st_size}\nSHA256: {digest}\n\n"

    def installed(self):
        return sorted(path.name for path in self.top.glob("root/opt/*"))

    def set_up(self, *packages, lines=""):
        lines += "".join(f"{package} {self.top}/root/opt/{package} # purpose\n" for package in packages)
        (self.top / "tools/packages.txt").write_text("[programs]\n" + lines)
        # tools/setup writes a policy into /usr/sbin while it installs.
        hide = "mount -t tmpfs none /usr/sbin && " if packages else ""
        return subprocess.run(["unshare", "--user", "--map-root-user", "--mount", "--net", "sh", "-c",
                               f"mount --bind os-release /etc/os-release && {hide}tools/setup programs"],
                              cwd=self.top, env={**os.environ, "APT_CONFIG": str(self.top / "apt.conf")},
                              capture_output=True, text=True)


def listed(done):
    """The rows of the table of what is missing."""
    return [line.split() for line in done.stderr.splitlines()[3:]]


class OtherSystemTest(unittest.TestCase):

    def test_it_lists_exactly_what_is_missing(self):
        missing = [[file, f"absent{at}", "purpose"]
                   for at, file in enumerate(("<no/such.h>", "no-such-program", "/no/such*", "import:no_such"))]
        done = System(self, OTHER).set_up(lines="present <vector> # purpose\n" +
                                          "".join(f"{package} {file} # purpose\n" for file, package, _ in missing))
        self.assertEqual(1, done.returncode)
        self.assertEqual(missing, listed(done))

    def test_it_finds_everything_that_make_setup_installs(self):
        groups = [group.split("]\n", 1) for group in tree.read(tree.root(), "tools/packages.txt").split("\n[")[1:]]
        everything = "".join(lines for name, lines in groups if name not in ("arm64", "release"))
        for os_release in (OTHER, UBUNTU):
            done = System(self, os_release).set_up(lines=everything)
            self.assertEqual((0, "", ""), (done.returncode, done.stdout, done.stderr))

    def test_it_refuses_an_old_compiler(self):
        system = System(self, OTHER)
        compiler = system.top / "cc"
        for version, error in ("12", "needs GCC 16 or later"), ("9.5.0", "has the version 9.5.0"), ("16", "^$"):
            compiler.write_text(f"#!/bin/sh\necho {version}\n")
            compiler.chmod(0o755)
            with unittest.mock.patch.dict(os.environ, CC=str(compiler)):
                self.assertRegex(system.set_up(lines="present <vector> # purpose\n").stderr, error)

    def test_it_does_not_use_an_apt_that_happens_to_exist(self):
        system = System(self, OTHER, {"first": "1"})
        self.assertIn("only on Debian and its relatives", system.set_up("first").stderr)
        self.assertEqual([], system.installed())


class RelativeTest(unittest.TestCase):

    def test_it_installs_what_is_missing_if_apt_has_it_all(self):
        for os_release in RELATIVES:
            with self.subTest(os_release):
                system = System(self, os_release, {"first": "1", "bazel-bootstrap": "4.2.3+ds-11", "present": "1"})
                done = system.set_up("first", "bazel-bootstrap", lines="present <vector> # purpose\n")
                self.assertEqual((0, ""), (done.returncode, done.stderr))
                self.assertIn("tested only on Debian", done.stdout)
                self.assertEqual(["bazel-bootstrap", "first"], system.installed())

    def test_it_installs_nothing_if_apt_lacks_a_package(self):
        system = System(self, UBUNTU, {"first": "1", "second-edition": "1"})
        done = system.set_up("first", "second")
        self.assertEqual(1, done.returncode)
        self.assertIn("apt does not offer second.", done.stderr)
        self.assertEqual(["first", "second"], [row[1] for row in listed(done)])
        self.assertEqual([], system.installed())

    def test_it_installs_nothing_if_a_package_is_too_old(self):
        system = System(self, UBUNTU, {"bazel-bootstrap": "3.5.1+ds-3", "g++": "4:11.2.0-1ubuntu1"})
        done = system.set_up("bazel-bootstrap", "g++")
        self.assertEqual(1, done.returncode)
        self.assertIn("apt does not offer bazel-bootstrap 4.2.3 or later, g++ 16 or later.", done.stderr)
        self.assertEqual([], system.installed())

    def test_a_program_from_elsewhere_needs_no_package(self):
        system = System(self, UBUNTU, {"first": "1"})
        done = system.set_up("first", lines="bazel-bootstrap sh # purpose\n")
        self.assertEqual((0, ["first"]), (done.returncode, system.installed()))


if __name__ == "__main__":
    unittest.main()
