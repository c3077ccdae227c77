"""Files outside the data directory stall: the audit log, the keys and the archive."""
import json
import ssl
import unittest
import urllib.request

import stalls
import cluster
import server
from certificates import Authority
from gateway import encoded


class StalledFiles(stalls.Case):
    def test_the_audit_log(self):
        member = self.single(f"--audit-log={self.root}/audit.log", "--audit-log-level=writes")
        with self.disk.stalled("/audit.log"):
            self.write(member)
            self.await_log(member, '"thread":"audit"')
            self.await_ready(member)
            self.check_stops(member)
        self.assertIn("the disk of the audit log does not respond", member.log())

    def test_the_archive(self):
        archive = self.root / "backup"
        archive.mkdir()
        member = self.single(f"--archive-url=file://{archive}")
        with self.disk.stalled(archive):
            self.write(member)
            self.await_log(member, '"thread":"archive')
            self.write(member)
            self.assertEqual(member.page("/metrics")[0], 200)
            self.await_ready(member)
            self.assertIn(member.stop(stalls.STOP_S), (0, 1))
        member.start(stalls.PATIENCE_S)
        self.assertEqual(member.must("get", "k49", "--print-value-only"), "v\n")

    def test_a_leader_that_waits_for_its_archive_gives_up_its_role_before_it_exits(self):
        archive = self.root / "backup"
        archive.mkdir()
        some = self.three(f"--archive-url=file://{archive}")
        leader = some.leader()
        with self.disk.stalled(archive):
            self.write(leader)
            self.await_log(leader, '"thread":"archive')
            leader = some.leader()
            follower = some.follower()
            old = follower.ask("maintenance/status", {})["leader"]
            leader.process.terminate()
            follower.wait("a new leader", lambda: follower.ask("maintenance/status", {}).get("leader", old) != old,
                          stalls.PATIENCE_S)
            self.assertIsNone(leader.process.poll(), "the others have waited for an election")

    def test_the_keys_of_tokens(self):
        secret = self.root / "jwt.key"
        secret.write_text("s" * 64)
        member = self.single(f"--auth-token=jwt,sign-method=HS256,priv-key={secret}")
        member.must("user", "add", "root:secret")
        member.must("user", "grant-role", "root", "root")
        member.must("auth", "enable")
        member.user = "root:secret"
        with self.disk.stalled(secret):
            member.wait("the warning", lambda: member.must("put", "k", "v") and "does not respond" in member.log())
            member.must("put", "k", "v")
            self.check_stops(member)


class StalledCertificates(stalls.Case):
    def setUp(self):
        super().setUp()
        self.authority = Authority(self.root / "certificates")
        self.pair = self.authority.issue("member", hosts=["127.0.0.1"])
        self.port = server.free_port()

    def serve_tls(self, *flags):
        member = self.new(f"--cert-file={self.pair.cert}", f"--key-file={self.pair.key}", *flags)
        member.flags.append(f"--listen-client-urls=http://{member.endpoint},https://127.0.0.1:{self.port}")
        member.start(stalls.PATIENCE_S)
        return member

    def put_over_tls(self):
        context = ssl.create_default_context(cafile=self.authority.cert)
        context.load_cert_chain(*self.pair)
        body = json.dumps({"key": encoded("k")}).encode()
        with urllib.request.urlopen(f"https://127.0.0.1:{self.port}/v3/kv/put", body, stalls.PATIENCE_S,
                                    context=context) as response:
            self.assertIn("header", json.load(response))

    def test_new_connections_use_the_previous_certificates(self):
        member = self.serve_tls()
        with self.disk.stalled(self.authority.directory):
            self.put_over_tls()
            self.put_over_tls()
            self.await_log(member, f"{self.pair.cert}: the file system does not respond")
            self.assertEqual(member.page("/metrics")[0], 200)
            self.await_ready(member)
            self.check_stops(member)

    def test_with_a_revocation_list_they_are_rejected(self):
        revoked = self.authority.directory / "revoked.crl"
        self.authority.write_crl(revoked)
        member = self.serve_tls(f"--client-crl-file={revoked}", f"--trusted-ca-file={self.authority.cert}")
        with self.disk.stalled(revoked):
            self.assertRaises(OSError, self.put_over_tls)
            self.await_unready(member, str(revoked))
        self.await_ready(member)
        self.put_over_tls()

    def test_members_dial_a_peer_that_has_restarted(self):
        flags = [f"--peer-cert-file={self.pair.cert}", f"--peer-key-file={self.pair.key}",
                 f"--peer-trusted-ca-file={self.authority.cert}"]
        some = cluster.Cluster([stalls.STRATAD] * 3, flags=flags, level=None, scheme="https")
        restarted, *others = some.members
        for member in others:
            member.wrap = self.disk.wrap
        with some, self.disk.stalled(self.authority.directory):
            self.check_stops(restarted)
            restarted.start(stalls.PATIENCE_S)
            self.write(restarted)


if __name__ == "__main__":
    unittest.main()
