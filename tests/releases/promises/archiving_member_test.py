"""An upgraded member continues its archive: archiving_member_test.py STRATAD STRATAUTL TARBALL

Release d6c9c407 wrote the tarball, which must never be written again. A member put the keys a, b and c, and archived
c only after a crash. The directory `data` was restored from that, and put d. times.json has a time after a and after c.
"""
import json
import os
import pathlib
import sys
import tarfile
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "harness")]

import harness
import server
from gateway import encoded

STRATAD, STRATAUTL, TARBALL = (os.path.abspath(path) for path in sys.argv[1:4])


class ArchivingMemberTest(unittest.TestCase):
    def test_restores_and_continues(self) -> None:
        destination = self.enterContext(harness.Destination())
        with tarfile.open(TARBALL) as packed:
            packed.extractall(destination.root)
        times = json.loads((destination.root / "times.json").read_text())
        tool = harness.Tool(STRATAUTL, destination)

        def check(keys: str, *target: str) -> None:
            self.assertEqual(set(tool.state(*target).keys) - {""}, set(map(encoded, keys)))

        check("abcd")
        check("ab", "--to=3")
        check("a", f"--to={times['exact']}")
        self.assertRaisesRegex(server.ServerError, "between revision 3 .* and revision 4 ", tool.state,
                               f"--to={times['unknown']}")
        timelines = tool.timelines()
        with server.Server(STRATAD, data_dir=destination.root / "data", flags=destination.flags(),
                           level=None) as member:
            member.put("e", "value")
            harness.wait_archived(member)
            self.assertEqual(harness.metric(member, "errors_total"), 0)
        self.assertEqual(tool.timelines(), timelines)
        check("abcde")
        tool.archive("verify")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
