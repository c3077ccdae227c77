"""The S3 part of docs/backup.md, with MinIO's Object Lock, KMS and STS, in a network that has only loopback.

bucket_test.py STRATAD STRATAUTL [TEST...]
"""
import base64
import json
import os
import pathlib
import re
import sys
import tempfile
import unittest
from unittest import mock

import botocore.exceptions

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "harness")]

import cluster
import harness
import issuer
import private_network
import s3_server
import server

STRATAD, STRATAUTL = map(os.path.abspath, sys.argv[1:3])
KMS_KEY = "backup-key"
KMS_HEADER = "x-amz-server-side-encryption-aws-kms-key-id"


@s3_server.needed
class BucketTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.issuer = issuer.Issuer(cls.folder, cls.exchange)
        cls.s3 = cls.enterClassContext(s3_server.S3Server(region="us-east-1", settings={
            "MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{base64.b64encode(bytes(32)).decode()}",
            "MINIO_IDENTITY_OPENID_CONFIG_URL": cls.issuer.url + "/configuration",
            "MINIO_IDENTITY_OPENID_CLIENT_ID": issuer.AUDIENCE, "MINIO_IDENTITY_OPENID_ROLE_POLICY": "readwrite"}))
        cls.sts = cls.s3.new_client("sts")
        cls.role = cluster.wait("the role", lambda: re.search(r"arn:minio:iam:\S+role/[\w-]+",
                                                              (cls.s3.directory / "log").read_text()))[0]

    @classmethod
    def exchange(cls, token: str) -> tuple[int, dict]:
        """As the agent of EKS Pod Identity does."""
        try:
            session = cls.sts.assume_role_with_web_identity(RoleArn=cls.role, RoleSessionName="agent",
                                                            WebIdentityToken=token)["Credentials"]
        except botocore.exceptions.ClientError as error:
            return 400, error.response["Error"]
        return 200, {"AccessKeyId": session["AccessKeyId"], "SecretAccessKey": session["SecretAccessKey"],
                     "Token": session["SessionToken"], "Expiration": session["Expiration"].isoformat()}

    def start(self, bucket: str, *flags: str, **variables: str) -> server.Server:
        others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        self.enterContext(mock.patch.dict(os.environ, others, clear=True, AWS_ENDPOINT_URL=self.s3.endpoint,
                                          AWS_CA_BUNDLE=str(self.s3.authority.cert), **variables))
        destination = self.enterContext(harness.Destination())
        destination.url, destination.access_flags = f"s3://{bucket}/prod", flags
        self.tool = harness.Tool(STRATAUTL, destination)
        return self.enterContext(server.Server(STRATAD, flags=[*destination.flags(), "--archive-retention=2w"]))

    def check_restore(self, member: server.Server) -> None:
        member.put("key", "last")
        harness.wait_archived(member)
        self.tool.archive("verify")
        self.assertEqual([b"last"], [base64.b64decode(row[0]) for row in self.tool.state().keys.values()])

    def heads(self, bucket: str) -> list[dict]:
        return [self.s3.client.head_object(Bucket=bucket, Key=one["Key"], VersionId=one["VersionId"])
                for one in self.s3.client.list_object_versions(Bucket=bucket)["Versions"]]

    def test_object_lock_keeps_a_deleted_archive(self) -> None:
        client = self.s3.client
        client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        client.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        member = self.start("locked", *self.s3.flags())
        self.check_restore(member)
        member.stop()
        self.assertEqual({"COMPLIANCE"}, {head["ObjectLockMode"] for head in self.heads("locked")})
        markers = {one["Key"]: client.delete_object(Bucket="locked", Key=one["Key"])["VersionId"]
                   for one in client.list_objects_v2(Bucket="locked")["Contents"]}
        self.assertRaises(server.ServerError, self.tool.state)
        for key, marker in markers.items():
            client.delete_object(Bucket="locked", Key=key, VersionId=marker)
        self.assertEqual(1, len(self.tool.state().keys))

    def test_a_policy_that_requires_a_kms_key(self) -> None:
        self.s3.client.create_bucket(Bucket="kms")
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::kms*"},
            {"Effect": "Deny", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::kms/*",
             "Condition": {"Null": {"s3:" + KMS_HEADER: True}}}]}
        session = self.sts.assume_role_with_web_identity(RoleArn=self.role, RoleSessionName="test",
                                                         WebIdentityToken=self.issuer.token(3600),
                                                         Policy=json.dumps(policy))["Credentials"]
        key = {"AWS_ACCESS_KEY_ID": session["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": session["SecretAccessKey"],
               "AWS_SESSION_TOKEN": session["SessionToken"]}
        with self.assertRaisesRegex(server.ServerError, "nothing would be backed up.*may require --archive-s3-sse"):
            self.start("kms", **key)
        member = self.start("kms", "--archive-s3-sse-kms-key-id=" + KMS_KEY, **key)
        self.check_restore(member)
        member.stop()
        self.assertEqual({("aws:kms", "arn:aws:kms:" + KMS_KEY)},
                         {(head["ServerSideEncryption"], head["SSEKMSKeyId"]) for head in self.heads("kms")})

    def check_renewal(self, bucket: str, token_variable: str, **variables: str) -> None:
        """MinIO's sessions end when their token does."""
        file = self.folder / bucket

        def rotate(seconds: int) -> None:
            file.with_suffix(".new").write_text(self.issuer.token(seconds) + "\n")
            file.with_suffix(".new").replace(file)

        self.s3.client.create_bucket(Bucket=bucket)
        rotate(3)
        member = self.start(bucket, **variables, **{token_variable: str(file)})
        cluster.wait("a base", lambda: rotate(3) or harness.metric(member, "revision"), 60, member.log_tail)
        seen = len(member.log())

        def has_expired() -> bool:
            member.put("key", "value")
            return "no credentials for" in member.log()[seen:]

        cluster.wait("the end of the session", has_expired, 60, member.log_tail)
        self.assertNotIn(file.read_text().split(".")[1], member.log())
        rotate(3600)
        self.check_restore(member)

    def test_a_web_identity_is_renewed(self) -> None:
        self.check_renewal("web", "AWS_WEB_IDENTITY_TOKEN_FILE", AWS_ROLE_ARN=self.role)

    def test_container_credentials_are_renewed(self) -> None:
        self.check_renewal("container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
                           AWS_CONTAINER_CREDENTIALS_FULL_URI=self.issuer.url + "/credentials")


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], warnings="ignore", verbosity=2)
