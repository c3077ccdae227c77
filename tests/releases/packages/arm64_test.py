"""The arm64 programs under qemu-user, next to those for amd64. `make test-arm64` runs it.

arm64_test.py packaging/dist packaging/image AMD64_PROGRAM... ARM64_PROGRAM...

Each architecture has its three static programs, and then the three of the image.
"""
import contextlib
import hashlib
import io
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest
from collections.abc import Iterator

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import postgres
import private_network

DIST, IMAGE, *GIVEN = (pathlib.Path(name).absolute() for name in sys.argv[1:])
PROGRAMS, IMAGE_PROGRAMS = GIVEN[0:3] + GIVEN[6:9], GIVEN[3:6] + GIVEN[9:12]
START_SECONDS_MAX = 240


def run(*command: str | pathlib.Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, f"{command}: status {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout


class Machine:

    def __init__(self, folder: pathlib.Path, *emulator: str) -> None:
        self.folder, self.emulator = folder, emulator

    def run(self, program: str, *arguments: str) -> str:
        return run(*self.emulator, self.folder / program, *arguments)

    def control(self, *arguments: str) -> str:
        return self.run("stratactl", "--command-timeout=60s", "--dial-timeout=60s", *arguments)

    @contextlib.contextmanager
    def serving(self, data: pathlib.Path, *flags: str) -> Iterator["subprocess.Popen[bytes]"]:
        command = [*self.emulator, self.folder / "stratad", f"--data-dir={data}", "--log-level=error", *flags]
        with subprocess.Popen(command) as process:
            try:
                end = time.monotonic() + START_SECONDS_MAX
                while subprocess.run(["curl", "--fail", "--silent", "--output", os.devnull,
                                      "http://127.0.0.1:2379/readyz"]).returncode != 0:
                    assert process.poll() is None and time.monotonic() < end, f"{command} does not serve"
                    time.sleep(0.2)
                yield process
            finally:
                process.terminate()

    def contents(self) -> tuple[str, int]:
        return (self.control("get", "--prefix", "key"),
                json.loads(self.control("endpoint", "hashkv", "-w", "json"))[0]["HashKV"]["hash"])


AMD64 = Machine(PROGRAMS[0].parent)
ARM64 = Machine(PROGRAMS[-1].parent, "qemu-aarch64")


class Arm64Test(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check_moves(self, page_bytes: int, *machines: Machine) -> None:
        """Each machine reads what the one before wrote: after a clean stop, and after kill -9."""
        data, expected = self.folder / "data", None
        for turn, machine in enumerate(machines * 2):
            with machine.serving(data, *([] if turn else [f"--backend-page-size={page_bytes}"])) as process:
                if expected:
                    self.assertEqual(expected, machine.contents())
                for size in (1, 5000):
                    AMD64.control("put", f"key-é-{turn}-{size}", "ÿ" * size)
                expected = machine.contents()
                self.assertEqual(2 * (turn + 1), expected[0].count("key-é"))
                if turn >= len(machines) - 1:
                    process.kill()
        for machine in machines:
            self.assertRegex(machine.run("stratautl", "db", "check", f"--data-dir={data}"), r"faults: +0\n")
        self.assertEqual(page_bytes, int.from_bytes((data / "member/snap/db").read_bytes()[24:28], "little"))

    def test_a_directory_made_on_amd64(self) -> None:
        self.check_moves(4096, AMD64, ARM64)

    def test_a_directory_made_on_arm64_with_pages_of_64_kib(self) -> None:
        self.check_moves(65536, ARM64, AMD64)

    def test_the_allocator_accepts_pages_of_64_kib(self) -> None:
        # No more than this: with -p, qemu cuts a mapping at the end of its file, which then cannot grow.
        machine = Machine(ARM64.folder, "qemu-aarch64", "-p", "65536")
        self.assertIn("strata Version", machine.run("stratad", "--version"))

    def test_checksums_use_the_instruction(self) -> None:
        with AMD64.serving(self.folder / "data"):
            AMD64.control("put", "key", "value")
        trace = self.folder / "trace"
        Machine(ARM64.folder, "qemu-aarch64", "-d", "in_asm", "-D", str(trace)).run(
            "stratautl", "db", "check", f"--data-dir={self.folder}/data")
        self.assertTrue("crc32cx" in trace.read_text())

    def test_the_packages_have_each_architecture(self) -> None:
        run(DIST, self.folder, *PROGRAMS)
        run(IMAGE, self.folder, *IMAGE_PROGRAMS)
        expected = {name: (machine.folder / "stratad").read_bytes()
                    for name, machine in (("amd64", AMD64), ("arm64", ARM64))}
        for name, program in expected.items():
            path, = self.folder.glob(f"*-linux-{name}.tar.gz")
            with tarfile.open(path) as tarball:
                self.assertTrue(program == tarball.extractfile(path.name[:-len(".tar.gz")] + "/bin/stratad").read())
        archive = self.enterContext(tarfile.open(*self.folder.glob("*-image.tar")))

        def blob(descriptor: dict) -> io.BytesIO:
            name = descriptor["digest"].removeprefix("sha256:")
            content = archive.extractfile(f"blobs/sha256/{name}").read()
            self.assertEqual(name, hashlib.sha256(content).hexdigest())
            return io.BytesIO(content)
        index, = json.load(archive.extractfile("index.json"))["manifests"]
        found = {}
        for descriptor in json.load(blob(index))["manifests"]:
            manifest = json.load(blob(descriptor))
            name = descriptor["platform"]["architecture"]
            self.assertEqual(name, json.load(blob(manifest["config"]))["architecture"])
            with tarfile.open(fileobj=blob(*manifest["layers"])) as layer:
                layer.extractall(self.folder / name)
            found[name] = (self.folder / name / "usr/local/bin/stratad").read_bytes()
        servers = [path.read_bytes() for path in IMAGE_PROGRAMS if path.name == "stratad"]
        self.assertTrue(found == dict(zip(("amd64", "arm64"), servers)))
        self.check_postgresql(self.folder / "arm64")

    def check_postgresql(self, root: pathlib.Path) -> None:
        """The image's server reaches it over TLS, with the image's libraries."""
        machine = Machine(root / "usr/local/bin", "qemu-aarch64", "-L", str(root))
        with postgres.Postgres() as database:
            database.enable_tls()
            url = f"postgres://postgres@127.0.0.1:{database.port}?sslmode=require"
            with machine.serving(self.folder / "data", f"--replication-url={url}"):
                self.assertEqual("OK\n", machine.control("put", "key", "value"))


if __name__ == "__main__":
    assert AMD64.folder != ARM64.folder, "the arm64 programs are missing; run `make test-arm64`"
    private_network.enter()
    unittest.main(argv=sys.argv[:1], verbosity=2)
