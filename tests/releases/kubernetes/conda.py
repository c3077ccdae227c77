"""The programs that tools/conda_programs installs."""
import pathlib
import unittest

# The source tree: where the link to this file in the runfiles leads.
TOP = pathlib.Path(__file__).resolve().parents[3]
BIN = TOP / "tools/third_party/conda/bin"
INSTALLED = (BIN.parent / "packages").exists()

needed = unittest.skipUnless(INSTALLED, "needs programs from conda-forge: install micromamba, and run `make setup`")
