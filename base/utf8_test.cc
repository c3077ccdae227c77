#include "base/utf8.h"

#include <gtest/gtest.h>

#include <string>

namespace strata {
namespace {

TEST(Utf8Test, Characters) {
  const std::pair<std::string, size_t> cases[] = {
      {"a", 1},
      {"\xc3\xa4", 2},
      {"\xe2\x82\xac", 3},
      {"\xf0\x9f\x98\x80", 4},
      {"", 0},
      {"\x80", 0},              // a lone continuation byte
      {"\xad\xad", 0},          // and one before another
      {"\xc3", 0},              // truncated
      {"\xc3(", 0},             // no continuation byte
      {"\xc0\x80", 0},          // overlong
      {"\xe0\x80\x80", 0},      // overlong
      {"\xed\xa0\x80", 0},      // a surrogate
      {"\xf4\x90\x80\x80", 0},  // beyond U+10FFFF
      {"\xff", 0},
  };
  for (const auto& [text, size] : cases) {
    EXPECT_EQ(Utf8CharacterSize(text), size) << testing::PrintToString(text);
  }
}

TEST(Utf8Test, Texts) {
  EXPECT_TRUE(IsUtf8(""));
  EXPECT_TRUE(IsUtf8("3.5 \xc3\xa4!"));
  EXPECT_FALSE(IsUtf8("3.5\xff"));
}

}  // namespace
}  // namespace strata
