"""Counts the tests of Bazel runs: count_tests.py BUILD_EVENTS... [--set-up]

The labels of each file after the first get its name as a suffix. Prints the slowest tests, a part of the logs
of failed tests, what was skipped and why, then "N passed, N failed, N skipped". A test
that was asked for and has no passing result (not built, timed out, never started) has failed. A test that skipped
any case is skipped, unless the reason starts with "not applicable". With --set-up, a test has failed if its reason
names `make setup`. The exit code is 0 if at least one test ran and none failed.
"""
import collections
import json
import os
import re
import sys
import urllib.parse

LOGS_MAX, LINES_MAX, LINE_MAX = 5, 25, 300  # of failed tests
SLOWEST = 10
# How googletest, unittest with verbosity=2 and plain scripts give the reason of a skip.
SKIP = re.compile(r"""^\S+: Skipped\n(.*)|\.\.\. skipped ['"](.*)['"]$|^(?:\S+: )?SKIPPED: (.*)""", re.MULTILINE)
# How googletest, unittest and the sanitizers begin the report of a failure.
FAILURE = re.compile(r"^\S+:\d+: Failure$|^(FAIL|ERROR): \w+ \(|(ERROR|WARNING): \w+Sanitizer|: runtime error: ")
UNITTEST_SKIPS = re.compile(r"^OK \(.*skipped=(\d+)", re.MULTILINE)


def read_events(path):
    """The events of the file; a run that was killed may leave half a line."""
    events = []
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            try:
                events.append(json.loads(line))
            except ValueError:
                continue
    return events


def read_runs(paths):
    events = read_events(paths[0])
    for path in paths[1:]:
        for event in read_events(path):
            for name in event["id"].values():
                if "label" in name:
                    name["label"] += f" ({os.path.basename(path)})"
            events.append(event)
    return events


def print_slowest(events):
    """The shards of a test are added up."""
    millis = collections.Counter()
    for event in events:
        if "testAttemptDurationMillis" in event.get("testResult", {}):
            millis[event["id"]["testResult"]["label"]] += int(event["testResult"]["testAttemptDurationMillis"])
    if len(millis) > 1:
        print("the slowest tests:")
        for label, taken in millis.most_common(SLOWEST):
            print(f"{taken / 1000:8.1f} s  {label}")


def outcomes(events):
    """A dict from each test's label to whether it passed."""
    passed = {}
    for event in events:
        name = event["id"]
        if "targetConfigured" in name:
            kind = event.get("configured", {}).get("targetKind", "")
            if kind.endswith("_test rule"):
                passed.setdefault(name["targetConfigured"]["label"], False)
        elif "testSummary" in name:
            # There is none of a test that was running when the run was ended.
            status = event.get("testSummary", {}).get("overallStatus")
            label = name["testSummary"]["label"]
            passed[label] = status in ("PASSED", "FLAKY")
    return passed


def logs(events, passing):
    """A dict from each test's label to the paths of the logs of its runs that passed, or of the others."""
    paths = collections.defaultdict(list)
    for event in events:
        if "testResult" not in event or (event["testResult"].get("status") == "PASSED") != passing:
            continue
        for output in event["testResult"].get("testActionOutput", []):
            if output["name"] == "test.log" and output.get("uri", "").startswith("file://"):
                paths[event["id"]["testResult"]["label"]].append(urllib.parse.unquote(output["uri"][len("file://"):]))
    return paths


def excerpt(path):
    """The lines of a log from its first failure, or else its last lines."""
    try:
        with open(path, encoding="utf-8", errors="replace") as log:
            lines = [line.rstrip("\n")[:LINE_MAX] for line in log]
    except OSError as error:
        return [str(error)]
    first = next((at for at, line in enumerate(lines) if FAILURE.search(line)), None)
    return lines[-LINES_MAX:] if first is None else lines[first:first + LINES_MAX]


def skips(paths):
    """How many cases these logs show as skipped, by reason."""
    reasons = collections.Counter()
    for path in paths:
        with open(path, encoding="utf-8", errors="replace") as log:
            text = log.read()
        given = ["".join(groups) for groups in SKIP.findall(text)]
        unexplained = sum(map(int, UNITTEST_SKIPS.findall(text))) - len(given)
        reasons.update(reason or "no reason given" for reason in given + [""] * unexplained
                       if not reason.startswith("not applicable"))
    return reasons


def main():
    events = read_runs([path for path in sys.argv[1:] if path != "--set-up"])
    print_slowest(events)
    passed = outcomes(events)
    failed = sorted(label for label, ok in passed.items() if not ok)
    written = logs(events, passing=False)
    for label in [label for label in failed if label in written][:LOGS_MAX]:
        print(f"from the log of {label}:", *excerpt(written[label][-1]), sep="\n  ")
    skipped = 0
    for label, paths in sorted(logs(events, passing=True).items()):
        reasons = skips(paths) if passed.get(label) else {}
        for reason, count in reasons.items():
            print(f"skipped: {count} of {label}: {reason}")
        if "--set-up" in sys.argv and any("`make setup`" in reason for reason in reasons):
            failed.append(label)
        elif reasons:
            skipped += 1
    for label in failed:
        print("failed:", label)
    print(f"{len(passed) - len(failed) - skipped} passed, {len(failed)} failed, {skipped} skipped")
    return 0 if passed and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
