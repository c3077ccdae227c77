"""Runs store_suite.cc against MinIO, over TLS with a private CA.

store_test.py SUITE [GTEST_FLAG...]
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness"))
import private_network
import s3_server


def add_profiles(s3):
    policy = {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:PutObject"], "Resource": ["arn:aws:s3:::backup/session/*"]}]}
    session = s3.new_client("sts").assume_role(RoleArn="arn:minio:iam:::role/test", RoleSessionName="test",
                                               Policy=json.dumps(policy))["Credentials"]
    profiles = {"wrong-secret": (s3_server.ACCESS_KEY, "hunter2", ""), "wrong-key": ("unknown", "hunter2", ""),
                "session": (session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"])}
    with open(s3.credentials_file, "a") as file:
        for name, (key, secret, token) in profiles.items():
            file.write(f"[{name}]\naws_access_key_id={key}\naws_secret_access_key={secret}\n"
                       f"aws_session_token={token}\n")


@s3_server.needed
class Store(unittest.TestCase):
    def test_suite(self):
        private_network.HOSTS.write_text(f"127.0.0.1 localhost {s3_server.DOMAIN} backup.{s3_server.DOMAIN}\n")
        # On the default port, which the signed Host header must omit.
        with s3_server.S3Server(port=443) as s3:
            s3.client.create_bucket(Bucket="backup")
            add_profiles(s3)
            given = {"S3_ENDPOINT": "https://" + s3_server.DOMAIN, "S3_REGION": s3_server.REGION,
                     "S3_CA_FILE": str(s3.authority.cert), "S3_CREDENTIALS_FILE": str(s3.credentials_file)}
            self.assertEqual(subprocess.run(sys.argv[1:], env={**os.environ, **given}).returncode, 0)


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1], warnings="ignore", verbosity=2)
