"""What release 1.2.0 stored opens whole: format6_test.py STRATAD STRATACTL STRATAUTL TARBALL

That release wrote the tarball, which must never be written again. It has:

    plain, zstd   members' directories with rules, kept history, purges, authors, the times of compacted current values,
                  a limit on reads, links between pages, and a log that ends in a kill -9; `zstd` has dictionary copies
    archive       the archive of `plain`
    undo.plan     a plan for `plain` with keys whose past is unknown
    postgres.sql  a shared log with the same contents, and `postgres-archive`
    library       a shared store with `keep_bytes`, whose process died with a lock, and its `export.jsonl`
    answers.json  what that release answered for each of the four, and two places in the databases
    stale.page    another version of a page of `plain`, with a valid checksum, which only its link reveals
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE),
                *(str(HERE.parents[1] / folder) for folder in ("harness", "backup/archive", "replication/postgres"))]
sys.path.append(str(HERE.parents[2] / "library/python"))

import format1_test
import harness
import postgres
import server
import strata
from instance import Instance, url_of

STRATAD, STRATACTL, STRATAUTL, TARBALL = (os.path.abspath(path) for path in sys.argv[1:5])
KEPT_REVISION = 30


def output(*command: object, status: int = 0) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          env=server.clean_environment(), check=False)
    assert done.returncode == status, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def ctl(member: server.Server, *arguments: object, status: int = 0) -> str:
    return output(STRATACTL, f"--endpoints={member.endpoint}", "--user=root:secret", "--command-timeout=60s",
                  *arguments, status=status)


def recorded_budget(rule: strata.KeepRule) -> int:
    """The release that recorded the answers listed the default budget as 0."""
    return 0 if rule.max_bytes == 1 << 30 else rule.max_bytes


def past(db: strata.Db) -> dict[str, Any]:
    changes = [*db.changes(prefix=b"conf/"), *db.history(b"old"), *db.history(b"token")]
    return {"changes": [[each.revision, str(each.time), each.user, each.by, repr(each.key), repr(each.value)]
                        for each in changes],
            "at_a_time": repr(db.get(b"conf/0", at=changes[10].time)),
            "rules": [[repr(rule.prefix), recorded_budget(rule), rule.oldest_revision] for rule in db.keep_rules()],
            "gaps": [[repr(gap.begin), gap.cause, gap.oldest_revision] for gap in db.gaps(KEPT_REVISION)]}


def connect(member: server.Server) -> strata.Db:
    return strata.connect(member.endpoint, user="root", password="secret", call_timeout=60)


def answers(member: server.Server) -> dict[str, Any]:
    member.user = "root:secret"
    with connect(member) as db:
        return {**format1_test.answers(member, past=0), **past(db),
                "limits": json.loads(ctl(member, "limit", "list", "-w", "json"))}


class Format6Test(unittest.TestCase):
    def setUp(self) -> None:
        self.archive = self.enterContext(harness.Destination())
        self.root = self.archive.root
        with tarfile.open(TARBALL) as packed:
            packed.extractall(self.root)
        self.expected = json.loads((self.root / "answers.json").read_text())
        self.tool = harness.Tool(STRATAUTL, self.archive)

    def serve(self, name: str, *flags: str) -> server.Server:
        return self.enterContext(server.Server(STRATAD, data_dir=self.root / name, flags=flags, level=None))

    def overwrite(self, name: str, offset: int, content: bytes) -> None:
        with open(self.root / name / "member/snap/db", "r+b") as file:
            file.seek(offset)
            file.write(content)

    def check_continues_its_archive(self, member: server.Server) -> None:
        ctl(member, "put", "more", "since")
        harness.wait_archived(member)
        self.assertEqual(1, len(self.tool.timelines()))
        self.tool.archive("verify")

    def test_directories(self) -> None:
        for name in ("plain", "zstd"):
            output(STRATAUTL, "db", "check", self.root / name)
            member = self.serve(name)
            self.assertEqual(self.expected[name], answers(member))
            member.stop()
            member.start()
            self.assertEqual(self.expected[name], answers(member))

    def test_a_link_reveals_a_stale_page(self) -> None:
        self.overwrite("plain", self.expected["page_offset"], (self.root / "stale.page").read_bytes())
        output(STRATAUTL, "db", "check", self.root / "plain", status=1)

    def test_a_repair_uses_the_copy_of_a_dictionary(self) -> None:
        before = output(STRATAUTL, "db", "export", self.root / "zstd")
        self.overwrite("zstd", self.expected["dictionary_offset"], bytes(4))
        output(STRATAUTL, "db", "check", self.root / "zstd", status=1)
        output(STRATAUTL, "db", "repair", "--data-dir", self.root / "zstd", "--to", self.root / "repaired")
        self.assertEqual(before, output(STRATAUTL, "db", "export", self.root / "repaired"))

    def test_the_archive(self) -> None:
        self.tool.archive("restore", f"--data-dir={self.root}/restored", "--keep-revision")
        self.assertEqual(self.expected["plain"], answers(self.serve("restored")))
        self.check_continues_its_archive(self.serve("plain", *self.archive.flags()))

    def test_the_undo_plan(self) -> None:
        member = self.serve("plain")
        ctl(member, "undo", "--resume", self.root / "undo.plan", "--yes", status=7)
        self.assertEqual(ctl(member, "get", "conf/0", "--at", KEPT_REVISION), ctl(member, "get", "conf/0"))
        self.assertEqual("token\nrotated\n", ctl(member, "get", "token"))

    def test_a_plan_that_would_take_one_lock_and_release_another(self) -> None:
        """That release saved it after the same writes, to undo the last two."""
        member = self.serve("plain")
        ctl(member, "auth", "disable")
        member.ask("lease/grant", {"ID": 0xabc, "TTL": 3600})
        ctl(member, "put", "held/lock/abc", "", "--lease=abc")
        ctl(member, "put", "held/data", "1")
        ctl(member, "del", "held/", "--prefix")
        ctl(member, "put", "held/vote/abc", "ann", "--lease=abc")
        plan = shutil.copyfile(HERE / "testdata/format6-locks.plan", self.root / "locks.plan")
        ctl(member, "undo", "--resume", plan, "--yes")
        self.assertEqual("held/data\n1\nheld/vote/abc\nann\n", ctl(member, "get", "held/", "--prefix"))

    def test_postgres(self) -> None:
        shutil.rmtree(self.archive.directory)
        (self.root / "postgres-archive").rename(self.archive.directory)
        url = url_of(self.enterContext(postgres.Postgres()))
        output(postgres.BIN / "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", self.root / "postgres.sql", url)
        member = self.enterContext(Instance(STRATAD, url, "strata", flags=self.archive.flags()))
        self.assertEqual(self.expected["postgres"], answers(member))
        self.check_continues_its_archive(member)

    def test_the_library(self) -> None:
        output(STRATAUTL, "db", "import", self.root / "export.jsonl", "--create", "--data-dir", self.root / "imported")
        with strata.open(self.root / "library", shared=True, keep_bytes=1 << 20) as db:
            with db.lock("job", timeout=0):  # only the recorded time shows that the old holder's TTL has passed
                self.assertEqual(self.expected["library"], past(db))
            with strata.open(self.root / "imported") as imported:
                self.assertEqual(*([each[:2] for each in store.range(prefix=b"conf/")] for store in (db, imported)))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
