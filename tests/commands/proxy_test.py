"""The command lines of `stratad gateway` and `stratad grpc-proxy`."""
import subprocess
import time
import unittest

from programs import STRATACTL, STRATAD, run, server, start_member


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


if __name__ == "__main__":
    unittest.main()
