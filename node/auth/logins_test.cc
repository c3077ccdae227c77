#include "node/auth/logins.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "base/testing/sim_loop.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

class LoginsTest : public testing::Test {
 protected:
  std::string HashOf(const std::string& password) {
    std::string made;
    logins_->Hash("ann", password, [&](const StatusOr<std::string>& hash) {
      made = hash.ok() ? *hash : hash.ToString();
    });
    sim_.RunFor(std::chrono::seconds(1));
    return made;
  }
  std::string Check(const std::string& password, const std::string& hash) {
    std::string answer = "waits";
    logins_->Check("ann", password, hash, [&](const StatusOr<bool>& right) {
      answer = !right.ok() ? right.ToString() : *right ? "right" : "wrong";
    });
    if (answer == "right") return "known";
    sim_.RunFor(std::chrono::seconds(1));
    return answer;
  }

  SimWorld sim_;
  std::unique_ptr<SimLoop> thread_ = sim_.NewLoop("login");
  std::shared_ptr<Logins> logins_ = std::make_shared<Logins>(
      std::vector<Loop*>{thread_.get()},
      [](std::span<char> bytes) { std::ranges::fill(bytes, 'x'); },
      kMinBcryptCost);
};

TEST_F(LoginsTest, KnowsAPasswordThatWasRight) {
  const std::string hash = HashOf("secret");
  EXPECT_TRUE(hash.starts_with("$2a$04$")) << hash;
  EXPECT_EQ(Check("Secret", hash), "wrong");
  EXPECT_EQ(Check("secret", hash), "right");
  EXPECT_EQ(Check("secret", hash), "known");
  EXPECT_EQ(Check("Secret", hash), "wrong");
  // An unknown user, and one whose password has changed.
  EXPECT_EQ(Check("secret", ""), "wrong");
  EXPECT_EQ(Check("secret", HashOf("other")), "wrong");
}

TEST_F(LoginsTest, ACachedPasswordWaitsForEarlierGuesses) {
  const std::string hash = HashOf("secret");
  ASSERT_EQ(Check("secret", hash), "right");
  std::string order;
  for (const char* const password : {"a", "b", "secret", "c", "secret"}) {
    logins_->Check("ann", password, hash, [&](const StatusOr<bool>& right) {
      order += *right ? "+" : "-";
    });
  }
  EXPECT_EQ(order, "");
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order, "--+-+");
  EXPECT_EQ(Check("secret", hash), "known");
}

// Otherwise one guess for each user would be free.
TEST_F(LoginsTest, ACachedPasswordDoesNotSkipTheQueueOfOtherUsers) {
  const std::string hash = HashOf("secret");
  ASSERT_EQ(Check("secret", hash), "right");
  logins_->Check("bob", "guess", hash, [](const StatusOr<bool>&) {});
  EXPECT_EQ(Check("secret", hash), "right");
}

TEST_F(LoginsTest, AFullQueueRefusesACachedPasswordToo) {
  const std::string hash = HashOf("secret");
  ASSERT_EQ(Check("secret", hash), "right");
  for (size_t i = 0; i < Logins::kMaxWaitingOfOne; ++i) {
    logins_->Check("ann", "guess", hash, [](const StatusOr<bool>&) {});
  }
  for (const char* const password : {"secret", "guess"}) {
    Status status;
    logins_->Check("ann", password, hash, [&](const StatusOr<bool>& right) {
      status = right.status();
    });
    EXPECT_EQ(status, errors::TooManyRequests()) << password;
  }
  thread_->Halt();
}

// Measures CPU time, which the machine's load does not change.
TEST(LoginsOnThreadsTest, ACachedPasswordIsCheapUnlessAGuessIsRunning) {
  const std::string hash =
      HashPassword("secret", kDefaultBcryptCost, {}).value();
  const std::unique_ptr<Loop> first = NewThreadedLoop("login");
  const std::unique_ptr<Loop> second = NewThreadedLoop("login");
  const auto logins = std::make_shared<Logins>(
      std::vector<Loop*>{first.get(), second.get()},
      [](std::span<char> bytes) { std::ranges::fill(bytes, 'x'); },
      kDefaultBcryptCost);
  // Checks all concurrently; returns the CPU time until the last one's
  // response.
  const auto cost_of = [&](const std::vector<std::string>& passwords) {
    std::vector<std::future<std::clock_t>> ends;
    const std::clock_t began = std::clock();
    for (const std::string& password : passwords) {
      const auto end = std::make_shared<std::promise<std::clock_t>>();
      ends.push_back(end->get_future());
      logins->Check("ann", password, hash, [end](const StatusOr<bool>&) {
        end->set_value(std::clock());
      });
    }
    for (const auto& end : ends) end.wait();
    return ends.back().get() - began;
  };
  const std::clock_t bcrypt = cost_of({"guess"});
  EXPECT_LT(cost_of(std::vector<std::string>(200, "secret")), 20 * bcrypt);
  EXPECT_GT(cost_of({"guess", "secret"}), bcrypt / 3);
}

TEST_F(LoginsTest, TakesHashesOfGo) {
  EXPECT_TRUE(IsPassword(
      "abc123xyz",
      "$2a$12$R9h/cIPz0gi.URNNX3kh2OPST9/PgBkqquzi.Ss7KIUgO2t0jWMUW"));
}

TEST_F(LoginsTest, RefusesWhatBcryptWouldCutOff) {
  EXPECT_EQ(HashOf(std::string(73, 'x')),
            "Unknown: bcrypt: password length exceeds 72 bytes");
  EXPECT_EQ(
      HashOf(std::string("a\0b", 3)),
      "InvalidArgument: etcdserver: a password must not contain a zero byte");
  EXPECT_TRUE(HashOf(std::string(72, 'x')).starts_with("$2a$"));
}

// Neither one user's many clients nor many unknown names starve another user.
TEST_F(LoginsTest, UsersTakeTurns) {
  std::string order;
  const auto check = [&](const std::string& user) {
    logins_->Check(user, "wrong", user < "x" ? "hash" : "",
                   [&order, user](const StatusOr<bool>&) { order += user; });
  };
  for (int i = 0; i < 4; ++i) check("a");
  check("b");
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order, "abaaa");
  order.clear();
  for (const char* const user : {"x", "y", "z", "a", "a"}) check(user);
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order, "xayaz");
}

TEST_F(LoginsTest, RefusesWhenTooManyWait) {
  size_t refused = 0;
  const auto check = [&](const std::string& user, size_t times) {
    for (size_t i = 0; i < times; ++i) {
      logins_->Check(user, "x", "hash", [&](const StatusOr<bool>& right) {
        refused += right.status() == errors::TooManyRequests() ? 1 : 0;
      });
    }
  };
  check("a", Logins::kMaxWaitingOfOne + 3);
  EXPECT_EQ(refused, 3u);
  check("b", Logins::kMaxWaiting - Logins::kMaxWaitingOfOne);
  EXPECT_EQ(refused, 3u);
  check("c", 1);
  EXPECT_EQ(refused, 4u);
  thread_->Halt();
}

}  // namespace
}  // namespace strata::node
