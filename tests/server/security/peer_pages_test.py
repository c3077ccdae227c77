"""The peer port serves no web page."""
import unittest
import urllib.request

from support import STRATAD, Case

import cluster


class PeerPagesTest(Case):
    def test_a_request_with_an_origin_is_refused(self):
        member = self.enterContext(cluster.Cluster([STRATAD], level=None)).members[0]
        url = member.peer_url + "/members"
        with urllib.request.urlopen(url, timeout=60) as response:
            self.assertIn(b"m0", response.read())
        with self.assertRaisesRegex(OSError, "403"):
            urllib.request.urlopen(urllib.request.Request(url, headers={"Origin": member.peer_url}), timeout=60)


if __name__ == "__main__":
    unittest.main()
