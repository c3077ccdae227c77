"""The Python module: quickstart.py [ENDPOINT]. It creates the directory `data`."""
import sys

import strata


def tour(db: strata.Db) -> None:
    with db.batch() as batch:  # one atomic write
        batch.put(b"pet/cat", b"Tom").put(b"pet/dog", b"Rex")
    for record in db.iterator(prefix=b"pet/"):
        print(record.key, record.value)

    with db.view() as before:  # one revision, whatever is written later
        db.put(b"pet/cat", b"Felix")
        print(before.get(b"pet/cat") == db.get(b"pet/cat"))  # False
    print([change.value for change in db.history(b"pet/cat")])  # [b'Felix', b'Tom']

    created = db.txn(when=[strata.Compare(b"owner", "version", "==", 0)],
                     then=[strata.Put(b"owner", b"Ann")])
    print(created.succeeded)  # True
    db.update(b"visits", lambda old: b"%d" % (int(old or 0) + 1))

    with db.watch(prefix=b"workers/") as watch:
        with db.lease(ttl=10) as lease:  # renewed in the background, revoked at the end
            db.put(b"workers/1", b"ready", lease=lease)
        for change in watch:
            print(change.key, "left" if change.deleted else "joined")
            if change.deleted:
                break


with strata.open("data") as db:
    db.put(b"color", b"blue")
    if record := db.get(b"color"):  # None if the key does not exist
        print(record.value)  # b'blue'
    tour(db)

if len(sys.argv) > 1:
    endpoint = sys.argv[1]
    with strata.connect([endpoint], call_timeout=30) as db:
        tour(db)
