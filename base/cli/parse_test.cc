#include "base/cli/parse.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include "base/cli/help.h"

namespace strata::line {
namespace {

using Words = std::vector<std::string>;

// Tests that flags are parsed as in Go programs.
class ParseTest : public testing::Test {
 protected:
  ParseTest() {
    root_.flags.Add("write-out,w", &write_out_, "");
    root_.flags.Add("debug", &debug_, "");
    Command* const endpoint = root_.Add("endpoint <command>", "");
    endpoint->flags.Add("cluster", &cluster_, "");
    endpoint->Add("status", "");
    Command* const get = root_.Add("get <key>", "");
    get->flags.Add("count", &count_, "");
    get->flags.AddSize("bytes", &bytes_, "");
    get->flags.Add("wait", &wait_, "");
    get->flags.Add("prefix,p", &prefix_, "");
    get->flags.Add("limit", &limit_, "");
    get->flags.Add("names", &names_, "");
  }

  std::vector<std::string> Arguments(const std::vector<std::string>& words) {
    const ParsedLine line = Parse(&root_, words);
    EXPECT_TRUE(line.status.ok()) << line.status.ToString();
    return line.arguments;
  }
  std::string Error(const std::vector<std::string>& words) {
    return Parse(&root_, words).status.message();
  }

  Command root_{"program", ""};
  std::string write_out_;
  bool debug_ = false;
  bool cluster_ = false;
  uint64_t count_ = 1;
  uint32_t bytes_ = 0;
  Duration wait_ = {};
  bool prefix_ = false;
  int64_t limit_ = 0;
  std::vector<std::string> names_ = {"default"};
};

TEST_F(ParseTest, FlagsStandAnywhere) {
  EXPECT_EQ(Arguments({"-w", "json", "get", "a", "--limit=5", "b"}),
            (Words{"a", "b"}));
  EXPECT_EQ(write_out_, "json");
  EXPECT_EQ(limit_, 5);
  EXPECT_EQ(Arguments({"get", "-pw=table", "--limit", "-1", "-"}), Words{"-"});
  EXPECT_EQ(write_out_, "table");
  EXPECT_TRUE(prefix_);
  EXPECT_EQ(limit_, -1);
  EXPECT_EQ(Arguments({"get", "--prefix=false", "", "--", "--prefix"}),
            (Words{"", "--prefix"}));
  EXPECT_FALSE(prefix_);
  EXPECT_EQ(Arguments({"get", "--names=a,b", "--names", "c"}), Words{});
  EXPECT_EQ(names_, (Words{"a", "b", "c"}));
}

TEST_F(ParseTest, MistakesAreToldAsByEtcdctl) {
  EXPECT_EQ(Error({"get", "--nope"}), "unknown flag: --nope");
  EXPECT_EQ(Error({"get", "-x"}), "unknown shorthand flag: 'x' in -x");
  EXPECT_EQ(Error({"get", "--limit"}), "flag needs an argument: --limit");
  EXPECT_EQ(Error({"get", "-w"}), "flag needs an argument: 'w' in -w");
  EXPECT_EQ(Error({"--prefix", "get"}), "unknown flag: --prefix");
  EXPECT_EQ(Error({"get", "---limit"}), "bad flag syntax: ---limit");
}

TEST_F(ParseTest, FlagsMayPrecedeTheirCommand) {
  EXPECT_EQ(Parse(&root_, {"endpoint", "--cluster", "status"}).command->path(),
            "endpoint status");
  EXPECT_TRUE(cluster_);
  EXPECT_EQ(Arguments({"--limit", "2", "--prefix=true", "get", "a"}),
            Words{"a"});
  EXPECT_EQ(limit_, 2);
  EXPECT_TRUE(prefix_);
  // A value is not a command, and only the first "get" is one.
  EXPECT_EQ(Arguments({"-w", "endpoint", "--debug", "get", "get"}),
            Words{"get"});
  // The root does not know that --prefix is a switch, so it skips a word.
  EXPECT_EQ(Error({"--prefix", "get", "zzz"}),
            "unknown command \"zzz\" for \"program\"");
  EXPECT_EQ(Arguments({"--prefix", "a", "get"}), Words{"a"});
}

TEST_F(ParseTest, SuggestsCommandsAndFlags) {
  const std::string meant = "\n\nDid you mean this?\n\t";
  EXPECT_TRUE(Error({"GET"}).ends_with(meant + "get\n"));
  EXPECT_TRUE(Error({"endpoint", "stauts"}).ends_with(meant + "status\n"));
  EXPECT_TRUE(Error({"get", "--prefx"}).ends_with(meant + "--prefix\n"));
  EXPECT_TRUE(Error({"get", "--write"}).ends_with(meant + "--write-out\n"));
  EXPECT_TRUE(Error({"get", "-limit=1"}).ends_with(meant + "--limit\n"));
}

TEST_F(ParseTest, SuggestsWhatTheWordMeansElsewhere) {
  std::string text;
  root_.Add("put", "")->flags.Add("made-by", &text, "");
  root_.Add("keep", "")->Add("set", "")->flags.Add("age", &text, "");
  Flags& flags = root_.Find("get")->flags;
  flags.Add("since", &text, "");
  flags.Add("older", &text, "")->hidden = true;
  const std::string meant = "\n\nDid you mean this?\n\t";
  EXPECT_TRUE(Error({"set"}).ends_with(meant + "put\n\tkeep set\n"));
  EXPECT_TRUE(Error({"status"}).ends_with(meant + "endpoint status\n"));
  EXPECT_TRUE(Error({"keep", "conf/", "--age", "1y"})
                  .ends_with(meant + "keep set --age\n"));
  EXPECT_TRUE(Error({"get", "--from", "1"}).ends_with(meant + "--since\n"));
  EXPECT_TRUE(
      Error({"get", "--made-by", "a"}).ends_with(meant + "put --made-by\n"));
  EXPECT_EQ(Error({"get", "--olde"}), "unknown flag: --olde");
  EXPECT_EQ(Error({"put", "--since"}), "unknown flag: --since");
}

TEST_F(ParseTest, ValuesHaveUnitsAndRanges) {
  Arguments({"get", "--bytes=2MiB", "--wait=1m30s", "--names=\"a\",\"b\""});
  EXPECT_EQ(bytes_, 2u << 20);
  EXPECT_EQ(wait_, std::chrono::seconds(90));
  EXPECT_EQ(names_, (Words{"a", "b"}));
  EXPECT_TRUE(Error({"get", "--bytes=4GiB"}).ends_with("value out of range"));
  EXPECT_TRUE(Error({"get", "--wait=5"})
                  .ends_with("time: missing unit in duration \"5\""));
}

TEST_F(ParseTest, GoSpellingsNeedTheirDialect) {
  const Words go[] = {{"get", "-limit", "7"}, {"get", "--count= 8 "}};
  for (const Words& words : go) EXPECT_NE(Error(words), "");
  EXPECT_FALSE(Parse(&root_, {"get", "--nope", "--help"}).help);

  root_.Find("get")->dialect = Dialect::kGoFlag;
  for (const Words& words : go) EXPECT_EQ(Error(words), "");
  EXPECT_EQ(limit_, 7);
  EXPECT_EQ(count_, 8u);
  EXPECT_TRUE(Parse(&root_, {"get", "--nope", "--help"}).help);
  Arguments({"get", "-wait=-1s"});
  EXPECT_EQ(wait_, Duration::zero());
  EXPECT_NE(Error({"get", "--prefix="}), "");
}

TEST_F(ParseTest, PositionalsAndRequiredFlagsAreChecked) {
  std::string file, out;
  Command* const copy = root_.Add("copy", "");
  copy->positionals.Add("FILE", &file, "")->required = true;
  copy->flags.Add("out", &out, "")->required = true;
  const auto usage = [this](const Words& words) {
    std::ostringstream help;
    const auto handled = HandleUsage(Parse(&root_, words), &help);
    if (!handled) return std::string("runs");
    return handled->message().substr(0, handled->message().find('\n'));
  };
  EXPECT_EQ(usage({"copy", "--help"}), "");
  EXPECT_EQ(usage({"copy"}), "missing argument FILE");
  EXPECT_EQ(usage({"copy", "a"}), "required flag(s) \"out\" not set");
  EXPECT_EQ(usage({"copy", "a", "b"}), "unexpected argument \"b\"");
  EXPECT_EQ(usage({"copy", "--out", "b", "a"}), "runs");
  EXPECT_EQ(file + out, "ab");
}

TEST_F(ParseTest, HelpListsTheFlagsOfAParentCommand) {
  const std::string help = Help(*root_.Find("endpoint")->Find("status"));
  EXPECT_NE(help.find("--cluster"), std::string::npos) << help;
}

}  // namespace
}  // namespace strata::line
