"""The manylinux wheel in clean conda-forge environments: wheel_test.py WHEEL [TEST]...

Needs micromamba, PostgreSQL, and user namespaces.
"""
import functools
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
import zipfile

import outside  # sets sys.path

import certificates
import postgres
import server

WHEEL = pathlib.Path(sys.argv[1]).resolve()
OLDEST = ("python=3.10", "sysroot_linux-64=2.28")
NEWEST = ("python>=3.14", "python-gil")
NEIGHBORS = ("python=3.12", "grpcio", "protobuf", "plyvel")

BESIDE = """
import os, sys
sys.setdlopenflags(os.RTLD_NOW | os.{scope})
import {modules}
from google.protobuf.wrappers_pb2 import BytesValue
with plyvel.DB("plyvel", create_if_missing=True) as other, strata.open("level", backend="leveldb") as db:
    other.put(b"k", b"v")
    db.put(b"k", other.get(b"k"))
    assert db.get(b"k").value == b"v"
with strata.member("member", client_url="http://" + sys.argv[1]) as db:
    db.wait_ready(60)
    db.put(b"k", b"over gRPC")
    with grpc.insecure_channel(sys.argv[1], options=[("grpc.enable_http_proxy", 0)]) as channel:
        request = BytesValue(value=b"k").SerializeToString()  # the same bytes as a RangeRequest
        assert b"over gRPC" in channel.unary_unary("/etcdserverpb.KV/Range")(request, timeout=60)
        # An AuthUserAddRequest with a name and a password, which the private libcrypt hashes.
        channel.unary_unary("/etcdserverpb.Auth/UserAdd")(bytes.fromhex("0a0175 120170"), timeout=60)
"""
TLS = """
import sys, strata
url, cert, key = sys.argv[1:]
with strata.member("member", client_url=url, client_cert_file=cert, client_key_file=key) as member:
    member.wait_ready(60)
    try:
        with strata.connect([url], call_timeout=10) as db:
            db.put(b"k", b"v")
        print("trusted")
    except strata.Error as error:
        print(error)
"""
# Leaves the store open. libpq's OpenSSL must not free its state before the store has disconnected.
POSTGRES_EXIT = r"""
#include <openssl/crypto.h>
#include <stdio.h>
#include <strata/c.h>
static strata_db* db;
static void report(void) {
  const strata_error* error = strata_put(db, STRATA_LITERAL("k"), STRATA_LITERAL("late"));
  puts(error == NULL ? "open" : error->text);
}
int main(int argc, char** argv) {
  const char* options[] = {argv[1], "replication_timeout=60", NULL};
  return strata_open("data", options, &db) || strata_put(db, STRATA_LITERAL("k"), STRATA_LITERAL("v")) ||
         !OPENSSL_atexit(report);
}
"""


@functools.cache
def environment(packages: tuple[str, ...]) -> pathlib.Path:
    """A prefix with these packages and the wheel."""
    folder = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    prefix = folder / "prefix"
    outside.run(folder, "micromamba", "create", "--yes", "--quiet", "--no-pyc", "--prefix", prefix,
                "--override-channels", "--channel", "conda-forge", "pip", "cffi", *packages)
    outside.run(folder, prefix / "bin/python", "-Im", "pip", "--isolated", "install", "--no-index", WHEEL)
    print(outside.run(folder, prefix / "bin/python", "--version").strip(), "for", *packages, flush=True)
    return prefix


class WheelTest(outside.Case):

    def unpack(self) -> list[str]:
        with zipfile.ZipFile(WHEEL) as files:
            files.extractall(self.folder)
            return files.namelist()

    def test_stubs_and_licenses(self) -> None:
        self.assertIn("-cp310-abi3-manylinux_2_28_", WHEEL.name)
        names = self.unpack()
        self.assertLessEqual({"strata/py.typed", "strata/_core.pyi", "strata/_ffi.pyi"}, set(names))
        for part in "protobuf leveldb snappy openssl nghttp2 c-ares zstd zlib libcrypt boost json libstdc".split():
            self.assertRegex("\n".join(names), f"dist-info/licenses/.*{part}")

    def test_it_exports_only_its_own_symbols_and_needs_only_glibc(self) -> None:
        libraries = [name for name in self.unpack() if ".so" in name]
        self.assertEqual(2, len(libraries))
        for library in libraries:
            for symbol in self.run_here("nm", "--dynamic", "--defined-only", "--just-symbols", library).split():
                self.assertRegex(symbol, r"^(strata_|STRATA_1$|PyInit__core$)")
            headers = self.run_here("objdump", "-p", library)
            self.assertNotRegex(headers, "RPATH|RUNPATH")
            for needed in re.findall(r"NEEDED +(\S+)", headers):
                self.assertRegex(needed, r"^(lib(c|m|dl|rt|pthread|gcc_s)\.so|ld-linux)")

    def test_oldest_python_on_the_oldest_glibc(self) -> None:
        prefix = environment(OLDEST)
        loader, = prefix.glob("*-conda-linux-gnu/sysroot/lib64/ld-2.28.so")
        python = (loader, "--library-path", loader.parent, prefix / "bin/python")
        self.assertEqual("glibc 2.28\n",
                         self.run_here(*python, "-c", "import os; print(os.confstr('CS_GNU_LIBC_VERSION'))"))
        self.check_quickstart(*python)

    def test_newest_python(self) -> None:
        self.check_quickstart(environment(NEWEST) / "bin/python")

    def test_beside_grpcio_protobuf_and_plyvel(self) -> None:
        others = "grpc, google.protobuf.wrappers_pb2, plyvel"
        for modules in (f"strata, {others}", f"{others}, strata"):
            for scope in ("RTLD_LOCAL", "RTLD_GLOBAL"):
                self.run_here(environment(NEIGHBORS) / "bin/python", "-c", BESIDE.format(modules=modules, scope=scope),
                              f"127.0.0.1:{server.free_port()}")
                shutil.rmtree(self.folder / "member")

    def test_it_trusts_the_cas_of_each_distribution(self) -> None:
        authority = certificates.Authority(self.folder / "ca")
        pair = authority.issue("server", ["127.0.0.1"])
        connect = (environment(OLDEST) / "bin/python", "-c", TLS, f"https://127.0.0.1:{server.free_port()}",
                   pair.cert, pair.key)
        self.assertIn("unknown authority", self.run_here(*connect))
        self.assertEqual("trusted\n", self.run_here(*connect, SSL_CERT_FILE=str(authority.cert)))
        for bundle in ("ssl/certs/ca-certificates.crt", "pki/tls/certs/ca-bundle.crt", "ssl/ca-bundle.pem"):
            path = self.folder / "etc" / bundle
            path.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(authority.cert, path)
            self.assertEqual("trusted\n", self.run_here("unshare", "--map-root-user", "--mount", "sh", "-c",
                                                        'mount --bind etc /etc && exec "$@"', "sh", *connect))
            path.unlink()

    def test_postgresql_over_the_systems_libpq_and_openssl(self) -> None:
        self.unpack()
        (self.folder / "exit.c").write_text(POSTGRES_EXIT, encoding="utf-8")
        self.run_here("cc", "exit.c", f"-I{outside.TOP}/include", "strata/libstrata-c.so.1", "-lcrypto")
        with postgres.Postgres() as database:
            database.enable_tls()
            option = f"replication=postgres://postgres@127.0.0.1:{database.port}?sslmode=require"
            self.assertIn("the plug-in is stopped", self.run_here("./a.out", option, LD_LIBRARY_PATH="strata"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
