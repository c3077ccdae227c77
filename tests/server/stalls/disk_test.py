"""A member whose disk stalls says so, is not killed for it, and ends on SIGTERM."""
import concurrent.futures
import subprocess
import time
import unittest

import stalls
from gateway import encoded


class StalledDisk(stalls.Case):
    def put_later(self, member, key):
        pool = concurrent.futures.ThreadPoolExecutor()
        self.addCleanup(pool.shutdown, wait=False)
        return pool.submit(stalls.attempt, member, "kv/put", key=encoded(key))

    def test_a_single_member_names_the_thread_and_recovers(self):
        member = self.single()
        with self.disk.stalled("/member/wal/"):
            put = self.put_later(member, "late")
            self.await_unready(member, "the thread 'node', which logs and applies requests")
            self.await_log(member, '"thread":"node"')
            self.assertEqual(member.page("/health?serializable=true")[0], 200)
            self.assertRegex(member.page("/metrics")[1], r'etcd_server_healthcheck\{name="progress",type="readyz"\} 0')
        self.assertTrue(put.result())
        self.await_ready(member)
        self.await_log(member, "a thread makes progress again")

    def test_a_slow_disk_is_no_stall(self):
        member = self.single()
        for _ in range(4):
            with self.disk.stalled("/member/wal/"):
                put = self.put_later(member, "slow")
                time.sleep(2)  # the duration of one sync
            self.assertTrue(put.result())
            self.assertEqual(member.page("/readyz"), (200, "ok\n"))
        self.assertNotIn("no progress", member.log())

    def test_a_stalled_database_ends_with_the_deadline_and_loses_nothing(self):
        member = self.single()
        with self.disk.stalled("/member/snap/db"):
            self.write(member)
            self.await_unready(member, "the thread 'flusher', which writes the database")
            member.put("last", "acknowledged")
            self.check_stops(member, status=1)
            self.assertIn("the orderly stop has not finished in time", member.log_tail(1))
        member.start(stalls.PATIENCE_S)
        self.assertEqual(member.must("get", "last", "--print-value-only"), "acknowledged\n")

    def test_a_cluster_and_its_leases_survive_the_disk_of_the_leader(self):
        some = self.three()
        stalled, other = some.leader(), some.follower()
        stalled.ask("lease/grant", {"ID": 7, "TTL": 5})
        with stalls.renewed(stalled, 7), self.disk.stalled(stalled.data_dir):
            self.write(other)
            self.await_unready(stalled, "the thread 'log', which writes the write-ahead log")
            time.sleep(3)  # with the five seconds above, longer than the lease and an election
            self.assertIn("TTL", stalled.ask("lease/keepalive", {"ID": 7})["result"])
        self.await_ready(stalled)
        other.wait("the end of the lease", lambda: "leases" not in other.ask("lease/leases", {}), stalls.PATIENCE_S)

    def test_clients_are_sent_away_from_a_stuck_member(self):
        some = self.three()
        other, stalled = some.leader(), some.follower()
        proxy_port = stalls.server.free_port()
        # Through this relay, the client can reach the healthy member only after its watch has begun.
        output = self.background([stalled.endpoint, f"127.0.0.1:{proxy_port}"], "watch", "key")
        stalled.wait("the watch", lambda: "etcd_debugging_mvcc_watcher_total 1" in stalled.page("/metrics")[1])
        relay = subprocess.Popen([stalls.STRATAD, "gateway", "start", f"--endpoints={other.endpoint}",
                                  f"--listen-addr=127.0.0.1:{proxy_port}"], stderr=subprocess.DEVNULL)
        self.addCleanup(relay.wait)
        self.addCleanup(relay.kill)
        with self.disk.stalled(stalled.data_dir):
            other.put("key", "during the stall")
            stalls.cluster.wait("the event", lambda: "during the stall" in output.read_text(), stalls.PATIENCE_S,
                                output.read_text)
            for request in ("put", "key", "v"), ("get", "key"):
                self.assertIn(b"etcdserver: no leader", stalled.ctl(*request, "--command-timeout=20s").stderr)
            stalled.must("get", "key", "--consistency=s")
            self.assertIn("the thread 'log'", str(stalled.must_status()["errors"]))
        self.write(stalled, 1)


if __name__ == "__main__":
    unittest.main()
