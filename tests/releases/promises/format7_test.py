"""What release 1.3.0 stored opens whole: format7_test.py STRATAD STRATACTL STRATAUTL TARBALL

That release wrote the tarball, which must never be written again. It has:

    member         a directory whose kept history has a write buffer, a purge and a rule that its budget has cut short,
                   and whose log has a guarded undo and a revert, and ends in a kill -9
    archive        the archive of `member`
    undo.plan      a plan for `member` with an author and a lock
    intent.plan    another, for a custom resource of Kubernetes
    adopted        a directory that was etcd's while a rule was set, and has adopted that rule from its peers
    compressed     a store with a dictionary in its index folder
    repaired       a store that has lost a version, with its report and its `history.jsonl`
    partial.jsonl  the export of a store whose revision 2 has also changed a purged key
    answers.json   what that release answered, one of its page tokens, and the places of the dictionary in `compressed`
"""
import hashlib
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
sys.path[:0] = [str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "backup/archive"),
                str(HERE.parents[2] / "library/python")]

import harness
import server
import strata

STRATAD, STRATACTL, STRATAUTL, TARBALL = (os.path.abspath(path) for path in sys.argv[1:5])
WIDGET = b"/registry/example.com/widgets/shop/one"


def output(*command: object, status: int = 0) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          env=server.clean_environment(), check=False)
    assert done.returncode == status, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def ctl(member: server.Server, *arguments: object, status: int = 0) -> str:
    return output(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", *arguments, status=status)


def digest(data: bytes | None) -> str:
    return hashlib.sha256(data or b"").hexdigest()[:12]


def described(changes: list[strata.Change]) -> list[Any]:
    return [[each.revision, str(each.time), each.by, repr(each.key), digest(each.value)] for each in changes]


def value_at(db: strata.Db, key: bytes, at: Any) -> str:
    try:
        found = db.get(key, at=at)
    except strata.OutOfRangeError:
        return "unknown"
    return digest(found.value) if found else "absent"


def recorded_budget(rule: strata.KeepRule) -> int:
    """The release that recorded the answers listed the default budget as 0."""
    return 0 if rule.max_bytes == 1 << 30 else rule.max_bytes


def answers(db: strata.Db) -> dict[str, Any]:
    changes = list(db.changes(prefix=b"kept/", skip_gaps=True))
    keys = sorted({each.key for each in changes})
    return {"changes": described(changes),
            "by_bob": described(list(db.changes(prefix=b"kept/", by="bob", skip_gaps=True))),
            "histories": [described(db.history(key)) for key in keys],
            "at_times": [value_at(db, keys[0], each.time) for each in changes],
            "rules": [[repr(rule.prefix), recorded_budget(rule), rule.oldest_revision] for rule in db.keep_rules()],
            "gaps": [[repr(gap.begin), repr(gap.end), gap.cause, gap.oldest_revision] for gap in db.gaps(2)],
            "purged_revision": db.purged_revision()}


class Format7Test(unittest.TestCase):
    def setUp(self) -> None:
        self.archive = self.enterContext(harness.Destination())
        self.root = self.archive.root
        with tarfile.open(TARBALL) as packed:
            packed.extractall(self.root)
        self.expected = json.loads((self.root / "answers.json").read_text())

    def serve(self, name: str, *flags: str) -> tuple[server.Server, strata.Db]:
        member = self.enterContext(server.Server(STRATAD, data_dir=self.root / name, flags=flags, level=None))
        return member, self.enterContext(strata.connect(member.endpoint, call_timeout=60))

    def test_the_directory_before_and_after_its_buffer_is_emptied(self) -> None:
        output(STRATAUTL, "db", "check", self.root / "member")
        member, db = self.serve("member")
        self.assertEqual(self.expected["member"], answers(db))
        ctl(member, "defrag")
        self.assertEqual(self.expected["member"], answers(db))

    def test_a_repair_of_it_loses_nothing(self) -> None:
        with open(self.root / "member/member/snap/db", "r+b") as file:
            file.write(bytes(2 * 4096))
        output(STRATAUTL, "db", "repair", "--data-dir", self.root / "member", "--to", self.root / "whole")
        self.assertEqual(self.expected["member"], answers(self.serve("whole")[1]))

    def test_the_archive(self) -> None:
        harness.Tool(STRATAUTL, self.archive).archive("restore", f"--data-dir={self.root}/restored", "--keep-revision")
        self.assertEqual(self.expected["member"]["histories"], answers(self.serve("restored")[1])["histories"])

    def test_the_page_token(self) -> None:
        _, db = self.serve("member")
        rest = list(db.changes(prefix=b"kept/", skip_gaps=True, page_token=self.expected["token_after_five"]))
        self.assertEqual(self.expected["member"]["changes"][5:], described(rest))

    def test_the_undo_plan(self) -> None:
        member, db = self.serve("member")
        ctl(member, "undo", "--resume", self.root / "undo.plan", "--yes")
        self.assertEqual([(b"held/data", b"1")], [each[:2] for each in db.range(prefix=b"held/")])
        self.assertEqual("cy", max(db.history(b"held/data"), key=lambda each: each.revision).by)

    def test_the_plan_of_an_intent(self) -> None:
        member, db = self.serve("member")
        ctl(member, "undo", "--resume", self.root / "intent.plan", "--yes")
        widget = json.loads(db.get(WIDGET).value)
        self.assertEqual(({"size": 1}, {"seen": 2}), (widget["spec"], widget["status"]))

    def test_a_plan_for_several_objects_gives_each_a_revision(self) -> None:
        """It was saved in that format after the same writes, and would have written all four together."""
        member, db = self.serve("member")
        for value, count in ("good", 2), ("bad", 4):
            for number in range(count):
                db.put(f"/registry/configmaps/shop/{number}".encode(), json.dumps({
                    "apiVersion": "v1", "kind": "ConfigMap", "data": {"a": value},
                    "metadata": {"name": str(number), "namespace": "shop", "uid": str(number)}}).encode())
        plan = shutil.copyfile(HERE / "testdata/format7-objects.plan", self.root / "objects.plan")
        start = db.get(b"/registry/configmaps/shop/3").mod_revision
        ctl(member, "undo", "--resume", plan, "--yes")
        changes = list(db.changes(prefix=b"/registry/configmaps/", after=start))
        self.assertEqual((4, 4), (len(changes), len({each.revision for each in changes})))
        self.assertEqual([{"a": "good"}] * 2,
                         [json.loads(each.value)["data"] for each in db.range(prefix=b"/registry/configmaps/")])

    def test_the_adopted_rule(self) -> None:
        self.assertEqual(self.expected["adopted"],
                         answers(self.serve("adopted", "--force-new-cluster", "--keep-revision")[1]))

    def test_a_repair_uses_the_third_copy_of_a_dictionary(self) -> None:
        before = output(STRATAUTL, "db", "export", self.root / "compressed")
        with open(self.root / "compressed/member/snap/db", "r+b") as file:
            for offset in self.expected["dictionary_offsets"]:
                file.seek(offset)
                file.write(bytes(4))
        output(STRATAUTL, "db", "check", self.root / "compressed", status=1)
        output(STRATAUTL, "db", "repair", "--data-dir", self.root / "compressed", "--to", self.root / "whole")
        self.assertEqual(before, output(STRATAUTL, "db", "export", self.root / "whole"))

    def test_the_loss_and_its_export(self) -> None:
        output(STRATAUTL, "db", "import", "--history", self.root / "history.jsonl", self.root / "imported")
        for name in "repaired", "imported":
            with strata.open(self.root / name) as db:
                self.assertEqual(self.expected[name], answers(db))
                self.assertIn("unknown", self.expected[name]["at_times"])

    def test_a_partial_revision_of_an_export(self) -> None:
        output(STRATAUTL, "db", "import", "--history", self.root / "partial.jsonl", self.root / "imported")
        with strata.open(self.root / "imported") as db:
            self.assertRaises(strata.CompactedError, db.revert, 2)
            # That export does not say whether a purge has removed the rest of the revision.
            result = db.revert(2, prefix=b"")
            self.assertEqual((result.reverted, result.uncertain, result.complete), ([2], [2], False))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
