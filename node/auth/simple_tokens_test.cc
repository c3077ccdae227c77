#include "node/auth/simple_tokens.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "base/testing/sim_loop.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

class SimpleTokensTest : public testing::Test {
 protected:
  SimWorld sim_;
  std::unique_ptr<SimLoop> clock_ = sim_.NewLoop("clock");
  char next_ = 0;
  SimpleTokens tokens_{
      Level::V3_5(), seconds(10), clock_.get(),
      [this](std::span<char> bytes) { std::ranges::fill(bytes, next_++); }};
};

TEST_F(SimpleTokensTest, ASecretIsSixteenLetters) {
  EXPECT_EQ(tokens_.NewSecret(), "aaaaaaaaaaaaaaaa");
  next_ = static_cast<char>(0xff);  // rejected: it would bias the letters
  EXPECT_EQ(tokens_.NewSecret(), "aaaaaaaaaaaaaaaa");
}

TEST_F(SimpleTokensTest, LastsAsLongAsItIsUsed) {
  tokens_.Add("abc", "ann");
  for (int i = 0; i < 3; ++i) {
    sim_.RunFor(seconds(8));
    EXPECT_EQ(tokens_.Find("abc.17", 4)->user, "ann");
  }
  EXPECT_EQ(tokens_.Find("abc.17", 4)->revision, 4u);
  sim_.RunFor(seconds(11));
  EXPECT_FALSE(tokens_.Find("abc.17", 4).has_value());
}

TEST_F(SimpleTokensTest, WhatIsNoTokenIsNobodys) {
  tokens_.Add("abc", "ann");
  for (const char* const text : {"", "abc", "abc.", "abc.x", "abc.1.2", ".1"}) {
    EXPECT_FALSE(tokens_.Find(text, 1).has_value()) << text;
    EXPECT_FALSE(tokens_.IsAhead(text, LogIndex(0))) << text;
  }
}

// The number is that of the entry before; the login is entry 18 here.
TEST_F(SimpleTokensTest, SaysWhenAMemberWillKnowIt) {
  EXPECT_EQ(*tokens_.Issue("abc", LogIndex(18), {}), "abc.17");
  EXPECT_TRUE(tokens_.IsAhead("abc.17", LogIndex(17)));
  EXPECT_FALSE(tokens_.IsAhead("abc.17", LogIndex(18)));
}

TEST_F(SimpleTokensTest, AHashedLoginDoesNotRevealItsToken) {
  tokens_.DateLogins();
  tokens_.HashLogins(true);
  const std::string logged = tokens_.NewSecret();
  const std::string token = *tokens_.Issue(logged, LogIndex(18), {});
  EXPECT_EQ(token.substr(16), ".17");
  EXPECT_EQ(logged.find(token.substr(0, 16)), std::string::npos);
  SimpleTokens other(Level::V3_5(), seconds(10), clock_.get(), nullptr);
  other.Add(logged, "ann");
  EXPECT_EQ(other.Find(token, 1)->user, "ann");
  for (size_t start = 0; start < logged.size(); ++start) {
    const std::string part =
        logged.substr(start, logged.find('.', start + 1) - start);
    EXPECT_FALSE(other.Find(part + ".17", 1).has_value()) << part;
  }
}

TEST_F(SimpleTokensTest, AReplayedLoginKeepsOnlyTheRestOfItsTime) {
  tokens_.DateLogins();
  const std::string expired = tokens_.NewSecret();
  sim_.RunFor(seconds(5));
  const std::string used = tokens_.NewSecret();
  const std::string unused = tokens_.NewSecret();
  sim_.RunFor(seconds(6));
  const auto token = [&](const std::string& secret) {
    return *tokens_.Issue(secret, LogIndex(18), {});
  };
  EXPECT_EQ(token(expired), "aaaaaaaaaaaaaaaa.17");

  SimpleTokens later(Level::V3_5(), seconds(10), clock_.get(), nullptr);
  later.DateLogins();
  for (const std::string& secret : {expired, used, unused}) {
    later.Add(secret, "ann");
  }
  EXPECT_FALSE(later.Find(token(expired), 1).has_value());
  EXPECT_TRUE(later.Find(token(used), 1).has_value());
  sim_.RunFor(seconds(5));
  EXPECT_TRUE(later.Find(token(used), 1).has_value());
  EXPECT_FALSE(later.Find(token(unused), 1).has_value());
}

// As if the clock of the instance that dated it were a minute behind.
TEST_F(SimpleTokensTest, ALoginSinceTheStartIsNewWhateverItsDate) {
  tokens_.DateLogins();
  const std::string secret = tokens_.NewSecret();
  sim_.RunFor(seconds(60));
  tokens_.Add(secret, "ann");
  EXPECT_TRUE(tokens_.Find("aaaaaaaaaaaaaaaa.1", 1).has_value());
}

TEST_F(SimpleTokensTest, ForgetsOneUserOrAll) {
  tokens_.Add("a", "ann");
  tokens_.Add("b", "bob");
  tokens_.Forget("ann");
  EXPECT_FALSE(tokens_.Find("a.1", 1).has_value());
  EXPECT_TRUE(tokens_.Find("b.1", 1).has_value());
  tokens_.ForgetAll();
  EXPECT_FALSE(tokens_.Find("b.1", 1).has_value());
}

}  // namespace
}  // namespace strata::node
