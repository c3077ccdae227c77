"""Generated command lines get the same verdict from etcdctl and etcdutl 3.5 as from our programs.

A verdict is the exit status with the output, or with the first line of the error. The lines that differ on
purpose are listed here and in docs/stratactl.md.
"""
import re
import shlex
import shutil
import unittest
from typing import Iterator

from programs import STRATACTL, STRATAUTL, run, server, start_member

Verdict = tuple[int, str]

# Each command, with the flags that are tried at every position of it.
CTL_SHAPES = {
    "get a": ["--prefix", "--prefix=true", "--prefix=0", "--prefix=yes", "--prefix --hex", "--prefix --limit 1",
              "--limit 1 --prefix=T", "--rev 2", "--rev=0x2", "--rev=2x", "--rev=", "--rev", "-w json", "-wjson",
              "-w=json", "-w json -w fields", "--write-out get", "--hex", "--hex false", "--nope", "--nope=1", "-x",
              "-xy", "---hex", "--=", "-", "''", "--command-timeout 1m30s", "--command-timeout=5", "--cluster"],
    "endpoint hashkv": ["--cluster", "--cluster=true", "--cluster=false", "--cluster --hex", "--rev 2", "--rev=2",
                        "--rev 2 --cluster", "-w json", "-wtable", "--prefix=true", "--nope"],
    "member list": ["-w table", "--write-out=json", "--hex -w json", "-w", "-w xml", "--cluster=true"],
    "ali l": ["--hex"],
    "al l": ["--hex", "-w json"],
    "version": ["--hex=1", "extra"],
}
CTL_LINES = ["", "-h", "--help", "help", "help get", "help endpoint status", "get -h", "-h get", "get a --help=false",
             "endpoint", "endpoint --cluster", "endpoint --help status", "endpoint --cluster status",
             "endpoint nonsense --help", "nonsense", "nonsense --help", "gte a", "e", "get get", "get -- --prefix",
             "get a -- --hex", "get", "get --nope --help"]
CTL_DIFFERENCES = {
    "endpoint nonsense": (0, 1),
    "help nonsense": (0, 1),
    "get --help --nope": (1, 0),
    "-- get": (0, 128),
    "--version": (1, 0),
}

UTL_SHAPES = {
    "snapshot status FILE": ["-w json", "-wtable", "--write-out=fields", "-w=simple", "-w json -w table", "-w xml",
                             "-w protobuf", "-w", "--nope", "--nope=1", "-x", "FILE"],
    "snap st FILE": ["-w json"],
    "snapshot restore FILE --data-dir NEW": [
        "--skip-hash-check", "--skip-hash-check=false", "--name default", "--wal-dir=", "--mark-compacted",
        "--bump-revision=5 --mark-compacted=true", "--bump-revision 5", "--bump-revision=x", "-w protobuf"],
    "defrag --data-dir DATA": ["-w json", "extra"],
}
UTL_LINES = ["", "--help", "help", "help snapshot status", "snapshot", "snapshot status", "snapshot status -h",
             "snapshot status -- FILE", "snapshot restore --data-dir NEW", "snapshot status --nope --help",
             "snapshot restore FILE --data-dir NEW --skip-hash-check=yes",
             "defrag", "defrag --data-dir", "version", "version extra", "snapshto", "--data-dir DATA defrag"]
UTL_DIFFERENCES = {
    "snapshot nonsense": (0, 1),
    "snapshot -w status FILE": (0, 1),  # FILE is the unknown subcommand
    "snapshot FILE status FILE": (0, 1),
    "snapshot restore": (1, 128),  # as etcdutl 3.7, which does not require --data-dir
    "--version": (1, 0),
}


def lines(shapes: dict[str, list[str]], others: list[str]) -> Iterator[list[str]]:
    for command, flags in shapes.items():
        words = command.split()
        positions = range(len(words) + 1) if "--data-dir" not in words else range(words.index("--data-dir") + 1)
        for flag in flags:
            for at in positions:
                yield words[:at] + shlex.split(flag) + words[at:]
    yield from map(shlex.split, others)


def verdict(command: list[str], **variables: str) -> Verdict:
    done = run(*command, **variables)
    if done.returncode != 0:
        error = re.search(r"^Error: +(.*)", done.stderr, re.MULTILINE)
        text = error[1] if error else done.stderr
        # Ours adds advice, and names itself.
        text = re.sub(r'(?<=unsupported output format).*|(?<=for ")(etcd|strata)', "", text)
        return done.returncode, text.replace("protobuf not supported as", "unsupported")
    if re.search(r"^usage:", done.stdout + done.stderr, re.MULTILINE | re.IGNORECASE):
        return 0, "help"
    return 0, "version" if "API version" in done.stdout else done.stdout


class DifferentialTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.member = start_member(server.ETCD_3_5)
        cls.addClassCleanup(cls.member.close)
        for key in ("a", "ab", "a"):
            cls.member.put(key, "value")
        root = cls.member.root
        cls.paths = {"FILE": str(root / "saved.db"), "DATA": str(root / "stopped"), "NEW": str(root / "new")}
        cls.member.must("snapshot", "save", cls.paths["FILE"])
        run(server.ETCDUTL_3_5, "snapshot", "restore", cls.paths["FILE"], "--data-dir",
            cls.paths["DATA"]).check_returncode()

    def ctl(self, words: list[str]) -> tuple[Verdict, Verdict]:
        at = {"ETCDCTL_ENDPOINTS": self.member.endpoint}
        return verdict([server.ETCDCTL_3_5, *words], **at), verdict([STRATACTL, *words], ETCDCTL_RELEASE="3.5", **at)

    def utl(self, words: list[str]) -> tuple[Verdict, Verdict]:
        # Flags are parsed in order, so the one that asks for 3.5's output must not precede a wrong one.
        prints_status = "FILE" in words and not {"restore", "--nope", "-x"} & set(words)
        verdicts = []
        for program in ([server.ETCDUTL_3_5], [STRATAUTL, *["--etcdutl-release=3.5"] * prints_status]):
            status, text = verdict(program + [self.paths.get(word, word) for word in words])
            # restore and defrag report in words of their own; what counts is whether the directory was made.
            if status == 0 and text != "help" and "--data-dir" in words:
                text = str((self.member.root / "new/member/snap/db").exists())
            shutil.rmtree(self.paths["NEW"], ignore_errors=True)
            verdicts.append((status, text))
        return verdicts[0], verdicts[1]

    def test_etcdctl(self) -> None:
        for words in lines(CTL_SHAPES, CTL_LINES):
            with self.subTest(line=shlex.join(words)):
                self.assertEqual(*self.ctl(words))

    def test_etcdutl(self) -> None:
        for words in lines(UTL_SHAPES, UTL_LINES):
            if " ".join(words) in UTL_DIFFERENCES:
                continue
            with self.subTest(line=shlex.join(words)):
                self.assertEqual(*self.utl(words))

    def test_listed_differences(self) -> None:
        for compare, differences in ((self.ctl, CTL_DIFFERENCES), (self.utl, UTL_DIFFERENCES)):
            for line, statuses in differences.items():
                with self.subTest(line=line):
                    theirs, ours = compare(line.split())
                    self.assertEqual((theirs[0], ours[0]), statuses)


if __name__ == "__main__":
    unittest.main()
