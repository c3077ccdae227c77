"""Real API servers under limits: one that is slowed down or full keeps working, and its neighbor does not notice.

tenants_test.py STRATAD STRATACTL
"""
import json
import os
import pathlib
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import conda
import containers
import server
from containers import wait_until
from control_plane import CORE, PORT, ControlPlane

STRATAD, STRATACTL = (pathlib.Path(name).absolute() for name in sys.argv[1:])
MAPS = f"{CORE}/configmaps"
# Without the limit, the greedy one would exceed the quota.
QUOTA, LIMIT, SIZE, WRITES = 12_000_000, 4_000_000, 400_000, 35
# An API server gives up if a step of its start takes 30 s, however little a busy machine lets it ask for.
LEAST_RATE = 30
# For a quicker start.
LEAN = ["--watch-cache=false", "--enable-priority-and-fairness=false", "--authorization-mode=AlwaysAllow"]


def config_map(name, size=1):
    return {"metadata": {"name": name}, "data": {"text": "x" * size}}


@conda.needed
class Tenants(unittest.TestCase):
    def ctl(self, *arguments):
        return containers.run(STRATACTL, f"--endpoints={self.store.endpoint}", "--command-timeout=60s", *arguments)

    def control_plane(self, name, port):
        self.ctl("limit", "set", f"--prefix=/{name}/", f"--bytes={LIMIT}")
        (SCRATCH / name).mkdir()
        api = ControlPlane(SCRATCH / name, STRATAD, controllers="", endpoints=[f"http://{self.store.endpoint}"],
                           port=port, server_flags=[f"--etcd-prefix=/{name}", *LEAN])
        self.addCleanup(api.close)
        api.wait_for(CORE)
        return api

    def test_one_fills_its_limit(self):
        self.store = self.enterContext(
            server.Server(STRATAD, flags=["--unsafe-no-fsync", f"--quota-backend-bytes={QUOTA}"], level=None))
        greedy, quiet = self.control_plane("greedy", PORT), self.control_plane("quiet", PORT + 1)

        created = []
        for number in range(WRITES):
            name = f"map-{number}"
            status, text = greedy.request("POST", MAPS, config_map(name, SIZE))
            if status == 201:
                created.append(name)
            else:
                self.assertIn(b"database space exceeded", text)
            self.assertEqual(quiet.request("POST", MAPS, config_map(name))[0], 201)
        self.assertIn(len(created), range(5, LIMIT // SIZE))
        self.assertEqual(self.ctl("alarm", "list"), "")
        self.assertEqual(len(quiet.get(MAPS)["items"]), WRITES)
        quiet.wait_for("/readyz")
        usage = {each["prefix"]: each for each in json.loads(self.ctl("usage", "-w", "json"))["prefixes"]}
        self.assertLessEqual(usage["/greedy/"]["used_bytes"], LIMIT)
        self.assertEqual(usage["/quiet/"]["exceeded"], 0)

        self.assertEqual(len(greedy.get(MAPS)["items"]), len(created))
        for name in created[1:]:
            self.assertEqual(greedy.request("DELETE", f"{MAPS}/{name}")[0], 200)
        self.ctl("compaction", self.store.revision())
        wait_until("it writes again", lambda: greedy.request("POST", MAPS, config_map("again", SIZE))[0] == 201)

    def usage(self):
        report = json.loads(self.ctl("usage", "-w", "json"))
        return report["callers"][0], next(each for each in report["prefixes"] if each["prefix"] == "/registry/")

    def test_a_full_tenant_starts_and_deletes_a_namespace_at_a_third_of_its_rate(self):
        self.store = self.enterContext(server.Server(STRATAD, flags=["--unsafe-no-fsync"], level=None))
        self.ctl("limit", "set", "--prefix=/registry/")
        space = "/api/v1/namespaces/batch"

        def start(name, *flags):
            (SCRATCH / name).mkdir()
            api = ControlPlane(SCRATCH / name, STRATAD, controllers="", endpoints=[f"http://{self.store.endpoint}"],
                               server_flags=["--disable-admission-plugins=ServiceAccount", *flags])
            self.addCleanup(api.close)
            return api

        def create(number):
            return api.request("POST", f"{space}/pods", {
                "metadata": {"name": f"job{number}", "annotations": {"input": "x" * 10_000}},
                "spec": {"containers": [{"name": "job", "image": "job"}]}})

        began = time.monotonic()
        api = start("unlimited")
        asked = self.usage()[0]["requests"] / (time.monotonic() - began)
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "batch"}})
        self.assertEqual({create(number)[0] for number in range(20)}, {201})
        api.close()
        self.ctl("compaction", self.store.revision())  # so that live data fills the limit
        self.ctl("limit", "set", "--prefix=/registry/", f"--bytes={self.usage()[1]['used_bytes']}")
        rate = max(LEAST_RATE, round(asked / 3))
        print(f"it asks for {asked:.0f} requests a second, and gets {rate}")
        self.ctl("limit", "set", "--caller=*", f"--requests-per-second={rate}")

        api = start("limited", "--etcd-compaction-interval=3s")
        self.assertEqual(len(api.get(f"{space}/pods")["items"]), 20)
        self.assertIn(b"database space exceeded", create(20)[1])
        self.assertEqual(api.request("DELETE", space)[0], 200)
        api.start(conda.BIN / "kube-controller-manager", f"--kubeconfig={api.environment['KUBECONFIG']}",
                  "--leader-elect=false", "--secure-port=0", "--controllers=namespace")
        wait_until("the namespace is gone", lambda: api.get(space) is None)
        wait_until("its compaction has made room",
                   lambda: api.request("POST", MAPS, config_map("again", 100_000))[0] == 201)
        api.wait_for("/livez")
        caller = self.usage()[0]
        self.assertGreater(caller["delayed"], 0)
        self.assertEqual(caller["refused"], 0)


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
