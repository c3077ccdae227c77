"""After an undo, each key is as it was, or is listed with status 7. Random writes with TTLs and leases check that."""
import json
import os
import random
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from programs import STRATACTL, run
from undo_support import UndoCase, listed

import cluster
from gateway import encoded

RANGES = 60
SHORT_S = 2
# How a version is bound, and whether that has ended by the time of the undo.
LASTING, ENDED = ["plain", "ttl", "lease"], ["short ttl", "revoked lease"]


class UndoModelTest(UndoCase):
    def write(self, versions):
        """In one revision, which it returns. A version is (value, binding); None deletes."""
        operations = [{"request_put": {"key": encoded(key), "value": encoded(version[0]), **self.bindings[version[1]]}}
                      if version else {"request_delete_range": {"key": encoded(key)}}
                      for key, version in versions.items()]
        return int(self.store.call("kv/txn", success=operations)["header"]["revision"])

    def versions(self):
        listing = run(STRATACTL, "--endpoints", self.endpoint, "--command-timeout=60s", "ttl", "-w", "plain")
        expiring = {json.loads(line)["key"] for line in listing.stdout.splitlines()}
        values = self.store.values()
        return {key: (values[key], "lease" if "lease" in record else "ttl" if key in expiring else "plain")
                for key, record in self.store.records().items()}

    def test_a_range_is_as_asked_or_the_status_says_so(self):
        store, dice = self.serve("--max-txn-ops=1000"), random.Random(1)
        self.bindings = {"plain": {}, "ttl": {"strata_ttl": 3600 * 10**9}, "lease": {"lease": store.grant()},
                         "short ttl": {"strata_ttl": SHORT_S * 10**9}, "revoked lease": {"lease": store.grant()}}
        ranges = {f"{number}/": [f"{number}/{name}" for name in "abc"] for number in range(RANGES)}
        keys = sum(ranges.values(), [])

        def draw(bindings):
            return None if dice.random() < 0.25 else (dice.choice("xy"), dice.choice(bindings))

        past = {key: draw(LASTING + ENDED) for key in keys}
        target = self.write(past)
        late = time.time() + SHORT_S + 1
        self.write({key: draw(LASTING) for key in keys if dice.random() < 0.7})
        store.call("lease/revoke", ID=self.bindings["revoked lease"]["lease"])
        cluster.wait("the deadlines", lambda: time.time() > late)

        expected, statuses = self.versions(), set()
        for prefix, selected in ranges.items():
            keep_new, left = dice.random() < 0.3, []
            for key in selected:
                if past[key] and past[key][1] in ENDED:
                    renewed = past[key][0], past[key][1].split()[1]
                    left += [key] * (expected.get(key, renewed) != renewed)
                elif past[key]:
                    expected[key] = past[key]
                elif not keep_new:
                    expected.pop(key, None)
            report = self.undo_json("--prefix", prefix, "--to", target, "--yes", *["--keep-new"] * keep_new,
                                    status=7 if left else 0)
            self.assertCountEqual(left, [key for _, key in listed(report, "not_written")])
            statuses.add(bool(left))
        self.assertEqual(expected, self.versions())
        self.assertEqual({False, True}, statuses)

    def test_a_deadline_passes_after_the_plan_or_before_the_time(self):
        store, plan = self.serve(), self.temp / "plan"
        self.bindings = {"plain": {}, "short ttl": {"strata_ttl": SHORT_S * 10**9}}
        target = self.write({key: ("old", "short ttl") for key in "ab"})
        late = time.time() + SHORT_S + 0.1
        self.write({"a": ("new", "plain")})
        self.undo_json("--exact", "a", "--to", target, "--dry-run", "--plan", plan)
        store.member.stop()
        cluster.wait("the deadlines", lambda: time.time() > late)
        store.member.start()
        self.write({"b": ("new", "plain")})

        self.undo_json("--resume", plan, "--yes", status=7)
        self.undo_json("--exact", "b", "--to", f"@{late:.3f}", "--yes")
        self.assertEqual({"a": ("new", "plain")}, self.versions())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
