"""member drain, member prune, members by name, auth setup and --avoid-leadership, with Strata and etcd."""
import json
import subprocess
import unittest

from programs import STRATACTL, STRATAD, run, server, start_member

import cluster

NOT_SAFE = 5
BAD_ARGUMENTS = 128
# Generous, so that a busy machine does not make a member look unhealthy.
PATIENT = "--wait=60s"


def ctl(member, *words, **variables):
    return run(STRATACTL, f"--endpoints={member.endpoint}", *words, **variables)


def names(member):
    listed = json.loads(ctl(member, "member", "list", "-w", "json").stdout)
    return sorted(one.get("name", "") for one in listed["members"])


class Case(unittest.TestCase):
    def expect(self, done, code, pattern=""):
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertRegex(done.stdout + done.stderr, pattern or "^")
        return done.stdout

    def lead(self, members, member):
        """Makes `member` the leader, by its name."""
        cluster.wait("move-leader", lambda: run(STRATACTL, f"--endpoints={members.endpoints()}", "move-leader",
                                                member.name).returncode == 0)
        cluster.wait("its leadership", lambda: members.leader() is member)


class DrainTest(Case):
    def drain_and_prune(self, binary):
        with cluster.Cluster([binary] * 3, [cluster.STEADY], level="3.5") as members:
            a, b, c = members.members
            self.lead(members, a)
            self.expect(ctl(b, "member", "drain", "m0", "--check", PATIENT), 0,
                        r"^m0 is the leader\nSafe to stop m0: the quorum is 2 of 3, and 2 other voters are healthy\n$")
            self.assertIs(members.leader(), a)
            # As a preStop hook: without a name, and with variables only.
            self.expect(run(STRATACTL, "member", "drain", PATIENT, ETCDCTL_ENDPOINTS=a.endpoint), 0,
                        r"^Moved leadership from m0 to m[12]\nSafe to stop m0")
            self.assertIsNot(members.leader(), a)
            self.expect(ctl(a, "member", "drain", "m9", PATIENT), BAD_ARGUMENTS, "the members are m0, m1, m2")

            c.stop()
            self.expect(ctl(a, "member", "drain", "m2", PATIENT), 0, "Safe to stop m2")
            report = json.loads(self.expect(ctl(a, "member", "drain", f"{b.id():x}", "--check", "-wjson"), NOT_SAFE))
            self.assertEqual((report["name"], report["safe"], report["quorum"]), ("m1", False, 2))
            self.assertIn("; m2: ", report["reason"])
            self.assertFalse(report["members"][2]["healthy_voter"])
            self.expect(ctl(a, "member", "prune", "--remove=m1"), NOT_SAFE, "no quorum.*m2: |no member serves")
            command = [STRATACTL, f"--endpoints={a.endpoint}", "member", "drain", "m1", PATIENT]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=server.clean_environment()) as waiting:
                with self.assertRaises(subprocess.TimeoutExpired):
                    waiting.wait(2.5)
                c.start()
                self.assertEqual(waiting.wait(), 0)

            self.lead(members, c)
            self.expect(ctl(c, "member", "prune", "--keep=m0", "--dry-run", PATIENT), 0,
                        r"^Would remove member m1 .*\nWould remove member m2 ")
            self.expect(ctl(c, "member", "prune", "--keep=m0,m1,m2,m3", PATIENT), 0, "^No member to remove\n$")
            self.assertNotEqual(ctl(c, "member", "prune", "--keep=m0,n1").returncode, 0)
            self.expect(ctl(c, "member", "prune", "--remove=m0,m1,m2", PATIENT), BAD_ARGUMENTS, "no voting member")
            self.assertEqual(names(a), ["m0", "m1", "m2"])
            # The only endpoint is the leader, which is removed too.
            self.expect(ctl(c, "member", "prune", "--keep=m0", PATIENT), 0,
                        r"^Removed member m1 .*\nMoved leadership from m2 to m0\nRemoved member m2 ")
            self.assertEqual(names(a), ["m0"])
            again = self.expect(ctl(a, "member", "prune", "--remove=m1,m2", "-wjson", PATIENT), 0)
            self.assertEqual(json.loads(again), {"dry_run": False, "removed": [], "error": ""})
            self.expect(ctl(a, "member", "drain", "--wait=1h"), NOT_SAFE, "the quorum is 1 of 1")

    def test_strata(self):
        self.drain_and_prune(STRATAD)

    def test_etcd(self):
        self.drain_and_prune(server.ETCD_3_5)

    def test_a_member_without_its_vote_does_not_count(self):
        # The leader grants votes once per heartbeat.
        flags = ["--election-timeout=50000", "--heartbeat-interval=10000"]
        with cluster.Cluster([STRATAD], flags=flags, level="3.5") as members:
            first = members.members[0]
            second = members.add(STRATAD, learner=False)
            second.wait("the reason", lambda: "m1: it has not received its vote yet" in
                        ctl(first, "member", "drain", "--check").stdout, 60)

    def test_a_member_with_a_full_disk_does_not_count(self):
        unshare = ["unshare", "--user", "--map-root-user", "--mount"]
        if run(*unshare, "true").returncode != 0:
            self.skipTest("needs mount namespaces")
        # The quorum needs the full member, so it keeps following the log and serving reads.
        members = cluster.Cluster([STRATAD] * 2, [cluster.STEADY], level="3.5")
        roomy, full = members.members
        full.data_dir.mkdir()
        full.wrap = [*unshare, "sh", "-c", 'mount -t tmpfs -o size=220m,mode=700 none "$0" && exec "$@"',
                     str(full.data_dir)]
        with members:
            self.lead(members, roomy)
            filled = run("nsenter", "--preserve-credentials", "--user", "--mount", f"--target={full.process.pid}",
                         "dd", "if=/dev/zero", f"of={full.data_dir}/filler", "bs=64k")
            self.assertIn("No space left", filled.stderr)
            cluster.wait("a refused put", lambda: b"have a full disk" in
                         roomy.ctl("put", "big", stdin=b"x" * (1 << 20)).stderr, 120)

            def report():
                return json.loads(self.expect(ctl(roomy, "member", "drain", "--check", "-wjson"), NOT_SAFE))
            cluster.wait("the reason", lambda: "m1: its disk is full" in report()["reason"], why=report)
            cluster.wait("m0 counts", lambda: [one["healthy_voter"] for one in report()["members"]] == [True, False])
            self.expect(ctl(roomy, "member", "prune", "--keep=m1"), NOT_SAFE, "m1: its disk is full")

    def test_avoid_leadership_next_to_etcd(self):
        members = cluster.Cluster([STRATAD, STRATAD, server.ETCD_3_5], [cluster.STEADY], level="3.5")
        small, strata, etcd = members.members
        small.flags.append("--avoid-leadership")
        with members:
            # The first by name would be the successor, did it not avoid leadership.
            self.lead(members, strata)
            report = json.loads(self.expect(ctl(etcd, "member", "drain", "m1", "-wjson", PATIENT), 0))
            self.assertEqual([one["avoids_leadership"] for one in report["members"]], [True, False, False])
            self.assertEqual([one["leader"] for one in report["members"]], [False, False, True])
            self.lead(members, strata)
            before = small.log().count("became leader")
            strata.stop()
            self.assertIs(members.leader(), etcd)
            self.assertEqual(small.log().count("became leader"), before)
            strata.start()
            for giver, heir in ((etcd, strata), (strata, etcd)):
                transfers = small.log().count("--avoid-leadership is set")
                ctl(giver, "move-leader", "m0")
                small.wait("a transfer", lambda: small.log().count("--avoid-leadership is set") > transfers)
                cluster.wait("its successor", lambda: members.leader() is heir)
            small.must("put", "a", "b")


class NamesTest(Case):
    def test_names_and_ids(self):
        members = cluster.Cluster([STRATAD], level="3.5")
        with members:
            first = members.members[0]
            # These names are hexadecimal numbers too.
            joined = []
            for name in ("b", "c", "c"):
                member = members.new_member(STRATAD, name)
                members.gone.append(member)
                cluster.wait("member add", lambda: ctl(first, "member", "add", name, "--learner",
                                                       f"--peer-urls={member.peer_url}").returncode == 0)
                listed = json.loads(ctl(first, "member", "list", "-wjson").stdout)["members"]
                member.initial = ",".join(f"{name if one['peerURLs'] == [member.peer_url] else one['ID']}="
                                          f"{one['peerURLs'][0]}" for one in listed)
                member.state = "existing"
                member.launch()
                joined.append(member)
                member.wait("its name", lambda: len([one for one in names(first) if one]) == 1 + len(joined))
                word = name if len(joined) < 3 else f"{member.id():x}"
                member.wait("promotion", lambda: ctl(first, "member", "promote", word).returncode == 0)
                member.wait("healthy", member.healthy)
            b, c, other_c = (member.id() for member in joined)
            self.expect(ctl(first, "member", "update", "b", f"--peer-urls={joined[0].peer_url}"), 0,
                        f"^Member +{b:x} updated")
            for command in (["member", "remove"], ["member", "promote"], ["member", "drain"], ["move-leader"]):
                self.expect(ctl(first, *command, "c"), BAD_ARGUMENTS,
                            f'several members are named "c"; give one of their IDs: .*{c:x}')
                self.expect(ctl(first, *command, "m1"), BAD_ARGUMENTS,
                            'no member has the name or ID "m1"; the members are b, c, c, m0')
            self.expect(ctl(first, "member", "remove", "d"), 1, "etcdserver: member not found")
            self.expect(ctl(first, "member", "remove", f"{other_c:x}"), 0, f"^Member +{other_c:x} removed from cluster")
            self.expect(ctl(first, "member", "remove", "c"), 0, f"^Member +{c:x} removed from cluster")
            # A member that has not started has no name, and may be the one that --keep lacks.
            self.expect(ctl(first, "member", "add", "d", "--learner",
                            f"--peer-urls=http://127.0.0.1:{server.free_port()}"), 0)
            self.expect(ctl(first, "member", "prune", "--keep=m0,b,d", PATIENT), 0, "^No member to remove")
            self.expect(ctl(first, "member", "prune", "--keep=m0,b", PATIENT), 0, r"^Removed member \w+\n$")
            self.assertEqual(names(first), ["b", "m0"])


class AuthSetupTest(Case):
    def set_up_twice(self, binary):
        member = start_member(binary)
        self.addCleanup(member.close)
        file = member.root / "password"
        file.write_bytes("\ufeffs3:cret\r\n \r\n".encode("utf-16-le"))
        member.must("user", "add", "root", "--no-password")
        self.expect(ctl(member, "auth", "setup"), BAD_ARGUMENTS, "needs root's password")
        self.expect(ctl(member, "auth", "setup", "--password-file", file, PATIENT), 0, "^Authentication Enabled\n$")
        root = {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": "s3:cret"}
        self.expect(ctl(member, "auth", "setup", **root), 0, "^Authentication is already enabled\n$")
        self.expect(ctl(member, "auth", "setup", "--password=guessed", PATIENT), 2, "the password is not root's")
        self.expect(ctl(member, "put", "a", "b"), 1, "user name is empty")
        self.expect(ctl(member, "put", "a", "b", **root), 0)
        self.expect(ctl(member, "member", "drain", PATIENT), 1, "user name is empty")
        self.expect(ctl(member, "member", "drain", PATIENT, **root), NOT_SAFE, "the quorum is 1 of 1")
        for content in (b"", b"\n", b"one\ntwo\n", b"x" * 5000):
            file.write_bytes(content)
            self.expect(ctl(member, "auth", "setup", "--password-file", file), BAD_ARGUMENTS, "only the password")
        return member

    def test_strata(self):
        member = self.set_up_twice(STRATAD)

        def failures():
            self.expect(ctl(member, "--user=root:guessed", "get", "a"), 2)
            return [json.loads(line) for line in member.log().splitlines() if "authentication failed" in line]
        cluster.wait("a suppressed line", lambda: any(line["suppressed-before"] for line in failures()), 60)
        self.assertEqual({line["user-name"] for line in failures()}, {"root"})
        self.assertNotIn("guessed", member.log())

    def test_etcd(self):
        self.set_up_twice(server.ETCD_3_5)


if __name__ == "__main__":
    unittest.main(verbosity=2)
