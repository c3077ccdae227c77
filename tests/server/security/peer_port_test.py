"""The peer port admits members, but no client of the same CA."""
import ssl
import unittest
import urllib.request

from support import STRATAD, Case, server

import cluster

# The usages and hosts of the certificates that kubeadm signs with etcd's CA.
KUBEADM = {"server": ("serverAuth,clientAuth", True), "peer": ("serverAuth,clientAuth", True),
           "healthcheck-client": ("clientAuth", False), "apiserver-etcd-client": ("clientAuth", False)}


class PeerPortTest(Case):
    def setUp(self):
        super().setUp()
        self.certs("client", "app")
        self.dir = self.root / "certs"
        for name, (usages, has_hosts) in KUBEADM.items():
            self.expect(0, "", "openssl", "req", "-x509", "-CA", "certs/ca.crt", "-CAkey", "certs/ca.key", "-nodes",
                        "-newkey", "rsa:2048", "-subj", f"/CN={name}", "-keyout", f"certs/{name}.key", "-out",
                        f"certs/{name}.crt", "-addext", "basicConstraints=critical,CA:FALSE", "-addext",
                        "keyUsage=critical,digitalSignature,keyEncipherment", "-addext", f"extendedKeyUsage={usages}",
                        *(["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"] if has_hosts else []))

    def files(self, prefix, name):
        return [f"--{prefix}cert-file={self.dir}/{name}.crt", f"--{prefix}key-file={self.dir}/{name}.key"]

    def start(self, binaries, *flags):
        trust = [f"--peer-trusted-ca-file={self.dir}/ca.crt", "--peer-client-cert-auth=true"]
        some = self.enterContext(cluster.Cluster(binaries, flags=[*self.files("peer-", "peer"), *trust, *flags],
                                                 scheme="https", level="3.5"))
        some.members[0].put("key", "value")
        return some.members[0]

    def admits(self, url, name):
        context = ssl.create_default_context(cafile=self.dir / "ca.crt")
        context.load_cert_chain(self.dir / f"{name}.crt", self.dir / f"{name}.key")
        try:
            with urllib.request.urlopen(url + "/version", context=context, timeout=60):
                return True
        except OSError:
            return False

    def test_kubeadms_certificates_beside_etcd(self):
        member = self.start([STRATAD, server.ETCD_3_5])
        self.assertEqual([name for name in (*KUBEADM, "app") if self.admits(member.peer_url, name)], ["server", "peer"])
        member.stop()
        secure = f"https://127.0.0.1:{server.free_port()}"
        member.flags += [*self.files("", "server"), f"--trusted-ca-file={self.dir}/ca.crt", "--client-cert-auth=true",
                         f"--listen-client-urls=http://{member.endpoint},{secure}"]
        member.start()
        self.assertTrue(all(self.admits(secure, name) for name in KUBEADM))

    def test_members_that_dial_with_separate_certificates(self):
        self.start([STRATAD] * 2, *self.files("peer-client-", "app"))

    def test_a_list_of_names_decides_alone(self):
        member = self.start([STRATAD], "--peer-cert-allowed-cn=peer,app")
        self.assertEqual([name for name in (*KUBEADM, "app") if self.admits(member.peer_url, name)], ["peer", "app"])


if __name__ == "__main__":
    unittest.main()
