"""`revert` in both programs, and the guard of an undo beside etcd."""
import json
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from programs import STRATACTL, STRATAD, STRATAUTL, run, server
from undo_support import ENCRYPTED, Store, UndoCase, json_object

import cluster


class RevertTest(UndoCase):
    def must(self, *command: object, status: int) -> str:
        done = run(*command)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def ctl(self, line: str, status: int = 0) -> str:
        return self.must(STRATACTL, "--endpoints", self.endpoint, "--command-timeout=60s", *line.split(), status=status)

    def utl(self, line: str, status: int = 0) -> str:
        return self.must(STRATAUTL, "db", *line.split(), self.temp / "data", status=status)

    def check_program(self, program) -> None:
        """Revision 2 has put a."""
        for line in "put a 2 --by bob", "put b 2 --by bob", "put b 3 --by cy":
            program(line)
        self.assertEqual(program("revert 3 --dry-run -p"),
                         "Revert of revision 3:\n  change  a\n@@ -1 +1 @@\n-2\n+1\n1 to write\n")
        self.assertIn("pass --yes", program("revert 3", 5))
        self.assertIn('"b" was changed since, in revision 5 by "cy"', program("revert --made-by bob --since 1h -y", 7))
        self.assertIn("no revision matches", program("revert --made-by bbo -y", 1))
        for wrong in "", "a", "0", "3 --made-by bob", "--by bob --since 1h", "3 -w json":
            program(f"revert {wrong}", 128)
        for twice in "3 --prefix a --prefix b", "--made-by bob --made-by cy":
            self.assertIn("only once", program(f"revert {twice} -y", 1))
        done = json.loads(program("revert --made-by bob --skip-conflicts --by di -y -w json", 7).splitlines()[0])
        self.assertEqual((done["revision"], done["reverted"], done["skipped"][0]["revision"]), (6, [3], 4))
        self.assertIn("Wrote revision 7", program("revert --made-by di -y"))
        self.assertIn("before the first write", program("undo b --to 1h -y", 1))
        self.assertIn("Restored 1 key", program("undo b --to 1 -y"))

    def test_stratactl(self) -> None:
        store = self.serve()
        store.put("a", "1")
        self.check_program(self.ctl)
        self.assertEqual(store.values(), {"a": "2"})

    def test_stratautl(self) -> None:
        self.utl("put a 1 --create")
        self.check_program(self.utl)

    def test_a_revert_under_a_prefix_says_what_it_leaves(self) -> None:
        table = self.temp / "table.csv"
        table.write_text("key,value,time\n" + "".join(f"{row}\n" for row in (
            "a/ann,9,1700000002", "a/bob,0,1700000002", "a/ann,5,1700000003", "a/bob,4,1700000003",
            "a/cy,1,1700000004", "index,cy,1700000004")))
        self.utl(f"import --history {table}")
        self.assertIn("revision 4 may also have changed keys outside the prefix", self.utl("revert 4 --prefix a/ -y"))
        self.assertNotIn("Note", self.utl("revert 3 --prefix a/ --dry-run"))
        self.utl("del a/bob")
        self.utl("purge a/bob -y")
        self.assertIn("(--prefix) to \"\"", self.utl("revert 3 -y", 1))
        plan = json.loads(self.utl("revert 3 --prefix= --dry-run -w json"))
        self.assertEqual((plan["partial"], plan["uncertain"], plan["complete"]), ([3], [3], False))
        self.assertIn("that was deleted and purged", self.utl("revert 3 --prefix a/ -y", 7))

    def test_refusals_name_their_remedy(self) -> None:
        store = self.serve()
        created = store.put("/custom/secrets/a/b", ENCRYPTED)
        self.assertIn("kubectl delete secrets/b -n a", self.ctl(f"revert {created} -y", 7))
        self.ctl(f"revert {created} -y --raw")
        self.ctl(f"revert {store.put('/manifests/a', json_object('1'))} -y")
        store.put_all({f"/app/{number}": "" for number in range(200)})
        store.delete_all()
        revert = f"revert {store.revision()} -y"
        self.assertRegex(self.ctl(revert, 1), "max_txn_ops.*use undo")
        for line in ("user add root:secret", "user grant-role root root", "user add app:secret", "role add app",
                     "role grant-permission app readwrite /app/ --prefix", "user grant-role app app", "auth enable"):
            self.ctl(line)
        self.assertIn("(--prefix) to keys that you may read", self.ctl(f"{revert} --user app:secret", 1))
        self.assertIn("pass --made-by-user", self.ctl("revert --user root:secret --since 1h -y", 128))
        self.assertRegex(self.ctl(f"{revert} --user app:secret --prefix /app/2"), "11 to write\n.*outside the prefix")

    def test_a_member_that_runs_etcd_applies_the_guard_alike(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD, STRATAD, server.ETCD_3_5], level="3.5"))
        self.store, self.endpoint = Store(members.running()[0]), members.running()[0].endpoint
        arguments = "--all", "--atomic", "--to", self.store.put_all({f"{number}": "" for number in range(1000)})
        self.store.delete("1")
        process = self.until_prompt(*arguments)
        self.store.delete("2")
        self.finish(process, "y\n", status=7)
        self.assertEqual(self.undo_json(*arguments, "--yes")["written"], 2)
        members.check_equal()


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
