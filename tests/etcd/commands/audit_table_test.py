"""Imports the tables that triggers of SQLite and PostgreSQL have written, with the commands of docs/records.md."""
import concurrent.futures
import contextlib
import datetime
import json
import os
import pathlib
import random
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any

TOP = pathlib.Path(os.path.abspath(__file__)).parents[3]
sys.path[:0] = [str(TOP / "tests/harness"), str(TOP / "tests/checks"), str(TOP / "library/python")]

import console
import docs_check
import postgres
import server
import strata

STRATAUTL = os.path.abspath(sys.argv.pop(1))
State = dict[str, str]
WRITERS = "ann", "bob", "cy", "di"
NAMES = [f"item{number}" for number in range(12)]
OLD_ROWS = {"salt": "1", "milk": "2", "cake": "3"}

SQLITE_TABLES = """
CREATE TABLE item(name PRIMARY KEY, price);
CREATE TABLE session(who, tx);
INSERT INTO session VALUES ('setup', 0);"""
SQLITE_TRIGGER = """
CREATE TRIGGER on_{event} AFTER {event} ON item BEGIN
  INSERT INTO audit SELECT NULL, {name}, {value}, strftime('%Y-%m-%d %H:%M:%f', 'now'), who, '{op}', tx FROM session;
END;"""
# For each event, its key, its value and its operation.
ROW_AFTER = {"INSERT": ("new.name", "new.price", "INSERT"), "UPDATE": ("new.name", "new.price", "UPDATE"),
             "DELETE": ("old.name", "NULL", "DELETE")}
ROW_BEFORE = {"INSERT": ("new.name", "NULL", "create"), "UPDATE": ("old.name", "old.price", "update"),
              "DELETE": ("old.name", "old.price", "destroy")}

POSTGRES_TABLES = """
CREATE TABLE item(name text PRIMARY KEY, price int);
CREATE TABLE audit(id bigserial, item text, price int, at timestamptz, who text, op text, xid xid8);
CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO audit VALUES (DEFAULT, coalesce(new.name, old.name), new.price, {clock},
                            current_setting('application_name'), tg_op, pg_current_xact_id());
  RETURN NULL;
END $$;
CREATE TRIGGER record AFTER INSERT OR UPDATE OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION record();
INSERT INTO item SELECT 'item' || n, 100 FROM generate_series(0, 11) n;"""
POSTGRES_STATE = "SELECT json_object_agg(name, price::text) FROM item"
# The state after each transaction, in the order in which they wrote their last rows.
POSTGRES_PAST = """
WITH ends AS (SELECT xid, max(id) AS last FROM audit GROUP BY xid)
SELECT (SELECT json_object_agg(item, price::text) FROM (
          SELECT DISTINCT ON (item) item, price FROM audit JOIN ends USING (xid)
          WHERE ends.last <= upto.last ORDER BY item, id DESC) newest)
FROM ends upto ORDER BY last"""


def manual(heading: str) -> tuple[str, str]:
    """The query and the import of a section of the manual, as they stand there."""
    section = (TOP / "docs/records.md").read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    commands = [command for _, _, block in docs_check.blocks(section)
                for command, _ in console.steps(block.replace("\\\n", ""))]
    (query,), (load,) = ([command for command in commands if mark in command] for mark in ("> audit.", "db import"))
    return query, load


def contents(view: Any) -> State:
    return {record.key.decode(): record.value.decode() for record in view.iterator()}


def past(db: strata.Db) -> list[State]:
    return [contents(db.view(revision)) for revision in range(2, db.revision() + 1)]


class ImportTest(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.variables = server.clean_environment()
        self.variables["PATH"] = f"{os.path.dirname(STRATAUTL)}:{postgres.BIN}:{os.environ['PATH']}"

    def shell(self, *commands: str, status: int = 0) -> str:
        """Returns the standard error."""
        done = subprocess.run(["bash", "-c", " && ".join(commands)], cwd=self.folder, env=self.variables, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def open(self, name: str) -> strata.Db:
        return self.enterContext(strata.open(self.folder / name))


class SqliteTest(ImportTest):
    def fill(self, file: str, triggers: dict[str, tuple[str, str, str]], old_rows: State,
             statements: int = 1) -> list[tuple[datetime.datetime, State]]:
        """Runs concurrent writers. Returns the time and the state of each transaction that has changed a row."""
        path = self.folder / file
        with contextlib.closing(sqlite3.connect(path)) as shop:
            shop.executescript(SQLITE_TABLES)
            shop.executemany("INSERT INTO item VALUES (?, ?)", old_rows.items())
            column = "old_price" if triggers is ROW_BEFORE else "price"
            shop.executescript(f"CREATE TABLE audit(id INTEGER PRIMARY KEY, item, {column}, at, who, op, tx)")
            for event, (name, value, op) in triggers.items():
                shop.executescript(SQLITE_TRIGGER.format(event=event, name=name, value=value, op=op))
        states: list[tuple[datetime.datetime, State]] = []

        def transact(shop: sqlite3.Connection, who: str, changes: list[str]) -> None:
            shop.execute("BEGIN IMMEDIATE")
            shop.execute("UPDATE session SET who = ?, tx = tx + 1", [who])
            if sum(shop.execute(change).rowcount for change in changes):
                (at,), = shop.execute("SELECT at FROM audit ORDER BY id DESC LIMIT 1")
                states.append((datetime.datetime.fromisoformat(at + "+00:00"),
                               dict(shop.execute("SELECT name, CAST(price AS TEXT) FROM item"))))
            shop.execute("COMMIT")

        def write(who: str) -> None:
            draw = random.Random(who)
            with contextlib.closing(sqlite3.connect(path, timeout=300, isolation_level=None)) as shop:
                shop.execute("PRAGMA synchronous = OFF")
                for step in range(40):
                    transact(shop, who, [self.change(draw) for _ in range(statements)])
                    if (who, step) in (("bob", 20), ("cy", 30)):
                        transact(shop, who, ["UPDATE item SET price = 40 WHERE name = 'milk'" if who == "bob"
                                             else "DELETE FROM item WHERE name = 'cake'"])

        with concurrent.futures.ThreadPoolExecutor(len(WRITERS)) as pool:
            list(pool.map(write, WRITERS))
        return states

    @staticmethod
    def change(draw: random.Random) -> str:
        one, other = draw.sample(NAMES, 2)
        return draw.choices([f"INSERT OR IGNORE INTO item VALUES ('{one}', {draw.randrange(100)})",
                             f"UPDATE item SET price = price + {draw.randint(1, 9)} WHERE name IN ('{one}', '{other}')",
                             f"DELETE FROM item WHERE name = '{one}'"], [3, 4, 1])[0]

    def check_times(self, db: strata.Db, states: list[tuple[datetime.datetime, State]]) -> None:
        self.assertGreater(len(states), 50)
        # Of the transactions within one millisecond, a time selects the last.
        for at, state in dict(states).items():
            self.assertEqual(contents(db.view(at=at)), state, at)

    def test_each_past_state_is_that_of_the_table(self) -> None:
        states = self.fill("shop.db", ROW_AFTER, {})
        self.shell(*manual("Import an audit table"))
        self.check_times(self.open("shop"), states)

    def test_a_transaction_of_several_statements_is_one_revision(self) -> None:
        states = self.fill("shop.db", ROW_AFTER, {}, statements=3)
        query, load = manual("Import an audit table")
        self.assertEqual(self.shell(query, load + " --revision-field tx"), "")
        self.assertEqual(past(self.open("shop")), [state for _, state in states])

    def test_rows_that_are_older_than_the_triggers(self) -> None:
        states = self.fill("shop.db", ROW_AFTER, OLD_ROWS)
        self.assertIn("lacks the earlier value of 2 keys", self.shell(*manual(
            "Add the rows that are older than the audit table")))
        db = self.open("whole-shop")
        for at, state in dict(states).items():
            for name in *NAMES, *OLD_ROWS:
                if name != "salt" and name in OLD_ROWS and state.get(name) == OLD_ROWS[name]:
                    self.assertRaises(strata.CompactedError, db.get, name.encode(), at=at)
                else:
                    record = db.get(name.encode(), at=at)
                    self.assertEqual(record and record.value.decode(), state.get(name), f"{name} at {at}")
        for name, author in (b"milk", "bob"), (b"cake", "cy"):
            change, = db.history(name)
            self.assertEqual(change.by, author)
            self.assertRaises(strata.CompactedError, db.revert, change.revision)
            self.assertRaises(strata.CompactedError, db.revert, made_by=author, skip_conflicts=True)
        self.assertEqual(contents(db), states[-1][1])

    def test_a_clock_that_was_set_back_is_refused_with_a_remedy(self) -> None:
        states = self.fill("shop.db", ROW_AFTER, {})
        query, load = manual("Import an audit table")
        self.shell("sqlite3 shop.db \"UPDATE audit SET at = '2001-01-01 00:00:00' WHERE tx % 10 = 0\"")
        raised = "max(at) OVER (ORDER BY id)"
        self.assertIn(raised, self.shell(query, load, status=1))
        self.shell(query.replace("*", f"item, price, {raised} AS at, who, op, tx"), load + " --revision-field tx")
        self.assertEqual(past(self.open("shop")), [state for _, state in states])

    def test_a_table_of_the_rows_before_each_change(self) -> None:
        states = self.fill("rails.db", ROW_BEFORE, OLD_ROWS)
        query, load = manual("Import a table that stores the row before each change")
        self.assertEqual(self.shell(query, load), "")
        self.check_times(self.open("rails"), states)
        plain = "sqlite3 -json rails.db 'SELECT *, old_price AS price FROM audit ORDER BY id' > audit.json"
        load = load.replace(" rails ", " stale ")
        self.assertIn("the row before each change", self.shell(plain, load, status=1))
        self.assertIn("the row before each change", self.shell(load + " --null skip"))


class PostgresTest(ImportTest):
    def setUp(self) -> None:
        super().setUp()
        self.database = self.enterContext(postgres.Postgres())
        self.variables["BANK"] = f"postgresql://postgres@127.0.0.1:{self.database.port}/postgres"
        self.query, self.load = manual("Keep the transactions of PostgreSQL whole")

    @contextlib.contextmanager
    def session(self, who: str) -> Iterator["subprocess.Popen[str]"]:
        with subprocess.Popen(["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", self.variables["BANK"]], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              env=self.variables | {"PGAPPNAME": who}) as process:
            yield process
        self.assertEqual(process.returncode, 0)

    @staticmethod
    def execute(session: "subprocess.Popen[str]", statement: str) -> State:
        """Returns the table as this session sees it afterwards."""
        assert session.stdin and session.stdout
        print(f"{statement}; {POSTGRES_STATE};", file=session.stdin, flush=True)
        return dict(json.loads(session.stdout.readline()))

    def take_turns(self) -> list[State]:
        """Alternates the statements of transactions that share no row. Returns the state after each commit."""
        draw = random.Random(1)
        sessions = [self.enterContext(self.session(who)) for who in WRITERS]
        states = [self.execute(sessions[0], "")]
        # A transaction that has begun lists the rows that it has yet to change, and all that it locks.
        running: dict[int, tuple[list[str], list[str]]] = {}
        while len(states) < 100 or running:
            number = draw.randrange(len(sessions))
            if number not in running:
                if len(states) < 100:
                    locked = {name for _, rows in running.values() for name in rows}
                    names = draw.sample([name for name in NAMES if name not in locked], 3)
                    running[number] = list(names), names
                    self.execute(sessions[number], "BEGIN")
                continue
            rest, _ = running[number]
            name = rest.pop()
            change = (f"WITH gone AS (DELETE FROM item WHERE name = '{name}' RETURNING 1) "
                      f"INSERT INTO item SELECT '{name}', 0 WHERE NOT EXISTS (TABLE gone)" if draw.random() < 0.2 else
                      f"INSERT INTO item VALUES ('{name}', {draw.randrange(999)}) "
                      "ON CONFLICT (name) DO UPDATE SET price = excluded.price")
            end = "" if rest else draw.choices(["COMMIT", "ROLLBACK"], [9, 1])[0]
            state = self.execute(sessions[number], f"{change}; {end}")
            if end:
                del running[number]
            if end == "COMMIT":
                states.append(state)
        return states

    def test_each_revision_is_a_state_that_a_client_has_seen(self) -> None:
        self.database.sql(POSTGRES_TABLES.format(clock="now()"))
        states = self.take_turns()
        self.assertIn("raised the time", self.shell(self.query, self.load))
        db = self.open("bank")
        self.assertEqual(past(db), states)
        times = [change.time for change in db.changes()]
        self.assertEqual(times, sorted(times))  # type: ignore[type-var]

    def test_a_table_without_the_ids_of_transactions_is_refused_with_a_remedy(self) -> None:
        self.database.sql(POSTGRES_TABLES.format(clock="now()"))
        states = self.take_turns()
        load = self.load.replace(" --revision-field xid", "")
        self.assertIn("pass --revision-field", self.shell(self.query, load, status=1))
        self.shell(load + " --revision-field at")
        self.assertEqual(past(self.open("bank")), states)

    def test_transfers_that_wait_for_each_other(self) -> None:
        self.database.sql(POSTGRES_TABLES.format(clock="clock_timestamp()"))

        def transfer(who: str) -> None:
            draw, script = random.Random(who), ""
            for _ in range(100):
                # All clients lock in one order, which avoids deadlocks.
                one, other = sorted(draw.sample(NAMES, 2))
                amount = draw.randint(1, 9)
                script += (f"BEGIN; UPDATE item SET price = price - {amount} WHERE name = '{one}';"
                           "SELECT pg_sleep(0.001);"
                           f"UPDATE item SET price = price + {amount} WHERE name = '{other}'; COMMIT;\n")
            with self.session(who) as session:
                session.communicate(script)

        with concurrent.futures.ThreadPoolExecutor(len(WRITERS)) as pool:
            list(pool.map(transfer, WRITERS))
        self.shell(self.query, self.load)
        db = self.open("bank")
        states = past(db)
        self.assertEqual(states, [json.loads(line) for line in self.database.sql(POSTGRES_PAST).splitlines()])
        self.assertEqual(states[-1], json.loads(self.database.sql(POSTGRES_STATE)))
        self.assertEqual([sum(map(int, state.values())) for state in states], [1200] * 401)
        self.assertTrue(db.revert(db.revision()).complete)
        self.assertEqual(contents(db), states[-2])
        # The order that the import suggests for very long transactions gives the same revisions.
        self.shell(self.query.replace("BY id", "BY max(id) OVER (PARTITION BY xid), id"),
                   self.load.replace(" bank ", " sorted "))
        self.assertEqual(past(self.open("sorted")), states)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
