"""The tables of differential_test: certificate chains, host names and PEM files."""
import base64
import itertools
import ssl

from pki import NO_KEY_IDS, Cert, openssl

PURPOSES = ["serverAuth", "clientAuth", "anyExtendedKeyUsage", "codeSigning"]


class Chains:
    """`presented` maps a shape to what a peer sends; `anchors` go into the one CA file."""

    def __init__(self, pki):
        self.pki = pki
        self.anchors = []
        self.presented = {}
        self.root = self.anchor()
        for group in (self.leaves, self.algorithms, self.paths, self.authorities, self.constraints, self.malformed):
            group()

    def anchor(self, issuer=None, **how):
        self.anchors.append(self.pki.ca(issuer, **how))
        return self.anchors[-1]

    def add(self, shape, issuer, *sent, **how):
        self.presented[shape] = self.pki.chain(self.pki.leaf(issuer, **how), *sent)

    def leaves(self):
        for extension, values in {
            "extendedKeyUsage": [None, *PURPOSES, "critical,serverAuth,clientAuth", "msSGC"],
            "keyUsage": ["keyEncipherment,dataEncipherment", "critical,keyCertSign"],
            "nsCertType": ["server", "client", "critical,server,client"],
            "basicConstraints": ["critical,CA:TRUE"],
            "subjectAltName": [None, "IP:127.0.0.1", "DNS:LocalHost", "DNS:localhost.", "DNS:*", "DNS:local*",
                               "critical,DNS:localhost", "email:a@b.test"],
            "certificatePolicies": ["critical,1.2.3.4"],
            "1.2.3.4": ["ASN1:NULL", "critical,ASN1:NULL"],
        }.items():
            for value in values:
                self.add(f"{extension}={value}", self.root, name="localhost", **{extension: value})
        self.add("expired", self.root, days=-1)
        self.add("negative serial number", self.root, options=["-set_serial", "-5"])
        self.presented["not yet valid"] = self.pki.future_leaf(self.root)
        self.presented["version 1"] = self.pki.issue(self.root, "localhost", {}, "p256-leaf")

    def algorithms(self):
        for key in ("rsa768", "rsa1024", "rsa2048", "p384", "p521", "ed25519", "ed448"):
            self.add(f"key {key}", self.root, key=key)
        for key in ("rsa1024", "ed25519", "ed448"):
            self.add(f"CA key {key}", self.anchor(key=key))
        middle = self.pki.ca(self.root, key="secp256k1")  # etcd refuses a CA file with this curve
        self.add("intermediate key secp256k1", middle, middle)
        rsa = self.anchor(key="rsa2048")
        for digest in ("md5", "sha1", "sha224", "sha384", "sha512"):
            self.add(f"RSA with {digest}", rsa, options=["-" + digest])
        for salt in ("digest", "20"):
            self.add(f"RSA-PSS with salt {salt}", rsa,
                     options=["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:" + salt])
        self.add("ECDSA with sha1", self.root, options=["-sha1"])
        self.add("root signed with sha1", self.anchor(options=["-sha1"]))

    def paths(self):
        pki, root = self.pki, self.root
        upper = pki.ca(root)
        lower = pki.ca(upper, key="p256-lower")
        for order in itertools.permutations({"lower": lower, "upper": upper, "root": root}.items()):
            self.add("sends " + ", ".join(name for name, _ in order), lower, *(cert for _, cert in order))
        self.add("missing intermediate", lower, lower)
        stranger = pki.ca(key="p256-stranger")
        self.add("unknown authority", stranger)
        self.add("unknown authority, sent along", stranger, stranger)
        self.add("unrelated certificate in the chain", root, stranger)
        self.add("intermediate as anchor", self.anchor(stranger))
        for shape, issuer in (("leaf as anchor", stranger), ("self-signed leaf as anchor", None)):
            self.anchors.append(pki.leaf(issuer, name=shape, key="p256-pinned"))
            self.presented[shape] = self.anchors[-1]
        self.add("signed by a trusted leaf", self.anchors[-1])
        self.add("self-signed", None)
        for key in ("p256-old", "p256-new"):
            self.add(f"two CAs of one name, {key}", self.anchor(name="twin", key=key), **NO_KEY_IDS)
        self.add("forged CA of a trusted name", pki.ca(name="twin", key="p256-stranger"), **NO_KEY_IDS)
        self.add("named like its issuer", self.anchor(name="namesake"), name="namesake", **NO_KEY_IDS)
        self.anchor(name="reissued", subjectKeyIdentifier="0102")
        self.add("other key identifier", pki.ca(name="reissued", subjectKeyIdentifier="0304"))
        self.anchor(name="Case")
        self.add("issuer name in other case", pki.ca(name="case"))
        self.anchor(name="renewed", days=-1)
        self.add("expired and renewed root", self.anchor(name="renewed"))
        crossed = [pki.ca(issuer, name="crossed") for issuer in (stranger, root)]
        self.add("cross-signed, dead end first", crossed[0], crossed[0], stranger, crossed[1])
        limited = [pki.ca(root, name="limited", extendedKeyUsage=usage) for usage in ("codeSigning", None)]
        self.add("unsuitable intermediate first", limited[0], *limited)
        loop = pki.ca(pki.ca(name="ring-b", key="p256-lower"), name="ring-a")
        self.add("intermediates that sign each other", loop, loop, pki.ca(loop, name="ring-b", key="p256-lower"))

    def authorities(self):
        forms = {"expired": {"days": -1}, "CA:FALSE": {"basicConstraints": "CA:FALSE"},
                 "no basicConstraints": {"basicConstraints": None}, "no keyUsage": {"keyUsage": None},
                 "no keyCertSign": {"keyUsage": "digitalSignature"}, "nsCertType": {"nsCertType": "emailCA"},
                 "version 1": {"basicConstraints": None, "keyUsage": None},
                 "unknown critical extension": {"1.2.3.4": "critical,ASN1:NULL"},
                 **{usage: {"extendedKeyUsage": usage} for usage in PURPOSES}}
        for form, how in forms.items():
            self.add(f"root: {form}", self.anchor(**how))
            middle = self.pki.ca(self.root, **how)
            self.add(f"intermediate: {form}", middle, middle)
        for length in (0, 1):
            top = self.anchor(basicConstraints=f"CA:TRUE,pathlen:{length}")
            middle = self.pki.ca(top)
            self.add(f"pathlen {length}, no intermediate", top)
            self.add(f"pathlen {length}, one intermediate", middle, middle)
        middle = self.pki.ca(self.root, certificatePolicies="1.2.3.4", policyConstraints="requireExplicitPolicy:0")
        for policy in (None, "1.2.3.4", "1.2.3.5"):
            self.add(f"policy required, has {policy}", middle, middle, certificatePolicies=policy)

    def constraints(self):
        table = {
            "DNS:localhost,KIND;DNS:a.test": ["DNS:x.A.test", "DNS:*.a.test", "DNS:xa.test", "IP:10.0.0.1"],
            "DNS:localhost,KIND;DNS:.a.test": ["DNS:a.test", "DNS:x.a.test"],
            "IP:10.0.0.0/255.0.0.0": ["IP:10.1.2.3", "IP:11.0.0.1", "IP:::1"],
            "email:a.test": ["email:me@a.test", "email:me@b.test"],
            "email:me@a.test": ["email:me@A.test", "email:you@a.test"],
            "URI:a.test": ["URI:spiffe://x.a.test:1/p", "URI:spiffe://b.test/a.test", "URI:urn:a.test"],
        }
        for (subtrees, names), kind in itertools.product(table.items(), ("permitted", "excluded")):
            subtrees = subtrees.replace("KIND", kind) if kind == "permitted" else subtrees.split(";")[-1]
            top = self.anchor(nameConstraints=f"critical,{kind};{subtrees}")
            for name in names:
                self.add(f"{kind};{subtrees} for {name}", top, name="cn.elsewhere.test",
                         subjectAltName="DNS:localhost," + name)
        top = self.anchor(nameConstraints="excluded;DNS:a.test")
        for shape, where in (("leaf", {}), ("intermediate", {"subjectAltName": "DNS:a.test"})):
            middle = self.pki.ca(top, **where)
            self.add(f"root excludes a name of the {shape}", middle, middle,
                     subjectAltName="DNS:localhost" + ("" if where else ",DNS:a.test"))
        for critical in ("", "critical,"):
            self.add(f"{critical}dirName constraint",
                     self.anchor(nameConstraints=critical + "permitted;dirName:other", sections="[other]\nO=other\n"))

    def malformed(self):
        """Extensions that are invalid, mostly although OpenSSL decodes them, and their valid neighbors."""
        leaf = self.pki.leaf(self.pki.ca(self.root, name="malformed"), **NO_KEY_IDS)
        huge = "09" + "01" * 9  # the length and bytes of a number above 64 bits
        excluded = ["DNS:localhost.", "DNS:a..test", "DNS:..a.test", "DNS:a test", "DNS:\u00e4.test", "DNS:.",
                    "DNS:a_b.test", "IP:10.0.0.0/255.0.255.0", "IP:10.0.0.0/255.160.0.0", "IP:10.0.0.0/255.192.0.0",
                    "email:@a.test", "email:m e@a.test", "email:me.@a.test", "email:me@a.test.", "email:a.test.",
                    "email:.a.test", "URI:10.0.0.1", "URI:a.test.", "URI:.a.test"]
        for extension, values in {
            "nameConstraints": ["DER:3000", "critical,DER:3000", "DER:3002a000", "DER:3007a1053003820161",
                                "DER:3007a105300382016100", "DER:300aa108300687040a000000",
                                *("excluded;" + subtree for subtree in excluded)],
            "subjectAltName": ["DER:3000", "critical,DER:3000", "critical,RID:1.2.3", "DER:300587030a0000",
                               "DNS:\u00e4.test", "email:\u00e4@a.test", "URI:x://a..test", "URI:x://a%2etest",
                               "URI:x://[::1]:1/p"],
            "basicConstraints": ["DER:300e0101ff02" + huge],
            "keyUsage": ["DER:0500"],
            "extendedKeyUsage": ["DER:3000", "DER:30020500"],
            "certificatePolicies": ["1.2.3,1.2.3", "1.2.3,1.2.4"],
            "policyMappings": ["2.5.29.32.0:1.2.3", "1.2.3:1.2.4"],
            "policyConstraints": ["DER:300b80" + huge],
            "inhibitAnyPolicy": ["DER:02" + huge, "1"],
            "crlDistributionPoints": ["DER:0500", "URI:http://a.test/crl"],
            "authorityInfoAccess": ["DER:0500", "OCSP;URI:http://a.test"],
            "authorityKeyIdentifier": ["DER:0500"],
            "subjectKeyIdentifier": ["DER:0500"],
        }.items():
            for value in values:
                middle = self.pki.ca(self.root, name="malformed", **{extension: value})
                self.presented[f"intermediate with {extension}={value}"] = self.pki.chain(leaf, middle)
        top = self.anchor(nameConstraints="excluded;DNS:a.test,excluded;email:me@a.test")
        for name in ("DNS:a..test", "email:m e@b.test", r"email:\"me\"@a.test"):
            self.add(f"constrained name {name}", top, subjectAltName="DNS:localhost," + name)


# (SAN, host). No SAN fits the host of another row, so that one server can allow all the hosts.
HOSTS = [
    ("DNS:*.etcd", "m1.etcd"), ("DNS:*.A1.Test", "M1.a1.test"), ("DNS:*.a2.test", "a2.test"),
    ("DNS:*.a3.test", "x.y.a3.test"), ("DNS:m*.a4.test", "m1.a4.test"), ("DNS:*1.a5.test", "m1.a5.test"),
    ("DNS:x.*.a6.test", "x.y.a6.test"), ("DNS:*.*.a7.test", "x.y.a7.test"), ("DNS:*.a8.test", "m1.a8.test."),
    ("DNS:a9.test", "a9.test."), ("DNS:b1.test.", "b1.test"), ("DNS:b2.test.", "b2.test."),
    ("DNS:*.b_3.test", "etcd_1.b_3.test"), ("DNS:*.b4.test", "-x.b4.test"), ("DNS:*.b5.test", ".b5.test"),
    ("DNS:*.b6.test", "*.b6.test"), ("DNS:x.b7.test", ".b7.test"), ("DNS:*", "single"),
    ("DNS:*.b8.test", "xn--bcher-kva.b8.test"), ("DNS:10.0.0.1", "10.0.0.1"), ("IP:10.0.0.2", "10.0.0.2"),
    ("IP:10.0.0.3", "::ffff:10.0.0.3"), ("IP:::ffff:10.0.0.4", "10.0.0.4"), ("IP:fd00::5", "[FD00:0::5]"),
    ("IP:fe80::6", "fe80::6%eth0"), ("DNS:*.1.0.7", "10.1.0.7"), (None, "common.name.test"),
]


def pem_files(pki, root):
    """Maps a form to a server's files. Each holds the certificate that is returned with them."""
    cert = pki.leaf(root, key="rsa2048")
    pem, key = cert.pem, cert.key.read_text()

    def one_line(text):
        first, *body, last = text.splitlines()
        return f"{first}\n{''.join(body)}\n{last}\n"

    edits = {
        "CRLF": lambda text: text.replace("\n", "\r\n"),
        "CR": lambda text: text.replace("\n", "\r"),
        "blank lines": lambda text: text.replace("\n", "\n\n"),
        "trailing blanks": lambda text: text.replace("\n", " \t\n"),
        "no final newline": str.rstrip,
        "one long line": one_line,
        "text around": lambda text: f"Bag Attributes\n    localKeyID: 01\n{text}the end\n",
        "header": lambda text: text.replace("-----\n", "-----\nComment: mine\n\n", 1),
        "indented body": lambda text: text.replace("\n", "\n  ").replace("  -----END", "-----END"),
        "indented": lambda text: "  " + text.replace("\n", "\n  "),
        "commented out": lambda text: "#" + text,
        "after a damaged block": lambda text: text.replace("M", "!", 1) + text,
        "after an unfinished block": lambda text: text[:200] + "\n" + text,
        "byte order mark": lambda text: "\ufeff" + text,
        "glued": lambda text: text.rstrip() + root.pem,
        "UTF-16": lambda text: text.encode("utf-16"),
        "base64": lambda text: base64.b64encode(text.encode()),
        "truncated": lambda text: text[:-30],
        "empty": lambda text: "",
    }
    pairs = {f"{form} certificate": (edit(pem), key) for form, edit in edits.items()}
    pairs.update({f"{form} key": (pem, edit(key)) for form, edit in edits.items()})
    pairs.update({
        "both in one file": (key + pem, pem + key),
        "swapped": (key, pem),
        "CA first": (root.pem + pem, key),
        "DER certificate": (ssl.PEM_cert_to_DER_cert(pem), key),
        "PKCS #1 key": (pem, openssl("rsa", "-in", cert.key, "-traditional")),
        "mislabelled key": (pem, key.replace("PRIVATE KEY", "EC PRIVATE KEY")),
        "encrypted key": (pem, openssl("pkey", "-in", cert.key, "-aes128", "-passout", "pass:x")),
    })
    return cert, {form: Cert(*map(pki.write, pair)) for form, pair in pairs.items()}
