"""The console's view of the archive, in headless Chromium: backup_test.py STRATAD STRATAUTL"""
import os
import pathlib
import shutil
import subprocess
import sys
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

from browser import Browser
from cluster import Cluster
from server import Server, scratch

STRATAD, STRATAUTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))


class Backup(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())

    def open(self, member):
        self.page = self.browser.open(f"http://{member.endpoint}/console")
        self.addCleanup(self.page.close)
        self.addCleanup(lambda: self.assertEqual(self.page.complaints, []))

    def wait_tiles(self, pattern):
        self.page.wait(f"/{pattern}/.test(document.querySelector('.backup')?.innerText.replace(/\\s+/g, ' '))")

    def test_both_ages_and_an_outage(self):
        folder = scratch("console-")
        self.addCleanup(shutil.rmtree, folder)
        archive = folder / "archive"
        archive.mkdir()
        members = self.enterContext(Cluster([STRATAD] * 3, flags=[f"--archive-url=file://{archive}",
                                                                  "--archive-interval=100ms"]))
        leader = members.leader()
        self.open(next(each for each in members.members if each is not leader))
        leader.put("a", "1")
        self.wait_tiles(r"archived entry \d+ s ago revision 2 Archive lag none .* verified restore never")

        subprocess.run([STRATAUTL, "archive", "verify", f"file://{archive}", f"--scratch-dir={folder}"], check=True)
        self.wait_tiles(r"verified restore \d+ s ago")

        archive.rename(folder / "away")
        leader.put("b", "2")
        self.page.wait_text(".problems", " cannot use the archive.")
        self.wait_tiles(r"revision 2 Archive lag \d+ s")
        if outputs := os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR"):
            self.page.screenshot(pathlib.Path(outputs) / "outage.png")
        # The peer port needs no login.
        with urllib.request.urlopen(f"{leader.peer_url}/strata/console/status", timeout=30) as response:
            self.assertNotIn(str(archive), response.read().decode())

        (folder / "away").rename(archive)
        self.wait_tiles("revision 3 Archive lag none")
        self.page.wait("document.querySelector('.problems').innerText === ''")

        next(archive.glob("timeline-*/parts/*")).unlink()
        (archive / next(archive.glob("timeline-*")).name.replace("timeline", "promoted")).touch()
        subprocess.run([STRATAUTL, "archive", "verify", f"file://{archive}", f"--scratch-dir={folder}"], check=False)
        self.page.wait_text(".problems", "verification of the archive has failed")
        self.page.wait_text(".problems", "has replaced this cluster")

    def test_a_member_without_an_archive_shows_no_backup(self):
        self.open(self.enterContext(Server(STRATAD)))
        self.page.wait_text(".tiles", "Revision")
        self.assertFalse(self.page.run("document.querySelector('.backup').checkVisibility()"))


if __name__ == "__main__":
    unittest.main()
