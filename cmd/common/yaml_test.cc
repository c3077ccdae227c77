#include "cmd/common/yaml.h"

#include <gtest/gtest.h>

#include <string>

namespace strata::text {
namespace {

// "key=value " for each entry at the top level, or the error.
std::string TopLevel(std::string_view bytes) {
  const StatusOr<YamlFile> file = ParseYaml(bytes);
  if (!file.ok()) return file.status().message();
  std::string text;
  for (const YamlNode& entry : file->root.children) {
    text += entry.key + "=" + entry.scalar + " ";
  }
  return text;
}

TEST(YamlTest, OwnKeysOverrideMergedOnesAndEarlierSourcesLaterOnes) {
  EXPECT_EQ(TopLevel("a: own\n<<: [{a: 1, b: 1}, {b: 2, c: 2}]\n"),
            "b=1 c=2 a=own ");
  EXPECT_EQ(TopLevel("<<: base\n"),
            "line 1, \"<<: base\": << takes a map, such as *defaults");
}

TEST(YamlTest, AliasesAreBounded) {
  EXPECT_TRUE(TopLevel("a: &a {<<: *a}\n").ends_with("too many aliases"));
  std::string text = "a0: &a0 " + std::string(10000, 'x') + "\n";
  for (int i = 1; i < 40; ++i) {
    const std::string name = "a" + std::to_string(i);
    const std::string previous = "*a" + std::to_string(i - 1);
    text += name + ": &" + name + " [" + previous + ", " + previous + "]\n";
  }
  EXPECT_TRUE(TopLevel(text).ends_with("too many aliases"));
}

TEST(YamlTest, CharactersAboveTheBasicPlane) {
  EXPECT_EQ(TopLevel(R"({"a": "\ud83d\udc68", "b": "\\ud83d\\udc68"})"),
            "a=\U0001f468 b=\\ud83d\\udc68 ");
  EXPECT_EQ(TopLevel({"\xff\xfe"
                      "a\0:\0 \0\x3d\xd8\x68\xdc",
                      12}),
            "a=\U0001f468 ");
}

TEST(YamlTest, WarnsOfIgnoredDocuments) {
  for (const char* text : {"a: 1\n---\nb: 2\n", "---\n---\nb: 2\n",
                           "{a: 1}\n\n{b: 2}", "a: 1\n---\nb: [\"\n"}) {
    EXPECT_TRUE(ParseYaml(text)->warning.starts_with("line 3 and")) << text;
  }
  for (const char* text : {"---\na: 1\n...\n", "a: 1\n---\n# end\n", "", ","}) {
    EXPECT_EQ(ParseYaml(text)->warning, "") << text;
  }
}

}  // namespace
}  // namespace strata::text
