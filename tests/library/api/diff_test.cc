#include "strata/diff.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "library/client/diff.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

// "a:1>2 b:>new c:old> ", and the error.
std::string DiffText(DiffIterator diff) {
  std::string text;
  for (const KeyDiff& key : diff) {
    text.append(key.key()).append(":");
    if (key.before) text += (*key.before)->value;
    text += ">";
    if (key.after) text += (*key.after)->value;
    text += " ";
  }
  if (!diff.status().ok()) text += CodeName(diff.status().code());
  return text;
}

class DiffTest : public ApiTest {
 protected:
  std::string Diff(const DiffOptions& options) {
    return DiffText(db_->Diff(options));
  }

  const Revision start_ = db_->revision();
};
INSTANTIATE_TEST_SUITE_P(, DiffTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(DiffTest, ListsAddedRemovedAndChangedKeys) {
  const Revision old = db_->Write(WriteBatch()
                                      .Put("c", "1")
                                      .Put("b", "1")
                                      .Put("same", "1")
                                      .Put("untouched", "1"))
                           ->revision;
  Put("c", "2");
  Delete("b");
  Put("brief", "1");
  Delete("brief");
  Put("same", "2");
  Put("same", "1");
  const Revision now = Put("a", "1");
  EXPECT_EQ(Diff({.from = old}), "a:>1 b:1> c:1>2 ");
  EXPECT_EQ(Diff({.from = now, .to = old}), "a:1> b:>1 c:2>1 ");
  EXPECT_EQ(Diff({.begin = "c", .from = old, .rewritten = true}),
            "c:1>2 same:1>1 ");
  EXPECT_EQ(Diff({.from = now}), "");
  EXPECT_EQ(Diff({.begin = "c", .end = "a", .from = old}), "");
  EXPECT_EQ(Diff({.end = std::string_view("\0", 1), .from = old}), "");

  const DiffIterator diff = db_->Diff({.prefix = "c", .from = old});
  EXPECT_EQ(diff.from(), old);
  EXPECT_EQ(diff.to(), now);
  ASSERT_TRUE(diff.Valid() && diff->before && diff->after);
  EXPECT_EQ((*diff->before)->mod_revision, old);
  EXPECT_EQ((*diff->after)->version, 2);
}

TEST_P(DiffTest, AnotherLeaseIsADifference) {
  const Revision old = Put("a", "1");
  const LeaseId lease = db_->GrantLease(600).value();
  ASSERT_TRUE(db_->Put({.key = "a", .value = "1", .lease = lease}).ok());
  EXPECT_EQ(Diff({.from = old}), "a:1>1 ");
}

TEST_P(DiffTest, NeedsBothRevisions) {
  const Revision first = Put("a", "1");
  const Revision second = Put("a", "2");
  const Revision third = Delete("a");
  EXPECT_EQ(Diff({.from = third + 100}), "OutOfRange");
  EXPECT_EQ(Diff({.from = first, .to = third + 100}), "OutOfRange");
  ASSERT_EQ(db_->Compact(second), Status::Ok());
  EXPECT_EQ(db_->Diff({.from = first}).status().reason(), Reason::kCompacted);
  EXPECT_EQ(Diff({.from = third, .to = first}), "OutOfRange");
  EXPECT_EQ(Diff({}), "OutOfRange");
  EXPECT_EQ(Diff({.from = second}), "a:2> ");
}

TEST_P(DiffTest, AgreesWithAModel) {
  // Each key's value, and the revision that wrote it.
  using State = std::map<std::string, std::pair<std::string, Revision>>;
  std::vector<State> states(1);
  Random random(1);
  const auto any_key = [&] { return Key(static_cast<int>(random.Below(30))); };
  while (states.size() <= 60) {
    State state = states.back();
    const std::string key = any_key();
    if (state.contains(key) && random.OneIn(2)) {
      state.erase(key);
      Delete(key);
    } else {
      const std::string value = std::to_string(random.Below(2));
      state[key] = {value, Put(key, value)};
    }
    states.push_back(std::move(state));
  }
  for (int round = 0; round < 40; ++round) {
    const auto from = static_cast<int64_t>(random.Below(states.size()));
    const auto to = static_cast<int64_t>(random.Below(states.size()));
    const std::string begin = random.OneIn(2) ? any_key() : "";
    const std::string end = random.OneIn(2) ? any_key() : "";
    const bool rewritten = random.OneIn(2);
    std::string expected;
    for (int i = 0; i < 30; ++i) {
      if (Key(i) < begin || (!end.empty() && Key(i) >= end)) continue;
      const auto before = states[from][Key(i)];
      const auto after = states[to][Key(i)];
      if (rewritten ? before == after : before.first == after.first) continue;
      expected += Key(i) + ":" + before.first + ">" + after.first + " ";
    }
    ASSERT_EQ(Diff({.begin = begin,
                    .end = end,
                    .from = start_ + from,
                    .to = start_ + to,
                    .rewritten = rewritten}),
              expected)
        << round;
  }
}

TEST_P(DiffTest, ALongDiffIgnoresLaterWritesAndSkipsNothingSilently) {
  constexpr int kKeys = 300;
  Fill(kKeys, std::string(10'000, 'v'));
  for (const bool compacts : {false, true}) {
    DiffIterator diff = db_->Diff({.prefix = "k", .from = start_});
    const Revision later = Put(Key(kKeys - 1), std::string(10'000, 'w'));
    if (compacts) {
      ASSERT_EQ(db_->Compact(later), Status::Ok());
    }
    int count = 0;
    for (const KeyDiff& key : diff) {
      ASSERT_EQ(key.key(), Key(count++));
      ASSERT_LT((*key.after)->mod_revision, later);
    }
    const bool fails = compacts && !store_.holds_revisions();
    EXPECT_EQ(diff.status().reason() == Reason::kCompacted, fails);
    EXPECT_EQ(count < kKeys, fails) << diff.status();
  }
}

TEST_P(DiffTest, OutlivesItsDb) {
  if (!IsLocal() && !IsClient()) GTEST_SKIP() << "not applicable: reused Db";
  Fill(300, std::string(10'000, 'v'));
  DiffIterator diff = db_->Diff({.from = start_});
  const KeyDiff first = *diff;
  store_.Destroy();
  while (diff.Valid()) diff.Next();
  EXPECT_FALSE(diff.status().ok());
  EXPECT_EQ(first.key(), Key(0));
  EXPECT_EQ(diff->key(), "");
}

TEST(DiffOfOneKindTest, AReadOnlyDbKeepsItsStateAcrossARefresh) {
  if (!IsLocal()) GTEST_SKIP() << "not applicable: no local directory";
  const TestStore store(Access::kDirect);
  ASSERT_TRUE(store.db()->Put("a", "1").ok());
  const std::unique_ptr<Db> reader = store.OpenReadOnly();
  DiffIterator before = reader->Diff({});
  ASSERT_TRUE(store.db()->Put("a", "2").ok());
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(DiffText(reader->Diff({.from = before.to()})), "a:1>2 ");
  EXPECT_EQ(DiffText(std::move(before)), "a:>1 ");
}

TEST(DiffOfOneKindTest, AClientContinuesAtAMemberWithoutTheMethod) {
  if (!IsClient()) GTEST_SKIP() << "not applicable: no server";
  const TestStore store(Access::kDirect);
  auto* const db = static_cast<Client*>(store.db());
  const DiffOptions options = {.from = db->revision()};
  for (const char* key : {"a", "b", "c", "d"}) {
    ASSERT_TRUE(db->Put(key, std::string(600'000, 'v')).ok());
  }
  int pages = 0;
  const auto call = [&](std::string_view method,
                        std::string request) -> StatusOr<std::string> {
    if (method.ends_with("/Diff") && ++pages > 1) {
      return UnimplementedError("unknown service");
    }
    return db->Call(method, std::move(request));
  };
  DiffIterator diff = client::Diff(call, options, /*serializable=*/false);
  ASSERT_TRUE(db->Put("e", "later").ok());
  std::string keys;
  for (const KeyDiff& key : diff) keys += key.key();
  EXPECT_EQ(keys, "abcd") << diff.status();
}

}  // namespace
}  // namespace strata::api_test
