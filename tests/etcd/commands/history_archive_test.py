"""history, diff and get with --archive, on archives that stratad writes."""
import json
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "harness")]

import private_network

private_network.enter()  # for MinIO; before `programs` takes the arguments

from programs import STRATACTL, STRATAD, STRATAUTL, run, server

import harness
import s3_server
from gateway import Gateway, encoded

SECRET = "Secret-7f3a9c1e"


class FromArchive(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.archive = self.enterContext(harness.Destination())
        self.temp = self.archive.root / "temp"
        self.temp.mkdir()
        self.login: list[str] = []

    def serve(self, directory: str = "data") -> None:
        port = server.free_port()  # a purge may dial the advertised URL
        flags = [*self.archive.flags("20ms"), f"--advertise-client-urls=http://127.0.0.1:{port}"]
        self.member = self.enterContext(
            server.Server(STRATAD, self.archive.root / directory, flags, level="3.5", client_port=port))
        harness.wait_archived(self.member)

    def command(self, line: str) -> list[str]:
        return [STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s", *self.login,
                *shlex.split(line)]

    def on_archive(self, line: str) -> list[str]:
        return [*self.command(line), "--archive", self.archive.url, f"--temp-dir={self.temp}",
                *self.archive.access_flags]

    def live(self, line: str, status: int = 0) -> str:
        done = run(*self.command(line))
        self.assertEqual(done.returncode, status, line + done.stderr)
        return done.stdout

    def write(self, *lines: str) -> None:
        for line in lines:
            self.live(line, int(line.startswith("purge")))  # which reports that it has not reached the archive
            harness.wait_archived(self.member)

    def new_base(self) -> None:
        self.write(f"compaction --physical {harness.wait_archived(self.member)}", "archive base")

    def read(self, line: str, status: int = 0) -> str:
        done = run(*self.on_archive(line))
        self.assertEqual(done.returncode, status, line + done.stderr)
        self.assertEqual(list(self.temp.iterdir()), [])
        self.said = done.stderr
        return done.stderr if status else done.stdout

    def values(self, flags: str = "") -> list[str]:
        return [json.loads(each)["after"]["value"] for each in self.read("history -p -w plain " + flags).splitlines()]

    def segment(self, revision: int) -> pathlib.Path:
        """The first one that reaches the revision."""
        segments = sorted(path for path in self.archive.directory.glob("*/log/**/*") if path.is_file())
        return next(path for path in segments if int(path.name.split("-")[2]) >= revision)

    def test_every_source_has_the_authors(self) -> None:
        self.serve()
        gateway = Gateway(self.member.client_port)
        for by in ("ann", "", "eve\x1b"):
            gateway.must("/v3/kv/put", {"key": encoded("k"), "strata_by": encoded(by)})
        with self.assertRaisesRegex(AssertionError, "at most 256 bytes"):
            gateway.must("/v3/kv/deleterange", {"key": encoded("k"), "strata_by": encoded("x" * 257)})
        self.assertRegex(self.live("history k"),
                         r'- {9}by "eve\\x1b"  changed  k\n.*- {23}changed  k\n.*by ann {8}added')
        self.assertEqual([json.loads(line).get("by") for line in self.live("history k -w json").splitlines()],
                         ["eve\x1b", None, "ann"])
        self.assertEqual(self.live("history k --made-by-user ann"), "")
        line, backup = "history k --made-by ann -p", self.archive.root / "backup"
        shown = self.live(line)
        self.assertRegex(shown, "^revision 2\nBy:   ann\nDate")
        self.live(f"snapshot save {backup}")
        self.live("compaction 4")
        harness.wait_archived(self.member, 4)
        self.assertEqual(run(*self.on_archive(line)).stdout, shown)
        self.assertEqual(run(STRATAUTL, "db", *line.split(), backup).stdout, shown)

    def test_reads_as_the_server_did_before_its_compactions(self) -> None:
        self.serve()
        self.write("user add root:pw", "user grant-role root root", "auth enable")
        self.login = ["--user=root:pw"]
        log, states = [], {}
        for number in range(5):  # more bases than scratch stores
            since = harness.wait_archived(self.member)
            self.write(f"put a/{number} new --ttl 1h", f"put b {number}")
            states[f"@{time.time():.6f}"] = states[str(since + 2)] = self.live("get '' --prefix")
            self.write(f"del a/{number}")
            log.insert(0, self.live(f"history --since {since} -p -w json"))
            self.new_base()
        self.member.stop()
        self.assertEqual((self.read("history --since 1h -p -w json"), self.said), ("".join(log), ""))
        self.assertRegex(self.read("history a/0 --made-by-user root -n 1"), "^4  20.* root +deleted  a/0")
        for point, state in states.items():
            self.assertEqual(self.read(f"get '' --prefix --at {point}"), state)
        self.assertEqual(self.read("diff --since 3 --until 14 --keys-only").split()[:2], ["deleted", "a/0"])
        self.assertIn("-0\n+4\n", self.read(f"diff b --since {next(iter(states))}"))
        self.assertEqual(self.read("get b") + self.read("get b --rev 6"), "b\n4\nb\n1\n")
        self.assertIn("is in the future", self.read("get b --at 99", 1))
        self.live("history --archive ''", 128)

    def test_later_purges_hide_what_they_hide_on_the_server(self) -> None:
        self.serve()
        self.write("keep set --all --age 1y", f"put u/gone {SECRET}", f"put u/stays {SECRET}", f"put token {SECRET}",
                   "put u/stays harmless", "put z 1")
        self.new_base()
        self.write("del u/gone", "put token rotated")
        self.new_base()
        self.write("put z 2", "purge u/ --prefix -y", "put u/gone again", "purge token -y", "put z 3")
        for _ in ("after the last base", "before it"):
            for line in ("history -p", "history u/stays -p", "history u/gone -p", "diff --since 4",
                         "diff --since 6 --until 9", "get u/ --from-key --at 6 --limit 1", "get u/gone --at 2"):
                self.assertEqual(self.read(line), self.live(line), line)
            for line in ("get token --at 4", "get u/ --prefix --at 3"):
                self.assertIn("its past was purged", self.read(line, 1))
            self.write("archive base")
        self.read("undo --all --to 4 -y", 7)
        self.assertEqual(self.live("get '' --prefix --print-value-only"), "rotated\nharmless\n")
        self.member.stop()
        self.segment(9).unlink()
        self.assertIn("lacks the entry of a purge", self.read("get token --at 4", 1))
        self.assertEqual(self.read("get token"), "token\nrotated\n")
        restore = [STRATAUTL, "archive", "restore", self.archive.url, "--to=4", f"--data-dir={self.archive.root}/new"]
        self.assertIn("pass --keep-purged", run(*restore).stderr)
        self.assertEqual(run(*restore, "--keep-purged").returncode, 0)

    def test_history_continues_behind_a_restore(self) -> None:
        self.serve()
        tool = harness.Tool(STRATAUTL, self.archive)
        self.write("put k good", "put k bad")
        for directory, flags in (("kept", ["--keep-revision"]), ("skipped", [])):
            self.member.stop()
            tool.archive("restore", f"--data-dir={self.archive.root / directory}", "--to=2", *flags,
                         f"--timeline={tool.timelines()[-1]}", f"--initial-cluster=default={server.ADVERTISED_PEER}",
                         f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}")
            self.serve(directory)
            self.write(f"put k {directory}")
        self.assertEqual(self.values(), ["skipped", "kept", "good"])
        self.assertIn("is a restore of revision 2", self.said)
        self.assertEqual(self.values(f"--timeline {tool.timelines()[0]}"), ["bad", "good"])
        self.assertIn("has nothing between revision 3", self.read("get k --at 1000", 1))
        self.write("purge k -y", "put other 1")
        self.assertEqual(self.values(), ["1", "skipped"])
        self.assertEqual(self.values(f"--timeline {tool.timelines()[0]}"), [])

    def test_a_key_with_a_gap_has_the_changes_that_it_has_on_the_server(self) -> None:
        table = self.archive.root / "audit.csv"
        table.write_text("key,value,time,deleted\ncake,6,1700000000,insert\nc/milk,3,1700000001,update\n"
                         "c/milk,4,1700000002,update\n")
        self.assertEqual(run(STRATAUTL, "db", "import", "--history", table, self.archive.root / "data").returncode, 0)
        self.serve()
        self.write("put k good", "put k bad")
        self.assertEqual(self.values(), ["bad", "good", "4", "3", "6"])
        self.member.stop()
        harness.Tool(STRATAUTL, self.archive).archive(
            "restore", f"--data-dir={self.archive.root / 'restored'}", "--to=5",
            f"--initial-cluster=default={server.ADVERTISED_PEER}",
            f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}")
        self.serve("restored")
        self.write("del --prefix c/", "purge --prefix c/ -y", "put k last")
        self.assertEqual(self.values(), ["last", "bad", "good", "6"])

    def test_what_the_archive_lacks_is_reported(self) -> None:
        with server.Server(STRATAD, self.archive.root / "data", level="3.5") as self.member:
            for line in ("put k 2", "put k 3", "put k 4", "compaction 3"):
                self.live(line)
            self.member.stop()
        self.serve()
        self.write("put k 5", "put k 6", "put k 7")
        self.new_base()
        self.write("put k 8")
        self.member.stop()
        self.assertEqual(self.values("k"), list("876543"))
        self.assertRegex(self.said, r"(?s)up to revision 3 \(20.*--archive-retention")
        self.assertIn("begins at revision 3 (20", self.read("diff --since 1h", 1))
        segment = self.segment(6)
        segment.write_bytes(segment.read_bytes()[:-1])
        self.assertIn(segment.name, self.read("history", 1))
        self.assertEqual(self.values("--until 5"), list("54"))
        segment.unlink()
        self.assertEqual(self.values(), list("854"))
        self.assertRegex(self.said, "lacks the changes after revision 5 .* up to revision 7")
        self.assertIn("has nothing between", self.read("get k --at 6", 1))

    def test_a_closed_pipe_or_a_signal_leaves_no_files(self) -> None:
        self.serve()
        self.write(*(f"put k{number} '" + "line\n" * 20_000 + "'" for number in range(3)))
        for number in (signal.SIGPIPE, signal.SIGINT):
            with subprocess.Popen(self.on_archive("history -p"), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                  env=server.clean_environment()) as process:
                assert process.stdout and process.stdout.readline()
                self.assertNotEqual(list(self.temp.iterdir()), [])
                if number == signal.SIGINT:
                    process.send_signal(number)
                process.stdout.close()
                self.assertEqual(process.stderr and process.stderr.read(), b"")
            self.assertEqual((process.returncode, list(self.temp.iterdir())), (-signal.SIGPIPE, []))

    def test_a_signal_ends_the_output_of_a_batch(self) -> None:
        self.serve()
        self.write(*(f"put k{number} v" for number in range(20)), "del k --prefix")
        for line in ("history -p", "diff --since 21"):
            done = subprocess.run([*self.on_archive(line), "--textconv=kill -INT $PPID; cat"], capture_output=True,
                                  env=server.clean_environment(), check=False)
            self.assertIn(b"interrupted", done.stderr)
            self.assertLess(done.stdout.count(b"deleted k"), 20)

    @s3_server.needed
    def test_an_encrypted_bucket(self) -> None:
        s3 = self.enterContext(s3_server.S3Server(region="us-east-1"))
        s3.client.create_bucket(Bucket="backup")
        key_file = self.archive.root / "key"
        key_file.write_text("5a" * 32 + "\n")
        key_file.chmod(0o600)
        self.archive.url, self.archive.access_flags = "s3://backup/a", [*s3.flags(), f"--archive-key-file={key_file}"]
        self.serve()
        self.write("put k 1", "put k 2")
        self.new_base()
        self.assertEqual(self.values(), ["2", "1"])
        self.archive.access_flags.pop()
        self.assertIn("key", self.read("history", 1))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
