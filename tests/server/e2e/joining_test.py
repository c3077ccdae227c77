"""Members join as etcd's guide says: joining_test.py STRATAD

etcd's "Runtime reconfiguration", typed as it stands there, with the etcdctl of
3.4 and of 3.5: `member add`, then a start with the lines that it printed. From
one member to two and on, one replaced, beside members of etcd 3.4 and 3.5, with
a wrong address and its repair. And what a joining member is told by its flags.
"""
import http.server
import json
import os
import pathlib
import shutil
import sys
import threading
import time
import urllib.request
from typing import Callable

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server


def check(condition: object, what: object) -> None:
    if not condition:
        raise AssertionError(what)


def printed(text: str) -> dict[str, str]:
    """What `member add` prints for the new member's environment."""
    lines = [line.split("=", 1) for line in text.splitlines() if line.startswith("ETCD_")]
    return {name: value.strip('"') for name, value in lines}


def listed(member: cluster.Member) -> list[dict]:
    return json.loads(member.must("member", "list", "--write-out=json"))["members"]


def add(some: cluster.Cluster, binary: str, name: str, through: cluster.Member) -> cluster.Member:
    """One `member add`, and a start as it says."""
    member = some.new_member(binary, name)
    variables = printed(through.must("member", "add", name, f"--peer-urls={member.peer_url}"))
    check(variables["ETCD_NAME"] == name and variables["ETCD_INITIAL_CLUSTER_STATE"] == "existing", variables)
    check(f"{name}={member.peer_url}" in variables["ETCD_INITIAL_CLUSTER"].split(","), variables)
    # A single member of etcd has no quorum now, and answers nothing.
    if server.is_ours(through.binary):
        check(not any(one.get("isLearner") for one in listed(through)), "a learner, where a voter was asked for")
    member.initial = variables["ETCD_INITIAL_CLUSTER"]
    member.state = variables["ETCD_INITIAL_CLUSTER_STATE"]
    some.members.append(member)
    member.start()
    return member


def wait_for_votes(some: cluster.Cluster) -> None:
    """All of them count: that of a member that only becomes a voter comes soon."""
    for member in some.running():
        cluster.wait("votes", lambda m=member: all(not one.get("isLearner") for one in peers_list(m)), 20,
                     lambda: str(peers_list(some.members[0])))


def peers_list(member: cluster.Member) -> list[dict]:
    """The members as they tell each other."""
    with urllib.request.urlopen(f"{member.peer_url}/members", timeout=5) as answer:
        return json.load(answer)


def grows_and_is_replaced(some: cluster.Cluster, binaries: list[str]) -> None:
    first = some.members[0]
    first.must("put", "before", "x")
    for number, binary in enumerate(binaries):
        fresh = add(some, binary, f"new{number}", first)
        first.must("put", f"with{number}", "x")
        fresh.must("put", f"through{number}", "x")
        some.check_equal()
        wait_for_votes(some)
    if len(some.members) < 3:
        return
    # One is lost: the others go on, it is removed, and another takes its place.
    lost = some.members[1]
    lost_id = lost.id()
    lost.kill()
    cluster.wait("a put without it", lambda: first.ctl("put", "a", "b", "--command-timeout=1s").returncode == 0)
    cluster.wait("its removal", lambda: first.ctl("member", "remove", f"{lost_id:x}").returncode == 0)
    some.members.remove(lost)
    some.gone.append(lost)
    add(some, binaries[0], "instead", first).must("put", "instead", "x")
    wait_for_votes(some)
    some.check_equal()


def wrong_address(stratad: str) -> None:
    """Costs nothing, is told of in the log, and is repaired by `member update` or
    `member remove`, as the guide says."""
    with cluster.Cluster([stratad]) as some:
        first = some.members[0]
        dead = f"http://127.0.0.1:{server.free_port()}"
        fresh = some.new_member(stratad, "fresh")
        variables = printed(first.must("member", "add", "fresh", f"--peer-urls={dead}"))
        first.must("put", "still", "there")
        first.wait("a warning", lambda: any(
            dead in line and "Connection refused" in line and "a new member is unreachable" in line
            for line in first.log().splitlines()), 20)
        # It comes at another address than it was added with: nobody reaches it.
        fresh.initial, fresh.state = variables["ETCD_INITIAL_CLUSTER"], "existing"
        some.members.append(fresh)
        fresh.launch()
        fresh.wait("a log", lambda: (fresh.data_dir / "member/snap/db").exists())
        time.sleep(1)
        first.must("put", "still", "there")
        fresh.kill()
        added = next(one for one in listed(first) if one["peerURLs"] == [dead])
        first.must("member", "update", f"{added['ID']:x}", f"--peer-urls={fresh.peer_url}")
        fresh.initial = fresh.initial.replace(dead, fresh.peer_url)
        fresh.start()
        fresh.must("put", "repaired", "x")
        wait_for_votes(some)
        again = printed(first.must("member", "add", "wrong", f"--peer-urls={dead}"))
        check(again, "no lines")
        wrong = next(one for one in listed(first) if one["peerURLs"] == [dead])
        first.must("member", "remove", f"{wrong['ID']:x}")
        check(len(listed(first)) == 2, listed(first))
        some.check_equal()


def level(stratad: str) -> None:
    """A new member has its cluster's, and is refused with another."""
    with cluster.Cluster([stratad], level="3.4") as some:
        first = some.members[0]
        member = some.new_member(stratad, "fresh")
        added = first.must("member", "add", "fresh", f"--peer-urls={member.peer_url}")
        member.initial = printed(added)["ETCD_INITIAL_CLUSTER"]
        member.state = "existing"
        some.members.append(member)
        member.level = "3.6"
        member.launch()
        member.wait("its end", lambda: member.process.poll() is not None)
        check("--etcd-level 3.6 is more than one release above the cluster version 3.4" in member.log(),
              member.log_tail())
        member.level = None
        member.start()
        wait_for_votes(some)
        check('"etcd-level":"3.4"' in member.log(), member.log_tail())


class TellsOnly(http.server.BaseHTTPRequestHandler):
    """A member that answers who joins, and takes no part in anything."""

    members: list[dict] = []

    def do_GET(self) -> None:
        answers = {"/members": self.members, "/version": {"etcdserver": "3.4.23", "etcdcluster": "3.4.0"}}
        body = json.dumps(answers.get(self.path, "")).encode()
        self.send_response(200 if self.path in answers else 404)
        self.send_header("X-Etcd-Cluster-ID", "c1")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        self.send_error(404)

    def log_message(self, *_: object) -> None:
        pass


def stopped_before_it_heard(stratad: str) -> None:
    """A new member that nobody has told anything yet can be started again."""
    other = http.server.ThreadingHTTPServer(("127.0.0.1", 0), TellsOnly)
    threading.Thread(target=other.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{other.server_port}"
    some = cluster.Cluster([stratad])
    fresh = some.members[0]
    fresh.level, fresh.state, fresh.initial = None, "existing", f"other={url},m0={fresh.peer_url}"
    TellsOnly.members = [{"id": 1, "peerURLs": [url], "name": "other"}, {"id": 2, "peerURLs": [fresh.peer_url]}]
    try:
        for starts in (1, 2):
            fresh.launch()
            fresh.wait("its start", lambda n=starts: fresh.log().count("opened the data directory") == n)
            fresh.kill()
        check(fresh.log().count('"etcd-level":"3.4"') == 2, fresh.log_tail())
    finally:
        some.close()
        other.shutdown()


def names(stratad: str) -> None:
    """127.1 is 127.0.0.1 to whoever looks it up."""
    some = cluster.Cluster([stratad])
    first = some.members[0]
    first.initial = f"m0=http://127.1:{first.peer_port}"
    with some:
        check(listed(first)[0]["peerURLs"] == [f"http://127.1:{first.peer_port}"], listed(first))
        # What a joining member advertises is what it was added with.
        fresh = some.new_member(stratad, "fresh")
        variables = printed(first.must("member", "add", "fresh", f"--peer-urls={fresh.peer_url}"))
        fresh.initial = variables["ETCD_INITIAL_CLUSTER"].replace("127.1", "127.0.0.1")
        fresh.state = "existing"
        fresh.flags = [*fresh.flags, "--initial-advertise-peer-urls=http://127.0.0.1:1"]
        some.members.append(fresh)
        fresh.start()
        wait_for_votes(some)
        some.check_equal()


def over_unix_sockets(stratad: str) -> None:
    """As in etcd the file has the name of the URL's host and port."""
    directory = server.scratch("unix-")
    before = os.getcwd()
    os.chdir(directory)
    try:
        with cluster.Cluster([stratad] * 3, scheme="unix") as some:
            some.leader().must("put", "a", "b")
            some.check_equal()
            check(len(list(directory.iterdir())) == 3, list(directory.iterdir()))
    finally:
        os.chdir(before)


def replacement_without_the_flag(stratad: str) -> None:
    """A start under the lost member's ID fails, names the flag, and leaves nothing behind."""
    def fails(member: cluster.Member, before_the_end: Callable[[], object] = lambda: None) -> None:
        member.log_path.unlink()
        member.launch()
        before_the_end()
        check(member.process.wait(60) == 1, member.log())
        check("--initial-cluster-state existing" in member.log_tail(1), member.log())
        check(not (member.data_dir / "member").exists(), "the start has left files")

    with cluster.Cluster([stratad] * 3, level="3.5") as some:
        leader = some.leader()
        term = leader.must_status()["raftTerm"]
        lost = some.follower()
        others = [member for member in some.members if member is not lost]
        lost.member_id = lost.id()
        lost.kill()
        shutil.rmtree(lost.data_dir)
        # The leader remembers the log that this ID had, unless a busy machine has caused an election.
        if leader.must_status()["raftTerm"] == term:
            lost.state = "existing"
            fails(lost)
            lost.state = "new"
        some.remove(lost)
        for other in others:
            other.wait("the removal", lambda: len(listed(other)) == 2)
        fails(lost)

        cluster.wait("member add", lambda: some.ctl("member", "add", lost.name,
                                                    f"--peer-urls={lost.peer_url}").returncode == 0)
        for other in others:
            other.wait("the addition", lambda: len(listed(other)) == 3)
        fails(lost)

        # The log may have a volume of its own.
        (lost.root / "volume").mkdir()
        lost.flags.append(f"--wal-dir={lost.root}/volume")
        fails(lost)

        # With its peers down, it creates a founder's directory before it learns of the cluster.
        def start_the_others() -> None:
            lost.wait("its directory", lambda: "opened the data directory" in lost.log())
            cluster.start_all(others)
        for other in others:
            other.stop()
        fails(lost, start_the_others)
        check(os.listdir(lost.root / "volume") == [], os.listdir(lost.root / "volume"))

        lost.state = "existing"
        lost.start()


def main() -> None:
    stratad, only = os.path.abspath(sys.argv[1]), sys.argv[2:]

    def guide(level: str, first: str, others: list[str], ctl: str) -> None:
        server.ETCDCTL = ctl
        # Otherwise etcd refuses each change until all members have been connected for 5 s.
        flags = [] if server.is_ours(first) else ["--strict-reconfig-check=false"]
        with cluster.Cluster([first], flags=flags, level=level) as some:
            grows_and_is_replaced(some, others)

    steps = {
        "ours-3.4": lambda: guide("3.4", stratad, [stratad] * 2, server.ETCDCTL),
        "ours-3.5": lambda: guide("3.5", stratad, [stratad] * 2, server.ETCDCTL_3_5),
        "beside-3.4": lambda: guide("3.4", server.ETCD, [stratad, server.ETCD], server.ETCDCTL),
        "beside-3.5": lambda: guide("3.5", server.ETCD_3_5, [stratad, server.ETCD_3_5], server.ETCDCTL_3_5),
        "etcd-joins": lambda: guide("3.5", stratad, [server.ETCD_3_5, stratad], server.ETCDCTL_3_5),
        "wrong-address": lambda: wrong_address(stratad),
        "level": lambda: level(stratad),
        "nothing-heard": lambda: stopped_before_it_heard(stratad),
        "replacement": lambda: replacement_without_the_flag(stratad),
        "names": lambda: names(stratad),
        "unix": lambda: over_unix_sockets(stratad),
    }
    for name, step in steps.items():
        if only and name not in only:
            continue
        start = time.monotonic()
        step()
        print(f"{name}: {time.monotonic() - start:.1f} s", flush=True)


if __name__ == "__main__":
    main()
