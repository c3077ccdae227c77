"""The suite of programs at servers with TLS and users, whose tokens end soon.

    secured_test.py STORE_SUITE STRATAD
"""
import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import certificates
import server


class SecuredServer(server.Server):
    """Its clients need TLS, and trust the authority."""

    def __init__(self, binary: str, ca: certificates.Authority, pair: certificates.Pair) -> None:
        port = server.free_port()
        super().__init__(binary, client_port=port, flags=[
            f"--listen-client-urls=https://127.0.0.1:{port}", f"--cert-file={pair.cert}", f"--key-file={pair.key}",
            "--auth-token-ttl=1"])
        self.ca = ca

    def ctl(self, *arguments: str, stdin: bytes = b"") -> "subprocess.CompletedProcess[bytes]":
        return super().ctl("--insecure-transport=false", f"--cacert={self.ca.cert}", *arguments, stdin=stdin)


def main() -> int:
    suite, stratad = (os.path.abspath(path) for path in sys.argv[1:3])
    folder = server.scratch("strata-secured-")
    ca = certificates.Authority(folder / "ca")
    pair = ca.issue("server", hosts=["127.0.0.1"])
    failed = 0
    for binary in (server.ETCD, stratad):
        print(f"--- {binary}", flush=True)
        with SecuredServer(binary, ca, pair) as one:
            for words in (["user", "add", "root:secret"], ["role", "add", "root"],
                          ["user", "grant-role", "root", "root"], ["auth", "enable"]):
                one.must(*words)
            environment = {**os.environ, "STRATA_ENDPOINT": f"https://{one.endpoint}", "STRATA_CA": str(ca.cert),
                           "STRATA_USER": "root", "STRATA_PASSWORD": "secret"}
            done = subprocess.run([suite], env=environment, check=False)
            # With a wrong password it must fail, or nobody was asked for one.
            environment["STRATA_PASSWORD"] = "wrong"
            wrong = subprocess.run([suite, "--gtest_filter=*ThePast*"], env=environment, capture_output=True,
                                   check=False)
            if done.returncode or not wrong.returncode or b"authentication failed" not in wrong.stdout:
                failed += 1
                print(wrong.stdout.decode()[-1000:], one.log_tail())
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
