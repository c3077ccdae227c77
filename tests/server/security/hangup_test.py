"""A command whose terminal hangs up removes its unencrypted copy of an archive."""
import signal
import subprocess
import unittest

from support import STRATACTL, STRATAD, Case, server

import cluster


class HangupTest(Case):
    def test_history_of_an_archive(self):
        archive, temp = self.root / "archive", self.root / "temp"
        archive.mkdir()
        temp.mkdir()
        member = self.enterContext(server.Server(STRATAD, level=None, flags=[f"--archive-url=file://{archive}"]))
        for number in range(300):  # their names fill a pipe
            member.put(f"{number:01000}", "secret")
        wanted = f"strata_archive_revision {member.revision()}\n"
        cluster.wait("the archive", lambda: wanted in member.page("/metrics")[1], 60)
        command = [STRATACTL, "history", f"--archive=file://{archive}", f"--temp-dir={temp}", "-w", "json"]
        for before, finishes in ("--default-signal=HUP", False), ("--ignore-signal=HUP", True):  # the second is nohup
            with subprocess.Popen(["env", before, *command], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  env=server.clean_environment()) as history:
                history.stdout.read(1)
                self.assertTrue(list(temp.iterdir()))
                history.send_signal(signal.SIGHUP)
                history.stdout.read()
            self.assertEqual(list(temp.iterdir()), [])
            self.assertIn(history.returncode, [0] if finishes else [0, 5])


if __name__ == "__main__":
    unittest.main()
