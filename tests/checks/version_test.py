"""Everything gives the version of <strata/version.h>, and the right commit: version_test.py PROGRAM..."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import tree

TOP = tree.root()
VERSION = re.search(r'kVersion\[\] = "(.*)"', tree.read(TOP, "include/strata/version.h"))[1]
SCRIPT = "tools/build/source_commit.py"


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class VersionTest(unittest.TestCase):

    def test_the_programs(self):
        for program in sys.argv[1:]:
            lines = output(program, "--version").splitlines()
            self.assertEqual(VERSION, lines[0].split()[-1])
            self.assertRegex(lines[-1], "^Git SHA: [0-9a-f]{12}" if (TOP / ".git").exists() else "^Git SHA: ")

    def test_files_that_cannot_read_the_header(self):
        for name in ("packaging/helm/strata/Chart.yaml", "packaging/compose/compose.yaml", "docs/install.md",
                     "docs/kubernetes.md", "docs/stratabench.md"):
            found = re.findall(r"(?:[vV]ersion: |dist/|strata[a-z-]*[-_:])(\d+\.\d+\.\d+)", tree.read(TOP, name))
            self.assertEqual({VERSION}, set(found), name)

    def test_the_commit_of_a_clone_an_archive_and_a_copy(self):
        clone = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in (clone, clone / "vendored"):
            (folder / SCRIPT).parent.mkdir(parents=True)
            # If this tree is an archive itself, its placeholder is gone.
            (folder / SCRIPT).write_text(re.sub('"[0-9a-f]{40}"', '"$Format:%H$"', tree.read(TOP, SCRIPT)))
        shutil.copy(TOP / ".gitattributes", clone)
        git = ["git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@localhost.invalid"]
        for command in ("init --quiet", "add --all", "commit --message=All", "archive --output=all.tar HEAD"):
            output(*git, *command.split())
        shutil.unpack_archive(clone / "all.tar", clone / "archived")
        commit = output(*git, "rev-parse", "HEAD")[:12]

        def reported(folder):
            return output(sys.executable, clone / folder / SCRIPT).split()[1]

        self.assertEqual([commit, commit, "unknown"], [reported(folder) for folder in (".", "archived", "vendored")])
        (clone / ".gitattributes").write_text("")
        self.assertEqual(f"{commit}-dirty", reported("."))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
