"""A TLS setting of a server, a proxy or a client takes effect, or the program fails."""
import unittest

from support import STRATACTL, STRATAD, STRATAUTL, Case, server

CLIENT = ["--cert-file=certs/m.crt", "--key-file=certs/m.key"]
PEER = ["--peer-cert-file=certs/m.crt", "--peer-key-file=certs/m.key"]


def urls(kind, *schemes):
    listed = ",".join(f"{scheme}://127.0.0.1:{server.free_port()}" for scheme in schemes)
    return [f"--listen-{kind}-urls={listed}", *([f"--advertise-client-urls={listed}"] if kind == "client" else [])]


class TlsFlagsTest(Case):
    def setUp(self):
        super().setUp()
        self.all = self.certs("member", "m")

    def test_idle_flags_are_refused(self):
        https, peers = urls("client", "https"), urls("peer", "https")
        for flags, why in (
                ([*CLIENT, "--client-cert-auth", "--trusted-ca-file=certs/ca.crt"], "--client-cert-auth has no effect"),
                (CLIENT, "--cert-file has no effect.*--listen-client-urls"),
                (["--auto-tls"], "--auto-tls has no effect"),
                ([*CLIENT, "--trusted-ca-file=certs/ca.crt", *urls("metrics", "https")], "ca-file has no effect"),
                ([*urls("peer", "http"), *PEER], "--peer-cert-file has no effect.*--listen-peer-urls"),
                ([*https, *CLIENT, "--client-cert-auth"], "needs --trusted-ca-file"),
                ([*peers, *PEER, "--peer-client-cert-auth"], "needs --peer-trusted-ca-file"),
                ([*https, *CLIENT, "--client-crl-file=crl"], "--client-crl-file has no effect"),
                ([*peers, *PEER, "--peer-cert-allowed-cn=a"], "--peer-cert-allowed-cn has no effect"),
                ([*peers, "--peer-auto-tls", "--peer-client-cert-auth", "--peer-trusted-ca-file=certs/ca.crt"],
                 "cannot pass --peer-client-cert-auth")):
            for check in [], ["--check-config"]:
                self.expect(1, why, STRATAD, *check, *urls("client", "http"), *flags)

    def test_healthy_flags_are_accepted(self):
        for flags in ([*urls("client", "https"), *urls("peer", "https"), *urls("metrics", "http"), *self.all],
                      [*urls("client", "https", "http"), *urls("peer", "https", "http"), *self.all],
                      [*urls("client", "https"), *self.all],  # no peer port is opened
                      [*urls("metrics", "https"), *CLIENT],
                      [*urls("client", "https"), *urls("peer", "https"), "--auto-tls", "--peer-auto-tls"],
                      ["--client-cert-auth=false", "--cert-file=", "--trusted-ca-file=", "--bcrypt-cost=0"]):
            self.expect(0, "is valid", STRATAD, "--check-config", *flags)

    def test_login_settings_are_not_replaced_by_defaults(self):
        self.expect(2, "from 4 to 31", STRATAD, "--check-config", "--bcrypt-cost=40")
        self.expect(2, '"tll" is not an option', STRATAD, "--check-config", "--auth-token=jwt,sign-method=RS256,tll=1m")

    def test_idle_flags_of_proxies_are_refused(self):
        own = f"--listen-addr=127.0.0.1:{server.free_port()}", f"--endpoints=http://127.0.0.1:{server.free_port()}"
        for command, flags, why in (("grpc-proxy", ["--client-crl-file=crl", *CLIENT], "has no effect"),
                                    ("grpc-proxy", ["--cacert=certs/ca.crt"], "without TLS"),
                                    ("grpc-proxy", ["--insecure-skip-tls-verify", "false"], "unexpected argument"),
                                    ("gateway", ["--trusted-ca-file=certs/ca.crt"], "has no effect")):
            self.expect(1, why, STRATAD, command, "start", *own, *flags)

    def test_a_client_with_a_ca_needs_https(self):
        plain, secure = server.free_port(), server.free_port()
        files = [f"--cert-file={self.root}/certs/m.crt", f"--key-file={self.root}/certs/m.key"]
        member = self.enterContext(server.Server(STRATAD, client_port=plain, flags=[
            f"--listen-client-urls=http://127.0.0.1:{plain},https://127.0.0.1:{secure}", *files]))
        put = STRATACTL, "put", "key", "value"
        self.expect(128, "without TLS", *put, f"--endpoints=http://{member.endpoint}", "--cacert=certs/ca.crt")
        self.assertEqual(member.must("get", "key"), "")
        for endpoints in f"127.0.0.1:{secure}", f"https://127.0.0.1:{secure},http://{member.endpoint}":
            self.expect(0, "OK", *put, f"--endpoints={endpoints}", ETCDCTL_CACERT="certs/ca.crt")
        self.expect(0, "OK", *put, f"--endpoints=http://{member.endpoint}", "--cacert=", ETCDCTL_CACERT="certs/ca.crt")

    def test_an_s3_ca_needs_https(self):
        self.expect(1, "without TLS", STRATAUTL, "archive", "list", "s3://bucket/a",
                    "--archive-s3-ca-file=certs/ca.crt", f"--archive-s3-endpoint=http://127.0.0.1:{server.free_port()}",
                    AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="secret")


if __name__ == "__main__":
    unittest.main()
