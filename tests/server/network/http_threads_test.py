"""The HTTP routes from many connections at a time, and stopping under that load: http_threads_test.py STRATAD

Run it under the thread sanitizer too: a server that has found a race exits with an error."""
import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness"))

import certificates
import cluster
import http2
import server
from gateway import encoded

STRATAD = os.path.abspath(sys.argv[1])
CLIENTS = 12
ROUNDS = 4
PAGES = ["/health", "/livez", "/readyz?verbose", "/version", "/debug/vars", "/console", "/console/session",
         "/console/members", "/console/leases", "/console/prefixes", "/console/status", "/console/plots",
         "/console/timeline", "/console/clients", "/metrics"]
# glibc overwrites freed memory, so a use after free crashes even without a sanitizer.
POISON_FREED = ["env", "MALLOC_PERTURB_=165"]


def send(connection, path, body=None, headers=None):
    """Returns the response, which must have status 200, with its body unread."""
    connection.request("GET" if body is None else "POST", path, body and json.dumps(body), headers or {})
    response = connection.getresponse()
    if response.status != 200:
        raise AssertionError(f"{path}: {response.status} {response.read()}")
    return response


def call(connection, path, body):
    return json.load(send(connection, path, body, {"Grpc-Timeout": "60S"}))


def metric(port, name):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    page = send(connection, "/metrics").read().decode()
    connection.close()
    return float(re.search(rf"^{name} (\S+)$", page, re.MULTILINE)[1])


class ManyConnectionsTest(unittest.TestCase):
    def setUp(self):
        folder = server.scratch("http-threads-")
        self.addCleanup(shutil.rmtree, folder)
        authority = certificates.Authority(folder / "authority")
        self.pair = authority.issue("both", hosts=["127.0.0.1"])
        self.tls = ssl.create_default_context(cafile=authority.cert)
        self.tls.load_cert_chain(*self.pair)
        self.port, self.tls_port, self.metrics_port = (server.free_port() for _ in range(3))
        self.member = self.enterContext(server.Server(STRATAD, client_port=self.port, level=None, flags=[
            f"--listen-client-urls=http://127.0.0.1:{self.port},https://127.0.0.1:{self.port},"
            f"https://127.0.0.1:{self.tls_port}", f"--listen-metrics-urls=http://127.0.0.1:{self.metrics_port}",
            f"--cert-file={self.pair.cert}", f"--key-file={self.pair.key}", f"--trusted-ca-file={authority.cert}",
            f"--max-concurrent-streams={CLIENTS // 2}"]))
        self.clients = self.enterContext(concurrent.futures.ThreadPoolExecutor(CLIENTS))

    def connect(self, number):
        """In turn: plain, with TLS on the same port, and with TLS on a port of its own."""
        if number % 3 == 0:
            return http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        port = self.port if number % 3 == 1 else self.tls_port
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=self.tls)

    def use_every_route(self, client, number):
        key, value = encoded(f"key/{client}"), encoded(f"value {number}")
        connection = self.connect(client + number)
        revision = call(connection, "/v3/kv/put", {"key": key, "value": value})["header"]["revision"]
        self.assertEqual(value, call(connection, "/v3/kv/range", {"key": key})["kvs"][0]["value"])
        listed = call(connection, "/v3/kv/range", {"key": encoded("key/"), "range_end": encoded("key0")})["kvs"]
        self.assertIn((key, value), [(each["key"], each["value"]) for each in listed])
        self.assertEqual(revision, call(connection, "/console/history", {"key": key})["changes"][0]["revision"])
        for path in PAGES:
            self.assertTrue(send(connection, path, headers={"Accept-Encoding": "gzip"}).read(), path)
        watch = send(connection, "/v3/watch", {"create_request": {"key": key, "start_revision": revision}},
                     {"Grpc-Metadata-Hasleader": "true"})
        self.assertTrue(json.loads(watch.readline())["result"]["created"])
        self.assertEqual(value, json.loads(watch.readline())["result"]["events"][0]["kv"]["value"])
        watch.close()
        connection.close()

        with http2.Client(self.tls_port, self.tls, patience_s=60) as other:
            headers = http2.head(without=("content-type", "te"), path="/v3/kv/put")
            answer = other.answer(other.request(headers, json.dumps({"key": key, "value": value}).encode()))
            self.assertGreater(int(json.loads(answer.body)["header"]["revision"]), int(revision))
        with socket.create_connection(("127.0.0.1", self.tls_port)) as rejected:
            rejected.sendall(b"GET /health HTTP/1.1\r\n\r\n")

    def change_certificate_file(self):
        fresh = self.pair.cert.with_suffix(".new")
        fresh.write_bytes(self.pair.cert.read_bytes() + b"\n")
        fresh.rename(self.pair.cert)

    def test_every_route_while_the_certificate_changes(self):
        def run(client):
            for number in range(ROUNDS):
                if client == 0:
                    self.change_certificate_file()
                self.use_every_route(client, number)

        list(self.clients.map(run, range(CLIENTS)))
        self.assertEqual(CLIENTS * ROUNDS, metric(self.metrics_port, "etcd_server_health_success"))
        self.assertEqual(2 * CLIENTS * ROUNDS, metric(self.metrics_port, "etcd_mvcc_put_total"))
        self.assertEqual(0, self.member.stop(), self.member.log_tail(100))
        self.assertEqual(ROUNDS, self.member.log().count("TLS files have changed"))

    def test_stop_while_clients_connect(self):
        served = threading.Semaphore(0)

        def run(client):
            while self.member.process.poll() is None:
                connection = self.connect(client)
                try:
                    call(connection, "/v3/kv/put", {"key": encoded("key")})
                    served.release()
                except (OSError, http.client.HTTPException):
                    return
                finally:
                    connection.close()

        running = [self.clients.submit(run, client) for client in range(CLIENTS)]
        busy = all(served.acquire(timeout=60) for _ in range(4 * CLIENTS))
        self.assertEqual(0, self.member.stop(), self.member.log_tail(100))
        self.assertTrue(busy)
        for each in running:
            each.result()


class AbandonedRequestTest(unittest.TestCase):
    def test_stop_while_the_node_holds_requests_of_clients_that_have_gone(self):
        with cluster.Cluster([STRATAD] * 2, level=None) as members:
            for member in members.members:
                member.kill()
            alone = members.members[0]
            alone.wrap = POISON_FREED
            alone.launch()
            alone.wait("its port", lambda: alone.log().count("serving client traffic") == 2)
            abandoned = []
            for path in "/v3/kv/put", "/v3/kv/range", "/readyz":
                abandoned.append(http.client.HTTPConnection("127.0.0.1", alone.client_port))
                abandoned[-1].request("POST" if "v3" in path else "GET", path, json.dumps({"key": encoded("key")}))
            started = r'grpc_server_started_total{grpc_method="Put",[^}]*}'
            alone.wait("the put", lambda: metric(alone.client_port, started) == 1)
            for connection in abandoned:
                connection.close()
            self.assertEqual(0, alone.stop(), alone.log_tail(100))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], warnings="ignore")
