"""The progress of a long step, at both ends of a snapshot transfer: progress_test.py STRATAD STRATACTL"""
import functools
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server

STRATACTL = os.path.abspath(sys.argv.pop(2))
STRATAD = os.path.abspath(sys.argv.pop(1))

AMOUNTS = r" [0-9a-f]+: [\d.]+ MiB of [\d.]+ MiB \(\d+%\), about [\dhms]+ left"


def status(member: cluster.Member) -> str:
    return subprocess.run([STRATACTL, f"--endpoints={member.endpoint}", "endpoint", "status"], capture_output=True,
                          text=True, env=server.clean_environment(), timeout=60).stderr


def console(through: cluster.Member, member: cluster.Member) -> str:
    code, body = through.page(f"/console/status?member={member.id():x}")
    return " ".join(step["text"] for step in json.loads(body).get("steps", [])) if code == 200 else ""


class ProgressTest(unittest.TestCase):
    def test_a_snapshot_transfer_is_shown_with_an_estimate(self) -> None:
        # The transfer would take over two minutes, and only if the rate holds is it seen at all.
        flags = ["--snapshot-send-bytes-per-second=150000", "--snapshot-send-compressed=false", "--snapshot-count=10",
                 "--snapshot-catchup-entries=1"]
        some = self.enterContext(cluster.Cluster([STRATAD], flags=flags, level="3.5"))
        leader = some.members[0]
        for number in range(100):
            leader.put(f"key{number}", "v" * 200_000)
        leader.wait("a raft snapshot", lambda: "saved snapshot to disk" in leader.log(), 60)
        learner = some.new_member(STRATAD, "learner")
        some.members.append(learner)
        leader.must("member", "add", learner.name, "--learner", f"--peer-urls={learner.peer_url}",
                    "--command-timeout=60s")
        learner.initial, learner.state = some.initial_cluster(some.members), "existing"
        learner.launch()
        for member, step in ((leader, "sending a snapshot to"), (learner, "receiving a snapshot from")):
            for place, show in (("log", cluster.Member.log), ("status", status),
                                ("console", functools.partial(console, leader))):
                member.wait(f"{step}, in the {place}", lambda: re.search(step + AMOUNTS, show(member)), 60)


if __name__ == "__main__":
    unittest.main()
