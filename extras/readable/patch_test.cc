#include "extras/readable/patch.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/random.h"
#include "extras/readable/line_diff.h"

namespace strata::readable {
namespace {

// Checks that the edits lead from one text to the other. Returns the number of
// lines that they remove or add.
size_t CheckEdits(const std::string& old_text, const std::string& new_text) {
  const Lines before = SplitLines(old_text), after = SplitLines(new_text);
  std::string patched;
  size_t at = 0, edited = 0;
  for (const auto& [removed, added] : DiffLines(before, after)) {
    for (; at < removed.begin; ++at) patched += before[at];
    for (size_t i = added.begin; i < added.end; ++i) patched += after[i];
    at = removed.end;
    edited += removed.size() + added.size();
  }
  for (; at < before.size(); ++at) patched += before[at];
  EXPECT_TRUE(patched == new_text);
  return edited;
}

std::string RandomLines(Random* random, uint64_t count, uint64_t kinds) {
  std::string text;
  while (count-- > 0) text += std::to_string(random->Below(kinds)) + "\n";
  return text;
}

TEST(LineDiffTest, EditsLeadToTheNewText) {
  Random random(1);
  for (int i = 0; i < 3000; ++i) {
    const uint64_t kinds = 1 + random.Below(12);
    CheckEdits(RandomLines(&random, random.Below(25), kinds),
               RandomLines(&random, random.Below(25), kinds));
  }
}

TEST(LineDiffTest, FindsFewEditsAmongRepeatedLines) {
  Random random(2);
  const std::string a = RandomLines(&random, 5000, 2);
  const std::string b = RandomLines(&random, 5000, 2);
  EXPECT_EQ(CheckEdits("x\n" + a + b + "y\n", a + "z\n" + b), 3u);
}

TEST(LineDiffTest, FindsManyEditsAmongDistinctLines) {
  std::string before, after;
  for (int i = 0; i < 30000; ++i) {
    before += std::to_string(i) + "\n";
    after += std::to_string(i % 3 == 0 ? -1 - i : i) + "\n";
  }
  EXPECT_EQ(CheckEdits(before, after), 20000u);
}

// The shortest list of edits would take some 10^10 steps.
TEST(LineDiffTest, GivesUpOnUnrelatedTexts) {
  Random random(3);
  EXPECT_GT(CheckEdits(RandomLines(&random, 200000, 10),
                       RandomLines(&random, 200000, 10)),
            399000u);
}

TEST(PatchTest, PrintsHunksAsGitDoes) {
  EXPECT_EQ(Patch("blue", "red"), "@@ -1 +1 @@\n-blue\n+red\n");
  EXPECT_EQ(Patch(std::nullopt, "a\nb\n"), "@@ -0,0 +1,2 @@\n+a\n+b\n");
  EXPECT_EQ(Patch("a", std::nullopt), "@@ -1 +0,0 @@\n-a\n");
  EXPECT_EQ(Patch("1\n2\n3\n4\n5\n6\n7\n8\n9\n", "0\n2\n3\n4\n5\n6\n7\n8\n"),
            "@@ -1,4 +1,4 @@\n-1\n+0\n 2\n 3\n 4\n"
            "@@ -6,4 +6,3 @@\n 6\n 7\n 8\n-9\n");
  EXPECT_EQ(Patch("a\n", "a"),
            "@@ -1 +1 @@\n-a\n+a\n\\ No newline at end of value\n");
}

TEST(PatchTest, SaysWhyThereAreNoLines) {
  EXPECT_EQ(Patch("a", "a"), "Same value\n");
  EXPECT_EQ(Patch(std::nullopt, ""), "Empty value\n");
  EXPECT_EQ(Patch("[1,2]", "[1, 2]\n"), "Same JSON with other spacing\n");
  EXPECT_EQ(Patch("text", "\xff"), "Binary value: 4 bytes -> 1 byte\n");
  EXPECT_EQ(Patch(std::string("k8s\0", 4), std::nullopt),
            "Binary value: 4 bytes\n");
  EXPECT_EQ(Patch("a", "k8s:enc:aescbc:v1:key:\xff"),
            "Value encrypted by Kubernetes: 1 byte -> 23 bytes\n");
}

TEST(PatchTest, IndentsJsonWithoutChangingItsTokens) {
  EXPECT_EQ(Patch(R"({"z":1.50,"s":"a, \"[b","e":{},"n":[1]})",
                  R"({"z":1.50,"s":"a, \"[b","e":{},"n":[2]})"),
            "@@ -3,6 +3,6 @@\n"
            "   \"s\": \"a, \\\"[b\",\n"
            "   \"e\": {},\n"
            "   \"n\": [\n"
            "-    1\n"
            "+    2\n"
            "   ]\n"
            " }\n");
  EXPECT_EQ(Patch("[1]", "[1"), "@@ -1 +1 @@\n-[1]\n+[1\n");
  const std::string deep = std::string(100000, '[') + std::string(100000, ']');
  EXPECT_LT(Patch(std::nullopt, deep).size(), deep.size() + 100);
}

TEST(PatchTest, UsersTextCannotControlTheTerminal) {
  EXPECT_EQ(Patch(std::nullopt, "\x1b[2J\r\x7f\xc2\x9b\t\"caf\xc3\xa9\\"),
            "@@ -0,0 +1 @@\n+\\x1b[2J\\r\\x7f\\u009b\t\"caf\xc3\xa9\\\n");
}

}  // namespace
}  // namespace strata::readable
