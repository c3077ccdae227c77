"""CI's seeds of the simulated sites: whole_test.py WHOLE. `make soak` runs fresh ones."""
import os
import subprocess
import sys
import unittest

WHOLE = os.path.abspath(sys.argv.pop(1))
# These are enough to reach every pair of features and faults.
SEEDS = {"embedded": 150, "cluster": 80}
CRASH_SEEDS = 16
LONG_WRITES = ("contended transactions", "exclusive transactions", "a large batch", "a large delete", "a sorted load")


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([WHOLE, *arguments], capture_output=True, text=True, errors="replace", check=False)


def evict(path: str) -> None:
    """Makes the next run read this program from the disk, which must not change what it does."""
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class WholeTest(unittest.TestCase):

    def test_nothing_is_wrong_and_every_pair_is_reached(self) -> None:
        for site, seeds in SEEDS.items():
            with self.subTest(site):
                done = run(site, f"--seeds={seeds}", "--all-pairs")
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_long_write_survives_crashes_in_its_middle(self) -> None:
        done = run("crashes", f"--seeds={CRASH_SEEDS}", "--trace")
        self.assertEqual(done.returncode, 0, done.stdout[-10_000:] + done.stderr)
        wanted = {f"{fault} in the middle of {write}" for fault in ("a kill", "a power loss") for write in LONG_WRITES}
        wanted |= {"in the flush of a large batch", "in the flush of a large delete"}
        self.assertEqual({crash for crash in wanted if crash not in done.stdout}, set(), "these are not reached")

    def test_a_seed_repeats_its_run(self) -> None:
        for site in SEEDS:
            with self.subTest(site):
                evict(WHOLE)
                first, again = (run(site, "--seeds=4", "--trace").stdout for _ in range(2))
                self.assertGreater(first.count("\n"), 1000)
                self.assertTrue(first == again, "the traces differ")

    def test_a_hole_in_the_workload_is_named(self) -> None:
        done = run("embedded", "--all-pairs")
        self.assertEqual(done.returncode, 1)
        self.assertIn("not reached: ", done.stdout)


if __name__ == "__main__":
    unittest.main()
