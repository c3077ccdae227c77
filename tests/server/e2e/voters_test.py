"""Who votes is what raft says, whatever the members table has: voters_test.py STRATAD

Each case is a cluster of etcd and one member under test, in a state that real
directories have: the members table is wrong. A member that took its voters from
there would lose a quorum, or take a write without one. All hold for etcd itself
(`voters_test.py /usr/bin/etcd`).
"""
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterable

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server

# Long enough for an election in a cluster that has a quorum.
NO_QUORUM_S = 5


def takes_puts(member: cluster.Member, patience_s: int) -> bool:
    """Whether a put succeeds within the time."""
    try:
        member.wait("a put", lambda: member.ctl(
            "put", "alone", "x", "--command-timeout=2s").returncode == 0, patience_s)
        return True
    except server.ServerError:
        return False


def stop(members: Iterable[cluster.Member]) -> None:
    for member in members:
        member.stop()


def join(some: cluster.Cluster, binary: str, through: cluster.Member) -> cluster.Member:
    member = some.add(binary, through=through)
    some.promote(member, through=through)
    return member


def updated_learner(stratad: str) -> None:
    """`member update` by etcd 3.4 takes the learner's mark in the table, but the
    learner stays one for raft: it can not be promoted any more, and has no vote."""
    with cluster.Cluster([server.ETCD, server.ETCD, stratad]) as some:
        first, second, ours = some.members
        for _ in range(2):
            learner = some.add(server.ETCD, through=first)
            learner.wait("healthy", lambda: learner.status() is not None)
            first.must("member", "update", f"{learner.member_id:x}", f"--peer-urls={learner.peer_url}")
            first.ctl("member", "promote", f"{learner.member_id:x}")
        stop([first, second])
        if takes_puts(ours, NO_QUORUM_S):
            raise AssertionError("took a write although two of three voters are down")


def make_stale(database: pathlib.Path, urls: Iterable[str]) -> None:
    """The records that etcd 3.5.1 to 3.5.19 leave: each as the member was added."""
    data = database.read_bytes()
    count = 0

    for url in urls:
        def stale(match: re.Match[bytes], url: str = url) -> bytes:
            nonlocal count
            count += 1
            record = b'{"id":' + match[1] + b',"peerURLs":["' + url.encode() + b'"],"isLearner":true}'
            return record.ljust(len(match[0]))

        data = re.sub(rb'\{"id":(\d+),"peerURLs":\["' + re.escape(url.encode()) + rb'"\][^}]*\}', stale, data)
    assert count > 0, "no record of a member in the database"
    database.write_bytes(data)


def stale_table(stratad: str) -> None:
    """A snapshot of a member whose table has the promoted as learners: who gets it
    must not take itself for the only voter."""
    with cluster.Cluster([server.ETCD]) as some:
        (first,) = some.members
        second = join(some, server.ETCD, first)
        third = join(some, server.ETCD, first)
        for number in range(3):
            first.must("put", f"before{number}", "x")
        second.stop()
        make_stale(second.data_dir / "member/snap/db", [second.peer_url, third.peer_url])
        second.binary = stratad
        second.flags += ["--snapshot-count=20"]
        if server.is_ours(stratad):
            second.flags += ["--experimental-snapshot-catchup-entries=10"]
        second.start()
        if some.leader() is not second:
            some.leader().must("move-leader", f"{second.id():x}", f"--endpoints={some.endpoints()}")
            cluster.wait("the new leader", lambda: some.leader() is second)
        first.stop()
        for number in range(60):
            second.put(f"key{number}", "v")
        first.start()
        cluster.wait("the first one has all", lambda: first.must("get", "key59", "--consistency=s"))
        stop([third, second])
        if takes_puts(first, NO_QUORUM_S):
            raise AssertionError("took a write alone, one of three voters")


def ghosts(stratad: str) -> None:
    """What etcdctl 3.4 restores has the members of the old cluster in its table.
    They do not vote in the new one."""
    work = server.scratch("strata-ghosts-")
    with cluster.Cluster([server.ETCD] * 3) as old:
        old.members[0].must("put", "k", "v")
        old.members[0].must("snapshot", "save", str(work / "backup"))
    with cluster.Cluster([stratad]) as some:
        (first,) = some.members
        first.stop()
        cluster.wait("its end", lambda: not first.running())
        server.shutil.rmtree(first.data_dir)
        first.must("snapshot", "restore", str(work / "backup"), f"--data-dir={first.data_dir}", f"--name={first.name}",
                   f"--initial-cluster={first.initial}", f"--initial-advertise-peer-urls={first.peer_url}")
        first.start()
        second = join(some, server.ETCD, first)
        join(some, server.ETCD, first)
        first.stop()
        if not takes_puts(second, 30):
            raise AssertionError("two of three voters have no quorum")
        members = json.loads(second.must("member", "list", "--write-out=json"))["members"]
        if len(members) != 3:
            raise AssertionError(f"members of the old cluster are there: {members}")
    server.shutil.rmtree(work)


def main() -> None:
    stratad, *chosen = sys.argv[1:]
    for case in (updated_learner, stale_table, ghosts):
        if not chosen or case.__name__ in chosen:
            case(stratad)
            print(f"{case.__name__}: right", flush=True)


if __name__ == "__main__":
    main()
