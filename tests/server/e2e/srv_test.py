"""Where a cluster is, stratactl learns from DNS as etcdctl does: srv_test.py STRATAD STRATACTL

In a network of its own, whose DNS server is the test's.
"""
import os
import pathlib
import shutil
import subprocess
import sys
import unittest
from typing import Tuple

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

import certificates
import private_network
import server
from dns import A, SRV, DnsServer, Records
from server import Server

STRATACTL = os.path.abspath(sys.argv[2])
STRATAD = os.path.abspath(sys.argv[1])
PLAIN, SECURE = "_etcd-client._tcp.", "_etcd-client-ssl._tcp."


class SrvTest(unittest.TestCase):
    records: Records
    member: Server
    secure: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.records = {("m1.strata.test", A): ["127.0.0.1"]}
        DnsServer(cls.records, 53).start()
        cls.member = Server(STRATAD)
        cls.addClassCleanup(cls.member.close)
        cls.member.start()
        cls.start_secure()
        cls.say(PLAIN + "strata.test", cls.member)
        cls.say("_etcd-client-blue._tcp.strata.test", cls.member)
        cls.say(SECURE + "secure.test", cls.secure)
        cls.say(SECURE + "other.test", cls.secure)

    @classmethod
    def start_secure(cls) -> None:
        """Its certificate is for a domain, and for no host."""
        directory = server.scratch("strata-srv-")
        cls.addClassCleanup(shutil.rmtree, directory)
        cls.authority = certificates.Authority(directory / "ca")
        pair = cls.authority.issue("member", hosts=["secure.test"])
        port = server.free_port()
        cls.secure = Server(STRATAD, client_port=port, flags=[
            f"--listen-client-urls=https://127.0.0.1:{port}", f"--advertise-client-urls=https://127.0.0.1:{port}",
            f"--cert-file={pair.cert}", f"--key-file={pair.key}"])
        cls.addClassCleanup(cls.secure.close)
        cls.secure.launch()
        if not cls.secure.serves():
            raise server.ServerError(cls.secure.log_tail())

    @classmethod
    def say(cls, service: str, member: Server) -> None:
        cls.records[service, SRV] = [(member.client_port, "m1.strata.test.")]

    def run_both(self, *arguments: str) -> Tuple[int, str, str]:
        """stratactl's exit status, output and errors; the first two are etcdctl's too."""
        ended = [subprocess.run([program, *arguments], capture_output=True, text=True, timeout=60,
                                env=server.clean_environment()) for program in (server.ETCDCTL, STRATACTL)]
        self.assertEqual(ended[1].returncode, ended[0].returncode, ended[1].stderr)
        self.assertEqual(ended[1].stdout, ended[0].stdout)
        return ended[1].returncode, ended[1].stdout, ended[1].stderr

    def test_members_are_found(self) -> None:
        self.assertEqual(self.run_both("put", "a", "b", "--discovery-srv=strata.test"), (0, "OK\n", ""))
        self.assertEqual(self.run_both("get", "a", "-d", "strata.test"), (0, "a\nb\n", ""))
        self.assertEqual(self.run_both("get", "a", "-d", "strata.test", "--discovery-srv-name=blue"),
                         (0, "a\nb\n", ""))

    def test_nobody_is_there(self) -> None:
        status, _, errors = self.run_both("get", "a", "-d", "strata.test", "--discovery-srv-name=red")
        self.assertEqual(status, 1)
        self.assertIn("dns lookup errors: lookup _etcd-client-ssl-red._tcp.strata.test", errors)
        self.assertIn(" and lookup _etcd-client-red._tcp.strata.test", errors)

    def test_those_without_tls_are_left_out(self) -> None:
        status, output, errors = self.run_both("put", "a", "b", "-d", "strata.test", "--insecure-discovery=false",
                                               f"--endpoints=http://{self.member.endpoint}")
        self.assertEqual((status, output), (0, "OK\n"))
        self.assertIn("ignoring discovered insecure endpoint", errors)

    def test_a_certificate_is_for_the_domain(self) -> None:
        trusting = [f"--cacert={self.authority.cert}", "--insecure-discovery=false", "--command-timeout=3s"]
        self.assertEqual(self.run_both("put", "a", "b", "-d", "secure.test", *trusting), (0, "OK\n", ""))
        status, _, errors = self.run_both("put", "a", "b", "-d", "other.test", *trusting)
        self.assertEqual(status, 1)
        self.assertIn(", not other.test", errors)


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1])
