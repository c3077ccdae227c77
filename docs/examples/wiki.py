"""A small wiki: recent changes, one author's changes, a trash list and a rollback, each in one call."""
import secrets
import time

import strata


def add_reason(txn: strata.Transaction, reason: bytes) -> None:
    # Each reason has a key of its own, and later ones sort last.
    txn.put(f"reason/{time.time_ns()}-{secrets.token_hex(4)}".encode(), reason)


def reason_of(db: strata.Db, revision: int) -> str | None:
    changes = db.changes(prefix=b"reason/", after=revision - 1, until=revision, skip_gaps=True)
    written = {change.key: change.record.value for change in changes if not change.deleted}
    return written[max(written)].decode() if written else None


def save(db: strata.Db, author: str, title: bytes, text: bytes | None, reason: bytes) -> int | None:
    """Writes or deletes a page, and returns the revision."""
    def write(txn: strata.Transaction) -> None:
        if text is None:
            txn.delete(b"page/" + title)
        else:
            txn.put(b"page/" + title, text)
        add_reason(txn, reason)

    _, revision = db.by(author).commit(write)
    return revision


def roll_back(db: strata.Db, admin: str, author: str) -> None:
    """Takes back an author's edits of the last day, except those that others have built on."""
    def write(txn: strata.Transaction) -> None:
        if txn.revert(made_by=author, after="1d", skip_conflicts=True).changes:
            add_reason(txn, b"rolled back " + author.encode())

    db.by(admin).transact(write)


def show(db: strata.Db, heading: str, changes: strata.Changes) -> None:
    print(heading)
    for change in changes:
        why = reason_of(db, change.revision) or "no reason"
        print(f"  {change.by} {'deleted' if change.deleted else 'saved'} {change.key.decode()}: {why}")


with strata.open("wiki") as db:
    db.keep(b"", age="1y")
    save(db, "ann", b"Cats", b"Cats purr.", b"first draft")
    save(db, "ann", b"Dogs", b"Dogs bark.", b"for balance")
    save(db, "bob", b"Cats", b"Cats purr and hiss.", b"more detail")
    save(db, "bob", b"Dogs", None, b"off topic")

    recent = db.changes(prefix=b"page/", reverse=True, limit=3)
    show(db, "Recent changes", recent)
    show(db, "Earlier", db.changes(prefix=b"page/", reverse=True, limit=3, page_token=recent.next_page_token))
    show(db, "By bob", db.changes(prefix=b"page/", by="bob", after="1d", skip_gaps=True))
    show(db, "Trash", db.changes(prefix=b"page/", deleted=True, reverse=True, skip_gaps=True))

    roll_back(db, "cy", "bob")
    show(db, "By cy", db.changes(prefix=b"page/", by="cy", after="1d", skip_gaps=True))
