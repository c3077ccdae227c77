"""Each check of the tree finds the fault it is there for, and only that."""
import os
import pathlib
import re
import tempfile
import unittest

import ban_check
import console
import definition_check
import docs_check
import format_check
import layering_check
import length_check
import model_check
import option_check
import override_check
import python_check
import replicator_check
import script_check
import source
import tidy_check
import tree


class Planted(unittest.TestCase):
    """A small tree of its own for each test."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.top = pathlib.Path(folder.name)

    def plant(self, name, text):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")

    def assert_found(self, problems, *words):
        """There is one problem, and it says each of `words`."""
        self.assertEqual(len(problems), 1, problems)
        for word in words:
            self.assertIn(word, problems[0])


class Format(Planted):

    def setUp(self):
        super().setUp()
        self.plant(".clang-format", "BasedOnStyle: Google\n")
        self.plant("base/good.cc", "int Answer() { return 42; }\n")

    def test_well_formed_tree_passes(self):
        self.assertEqual(format_check.problems(self.top), [])

    def test_badly_spaced_code(self):
        self.plant("base/bad.cc", "int  Answer( ) {return 42;}\n")
        self.assert_found(format_check.problems(self.top), "base/bad.cc:1")

    def test_blanks_at_line_end(self):
        self.plant("README.md", "one \ntwo\n")
        self.assert_found(format_check.problems(self.top), "README.md:1")

    def test_no_last_line_end(self):
        self.plant("README.md", "one")
        self.assert_found(format_check.problems(self.top), "README.md", "no end")

    def test_blank_lines_at_the_end(self):
        self.plant("README.md", "one\n\n")
        self.assert_found(format_check.problems(self.top), "blank lines")

    def test_tab_outside_of_make(self):
        self.plant("Makefile", "all:\n\ttrue\n")
        self.plant("tools/setup", "if true\n\tthen\n")
        self.assert_found(format_check.problems(self.top), "tools/setup:2")

    def test_what_bazel_and_git_leave_is_not_ours(self):
        self.plant("bazel-out/x.txt", "one")
        self.plant(".git/config", "one")
        self.plant("data/member/wal", "one")
        self.assertEqual(tree.files(self.top), [".clang-format", "base/good.cc"])


def function_of(lines, name="Long"):
    """A function of so many lines."""
    return f"int {name}() {{\n" + "  Step();\n" * (lines - 2) + "}\n"


class Definitions(Planted):

    def problems(self, first: str, second: str) -> list[str]:
        self.plant("engine/a.h", f"namespace strata {{\nvoid Other(Options options = {{}}) {{}}\n{first}\n}}\n")
        self.plant("server/b.cc", f"namespace strata {{\n{second}\n}}\n")
        return definition_check.problems(self.top)

    def test_one_name_twice(self) -> None:
        for first, second, name in (
                ("class State { int a; };", "struct State final : Base<int> {};", "State"),
                ("enum class State : uint8_t { kA };", "class SCOPED_CAPABILITY State {};", "State"),
                ("template <typename T = A<B>>\nclass State {};", "class [[nodiscard]] State {};", "State"),
                ("namespace a::b { union U {}; }", "namespace a { namespace b { enum U { kA }; } }", "a::b::U"),
                ("inline int Size(const T& t) { return 1; }", "constexpr long Size(const T &x = {}) {}", "Size(const T&)")):
            self.assert_found(self.problems(first, second), f"strata::{name} is", "engine/a.h:", "server/b.cc:2")

    def test_what_is_no_duplicate(self) -> None:
        for second in ("class State;", "namespace { class State {}; }", "namespace raft { class State {}; }",
                       "class Outer { class State {}; };", "void F() { struct State {}; }", "// class State {};",
                       "template <> class State<int> {};", "inline int Size(long n) {}", "static inline int Size(int) {}"):
            self.assertEqual(self.problems("class State {};\ninline int Size(int n) {}", second), [], second)


class Tidy(Planted):

    def test_a_file_that_is_not_read(self) -> None:
        self.plant("base/a.cc", "")
        self.plant("base/a_test.cc", "")
        self.assert_found(tidy_check.problems(self.top, ["base/a.cc"]), "base/a_test.cc")


class Length(Planted):

    def test_function_at_the_limit_passes(self):
        self.plant("base/a.cc", function_of(70))
        self.assertEqual(length_check.problems(self.top, {}), [])

    def test_function_over_the_limit(self):
        self.plant("base/a.cc", function_of(71))
        self.assert_found(length_check.problems(self.top, {}),
                          "base/a.cc Long: 71 lines")

    def test_listed_function_may_not_grow(self):
        self.plant("base/a.cc", function_of(81))
        self.assert_found(
            length_check.problems(self.top, {"base/a.cc Long": 80}), "grew")

    def test_list_shrinks_with_the_function(self):
        self.plant("base/a.cc", function_of(79))
        self.assert_found(
            length_check.problems(self.top, {"base/a.cc Long": 80}), "lower it")

    def test_list_names_nothing_that_is_short(self):
        self.plant("base/a.cc", function_of(9))
        self.assert_found(
            length_check.problems(self.top, {"base/a.cc Long": 80}), "take it out")

    def test_long_file(self):
        self.plant("base/a.h", "int x;\n" * 801)
        self.assert_found(length_check.problems(self.top, {}), "base/a.h: 801")

    def test_list_is_read(self):
        self.assertEqual(
            length_check.allowed_ones("# why\n\n80 base/a.cc Long  # soon\n"),
            {"base/a.cc Long": 80})


class Source(unittest.TestCase):

    def test_words_are_no_code(self):
        code = source.code_only(
            'f("a { b"); // }\n/* {\n*/ char c = \'{\'; int n = 1\'000;\n'
            'auto r = R"x({\n)" )x";\n#define OPEN {\nend();')
        self.assertNotIn("{", code)
        self.assertIn("1'000", code)
        self.assertEqual(code.count("\n"), 6)
        self.assertTrue(code.endswith("end();"))

    def test_functions_in_scopes(self):
        found = list(source.functions(
            "namespace strata {\n"
            "class A : public B {\n"
            " public:\n"
            "  A(int n)\n      : n_(n) {\n    Go();\n  }\n"
            "  struct Inner { int x = 0; };\n"
            "};\n"
            "enum class E { kOne };\n"
            "const int table[] = {1, 2};\n"
            "Status A::Run(int n) const {\n"
            "  if (n) { auto f = [&]() { return 1; }; }\n"
            "}\n"
            "TEST_F(Suite, Case) {\n}\n"
            "}  // namespace strata\n"))
        self.assertEqual(found, [("A", 4, 4), ("A::Run", 12, 3),
                                 ("Suite.Case", 15, 2)])


class Bans(Planted):

    def test_each_ban(self):
        for call, instead in (
                ("int f = ::open(p, 0);", "Env"),
                ("FILE* f = fopen(p, m);", "Env"),
                ("std::ifstream in(p);", "Env"),
                ("auto t = std::chrono::steady_clock::now();", "Loop::Now"),
                ("auto t = time(nullptr);", "Loop::Now"),
                ("std::this_thread::sleep_for(d);", "Loop::After"),
                ("std::thread t(f);", "a Loop"),
                ("int n = rand();", "Random"),
                ("std::random_device chance;", "Random"),
                ("auto v = getenv(n);", "option"),
                ("std::cout << n;", "Logger"),
                ("std::abort();", "CHECK"),
                ("assert(n);", "CHECK"),
                ("throw n;", "Status"),
                ('if (s.message().find("held") != npos) {}', "Status::reason"),
                ('if (s.message() == "no leader") {}', "Status::reason"),
                ('return Status(s.code(), "longer");', "WithMessage"),
                ("int n = atoi(p);", "from_chars"),
                ("using namespace std;", "full name")):
            self.plant("engine/a.cc", f"void F() {{\n  {call}\n}}\n")
            with self.subTest(call):
                self.assert_found(ban_check.problems(self.top),
                                  "engine/a.cc:2", instead)

    def test_what_only_looks_alike(self):
        self.plant("engine/a.cc", """// Calls open() and time(nullptr).
void F() {
  file->open(p);
  env.rename(a, b);
  Log("rand()");
  auto n = std::thread::hardware_concurrency();
  static_assert(sizeof(n) == 4);
  using namespace std::literals;
}
Status open(Path p);
""")
        self.assertEqual(ban_check.problems(self.top), [])

    def test_base_may_and_tests_may(self):
        for name in ("base/a.cc", "tests/a.cc", "engine/a_test.cc", "bench/a.cc"):
            self.plant(name, "int f = ::open(p, 0);\n")
        self.assertEqual(ban_check.problems(self.top), [])
        self.plant("engine/a_test.cc", "void F() { throw 1; }\n")
        self.assert_found(ban_check.problems(self.top), "engine/a_test.cc:1")


class Replicators(Planted):

    def found(self, name, code):
        self.plant(name, f"\n{code}\n")
        return replicator_check.problems(self.top)

    def test_a_part_that_knows_its_replicator(self):
        for code in ('#include "node/replication/raft_replicator.h"',
                     '#include "node/replication/shared/envelope.h"',
                     "RaftReplicator* raft;",
                     "bool one = consensus->alone();",
                     "bool shared = world.replication != nullptr;"):
            with self.subTest(code):
                self.assert_found(self.found("node/a.cc", code), "a.cc:2")

    def test_the_chooser_names_them_but_does_not_downcast(self):
        chooser = "node/replicators.cc"
        self.assertEqual(self.found(chooser, "LocalReplicator* local;"), [])
        self.assert_found(self.found(chooser, "static_cast<LocalReplicator*>(r);"), "_cast")


class Models(Planted):

    def found(self, model: str, unmodeled: dict[str, str]) -> list[str]:
        self.plant("include/strata/db.h", """
class Db {
  virtual ~Db() = default;
  Status Put(Request r = {}) { return Write(r); }
  virtual Status Purge();
 private:
  virtual Db* Inner() { return nullptr; }
};""")
        self.plant("tests/correctness/whole/workload.cc", model)
        self.plant("tests/library/api/keep_test.cc", "db->Purge();")
        return model_check.problems(self.top, unmodeled)

    def test_a_call_that_no_model_makes(self) -> None:
        model = "db->Put(r); truth.Purge();  // db->Purge();"
        self.assert_found(self.found(model, {}), "no seeded model calls Db::Purge")
        self.assertEqual(self.found(model, {"Purge": "why"}), [])

    def test_a_reason_that_is_outdated(self) -> None:
        model = "site->db()->By(name)->Put(r); db_->Purge();"
        self.assert_found(self.found(model, {"Purge": "why"}), "remove Purge", "a model calls it")
        self.assert_found(self.found(model, {"Gone": "why"}), "remove Gone", "no such call")


class Overrides(Planted):

    def found(self, code, defaults=()):
        self.plant("include/strata/db.h", """class Db {
          virtual ~Db() = default;
          virtual Status Put(Request r = {}) = 0;
          virtual Status Purge() { return Unimplemented(); }
         private:
          virtual Db* Inner() { return nullptr; }
        };
        class Client : public Db { virtual void Put(Request r, Done done) {} };""")
        self.plant("db/a.h", code)
        return override_check.problems(self.top, dict(defaults))

    def test_a_call_that_falls_to_its_default(self):
        code = "class A final : public Db { Status Put(Request) override; };"
        self.assert_found(self.found(code), "db/a.h", "A does not override Purge")
        self.assertEqual(self.found(code, {"A": {"Purge"}}), [])
        self.assert_found(self.found(code, {"A": {"Purge", "Put"}}), "remove Put")

    def test_inherited_calls_and_overloads(self):
        base = """template <typename Base> class B : public Base {
          Status Put(Request) override { return Run([] { Purge(); }); }
          Status Purge() const override; };"""
        self.assertEqual(self.found(base + "class A : public api::B<Db> {};"), [])
        self.assert_found(self.found(base + "class A : public api::B<Client> {};"), "A does not override Put")

    def test_a_base_that_takes_its_subclass_as_an_argument(self):
        base = "template <typename Derived> class Reads : public Db { Status Put(Request) override { return {}; } };"
        self.assert_found(self.found(base + "class A : public Reads<A> {};"), "A does not override Purge")


class Options(Planted):
    """A Db with a few options, all of which the bindings offer until a test edits a file."""

    HEADER = "include/strata/db.h"
    C = "library/c/calls.cc"
    PYTHON = "library/python/strata/_db.py"
    ASYNCIO = "library/python/strata/_aio_db.py"
    FILES = {
        HEADER: """
struct Tuning {
  uint64_t bytes = uint64_t{1} << 20;
};
struct DbOptions {
  static constexpr int kLimit = 1;
  bool shared = false;  // int commented = 0;
  Tuning cache = {};
};
struct Span {
  bool empty() const { return begin == end; }
  Revision begin{}, end{};
};
struct Progress { int done; };
struct ScanOptions {
  Span span;
  std::function<bool(const Progress&)> on_step = nullptr;
};
class Db {
 public:
  static Db* Open(DbOptions options = {});
  virtual Progress Scan(const ScanOptions& options) { return {}; }
};""",
        C: """
Setters ParseDbOptions(DbOptions* db) {
  return {
      {"cache_bytes", ByteSize(&db->cache.bytes)},
      {"shared", &db->shared},
  };
}
ScanOptions ToScan(const strata_scan& c) {
  ScanOptions options = {.span = {.begin = c.begin, .end = c.end}};
  ASSIGN_OR_RETURN(options.on_step, ToCallback(c.on_step));
}""",
        PYTHON: """
def open(shared, cache_bytes): return connect(locals())
class Db:
    def scan(self, begin, end, progress): return run(begin, end, progress)""",
        ASYNCIO: """
open = _opener(_db.open)
class Reader:
    def scan(self, begin, end, progress): return later(begin=begin, end=end, progress=progress)
class Db(Reader): pass""",
    }
    BINDINGS = {"DbOptions": option_check.Binding(["ParseDbOptions"], "open"),
                "ScanOptions": option_check.Binding(["ToScan"], "Db.scan", {"span": "begin", "on_step": "progress"}),
                "Span": option_check.Binding(["ToScan"], "Db.scan")}

    def found(self, file=HEADER, old="", new="", omitted=(), **bindings):
        self.assertIn(old, self.FILES[file])
        for name, text in self.FILES.items():
            self.plant(name, text.replace(old, new) if name == file else text)
        return option_check.problems(self.top, self.BINDINGS | bindings, omitted)

    def test_offered_options_pass(self):
        self.assertEqual(self.found(), [])

    def test_a_new_field(self):
        for old, new, option in (
                ("Span span;", "Span span; std::map<int, int> limits = {};", "ScanOptions::limits"),
                ("Span span;", "Span span; Duration wait = Seconds(1, 2);", "ScanOptions::wait"),
                ("end{};", "end{}, step{};", "Span::step"),
                ("<< 20;", "<< 20; bool shared = true;", "DbOptions::cache.shared")):
            self.assert_found(self.found(self.HEADER, old, new), f"{option} is missing from C, Python, asyncio")

    def test_a_new_struct(self):
        self.plant("include/strata/trim.h", "struct Trim { int limit = 0; };\nusing Trims = std::vector<Trim>;")
        self.assertEqual(self.found(), [])
        self.assert_found(self.found(self.HEADER, " public:", " public: Status Cut(const Trims& all);"), "Trim::limit")

    def test_one_language_lacks_an_option(self):
        for file, old, new, problem in (
                (self.C, ".end = c.end", "/* .end = */ c.end", "Span::end is missing from C;"),
                (self.C, '{"shared"', '// {"shared"', "DbOptions::shared is missing from C;"),
                (self.PYTHON, "run(begin, end,", "run(begin,", "Span::end is missing from Python;"),
                (self.PYTHON, ", cache_bytes", "", "DbOptions::cache.bytes is missing from Python, asyncio;"),
                (self.ASYNCIO, "end=end", "end=0", "Span::end is missing from asyncio;")):
            self.assert_found(self.found(file, old, new), problem)

    def test_a_reason_excuses_only_what_it_names(self):
        edit = self.HEADER, "end{};", "end{}, step{};"
        self.assertEqual(self.found(*edit, [option_check.Omission("Why.", "Span", "step")]), [])
        self.assert_found(self.found(*edit, [option_check.Omission("", "Span", "step")]), "Span::step is missing")
        self.assert_found(self.found(*edit, [option_check.Omission("Why.", "Span", "step", ["C"])]),
                          "missing from Python, asyncio;")

    def test_stale_entries(self):
        for field in "end", "gone":
            self.assert_found(self.found(omitted=[option_check.Omission("Why.", "Span", field)]),
                              f"Span::{field}", "remove it from OMITTED")
        self.assert_found(self.found(Progress=option_check.Binding([], "")), "Db takes no Progress")
        self.assert_found(self.found(Span=option_check.Binding(["ToScan"], "Db.scan", {"gone": "end"})),
                          "Span::gone does not exist")


class Layering(Planted):

    def found(self, name, include):
        self.plant(name, f"#include {include}\n")
        return layering_check.include_problems(self.top)

    def test_arrows_that_hold(self):
        for name, include in (
                ("engine/a.cc", '"base/status.h"'),
                ("engine/b_test.cc", '"gtest/gtest.h"'),
                ("wal/a.cc", '"raft/types.h"'),
                ("node/a.cc", '"engine/store/store.h"'),
                ("library/embedded/a.h", '"node/node.h"'),
                ("rpc/a.cc", "<nghttp2/nghttp2.h>"),
                ("bench/a.cc", "<grpcpp/grpcpp.h>"),
                ("cmd/a.cc", '"rpc/services.h"'),
                ("raft/a.cc", "<vector>")):
            self.assertEqual(self.found(name, include), [])

    def test_engine_knows_no_log(self):
        self.assert_found(self.found("engine/a.cc", '"wal/wal.h"'), "wal/wal.h")

    def test_wal_knows_only_types_of_raft(self):
        self.assert_found(self.found("wal/a.cc", '"raft/core.h"'), "raft/core.h")

    def test_base_knows_nobody(self):
        self.assert_found(self.found("base/a.cc", '"engine/store/store.h"'), "base/")

    def test_nobody_knows_mains(self):
        self.assert_found(self.found("rpc/a.cc", '"cmd/flags.h"'), "cmd/flags.h")

    def test_no_product_knows_grpc(self):
        self.assert_found(self.found("rpc/a.cc", "<grpcpp/grpcpp.h>"), "grpcpp")

    def test_node_knows_messages_but_no_services(self):
        self.assertEqual(
            self.found("node/a.cc", '"node/proto/rpc.pb.h"'), [])
        self.assert_found(
            self.found("node/a.cc", '"node/proto/rpc.grpc.pb.h"'), "grpc.pb.h")

    def test_no_layer_knows_an_extra(self):
        for layer in "engine", "node", "rpc":
            self.assert_found(self.found(f"{layer}/a.cc", '"extras/readable/value.h"'), "no layer")
            (self.top / layer / "a.cc").unlink()
        self.assertEqual(self.found("server/a.cc", '"extras/readable/value.h"'), [])

    def test_plugins_use_only_public_headers(self):
        for include in ('"strata/replication.h"', "<postgresql/libpq-fe.h>"):
            self.assertEqual(self.found("plugins/postgres/a.cc", include), [])
        self.assert_found(self.found("plugins/postgres/a.cc", '"base/status.h"'), "base/status.h")

    def test_a_plugin_does_not_reach_base_through_the_kit(self):
        self.assertEqual(self.found("library/plugin_check/a.cc", '"base/status.h"'), [])
        self.assert_found(self.found("plugins/postgres/a.cc", '"library/plugin_check/trial.h"'), "trial.h")

    def test_only_plugins_use_libpq(self):
        self.assert_found(self.found("node/a.cc", "<postgresql/libpq-fe.h>"), "plugins only")
        self.assert_found(layering_check.link_problems("strata", ["//tools/third_party/system:pq"]), "pq")

    def test_raft_is_pure(self):
        self.assert_found(self.found("raft/a.cc", '"base/env.h"'), "no I/O")
        self.assert_found(self.found("raft/a.cc", "<thread>"), "no I/O")

    def test_folders_of_a_module_have_an_order(self):
        self.assertEqual(
            self.found("node/a.cc", '"node/state/cluster.h"'), [])
        self.assert_found(
            self.found("node/state/a.cc", '"node/node.h"'), "below")
        (self.top / "node/state/a.cc").unlink()
        self.assert_found(
            self.found("cmd/daemon/flags/a.cc", '"cmd/daemon/serve.h"'), "below")

    def test_a_new_folder_of_a_module_needs_a_place(self):
        self.assert_found(
            self.found("node/misc/a.cc", '"node/common/options.h"'), "ORDER")

    def test_fakes_are_for_tests(self):
        include = '"base/testing/fake_env.h"'
        self.assertEqual(self.found("base/loop/a_test.cc", include), [])
        self.assertEqual(self.found("engine/testing/a.cc", include), [])
        self.assert_found(self.found("wal/a.cc", include), "tests only")

    def test_mistakes_are_for_tests(self):
        include = '"tests/correctness/plants/planted.h"'
        self.assertEqual(self.found("raft/a_test.cc", include), [])
        self.assert_found(self.found("raft/a.cc", include), "tests only")

    def test_product_does_not_link_tests(self):
        self.assert_found(self.found("engine/a.cc", '"gtest/gtest.h"'), "tests")

    def test_new_folder_needs_a_place(self):
        self.assert_found(self.found("misc/a.cc", '"base/status.h"'), "layers.py")

    def test_what_is_linked(self):
        good = ["//raft:raft", "//base:values"]
        self.assertEqual(layering_check.link_problems("raft", good), [])
        for bad in ("//base:env", "//base:core", "//base:random_seed.cc",
                    "//engine:store", "//tools/third_party/system:grpc",
                    "//tools/third_party/system:zstd"):
            self.assert_found(
                layering_check.link_problems("raft", good + [bad]), bad)
        messages = ["//node/proto:messages_cc", "//tools/third_party/system:protobuf"]
        self.assertEqual(layering_check.link_problems("node", messages), [])
        self.assertEqual(len(layering_check.link_problems("wal", messages)), 2)

    def test_the_server_links_no_db(self):
        self.assert_found(layering_check.link_problems("stratad", ["//library/db:db"]), "//library/db:db")

    def test_an_empty_query_proves_nothing(self):
        self.assert_found(layering_check.link_problems("raft", []), "nothing")


class Python(Planted):

    def found(self, name, text, older=()):
        self.plant(name, text)
        return python_check.problems(self.top, set(older))

    def test_clean_ones(self):
        self.assertEqual(self.found("tools/a.py", "def half(x: int) -> int:\n    return x // 2\n"), [])

    def test_lint(self):
        self.assert_found(self.found("tests/a_test.py", "import os\n"), "F401")

    def test_types(self):
        found = self.found("tools/a.py", "def half(x):\n    return x // 2\n")
        self.assert_found(found, "missing a type annotation")

    def test_tests_need_no_types(self):
        self.assertEqual(self.found("tests/a_test.py", "def half(x):\n    return x // 2\n"), [])

    def test_older_files_stay_as_they_are(self):
        older = ["tools/a.py"]
        self.assertEqual(self.found("tools/a.py", "import os\n", older), [])
        (self.top / "tools/a.py").unlink()
        self.assert_found(python_check.problems(self.top, set(older)), "take it out")


class Scripts(Planted):

    def found(self, name, text, older=()):
        self.plant(name, text)
        return "\n".join(script_check.problems(self.top, set(older)))

    def test_javascript(self):
        self.assertEqual(self.found("extras/console/page/a.js", "export const a = document.body?.id;\n"), "")
        self.assertIn("no-undef", self.found("extras/console/page/a.js", "export const a = documnet;\n"))

    def test_shell_without_a_suffix(self):
        self.assertEqual(self.found("tools/a", '#!/bin/bash\nrm "$1"\n'), "")
        self.assertIn("SC2086", self.found("tools/a", "#!/bin/bash\nrm $1\n"))
        self.assertEqual(self.found("tools/a", "#!/bin/bash\nrm $1\n", older=["tools/a"]), "")


class TidyFilter(unittest.TestCase):

    def test_it_matches_each_header_of_the_tree(self):
        pattern = re.search(r"^HeaderFilterRegex: '(.*)'$", tree.read(tree.root(), ".clang-tidy"), re.MULTILINE)[1]
        names = tree.cplusplus(tree.root()) + ["a_new/folder.h", "node/proto/rpc.pb.h"]
        self.assertEqual([name for name in names if not re.search(pattern, "./" + name)], ["node/proto/rpc.pb.h"])


class Documents(Planted):

    def setUp(self):
        super().setUp()
        self.plant("Makefile", "all test: # all\n\ttrue\n")
        self.plant("tools/setup", "true\n")
        self.plant("docs/examples/a.cc", "int Answer();\n  int x = 1;\n")

    def found(self, text):
        self.plant("README.md", text)
        return docs_check.problems(self.top)

    def test_true_document_passes(self):
        self.assertEqual(self.found("""# A title, here
[here](#a-title-here) [tools](tools/setup) [far](https://example.com/x)
`tools/setup` and `foreign/path`
```sh
make test
DATA=x tools/setup
git clone https://example.com/x
```
```cpp
int x = 1;
```
"""), [])

    def test_dead_links(self):
        self.assert_found(self.found("[a](b.md)\n"), "b.md")
        self.assert_found(self.found("# A\n[a](#b)\n"), "#b")

    def test_file_that_is_not_there(self):
        self.assert_found(self.found("`tools/gone`\n"), "tools/gone")

    def test_comment_on_a_file_that_is_not_there(self):
        self.plant("base/a.h", "// As tools/setup says.\n// As tools/gone.md says.\n")
        self.assert_found(self.found("text\n"), "base/a.h:2", "tools/gone.md")

    def test_commands(self):
        for command in ("make tset", "tools/gone", "curl x"):
            self.assert_found(self.found(f"```sh\n{command}\n```\n"), command)

    def test_code_that_is_in_no_example(self):
        self.assert_found(self.found("```cpp\nint y;\n```\n"), "docs/examples")

    def test_block_that_nothing_checks(self):
        self.assert_found(self.found("```ruby\nx\n```\n"), "ruby")
        self.assert_found(self.found("```python\nx = unheard_of\n```\n"), "not in docs/examples")

    def test_only_a_tutorial_has_code_of_its_own(self):
        text = "```python\nx = unheard_of\n```\n"
        self.assertEqual(list(docs_check.block_problems(self.top, "docs/tutorial-python.md", text)), [])
        self.assert_found(list(docs_check.block_problems(self.top, "docs/python.md", text)), "not in docs/examples")

    def found_in_contents(self, text):
        self.plant("docs/a.md", "# A\n")
        self.plant("docs/README.md", "# Manual\n" + text)
        return docs_check.problems(self.top)

    def test_page_in_one_part(self):
        self.assertEqual(self.found_in_contents("## Start\n[a](a.md)\n### More\n[a](a.md)\n## Do\n[a](a.md#a)\n"), [])

    def test_page_in_no_part(self):
        self.assert_found(self.found_in_contents("[a](a.md)\n## Start\n"), "docs/a.md", "no part")

    def test_page_in_two_parts(self):
        self.assert_found(self.found_in_contents("## Start\n[a](a.md)\n## Do\n[a](a.md)\n"),
                          "docs/a.md", "Start and Do")

    def console(self, block):
        return list(console.problems(
            "README.md", f"```console\n{block}\n```\n", self.top, os.environ))

    def test_console_that_tells_the_truth(self):
        self.assertEqual(self.console("$ echo a; echo b\na\nb\n$ true"), [])
        self.assertEqual(self.console("$ seq 5\n1\n...\n5"), [])

    def test_console_with_a_time(self):
        command = "$ echo 2 2030-05-06 07:08:09.100 -0500 added"
        self.assertEqual(self.console(f"{command}\n2 2027-01-04 16:02:16.269 +0000 added"), [])
        self.assert_found(self.console(f"{command}\n3 2027-01-04 16:02:16.269 +0000 added"), command)
        self.assert_found(self.console("$ echo never\n2027-01-04 16:02:16.269 +0000"), "$ echo never")

    def test_console_that_does_not(self):
        self.assert_found(self.console("$ echo a\nb"), "$ echo a")
        self.assert_found(self.console("$ echo a"), "$ echo a")
        self.assert_found(self.console("$ seq 5\n1\n...\n4"), "$ seq 5")
        self.assert_found(self.console("no prompt"), "without a command")


if __name__ == "__main__":
    unittest.main()
