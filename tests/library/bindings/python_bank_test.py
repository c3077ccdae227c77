"""Accounts and their index stay right through transactions, undos, reverts and kills, on each kind of store.

Tellers are processes whose threads draw their calls from a seed. Afterwards every revision is checked, so it does not
matter which of them ran first. STRATA_SEED chooses other calls.
"""
import collections
import contextlib
import json
import os
import random
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Any

import stores  # sets sys.path

import cluster
import postgres
import strata

SEED = int(os.environ.get("STRATA_SEED", "1"))
# With the index, more keys than a server lets a transaction read. Only the first few change.
ACCOUNTS, ACTIVE, EMPTY = 100, 12, 8
BALANCE = 50


def account(number: int) -> bytes:
    return b"bank/account/%d" % number


def index(number: int, balance: int) -> bytes:
    return b"bank/index/%d/%d" % (balance, number)


def transfer(db: strata.Db, dice: random.Random) -> None:
    numbers, amount = dice.sample(range(ACTIVE), 2), dice.randint(1, 2)  # so that values repeat

    def move(txn: strata.Transaction) -> None:
        for number, change in zip(numbers, (amount, -amount), strict=True):
            balance = int(txn.get(account(number)).value)
            txn.delete(index(number, balance))
            txn.put(index(number, balance + change), b"")
            txn.put(account(number), b"%d" % (balance + change))

    db.by(f"teller {dice.randrange(3)}").transact(move)


def open_or_close(db: strata.Db, dice: random.Random) -> None:
    """A plain write, which takes no turn. Closing only deletes, which etcd's compare of a range misses."""
    number = ACCOUNTS + dice.randrange(EMPTY)
    with db.by("clerk").batch() as batch:
        if dice.random() < 0.5:
            batch.put(account(number), b"0").put(index(number, 0), b"")
        else:
            batch.delete(account(number)).delete(index(number, 0))


def work(db: strata.Db, dice: random.Random, first: int, atomic: bool) -> None:
    while True:
        with contextlib.suppress(strata.AbortedError, strata.UnavailableError, strata.DeadlineExceededError):
            draw, recent = dice.random(), max(first, db.revision() - dice.randint(1, 8))
            if draw < 0.35:
                transfer(db, dice)
            elif draw < 0.7:
                open_or_close(db, dice)
            elif draw < 0.8 and recent > first:
                db.by("revert").revert(recent)
            elif draw < 0.85:
                db.by("revert").revert(made_by="teller 0", after=recent, skip_conflicts=True)
            else:
                db.by(f"undo {recent}").undo(recent, prefix=b"bank/", atomic=atomic)
            os.write(1, b".")


def open_store(arguments: dict[str, Any]) -> strata.Db:
    options = dict(arguments)
    return strata.connect(options["endpoints"]) if "endpoints" in options else strata.open(options.pop("at"), **options)


def run_teller(store: dict[str, Any], seed: int, first: int, atomic: bool) -> None:
    def fail(arguments: threading.ExceptHookArgs) -> None:
        traceback.print_exception(arguments.exc_value)
        os._exit(1)

    threading.excepthook = fail
    db = open_store(store)
    for thread in range(3):
        threading.Thread(target=work, args=(db, random.Random(3 * seed + thread), first, atomic)).start()
    threading.Event().wait()


def audit(db: strata.Db) -> tuple[list[str], collections.Counter[str]]:
    """Returns the faults, and how many revisions each kind of call has written."""
    revisions = collections.defaultdict(list)
    for change in db.changes(prefix=b"bank/"):
        revisions[change.revision].append(change)
    faults, counts, states, state = [], collections.Counter(), {}, {}
    for revision, changes in revisions.items():
        state = state | {each.key: None if each.deleted else each.record.value for each in changes}
        state = states[revision] = {key: value for key, value in state.items() if value is not None}
        call, _, target = (changes[0].by or "").partition(" ")
        counts[call] += 1
        balances = {int(key.split(b"/")[2]): int(value) for key, value in state.items() if b"/account/" in key}
        if sum(balances.values()) != ACCOUNTS * BALANCE:
            faults.append(f"the sum is wrong at {revision}")
        if {index(*each) for each in balances.items()} != {key for key in state if b"/index/" in key}:
            faults.append(f"the index is wrong at {revision}")
        if call == "undo" and state != states[int(target)]:
            faults.append(f"the undo at {revision} has not restored {target}")
    return faults, counts


class BankTest(stores.Case):

    def setUp(self) -> None:
        super().setUp()
        self.dice = random.Random(SEED)

    def fill(self, store: dict[str, Any]) -> int:
        with open_store(store) as db:
            for part in range(2):  # a server takes 128 keys at a time, and the sum must be right from the first
                with db.batch() as batch:
                    for number in range(part * ACCOUNTS // 2, (part + 1) * ACCOUNTS // 2):
                        balance = 0 if part else 2 * BALANCE
                        batch.put(account(number), b"%d" % balance).put(index(number, balance), b"")
            return db.revision()

    def run_day(self, tellers: list[dict[str, Any]], first: int, atomic: bool = True,
                midday: Callable[[], object] = lambda: None) -> None:
        """Kills each teller after some calls, while the later ones continue."""
        with contextlib.ExitStack() as stack:
            processes = []
            for store in tellers:
                job = json.dumps([store, self.dice.getrandbits(32), first, atomic])
                processes.append(stack.enter_context(subprocess.Popen(
                    [sys.executable, *sys.argv[:2], "teller", job], stdout=subprocess.PIPE)))
                stack.callback(processes[-1].kill)
            for process in processes:
                calls = self.dice.randint(60, 120)
                self.assertEqual(calls, len(process.stdout.read(calls)), "a teller has failed")
                if process is processes[0]:
                    midday()
                self.assertIsNone(process.poll(), "a teller has failed")
                process.kill()

    def check(self, *tellers: dict[str, Any], midday: Callable[[], object] = lambda: None) -> None:
        first = self.fill(tellers[0])
        for _ in range(3):
            self.run_day(list(tellers), first, midday=midday)
        with open_store(tellers[0]) as db:
            faults, counts = audit(db)
        self.assertEqual([], faults[:5], f"seed {SEED}")
        self.assertLessEqual({"teller", "clerk", "undo", "revert"}, set(counts))

    def test_embedded(self) -> None:
        self.check({"at": str(self.folder)})

    def test_shared(self) -> None:
        self.check(*[{"at": str(self.folder), "shared": True}] * 2)

    def test_postgres(self) -> None:
        url = f"postgres://postgres@127.0.0.1:{self.enterContext(postgres.Postgres()).port}"
        self.check(*({"at": str(self.folder / name), "replication": url} for name in "ab"))

    def test_raft(self) -> None:
        members = self.enterContext(cluster.Cluster([stores.STRATAD] * 3))

        def kill_a_member() -> None:
            member = self.dice.choice(members.running())
            member.kill()
            member.start()
            members.leader()

        self.check(*({"endpoints": [each.endpoint]} for each in members.running()[:2]), midday=kill_a_member)
        members.check_equal()

    def test_the_audit_catches_an_undo_that_guards_only_its_own_keys(self) -> None:
        store = {"at": str(self.folder)}
        first = self.fill(store)

        def finds_a_fault() -> bool:
            self.run_day([store], first, atomic=False)
            with open_store(store) as db:
                return any("is wrong" in fault for fault in audit(db)[0])

        self.wait_until(finds_a_fault)


if __name__ == "__main__":
    if sys.argv[2:3] == ["teller"]:
        run_teller(*json.loads(sys.argv[3]))
    stores.main()
