"""An archive has only the hashes of tokens, and of the passwords that a cluster at level 3.4 logs for etcd."""
import ctypes
import unittest

from support import STRATACTL, STRATAD, STRATAUTL, Case, server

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

    def test_tokens_work_at_all_members_and_are_not_archived(self):
        for size in 1, 2:
            archive = self.root / f"archive-{size}"
            archive.mkdir()
            some = cluster.Cluster([STRATAD] * size)
            for member in some.members:
                member.flags += [f"--archive-url=file://{archive}", "--archive-interval=20ms"]
            with self.subTest(size=size), some:
                first = some.members[0]
                for command in "user add root:root", "role add root", "user grant-role root root", "auth enable":
                    first.must(*command.split())
                token = first.ask("auth/authenticate", {"name": "root", "password": "root"})["token"]
                for member in some.members:
                    self.expect(0, "OK", STRATACTL, "--endpoints", member.endpoint, f"--auth-jwt-token={token}",
                                "put", "last", "mark")

                def archived(folder=archive):
                    return b"".join(content(path) for path in folder.rglob("*.seg"))

                first.wait("the archive", lambda: b"mark" in archived(), 60)
                self.assertNotIn(token.split(".")[0].encode(), archived())


if __name__ == "__main__":
    unittest.main()
