"""The tarball and the image, run where there is nothing else, not even a shell.

elsewhere_test.py packaging/dist packaging/image STATIC_PROGRAM... IMAGE_PROGRAM...

It runs in namespaces of its own: a network of 127.0.0.1 alone, so that ports are those
of the manuals, and mounts that nobody else sees.
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Iterator, Sequence

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import certificates
import postgres
from dns import A, DnsServer

DIST, IMAGE, *GIVEN = (pathlib.Path(name).absolute() for name in sys.argv[1:])
STATIC_PROGRAMS, PROGRAMS = GIVEN[:len(GIVEN) // 2], GIVEN[len(GIVEN) // 2:]
NAMESPACES = ["unshare", "--user", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child",
              "--mount-proc"]
# No user of any system.
USER = "54321"
START_SECONDS_MAX = 60
CA_FILE = "etc/ssl/certs/ca-certificates.crt"

# /etc/kubernetes/manifests/etcd.yaml of a node `node`, as kubeadm writes it.
PKI = "/etc/kubernetes/pki/etcd"
KUBEADM = [
    "--advertise-client-urls=https://127.0.0.1:2379", f"--cert-file={PKI}/server.crt", "--client-cert-auth=true",
    "--data-dir=/var/lib/etcd", "--initial-advertise-peer-urls=https://127.0.0.1:2380",
    "--initial-cluster=node=https://127.0.0.1:2380", f"--key-file={PKI}/server.key",
    "--listen-client-urls=https://127.0.0.1:2379", "--listen-metrics-urls=http://127.0.0.1:2381",
    "--listen-peer-urls=https://127.0.0.1:2380", "--name=node", f"--peer-cert-file={PKI}/peer.crt",
    "--peer-client-cert-auth=true", f"--peer-key-file={PKI}/peer.key", f"--peer-trusted-ca-file={PKI}/ca.crt",
    "--snapshot-count=10000", f"--trusted-ca-file={PKI}/ca.crt"]
# What it adds for etcd 3.5, and for 3.6 from Kubernetes 1.34 on.
KUBEADM_3_5 = ["--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"]
KUBEADM_3_6 = ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"]
PROBES = ["/readyz", "/livez", "/health?exclude=NOSPACE&serializable=true", "/health?serializable=false"]


def run(*command: str | pathlib.Path) -> str:
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                          stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        raise AssertionError(f"{command}: status {done.returncode}: {done.stdout}")
    return done.stdout


class Box:
    """A folder that is all of a system, and cannot be written but for some folders."""

    def __init__(self, root: pathlib.Path, variables: Sequence[str] = ()) -> None:
        self.root, self.variables = root, variables
        run("mount", "--bind", root, root)

    def mount(self, folder: pathlib.Path, place: str) -> None:
        (self.root / place[1:]).mkdir(parents=True)
        run("mount", "--bind", folder, self.root / place[1:])

    def seal(self) -> None:
        run("mount", "-o", "remount,bind,ro", self.root)

    def command(self, *command: str) -> list[str]:
        """As a user without a name; the program is found by $PATH, as in a container."""
        return ["env", "--ignore-environment", *self.variables, "PATH=/usr/bin:/usr/local/bin", "unshare", "--user",
                f"--map-user={USER}", f"--map-group={USER}", f"--root={self.root}", "--wd=/", *command]

    def run(self, *command: str) -> str:
        return run(*self.command(*command))

    @contextlib.contextmanager
    def serving(self, *command: str, ready: str) -> Iterator[None]:
        """While it runs, once the URL `ready` answers."""
        with tempfile.TemporaryFile("w+") as log, \
                subprocess.Popen(self.command(*command), stdout=log, stderr=log) as process:
            try:
                end = time.monotonic() + START_SECONDS_MAX
                while subprocess.run(["curl", "--fail", "--silent", ready], check=False,
                                     stdout=subprocess.DEVNULL).returncode != 0:
                    if process.poll() is not None or time.monotonic() > end:
                        log.seek(0)
                        raise AssertionError(f"{command} does not serve: {log.read()}")
                    time.sleep(0.05)
                yield
            finally:
                process.terminate()


class ElsewhereTest(unittest.TestCase):

    def setUp(self) -> None:
        # Unmounted when the test's namespace ends; until then a read-only root is in the way.
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=SCRATCH))

    def make(self, tool: pathlib.Path, ending: str) -> pathlib.Path:
        """What the tool makes; made twice, it is the same."""
        found = []
        for name in ("first", "second"):
            run(tool, self.folder / name, *(STATIC_PROGRAMS if tool == DIST else PROGRAMS))
            found += (self.folder / name).glob(f"*{ending}")
        first, second = found
        self.assertEqual(first.read_bytes(), second.read_bytes())
        return first

    def data(self, name: str) -> pathlib.Path:
        (self.folder / name).mkdir()
        return self.folder / name

    def test_tarball(self) -> None:
        tarball = self.make(DIST, ".tar.gz")
        run("sh", "-c", f"cd {tarball.parent} && sha256sum --check {tarball.name}.sha256")
        root = self.data("root")
        run("tar", "--extract", "--file", tarball, "--directory", root, "--strip-components=1")
        for name in ("share/man/man8/stratad.8", "share/bash-completion/completions/stratactl",
                     "share/doc/strata/LICENSE", "share/doc/strata/linked/libssl-dev"):
            self.assertTrue((root / name).stat().st_size > 0, name)
        self.check_names(root)

    def check_names(self, root: pathlib.Path) -> None:
        """Hosts are found by /etc/hosts and by DNS, whatever nsswitch.conf says."""
        (root / "etc").mkdir()
        for name, text in {"nsswitch.conf": "hosts: dns\n",
                           "hosts": "127.0.0.1 here\n", "resolv.conf": "nameserver 127.0.0.1\n"}.items():
            (root / "etc" / name).write_text(text, encoding="utf-8")
        DnsServer({("there.test", A): ["127.0.0.1"]}, port=53).start()
        box = Box(root)
        box.mount(self.data("data"), "/data")
        box.seal()
        with box.serving("/bin/stratad", "--data-dir=/data/member", ready="http://127.0.0.1:2379/health"):
            self.assertEqual("OK\n", box.run("/bin/stratactl", "--endpoints=http://here:2379", "put", "a", "b"))
            self.assertEqual("a\nb\n", box.run("/bin/stratactl", "--endpoints=http://there.test:2379", "get", "a"))
        self.assertRegex(box.run("/bin/stratautl", "db", "check", "--data-dir=/data/member"), r"faults: +0\n")
        with self.assertRaisesRegex(AssertionError, "status 1: (?s:.*)statically linked.*container image"):
            box.run("/bin/stratad", "--data-dir=/data/copy", "--replication-url=postgres://app@here/app")

    def unpack(self, archive: pathlib.Path, name: str) -> pathlib.Path:
        """The bundle that a container runtime would get."""
        layout, bundle = self.folder / archive.stem, self.folder / name.replace("/", "-").replace(":", "-")
        layout.mkdir(exist_ok=True)
        run("tar", "--extract", "--file", archive, "--directory", layout)
        run("umoci", "unpack", "--rootless", "--image", f"{layout}:{name}", bundle)
        return bundle

    def test_image(self) -> None:
        image = self.make(IMAGE, "-image.tar")
        version = image.name.split("-")[1]
        root = self.unpack(image, f"localhost/strata:{version}") / "rootfs"
        for path in root.rglob("*"):
            runs = path.is_dir() or path.parent.name == "bin" or ".so." in path.name
            self.assertEqual(0o755 if runs else 0o644, path.stat().st_mode & 0o777, path)
        for name in ("strata/LICENSE", "libpq5/copyright", "libc6/copyright"):
            self.assertTrue((root / "usr/share/doc" / name).stat().st_size > 0, name)
        self.assertGreater((root / CA_FILE).read_text().count("BEGIN CERTIFICATE"), 100)
        self.check_the_client_alone(root / "usr/local/bin/etcdctl")
        self.check_postgresql(shutil.copytree(root, self.folder / "copy", symlinks=True))
        self.check_kubeadm(root)

    def check_the_client_alone(self, program: pathlib.Path) -> None:
        """As after `COPY --from` or `docker cp`."""
        root = self.data("client")
        shutil.copy(program, root)
        self.assertIn("version", Box(root).run(f"/{program.name}", "version"))

    def check_postgresql(self, root: pathlib.Path) -> None:
        """With a password, and TLS that verifies the host's name. The second server has none of the first's files."""
        database = self.enterContext(postgres.Postgres())
        database.enable_tls()
        database.sql("CREATE ROLE app LOGIN PASSWORD 'secret'")
        database.sql("CREATE DATABASE app OWNER app")
        shutil.copy(database.data / "server.crt", root / "ca.crt")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n", encoding="utf-8")
        box = Box(root, ["PGPASSWORD=secret"])
        box.mount(self.data("copies"), "/data")
        box.seal()
        url = f"postgres://app@localhost:{database.port}/app?sslmode=verify-full&sslrootcert=/ca.crt"
        for name, command, output in (("first", ["put", "a", "b"], "OK\n"), ("second", ["get", "a"], "a\nb\n")):
            with box.serving("stratad", f"--data-dir=/data/{name}", f"--replication-url={url}",
                             ready="http://127.0.0.1:2379/readyz"):
                self.assertEqual(output, box.run("stratactl", *command))

    def test_etcd_tags_set_the_level(self) -> None:
        run("env", "ETCD_TAGS=3.6.4-0", IMAGE, self.folder, *PROGRAMS)
        archive, = self.folder.glob("*-etcd-tags.tar")
        for tag, release in (("v3.4.45", "3.4.45"), ("3.5.33-0", "3.5.33"), ("v3.6.14", "3.6.14"),
                             ("v3.7.1", "3.7.1"), ("3.6.4-0", "3.6.14")):
            bundle = self.unpack(archive, f"localhost/etcd:{tag}")
            process = json.loads((bundle / "config.json").read_text())["process"]
            box = Box(bundle / "rootfs", process["env"])
            with box.serving(*process["args"], "--data-dir=/data", ready="http://127.0.0.1:2379/health"):
                self.assertIn(f'"etcdserver":"{release}"', run("curl", "--silent", "http://127.0.0.1:2379/version"))
        with self.assertRaisesRegex(AssertionError, "'3.8.0' is not a tag of etcd 3.4 to 3.7"):
            run("env", "ETCD_TAGS=3.8.0", IMAGE, self.folder, *PROGRAMS)

    def check_kubeadm(self, root: pathlib.Path) -> None:
        pki = self.data("pki")
        authority = certificates.Authority(self.folder / "authority")
        shutil.copy(authority.cert, pki / "ca.crt")
        for name in ("server", "peer"):
            pair = authority.issue(name, hosts=["127.0.0.1"])
            shutil.copy(pair.cert, pki / f"{name}.crt")
            shutil.copy(pair.key, pki / f"{name}.key")
        with open(root / CA_FILE, "a", encoding="utf-8") as trusted:
            trusted.write(authority.cert.read_text())
        box = Box(root)
        box.mount(self.data("data"), "/var/lib/etcd")
        box.mount(pki, PKI)
        box.seal()
        client = ["etcdctl", "--endpoints=https://127.0.0.1:2379", f"--cacert={PKI}/ca.crt",
                  f"--cert={PKI}/server.crt", f"--key={PKI}/server.key"]
        for flags in (KUBEADM_3_5, KUBEADM_3_6):
            with box.serving("etcd", *KUBEADM, *flags, ready="http://127.0.0.1:2381/readyz"):
                for probe in PROBES:
                    run("curl", "--fail", "--silent", "--show-error", f"http://127.0.0.1:2381{probe}")
                self.assertEqual("OK\n", box.run(*client, "put", "a", "b"))
                # Without --cacert, the image's CA certificates are trusted.
                self.assertEqual("a\nb\n", box.run(*client[:2], *client[3:], "get", "a"))
        self.assertRegex(box.run("etcdutl", "db", "check", "--data-dir=/var/lib/etcd"), r"faults: +0\n")


if __name__ == "__main__":
    if os.environ.get("ELSEWHERE_NAMESPACES") is None:
        with tempfile.TemporaryDirectory() as scratch:
            os.environ["ELSEWHERE_NAMESPACES"] = scratch
            sys.exit(subprocess.run([*NAMESPACES, sys.executable, *sys.argv], check=False).returncode)
    SCRATCH = os.environ["ELSEWHERE_NAMESPACES"]
    run("ip", "link", "set", "lo", "up")
    unittest.main(argv=sys.argv[:1])
