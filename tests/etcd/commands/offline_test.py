"""What stratautl has of etcdutl 3.6 and 3.7: migrate, --timeout, and keys and version in a snapshot's status."""
import json
import pathlib
import subprocess
import time
import unittest

from programs import STRATACTL, STRATAD, STRATAUTL, run, server, start_member


def status(data: pathlib.Path) -> dict[str, object]:
    return json.loads(run(STRATAUTL, "snapshot", "status", data / "member/snap/db", "-w", "json").stdout)


class OfflineTest(unittest.TestCase):
    def member(self, binary: str, level: str) -> server.Server:
        """One key exists, of two that were written."""
        member = start_member(binary, level)
        self.addCleanup(member.close)
        for key in ("a", "a", "b", "a"):
            member.put(key, "value")
        member.must("del", "b")
        return member

    def migrate(self, member: server.Server, target: str, exit_status: int, said: str, *flags: str) -> None:
        done = run(STRATAUTL, "migrate", "--data-dir", member.data_dir, "--target-version", target, *flags)
        self.assertEqual((done.returncode, done.stdout), (exit_status, ""), done.stderr)
        self.assertIn(said, done.stderr)

    def test_status_and_refused_migrations(self) -> None:
        member = self.member(STRATAD, "3.7")
        member.stop()
        before = status(member.data_dir)
        self.assertEqual((before["totalKey"], before["revision"], before["version"]), (1, 6, "3.7.0"))
        self.migrate(member, "3.7", 0, 'storage version up-to-date\t{"storage-version": "3.7"}')
        for target in ("3", "3.6.0", ""):
            self.migrate(member, target, 128, "wrong target version format")
        for target in ("v3.6", "3.x"):
            self.migrate(member, target, 128, "failed to parse target version: strconv.ParseInt")
        self.migrate(member, "3.4", 128, 'Minimal "3.5"', "--force")
        self.migrate(member, "3.8", 1, 'version "3.8.0" is not supported')
        self.migrate(member, "4.0", 1, "changing major storage version is not supported")
        self.migrate(member, "3.8", 1, "invalid argument", "--force=")
        self.assertEqual(status(member.data_dir), before)
        self.migrate(member, "3.8", 0, "forcefully set storage version", "--force")
        self.assertEqual(status(member.data_dir)["version"], "3.8.0")
        self.migrate(member, "3.7", 1, 'version "3.8.0" is not supported')
        self.migrate(member, "3.5", 0, "forcefully cleared storage version", "--force")
        self.migrate(member, "3.7", 0, "updated storage version")
        self.assertEqual(status(member.data_dir), before)
        member.start()
        self.assertEqual(member.must("get", "a"), "a\nvalue\n")

    def test_stratactl_defragments_a_directory_as_etcdctl_3_5_does(self) -> None:
        member = self.member(STRATAD, "3.5")
        member.stop()
        done = run(STRATACTL, "defrag", "--data-dir", member.data_dir)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("Finished defragmenting directory", done.stdout)

    def test_etcds_directory_goes_up_and_back(self) -> None:
        member = self.member(server.ETCD_3_5, "3.5")
        member.stop()
        before = status(member.data_dir)
        for target, stored in (("3.6", "3.6.0"), ("3.7", "3.7.0"), ("3.5", "")):
            self.migrate(member, target, 0, "updated storage version")
            self.assertEqual(status(member.data_dir)["version"], stored)
        self.assertEqual(status(member.data_dir)["hash"], before["hash"])
        member.start()
        self.assertEqual(member.must("get", "a"), "a\nvalue\n")

    def test_a_directory_of_3_4_or_none_is_refused(self) -> None:
        member = self.member(STRATAD, "3.4")
        member.stop()
        self.migrate(member, "3.6", 1, "missing term information", "--force")
        member.data_dir = member.root / "missing"
        self.migrate(member, "3.6", 1, str(member.data_dir))
        self.assertFalse(member.data_dir.exists())

    def test_timeout(self) -> None:
        member = self.member(STRATAD, "3.5")
        began = time.monotonic()
        self.migrate(member, "3.6", 1, f"held by process {member.process.pid}", "--timeout=500ms")
        self.assertGreaterEqual(time.monotonic() - began, 0.5)
        commands = (["hashkv"], ["wal", "dump"])
        waiting = [subprocess.Popen([STRATAUTL, "--timeout=0", *command, "--data-dir", member.data_dir], text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE) for command in commands]
        for process in waiting:
            self.addCleanup(process.kill)
            self.assertRegex(process.stderr.readline(), "^waiting: .*held by process")
        member.stop()
        for command, process in zip(commands, waiting):
            out, _ = process.communicate(timeout=60)
            self.assertEqual((process.returncode, out),
                             (0, run(STRATAUTL, *command, "--data-dir", member.data_dir).stdout))


if __name__ == "__main__":
    unittest.main()
