#include "cmd/ctl/ctl.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "base/cli/outcome.h"
#include "base/testing/fake_env.h"
#include "cmd/ctl/line.h"
#include "cmd/ctl/settings.h"

namespace strata::ctl {
namespace {

// Tests the program's output and exit status without a cluster.
class CtlTest : public testing::Test {
 protected:
  int Call(const std::vector<std::string>& words) {
    std::istringstream in;
    std::ostringstream out;
    std::ostringstream err;
    const int exit_code = ctl::Run(words, {.program = program_,
                                           .variables = variables_,
                                           .env = &env_,
                                           .in = &in,
                                           .out = &out,
                                           .err = &err});
    out_ = out.str();
    err_ = err.str();
    return exit_code;
  }

  void WriteContexts(const std::string& text) {
    ASSERT_TRUE(env_.MakeDirs("home/.config").ok());
    ASSERT_TRUE(WriteFileAtomically(&env_, kFile, text).ok());
  }
  std::string ContextsText() { return ReadFile(&env_, kFile, 1 << 20).value(); }

  static constexpr char kFile[] = "home/.config/stratactl.yaml";

  FakeEnv env_;
  std::string program_ = "stratactl";
  Variables variables_ = {{"HOME", "home"}};
  std::string out_;
  std::string err_;
};

TEST_F(CtlTest, EveryHelpFitsATerminal) {
  for (const char* command : {"",
                              "get",
                              "put",
                              "txn",
                              "watch",
                              "endpoint",
                              "endpoint status",
                              "lock",
                              "snapshot restore",
                              "context",
                              "history",
                              "diff",
                              "check perf",
                              "role grant-permission",
                              "member",
                              "member drain",
                              "member prune",
                              "auth setup",
                              "certs",
                              "certs member",
                              "certs renew",
                              "member fix-rollout"}) {
    std::vector<std::string> words = {"help"};
    std::istringstream names(command);
    for (std::string name; names >> name;) words.push_back(name);
    ASSERT_EQ(Call(words), 0) << command;
    std::istringstream lines(out_);
    int count = 0;
    for (std::string line; std::getline(lines, line); ++count) {
      EXPECT_LE(line.size(), 80) << command << ": " << line;
    }
    EXPECT_LE(count, *command == 0 ? 56 : 50) << command;
  }
  EXPECT_EQ(Call({"options"}), 0);
  EXPECT_NE(out_.find("--command-timeout duration"), std::string::npos);
}

TEST_F(CtlTest, CallsItselfAsItWasCalled) {
  EXPECT_EQ(Call({"version"}), 0);
  EXPECT_TRUE(out_.starts_with("stratactl version: "));
  program_ = "etcdctl";
  EXPECT_EQ(Call({"version", "--etcdctl-release=3.5"}), 0);
  EXPECT_EQ(out_, "etcdctl version: 3.5.0\nAPI version: 3.5\n");
  EXPECT_EQ(Call({"nonsense"}), 1);
  EXPECT_TRUE(err_.starts_with(
      "Error: unknown command \"nonsense\" for \"etcdctl\"\n"));
}

TEST_F(CtlTest, CommandsMayBeShortened) {
  EXPECT_EQ(Call({"ver"}), 0);
  EXPECT_EQ(Call({"h", "hi"}), 0);
  EXPECT_NE(out_.find("Usage: stratactl history"), std::string::npos);
  EXPECT_EQ(Call({"e"}), 1);
  EXPECT_NE(err_.find("\tendpoint\n"), std::string::npos);
  EXPECT_NE(err_.find("\telect\n"), std::string::npos);
}

TEST_F(CtlTest, MistakesHaveExitCodesOfEtcdctl) {
  EXPECT_EQ(Call({"get"}), static_cast<int>(line::Exit::kBadArguments));
  EXPECT_EQ(Call({"get", "a", "--order=up"}),
            static_cast<int>(line::Exit::kBadFeature));
  EXPECT_EQ(Call({"get", "a", "-w", "xml"}),
            static_cast<int>(line::Exit::kBadFeature));
  EXPECT_EQ(err_, "Error: unsupported output format\n");
  EXPECT_EQ(Call({"txn"}), static_cast<int>(line::Exit::kInvalidInput));
  EXPECT_TRUE(err_.starts_with("Error: EOF: an empty line is missing"));
  EXPECT_EQ(Call({"get", "--limit", "many", "a"}), 1);
  EXPECT_TRUE(
      err_.starts_with("Error: invalid argument \"many\" for \"--limit\" flag: "
                       "strconv.ParseInt: parsing \"many\": invalid syntax\n"));
}

TEST_F(CtlTest, TheOldApiIsRefusedInPlainWords) {
  variables_["ETCDCTL_API"] = "2";
  EXPECT_EQ(Call({"version"}), 1);
  EXPECT_NE(err_.find("unset the variable"), std::string::npos);
  variables_["ETCDCTL_API"] = "3";
  EXPECT_EQ(Call({"version"}), 0);
}

TEST_F(CtlTest, TheFlagGoesBeforeTheVariableAndThatBeforeTheContext) {
  WriteContexts(
      "current: odd\ncontexts:\n  odd:\n    write-out: from-context\n");
  // The format that is refused is the one that counts.
  EXPECT_EQ(Call({"get", "a"}), static_cast<int>(line::Exit::kBadFeature));
  variables_["ETCDCTL_WRITE_OUT"] = "simple";
  EXPECT_EQ(Call({"get"}), static_cast<int>(line::Exit::kBadArguments));
  EXPECT_EQ(Call({"get", "a", "-w=xml"}),
            static_cast<int>(line::Exit::kBadFeature));
}

TEST_F(CtlTest, AContextIsPutToUseAndTheFileKeepsItsComments) {
  EXPECT_EQ(Call({"context", "list"}), 0);
  EXPECT_NE(err_.find("There are no contexts"), std::string::npos);
  WriteContexts(
      "# mine\ncontexts:\n"
      "  one:\n    endpoints: [http://a:2379, http://b:2379]\n"
      "  two:\n    endpoints: http://c:2379\n");
  EXPECT_EQ(Call({"context", "use", "two"}), 0) << err_;
  EXPECT_EQ(Call({"context", "list"}), 0);
  EXPECT_EQ(out_, "  one  http://a:2379,http://b:2379\n* two  http://c:2379\n");
  EXPECT_EQ(Call({"context", "use", "three"}), 1);
  EXPECT_EQ(Call({"context", "use"}), 0);
  EXPECT_TRUE(ContextsText().starts_with("# mine\ncontexts:\n"));
}

TEST_F(CtlTest, AContextThatIsGoneIsToldAndCanBeLeft) {
  WriteContexts("current: gone\n");
  EXPECT_EQ(Call({"get", "a"}), 1);
  EXPECT_NE(err_.find("there is no context gone"), std::string::npos);
  EXPECT_EQ(Call({"context", "use"}), 0);
  EXPECT_EQ(ContextsText(), "");
}

TEST_F(CtlTest, CompletionKnowsCommandsAndFlags) {
  for (const char* shell : {"bash", "zsh", "fish"}) {
    EXPECT_EQ(Call({"completion", shell}), 0);
    EXPECT_NE(out_.find("hashkv"), std::string::npos) << shell;
    EXPECT_NE(out_.find("print-value-only"), std::string::npos) << shell;
  }
}

TEST_F(CtlTest, VersionIsAFlagOfTheProgramOnly) {
  EXPECT_EQ(Call({"--version"}), 0);
  EXPECT_TRUE(out_.starts_with("stratactl version: "));
  EXPECT_EQ(Call({"del", "a", "--version"}), 1);
}

TEST_F(CtlTest, ByteLimitsTakeUnits) {
  EXPECT_EQ(
      Call({"put", "a", std::string(2000, 'v'), "--max-request-bytes=1KiB"}),
      1);
  EXPECT_NE(err_.find(" vs. 1024)"), std::string::npos) << err_;
}

}  // namespace
}  // namespace strata::ctl
