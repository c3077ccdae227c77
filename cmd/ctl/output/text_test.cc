#include "cmd/ctl/output/text.h"

#include <gtest/gtest.h>

#include "base/cli/numbers.h"
#include "base/json/writer.h"
#include "base/text.h"
#include "cmd/ctl/output/table.h"

namespace strata::ctl {
namespace {

using std::chrono::nanoseconds;
using std::chrono::seconds;

TEST(TextTest, QuotesAsGoDoes) {
  EXPECT_EQ(Quoted("a\"b\\"), R"("a\"b\\")");
  EXPECT_EQ(Quoted("\a\b\f\n\r\t\v"), R"("\a\b\f\n\r\t\v")");
  EXPECT_EQ(Quoted(std::string_view("\0\x1f\x7f", 3)), R"("\x00\x1f\x7f")");
  // Letters are unchanged; look-alike spaces and private-use characters are
  // escaped.
  EXPECT_EQ(Quoted("\u00e9\u65e5\U0001f600"), "\"\u00e9\u65e5\U0001f600\"");
  EXPECT_EQ(Quoted("\u00a0\u200b\U000f0000"), R"("\u00a0\u200b\U000f0000")");
  // Invalid UTF-8, and the replacement character.
  EXPECT_EQ(Quoted("\xff\xc3"), R"("\xff\xc3")");
  EXPECT_EQ(Quoted("\ufffd"), "\"\ufffd\"");
}

TEST(TextTest, Numbers) {
  EXPECT_EQ(LeaseText(0x1a2b), "0000000000001a2b");
  EXPECT_EQ(LeaseText(-1), "-000000000000001");
  EXPECT_EQ(PaddedId(0x2d), "              2d");
  EXPECT_EQ(HexEscaped("k\xff"), "\\x6b\\xff");
}

TEST(TextTest, HumanBytes) {
  EXPECT_EQ(HumanBytes(0), "0 B");
  EXPECT_EQ(HumanBytes(20480), "20 kB");
  EXPECT_EQ(HumanBytes(1500), "1.5 kB");
  EXPECT_EQ(HumanBytes(2147483648), "2.1 GB");
}

TEST(TextTest, Durations) {
  EXPECT_EQ(DurationText(nanoseconds(0)), "0s");
  EXPECT_EQ(DurationText(nanoseconds(7)), "7ns");
  EXPECT_EQ(DurationText(nanoseconds(1'500)), "1.5\u00b5s");
  EXPECT_EQ(DurationText(nanoseconds(12'760'322)), "12.760322ms");
  EXPECT_EQ(DurationText(seconds(5)), "5s");
  EXPECT_EQ(DurationText(seconds(3600) + nanoseconds(50'000'000)), "1h0m0.05s");
}

TEST(TextTest, Json) {
  JsonWriter go(JsonWriter::Escape::kAsGo);
  go.Add("<a&\x01\"\u2028\xff");
  EXPECT_EQ(go.Take(), R"("\u003ca\u0026\u0001\"\u2028\ufffd")");
  JsonWriter plain(JsonWriter::Escape::kNeeded);
  plain.Begin('[');
  plain.Add("<a&:");
  plain.Add(1);
  plain.Begin('{');
  plain.End('}');
  plain.End(']');
  EXPECT_EQ(plain.Take(), R"(["<a&:",1,{}])");
}

// A long cell is broken between words, in lines as even as can be.
TEST(TableTest, WrapsAsciiCells) {
  EXPECT_EQ(DrawTable({"error"}, {{"aaaaaaaaaaaa bbbbbbbbbbbb cccccccccccc d"}},
                      TableStyle::kAscii),
            "+--------------------------------+\n"
            "|             ERROR              |\n"
            "+--------------------------------+\n"
            "|      aaaaaaaaaaaa bbbbbbbbbbbb |\n"
            "|                 cccccccccccc d |\n"
            "+--------------------------------+\n");
}

TEST(TableTest, CountsColumnsOfATerminal) {
  EXPECT_EQ(DrawTable({"a"}, {{"\u65e5\u672c"}, {"\u00e9"}}, TableStyle::kBox),
            "┌──────┐\n"
            "│  A   │\n"
            "├──────┤\n"
            "│ \u65e5\u672c │\n"
            "│    \u00e9 │\n"
            "└──────┘\n");
}

}  // namespace
}  // namespace strata::ctl
