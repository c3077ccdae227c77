#include "cmd/history/printer.h"

#include <gtest/gtest.h>

#include <sstream>
#include <string>

namespace strata::history {
namespace {

TEST(PrinterTest, ColorsAPatchAsGitDoes) {
  std::ostringstream out;
  EXPECT_EQ(PrintPatch("a", "b", {}, Palette(true), &out), Status::Ok());
  EXPECT_EQ(out.str(),
            "\x1b[36m@@ -1 +1 @@\x1b[m\n\x1b[31m-a\x1b[m\n\x1b[32m+b\x1b[m\n");
}

TEST(PrinterTest, NamesCannotControlTheTerminal) {
  EXPECT_EQ(NameText("/app/caf\xc3\xa9"), "/app/caf\xc3\xa9");
  EXPECT_EQ(NameText("a\n9  \x1b]0;\xff"), R"("a\n9  \x1b]0;\xff")");
  EXPECT_EQ(NameText("a b"), R"("a b")");
  EXPECT_EQ(NameText("-"), R"("-")");
}

TEST(PrinterTest, AlignsAFirstRowWithoutATimeOrUser) {
  std::stringstream out;
  const auto printer =
      Printer::Text(&out, Palette(false), /*values=*/false, {});
  WatchedChange change = {.kv = Record::Copy({.key = "/k"}), .prev = {}};
  EXPECT_EQ(printer->AddChange(change, ""), Status::Ok());
  change.time = Timestamp();
  change.user = "kube-apiserver-etcd-client";
  EXPECT_EQ(printer->AddChange(change, "a\nb"), Status::Ok());
  printer->Flush();
  std::string first, second;
  std::getline(std::getline(out, first), second);
  EXPECT_EQ(first.find("changed"), second.find("changed"));
  EXPECT_TRUE(second.ends_with(R"(changed  /k  (manager: "a\nb"))")) << second;
}

TEST(PrinterTest, ComparesTheOutputOfTextconv) {
  const auto patch = [](const std::string& command) {
    std::ostringstream out;
    const Status status = PrintPatch("a\xff", "b\xff", {.textconv = command},
                                     Palette(false), &out);
    return status.ok() ? out.str() : status.message();
  };
  EXPECT_EQ(patch("head -c 1"), "@@ -1 +1 @@\n-a\n+b\n");
  EXPECT_EQ(patch("wc -c <"), "Same text after --textconv\n");
  EXPECT_EQ(patch("test ! -L $1 && stat -f -c %T $1 | grep tmpfs #"),
            "Same text after --textconv\n")
      << "it is not a regular file in memory";
  EXPECT_EQ(patch("false"), "--textconv \"false\" failed: exit status 1");
  EXPECT_EQ(patch("yes"),
            "--textconv \"yes\" failed: it printed more than 64 MiB");
}

TEST(PrinterTest, TextconvGetsASecretOnlyOnRequest) {
  for (const bool shown : {false, true}) {
    ValueArguments arguments = {.textconv = "tr -d { <"};
    arguments.reveal.secrets = shown;
    std::ostringstream out;
    EXPECT_EQ(PrintPatch(R"({"apiVersion":"v1","kind":"Secret","metadata":{},)"
                         R"("data":{"password":"hunter2"}})",
                         std::nullopt, arguments, Palette(false), &out),
              Status::Ok());
    EXPECT_EQ(out.str().find("hunter2") != std::string::npos, shown);
  }
}

}  // namespace
}  // namespace strata::history
