#include "base/strings.h"

#include <gtest/gtest.h>

namespace strata {
namespace {

using Parts = std::vector<std::string>;

TEST(Strings, SplitsAtCommas) {
  EXPECT_EQ(Split("a,b", ','), Parts({"a", "b"}));
  EXPECT_EQ(Split("a", ','), Parts({"a"}));
  EXPECT_EQ(Split("", ','), Parts({""}));
  EXPECT_EQ(Split(",a,", ','), Parts({"", "a", ""}));
}

TEST(Strings, JoinsWithCommas) {
  EXPECT_EQ(Join({}, ","), "");
  EXPECT_EQ(Join({"a"}, ","), "a");
  for (const char* text : {"a,b", "a", ",a,", ",", "a,,b"}) {
    EXPECT_EQ(Join(Split(text, ','), ","), text);
  }
}

TEST(Strings, TheEndOfAPrefixIsAfterAllThatBeginWithIt) {
  EXPECT_EQ(PrefixEnd("a/"), "a0");
  EXPECT_EQ(PrefixEnd("a\xff\xff"), "b");
  EXPECT_EQ(PrefixEnd("\xff"), std::string(1, '\0'));
  EXPECT_EQ(PrefixEnd(""), std::string(1, '\0'));
  const std::string end = PathPrefixEnd("a/b/");
  EXPECT_EQ(end, "a/b0");
  EXPECT_LT(std::string("a/b/\xff\xff"), end);
}

}  // namespace
}  // namespace strata
