#include "node/auth/key_permissions.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string_view>

#include "base/random.h"

namespace strata::node {
namespace {

using std::string_view_literals::operator""sv;

KeyPermissions Granted(const std::vector<KeyRange>& ranges) {
  KeyPermissions permissions;
  for (const KeyRange& range : ranges) permissions.Grant(range);
  permissions.Merge();
  return permissions;
}

TEST(KeyPermissionsTest, AKeyARangeAndAllThatFollows) {
  const KeyPermissions some = Granted({{"b", ""}, {"d", "f"}, {"x", "\0"sv}});
  EXPECT_TRUE(some.Covers({"b", ""}));
  EXPECT_FALSE(some.Covers({"b\0"sv, ""}));
  EXPECT_TRUE(some.Covers({"b", "b\0"sv}));
  EXPECT_TRUE(some.Covers({"d", "f"}));
  EXPECT_FALSE(some.Covers({"d", "f\0"sv}));
  EXPECT_FALSE(some.Covers({"f", ""}));
  EXPECT_TRUE(some.Covers({"z", "\0"sv}));
  EXPECT_FALSE(some.Covers({"a", "\0"sv}));
  EXPECT_FALSE(some.Covers({"", ""}));
  EXPECT_FALSE(Granted({}).Covers({"a", ""}));
}

TEST(KeyPermissionsTest, RangesThatTouchAreOne) {
  EXPECT_TRUE(Granted({{"c", "e"}, {"a", "c"}}).Covers({"a", "e"}));
  EXPECT_FALSE(Granted({{"d", "e"}, {"a", "c"}}).Covers({"a", "e"}));
  EXPECT_TRUE(Granted({{"a", "\0"sv}, {"b", "c"}}).Covers({"b", "\0"sv}));
}

TEST(KeyPermissionsTest, OfARangeWithoutKeysTheFirstOneCounts) {
  EXPECT_TRUE(Granted({{"a", "f"}}).Covers({"d", "b"}));
  EXPECT_FALSE(Granted({{"a", "f"}}).Covers({"g", "b"}));
  EXPECT_FALSE(Granted({{"f", "a"}}).Covers({"b", ""}));
}

// Compares with a brute-force check of each key.
TEST(KeyPermissionsTest, CoversWhatIsCoveredKeyByKey) {
  constexpr std::string_view kLetters = "abcdefgh";
  Random random(7);
  const auto letter = [&] { return kLetters.substr(random.Below(8), 1); };
  for (int round = 0; round < 2000; ++round) {
    std::vector<KeyRange> ranges;
    for (uint64_t i = random.Below(5); i > 0; --i) {
      const std::string_view begin = letter();
      const uint64_t kind = random.Below(5);
      ranges.push_back({begin, kind == 0   ? "\0"sv
                               : kind == 1 ? ""sv
                                           : letter()});
      const KeyRange& last = ranges.back();
      if (!last.single() && !last.open_ended() && last.end <= last.key) {
        ranges.pop_back();
      }
    }
    const KeyPermissions permissions = Granted(ranges);
    const std::string_view begin = letter(), end = letter();
    if (end <= begin) continue;
    // Between two letters there are keys that only a range has.
    const auto covers = [&](std::string_view key) {
      return std::ranges::any_of(
          ranges, [&](const KeyRange& range) { return range.Contains(key); });
    };
    bool all = true;
    for (char at = begin[0]; at < end[0]; ++at) {
      all = all && covers(std::string(1, at)) && covers(std::string{at, 'x'});
    }
    EXPECT_EQ(permissions.Covers({begin, end}), all) << begin << " to " << end;
  }
}

}  // namespace
}  // namespace strata::node
