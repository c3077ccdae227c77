"""The command lines of `stratad gateway` and `stratad grpc-proxy`, and commands through a namespace."""
import json
import re
import subprocess
import time
import unittest

from programs import STRATACTL, STRATAD, run, server, start_member

from standing_before import StandIn


class ProxyTest(unittest.TestCase):
    def test_spellings(self) -> None:
        member = start_member(STRATAD)
        self.addCleanup(member.close)
        member.put("key", "value")
        for line in ("gateway --listen-addr {own} start --endpoints={member} --retry-delay 1m30s",
                     "gateway start -listen-addr {own} -endpoints={member} -insecure-discovery",
                     "grpc-proxy --endpoints {member} --debug=false start --listen-addr={own} --max-send-bytes 2MiB",
                     "grpc-proxy start -listen-addr={own} -endpoints {member} -max-recv-bytes 0x100000 --"):
            own = f"127.0.0.1:{server.free_port()}"
            command = [STRATAD, *line.format(own=own, member=member.endpoint).split()]
            with self.subTest(line=line), subprocess.Popen(command, env=server.clean_environment()) as proxy:
                try:
                    deadline = time.monotonic() + 60
                    while run(STRATACTL, f"--endpoints={own}", "get", "key").stdout != "key\nvalue\n":
                        self.assertIsNone(proxy.poll())
                        self.assertLess(time.monotonic(), deadline)
                finally:
                    proxy.kill()

    def test_suggestions_and_version(self) -> None:
        for command in ("gateway", "grpc-proxy"):
            for words, meant in ((["strat"], "start"), (["start", "--listen-adr=x"], "--listen-addr")):
                done = run(STRATAD, command, *words)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"Did you mean this?\n\t{meant}\n", done.stderr)
            self.assertEqual(run(STRATAD, command, "--version").stdout, run(STRATAD, "--version").stdout)

    def test_history_of_kubernetes_objects_stays_in_the_namespace(self) -> None:
        member = self.enterContext(server.Server(STRATAD))
        proxy = self.enterContext(StandIn(STRATAD, "grpc-proxy", member.endpoint, ["--namespace=tenant"]))
        inside = {"configmaps/shop/web": "ConfigMap", "configmaps/other/web": "ConfigMap",
                  "secrets/shop/key": "Secret", "leases/shop/lock": "Lease"}
        objects = {f"tenant/registry/{key}": kind for key, kind in inside.items()}
        # These sort before and after the namespace.
        objects |= {f"{root}/registry/configmaps/shop/outside": "ConfigMap" for root in ("", "tenans", "tenanu")}
        for key, kind in objects.items():
            space, name = key.split("/")[-2:]
            metadata = {"name": name, "namespace": space, "uid": key}
            member.put(key, json.dumps({"apiVersion": "v1", "kind": kind, "metadata": metadata}))
        # --namespace sends the field `component`, and --kubernetes sends `skip_prefixes` for the leases.
        for selection, expected in (("--namespace shop", ["secrets/shop/key", "configmaps/shop/web"]),
                                    ("--namespace shop cm", ["configmaps/shop/web"]),
                                    ("--namespace none", []),
                                    ("--kubernetes", ["secrets/shop/key", "configmaps/other/web",
                                                      "configmaps/shop/web"])):
            with self.subTest(selection):
                done = run(STRATACTL, f"--endpoints={proxy.endpoint}", "history", *selection.split())
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertEqual(re.findall(r"(?:configmaps|secrets|leases)/\w+/\w+", done.stdout), expected)
                self.assertNotRegex(done.stdout + done.stderr, "tenan|outside")


if __name__ == "__main__":
    unittest.main()
