"""What only strata.member offers. python_api_test.py runs the common interface on a member."""
import concurrent.futures
import json
import subprocess
import sys
import urllib.request

import stores  # sets sys.path

import certificates
import server
import strata
from stores import new_url


class MemberTest(stores.Case):

    def start(self, name, **options):
        return self.enterContext(strata.member(self.folder / name, name=name, **options))

    def succeeds(self, call, *refusals):
        try:
            call()
        except refusals:
            return False
        return True

    def test_leadership_and_local_reads(self):
        leader, second, third = stores.start_cluster(self.enterContext, self.folder)
        changes = second.leadership_changes()
        first = next(changes)
        self.assertEqual((leader.id, False), (first.leader, first.is_self))
        self.assertEqual(first, second.leadership(first, timeout=0.05))
        self.assertRaises(strata.FailedPreconditionError, third.move_leader, second.id)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            elected = pool.submit(next, (now for now in changes if now.is_self))
            leader.move_leader(second.id)
            self.assertEqual(second.id, elected.result().leader)
            self.assertGreater(elected.result().term, first.term)

        third.put(b"k", b"v")
        members = third.members()
        name, = (each.name for each in members if each.id == third.id)
        leader.close()
        second.close()
        self.assertEqual(b"v", third.local_view().get(b"k").value)
        self.assertRaises(strata.DeadlineExceededError, third.wait_ready, 0.1)
        third.close()
        peers = {each.name: each.peer_urls[0] for each in members}
        self.assertEqual(b"v", self.start(name, peers=peers, local_reads=True).get(b"k").value)

    def test_a_store_grows_into_a_cluster_and_shrinks_again(self):
        with strata.open(self.folder / "a") as db:
            db.put(b"k", b"single")
        peers = {"a": new_url(), "b": new_url()}
        a = self.start("a", peers={"a": peers["a"]})
        a.wait_ready(stores.PATIENCE)
        added = a.add_member(peers["b"], learner=True)
        self.assertIn(strata.MemberInfo(added, "", [peers["b"]], [], True), a.members())
        self.assertRaises(strata.FailedPreconditionError, a.promote_learner, added)
        b = self.start("b", peers=peers, join=True)
        self.wait_until(lambda: self.succeeds(lambda: a.promote_learner(added), strata.FailedPreconditionError))
        b.wait_ready(stores.PATIENCE)
        self.assertEqual((added, b"single"), (b.id, b.get(b"k").value))
        self.assertEqual({("a", False), ("b", False)}, {(each.name, each.is_learner) for each in b.members()})
        b.put(b"k", b"replicated")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(list, b.leadership_changes())
            self.wait_until(lambda: self.succeeds(lambda: a.remove_member(added), strata.UnavailableError))
            self.assertRaisesRegex(strata.Error, "removed", waiting.result, stores.PATIENCE)
        self.assertRaisesRegex(strata.Error, "removed", b.get, b"k")
        a.close()
        with strata.open(self.folder / "a") as db:
            self.assertEqual(b"replicated", db.get(b"k").value)

    def test_tls_on_every_port(self):
        authority = certificates.Authority(self.folder / "ca")
        own, user = authority.issue("member", hosts=["127.0.0.1"]), authority.issue("client")
        peer_tls = {"peer_cert_file": own.cert, "peer_key_file": own.key, "peer_ca_file": authority.cert}
        client_tls = {"client_cert_file": own.cert, "client_key_file": own.key, "client_ca_file": authority.cert}
        peers, client_url = {"a": new_url("https"), "b": new_url("https")}, new_url("https")
        a = self.start("a", peers=peers, client_url=client_url, **peer_tls, **client_tls)
        b = self.start("b", peers=peers, **peer_tls)
        a.wait_ready(stores.PATIENCE)
        with strata.connect(client_url, ca_file=authority.cert, cert_file=user.cert, key_file=user.key,
                            call_timeout=stores.PATIENCE) as client:
            client.put(b"k", b"v")
        self.assertEqual(b"v", b.get(b"k").value)
        with strata.connect(client_url, ca_file=authority.cert, call_timeout=0.5) as client:
            self.assertRaises(strata.UnavailableError, client.get, b"k")

    def test_client_ports_serve_etcdctl_json_and_metrics(self):
        client_url, metrics_url = new_url(), new_url()
        db = self.start("a", client_url=client_url, metrics_url=metrics_url)
        db.wait_ready(stores.PATIENCE)
        subprocess.run([server.ETCDCTL, f"--endpoints={client_url}", "--command-timeout=60s", "put", "k", "v"],
                       env=server.clean_environment(), check=True, stdout=subprocess.DEVNULL)
        self.assertEqual(b"v", db.get(b"k").value)
        http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with http.open(f"{client_url}/v3/kv/range", b'{"key": "aw=="}') as response:
            self.assertEqual("dg==", json.load(response)["kvs"][0]["value"])
        with http.open(f"{metrics_url}/metrics") as response:
            self.assertIn(b"etcd_server_has_leader 1", response.read())

    def test_requests_at_the_client_port_free_their_memory(self):
        """The shared library has its own implementation of protobuf's arenas."""
        def resident_mib():
            with open("/proc/self/statm") as statm:
                return int(statm.read().split()[1]) >> 8

        url = new_url()
        self.start("a", client_url=url).wait_ready(stores.PATIENCE)
        client = self.enterContext(strata.connect(url, call_timeout=stores.PATIENCE))
        before = resident_mib()
        for _ in range(200):
            self.assertIsNone(client.get(b"k" * (1 << 20)))
        self.assertLess(resident_mib() - before, 100)

    def test_closing_ends_waiting_calls(self):
        db = self.start("a", peers={"a": new_url(), "absent": new_url()})
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            waiting = [pool.submit(db.wait_ready), pool.submit(list, db.leadership_changes())]
            self.wait_until(waiting[1].running)
            db.close()
            for call in waiting:
                self.assertRaises(strata.ClosedError, call.result)

    def test_the_example(self):
        peers = {"a": new_url(), "b": new_url()}
        other = self.start("b", peers=peers)
        command = [sys.executable, "-B", stores.ROOT / "docs/examples/member.py", "a", *map("=".join, peers.items())]
        example = self.enterContext(subprocess.Popen(command, cwd=self.folder, env={"PYTHONPATH": stores.PACKAGE_PATH},
                                                     stdout=subprocess.PIPE))
        self.addCleanup(example.kill)
        self.assertIn(b"leading", example.stdout.readline())
        self.assertEqual(b"yes", other.get(b"started/a").value)

    def test_misuse(self):
        url = new_url()
        for message, options in {
            "peers": {"peers": {"other": url}},
            "cannot have '='": {"peers": {"a=b": url}},
            "election_timeout": {"election_timeout": 0.1},
            "^keep_revisions must be": {"keep_revisions": -1},
            "peer_cert_file": {"peers": {"a": new_url("https")}},
            "client_url": {"client_url": "no URL"},
            "must present a certificate": {"client_url": url, "metrics_url": new_url("https"), "client_ca_file": "ca",
                                           "client_cert_file": "cert", "client_key_file": "key"},
        }.items():
            with self.subTest(options):
                with self.assertRaisesRegex(strata.InvalidArgumentError, message) as raised:
                    self.start("a", **options)
                self.assertNotIn("::", str(raised.exception))
        self.assertRaisesRegex(TypeError, "peers must be a dict", self.start, "a", peers=[url])
        db = self.start("a", peers={"a": url})
        self.assertRaisesRegex(strata.Error, url.rpartition(":")[2], self.start, "b", peers={"b": url})
        db.wait_ready(stores.PATIENCE)
        self.assertRaises(strata.NotFoundError, db.remove_member, 404)
        self.assertRaises(strata.InvalidArgumentError, db.remove_member, -1)
        self.assertRaises(strata.InvalidArgumentError, db.add_member, "no URL")
        self.assertRaisesRegex(TypeError, "known must be", db.leadership, 1)
        self.assertRaisesRegex(TypeError, "timeout must be", db.wait_ready, "1")


if __name__ == "__main__":
    stores.main()
