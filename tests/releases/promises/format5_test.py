"""What release 1.1.0 stored opens whole: format5_test.py STRATAD STRATACTL STRATAUTL TARBALL

The programs of 93408998 wrote the tarball, which must never be written again. It has:

    plain, zstd   members' directories with times, users, deadlines, limits and a log that ends in a kill -9
    archive       the archive of `plain`
    undo.plan     a plan for `plain` that restores a key with a deadline
    postgres.sql  a shared log with the same contents, and `postgres-archive`
    answers.json  what that release answered for each of the three
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE),
                *(str(HERE.parents[1] / folder) for folder in ("harness", "backup/archive", "replication/postgres"))]

import format1_test
import harness
import postgres
import server
from instance import Instance, url_of

STRATAD, STRATACTL, STRATAUTL, TARBALL = (os.path.abspath(path) for path in sys.argv[1:5])
PAST_REVISION = 30


def ctl(member, *arguments):
    return subprocess.run([STRATACTL, f"--endpoints={member.endpoint}", "--user=root:secret", "--command-timeout=60s",
                           *arguments], stdout=subprocess.PIPE, text=True, env=server.clean_environment(),
                          check=True).stdout


def deadline(member, key):
    return json.loads(ctl(member, "ttl", key, "-w", "json"))["deadline"]


def answers(member):
    member.user = "root:secret"
    changes = [json.loads(line) for line in ctl(member, "history", "-w", "plain").splitlines()]
    return {**format1_test.answers(member, PAST_REVISION),
            "history": [[change[name] for name in ("revision", "time", "user", "change", "key")] for change in changes],
            "at_a_time": ctl(member, "get", "--prefix", "session/", "--at", changes[3]["time"]),
            "deadlines": [deadline(member, key) for key in ("session/flushed", "session/logged")],
            "limits": json.loads(ctl(member, "limit", "list", "-w", "json"))}


class Format5Test(unittest.TestCase):
    def setUp(self):
        self.archive = self.enterContext(harness.Destination())
        self.root = self.archive.root
        with tarfile.open(TARBALL) as packed:
            packed.extractall(self.root)
        self.expected = json.loads((self.root / "answers.json").read_text())
        for store in self.expected.values():  # a limit that 1.1.0 lacked must be off
            store["limits"]["callers"]["user:ann"]["read_bytes_per_second"] = 0
        self.tool = harness.Tool(STRATAUTL, self.archive)

    def serve(self, name, *flags):
        return self.enterContext(server.Server(STRATAD, data_dir=self.root / name, flags=flags, level=None))

    def check_continues_its_archive(self, member):
        ctl(member, "put", "more", "since")
        harness.wait_archived(member)
        self.assertEqual(1, len(self.tool.timelines()))
        self.tool.archive("verify")

    def test_directories(self):
        for name in ("plain", "zstd"):
            member = self.serve(name)
            self.assertEqual(self.expected[name], answers(member))
            member.stop()
            member.start()
            self.assertEqual(self.expected[name], answers(member))

    def test_the_archive(self):
        self.tool.archive("restore", f"--data-dir={self.root}/restored", "--keep-revision")
        self.assertEqual(self.expected["plain"], answers(self.serve("restored")))
        self.check_continues_its_archive(self.serve("plain", *self.archive.flags()))

    def test_the_undo_plan(self):
        member = self.serve("plain")
        ctl(member, "undo", "--resume", self.root / "undo.plan", "--yes")
        self.assertEqual(self.expected["plain"]["deadlines"][0][:10], deadline(member, "session/deleted")[:10])

    def test_postgres(self):
        shutil.rmtree(self.archive.directory)
        (self.root / "postgres-archive").rename(self.archive.directory)
        url = url_of(self.enterContext(postgres.Postgres()))
        subprocess.run([postgres.BIN / "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", self.root / "postgres.sql", url],
                       check=True)
        member = self.enterContext(Instance(STRATAD, url, "strata", flags=self.archive.flags()))
        self.assertEqual(self.expected["postgres"], answers(member))
        self.check_continues_its_archive(member)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
