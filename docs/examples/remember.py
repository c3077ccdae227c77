"""Keeps the history of a prefix, finds who deleted a key, and reverts that."""
import strata

with strata.open("data") as db:
    db.keep(b"conf/", age="1y")  # a rule: this history outlasts compactions
    db.by("ann").put(b"conf/color", b"blue")
    db.by("bob").delete(b"conf/color")

    mistake = db.history(b"conf/color")[0]
    print(mistake.by)  # bob
    db.revert(mistake.revision)  # only that change, whatever others have written since
    if record := db.get(b"conf/color"):
        print(record.value)  # b'blue'
