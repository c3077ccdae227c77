"""`make docs` builds a whole site, and refuses a broken link: site_test.py LIBRARY"""
import pathlib
import sys
import tempfile
import unittest

import tree

sys.path.insert(0, str(tree.root() / "tools/docs"))

import build_site

LIBRARY = pathlib.Path(sys.argv[1]).absolute()


class SiteTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_it_has_every_page_and_the_references(self):
        site = self.folder / "site"
        build_site.build(site, LIBRARY)
        home = (site / "index.html").read_text()
        for page in (tree.root() / "docs").glob("*.md"):
            self.assertIn(f'href="docs/{page.stem}.html', home)
        self.assertIn('id="strata.Db.revert"', (site / "reference/python.html").read_text())
        self.assertIn("Revert", (site / "headers/classstrata_1_1Db.html").read_text())
        self.assertIn("strata_put", (site / "headers/c_8h.html").read_text())
        self.assertIn("lineage", (site / "searchindex.js").read_text())

    def test_a_link_to_a_missing_file_is_refused(self):
        (self.folder / "a.md").write_text("`[code](x.md)` [b](b.md)")
        with self.assertRaisesRegex(build_site.BrokenLink, "a.md links to b.md"):
            build_site.Pages(self.folder, self.folder / "out").add("a.md")

    def test_a_page_that_needs_the_network_is_refused(self):
        for html in '<script src="https://cdn.example/a.js">', '<a href="missing.html">':
            (self.folder / "a.html").write_text(html)
            self.assertRaises(build_site.BrokenLink, build_site.check_links, self.folder)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
