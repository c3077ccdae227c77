#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "strata/transaction.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

using Names = std::vector<std::string_view>;

std::string Texts(const StatusOr<FoundRecords>& found) {
  if (!found.ok()) return std::string(CodeName(found.status().code()));
  return Join(*found);
}

class GetManyTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, GetManyTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(GetManyTest, ReturnsOneResultForEachKeyInOrder) {
  const Revision first = Put("b", "1");
  Put("a", "");
  Put("b", "2");
  Put("gone", "1");
  Delete("gone");
  const Names keys = {"b", "missing", "a", "gone", "b"};
  EXPECT_EQ(Texts(db_->GetMany(keys)), "b=2, (none), a=, (none), b=2");
  EXPECT_EQ(Texts(db_->GetMany(keys, first)),
            "b=1, (none), (none), (none), b=1");
  EXPECT_EQ(Texts(db_->GetMany({})), "");
  EXPECT_EQ(db_->GetMany(Names{"a", ""}).status().reason(), Reason::kEmptyKey);
  EXPECT_EQ(Texts(db_->GetMany(keys, db_->revision() + 1)), "OutOfRange");
  ASSERT_EQ(db_->Compact(first + 1), Status::Ok());
  EXPECT_EQ(db_->GetMany(keys, first).status().reason(), Reason::kCompacted);
}

TEST_P(GetManyTest, ATransactionSeesItsWritesAndDependsOnItsReads) {
  Put("a", "1");
  Put("b", "1");
  std::vector<std::string> seen;
  const auto body = [&](Transaction& txn) {
    txn.Put("own", "1");
    txn.Delete("a");
    seen.push_back(Texts(txn.GetMany(Names{"a", "b", "own", "new"})));
    const OutsideTransaction outside;
    if (seen.size() == 1) Put("b", "2");
    if (seen.size() == 2) Put("new", "1");
    return Status::Ok();
  };
  ASSERT_EQ(Transact(db_, body).status(), Status::Ok());
  EXPECT_EQ(seen, (std::vector<std::string>{"(none), b=1, own=1, (none)",
                                            "(none), b=2, own=1, (none)",
                                            "(none), b=2, own=1, new=1"}));
}

// A local store has these keys in several index files and in memory, and only
// the short values have copies there.
TEST_P(GetManyTest, AgreesWithGetAtEachRevision) {
  const bool reopens = IsLocal();
  const int count = reopens ? 6000 : 300;
  Random random(1);
  std::vector<std::string> keys;
  keys.reserve(count);
  for (int i = 0; i < count; ++i) keys.push_back(Key(i * 7 % count));
  std::vector<Revision> revisions;
  for (const int writes : {count, count / 3, count / 6}) {
    if (reopens) store_.Reopen();
    for (int i = 0; i < writes; i += 50) {
      WriteBatch batch;
      for (int j = 0; j < 50; ++j) {
        const std::string& key = keys[random.Below(count)];
        batch.Put(key, key + std::string(random.OneIn(4) ? 5000 : j, 'v'));
        if (random.OneIn(9)) batch.Delete(key);
      }
      ASSERT_EQ(store_.db()->Write(batch).status(), Status::Ok());
    }
    revisions.push_back(store_.db()->revision());
  }
  for (const Revision at : revisions) {
    const FoundRecords found =
        store_.db()->GetMany(Names(keys.begin(), keys.end()), at).value();
    ASSERT_EQ(found.size(), keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      const auto one = store_.db()->Get(keys[i], at).value();
      ASSERT_EQ(Text(found[i]), Text(one)) << keys[i] << " at " << at;
      if (one) {
        ASSERT_EQ((*found[i])->version, (*one)->version);
      }
    }
  }
}

}  // namespace
}  // namespace strata::api_test
