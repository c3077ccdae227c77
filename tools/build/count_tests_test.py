"""CI's count is right for passing, failing, unbuilt, skipped and no tests."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parent / "count_tests.py"


def asked(label):
    return {"id": {"targetConfigured": {"label": label}},
            "configured": {"targetKind": "cc_test rule"}}


def ended(label, status):
    return {"id": {"testSummary": {"label": label}},
            "testSummary": {"overallStatus": status}}


class CountTests(unittest.TestCase):

    def count(self, *events, tail="", flags=()):
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            file.write("".join(json.dumps(event) + "\n" for event in events) + tail)
            file.flush()
            run = subprocess.run([sys.executable, SCRIPT, file.name, *flags], text=True,
                                 stdout=subprocess.PIPE, check=False)
        self.said = run.stdout.splitlines()
        return run.returncode, self.said[-1]

    def test_all_pass(self):
        library = {"id": {"targetConfigured": {"label": "//:c"}},
                   "configured": {"targetKind": "cc_library rule"}}
        self.assertEqual(
            self.count(library, asked("//:a"), ended("//:a", "PASSED"),
                       asked("//:b"), ended("//:b", "FLAKY")),
            (0, "2 passed, 0 failed, 0 skipped"))

    def test_one_fails(self):
        self.assertEqual(
            self.count(asked("//:a"), ended("//:a", "PASSED"),
                       asked("//:b"), ended("//:b", "TIMEOUT")),
            (1, "1 passed, 1 failed, 0 skipped"))

    def check_excerpt(self, lines, start):
        with tempfile.TemporaryDirectory() as scratch:
            log = pathlib.Path(scratch, "a b.log")
            log.write_text("".join(f"{line}\n" for line in lines))
            result = {"id": {"testResult": {"label": "//:a"}},
                      "testResult": {"status": "FAILED",
                                     "testActionOutput": [{"name": "test.log", "uri": log.as_uri()}]}}
            self.count(asked("//:a"), result, ended("//:a", "FAILED"))
        self.assertEqual(self.said[0], "from the log of //:a:")
        self.assertEqual(self.said[1:26], [f"  {line}" for line in lines[start:start + 25]])
        self.assertEqual(self.said[26:], ["failed: //:a", "0 passed, 1 failed, 0 skipped"])

    def test_a_failure_shows_its_report_or_how_its_log_ends(self):
        lines = [f"line {at}" for at in range(100)]
        self.check_excerpt(lines, 75)
        for report in ("a/b_test.cc:7: Failure", "FAIL: test_a (__main__.T.test_a)", "ERROR: setUpClass (__main__.T)",
                       "==12==ERROR: AddressSanitizer: heap-buffer-overflow", "WARNING: ThreadSanitizer: data race"):
            self.check_excerpt(lines[:10] + [report] + lines, 10)

    def count_log(self, text, flags=()):
        with tempfile.NamedTemporaryFile("w") as log:
            log.write(text)
            log.flush()
            output = {"name": "test.log", "uri": pathlib.Path(log.name).as_uri()}
            result = {"id": {"testResult": {"label": "//:a"}},
                      "testResult": {"status": "PASSED", "testActionOutput": [output]}}
            return self.count(asked("//:a"), result, ended("//:a", "PASSED"), flags=flags)

    def unittest_log(self, reason, verbosity):
        script = ("import unittest\nclass T(unittest.TestCase):\n"
                  f"    def test(self): self.skipTest({reason!r})\nunittest.main(verbosity={verbosity})")
        return subprocess.run([sys.executable, "-c", script], text=True, capture_output=True, check=True).stderr

    def test_a_skip_is_no_pass(self):
        for log, reason in (
                ("[ RUN      ] A.B\na_test.cc:7: Skipped\nneeds root\n[  SKIPPED ] A.B (0 ms)\n", "needs root"),
                (self.unittest_log("needs root", 2), "needs root"),
                (self.unittest_log("needs root", 1), "no reason given"),
                ("12: SKIPPED: needs root\n", "needs root")):
            with self.subTest(log):
                self.assertEqual(self.count_log(log), (0, "0 passed, 0 failed, 1 skipped"))
                self.assertEqual(self.said[0], "skipped: 1 of //:a: " + reason)

    def test_a_case_that_does_not_apply_is_no_skip(self):
        log = self.unittest_log("not applicable: no server", 2)
        self.assertEqual(self.count_log(log), (0, "1 passed, 0 failed, 0 skipped"))

    def test_a_skip_for_what_setup_installs_fails(self):
        log = self.unittest_log("needs MinIO: run `make setup`", 2)
        self.assertEqual(self.count_log(log), (0, "0 passed, 0 failed, 1 skipped"))
        self.assertEqual(self.count_log(log, ["--set-up"]), (1, "0 passed, 1 failed, 0 skipped"))

    def test_the_slowest_come_first(self):
        self.count(*({"id": {"testResult": {"label": label}}, "testResult": {"testAttemptDurationMillis": millis}}
                     for label, millis in (("//:a", "3000"), ("//:b", "2000"), ("//:b", "1500"))))
        self.assertEqual(self.said[:3], ["the slowest tests:", "     3.5 s  //:b", "     3.0 s  //:a"])

    def test_a_second_run_of_a_test_counts_apart(self):
        with tempfile.TemporaryDirectory() as scratch:
            second = pathlib.Path(scratch, "tsan")
            second.write_text(json.dumps(asked("//:a")))
            self.assertEqual(self.count(asked("//:a"), ended("//:a", "PASSED"), flags=[second]),
                             (1, "1 passed, 1 failed, 0 skipped"))
        self.assertEqual(self.said[0], "failed: //:a (tsan)")

    def test_what_was_not_built_has_failed(self):
        self.assertEqual(
            self.count(asked("//:a"), ended("//:a", "PASSED"), asked("//:b")),
            (1, "1 passed, 1 failed, 0 skipped"))

    def test_no_test_is_no_success(self):
        self.assertEqual(self.count(), (1, "0 passed, 0 failed, 0 skipped"))

    def test_a_killed_run_still_counts(self):
        self.assertEqual(
            self.count(asked("//:a"), ended("//:a", "PASSED"), asked("//:b"),
                       {"id": {"testSummary": {"label": "//:b"}}, "aborted": {}},
                       tail='{"id": {"testSumm'),
            (1, "1 passed, 1 failed, 0 skipped"))


if __name__ == "__main__":
    unittest.main()
