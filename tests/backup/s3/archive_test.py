"""The archive's fault and damage tests, against MinIO over TLS.

archive_test.py STRATAD STRATAUTL COMMAND_TESTS [TEST...]
"""
import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "harness")]

import cluster
import faults_test
import harness
import private_network
import s3_server
import server


class Bucket(harness.Destination):
    """The server goes away by kill -9."""

    def __init__(self):
        super().__init__()
        self.s3 = s3_server.S3Server(region="us-east-1").__enter__()
        self.s3.client.create_bucket(Bucket="backup")
        self.url = "s3://backup/a cluster"
        self.access_flags = self.s3.flags()

    def close(self):
        self.s3.close()
        super().close()

    def go_away(self):
        self.s3.kill()

    def come_back(self):
        self.s3.start()


@s3_server.needed
class OnS3(faults_test.FaultsTest):
    test_a_learner_archives_etcd_members = None  # does not depend on the destination

    def new_destination(self):
        return Bucket()

    def test_each_damaged_or_deleted_object_is_reported(self):
        s3 = self.destination.s3
        given = {"S3_ENDPOINT": s3.endpoint, "S3_CA_FILE": str(s3.authority.cert),
                 "S3_CREDENTIALS_FILE": str(s3.credentials_file)}
        done = subprocess.run([sys.argv[3], "--gtest_filter=*Damaged*/1:*AFailedRestore*/1:*AWrongKey*/1"],
                              env={**os.environ, **given})
        self.assertEqual(done.returncode, 0)
        folders = s3.client.list_objects_v2(Bucket="backup", Delimiter="/")["CommonPrefixes"]
        self.assertEqual(len(folders), 3, "each test has used the bucket")

    def test_wrong_credentials_delay_only_the_archive_and_stay_out_of_the_log(self):
        file = self.destination.s3.credentials_file
        valid = file.read_text()
        file.write_text(valid.replace(s3_server.SECRET_KEY, "hunter2"))
        member = self.enterContext(server.Server(faults_test.STRATAD,
                                                 flags=[*self.destination.flags(), "--log-level=debug",
                                                        "--archive-bootstrap=ignore"]))
        member.put("a", "1")
        cluster.wait("the cause in the log", lambda: "check the access key and its secret" in member.log(), 60)
        file.write_text(valid)
        harness.wait_archived(member, 2)
        self.assertNotIn("hunter2", member.log())
        self.assertNotIn(s3_server.SECRET_KEY, member.log())

        # The same settings, as variables.
        self.destination.access_flags = []
        with mock.patch.dict(os.environ, AWS_ENDPOINT_URL=self.destination.s3.endpoint, AWS_ENDPOINT_URL_S3="",
                             AWS_CA_BUNDLE=str(self.destination.s3.authority.cert), AWS_REGION="us-east-1",
                             AWS_ACCESS_KEY_ID=s3_server.ACCESS_KEY, AWS_SECRET_ACCESS_KEY=s3_server.SECRET_KEY):
            self.assertEqual(len(self.tool.state().keys), 1)


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]], warnings="ignore", verbosity=2)
