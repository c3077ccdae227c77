#include "cmd/ctl/keys/txn_text.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace strata::ctl {
namespace {

using Words = std::vector<std::string>;

TEST(TxnTextTest, WordsMayBeQuoted) {
  EXPECT_EQ(SplitWords("put  key value").value(),
            (Words{"put", "key", "value"}));
  EXPECT_EQ(SplitWords(R"(put "a \"b\"\n\x00\u00e9" 'c \n d')").value(),
            (Words{"put", std::string("a \"b\"\n\0\xc3\xa9", 9), "c \\n d"}));
  EXPECT_EQ(SplitWords(R"(put "" '')").value(), (Words{"put", "", ""}));
  EXPECT_EQ(SplitWords(R"(a"b c)").value(), (Words{"a\"b", "c"}));
  EXPECT_FALSE(SplitWords(R"(put "\q")").ok());
}

TEST(TxnTextTest, ComparesAreOfFiveKinds) {
  const auto mod = ParseCompare(R"(mod("k 1") > "12")").value();
  EXPECT_EQ(mod.key(), "k 1");
  EXPECT_EQ(mod.target(), etcdserverpb::Compare::MOD);
  EXPECT_EQ(mod.result(), etcdserverpb::Compare::GREATER);
  EXPECT_EQ(mod.mod_revision(), 12);
  EXPECT_EQ(ParseCompare(R"(val("k") != "v")").value().value(), "v");
  EXPECT_EQ(ParseCompare(R"(ver("k") = "3")").value().version(), 3);
  EXPECT_EQ(ParseCompare(R"(c("k") < "4")").value().create_revision(), 4);
  EXPECT_EQ(ParseCompare(R"(lease("k") = "1f")").value().lease(), 31);
}

TEST(TxnTextTest, WrongLinesAreToldWhole) {
  EXPECT_EQ(ParseCompare("nonsense").status().message(),
            "malformed comparison: nonsense");
  EXPECT_EQ(ParseCompare(R"(size("k") = "1")").status().message(),
            R"(malformed comparison: size("k") = "1" (unknown target size))");
  EXPECT_EQ(ParseCompare(R"(mod("k") = "x")").status().message(),
            R"(invalid txn compare request: mod("k") = "x")");
  EXPECT_FALSE(ParseCompare(R"(mod("k") ~ "1")").ok());
  EXPECT_FALSE(ParseCompare(R"(mod(k) = "1")").ok());
}

TEST(TxnTextTest, OperationsAreCommands) {
  etcdserverpb::RequestOp op;
  EXPECT_EQ(ParseOperation("put --lease=1f k 'a b'", &op).exit_code(), 0);
  EXPECT_EQ(op.request_put().value(), "a b");
  EXPECT_EQ(op.request_put().lease(), 31);
  EXPECT_EQ(ParseOperation("del --prefix k", &op).exit_code(), 0);
  EXPECT_EQ(op.request_delete_range().range_end(), "l");
  EXPECT_EQ(ParseOperation("watch k", &op).exit_code(),
            static_cast<int>(line::Exit::kInvalidInput));
  EXPECT_EQ(ParseOperation("put k", &op).exit_code(),
            static_cast<int>(line::Exit::kBadArguments));
}

}  // namespace
}  // namespace strata::ctl
