"""strata-adopt moves the directory that etcd uses, or stops: adopt_test.py STRATA_ADOPT STRATAD

Runs in a mount namespace with empty system directories. What systemd makes of a file is asked of its own library.
"""
import ctypes
import fcntl
import glob
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

import saving

INSIDE = "STRATA_TEST_IN_NAMESPACE"
ADOPT = os.path.abspath(sys.argv[1])
STRATAD = os.path.abspath(sys.argv[2])
EMPTIED = ["/etc/default", "/etc/systemd/system", "/var/lib", "/run", "/lib/systemd/system"]
DEFAULTS, UNIT = "/etc/default/etcd", "/lib/systemd/system/etcd.service"
DROP_IN = "/etc/systemd/system/etcd.service.d/override.conf"
DEBIAN_UNIT = """[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
ExecStart=/usr/bin/etcd $DAEMON_ARGS
"""
ONE = "/var/lib/etcd/one"
CONFIGURED = {DEFAULTS: "ETCD_CONFIG_FILE=/etc/default/e.yml\nETCD_DATA_DIR=/var/lib/etcd/default\n"}

# Files -> the directory that moves.
MOVES = [
    ({}, "default"),
    ({DEFAULTS: f"ETCD_DATA_DIR = {ONE}\n"}, "one"),
    ({**CONFIGURED, "/etc/default/e.yml":
      f"data-dir: {ONE}\ndiscovery:\ndiscovery-srv:\nlog-outputs: [stderr]\n"}, "one"),
    ({DEFAULTS: f"ETCD_DATA_DIR=/x\n; no\n\tETCD_DATA_DIR='{ONE}/'\n#ETCD_DATA_DIR=/y\n"}, "one"),
    ({DEFAULTS: "ETCD_DATA_DIR=/var/lib/\\\netcd/my\\ data"}, "my data"),
    ({DEFAULTS: f'NOTE="\nETCD_DATA_DIR={ONE}\n"\n'}, "default"),
    ({DEFAULTS: f'DAEMON_ARGS="--name one\n  --data-dir {ONE}"\n'}, "one"),
    ({DEFAULTS: "DAEMON_ARGS=--debug -data-dir='/var/lib/etcd/my data'\n"}, "my data"),
    ({DEFAULTS: "ETCD_DATA_DIR=/var/lib/link\n"}, "one"),
    ({DEFAULTS: f"ETCD_DATA_DIR={ONE}\n", UNIT: ""}, "one"),
    ({DROP_IN: f'[Service]\nEnvironment=A=b \\\n# c\n "ETCD_DATA_DIR={ONE}"\n'}, "one"),
    ({DROP_IN: "[Service]\nEnvironment=ETCD_DATA_DIR=/x\n", DEFAULTS: f"ETCD_DATA_DIR={ONE}\n"}, "one"),
    ({DROP_IN: "[Service]\nEnvironmentFile=/etc/default/*.env\n", DEFAULTS: "ETCD_DATA_DIR=/x\n",
      "/etc/default/more.env": f"ETCD_DATA_DIR={ONE}\n"}, "one"),
    ({DROP_IN: f"[Service]\nEnvironment=ETCD_DATA_DIR={ONE}\n",
      UNIT + ".d/override.conf": "[Service]\nRootDirectory=/x\n",
      UNIT + ".d/10.conf": "[Service]\nEnvironment=ETCD_DATA_DIR=/x\n"}, "one"),
    ({DROP_IN: "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --data-dir=/var/lib/etcd/${N}\n",
      DEFAULTS: "N=one"}, "one"),
    ({DROP_IN: "[Service]\nWorkingDirectory=/var/lib/etcd\n", DEFAULTS: "ETCD_DATA_DIR=\nETCD_NAME=a\n"}, "a.etcd"),
    ({**CONFIGURED, "/etc/default/e.yml": f"---\n# data-dir: /x\ndata-dir: '{ONE}' # here\nwal-dir:\n"}, "one"),
]

# Files -> a part of the message.
STOPS = [
    ({DEFAULTS: f"export ETCD_DATA_DIR={ONE}\n"}, 'begins with "export"'),
    ({DEFAULTS: f"ETCD_DATA_DIR={ONE} # here\n"}, f'no etcd data in "{ONE} # here"'),
    ({DEFAULTS: f'ETCD_NAME="a\nETCD_DATA_DIR={ONE}\n'}, "/etc/default/etcd:1: the quote"),
    ({DEFAULTS: f"# old \\\nETCD_DATA_DIR={ONE}\n"}, "the comment above ends with a backslash"),
    ({DEFAULTS: f"DAEMON_ARGS=--debug \\\r\n --data-dir {ONE}\r\n"}, "CRLF"),
    ({DEFAULTS: f"ETCD_DATA_DIR={ONE}\nETCD_NAME=m\xfc\n".encode("latin-1")}, "not in UTF-8"),
    ({DEFAULTS: f"ETCD_DATA_DIR=/var/lib/etcd/a.etcd\nDAEMON_ARGS=--data-dir {ONE}\n"}, "but --data-dir is"),
    ({DEFAULTS: f"DAEMON_ARGS=--name --data-dir={ONE}\n"}, "--name has no value"),
    ({DEFAULTS: f"DAEMON_ARGS=--name=a b --data-dir={ONE}\n"}, '"b" is not a flag'),
    ({DEFAULTS: "ETCD_WAL_DIR=/var/lib/etcd/gone\n"}, "no etcd WAL"),
    ({DEFAULTS: "ETCD_WAL_DIR=/var/lib/etcd\n"}, "inside the other"),
    ({DEFAULTS: "ETCD_KEY_FILE = /var/lib/etcd/key\n"}, "a purge of etcd-server deletes /var/lib/etcd/key"),
    ({DEFAULTS: "ETCD_AUTH_TOKEN=jwt,priv-key=/var/lib/etcd/jwt,ttl=1m\n"}, "deletes /var/lib/etcd/jwt:"),
    ({DEFAULTS: "ETCD_DISCOVERY=http://127.0.0.1:9/x\n"}, "no v2 discovery"),
    ({DEFAULTS: "ETCD_CLIENT_CERT_AUTH=true\n"}, "Strata would not start"),
    ({DEFAULTS: "ETCD_LOG_OUTPUTS=stderr,/var/log/etcd.log\n"}, "cannot write the log file"),
    ({**CONFIGURED, "/etc/default/e.yml": f"data-dir: {ONE}\nlog-outputs: [/x.log]\n"}, "cannot write the log file"),
    ({DROP_IN: "[Service]\nExecStart=\nExecStart=/bin/sh -c etcd\n"}, 'runs "/bin/sh"'),
    ({DROP_IN: "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/%i\n"}, "specifier"),
    ({DROP_IN: f"Environment=ETCD_DATA_DIR={ONE}\n"}, "systemd ignores"),
    ({DROP_IN: "[Service]\nBindPaths=/x:/var/lib/etcd\n"}, "BindPaths="),
    ({**CONFIGURED, "/etc/default/e.yml": "name: a\n"}, "no data-dir"),
    ({**CONFIGURED, "/etc/default/e.yml": f'{{"data-dir": "{ONE}"}}'}, "e.yml:1"),
    ({**CONFIGURED, "/etc/default/e.yml": f"data-dir: {ONE}\n  more\n"}, "e.yml:2"),
    ({**CONFIGURED, "/etc/default/e.yml": f"name: a\n---\ndata-dir: {ONE}\n"}, "e.yml:2"),
    ({**CONFIGURED, "/etc/default/e.yml": f"data-dir: {ONE}\ndata-dir: /x\n"}, "set twice"),
    ({**CONFIGURED, "/etc/default/e.yml": f"data-dir: {ONE}\ntls:\n  key-file: /root/k\n"}, "/root/k"),
    ({ONE + "/member/snap/db": ""}, f"{ONE} was used more recently"),
]


class Systemd:
    """The functions with which systemd reads EnvironmentFile= and expands ExecStart=."""

    STRINGS = ctypes.POINTER(ctypes.c_char_p)

    def __init__(self):
        path = glob.glob("/usr/lib/*/systemd/libsystemd-shared-*.so")[0]
        self.library = ctypes.CDLL(path)
        self.release = int(pathlib.Path(path).stem.split("-")[2].split(".")[0])

    @staticmethod
    def listed(strings):
        found = []
        while strings and strings[len(found)] is not None:
            found.append(strings[len(found)].decode())
        return found

    def variables(self, path):
        strings = self.STRINGS()
        assert self.library.load_env_file(None, str(path).encode(), ctypes.byref(strings)) == 0
        pairs = (entry.partition("=") for entry in self.listed(strings))
        return {name: value for name, _, value in pairs if name.isidentifier()}

    def words(self, value):
        pair = ctypes.c_char_p * 2
        arguments = pair(b"$A", None), pair(f"A={value}".encode(), None)
        if self.release < 254:
            self.library.replace_env_argv.restype = self.STRINGS
            return self.listed(self.library.replace_env_argv(*arguments))
        strings = self.STRINGS()
        assert self.library.replace_env_argv(*arguments, ctypes.byref(strings), None, None) == 0
        return self.listed(strings)


def write(path, content):
    pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(path).write_bytes(content if isinstance(content, bytes) else content.encode())


def prepare(files):
    for folder in EMPTIED:
        shutil.rmtree(folder, ignore_errors=True)
    for name in ("default", "one", "my data", "a.etcd"):
        write(f"/var/lib/etcd/{name}/member/name", name)
    os.symlink(ONE, "/var/lib/link")
    for path, content in {UNIT: DEBIAN_UNIT, **files}.items():
        write(path, content)


def everything():
    return {path: path.read_bytes() for folder in EMPTIED for path in pathlib.Path(folder).rglob("*") if path.is_file()}


class AdoptTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.systemd = Systemd()

    def adopt(self, files):
        """The name of the directory that was moved, or the message."""
        prepare(files)
        before = everything()
        done = subprocess.run([ADOPT, "--yes"], capture_output=True, check=False)
        if done.returncode != 0:
            self.assertEqual(before, everything())
            return done.stderr.decode(errors="replace")
        self.assertEqual("/var/lib/strata/default", self.systemd.variables("/etc/default/strata")["ETCD_DATA_DIR"])
        self.assertFalse(os.path.islink("/var/lib/strata/default"))
        return pathlib.Path("/var/lib/strata/default/member/name").read_text(encoding="utf-8")

    def test_it_moves_the_directory_that_etcd_uses(self):
        for files, name in MOVES:
            with self.subTest(files=files):
                self.assertEqual(name, self.adopt(files))

    def test_it_stops_and_changes_nothing(self):
        for files, message in STOPS:
            with self.subTest(files=files):
                self.assertIn(message, self.adopt(files))

    def test_it_stops_if_a_server_uses_another_directory(self):
        prepare({"/var/lib/etcd/default/member/snap/db": "", "/var/lib/etcd/default/member/wal/0.wal": "",
                 ONE + "/member/snap/db": ""})
        with open(ONE + "/member/snap/db", "rb") as db:
            fcntl.flock(db, fcntl.LOCK_EX)
            done = subprocess.run([ADOPT, "--dry-run"], capture_output=True, text=True, check=False)
        self.assertIn(f"{ONE} was used more recently", done.stderr)

    def test_it_stops_at_a_mounted_log(self):
        wal = "/var/lib/etcd/default/member/wal"
        prepare({wal + "/0.wal": ""})
        subprocess.run(["mount", "--bind", wal, wal], check=True)
        self.addCleanup(subprocess.run, ["umount", wal], check=True)
        done = subprocess.run([ADOPT, "--dry-run"], capture_output=True, text=True, check=False)
        self.assertIn(f"{wal} is a mount point", done.stderr)

    def test_files_as_editors_save_them(self):
        wide = {"utf-16le": "UTF-16", "utf-16be": "UTF-16"}
        saving.check_all(self, f"ETCD_DATA_DIR={ONE}\n  ETCD_NAME=a\n",
                         lambda data: self.adopt({DEFAULTS: data}), "one",
                         {**wide, "bom": "byte order mark", "bom and crlf": "byte order mark"})
        saving.check_all(self, f"[Service]\n  Environment=ETCD_DATA_DIR={ONE}\n",
                         lambda data: self.adopt({DROP_IN: data}), "one", wide)
        saving.check_all(self, f"data-dir: {ONE}\nname: a\n",
                         lambda data: self.adopt({**CONFIGURED, "/etc/default/e.yml": data}), "one",
                         {**wide, "indented": "e.yml:1"})

    def test_strata_gets_all_settings_and_back_restores_them(self):
        defaults = ("ETCD_MAX_WALS=3\nDAEMON_ARGS=\"--initial-cluster-token 'a \\\"b\\\" $c'\n"
                    f"  --data-dir {ONE} --cors '' --wal-dir=/var/lib/etcd/a.etcd --debug\"")
        self.assertEqual("one", self.adopt({DEFAULTS: defaults, DROP_IN: '[Service]\nEnvironment="ETCD_NAME=m 1"\n'}))
        variables = self.systemd.variables("/etc/default/strata")
        self.assertEqual(["--initial-cluster-token", 'a "b" $c', "--cors", "", "--debug"],
                         self.systemd.words(variables.pop("DAEMON_ARGS")))
        self.assertEqual({"ETCD_MAX_WALS": "3", "ETCD_NAME": "m 1", "ETCD_DATA_DIR": "/var/lib/strata/default",
                          "ETCD_WAL_DIR": "/var/lib/strata/default-wal"}, variables)
        subprocess.run([ADOPT, "--back", "--yes"], capture_output=True, check=True)
        for name in ("one", "a.etcd"):
            self.assertEqual(name.encode(), pathlib.Path(f"/var/lib/etcd/{name}/member/name").read_bytes())

    def test_a_configuration_file_is_copied_with_the_new_directory(self):
        self.adopt({**CONFIGURED, "/etc/default/e.yml": f"name: a\ndata-dir: {ONE}\nmax-wals: 3"})
        copy = pathlib.Path(self.systemd.variables("/etc/default/strata")["ETCD_CONFIG_FILE"])
        self.assertEqual(b"name: a\ndata-dir: '/var/lib/strata/default'\nmax-wals: 3\n", copy.read_bytes())
        subprocess.run([ADOPT, "--back", "--yes"], capture_output=True, check=True)
        self.assertFalse(copy.exists())

    def test_random_files_are_read_as_systemd_reads_them(self):
        chance = random.Random(1)
        pieces = ["\nA=", "\nB = ", "\n", "\r\n", "\r", " ", "\t", "'", '"', "\\", "\\\n",
                  "#", ";", "$", "`", "=", "x", "\u00e9"]
        paths = [f"/run/{number}.env" for number in range(500)]
        for path in paths:
            write(path, "A=" + "".join(chance.choices(pieces, k=chance.randrange(14))))
        script = r'''. "$1"; shift; set +e; for file; do (read_environment "$file" <"$file"; split "${variables[A]}"
            printf '%s\1' "${variables[A]}" "${variables[B]-unset}" "${words[@]}") 2>&1; printf '\0'; done'''
        results = subprocess.run(["bash", "-c", script, "test", ADOPT, *paths],
                                 capture_output=True, check=True).stdout.decode().split("\0")
        compared = 0
        for path, result in zip(paths, results):
            if "is never closed" in result or "ends with a backslash" in result:
                continue
            variables = self.systemd.variables(path)
            self.assertEqual([variables["A"], variables.get("B", "unset"), *self.systemd.words(variables["A"])],
                             result.split("\1")[:-1], pathlib.Path(path).read_bytes())
            compared += 1
        self.assertGreater(compared, 350)


def main():
    if INSIDE not in os.environ:
        command = ["unshare", "--user", "--map-root-user", "--mount", "--net", sys.executable, *sys.argv]
        os.execvpe(command[0], command, {**os.environ, INSIDE: "1"})
    for folder in EMPTIED:
        subprocess.run(["mount", "-t", "tmpfs", "none", folder], check=True)
    with tempfile.TemporaryDirectory() as folder:
        # The namespace has one user, who stands in for all.
        for name, line in {"passwd": "{}:x:0:0::/:/bin/false\n", "group": "{}:x:0:\n"}.items():
            write(f"{folder}/{name}", "".join(line.format(user) for user in ("root", "etcd", "strata")))
            subprocess.run(["mount", "--bind", f"{folder}/{name}", f"/etc/{name}"], check=True)
        os.environ["PATH"] = os.path.dirname(STRATAD) + os.pathsep + os.environ["PATH"]
        unittest.main(argv=sys.argv[:1] + sys.argv[3:])


if __name__ == "__main__":
    main()
