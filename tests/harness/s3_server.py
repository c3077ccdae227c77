"""A real S3 server on loopback: MinIO, which tools/conda_programs installs.

    private_network.enter()  # first, so that the server can reach nothing outside
    with S3Server() as s3:
        s3.client.create_bucket(Bucket="backup")
        s3.endpoint, s3.credentials_file, s3.authority.cert
"""
import pathlib
import shutil
import socket
import subprocess
import time
import unittest

import botocore.config
import botocore.exceptions
import botocore.session

import certificates
import server

# In the source tree: where the link to this file in the runfiles leads.
MINIO = pathlib.Path(__file__).resolve().parents[2] / "tools/third_party/conda/bin/minio"
needed = unittest.skipUnless(MINIO.exists(), "needs MinIO from conda-forge: install micromamba, and run `make setup`")

ACCESS_KEY = "strata-test"
SECRET_KEY = "a/secret+of=the-test"
REGION = "eu-test-1"
# With BUCKET.DOMAIN in private_network.HOSTS, the server takes host-style requests.
DOMAIN = "s3.test"


class S3Server:
    """Serves TLS with a certificate from its own authority. Its objects survive kill() and start()."""

    def __init__(self, port=None, region=REGION, settings=None):
        if [name for _, name in socket.if_nameindex()] != ["lo"]:
            raise server.ServerError("MinIO runs only in a network with nothing but loopback: see private_network.py")
        self.directory = server.scratch("s3-")
        self.port = port or server.free_port()
        self.endpoint = f"https://127.0.0.1:{self.port}"
        self.region = region
        self.settings = settings or {}  # more of MinIO's variables
        self.process = None
        self.authority = certificates.Authority(self.directory / "ca")
        pair = self.authority.issue("s3", hosts=["127.0.0.1", DOMAIN, "*." + DOMAIN])
        (self.directory / "certs").mkdir()
        shutil.copy(pair.cert, self.directory / "certs/public.crt")
        shutil.copy(pair.key, self.directory / "certs/private.key")
        self.credentials_file = self.directory / "credentials"
        self.credentials_file.write_text(
            f"[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n")
        self.client = self.new_client("s3")

    def new_client(self, service):
        config = botocore.config.Config(retries={"max_attempts": 0}, proxies={}, s3={"addressing_style": "path"})
        return botocore.session.Session().create_client(
            service, region_name=self.region, endpoint_url=self.endpoint, verify=str(self.authority.cert),
            config=config, aws_access_key_id=ACCESS_KEY, aws_secret_access_key=SECRET_KEY)

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def start(self, timeout_s=120):
        environment = {"HOME": str(self.directory), "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
                       "MINIO_SITE_REGION": self.region, "MINIO_DOMAIN": DOMAIN, "MINIO_BROWSER": "off",
                       "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", **self.settings}
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [MINIO, "server", "--address", f"127.0.0.1:{self.port}", "--certs-dir", self.directory / "certs",
                 self.directory / "data"], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + timeout_s
        while self.process.poll() is None and time.monotonic() < deadline:
            try:
                self.client.list_buckets()
                return
            except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                time.sleep(0.1)
        raise server.ServerError("MinIO did not start:\n" + (self.directory / "log").read_text())

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def close(self):
        self.kill()
        shutil.rmtree(self.directory)

    def flags(self):
        """The flags with which Strata's programs reach this server."""
        return [f"--archive-s3-endpoint={self.endpoint}", f"--archive-s3-region={self.region}",
                f"--archive-s3-ca-file={self.authority.cert}", f"--archive-s3-credentials-file={self.credentials_file}"]
