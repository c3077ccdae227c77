"""stratad refuses to start rather than ignore a setting about security or the archive."""
import unittest

from support import STRATAD, Case

TLS = """\
listen-client-urls: https://127.0.0.1:2379
client-transport-security:
  cert-file: certs/m.crt
  key-file: certs/m.key
"""
CHECKS = "  client-cert-auth: yes\n  trusted-ca-file: certs/ca.crt\n"


class IgnoredSettingsTest(Case):
    def setUp(self):
        super().setUp()
        self.certs("member", "m")

    def check(self, status, pattern, file, *flags, **variables):
        if file is not None:
            (self.root / "strata.yaml").write_text(file)
            flags += ("--config-file=strata.yaml",)
        self.expect(status, pattern, STRATAD, "--check-config", *flags, **variables)

    def test_beside_a_file(self):
        for flag in ("--client-cert-auth", "--archive-url=file:///a", "--audit-log=audit", "--bcrypt-cost=12",
                     "--cert-file=other", "--replication-url=postgres://db", "--listen-peer-urls=https://127.0.0.1:1"):
            name, _, value = flag.partition("=")
            self.check(1, f"^{name} would be ignored", TLS, flag)
            variable = "ETCD_" + name[2:].upper().replace("-", "_")
            self.check(1, f"{variable} would be ignored", TLS, **{variable: value or "true"})
        self.check(2, "use --config-file", None, "--config=strata.yaml")

    def test_repeated_and_harmless_settings_beside_a_file(self):
        self.check(0, "", TLS + CHECKS, "--client-cert-auth=1", "--cert-file=certs/m.crt", "--peer-cert-file=",
                   "--auto-tls=false", "--tls-min-version=TLS1.2", "--name=other", "--bcrypt-cost=4",
                   ETCD_TRUSTED_CA_FILE="certs/ca.crt", ETCD_DATA_DIR="other")

    def test_in_a_file(self):
        for more, why in (("  client-cert-auht: true\n", "did you mean client-cert-auth"),
                          ("  ca-file: certs/ca.crt\n", "did you mean trusted-ca-file"),
                          ("peer-transport-securty:\n  auto-tls: true\n", "is unknown"),
                          ("archvie-url: file:///a\n", "did you mean archive-url"),
                          (CHECKS + "client-cert-auth: false\n", "set again"),
                          ("---\nclient-cert-auth: true\n", "second YAML document")):
            self.check(1, why, TLS + more)
        for more in (CHECKS + "  ca-file: certs/ca.crt\n", CHECKS + "client-cert-auth: true\n", "nmae: a\n",
                     "peer-transport-security:\n  peer-client-cert-auth: false\n  ca-file: ''\n",
                     "---\n# no cert-file\nname: b\n"):
            self.check(0, "", TLS + more)

    def test_variables(self):
        self.check(1, "rename it to ETCD_CLIENT_CERT_AUTH", None, ETCD_CLIENT_CERT_AUHT="true")
        self.check(1, "--audit-log has another value", None, "--audit-log=", ETCD_AUDIT_LOG="audit")
        self.check(0, "", None, "--audit-log=audit", "--name=a", ETCD_AUDIT_LOG="audit", ETCD_NAME="b")
        # Kubernetes sets the first four for services, and scripts use the others.
        others = ("PORT", "SERVICE_HOST", "CLIENT_PORT", "ARCHIVE_PORT", "CERT", "KEY", "CA_FILE", "ROOT_PASSWORD")
        self.check(0, "", None, **{f"ETCD_{name}": "x" for name in others})


if __name__ == "__main__":
    unittest.main()
