"""The past can be read by time as by revision, also after purges, and in a copy of the store.

STRATA_SEED chooses other calls.
"""
import contextlib
import datetime
import os
import random
import subprocess

import stores  # sets sys.path

import cluster
import postgres
import strata

SEED = int(os.environ.get("STRATA_SEED", "1"))
KEYS = [b"%s/%d" % (folder, number) for folder in (b"kept", b"later", b"plain") for number in range(2)]
STEPS = 40


def value_of(view: strata.View, key: bytes) -> bytes | None:
    record = view.get(key)
    return None if record is None else record.value


class TimesTest(stores.Case):

    def setUp(self) -> None:
        super().setUp()
        self.dice = random.Random(SEED)
        self.values: dict[bytes, bytes] = {}
        # A revision, a time when it was current, and its values.
        self.states: list[tuple[int, datetime.datetime, dict[bytes, bytes]]] = []
        self.compared = 0

    def tearDown(self) -> None:
        self.assertGreater(self.compared, STEPS)

    def change(self, db: strata.Db) -> None:
        db.keep(b"kept/", age="1y")
        for _ in range(STEPS):
            key, draw = self.dice.choice(KEYS), self.dice.random()
            if draw < 0.7 or not self.states:
                self.values[key] = b"%d" % len(self.states)
                db.put(key, self.values[key])
            elif draw < 0.82:
                self.values.pop(key, None)
                db.delete(key)
            elif draw < 0.9:
                db.purge(key)
                if key not in self.values:  # nothing shows that it has ever existed
                    for _, _, values in self.states:
                        values.pop(key, None)
            elif draw < 0.97:
                with contextlib.suppress(strata.CompactedError):
                    db.compact(self.dice.choice(self.states[-STEPS:])[0])
            else:
                db.keep(b"later/", age="1y")
            self.note(db)

    def note(self, db: strata.Db) -> None:
        self.states.append((db.revision(), datetime.datetime.now().astimezone(), dict(self.values)))

    def check(self, db: strata.Db) -> None:
        for revision, time, values in self.states:
            gaps = db.gaps(revision)
            known = [key for key in KEYS if not any(gap.begin <= key < (gap.end or b"~") for gap in gaps)]
            for key in set(KEYS) - set(known):  # a get also finds the oldest version
                with contextlib.suppress(strata.CompactedError):
                    found = db.get(key, at=time)
                    self.assertEqual(values.get(key), None if found is None else found.value)
                try:
                    record = db.get(key, revision=revision)
                except strata.CompactedError:
                    continue
                self.assertEqual(record, db.get(key, at=time))
            if not known:
                continue
            with self.subTest(revision=revision), db.view(revision) as by_revision, db.view(at=time) as by_time:
                for key in known:
                    self.assertEqual([value_of(by_revision, key), value_of(by_time, key)], [values.get(key)] * 2, key)
                    self.compared += 1

    def test_reopened_store(self) -> None:
        for _ in range(4):
            with strata.open(self.folder) as db:
                self.check(db)
                self.change(db)
                self.check(db)

    def test_replaced_instances_on_postgres(self) -> None:
        url = f"postgres://postgres@127.0.0.1:{self.enterContext(postgres.Postgres()).port}"
        for name in "abc":
            with strata.open(self.folder / name, replication=url, replication_snapshot_bytes=1024) as db:
                self.check(db)
                self.change(db)
                self.check(db)

    def start(self, name: str, *flags: str) -> cluster.Member:
        member = cluster.Member(stores.STRATAD, name, flags=flags, level=None)
        member.initial = f"{name}={member.peer_url}"
        self.addCleanup(member.close)
        member.start()
        return member

    def test_promoted_standby(self) -> None:
        primary = self.start("primary", f"--archive-url={self.folder.as_uri()}", "--archive-interval=100ms")
        with strata.connect([primary.endpoint]) as db:
            self.change(db)
            standby = self.start("standby", f"--standby-of={self.folder.as_uri()}")
            self.change(db)
        primary.stop()
        subprocess.run([stores.ROOT / "cmd/stratactl", "--endpoints", standby.endpoint, "--command-timeout=60s",
                        "standby", "promote", "--force"], check=True, stdout=subprocess.DEVNULL)
        with strata.connect([standby.endpoint]) as db:
            self.note(db)  # the promotion has skipped revisions
            self.check(db)
            self.change(db)
            self.check(db)


if __name__ == "__main__":
    stores.main()
