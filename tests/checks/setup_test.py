"""tools/setup on a system that it does not know: this one, with another /etc/os-release."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import tree


class SetupTest(unittest.TestCase):

    def set_up_with(self, packages):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (top / "tools").mkdir()
        shutil.copy(tree.root() / "tools/setup", top / "tools")
        (top / "tools/packages.txt").write_text("[programs]\n" + packages)
        (top / "os-release").write_text('ID=other\nVERSION_ID="12"\n')
        return subprocess.run(["unshare", "--user", "--map-root-user", "--mount", "--net", "sh", "-c",
                               "mount --bind os-release /etc/os-release && tools/setup programs"],
                              cwd=top, capture_output=True, text=True)

    def test_it_lists_exactly_what_is_missing(self):
        missing = [[file, f"absent{at}", "purpose"]
                   for at, file in enumerate(("<no/such.h>", "no-such-program", "/no/such*", "import:no_such"))]
        done = self.set_up_with("present <vector> # purpose\n" +
                                "".join(f"{package} {file} # purpose\n" for file, package, _ in missing))
        self.assertEqual(1, done.returncode)
        self.assertEqual(missing, [line.split() for line in done.stderr.splitlines()[3:]])

    def test_it_finds_everything_that_make_setup_installs(self):
        groups = [group.split("]\n", 1) for group in tree.read(tree.root(), "tools/packages.txt").split("\n[")[1:]]
        done = self.set_up_with("".join(lines for name, lines in groups if name not in ("arm64", "release")))
        self.assertEqual((0, ""), (done.returncode, done.stderr))


if __name__ == "__main__":
    unittest.main()
