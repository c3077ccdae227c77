"""What release 1.4.0 stored opens whole: format8_test.py STRATAD STRATACTL STRATAUTL COUNTER JOURNAL TARBALL

COUNTER and JOURNAL are the programs of docs/examples. That release wrote the tarball, which must never be written
again. It has:

    ordered        a compressed store whose index files hold its values; it was shared, and ends in a kill -9
    clock          a store whose clock stepped back between two kept changes, in revisions that are compacted
    history.jsonl  the export of a store that has two rules, and in which a key was purged
    member         a server's directory, in which a Kubernetes object and the two that it owns were deleted
    objects.plan   the plan that brings those objects back, and writes the two a second time
    group          the directories a, b and d of a counter. d has replaced c, and each log ends in a kill -9
    journal        a program's log, from which the first records were dropped
    answers.json   what that release answered
"""
import datetime
import hashlib
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness"), str(HERE.parents[2] / "library/python")]

import private_network
import server
import strata

STRATAD, STRATACTL, STRATAUTL, COUNTER, JOURNAL, TARBALL = (os.path.abspath(path) for path in sys.argv[1:7])
# The group has stored these addresses, so the test runs in a private network, where they are free.
PEERS = ["a=127.0.0.1:7001", "b=127.0.0.1:7002", "d=127.0.0.1:7003"]


def output(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          env=server.clean_environment(), check=False)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def digest_of_records(db: strata.Db) -> str:
    return hashlib.sha256(repr([(each.key, each.value, each.mod_revision) for each in db.range()]).encode()).hexdigest()


def value_at(db: strata.Db, time: str) -> str:
    try:
        return db.get(b"kept/a", at=datetime.datetime.fromisoformat(time)).value.decode()
    except strata.FailedPreconditionError:
        return "ambiguous"


def imported_history(db: strata.Db) -> dict[str, Any]:
    return {"changes": [[each.revision, str(each.time), each.by, repr(each.key), repr(each.value)]
                        for each in db.changes(skip_gaps=True)],
            "rules": [[repr(rule.prefix), str(rule.age), rule.max_bytes] for rule in db.keep_rules()],
            "purged_revision": db.purged_revision()}


def ask(counter: subprocess.Popen[str], line: str) -> str:
    print(line, file=counter.stdin, flush=True)
    assert counter.stdout is not None
    return counter.stdout.readline().strip()


class Format8Test(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        with tarfile.open(TARBALL) as packed:
            packed.extractall(self.root)
        self.expected = json.loads((self.root / "answers.json").read_text())

    def test_the_values_in_the_index_before_and_after_they_are_dropped(self) -> None:
        for options in {"shared": True}, {"index_value_bytes": 0}, {}:
            with strata.open(self.root / "ordered", **options) as db:
                self.assertEqual(self.expected["ordered"], digest_of_records(db))
                db.shrink()
            output(STRATAUTL, "db", "check", self.root / "ordered")

    def test_the_step_of_the_clock(self) -> None:
        """Only the outline of the clock shows the step, because the times of the kept changes rise."""
        with strata.open(self.root / "clock") as db:
            self.assertEqual(self.expected["clock"], {time: value_at(db, time) for time in self.expected["clock"]})
        self.assertEqual({"first", "ambiguous", "last"}, set(self.expected["clock"].values()))

    def test_the_rules_and_the_purge_of_an_export(self) -> None:
        output(STRATAUTL, "db", "import", "--history", self.root / "history.jsonl", self.root / "imported")
        with strata.open(self.root / "imported") as db:
            self.assertEqual(self.expected["imported"], imported_history(db))
            self.assertEqual(2, len(db.keep_rules()))
            self.assertGreater(db.purged_revision(), 0)

    def test_the_plan_writes_the_references_to_an_owner_last(self) -> None:
        member = self.enterContext(server.Server(STRATAD, data_dir=self.root / "member", level=None))
        db = self.enterContext(strata.connect(member.endpoint, call_timeout=60))
        start = member.revision()
        output(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", "undo", "--resume",
               self.root / "objects.plan", "--yes")
        writes = [(each.revision - start, json.loads(each.value)) for each in db.changes(after=start)]
        self.assertEqual([(1, "Secret", False), (2, "StatefulSet", False), (3, "Db", False), (4, "Secret", True),
                          (5, "StatefulSet", True)],
                         [(order, value["kind"], "ownerReferences" in value["metadata"]) for order, value in writes])

    def start_counter(self, name: str) -> subprocess.Popen[str]:
        counter = self.enterContext(subprocess.Popen([COUNTER, self.root / "group" / name, name, *PEERS], text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(counter.kill)
        return counter

    def test_the_group_has_its_state_and_its_members(self) -> None:
        count = self.expected["count"]
        # These two are a majority only if both know that d has replaced c.
        counters = [self.start_counter(name) for name in "bd"]
        self.assertEqual(str(count + 1), ask(counters[0], "add 1"))
        counters.append(self.start_counter("a"))
        self.assertEqual([str(count + 1)] * 3, [ask(counter, "get") for counter in counters])

    def test_the_log_of_a_program(self) -> None:
        self.assertEqual("3 blue\n4 black\n5 white\n", output(JOURNAL, self.root / "journal"))
        self.assertEqual("4 black\n5 white\n6 grey\n", output(JOURNAL, self.root / "journal", "grey"))


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1])
