"""A store keeps a year of configuration, and a day of counters and sessions. The process's wall clock is simulated."""
import ctypes
import datetime
import os
import subprocess
import sys
import tempfile

import stores  # sets sys.path

import strata

CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
_Atomic long simulated_days;
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += 86400 * simulated_days;
  return result;
}
"""
DAY = datetime.timedelta(days=1)
DAYS = range(0, 501, 10)


class YearTest(stores.Case):

    def open(self) -> strata.Db:
        return strata.open(self.folder / "db", keep_age=DAY, durability="none")

    def test_versions_go_at_their_age_and_no_sooner(self) -> None:
        clock = ctypes.c_long.in_dll(ctypes.CDLL(None), "simulated_days")
        clock.value = 0
        with self.open() as db:
            db.keep(b"conf/", age=365 * DAY)
            db.put(b"conf/stable", b"never edited")
        revisions = {}
        for day in DAYS:
            clock.value = day
            with self.open() as db:
                revisions[day] = db.put(b"conf/day", b"%d" % day).revision
                for number in range(20):
                    db.increment(b"counter")
                    db.put(b"session/%d" % number, os.urandom(2000))
        with self.open() as db:
            self.expect_history(db, revisions, today=500, oldest=130)  # which was replaced 360 days ago
        clock.value = 700
        with self.open() as db:
            self.expect_history(db, revisions, today=700, oldest=330)
            self.assertRaises(strata.CompactedError, db.get, b"counter", revision=revisions[480])
            self.assertLess(db.stats().live_bytes, 400_000)  # of 2 MB written

    def test_only_a_step_that_the_store_has_not_seen_ages_its_history(self) -> None:
        clock = ctypes.c_long.in_dll(ctypes.CDLL(None), "simulated_days")

        def versions() -> dict[bytes, int]:
            return {rule.prefix: rule.versions for rule in db.keep_rules()}

        def is_gone(key: bytes, revision: int) -> bool:
            try:
                db.get(key, revision=revision)
            except strata.CompactedError:
                return True
            return False

        with strata.open(self.folder / "db") as db:
            db.keep(b"conf/", age=365 * DAY)
            db.keep(b"short/", age=2)
            db.put(b"conf/a", b"1")
            db.compact(db.put(b"conf/a", b"2").revision)
            self.wait_until(lambda: versions()[b"conf/"] == 1)
            clock.value += 400
            # The rules age together, so the short one shows that the store has looked at its clock.
            first = db.put(b"short/a", b"1").revision
            db.compact(db.put(b"short/a", b"2").revision)
            self.wait_until(lambda: is_gone(b"short/a", first))
            self.assertEqual([b"2", b"1"], [change.value for change in db.history(b"conf/a")])
        with self.assertLogs("strata", "WARNING") as logs, strata.open(self.folder / "db"):
            self.wait_until(lambda: any("longer than a rule's age" in line for line in logs.output))

    def expect_history(self, db: strata.Db, revisions: dict[int, int], today: int, oldest: int) -> None:
        kept = [day for day in reversed(DAYS) if day >= oldest]
        self.wait_until(lambda: db.keep_rules()[0].versions <= len(kept) + 1)
        now = datetime.datetime.now(datetime.timezone.utc)
        self.assertEqual([(day, today - day) for day in kept],
                         [(int(change.value), (now - change.time).days) for change in db.history(b"conf/day")])
        for day in kept[1:]:
            with db.view(at=(today - day - 6) * DAY) as view:
                self.assertEqual([b"%d" % day, b"never edited"], [each.value for each in view.range(prefix=b"conf/")])
        self.assertEqual(today, (now - db.history(b"conf/stable")[0].time).days)
        self.assertRaises(strata.CompactedError, db.get, b"conf/day", revision=revisions[oldest - 10])
        self.assertRaises(strata.CompactedError, db.get, b"conf/day", at=380 * DAY)
        self.assertEqual(["too_old"], [gap.cause for gap in db.gaps(380 * DAY, prefix=b"conf/")])


def run_with_clock() -> int:
    with tempfile.TemporaryDirectory() as folder:
        library = os.path.join(folder, "simulated_clock.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=CLOCK.encode(), check=True)
        return subprocess.call([sys.executable, "-B", *sys.argv], env={**os.environ, "LD_PRELOAD": library})


if __name__ == "__main__":
    if "simulated_clock" not in os.environ.get("LD_PRELOAD", ""):
        sys.exit(run_with_clock())
    stores.main()
