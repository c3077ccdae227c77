"""A standby hides the keys that it cannot delete: standby_expiry_test.py STRATAD STRATACTL"""
import itertools
import os
import pathlib
import subprocess
import sys
import time

STRATACTL = os.path.abspath(sys.argv.pop(2))
sys.path.insert(0, str(pathlib.Path(os.path.abspath(sys.argv[0])).parents[2] / "library/bindings"))

import stores  # sets sys.path

import cluster
import strata

KEYS = [b"k%04d" % number for number in range(5000)]  # more than one piece of a stream
# The first and the last key, and more adjacent ones than a page has.
EXPIRING = KEYS[:2] + KEYS[3:400] + KEYS[4090:4100] + KEYS[-1:]
LASTING = sorted(set(KEYS) - set(EXPIRING))
TTL_SECONDS = 5


def ctl(member, *arguments):
    return subprocess.check_output([STRATACTL, "--endpoints", member.endpoint, "--command-timeout=60s", *arguments])


class StandbyExpiryTest(stores.Case):

    def start(self, name, *flags):
        member = cluster.Member(stores.STRATAD, name, flags=flags, level=None)
        member.initial = f"{name}={member.peer_url}"
        self.addCleanup(member.close)
        member.start()
        return member

    def archive_keys(self):
        """Returns their revision."""
        primary = self.start("primary", f"--archive-url={self.folder.as_uri()}", "--max-txn-ops=1000")
        with strata.connect(primary.endpoint, call_timeout=stores.PATIENCE) as db:
            db.load(dict.fromkeys(LASTING, b"v"))
            db.put(LASTING[0], b"v", ttl=3600)
            earliest = time.monotonic() + TTL_SECONDS
            revision = db.txn(then=[strata.Put(key, b"old", ttl=TTL_SECONDS) for key in EXPIRING]).revision
        primary.stop()
        if time.monotonic() > earliest:
            self.skipTest("the test stalled, so the primary may have deleted the keys")
        return revision

    def check_present(self, member, db):
        for get in db.get, db.get_with_deadline:
            self.assertEqual([False, True], [get(key) is not None for key in (EXPIRING[0], LASTING[0])])
        self.assertEqual(LASTING, [record.key for record in db.iterator()])
        self.assertEqual(len(LASTING), db.range(prefix=b"k", count_only=True).count)
        for limit in 1, 2, len(LASTING):
            found = db.range(prefix=b"k", limit=limit)
            self.assertEqual((LASTING[:limit], len(LASTING), limit < len(LASTING)),
                             ([record.key for record in found.records], found.count, found.more))
        for limit, stream in itertools.product((0, 2, 4200), ([], ["--stream"])):
            listed = ctl(member, "get", "--prefix", "k", "--keys-only", f"--limit={limit}", *stream).split()
            self.assertEqual(LASTING[:limit or None], listed)
        self.assertEqual(LASTING[:-3:-1],
                         ctl(member, "get", "--prefix", "k", "--keys-only", "--order=DESCEND", "--limit=2").split())
        done = db.txn(when=[strata.Compare(EXPIRING[0], "version", "==", 0),
                            strata.Compare(None, "value", "==", b"v", prefix=b"k")],
                      then=[strata.Range(EXPIRING[0])])
        self.assertEqual((True, []), (done.succeeded, done.responses[0].records))
        self.assertFalse(db.txn(when=[strata.Compare(EXPIRING[0], "value", "==", b"old")]).succeeded)

    def test_it_reads_the_same_before_and_after_its_promotion(self):
        revision = self.archive_keys()
        standby = self.start("standby", f"--standby-of={self.folder.as_uri()}")
        with strata.connect(standby.endpoint, call_timeout=stores.PATIENCE) as db:
            self.wait_until(lambda: db.revision() == revision and db.get(EXPIRING[-1]) is None)
            self.check_present(standby, db)
            self.assertEqual((revision, len(KEYS)), (db.revision(), db.range(prefix=b"k", revision=revision).count))
        ctl(standby, "standby", "promote", "--force")
        with strata.connect(standby.endpoint, call_timeout=stores.PATIENCE) as db:
            self.wait_until(lambda: db.range(prefix=b"k", revision=db.revision()).count == len(LASTING))
            self.check_present(standby, db)


if __name__ == "__main__":
    stores.main()
