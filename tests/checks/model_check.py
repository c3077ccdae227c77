"""Every call of Db is made by a seeded model, or UNMODELED says why it is not.

The calls are read from include/strata/db.h, so a new one fails this check until a model makes it. A call counts if a
model's source applies it to a Db: `db->Purge(`, `db()->Purge(`, `db_->Purge(` or `Db::Open(`.
"""
import pathlib
import re
from collections.abc import Mapping

import override_check
import source
import tree

HEADER = "include/strata/db.h"
# These draw their calls from a seed, and compare each result with a truth.
MODELS = ("tests/correctness/whole/", "tests/library/api/model_test.cc")
UNMODELED = {
    "NewLocalView": "it may be stale by any amount, so no truth can call its result wrong",
    "closed": "it reads a flag that Close sets",
    "GetArchiveStatus": "it reports lags and sizes, which no truth knows; tests/backup/archive has its cases",
}


def calls_of_db(top: pathlib.Path) -> set[str]:
    code = source.code_only(tree.read(top, HEADER))
    body = override_check.declarations(code.partition("\nclass Db {")[2]).partition("private:")[0]
    found = (re.search(r"(?<![~\w])(\w+)\(", declaration) for declaration in body.split(";"))
    return {match[1] for match in found if match}


def problems(top: pathlib.Path, unmodeled: Mapping[str, str]) -> list[str]:
    code = "".join(source.code_only(tree.read(top, name)) for name in tree.cplusplus(top) if name.startswith(MODELS))
    made = set(re.findall(r"(?:\b(?:db_?|db\(\)|reader_)\s*->|\bBy\([\w.]*\)\s*->|\bDb::)\s*(?=(\w+)\()", code))
    calls = calls_of_db(top)
    return [
        *(f"{HEADER}: no seeded model calls Db::{call}; add it to tests/correctness/whole/, or give a reason in "
          "UNMODELED of tests/checks/model_check.py" for call in sorted(calls - made - unmodeled.keys())),
        *(f"remove {call} from UNMODELED, because {'a model calls it' if call in calls else 'Db has no such call'}"
          for call in sorted(unmodeled.keys() - (calls - made))),
    ]


if __name__ == "__main__":
    ROOT = tree.root()
    tree.finish(problems(ROOT, UNMODELED), len(calls_of_db(ROOT)))
