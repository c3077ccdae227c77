"""An instance on PostgreSQL responds to the scripts of tests/etcd/conformance as etcd does.

conformance_test.py STRATAD RPC_CALLS
"""
import concurrent.futures
import itertools
import os
import pathlib
import sys
import types

HERE = pathlib.Path(os.path.abspath(__file__)).parent
SCRIPTS = HERE.parents[1] / "etcd/conformance"
sys.path[:0] = [str(HERE), str(SCRIPTS), str(HERE.parents[1] / "harness")]

import compare
import run
import server
from instance import Instance, url_of
from postgres import Postgres

STRATAD, RPC_CALLS = sys.argv[1:]
OPTIONS = types.SimpleNamespace(rpc_calls=RPC_CALLS, etcdctl=server.ETCDCTL, subject_etcdctl=None)
NUMBERS = itertools.count()


class Twin(Instance):
    """An instance with etcd's IDs, so that whole responses can be compared.

    An instance's ID is in the file shared-log, and a log has the ID of the instance that seeded it.
    """

    def __init__(self, url, level):
        super().__init__(STRATAD, url, f"log{next(NUMBERS)}", level=level)
        self.advertised = server.ADVERTISED_CLIENT
        self.level = level

    def __enter__(self):
        with server.Server(STRATAD, level=self.level) as single:
            header = single.ask("maintenance/status", {})["header"]
            single.stop()
            set_id(single.data_dir, header["cluster_id"])
            with Instance(STRATAD, self.url, self.log_name, data_dir=single.data_dir) as seeder:
                seeder.stop()
        set_id(self.data_dir, header["member_id"])
        return super().__enter__()

    def start(self):
        super().start()
        self.wait("leadership", lambda: "\netcd_server_is_leader 1" in self.http("/metrics")[1])


def set_id(data_dir, number):
    (data_dir / "member").mkdir(parents=True, exist_ok=True)
    (data_dir / "member/shared-log").write_bytes(int(number).to_bytes(8, "big"))


def is_documented(mismatch):
    """The differences that docs/postgres.md lists."""
    call = mismatch.call.text
    added = "\n".join(line for line in mismatch.diff.splitlines()[2:] if line.startswith("+"))
    if "MemberPromote" in call:
        return "does not apply to instances" in added
    if "/v3/maintenance/hash " in call:
        return '"hash": ' in added
    lists_members = any(name in call for name in ("member list", "MemberList", "member/list"))
    return lists_members and server.ADVERTISED_PEER in mismatch.diff and (
        not added or server.ADVERTISED_CLIENT in added or "PEER ADDRS" in added)


def check(url, path):
    # The scripts follow etcd 3.4; these also hold for 3.5, the default level.
    level, etcd = ("3.5", server.ETCD_3_5) if path.suffix == ".script" else ("3.4", server.ETCD)
    calls = run.load(path)
    etcd_client, client = run.clients(path, OPTIONS)
    mismatches, _ = compare.compare(calls, etcd, etcd_client, STRATAD, client, level,
                                    lambda _, level: Twin(url, level))
    return len(calls), mismatches


def main():
    paths = sorted(path for path in SCRIPTS.iterdir() if path.suffix in (".script", ".rpc", ".http"))
    with Postgres() as database, concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = list(pool.map(lambda path: check(url_of(database), path), paths))
    total = sum(count for count, _ in results)
    mismatches = [mismatch for _, found in results for mismatch in found]
    wrong = [mismatch for mismatch in mismatches if not is_documented(mismatch)]
    for mismatch in wrong:
        print(mismatch, end="\n\n")
    print(f"{total - len(mismatches)} equal, {len(mismatches) - len(wrong)} differ as documented, {len(wrong)} wrong")
    return 1 if wrong or total < 900 else 0


if __name__ == "__main__":
    sys.exit(main())
