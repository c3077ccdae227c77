"""What the compiler makes of a unit, and which files unit.py refuses to join."""
import contextlib
import pathlib
import subprocess
import tempfile
import unittest

import unit


class UnitTest(unittest.TestCase):

    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def files(self, **bodies: str) -> list[str]:
        for name, body in bodies.items():
            pathlib.Path(f"{name}.cc").write_text(f"namespace {{\n{body}\n}}  // namespace\n", encoding="utf-8")
        return [f"{name}.cc" for name in bodies]

    def errors(self, sources: list[str]) -> str:
        return subprocess.run(["g++", "-fsyntax-only", "-xc++", "-"], input=unit.join(sources), capture_output=True,
                              text=True, check=False).stderr

    def test_an_error_names_its_own_file_and_line(self) -> None:
        self.assertIn("b.cc:2:", self.errors(self.files(a="int a;", b="int b = c;")))

    def test_a_name_of_two_files_is_refused(self) -> None:
        for other in ("int Size(long n) { return 2; }", "constexpr int Size = 1;", "struct Size {};",
                      "std::map<int, std::function<void()>>\nSize() {}"):
            with self.subTest(other):
                found = unit.clashes(self.files(a="int Size(int n) { return 1; }", b=other))
                self.assertEqual([line.split(",")[0] for line in found], ["b.cc: Size is in a.cc too"])

    def test_tests_keep_their_names_apart(self) -> None:
        sources = self.files(a_test="struct Bed {};", b_test="struct Bed {};")
        self.assertEqual((unit.clashes(sources), self.errors(sources)), ([], ""))


if __name__ == "__main__":
    unittest.main()
