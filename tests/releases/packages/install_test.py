"""`make install` into a folder, what is there then, `make uninstall`, and `make deb`.

install_test.py packaging/install packaging/deb LIBRARY PROGRAM...
"""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

INSTALL = pathlib.Path(sys.argv[1]).absolute()
DEB = pathlib.Path(sys.argv[2]).absolute()
LIBRARY = pathlib.Path(sys.argv[3]).absolute()
PROGRAMS = [pathlib.Path(name).absolute() for name in sys.argv[4:]]
STRATAD = next(program for program in PROGRAMS if program.name == "stratad")
PREFIX = "/usr/local"
# Some of each program's.
COMMANDS = [["stratad"], ["stratad", "gateway", "start"], ["stratad", "grpc-proxy", "start"],
            ["stratautl", "db", "check"], ["stratautl", "snapshot", "restore"],
            ["stratactl", "get"], ["stratactl", "snapshot", "restore"]]
# systemd-analyze's scale ends at 10; redis-server has 1.2.
EXPOSURE_MAX = 2.0


def run(*command: str | pathlib.Path, **variables: str) -> str:
    done = subprocess.run(command, env={"PATH": "/usr/bin:/bin", **variables}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command}: status {done.returncode}: {done.stdout}")
    return done.stdout


def files(root: pathlib.Path) -> set[str]:
    return {f"/{path.relative_to(root)}" for path in root.rglob("*") if path.is_file()}


class InstallTest(unittest.TestCase):
    """All tests look at one installation; the one that removes it has its own."""

    folder: tempfile.TemporaryDirectory[str]
    root: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = tempfile.TemporaryDirectory()
        cls.root = pathlib.Path(cls.folder.name)
        run(INSTALL, PREFIX, *PROGRAMS, DESTDIR=str(cls.root))

    @classmethod
    def tearDownClass(cls) -> None:
        cls.folder.cleanup()

    def read(self, path: str) -> str:
        return (self.root / path.lstrip("/")).read_text(encoding="utf-8")

    def test_each_program_has_a_page_and_completion(self) -> None:
        there = files(self.root)
        for program in PROGRAMS:
            section = 1 if program.name == "stratactl" else 8
            self.assertLessEqual({
                f"{PREFIX}/bin/{program.name}",
                f"{PREFIX}/share/man/man{section}/{program.name}.{section}",
                f"{PREFIX}/share/bash-completion/completions/{program.name}"}, there)
        for name in ("stratactl", "stratautl"):
            self.assertLessEqual({f"{PREFIX}/share/zsh/vendor-completions/_{name}",
                                  f"{PREFIX}/share/fish/vendor_completions.d/{name}.fish"}, there)

    def test_the_grpc_services_are_declared(self) -> None:
        self.assertIn("service History", self.read(f"{PREFIX}/share/strata/strata.proto"))

    def test_pages_have_every_flag(self) -> None:
        """Of the program and of its commands, as the help has them."""
        for program, *command in COMMANDS:
            with self.subTest(program=program, command=command):
                binary = next(path for path in PROGRAMS if path.name == program)
                flags = set(re.findall(r"(?<![\w-])--[a-z][\w-]+", run(binary, *command, "--help")))
                self.assertGreater(len(flags), 1)
                page, = self.root.glob(f"**/man/man?/{program}.?")
                text = page.read_text(encoding="utf-8").replace("\\-", "-")
                self.assertEqual([], [flag for flag in flags if not re.search(rf"{flag}\b", text)])

    def test_pages_end_with_files_examples_and_see_also(self) -> None:
        pages = sorted(self.root.glob("**/man/man?/*"))
        self.assertEqual(5, len(pages))
        for page in pages:
            with self.subTest(page=page.name):
                text = page.read_text(encoding="utf-8").replace("\\-", "-")
                paths, examples, see_also = re.split(r'\n\.SH (?:FILES|EXAMPLES|"SEE ALSO")\n', text)[1:]
                self.assertIn(".TP\n.I ", paths)
                self.assertEqual({other.name for other in pages if other != page},
                                 set(map(".".join, re.findall(r"\.BR \\%(\S+) \((\d)\)", see_also))))
                commands = re.findall(r"\.EX\n(.*)\n\.EE", examples)
                self.assertTrue(commands)
                for command in commands:
                    self.assertEqual(page.stem, command.split()[0])
                    for flag in re.findall(r"--[\w-]+", command):
                        self.assertRegex(text.split(".SH FILES")[0], rf"{flag}(?![\w-])")

    def test_pages_are_without_mistakes(self) -> None:
        for page in sorted(self.root.glob("**/man/man?/*")):
            self.assertEqual("", run("groff", "-man", "-Tutf8", "-ww", "-z", page))

    def test_bash_completes_commands(self) -> None:
        for line, completed in {"stratautl db ch": "check", "stratad gateway st": "start",
                                "stratad grpc-proxy start --namesp": "--namespace",
                                "stratactl snapshot sa": "save"}.items():
            words = line.split()
            script = self.root / PREFIX[1:] / "share/bash-completion/completions" / words[0]
            said = run("bash", "-c", f". {script}; COMP_WORDS=({line}); COMP_CWORD={len(words) - 1}; "
                       f"$(complete -p {words[0]} | sed 's/.*-F \\([^ ]*\\) .*/\\1/') {words[0]} {words[-1]} "
                       f"{words[-2]}; echo ${{COMPREPLY[@]}}")
            self.assertEqual(completed, said.strip(), line)

    def test_units_are_sound_and_hardened(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            units = []
            for unit in self.root.glob("**/systemd/system/*"):
                # The programs are where systemd-analyze finds them.
                text = unit.read_text(encoding="utf-8")
                units.append(pathlib.Path(folder, unit.name))
                units[-1].write_text(text.replace(PREFIX, f"{self.root}{PREFIX}"), encoding="utf-8")
            self.assertEqual(4, len(units))
            self.assertEqual("", run("systemd-analyze", "verify", "--man=no", *units))
            for unit in units:
                if unit.suffix == ".service":
                    self.check_exposure(unit)

    def check_exposure(self, unit: pathlib.Path) -> None:
        said = run("systemd-analyze", "security", "--offline=true", "--no-pager", unit)
        exposure = re.search(r"Overall exposure level for .*: ([\d.]+)", said)
        assert exposure, said
        self.assertLessEqual(float(exposure.group(1)), EXPOSURE_MAX, unit.name)

    def test_the_backup_finds_the_programs_of_its_prefix(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            url = "unix://client:0"
            with subprocess.Popen([STRATAD, f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                                   "--listen-peer-urls=unix://peer:0", "--log-level=error"], cwd=folder) as member:
                try:
                    run("env", "-C", folder, self.root / PREFIX[1:] / "sbin/strata-backup", ".",
                        ETCDCTL_ENDPOINTS=url, ETCDCTL_DIAL_TIMEOUT="60s")
                finally:
                    member.kill()
            self.assertEqual(1, len(list(pathlib.Path(folder).glob("strata-*.db"))))

    def test_no_word_is_left_in_a_unit(self) -> None:
        for unit in self.root.glob("**/systemd/system/*"):
            self.assertNotRegex(unit.read_text(encoding="utf-8"), "@[A-Z_]+@")


class UninstallTest(unittest.TestCase):

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.settings = self.root / "etc/default/strata"
        own = self.root / "usr/local/bin/own"
        own.parent.mkdir(parents=True)
        own.touch()

    def install(self, *arguments: str | pathlib.Path) -> None:
        run(INSTALL, *arguments, DESTDIR=str(self.root))

    def test_it_takes_back_what_was_installed(self) -> None:
        self.install(PREFIX, LIBRARY, STRATAD)
        self.assertGreater(len(files(self.root)), 50)
        self.install("--remove", PREFIX)
        self.assertEqual({"/usr/local/bin/own"}, files(self.root))
        self.assertFalse((self.root / "usr/local/include/strata").exists())

    def test_settings_that_were_changed_stay(self) -> None:
        self.install(PREFIX, STRATAD)
        self.settings.write_text("ETCD_NAME=a\n", encoding="utf-8")
        self.install(PREFIX, STRATAD)
        self.install("--remove", PREFIX)
        self.assertEqual({"/usr/local/bin/own", "/etc/default/strata"}, files(self.root))
        self.assertEqual("ETCD_NAME=a\n", self.settings.read_text(encoding="utf-8"))


class DebTest(unittest.TestCase):

    def test_packages_have_the_programs_version(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            # In the order of the Makefile, whose first program is not stratad.
            run(DEB, folder, *sorted(PROGRAMS), LIBRARY, DPKG_DEB_COMPRESSOR_TYPE="none")  # xz is slow
            version = run(STRATAD, "--version").split()[2]
            names = ("libstrata-c1", "libstrata-dev", "libstrata-postgres-dev", "python3-strata", "strata-client",
                     "strata-server")
            self.assertEqual({f"{name}_{version}_amd64.deb" for name in names},
                             {path.name for path in pathlib.Path(folder).iterdir()})
            listed = "".join(run("dpkg-deb", "--contents", path) for path in pathlib.Path(folder).iterdir())
            self.assertIn("/usr/lib/libstrata-c.so -> libstrata-c.so.1\n", listed)
            self.assertEqual(["strata-server"], [name for name in names if "libpq5" in run(
                "dpkg-deb", "--field", f"{folder}/{name}_{version}_amd64.deb", "Depends")])
            self.check_python_package(pathlib.Path(folder), version)
            self.check_runtime(pathlib.Path(folder), version)
            for program in PROGRAMS:
                self.assertRegex(listed, rf"/usr/bin/{program.name}\n")
                self.assertRegex(listed, rf"/usr/share/man/man\d/{program.name}\.\d\.gz\n")
                self.assertRegex(listed, rf"/usr/share/bash-completion/completions/{program.name}\n")

    def check_runtime(self, folder: pathlib.Path, version: str) -> None:
        """The programs load no C++ runtime but Debian's or their own, because another system may have no other."""
        root = folder / "programs"
        for name in "strata-server", "strata-client":
            run("dpkg-deb", "--extract", folder / f"{name}_{version}_amd64.deb", root)
        for program in PROGRAMS:
            loaded, = re.findall(r"libstdc\+\+\.so\.6 => (\S+)", run("ldd", root / "usr/bin" / program.name))
            runtime = pathlib.Path(loaded).resolve()
            if not runtime.is_relative_to(root.resolve()):
                run("dpkg", "--search", runtime)

    def check_python_package(self, folder: pathlib.Path, version: str) -> None:
        """It works with the runtime package alone."""
        root = folder / "root"
        for name in (f"libstrata-c1_{version}_amd64.deb", f"python3-strata_{version}_amd64.deb"):
            run("dpkg-deb", "--extract", folder / name, root)
        if re.search(r"__(a|t|ub)san_", run("nm", "--dynamic", root / "usr/lib/libstrata-c.so.1")):
            return  # Python cannot load a sanitized library
        printed = run("python3", "-c", "import strata; print(strata.__version__)",
                      PYTHONPATH=f"{root}/usr/lib/python3/dist-packages", LD_LIBRARY_PATH=f"{root}/usr/lib")
        self.assertEqual(version, printed.strip())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
