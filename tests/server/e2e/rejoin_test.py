"""--auto-rejoin with real processes: rejoin_test.py STRATAD SPOIL_DB [CASE...]

The decisions are tested in tests/correctness/sim/rejoin_test.cc. These cases cover the ports,
TLS, authentication, the restart inside the process, and the messages.
"""
import base64
import collections
import http.client
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import threading
import time

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import certificates
import cluster
import server
from gateway import encoded

STRATAD, SPOIL_DB = map(os.path.abspath, sys.argv[1:3])
PATIENCE_S = 90
QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]


class Refused(Exception):
    """A request failed."""


class Client:
    """One connection to the gateway of a member. Logs in when it has to."""

    def __init__(self, member):
        self.token = None
        if member.tls:
            self.connection = http.client.HTTPSConnection(member.endpoint, timeout=10, context=member.tls)
        else:
            self.connection = http.client.HTTPConnection(member.endpoint, timeout=10)

    def send(self, path, body):
        try:
            self.connection.request("POST", "/v3/" + path, json.dumps(body),
                                    {"Authorization": self.token} if self.token else {})
            response = self.connection.getresponse()
            answer = json.loads(response.read())
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise Refused(type(error).__name__) from None
        if response.status != 200:
            raise Refused(answer["message"])
        return answer

    def call(self, path, **body):
        try:
            return self.send(path, body)
        except Refused as refusal:
            if "user name is empty" not in str(refusal) and "invalid auth token" not in str(refusal):
                raise
        self.token = None
        self.token = self.send("auth/authenticate", {"name": "root", "password": "secret"})["token"]
        return self.send(path, body)


class Member(cluster.Member):
    tls = None

    def call(self, path, **body):
        """The response, or None."""
        client = Client(self)
        try:
            return client.call(path, **body)
        except Refused:
            return None
        finally:
            client.connection.close()

    def healthy(self):
        return self.call("kv/range", key=encoded("health")) is not None

    def id(self):
        return cluster.wait("a status", lambda: self.call("maintenance/status"), PATIENCE_S)["header"]["member_id"]

    def get(self, path):
        """Status and body from the metrics port."""
        connection = http.client.HTTPConnection(self.host, self.metrics_port, timeout=10)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            return None, ""
        finally:
            connection.close()

    def logs(self, text):
        self.wait(f"logs {text!r}", lambda: text in self.log(), PATIENCE_S)

    def wipe(self):
        self.kill()
        shutil.rmtree(self.data_dir)

    def sets_aside(self):
        return sorted(path.name for path in self.data_dir.glob("member/set-aside/*"))


class Cluster(cluster.Cluster):
    def __init__(self, size=3, flags=("--auto-rejoin", *QUICK), authority=None):
        self.authority = authority
        scheme = "https" if authority or "--peer-auto-tls" in flags else "http"
        super().__init__([STRATAD] * size, flags, level=None, scheme=scheme)

    def new_member(self, binary, name):
        member = Member(binary, name, flags=self.flags, level=None, scheme=self.scheme)
        member.metrics_port = server.free_port()
        member.flags.append(f"--listen-metrics-urls=http://{member.host}:{member.metrics_port}")
        if self.authority:
            pair = self.authority.issue(name, [member.host])
            member.tls = ssl.create_default_context(cafile=self.authority.cert)
            member.flags += [
                f"--listen-client-urls=https://{member.endpoint}", f"--advertise-client-urls=https://{member.endpoint}",
                f"--cert-file={pair.cert}", f"--key-file={pair.key}", f"--peer-cert-file={pair.cert}",
                f"--peer-key-file={pair.key}", f"--peer-trusted-ca-file={self.authority.cert}",
                "--peer-client-cert-auth"]
        return member

    def must(self, path, **body):
        return cluster.wait(path, lambda: self.running()[0].call(path, **body), PATIENCE_S)

    def enable_auth(self):
        self.must("auth/user/add", name="root", password="secret")
        self.must("auth/role/add", name="root")
        self.must("auth/user/grant", user="root", role="root")
        self.must("auth/enable")

    def await_rejoin(self, member, old_id):
        member.logs("this member has caught up")
        assert member.id() != old_id
        listed = self.must("cluster/member/list", linearizable=True)["members"]
        assert sorted(one["name"] for one in listed) == sorted(one.name for one in self.members), listed
        self.await_equal_hashes()

    def await_equal_hashes(self):
        revision = self.must("kv/range", key=encoded("any"))["header"]["revision"]

        def equal():
            hashes = [one.call("maintenance/hashkv", revision=revision) for one in self.running()]
            return all(hashes) and len({one["hash"] for one in hashes}) == 1
        cluster.wait("equal hashes", equal, PATIENCE_S)


class Writer(threading.Thread):
    """Writes new keys, and moves to the next member after an error."""

    def __init__(self, members, first):
        super().__init__(daemon=True)
        self.clients = [Client(member) for member in members]
        self.first = first
        self.acknowledged = []
        self.errors = collections.Counter()
        self.longest_gap_s = 0.0
        self.stopping = threading.Event()
        self.start()

    def run(self):
        at, last = self.first, time.monotonic()
        while not self.stopping.wait(0.01):
            key = f"load/{self.first}/{len(self.acknowledged)}"
            try:
                self.clients[at % len(self.clients)].call("kv/put", key=encoded(key), value=encoded("v" * 256))
            except Refused as refusal:
                self.errors[str(refusal)] += 1
                at += 1
                continue
            self.acknowledged.append(key)
            self.longest_gap_s = max(self.longest_gap_s, time.monotonic() - last)
            last = time.monotonic()


def each_loses_its_directory():
    root = server.scratch("strata-rejoin-")
    flags = ["--auto-rejoin", "--snapshot-count=100", "--experimental-snapshot-catchup-entries=20"]
    with Cluster(flags=flags, authority=certificates.Authority(root / "ca")) as some:
        some.enable_auth()
        writers = [Writer(some.members, first) for first in range(3)]
        cluster.wait("load", lambda: sum(len(one.acknowledged) for one in writers) > 200, PATIENCE_S)
        for member in some.members:
            status = member.call("maintenance/status")
            old_id = status["header"]["member_id"]
            member.wipe()
            began = time.monotonic()
            member.launch()
            member.logs("this member has caught up")
            role = "leader" if status["leader"] == old_id else "follower"
            print(f"{member.name} ({role}) voted again after {time.monotonic() - began:.1f} s")
            some.await_rejoin(member, old_id)
        for writer in writers:
            writer.stopping.set()
            writer.join()
        some.await_equal_hashes()
        acknowledged = {key for writer in writers for key in writer.acknowledged}
        for member in some.members:
            kvs = member.call("kv/range", key=encoded("load/"), range_end=encoded("load0"), keys_only=True)["kvs"]
            assert acknowledged <= {base64.b64decode(kv["key"]).decode() for kv in kvs}
        errors = sum((writer.errors for writer in writers), collections.Counter())
        print(f"{len(acknowledged)} writes acknowledged, none lost; errors: {dict(errors)}; "
              f"longest pause: {max(writer.longest_gap_s for writer in writers):.2f} s")
    shutil.rmtree(root)


def damage_value(member, value):
    """Changes every copy of `value` in the database, once it has one."""
    path = member.data_dir / "member/snap/db"
    member.wait("a flush", lambda: value in path.read_bytes(), PATIENCE_S)
    with open(path, "r+b") as file:
        data = file.read()
        at = data.find(value)
        while at >= 0:
            file.seek(at)
            file.write(b"#")
            at = data.find(value, at + 1)


def damage_at_start_and_while_running():
    with Cluster() as some:
        value = b"the value that will be damaged " * 200
        some.must("kv/put", key=encoded("key"), value=encoded(value))
        first, second, _ = some.members
        old_id = first.id()
        first.kill()
        damaged = b"not a database" * 1000
        (first.data_dir / "member/snap/db").write_bytes(damaged)
        first.flags.remove("--auto-rejoin")
        first.launch()
        assert first.process.wait(PATIENCE_S) == 1 and "with --auto-rejoin" in first.log(), first.log_tail()
        first.flags.append("--auto-rejoin")
        first.launch()
        some.await_rejoin(first, old_id)
        assert (first.data_dir / "member/set-aside/1/snap/db").read_bytes() == damaged

        old_id = second.id()
        damage_value(second, value[:40])
        assert second.call("kv/range", key=encoded("key")) is None
        some.await_rejoin(second, old_id)
        assert second.running() and second.sets_aside() == ["1"]
        assert second.call("kv/range", key=encoded("key"))["kvs"][0]["value"] == encoded(value)
        metrics = second.get("/metrics")[1]
        for step in ("damage_found", "admitted", "set_aside", "completed"):
            assert f'strata_rejoin_steps_total{{step="{step}"}} 1\n' in metrics, metrics
        assert second.stop() == 0


def different_hash():
    with Cluster(flags=["--auto-rejoin", "--experimental-corrupt-check-time=1s", *QUICK]) as some:
        some.must("kv/put", key=encoded("key"), value=encoded("value"))
        some.await_equal_hashes()
        member = some.members[2]
        old_id = member.id()
        member.stop()
        subprocess.run([SPOIL_DB, member.data_dir / "member/snap/db", "key"], check=True)
        member.launch()
        some.await_rejoin(member, old_id)
        some.must("kv/put", key=encoded("key"), value=encoded("the alarm has ended"))
        assert [one.sets_aside() for one in some.members] == [[], [], ["1"]]


def first_start_growth_and_removal():
    some = Cluster()
    first, second, third = some.members
    first.launch()
    try:
        first.logs(f"m2 at {third.peer_url} does not answer")
        assert [first.get(path)[0] for path in ("/livez", "/readyz")] == [200, 503]
        assert "strata_rejoin_in_progress 1\n" in first.get("/metrics")[1]
        assert not first.listening()
        for method, status in (("POST", 400), ("PUT", 405)):
            connection = http.client.HTTPConnection(first.host, first.peer_port, timeout=PATIENCE_S)
            connection.request(method, "/members/rejoin", "not JSON")
            assert connection.getresponse().status == status
            connection.close()
        assert first.stop() == 0, first.log_tail()
    except BaseException:
        some.close()
        raise
    with some:
        added = [some.new_member(STRATAD, name) for name in ("m3", "m4")]
        some.members += added
        for member in added:
            member.initial = some.initial_cluster(some.members)
            member.launch()
        added[0].logs("this member has caught up")
        some.await_rejoin(added[1], None)
        some.must("cluster/member/remove", ID=added[1].id())
        assert added[1].process.wait(PATIENCE_S) == 0
        (added[1].data_dir / "member/snap/db").write_bytes(b"not a database" * 1000)
        added[1].launch()
        assert added[1].process.wait(PATIENCE_S) == 0
        assert len(some.must("cluster/member/list")["members"]) == 4 and not added[1].sets_aside()


def sigterm_during_a_rejoin():
    """Neither step can finish: the first lacks a quorum, and the second's snapshot would take 90 s."""
    slow = "--snapshot-send-bytes-per-second=100000"
    flags = ["--auto-rejoin", "--snapshot-count=10", "--experimental-snapshot-catchup-entries=5", slow, *QUICK]
    with Cluster(flags=flags) as some:
        for number in range(30):
            some.must("kv/put", key=encoded(f"key{number}"), value=encoded(os.urandom(300_000)))
        *others, member = some.members
        for other in others:
            other.logs("saved snapshot to disk")
        old_id = member.id()
        member.kill()
        others[1].kill()
        (member.data_dir / "member/snap/db").write_bytes(b"not a database" * 1000)
        member.launch()
        member.logs("the data directory is damaged")
        assert member.stop() == 0 and not member.sets_aside(), member.log_tail()

        others[1].launch()
        member.launch()
        member.logs("receiving database snapshot")
        assert member.stop() == 0 and "this member has caught up" not in member.log(), member.log_tail()

        for other in others:
            other.kill()
            other.flags.remove(slow)
            other.launch()
        member.launch()
        some.await_rejoin(member, old_id)
        assert member.sets_aside() == ["1"]


def only_member_listed():
    """As kubeadm's first node: it lists only itself, and the others joined later."""
    with Cluster(size=1, flags=["--auto-rejoin"]) as some:
        first = some.members[0]
        some.must("kv/put", key=encoded("key"), value=encoded("value"))
        for name in ("m1", "m2"):
            some.members.append(some.new_member(STRATAD, name))
        for member in some.members[1:]:
            member.initial = some.initial_cluster(some.members)
            member.launch()
        for member in some.members[1:]:
            member.logs("this member has caught up")
        old_id = first.id()
        first.wipe()
        first.launch()
        some.await_rejoin(first, old_id)
        assert first.call("kv/range", key=encoded("key"))["count"] == "1"


def refusals():
    with Cluster(flags=["--peer-auto-tls", *QUICK]) as some:
        member = some.members[2]
        member.wipe()
        member.launch()
        assert member.process.wait(PATIENCE_S) == 1 and "--auto-rejoin" in member.log_tail(), member.log_tail()
        member.flags.append("--auto-rejoin")
        member.launch()
        member.logs("the leader runs without --auto-rejoin")
        some.enable_auth()
        for other in some.members[:2]:
            other.stop()
            other.flags.append("--auto-rejoin")
            other.launch()
        member.logs("needs a verified peer certificate")
        assert not (member.data_dir / "member/wal").exists()


def among_etcd():
    with cluster.Cluster([server.ETCD, STRATAD, STRATAD]) as some:
        etcd, other, member = some.members

        def make_leader(wanted):
            cluster.wait("a transfer", lambda: some.leader().ctl("move-leader", f"{wanted.id():x}").returncode == 0)

        etcd.must("put", "key", "value")
        make_leader(etcd)
        member.kill()
        shutil.rmtree(member.data_dir)
        member.flags.append("--auto-rejoin")
        member.launch()
        member.wait("says why", lambda: "the leader runs etcd" in member.log(), PATIENCE_S)
        other.stop()
        member.wait("says why", lambda: f"{etcd.peer_url} runs etcd" in member.log(), PATIENCE_S)
        assert not (member.data_dir / "member/wal").exists()
        other.flags.append("--auto-rejoin")
        other.start()
        make_leader(other)
        member.wait("rejoins", lambda: "this member has caught up" in member.log(), PATIENCE_S)
        some.check_equal()


def main():
    chosen = sys.argv[3:]
    for case in (each_loses_its_directory, damage_at_start_and_while_running, different_hash,
                 first_start_growth_and_removal, sigterm_during_a_rejoin, only_member_listed, refusals, among_etcd):
        if not chosen or case.__name__ in chosen:
            began = time.monotonic()
            case()
            print(f"{case.__name__}: passed in {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
