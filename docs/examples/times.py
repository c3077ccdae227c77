"""Reads a store as it was at a time, lists what changed, puts a key that expires, and reverts an edit."""
import datetime

import strata

with strata.open("data") as db:
    db.put(b"conf/color", b"blue")
    before = datetime.datetime.now()
    db.put(b"conf/color", b"red")

    with db.view(at=before) as then:  # or at=datetime.timedelta(hours=1), for an hour ago
        print([record.value for record in then.iterator(prefix=b"conf/")])  # [b'blue']
    for key, old, new in db.diff(before, prefix=b"conf/"):  # from a time or a revision
        print(key, old and old.value, new and new.value)  # b'conf/color' b'blue' b'red'
    for change in db.history(b"conf/color"):
        print(change.time, change.user, change.value)

    db.put(b"session/ann", b"token", ttl=datetime.timedelta(days=14))  # or seconds
    if found := db.get_with_deadline(b"session/ann"):
        print(found.record.value, found.deadline)

    db.by("ann").put(b"conf/color", b"pink")
    mistake = db.history(b"conf/color")[0]
    print(mistake.by)  # ann
    for each in db.revert(mistake.revision, dry_run=True).changes:
        print(each.action, each.before, each.after)  # change b'pink' b'red'
    done = db.by("bob").revert(mistake.revision)  # or made_by="ann", after="1h"
    print(done.complete)  # True
