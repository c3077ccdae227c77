"""What was built on the first release keeps working: its flags, their variables,
its subcommands and its HTTP paths. surface_test.py STRATAD STRATAUTL TESTDATA

testdata/flags.txt has that release's flags with their defaults, commands.txt the
commands of stratautl with their options, paths.txt each path with what a GET of it
answers.
"""
import os
import pathlib
import subprocess
import sys
import urllib.error
import urllib.request

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server

# What the harness gives.
OWN = {"name", "data-dir", "listen-client-urls", "listen-peer-urls", "advertise-client-urls",
       "initial-advertise-peer-urls", "initial-cluster"}


def read_flags(testdata: pathlib.Path) -> dict[str, str]:
    lines = (testdata / "flags.txt").read_text().splitlines()
    pairs = dict(line.split("=", 1) for line in lines)
    return {name: value for name, value in pairs.items() if name not in OWN}


def check_flags(stratad: str, flags: dict[str, str]) -> None:
    help_text = subprocess.run([stratad, "--help"], capture_output=True, text=True, check=True).stdout.split()
    missing = [name for name in flags if f"--{name}" not in help_text]
    assert not missing, f"flags are gone: {missing}"
    given = [f"--{name}={value}" for name, value in flags.items() if value]
    with server.Server(stratad, flags=given, level=None) as member:
        member.must("put", "by", "flags")


def check_variables(stratad: str, flags: dict[str, str]) -> None:
    """Each by its variable alone; what is unknown would be a warning that names it."""
    variables = {"ETCD_" + name.upper().replace("-", "_"): value for name, value in flags.items() if value}
    wrap = ["env", *(f"{name}={value}" for name, value in variables.items())]
    with server.Server(stratad, level=None, wrap=wrap) as member:
        member.must("put", "by", "variables")
        unknown = [line for line in member.log().splitlines() if "unrecognized" in line or "unknown" in line]
        assert not unknown, unknown


def check_commands(stratautl: str, testdata: pathlib.Path) -> None:
    for line in (testdata / "commands.txt").read_text().splitlines():
        words = line.split()
        command = [word for word in words if not word.startswith("--")]
        done = subprocess.run([stratautl, *command, "--help"], capture_output=True, text=True)
        assert done.returncode == 0, f"{command}: {done.stderr}"
        missing = [word for word in words[len(command):] if word not in done.stdout]
        assert not missing, f"stratautl {' '.join(command)} has lost {missing}"


def get(url: str) -> int:
    try:
        with urllib.request.urlopen(url, timeout=20) as answer:
            return int(answer.status)
    except urllib.error.HTTPError as error:
        return error.code


def check_paths(stratad: str, testdata: pathlib.Path) -> None:
    with server.Server(stratad, level="3.5") as member:
        for line in (testdata / "paths.txt").read_text().splitlines():
            path, expected = line.split()
            found = get(f"http://{member.endpoint}{path}")
            assert found == int(expected), f"GET {path}: {found}, not {expected}"


def main() -> None:
    stratad, stratautl, testdata = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3]).parent
    flags = read_flags(testdata)
    assert len(flags) > 100
    check_flags(stratad, flags)
    check_variables(stratad, flags)
    check_commands(stratautl, testdata)
    check_paths(stratad, testdata)


if __name__ == "__main__":
    main()
