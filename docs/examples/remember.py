"""Keeps the history of a prefix, finds who deleted a key, and undoes that."""
import strata

with strata.open("data") as db:
    db.keep(b"conf/", age="1y")  # a rule: this history outlasts compactions
    db.by("ann").put(b"conf/color", b"blue")
    db.by("bob").delete(b"conf/color")

    mistake = db.history(b"conf/color")[0]
    print(mistake.by)  # bob
    db.undo(mistake.revision - 1, prefix=b"conf/")  # or to a time, such as "10m"
    if record := db.get(b"conf/color"):
        print(record.value)  # b'blue'
