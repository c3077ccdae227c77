"""Every option of the C++ Db is offered in C, Python and asyncio, or OMITTED says why it is not.

The options are the fields of the structs that Db's public methods take, and of the structs in those. They are read
from the headers, so a new field or a new struct fails this check until it is offered or listed.

C offers an option if the function that builds the struct assigns the field. Python offers it if the corresponding
function has a parameter of that name, and uses it. The bindings' own tests show that the value has its effect.
"""
import ast
import dataclasses
import pathlib
import re
from collections.abc import Iterator, Mapping, Sequence

import override_check
import source
import tree

C, PYTHON, ASYNCIO = LANGUAGES = "C", "Python", "asyncio"
OPEN_OPTIONS = "DbOptions"


@dataclasses.dataclass(frozen=True)
class Binding:
    """Where the bindings take the fields of one struct."""
    c: Sequence[str]  # the functions in library/c/ that build it
    python: str  # a function or a method in library/python/strata/
    renamed: Mapping[str, str] = dataclasses.field(default_factory=dict)  # the parameters that have another name


@dataclasses.dataclass(frozen=True)
class Omission:
    reason: str
    struct: str
    fields: str  # separated by spaces
    languages: Sequence[str] = LANGUAGES


BINDINGS = {
    # C takes these as text, in tables of names. Python's parameters have the same names.
    OPEN_OPTIONS: Binding(["StoreSetters", "ParseDbOptions"], "open"),
    "ChangesOptions": Binding(["ToChangesOptions"], "Db.changes", {"prev_kv": "previous"}),
    "Compare": Binding(["RequestBuilder::ToCompare"], "Compare.__init__",
                       {"range": "key", "result": "relation", "target": "field", "number": "operand",
                        "value": "operand"}),
    "DeleteRangeRequest": Binding(["RequestBuilder::ToOp"], "Delete.__init__", {"range": "key", "prev_kv": "previous"}),
    "DiffOptions": Binding(["strata_diff_new"], "Db.diff", {"from": "since", "to": "until"}),
    "GapOptions": Binding(["ToGapOptions"], "Db.gaps"),
    "HistoryOptions": Binding(["strata_history"], "Db.history"),
    "IteratorOptions": Binding(["ToIteratorOptions"], "Db.iterator"),
    "KeepRule": Binding(["strata_keep"], "Db.keep"),
    "KeyRange": Binding(["RequestBuilder::ToKeys"], "Range.__init__"),
    "PurgeRequest": Binding(["strata_purge", "strata_purge_many"], "Db.purge"),
    "PutRequest": Binding(["ToPut"], "Put.__init__",
                          {"prev_kv": "previous", "ignore_value": "keep_value", "ignore_lease": "keep_lease"}),
    "RangeRequest": Binding(["RequestBuilder::ToRange"], "Range.__init__",
                            {"range": "key", "sort_order": "reverse", "sort_target": "sort_by"}),
    "RevertOptions": Binding(["ToRevertOptions"], "Db.revert"),
    "TxnRequest": Binding(["RequestBuilder::ToTxn"], "Db.txn",
                          {"compare": "when", "success": "then", "failure": "otherwise"}),
    "UndoOptions": Binding(["RunUndo", "strata_undo_confirmed"], "Db.undo"),
    "WatchRequest": Binding(["strata_watch_new"], "Db.watch",
                            {"range": "key", "start": "start_revision", "prev_kv": "previous", "no_put": "puts",
                             "no_delete": "deletes"}),
    "WriteOptions": Binding(["ToWriteOptions"], "Db.write"),
}

OMITTED = [
    Omission("The bindings offer the options of docs/tuning.md. No measurement calls for a change of these.",
             OPEN_OPTIONS,
             "btree.initial_mmap_bytes leveldb.write_buffer_bytes leveldb.block_cache_bytes leveldb.compress "
             "scrub.bytes_per_second scrub.pause batch_interval batch_changes "
             "shrink.free_fraction shrink.free_bytes shrink.step_bytes"),
    Omission("These are for tests and offline tools. Programs use `durability`, `in_memory` and `read_only`.",
             OPEN_OPTIONS, "btree.fsync btree.read_only btree.accept_one_meta leveldb.fsync"),
    Omission("These are C++ objects, which cannot be given as text. C always links the S3 driver.", OPEN_OPTIONS,
             "env leveldb.compactor archive.s3.driver"),
    Omission("The log is set for the whole process, by strata_set_logger or Python's logging module.", OPEN_OPTIONS,
             "logger"),
    Omission("A callback cannot be given as text. Every write after the failure returns its error.", OPEN_OPTIONS,
             "on_fatal"),
    Omission("The C library fills it with the names of the options that it was given.", OPEN_OPTIONS, "given_options"),
    Omission("These matter only to a server that serves the directory later. A member takes its own name and URLs.",
             OPEN_OPTIONS, "name initial_advertise_peer_url advertise_client_url"),
    Omission("The AWS_* environment variables configure these.", OPEN_OPTIONS,
             "archive.s3.endpoint archive.s3.region archive.s3.ca_file archive.s3.credentials_file"),
    Omission("The bindings cannot set these yet. Each first needs a name among the options that shared stores adopt.",
             OPEN_OPTIONS, "archive.base_interval archive.max_backlog_bytes archive.s3.addressing"),
    Omission("It serves to read a range in pages, which the bindings' iterators do.", "RangeRequest", "max_bytes"),
    Omission("These concern the watches that share one stream of etcd's protocol. A WatchReader has only one.",
             "WatchRequest", "id fragment"),
    Omission("Python's watches yield single changes, and cannot report a revision without one. C has no flag for it "
             "yet.", "WatchRequest", "progress_notify"),
    Omission("strata_scan has only one revision. With skip_gaps, changes and diffs list the gaps of their whole span.",
             "GapOptions", "until"),
    Omission("C has no callback for it yet. A dry run returns the plan, but does not ensure that the same is written.",
             "RevertOptions", "confirm"),
]

_STRUCT = re.compile(r"^struct (\w+)\s*(?:: [^{;]*)?\{", re.MULTILINE)
_NOT_A_FIELD = re.compile(r"^[^\w,\[]|\b(static|using|friend|enum|struct|operator)\b")
_ALIAS = re.compile(r"^using (\w+) =([^;]*);", re.MULTILINE)
# {"keep_age", &db->auto_compaction.keep_age}, or with a wrapper such as ByteSize(&db.cache_bytes)
_SETTER = re.compile(r'^\s*\{"(\w+)",[^&"]*&(?:db(?:->|\.))?([\w.>-]+)', re.MULTILINE)

Fields = dict[str, str]  # the type of each, by name


def without_callbacks(code: str) -> str:
    """A struct that a callback receives is a result, and not an option."""
    return re.sub(r"std::function<[^(]*\([^)]*\)\s*>", "Callback", code)


def read_fields(code: str) -> Fields:
    """Returns the data members of the struct whose body begins with `code`."""
    fields = {}
    # declarations() ends a statement at each closing brace. So `Revision a{}, b{};` continues with ", b", which is
    # another field, and `int c = int{1} << 9;` continues with "<< 9", which is none.
    for statement in without_callbacks(override_check.declarations(code)).split(";"):
        declaration = statement.partition("=")[0].strip()
        if "(" in declaration or _NOT_A_FIELD.search(declaration):
            continue
        # The arguments of templates and calls go first, because their commas separate no fields.
        while (shorter := re.sub(r"<[^<>]*>|\([^()]*\)|\[[^\[\]]*\]", "", statement)) != statement:
            statement = shorter
        for declarator in statement.split(","):
            if name := re.search(r"(\w+)\s*$", declarator.partition("=")[0]):
                fields[name[1]] = declaration.removesuffix(name[1])
    return fields


def read_options(top: pathlib.Path) -> dict[str, list[str]]:
    """Returns the fields of each struct that Db takes. Those of DbOptions are paths such as "archive.s3.region"."""
    code = "\n".join(source.code_only(tree.read(top, name)) for name in tree.cplusplus(top)
                     if name.startswith(override_check.PUBLIC))
    structs = {match[1]: read_fields(code[match.end():]) for match in _STRUCT.finditer(code)}
    aliases = dict(_ALIAS.findall(without_callbacks(code)))

    def structs_in(text: str) -> Iterator[str]:
        for word in re.findall(r"\w+", text):
            if word in structs:
                yield word
            elif word in aliases:
                yield from structs_in(aliases[word])

    def paths(struct: str) -> Iterator[str]:
        for name, kind in structs[struct].items():
            yield from [f"{name}.{path}" for inner in structs_in(kind) for path in paths(inner)] or [name]

    public = override_check.declarations(code.partition("class Db {")[2]).partition("private:")[0]
    pending = [struct for method in without_callbacks(public).split(";")
               for struct in structs_in(method.partition("(")[2])]
    options: dict[str, list[str]] = {}
    while pending:
        struct = pending.pop()
        if struct == OPEN_OPTIONS:
            options[struct] = list(paths(struct))
        elif struct not in options:
            options[struct] = list(structs[struct])
            pending += structs_in(" ".join(structs[struct].values()))
    return options


def read_c_functions(top: pathlib.Path) -> dict[str, str]:
    functions = {}
    for name in tree.cplusplus(top):
        if name.startswith("library/c/"):
            text = tree.read(top, name)
            lines = text.splitlines()
            for function, first, count in source.functions(text):
                functions[function] = "\n".join(lines[first - 1:first - 1 + count])
    return functions


def names_in_c(struct: str, fields: Sequence[str], text: str) -> dict[str, str]:
    """Returns those of `fields` that `text` sets, each with the name by which C knows it."""
    if struct == OPEN_OPTIONS:
        # The options of replication are parsed into another struct first, and are found by their names.
        setters = {path.replace("->", "."): name for name, path in _SETTER.findall(text)}
        return {field: setters.get(field, field) for field in fields if field in setters or field in setters.values()}
    assigned = re.findall(r"\.(\w+)\s*=(?!=)|ASSIGN_OR_RETURN\(\s*\w+(?:\.|->)(\w+)", source.code_only(text))
    return {field: field for field in fields if any(field in pair for pair in assigned)}


class PythonApi:
    """The functions and methods of the blocking module, or of asyncio's, by names such as "Db.changes"."""

    def __init__(self, top: pathlib.Path, blocking: "PythonApi | None" = None) -> None:
        self.blocking = blocking
        self.definitions: dict[str, ast.FunctionDef | ast.AsyncFunctionDef | ast.Assign] = {}
        self.bases: dict[str, list[str]] = {}
        for path in sorted((top / "library/python/strata").glob("*.py*")):
            if path.suffix in (".py", ".pyi") and ("aio" in path.name) == (blocking is not None):
                self.add(ast.parse(path.read_text(encoding="utf-8")).body, "")

    def add(self, body: list[ast.stmt], scope: str) -> None:
        for node in body:
            if isinstance(node, ast.ClassDef):
                self.bases.setdefault(node.name, []).extend(map(ast.unparse, node.bases))
                self.add(node.body, node.name + ".")
            elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
                self.definitions[scope + node.name] = node
            elif isinstance(node, ast.Assign):
                self.definitions[scope + ast.unparse(node.targets[0])] = node

    def parameters(self, name: str) -> set[str]:
        """Returns the parameters that the function uses."""
        owner, _, method = name.rpartition(".")
        node = self.definitions.get(name)
        if self.blocking and owner and owner not in self.bases:  # both modules use the same class
            return self.blocking.parameters(name)
        if node is None:
            return {each for base in self.bases.get(owner, []) for each in self.parameters(f"{base}.{method}")}
        if isinstance(node, ast.Assign):  # as in `history = _coroutine(_db.Db.history, _READ)`
            wraps = re.search(rf"\.{name}\b", ast.unparse(node.value))
            return self.blocking.parameters(name) if self.blocking and wraps else set()
        declared = {each.arg for each in ast.walk(node.args) if isinstance(each, ast.arg)}
        used = {each.id for statement in node.body for each in ast.walk(statement) if isinstance(each, ast.Name)}
        is_stub = ast.unparse(node.body[-1]) == "..."
        return declared if is_stub or "locals" in used else declared & used


def missing_options(top: pathlib.Path, options: Mapping[str, list[str]],
                    bindings: Mapping[str, Binding]) -> set[tuple[str, str]]:
    """Returns each option, such as "GapOptions::until", with each language that lacks it."""
    functions = read_c_functions(top)
    blocking = PythonApi(top)
    modules = {PYTHON: blocking, ASYNCIO: PythonApi(top, blocking)}
    missing = set()
    for struct, fields in options.items():
        binding = bindings.get(struct, Binding([], ""))
        in_c = names_in_c(struct, fields, "\n".join(functions.get(name, "") for name in binding.c))
        missing |= {(f"{struct}::{field}", C) for field in fields if field not in in_c}
        for language, module in modules.items():
            parameters = module.parameters(binding.python)
            missing |= {(f"{struct}::{field}", language) for field in fields
                        if binding.renamed.get(field, in_c.get(field, field)) not in parameters}
    return missing


def problems(top: pathlib.Path, bindings: Mapping[str, Binding], omitted: Sequence[Omission]) -> list[str]:
    options = read_options(top)
    missing = missing_options(top, options, bindings)
    excused = {(f"{each.struct}::{field}", language) for each in omitted if each.reason.strip()
               for field in each.fields.split() for language in each.languages}

    def by_option(pairs: set[tuple[str, str]]) -> Iterator[tuple[str, str]]:
        for option in sorted({option for option, _ in pairs}):
            yield option, ", ".join(language for language in LANGUAGES if (option, language) in pairs)

    here = "tests/checks/option_check.py"
    found = [f"{option} is missing from {languages}; add it to the functions that BINDINGS names for its struct, "
             f"or give the reason in OMITTED, in {here}" for option, languages in by_option(missing - excused)]
    found += [f"{option} is offered in {languages}, or does not exist; remove it from OMITTED in {here}"
              for option, languages in by_option(excused - missing)]
    for struct, binding in bindings.items():
        if struct not in options:
            found.append(f"Db takes no {struct}; remove it from BINDINGS in {here}")
        else:
            found += [f"{struct}::{field} does not exist; remove it from BINDINGS in {here}"
                      for field in binding.renamed if field not in options[struct]]
    return found


if __name__ == "__main__":
    ROOT = tree.root()
    tree.finish(problems(ROOT, BINDINGS, OMITTED), sum(map(len, read_options(ROOT).values())))
