"""Files as users write and save them: formats_test.py STRATAD STRATACTL STRATAUTL STRATA_BACKUP

Each gives the same result as the plain file, or a message that names the cause.
"""
import base64
import hashlib
import hmac
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import saving
import server
from server import Server

STRATAD, STRATACTL, STRATAUTL, BACKUP = (os.path.abspath(sys.argv.pop(1)) for _ in range(4))
WIDE = {"utf-16le": "UTF-16", "utf-16be": "UTF-16"}


class Case(unittest.TestCase):
    """Has a member for all its tests, and a folder for each."""

    @classmethod
    def setUpClass(cls):
        cls.member = cls.enterClassContext(Server(STRATAD, flags=["--unsafe-no-fsync"]))

    def setUp(self):
        self.folder = server.scratch("files-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.file = self.folder / "file"
        self.variables = {"ETCDCTL_ENDPOINTS": self.member.endpoint, "ETCDCTL_COMMAND_TIMEOUT": "60s"}

    def output(self, *command, stdin=b""):
        done = subprocess.run(command, input=stdin, env=self.variables, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120, check=False)
        return ("" if done.returncode == 0 else "failed: ") + done.stdout.decode(errors="replace")

    def ctl(self, *arguments, stdin=b""):
        return self.output(STRATACTL, *arguments, stdin=stdin)


class ContextsTest(Case):

    def setUp(self):
        super().setUp()
        self.variables = {"STRATACTL_CONFIG": str(self.file), "HOME": "/no/home"}
        self.member.put("k", "v")

    def use(self, data, *name):
        self.file.write_bytes(data)
        said = self.ctl("context", "use", *name)
        if said.startswith("failed"):
            self.assertEqual(data, self.file.read_bytes())
            return said
        return self.file.read_bytes()

    def get(self, data):
        self.file.write_bytes(data)
        return self.ctl("get", "k", "--command-timeout=60s")

    def test_as_editors_save_it(self):
        text = f"# mine\ncurrent: p # now\ncontexts:\n  p:\n    endpoints: [{self.member.endpoint}]\n  q:\n"
        tabs = {"tabs": "indented with a tab"}
        saving.check_all(self, text, self.get, "k\nv\n", tabs)
        saving.check_all(self, json.dumps({"current": "p", "contexts": {"p": {"endpoints": self.member.endpoint}}},
                                          indent=2) + "\n", self.get, "k\nv\n")
        for way, save in saving.WAYS.items():
            with self.subTest(way=way):
                if cause := {**WIDE, **tabs}.get(way):
                    self.assertIn(cause, self.use(save(text), "q"))
                else:
                    self.assertEqual(save(text.replace("current: p", "current: q")), self.use(save(text), "q"))

    def test_use_changes_only_the_current_name(self):
        block, flow = "contexts:\n  q:\n  'no':\n  'a: b':\n", '"contexts": {"q": {}}}'
        for before, name, after in [
                ("---\n" + block, "q", "---\ncurrent: q\n" + block),
                ("# a\r\n  contexts: {q: }\r\n", "q", "# a\r\n  current: q\r\n  contexts: {q: }\r\n"),
                (block + "'current' :  \"p\"", "q", block + "'current' :  q"),
                ("current:\n" + block, "no", 'current: "no"\n' + block),
                ("current: # none\n" + block, "a: b", 'current: "a: b" # none\n' + block),
                ("current:\n  p\n" + block, "q", "current: q\n" + block),
                ("current: my old one\n" + block, "", block),
                ("current: q # why\n" + block, "", 'current: "" # why\n' + block),
                ("{" + flow, "q", '{"current": "q", ' + flow),
                ('{"current":"p",' + flow, "q", '{"current":"q",' + flow),
                ('{"current":null,' + flow, "q", '{"current":"q",' + flow)]:
            with self.subTest(before=before):
                self.assertEqual(after.encode(), self.use(before.encode(), name))
        self.assertIn("by hand", self.use(b"current: &n p\ncontexts:\n  q: {user: *n}\n", "q"))

    def test_use_keeps_a_link_and_the_mode(self):
        real = self.folder / "real"
        real.touch(0o640)
        self.file.symlink_to("real")
        self.assertEqual(b"current: q\ncontexts: {q: }\n", self.use(b"contexts: {q: }\n", "q"))
        self.assertTrue(self.file.is_symlink())
        self.assertEqual(0o640, real.stat().st_mode & 0o777)
        self.assertEqual([self.file, real], sorted(self.folder.iterdir()))

    def test_yaml_notations(self):
        self.assertEqual("k\nv\n", self.get(f"base: &b\n  endpoints: {self.member.endpoint}\n  hex: yes\ncurrent: p\n"
                                            "contexts:\n  p:\n    <<: *b\n    hex: No\n    user:\n".encode()))

    def test_messages(self):
        start = f"current: p\ncontexts:\n  p:\n    endpoints: {self.member.endpoint}\n"
        for text, message in [
                (start.replace("current", "current-context"), "unknown key; did you mean current?"),
                (start.replace("contexts", "context"), "unknown key; did you mean contexts?"),
                (start + "version: 1\n", 'the key "version" is unknown'),
                (start + "current: q\n", 'line 5 repeats the key "current"'),
                (start + "---\ncurrent: q\n", "second YAML document"),
                (start + "    ca-cert: a\n", "did you mean cacert?"),
                (start + "    user: {a: b}\n", "user is a section"),
                (start + "    cacert: ~/ca.crt\n", "/no/home/ca.crt"),
                (start + "    cacert: ca.crt\n", f"{self.folder}/ca.crt"),
                ("contexts:\n  - name: p\n", "contexts is a map of names"),
                ("contexts:\n  p: a:1\n", "a context is a map of options")]:
            with self.subTest(text=text):
                self.assertIn(message, self.get(text.encode()))


class InputTest(Case):
    """Standard input and variables."""

    def txn(self, data):
        self.member.put("color", "red")
        self.member.put("shade", "unset")
        return self.ctl("txn", stdin=data) + self.ctl("get", "shade", "--print-value-only")

    def test_txn_as_editors_save_it(self):
        saving.check_all(self, 'value("color") = "red"\n\n  put shade "d\u00e4rk"\n\nput shade none\n\n', self.txn,
                         "SUCCESS\n\nOK\nd\u00e4rk\n",
                         {"cr": "carriage returns", "no final newline": "empty line is missing after the failure"})

    def test_txn_spacing_and_quoting(self):
        for compare, put in [('version("color") > 0', "put shade dark # why"),
                             ("value ( 'color' )=='red'", "put\tshade 'dark'"),
                             ('val("color")!="" # why', 'put shade "dark" #why'),
                             ('lease("color") = 0', 'put shade "dark";')]:
            with self.subTest(compare=compare):
                self.assertEqual("SUCCESS\n\nOK\ndark\n", self.txn(f"{compare}\n\n{put}\n\n\n".encode()))

    def test_txn_mistakes_are_named_and_change_nothing(self):
        for text, message in [
                ("\nput shade dark\n", "empty line is missing after the success requests"),
                ("\nput shade dark green\n\n\n", "too many arguments"),
                ("\nput shade dark #2\n\n\n", "too many arguments"),
                ("\nput\u00a0shade dark\n\n\n", "no-break space"),
                ("value(\u201ccolor\u201d) = \u201cred\u201d\n\n\n\n", "typographic quotes"),
                ('value("color") = red\n\n\n\n', "quoted value"),
                ('value("color") = "red" && mod("a") > "0"\n\nput shade dark\n\n\n', "one comparison"),
                ('value("color") = "red"\n\n\nput shade dark\n\nput shade none\n\n',
                 "more text follows line 5")]:
            with self.subTest(text=text):
                said = self.txn(text.encode())
                self.assertIn(message, said)
                self.assertTrue(said.endswith("\nunset\n"), said)

    def test_txn_does_not_wait_for_the_end_of_a_pipe(self):
        with subprocess.Popen([STRATACTL, "txn"], env=self.variables, stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL) as process:
            process.stdin.write(b"\n\n\n\n")
            process.stdin.flush()
            self.assertEqual(0, process.wait(60))

    def test_passwords(self):
        with Server(STRATAD, flags=["--unsafe-no-fsync"]) as member:
            self.variables["ETCDCTL_ENDPOINTS"] = member.endpoint
            for command in ("user add root:secret", "user grant-role root root", "user add ann:old", "auth enable"):
                member.must(*command.split())

            def change(data):
                self.ctl("--user=root:secret", "user", "passwd", "ann", "--interactive=false", stdin=b"old\n")
                said = self.ctl("--user=root:secret", "user", "passwd", "ann", "--interactive=false", stdin=data)
                return said if said.startswith("failed") else self.ctl("--user=ann:new", "user", "get", "ann")

            saving.check_all(self, "new\n", change, "User: ann\nRoles:\n", WIDE)
            add = "--user=root:secret", "user", "add", "bob", "--interactive=false"
            for data, said in (b"two words\n", "has a space"), (b"", "empty password"), (b"word\n", "created"):
                self.assertIn(said, self.ctl(*add, stdin=data))
            # At a prompt, spaces are part of the password.
            saving.check_all(self, "secret\n", lambda data: self.ctl("--user=root", "user", "list", stdin=data),
                             "Password: \nann\nbob\nroot\n",
                             {**WIDE, "bom": "mark before the password\nann", "bom and crlf": "password\nann",
                              "indented": "authentication failed", "trailing spaces": "authentication failed"})

    def test_backup_settings(self):
        self.variables["PATH"] = f"{os.path.dirname(STRATACTL)}:{os.path.dirname(STRATAUTL)}:/usr/bin:/bin"
        for keep in ("2", "2\r", " 2\t"):
            for year in (2001, 2002, 2003):
                (self.folder / f"strata-{year}0101T000000Z.db").touch()
            self.variables["STRATA_BACKUP_KEEP"] = keep
            self.assertNotIn("failed", self.output(BACKUP, self.folder))
            self.assertEqual(2, len(list(self.folder.iterdir())))
        self.variables["STRATA_BACKUP_KEEP"] = "2 # days"
        self.assertIn("'2 # days'; expected only a number", self.output(BACKUP, self.folder))


class ServerFilesTest(unittest.TestCase):

    def setUp(self):
        self.member = Server(STRATAD)
        self.addCleanup(self.member.close)
        self.file = self.member.root / "file"

    def start(self, data, flag):
        """Whether the member serves with this file; the last run's log is kept."""
        self.file.write_bytes(data)
        self.member.log_path.unlink(missing_ok=True)
        self.member.flags = [flag, "--unsafe-no-fsync"]
        self.member.launch()
        return self.member.serves(60)

    def test_configuration(self):
        self.member.fixed_port = server.free_port()
        settings = {"name": "m\u00fc \U0001f468", "data-dir": str(self.member.data_dir), "unsafe-no-fsync": "yes",
                    "listen-client-urls": f"http://127.0.0.1:{self.member.fixed_port}", "quota-backend-bytes": "8 GB"}
        yaml = "".join(f"{key}: {value}\n" for key, value in settings.items()) + "socket-options:\n  reuse-port: no\n"

        def read(data):
            if not self.start(data, f"--config-file={self.file}"):
                return self.member.log()
            name = self.member.ask("cluster/member/list", {})["members"][0]["name"]
            self.member.kill()
            shutil.rmtree(self.member.data_dir)
            return name + (" ignored" if "second YAML document" in self.member.log() else "")

        saving.check_all(self, yaml, read, settings["name"], {"tabs": "indented with a tab"})
        saving.check_all(self, json.dumps(settings, indent=2) + "\n", read, settings["name"])
        self.assertEqual(settings["name"] + " ignored", read(f"{yaml}---\nname: other\n".encode()))

    def test_jwt_key(self):
        def generate(*options):
            return subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", *options], capture_output=True,
                                  check=True).stdout

        def read(data):
            if not self.start(data, f"--auth-token=jwt,sign-method=EdDSA,priv-key={self.file}"):
                return self.member.log()
            self.member.kill()
            return "serves"

        key = generate()
        saving.check_all(self, key.decode(), read, "serves", WIDE)
        for data, cause in [(generate("-outform", "DER"), "DER"),
                            (generate("-aes128", "-pass", "pass:abcd"), "encrypted"),
                            (key.replace(b"\n", b"\\n"), "line breaks"), (key[:60], "no -----END line")]:
            self.assertIn(cause, read(data))

    def test_an_hmac_secret_is_taken_byte_for_byte(self):
        secret = b"\xef\xbb\xbf secret \r\n"
        self.assertTrue(self.start(secret, f"--auth-token=jwt,sign-method=HS256,priv-key={self.file}"))
        self.assertIn("Windows line ending or a byte order mark", self.member.log())
        for command in ("user add root:secret", "user grant-role root root", "auth enable"):
            self.member.must(*command.split())
        token = self.member.ask("auth/authenticate", {"name": "root", "password": "secret"})["token"]
        signed, _, signature = token.rpartition(".")
        self.assertEqual(hmac.digest(secret, signed.encode(), hashlib.sha256),
                         base64.urlsafe_b64decode(signature + "="))


if __name__ == "__main__":
    unittest.main()
