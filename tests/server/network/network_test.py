"""Members dial and listen as etcd's do: network_test.py STRATAD STRATACTL

Runs in a private network, whose DNS server is the test's.
"""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import threading
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

import cluster
import private_network
import server
from dns import A, SRV, DnsServer
from private_network import HOSTS, RESOLV_CONF

STRATAD, STRATACTL = map(os.path.abspath, sys.argv[1:3])
FAST_ELECTIONS = ["--heartbeat-interval=50", "--election-timeout=500"]


class SlowDns(DnsServer):
    """Never answers for names that begin with "dead.", and after 3 s for "slow."."""

    def run(self):
        while True:
            packet, client = self.socket.recvfrom(4096)
            response = self.answer(packet)
            name = self.asked[-1][0]
            if not name.startswith("dead."):
                threading.Timer(3 if name.startswith("slow.") else 0, self.socket.sendto, (response, client)).start()


class Named(cluster.Member):
    """Its peers dial it by `hostname`; it listens on `listen`."""

    def __init__(self, name, hostname, listen="127.0.0.1"):
        super().__init__(STRATAD, name, level=None)
        self.hostname = hostname
        self.flags = [f"--listen-peer-urls=http://{listen}:{self.peer_port}",
                      f"--listen-client-urls=http://{listen}:{self.client_port}", *FAST_ELECTIONS]

    @property
    def peer_url(self):
        return f"http://{self.hostname}:{self.peer_port}"


class CountingConnection(http.client.HTTPConnection):
    connects = 0

    def connect(self):
        self.connects += 1
        super().connect()

    def opened_by_others(self):
        """The number of connections that were opened in this network, apart from this one's."""
        names, values = (line.split() for line in open("/proc/net/snmp") if line.startswith("Tcp:"))
        return int(values[names.index("ActiveOpens")]) - self.connects


def post(connection, path, body, headers={}):
    connection.request("POST", "/v3/" + path, json.dumps(body), headers)
    return connection.getresponse().read().decode()


class NetworkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dns = SlowDns({}, 53)
        cls.dns.start()

    def setUp(self):
        HOSTS.write_text("127.0.0.1 localhost\n")
        RESOLV_CONF.write_text("nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")

    def start(self, members, absent=()):
        """Waits until `members` have a leader."""
        for member in members:
            self.addCleanup(member.close)
            member.initial = cluster.Cluster.initial_cluster([*absent, *members])
            member.launch()
        for member in members:
            member.wait("a leader", member.healthy, 40)

    def stratactl(self, endpoint, *arguments):
        done = subprocess.run([STRATACTL, f"--endpoints={endpoint}", "--dial-timeout=20s", *arguments],
                              capture_output=True, text=True, timeout=60, env=server.clean_environment())
        return done.stdout or done.stderr

    def put(self, endpoint):
        """Also if a stalled member causes an election."""
        def put():
            return self.stratactl(endpoint, "put", "k", "v")
        cluster.wait(f"a put to {endpoint}", lambda: put() == "OK\n", 60, put)

    def test_an_unanswered_name_delays_no_other_and_a_slow_one_is_awaited(self):
        for name in "fast", "slow":
            self.dns.records[f"{name}.db.test", A] = ["127.0.0.1"]
        absent = Named("a", "dead.db.test")
        self.addCleanup(absent.close)
        members = [Named("b", "fast.db.test"), Named("c", "slow.db.test")]
        self.start(members, [absent])
        members[0].wait("a stream", lambda: "established TCP streaming" in members[0].log())
        # Each member has three clients, whose retries share one lookup.
        self.assertLessEqual(self.dns.asked.count(("dead.db.test", A)), 6)

    def test_a_silent_address_is_followed_by_the_next(self):
        HOSTS.write_text("::1 db.test\n127.0.0.1 db.test\n")
        members = [Named(name, "db.test") for name in "ab"]
        stack = self.enterContext(contextlib.ExitStack())
        for port in [member.peer_port for member in members] + [members[0].client_port]:
            # A listener whose queue is full drops connection requests, as a firewall does.
            stack.enter_context(socket.create_server(("::1", port), family=socket.AF_INET6, backlog=0))
            stack.enter_context(socket.create_connection(("::1", port)))
        self.start(members)
        self.put(f"db.test:{members[0].client_port}")

    def test_a_final_dot_does_not_matter_in_the_hosts_file(self):
        HOSTS.write_text("# a.db.test.\n127.0.0.1 A.db.test\n127.0.0.1 b.db.test.\n")
        members = [Named("a", "a.db.test."), Named("b", "b.db.test")]
        self.start(members)
        for member in members:
            self.put(f"{member.hostname}:{member.client_port}")

    def test_either_wildcard_takes_both_ip_versions(self):
        members = [Named("a", "[::1]", listen="0.0.0.0"), Named("b", "127.0.0.1", listen="[::]")]
        self.start(members)
        for member in members:
            for host in "127.0.0.1", "[::1]", "", "0.0.0.0":
                self.put(f"{host}:{member.client_port}")

    def test_the_ipv4_wildcard_leaves_room_for_an_ipv6_address(self):
        member = Named("a", "127.0.0.1")
        member.flags += [f"--listen-{kind}-urls=http://0.0.0.0:{port},http://[::1]:{port}"
                         for kind, port in (("client", member.client_port), ("peer", member.peer_port))]
        self.start([member])
        self.put(f"[::1]:{member.client_port}")

    def test_srv_names_are_completed_by_the_search_list(self):
        RESOLV_CONF.write_text("nameserver 127.0.0.1\nsearch other.test default.svc.test\noptions ndots:5\n")
        member = Named("a", "a.etcd.default.svc.test")
        self.addCleanup(member.close)
        self.dns.records[member.hostname, A] = ["127.0.0.1"]
        for service, port in ("server", member.peer_port), ("client", member.client_port):
            self.dns.records[f"_etcd-{service}._tcp.etcd.default.svc.test", SRV] = [(port, member.hostname)]
        member.flags.append("--discovery-srv=etcd")
        member.start()
        # A target is a complete name, which the search list must not lead elsewhere.
        self.dns.records[member.hostname + ".other.test", A] = ["127.0.0.2"]
        done = subprocess.run([STRATACTL, "--discovery-srv=etcd", "put", "k", "v"], capture_output=True, text=True,
                              timeout=60, env=server.clean_environment())
        self.assertEqual(done.stdout, "OK\n", done.stderr)

    def test_renewals_and_probes_reuse_connections(self):
        with cluster.Cluster([STRATAD] * 2, [cluster.STEADY], level=None) as members:
            follower = members.follower()
            lease = {"ID": follower.ask("lease/grant", {"TTL": 600})["ID"]}
            client = self.enterContext(contextlib.closing(CountingConnection(follower.endpoint)))

            def probes():
                client.request("GET", "/metrics")
                return sum(int(line.split()[-1]) for line in client.getresponse().read().decode().splitlines()
                           if line.startswith("etcd_network_peer_round_trip_time_seconds_count"))

            cluster.wait("two probes", lambda: probes() >= 2)
            before, probed = client.opened_by_others(), probes()
            for _ in range(200):
                self.assertIn('"TTL":"600"', post(client, "lease/keepalive", lease))
            cluster.wait("two more probes", lambda: probes() >= probed + 2)
            # Each member needs a second connection if another request coincides with a probe.
            self.assertLessEqual(client.opened_by_others() - before, 2)

    def test_a_leaders_exit_is_not_reported_sooner_than_by_etcd(self):
        with cluster.Cluster([STRATAD] * 2, flags=["--election-timeout=2000"], level=None) as members:
            follower, leader = members.follower(), members.leader()
            client = self.enterContext(contextlib.closing(http.client.HTTPConnection(follower.endpoint)))

            def refused():
                return "no leader" in post(client, "kv/range", {"key": "aw==", "serializable": True},
                                           {"Grpc-Metadata-Hasleader": "true"})

            self.assertFalse(refused())
            killed = time.monotonic()
            leader.kill()
            cluster.wait("a refusal", refused)
            self.assertGreater(time.monotonic() - killed, 2)

    def test_log_lines_that_scripts_wait_for(self):
        def logs(member, text):
            member.wait(text, lambda: text in member.log())

        with cluster.Cluster([STRATAD] * 2, flags=FAST_ELECTIONS, level=None) as members:
            old, renewed = members.members
            for text in "established TCP streaming connection with remote peer", "peer became active":
                logs(old, text)
            renewed.kill()
            logs(old, "lost TCP streaming connection with remote peer")
            logs(old, "peer became inactive")
            old.kill()
            renewed.data_dir = renewed.root / "other"
            renewed.flags.append("--initial-cluster-token=another")
            renewed.launch()
            renewed.wait("its port", renewed.listening)
            old.launch()
            for text in '"error":"cluster ID mismatch"', "request cluster ID mismatch":
                logs(old, text)


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], warnings="ignore")
