"""The programs use the passwords in their arguments, and remove them from the process list."""
import pathlib
import socket
import subprocess
import unittest

from support import STRATACTL, STRATAD, STRATAUTL, Case, server

import cluster


class ProcessListTest(Case):
    def listed(self, *command):
        """Starts a command that keeps running. Returns its arguments once they lack the password."""
        process = self.enterContext(subprocess.Popen(command, cwd=self.root, stdin=subprocess.PIPE,
                                                     stderr=subprocess.DEVNULL, env=server.clean_environment()))
        self.addCleanup(process.kill)

        def hidden():
            line = pathlib.Path(f"/proc/{process.pid}/cmdline").read_text().replace("\0", " ")
            return "hunter" not in line and line
        return cluster.wait(f"{command} hides its password", hidden)

    def test_every_program(self):
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]  # it never responds
        ctl = STRATACTL, f"--endpoints=127.0.0.1:{port}", "--command-timeout=60s", "--dial-timeout=60s"
        own = f"127.0.0.1:{server.free_port()}"
        self.assertIn("--user root:xxxxxxx watch a:b", self.listed(*ctl, "--user", "root:hunter2", "watch", "a:b"))
        for words in ("--user=root:hunter2 get a", "--user root --password -hunter=2 get a", "user add app:hunter2",
                      "--auth-jwt-token=hunter2 get a", "user add app --new-user-password hunter2",
                      f"make-mirror --dest-user=a:hunter2 127.0.0.1:{port}"):
            self.listed(*ctl, *words.split())
        self.listed(STRATAD, "grpc-proxy", "start", f"--listen-addr={own}", ctl[1],
                    "-endpoints-auto-sync-user", "a:hunter2")
        own = f"http://127.0.0.1:{server.free_port()}"
        self.listed(STRATAD, f"--replication-url=postgres://a:hunter2@127.0.0.1:{port}/db",
                    f"--listen-client-urls={own}", f"--advertise-client-urls={own}")
        self.listed(STRATAUTL, "replication", "export", "out.db",
                    "--replication-url", f"host=127.0.0.1 port={port} password=hunter2")

    def test_the_password_still_logs_in(self):
        member = self.enterContext(server.Server(STRATAD, level=None))
        ctl = STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s"
        self.expect(0, "created", *ctl, "user", "add", "root:hunter2")
        for command in "role add root", "user grant-role root root", "auth enable":
            member.must(*command.split())
        member.must("--user=root:hunter2", "put", "a", "b")
        self.expect(0, "^a\nb\n", *ctl, "--user", "root:hunter2", "get", "a")


if __name__ == "__main__":
    unittest.main()
