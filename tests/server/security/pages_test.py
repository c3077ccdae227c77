"""A browser's requests for the page of another site are refused, and all others are served."""
import http.client
import unittest

from support import STRATAD, Case, server

import cluster
from standing_before import StandIn

FOREIGN = {"Origin": "https://news.example", "Sec-Fetch-Site": "cross-site", "Content-Type": "text/plain"}
BROWSER = {"User-Agent": "Mozilla/5.0"}


def send(port, headers, path="/v3/kv/deleterange", method="POST"):
    """The status, and the origin that may read the response."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request(method, path, '{"key":"a2V5"}' if method == "POST" else None, headers)
        response = connection.getresponse()
        return response.status, response.getheader("Access-Control-Allow-Origin")
    finally:
        connection.close()


class PagesTest(Case):
    def serve(self, *flags):
        member = self.enterContext(cluster.Cluster([STRATAD], flags=flags, level=None)).members[0]
        member.put("key", "value")
        return member

    def test_other_sites_are_refused(self):
        member = self.serve()
        proxy = self.enterContext(StandIn(STRATAD, "grpc-proxy", member.endpoint))
        for headers in FOREIGN, {"Origin": "http://news.example"}, {"Origin": "null"}:
            for port in member.client_port, proxy.client_port:
                self.assertEqual(send(port, headers), (403, None))
                self.assertEqual(send(port, headers, "/metrics", "GET"), (403, None))
            self.assertEqual(send(member.client_port, headers, method="OPTIONS"), (403, None))
        self.assertEqual(member.must("get", "key"), "key\nvalue\n")

    def test_a_name_that_was_rebound_to_loopback_is_refused(self):
        member = self.serve()
        host = f"news.example:{member.client_port}"
        self.assertEqual(send(member.client_port, {"Host": host, "Origin": f"http://{host}"})[0], 421)
        for path in "/metrics", "/console/session":
            self.assertEqual(send(member.client_port, {"Host": host, **BROWSER}, path, "GET")[0], 421)
        self.assertEqual(member.must("get", "key"), "key\nvalue\n")

    def test_programs_links_and_own_pages_are_served(self):
        port = self.serve().client_port
        own = [{"Host": host, "Origin": f"http://{host}", **BROWSER}
               for host in (f"127.0.0.1:{port}", f"[::1]:{port}", "localhost:8080", "db.localhost", "laptop:2379")]
        for headers in ({}, {"Host": "etcd.example.com:2379", "User-Agent": "Patroni/4.0.4 Python/3.11.2 Linux"}, *own,
                        {"Origin": "http://db.example", "X-Forwarded-Host": "db.example"},
                        {"Host": "db.example", "Origin": "https://db.example", "Sec-Fetch-Site": "same-origin"}):
            self.assertEqual(send(port, headers), (200, None), headers)
            self.assertEqual(send(port, headers, "/console/v3/kv/range")[0], 200, headers)
        self.assertEqual(send(port, {"Sec-Fetch-Site": "cross-site", **BROWSER}, "/metrics", "GET"), (200, None))

    def test_flags_allow_a_site_and_a_name(self):
        port = self.serve("--cors=https://news.example", "--host-whitelist=127.0.0.1,db.example").client_port
        for method in "OPTIONS", "POST":
            self.assertEqual(send(port, FOREIGN, method=method), (200, "https://news.example"))
        self.assertEqual(send(port, {"Origin": "https://other.example"}), (403, None))
        self.assertEqual(send(port, FOREIGN, "/console/v3/kv/range"), (403, None))
        self.assertEqual(send(port, {"Host": "db.example", "Origin": "http://db.example"})[0], 200)
        port = self.serve("--cors=*", "--host-whitelist=*").client_port
        self.assertEqual(send(port, FOREIGN | {"Host": "db.example"}), (200, "*"))

    def test_a_proxy_serves_no_api_at_its_metrics_address(self):
        port = server.free_port()
        self.enterContext(StandIn(STRATAD, "grpc-proxy", self.serve().endpoint,
                                  [f"--metrics-addr=http://127.0.0.1:{port}"]))
        self.assertEqual(send(port, {})[0], 404)
        for path in "/metrics", "/health", "/proxy/metrics":
            self.assertEqual(send(port, {}, path, "GET")[0], 200)


if __name__ == "__main__":
    unittest.main()
