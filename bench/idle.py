#!/usr/bin/env python3
"""CPU time of an idle three-member cluster with TLS: Strata and etcd 3.5, running concurrently.

  bazel build -c opt //cmd:stratad
  bench/idle.py --seconds 60

Members verify each other's certificates, which have RSA keys of 2048 bits as kubeadm's do.
No client is connected. The figure is the sum over the three members.
"""
import argparse
import contextlib
import importlib
import pathlib
import subprocess
import sys
import tempfile
import time
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
from processor_time import cpu_seconds  # noqa: E402
from server import ETCD_3_5  # type: ignore[attr-defined]  # noqa: E402
from tables import table  # noqa: E402

# mypy would take the folder bench/cluster for this module.
cluster: Any = importlib.import_module("cluster")

SETTLE_S = 45  # a new Strata member first fills its log files with zeros


def tls_flags(directory: str) -> list[str]:
    cert, key = f"{directory}/peer.crt", f"{directory}/peer.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=peer", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert], capture_output=True, check=True)
    return [f"--peer-cert-file={cert}", f"--peer-key-file={key}", f"--peer-trusted-ca-file={cert}",
            "--peer-client-cert-auth"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--etcd", default=ETCD_3_5)
    parser.add_argument("--seconds", type=float, default=60)
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        flags = tls_flags(stack.enter_context(tempfile.TemporaryDirectory()))
        clusters = [stack.enter_context(cluster.Cluster([binary] * 3, flags=flags, level=None, scheme="https"))
                    for binary in (args.etcd, args.stratad)]

        def used() -> list[float]:
            return [sum(cpu_seconds(member.process.pid) for member in each.members) for each in clusters]

        print(f"measuring for {args.seconds:g} s, after {SETTLE_S} s to settle", file=sys.stderr)
        time.sleep(SETTLE_S)
        before = used()
        time.sleep(args.seconds)
        etcd, strata = ((end - start) * 1000 / args.seconds for start, end in zip(before, used()))
    print(table([["CPU time, ms per second", f"{etcd:.1f}", f"{strata:.1f}", f"{strata / etcd:.2f}"]],
                ["three idle members with TLS", "etcd", "Strata", "ratio"]))


if __name__ == "__main__":
    main()
