"""Promotions of learners while auth is on: promotion_test.py STRATAD"""
import os
import pathlib
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import certificates
import cluster
import server
from gateway import Gateway

STRATAD = os.path.abspath(sys.argv.pop(1))


class Secured(unittest.TestCase):
    """Two voters, of which the second follows and also serves clients with certificates."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.authority = certificates.Authority(server.scratch("strata-promotion-") / "ca")
        cls.pairs = {name: cls.authority.issue(name, hosts=["127.0.0.1"]) for name in ("root", "ann")}
        cls.tls_url = f"https://127.0.0.1:{server.free_port()}"
        cls.some = cluster.Cluster([STRATAD] * 2, level="3.5", flags=["--election-timeout=3000"])
        cls.leader, cls.follower = cls.some.members
        cls.follower.flags += [
            f"--listen-client-urls=http://{cls.follower.endpoint},{cls.tls_url}", "--client-cert-auth",
            f"--cert-file={cls.pairs['root'].cert}", f"--key-file={cls.pairs['root'].key}",
            f"--trusted-ca-file={cls.authority.cert}"]
        cls.enterClassContext(cls.some)
        cls.some.leader().must("move-leader", f"{cls.leader.id():x}")
        for name in ("root", "ann"):
            cls.leader.ask("auth/user/add", {"name": name, "password": "pw"})
        cls.leader.ask("auth/user/grant", {"user": "root", "role": "root"})
        cls.leader.ask("auth/enable", {})
        for member in cls.some.members:
            member.user = "root:pw"

    def setUp(self) -> None:
        self.learner = self.some.add(STRATAD)
        self.addCleanup(self.remove_learner)
        self.leader.wait("a started learner", lambda: self.record().get("name"), 60)

    def remove_learner(self) -> None:
        self.leader.wait("the removal", lambda: self.leader.ctl(
            "member", "remove", f"{self.learner.member_id:x}").returncode == 0)
        self.some.members.remove(self.learner)
        self.learner.close()

    def token(self, name: str) -> str:
        return self.follower.ask("auth/authenticate", {"name": name, "password": "pw"})["token"]

    def record(self) -> dict:
        self.leader.must("get", "k")  # it has now applied all changes
        return self.some.listed(self.learner.peer_url)["member"]

    def at_peer_port(self, path: str, token: str) -> tuple[int, str]:
        return Gateway(self.leader.peer_port).call("POST", f"/members/{path}/{self.learner.member_id}", {},
                                                   {"Authorization": token} if token else {})

    def test_the_peer_port_needs_the_token_of_root(self) -> None:
        self.leader.wait("a learner that is ready", lambda: self.at_peer_port("check-promotion", "")[0] == 200)
        for token, status, text in (("", 401, "send it to the leader"), ("forged.1", 401, "invalid auth token"),
                                    ("forged.999999", 401, "invalid auth token"),
                                    (self.token("ann"), 403, "permission denied")):
            refusal = self.at_peer_port("promote", token)
            self.assertEqual(refusal[0], status, refusal)
            self.assertIn(text, refusal[1])
        self.assertTrue(self.record().get("isLearner"))
        token = "Bearer " + self.token("root")
        self.leader.wait("the promotion", lambda: self.at_peer_port("promote", token)[0] == 200)
        self.assertFalse(self.record().get("isLearner"))

    def test_a_follower_forwards_the_token(self) -> None:
        self.some.promote(self.learner, through=self.follower)
        self.assertFalse(self.record().get("isLearner"))

    def test_a_follower_promotes_for_the_certificate_of_root(self) -> None:
        def promote(name: str, member_id: int) -> str:
            done = subprocess.run(
                [server.ETCDCTL, f"--endpoints={self.tls_url}", f"--cacert={self.authority.cert}",
                 f"--cert={self.pairs[name].cert}", f"--key={self.pairs[name].key}", "--command-timeout=30s",
                 "member", "promote", f"{member_id:x}"], capture_output=True, text=True, env=server.clean_environment())
            return done.stdout + done.stderr

        self.assertIn("permission denied", promote("ann", self.learner.member_id))
        self.assertIn("member not found", promote("root", 404))
        self.follower.wait("the promotion", lambda: "promoted" in promote("root", self.learner.member_id))
        self.assertFalse(self.record().get("isLearner"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
