"""Peers, clients and the name server stall, and members pause and restart.

Runs in a private network, whose DNS server is the test's.
"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[2] / "harness"))

import private_network

if __name__ == "__main__":
    private_network.enter()

import server
import stalls
from gateway import encoded


class StalledOthers(stalls.Case):
    def unread(self, member, request):
        """Sends HTTP requests on a connection that is never read."""
        connection = self.enterContext(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.connect((member.host, member.client_port))
        connection.sendall(request.encode())

    def test_clients_and_scrapes_that_stop_reading(self):
        member = self.single()
        watch = json.dumps({"create_request": {"key": encoded("k0"), "progress_notify": True}})
        self.unread(member, f"POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: {len(watch)}\r\n\r\n{watch}")
        self.unread(member, "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 200)
        for _ in range(20):
            self.write(member, 2, value="v" * 500_000)
        self.unread(member, "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}")
        self.write(member)
        self.assertEqual(member.page("/metrics")[0], 200)
        self.await_ready(member)
        self.check_stops(member)

    def test_a_peer_that_stops_reading(self):
        some = self.three()
        leader = some.leader()
        with stalls.frozen(some.follower()):
            self.write(leader, 60, value="v" * 500_000)
            self.await_ready(leader)
            self.check_stops(leader)

    def test_a_name_server_that_never_responds(self):
        private_network.RESOLV_CONF.write_text("nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
        name_server = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        name_server.bind(("127.0.0.1", 53))
        member = self.single()
        member.must("member", "add", "b", "--learner", "--peer-urls=http://b.db.test:2380")
        name_server.recv(4096)
        self.write(member)
        self.await_ready(member)
        self.check_stops(member)


class PausesAndRestarts(stalls.Case):
    def test_a_deleted_key_ends_a_lock_and_a_leadership(self):
        with server.Server(stalls.STRATAD) as member:
            program = ["--", "sh", "-c", "echo held; exec sleep 600"]
            for words in ["lock", "name"], ["lock", "name", *program], ["elect", "name", "me"]:
                command = [stalls.STRATACTL, "--endpoints", member.endpoint, *words]
                with self.subTest(words), subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as holder:
                    holder.stdout.readline()
                    member.must("compaction", str(member.put("other", "")["header"]["revision"]))
                    self.assertIsNone(holder.poll())
                    member.must("del", "--prefix", "name/")
                    self.assertGreater(holder.wait(timeout=stalls.PATIENCE_S), 0)

    def test_a_lost_lock_ends_the_program_and_its_children(self):
        member = self.single()
        fifo = self.root / "fifo"
        os.mkfifo(fifo)
        command = [stalls.STRATACTL, "--endpoints", member.endpoint, "lock", "--ttl=3", "name", "--",
                   "sh", "-c", 'cat "$0"; echo continued', fifo]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as lock:
            with open(fifo, "w"), stalls.frozen(member):
                said = lock.communicate(timeout=stalls.PATIENCE_S)[0]  # until cat has closed the pipe too
        self.assertIn("the lock is lost", said)
        self.assertNotIn("continued", said)
        self.assertEqual(lock.returncode, 1)

    def test_a_lease_outlasts_a_pause_of_all_members(self):
        some = self.three()
        member = some.members[0]
        member.ask("lease/grant", {"ID": 7, "TTL": 5})
        with stalls.renewed(member, 7):
            with stalls.frozen(*some.members):
                time.sleep(7)  # longer than the lease, and than a stall takes to be noticed
            response = stalls.cluster.wait("a renewal", lambda: stalls.attempt(member, "lease/keepalive", ID=7))
        self.assertEqual(response["result"].get("TTL"), "5")
        self.assertFalse(any("no progress" in each.log() for each in some.members))

    def test_a_quiet_watch_survives_compactions_and_a_rolling_restart(self):
        some = self.three()
        output = self.background([each.endpoint for each in some.members], "watch", "quiet")

        def is_delivered(value):
            stalls.attempt(some.members[0], "kv/put", key=encoded("quiet"), value=encoded(value))
            return value in output.read_text()

        some.members[0].wait("the watch", lambda: is_delivered("first"), stalls.PATIENCE_S)
        for member in some.members:
            self.write(member, 3)
            member.must("compaction", "--physical", str(member.revision()))
            self.check_stops(member)
            member.start(stalls.PATIENCE_S)
            time.sleep(1)  # the client must be back before the next compaction
        stalls.cluster.wait("the next event", lambda: is_delivered("second"), stalls.PATIENCE_S, output.read_text)

    def test_a_stop_tells_a_quiet_watch_the_revision(self):
        member = self.single()
        output = self.background([member.endpoint], "watch", "quiet", "--progress-notify", "--write-out=json")
        member.wait("the watch", lambda: "etcd_debugging_mvcc_watcher_total 1" in member.page("/metrics")[1])
        self.write(member, 3)
        revision = member.revision()
        self.check_stops(member)
        stalls.cluster.wait("the notification", lambda: f'"revision":{revision}' in output.read_text(),
                            stalls.PATIENCE_S, output.read_text)


if __name__ == "__main__":
    unittest.main()
