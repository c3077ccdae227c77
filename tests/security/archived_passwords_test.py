"""A cluster at level 3.4 logs passwords in clear text for etcd, but archives only their hashes."""
import ctypes
import unittest

from support import STRATAD, STRATAUTL, Case, server

import cluster


def content(path):
    """An object of an archive that is not encrypted, after its Zstandard frame is unpacked."""
    stored = path.read_bytes()
    frame = stored[stored.index(b"\x28\xb5\x2f\xfd"):-4]
    unpacked = ctypes.create_string_buffer(1 << 20)
    decompress = ctypes.CDLL("libzstd.so.1").ZSTD_decompress
    size = decompress(unpacked, ctypes.c_size_t(len(unpacked)), frame, ctypes.c_size_t(len(frame)))
    assert size > 0, path
    return unpacked.raw[:size]


class ArchivedPasswordsTest(Case):
    def test_beside_etcd(self):
        archive = self.root / "archive"
        archive.mkdir()
        url = f"file://{archive}"
        some = cluster.Cluster([STRATAD, server.ETCD], level="3.4")
        ours, etcd = some.members
        ours.flags += [f"--archive-url={url}", "--archive-interval=20ms"]

        def wait_for_archive():
            wanted = f"strata_archive_revision {ours.put('mark', '')['header']['revision']}\n"
            ours.wait("the archive", lambda: wanted in ours.page("/metrics")[1], 60)

        with some:
            wait_for_archive()
            for name, member in ("ours", ours), ("etcd", etcd):
                member.ask("auth/user/add", {"name": f"added-{name}", "password": "hunter2-added"})
                member.ask("auth/user/add", {"name": f"changed-{name}", "password": "hunter2-old"})
                member.ask("auth/user/changepw", {"name": f"changed-{name}", "password": "hunter2-changed"})
            ours.become(STRATAD)
            wait_for_archive()
        objects = [content(path) for path in archive.rglob("*.seg")]
        self.assertIn(b"changed-etcd", b"".join(objects))
        self.assertNotIn(b"hunter2", b"".join(objects))
        self.assertEqual(len(list(archive.glob("timeline-*"))), 1)
        self.expect(0, "", STRATAUTL, "archive", "verify", url)

        self.expect(0, "", STRATAUTL, "archive", "restore", url, "--data-dir=restored")
        restored = self.enterContext(server.Server(STRATAD, data_dir=self.root / "restored", level=None))
        for command in "user add root:root", "role add root", "user grant-role root root", "auth enable":
            restored.must(*command.split())
        for name in "added-ours", "added-etcd", "changed-ours", "changed-etcd":
            login = {"name": name, "password": "hunter2-" + name.split("-")[0]}
            self.assertIn("token", restored.ask("auth/authenticate", login))


if __name__ == "__main__":
    unittest.main()
