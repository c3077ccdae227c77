"""Manual pages and bash completion, made from what a program's --help says.

manual.py man SECTION PROGRAM
manual.py bash PROGRAM

Commands below the program are found in its help, and theirs are asked for in
turn. The result is printed.
"""
import pathlib
import re
import subprocess
import sys
import textwrap

WIDTH = 78
# "  check     Check a db file": a command and what it does.
COMMAND = re.compile(r"^  ([a-z][a-z-]*) {2,}\S", re.MULTILINE)
# "stratad gateway start [flags]": the same in a line of usage.
USAGE = re.compile(r"(?<!\S)[a-z]+((?: [a-z][a-z-]*)+) \[")
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
# Of a table whose second column goes on below itself.
COLUMN = re.compile(r"^ *\S.*? {2,}(?=\S)")

# The manual section of each program.
SECTIONS = {"stratactl": 1, "stratad": 8, "stratautl": 8, "strata-adopt": 8, "strata-backup": 8}
# What each path is, and the programs whose pages list it.
FILES = {
    "/etc/default/strata": ("Environment variables of strata.service and strata-backup.service.",
                            ("stratad", "strata-adopt", "strata-backup")),
    "/etc/default/strata-NAME": ("Environment variables of strata@NAME.service.", ("stratad",)),
    "/var/lib/strata/default": ("Data directory of strata.service.", ("stratad", "stratautl", "strata-adopt")),
    "DATA-DIR/member/snap/db": ("The database.", ("stratad", "stratautl")),
    "DATA-DIR/member/wal": ("The write-ahead log, unless --wal-dir is set.", ("stratad", "stratautl")),
    "~/.config/stratactl.yaml": ("Named contexts. STRATACTL_CONFIG overrides the path.", ("stratactl",)),
    "/etc/default/etcd": ("Environment variables of etcd.service.", ("strata-adopt",)),
    "/var/lib/strata/adopted": ("The previous settings and directories, for --back.", ("strata-adopt",)),
    "/var/lib/strata-backup": ("Default directory for backups.", ("strata-backup",)),
    "DIR/stratabench-XXXXXX": ("The data of a run; removed when it ends.", ("stratabench",)),
    "DIR/stratabench-data": ("The data sets of --reuse; remove it when you no longer need them.", ("stratabench",)),
}
# By program: what each example does, and its command.
EXAMPLES = {
    "stratad": {
        "Run a single member on localhost:2379": "stratad --data-dir /tmp/strata",
        "Keep one hour of history": "stratad --data-dir /tmp/strata --auto-compaction-retention 1h",
        "Run a gRPC proxy": "stratad grpc-proxy start --endpoints 10.0.0.1:2379",
    },
    "stratactl": {
        "Write a key": "stratactl put greeting hello",
        "Read all keys with a prefix": "stratactl get /config/ --prefix",
        "Show the status of every member": "stratactl endpoint status --cluster -w table",
        "Save a backup": "stratactl snapshot save backup.db",
    },
    "stratautl": {
        "Verify the database of a stopped member": "stratautl db check --data-dir /var/lib/strata/default",
        "List the recovery options after damage": "stratautl db advice --data-dir /var/lib/strata/default",
        "Restore a backup": "stratautl snapshot restore backup.db --data-dir restored",
    },
    "stratabench": {
        "Test a disk": "stratabench disk /var/lib/strata",
        "Compare engines": "stratabench run ycsb --engine strata,lmdb --html ycsb.html",
    },
    "strata-adopt": {
        "Print the migration plan": "strata-adopt --dry-run",
        "Migrate back to etcd": "strata-adopt --back",
    },
    "strata-backup": {
        "Save a backup in another directory": "strata-backup /srv/backups",
    },
}

# Help by command: the program's own is that of ().
Help = dict[tuple[str, ...], str]


def output(program: str, *arguments: str) -> str:
    """What it prints; a program that fails ends this one."""
    run = subprocess.run([program, *arguments], capture_output=True, text=True,
                         stdin=subprocess.DEVNULL, check=False)
    if run.returncode != 0:
        sys.exit(f"{program} {' '.join(arguments)}: {run.stderr.strip()}")
    return run.stdout


def commands(path: tuple[str, ...], text: str) -> list[str]:
    """Those below the one whose help it is."""
    names = COMMAND.findall(text)
    for usage in USAGE.findall(text):
        words = tuple(usage.split())
        if words[:len(path)] == path:
            names += words[len(path):len(path) + 1]
    return list(dict.fromkeys(names))


def read_help(program: str, path: tuple[str, ...] = ()) -> Help:
    text = output(program, *path, "--help")
    found = {path: text}
    for name in commands(path, text):
        found |= read_help(program, (*path, name))
    return found


def summary(text: str) -> str:
    """The first sentence, without the program's name and the stop."""
    sentence = re.split(r"\.(?:\s|$)|\n\n", text, maxsplit=1)[0]
    return " ".join(re.sub(r"^\w[\w-]*: ", "", sentence).split())


def fold(line: str) -> list[str]:
    """The line in lines that fit; what is folded stays in its column."""
    if len(line) <= WIDTH:
        return [line]
    column = COLUMN.match(line)
    indent = column.end() if column else len(line) - len(line.lstrip())
    return textwrap.wrap(line, WIDTH, subsequent_indent=" " * indent,
                         drop_whitespace=True, break_on_hyphens=False)


def roff(text: str) -> str:
    """The text as it is, in the language of manual pages."""
    lines = [part for line in text.strip("\n").splitlines() for part in fold(line) or [""]]
    escaped = (line.replace("\\", r"\e").replace("-", r"\-") for line in lines)
    return "\n".join(r"\&" + line if line[:1] in (".", "'") else line for line in escaped)


def closing_sections(name: str) -> list[str]:
    """FILES, EXAMPLES and SEE ALSO of a program's page."""
    parts = [".SH FILES"]
    for path, (meaning, programs) in FILES.items():
        if name in programs:
            parts += [".TP", f".I {roff(path)}", roff(meaning)]
    parts.append(".SH EXAMPLES")
    for purpose, command in EXAMPLES[name].items():
        parts += [".PP", roff(purpose) + ":", ".IP", ".EX", roff(command), ".EE"]
    others = [f".BR \\%{roff(other)} ({section})" for other, section in SECTIONS.items() if other != name]
    return [*parts, '.SH "SEE ALSO"', ".ad l", ",\n".join(others)]


def man(section: str, program: str) -> str:
    name = pathlib.Path(program).name
    pages = read_help(program)
    parts = [f'.TH {name.upper()} {section} "" "Strata" "Strata"', ".SH NAME",
             f"{name} \\- {roff(summary(pages[()]))}"]
    for path, text in pages.items():
        title = " ".join((name, *path))
        parts += [f'.SH "{roff(title).upper()}"' if path else ".SH DESCRIPTION",
                  ".nf", roff(text), ".fi"]
        if path == ("options",):  # Those of all commands are what it prints.
            parts += [".PP", ".nf", roff(output(program, *path)), ".fi"]
    return "\n".join(parts + closing_sections(name))


BASH = """# bash completion for {name}
_{function}() {{
  local path='' word words=''
  for word in "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"; do
    case "${{path:+$path }}$word" in
      {paths}) path="${{path:+$path }}$word" ;;
    esac
  done
  case "$path" in
{cases}
  esac
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "${{COMP_WORDS[COMP_CWORD]}}")
}}
complete -o default -F _{function} {name}"""


def bash(program: str) -> str:
    name = pathlib.Path(program).name
    pages = read_help(program)
    cases = []
    for path, text in pages.items():
        words = commands(path, text) + sorted({"--help", *FLAG.findall(text)})
        cases.append(f"    '{' '.join(path)}') words='{' '.join(words)}' ;;")
    paths = "|".join(f"'{' '.join(path)}'" for path in pages if path) or "''"
    return BASH.format(name=name, function=name.replace("-", "_"), paths=paths,
                       cases="\n".join(cases))


if __name__ == "__main__":
    if len(sys.argv) == 4 and sys.argv[1] == "man":
        print(man(sys.argv[2], sys.argv[3]))
    elif len(sys.argv) == 3 and sys.argv[1] == "bash":
        print(bash(sys.argv[2]))
    else:
        sys.exit(__doc__)
