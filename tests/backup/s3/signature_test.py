"""Signatures match botocore's. Nothing is sent.

signature_test.py SIGNER
"""
import datetime
import random
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.utils

SIGNER = sys.argv.pop(1)
# What signers have got wrong: reserved characters, encoded ones, dot segments, and the order of encoded names.
PIECES = [chr(code) for code in range(1, 128)] + ["é", "日本", "😀", "%20", "%2F", "//", "/./", "/../", "a", "a"]


def text(rng, least=0):
    return "".join(rng.choices(PIECES, k=rng.randint(least, 8)))


def generate(rng):
    return {"seconds": rng.randrange(2**32), "region": rng.choice(["us-east-1", "auto", "cn-north-1"]),
            "method": rng.choice(["GET", "PUT", "DELETE"]),
            "host": rng.choice(["b.s3.test", "127.0.0.1:9000", "s3.test:8443"]), "path": "/" + text(rng),
            "body": rng.randbytes(rng.choice([0, 1, 300])),
            "query": {text(rng, 1): text(rng) for _ in range(rng.randrange(5))}}


def line_of(case):
    fields = [str(case["seconds"]), case["region"], case["method"], case["host"], case["path"], case["body"],
              *(part for pair in case["query"].items() for part in pair)]
    return ",".join((field if isinstance(field, bytes) else field.encode()).hex() for field in fields) + "\n"


def signed_by_botocore(case, credentials):
    """The path, the query's parts and the headers."""
    path = botocore.utils.percent_encode(case["path"], safe="/~")
    query = botocore.utils.percent_encode_sequence(case["query"])
    request = botocore.awsrequest.AWSRequest(case["method"], f"https://{case['host']}{path}?{query}", data=case["body"])
    if case["method"] == "PUT":
        request.headers["Content-MD5"] = botocore.utils.calculate_md5(case["body"])
        request.headers["x-amz-server-side-encryption"] = "aws:kms"
        request.headers["x-amz-server-side-encryption-aws-kms-key-id"] = "alias/k"
    with mock.patch("botocore.auth.datetime") as module:
        module.datetime.utcnow.return_value = datetime.datetime.utcfromtimestamp(case["seconds"])
        botocore.auth.S3SigV4Auth(credentials, "s3", case["region"]).add_auth(request)
    return path, sorted(query.split("&")), {name.lower(): value for name, value in request.headers.items()}


def parsed(line):
    target, *headers = line.split("\t")
    path, _, query = target.partition("?")
    return path, sorted(query.split("&")), {name.lower(): value for name, value in (h.split(": ") for h in headers)}


class Signatures(unittest.TestCase):
    def compare(self, seed, secret, token):
        rng = random.Random(seed)
        cases = [generate(rng) for _ in range(500)]
        with tempfile.NamedTemporaryFile("w", encoding="utf-8") as file:
            file.write(f"aws_access_key_id = ID\naws_secret_access_key = {secret}\naws_session_token = {token}\n")
            file.flush()
            lines = subprocess.run([SIGNER, file.name], input="".join(map(line_of, cases)), text=True, check=True,
                                   stdout=subprocess.PIPE).stdout.splitlines()
        credentials = botocore.credentials.Credentials("ID", secret, token)
        for case, line in zip(cases, lines, strict=True):
            self.assertEqual(parsed(line), signed_by_botocore(case, credentials), case)

    def test_with_a_key(self):
        self.compare(1, "wJalr/K7+bPx=", "")

    def test_with_a_session_token_and_a_secret_longer_than_a_hash_block(self):
        self.compare(2, "é x" * 30, "FwoG/ZXIv+YXdz==")


if __name__ == "__main__":
    unittest.main()
