#include "base/json/fields.h"

#include "gtest/gtest.h"

namespace strata {
namespace {

TEST(JsonFieldsTest, HasOnlyTheOuterFieldsOfTheRightType) {
  const JsonFields json(
      R"({"a":"x\u00e9","n":7,"b":false,"minus":-1,"again":"1","again":[2],)"
      R"("inner":{"a":"y","deep":true},"list":["z",{"n":8}]})");
  EXPECT_EQ(json.String("a"), "x\u00e9");
  EXPECT_EQ(json.Unsigned("n"), 7U);
  EXPECT_EQ(json.Bool("b"), false);
  for (const char* name : {"minus", "again", "inner", "deep", "list", "none"}) {
    EXPECT_FALSE(json.String(name) || json.Unsigned(name) || json.Bool(name))
        << name;
  }
  EXPECT_EQ(json.String("n"), std::nullopt);
}

TEST(JsonFieldsTest, OtherTextsHaveNone) {
  for (const char* text :
       {"", R"("a")", R"(["a",{"a":"x"}])", R"({"a":"x")", R"({"a":"x"} 1)"}) {
    EXPECT_EQ(JsonFields(text).String("a"), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace strata
