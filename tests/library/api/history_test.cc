#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "strata/changes.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class HistoryTest : public ApiTest {
 protected:
  std::string History(std::string_view key,
                      const HistoryOptions& options = {}) {
    const auto history = db_->History(key, options);
    return history.ok() ? Join(*history)
                        : std::string(CodeName(history.status().code()));
  }
  std::string Changes(const ChangesOptions& options) {
    ChangeIterator changes = db_->Changes(options);
    std::string text = Join(changes);
    if (!changes.status().ok()) text += CodeName(changes.status().code());
    return text;
  }

  const Revision start_ = db_->revision();
};
INSTANTIATE_TEST_SUITE_P(, HistoryTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(HistoryTest, ListsPutsAndDeletesNewestFirst) {
  Put("a", "1");
  Put("ab", "other");
  const Revision deleted = Delete("a");
  Put("a", "2");
  Put("a", "3");
  EXPECT_EQ(History("a"), "a=3, a=2, a deleted, a=1");
  EXPECT_EQ(History("a", {.limit = 2}), "a=3, a=2");
  EXPECT_EQ(History("a", {.revision = deleted}), "a deleted, a=1");
  EXPECT_EQ(db_->History("a").value()[2].kv->mod_revision, deleted);
  EXPECT_EQ(History("never"), "");
  EXPECT_EQ(History(""), "InvalidArgument");
  EXPECT_EQ(History("a", {.revision = deleted + 100}), "OutOfRange");
}

TEST_P(HistoryTest, EndsWithTheValueAtTheCompactedRevision) {
  const Revision first = Put("a", "1");
  Put("a", "2");
  Put("gone", "1");
  const Revision compacted = Delete("gone");
  Put("a", "3");
  ASSERT_EQ(db_->Compact(compacted), Status::Ok());
  EXPECT_EQ(History("a"), "a=3, a=2");
  EXPECT_EQ(History("gone"), "");
  EXPECT_EQ(History("a", {.revision = first + 1}), "a=2");
  EXPECT_EQ(History("a", {.revision = first}), "");
  EXPECT_EQ(History("a", {.revision = first - 1}), "OutOfRange");
}

TEST_P(HistoryTest, AListedVersionCanBeReadAndRestored) {
  Put("a", "older");
  const Revision good = Put("a", "good");
  ASSERT_EQ(db_->Compact(Put("other", "1")), Status::Ok());
  Put("a", "bad");
  EXPECT_EQ(Text(db_->Get("a", good)), "a=good");
  EXPECT_EQ(Text(db_->Get("a", good - 1)), "OutOfRange");
  EXPECT_EQ(Text(db_->Get("other", good)), "OutOfRange");
  const UndoOptions one_key = {.begin = "a", .end = {"a\0", 2}};
  EXPECT_EQ(db_->Undo(good - 1, one_key).status().reason(), Reason::kCompacted);
  EXPECT_TRUE(db_->Undo(good, one_key).value().complete);
  EXPECT_EQ(Text(db_->Get("a")), "a=good");
}

TEST_P(HistoryTest, ABadPageTokenIsRefused) {
  Fill(3, "v");
  ChangeIterator page = db_->Changes({.after = start_, .limit = 2});
  Join(page);
  std::string token = page.next_page_token();
  EXPECT_EQ(Changes({.page_token = token}), Key(2) + "=v");
  EXPECT_EQ(Changes({.reverse = true, .page_token = token}), "InvalidArgument");
  EXPECT_EQ(Changes({.page_token = token.substr(1)}), "InvalidArgument");
  token[2] ^= 1;
  EXPECT_EQ(Changes({.page_token = token}), "InvalidArgument");
  EXPECT_EQ(Changes({.limit = -1}), "InvalidArgument");
}

TEST_P(HistoryTest, ChangesLeadFromOneRevisionToAnother) {
  const Revision first = Put("a/1", "x");
  ASSERT_TRUE(db_->Write(WriteBatch().Put("b", "y").Put("a/1", "z")).ok());
  const Revision third = Delete("a/1");
  const Revision last = Put("c", "w");
  EXPECT_EQ(Changes({.after = start_}), "a/1=x, b=y, a/1=z, a/1 deleted, c=w");
  EXPECT_EQ(Changes({.after = first, .until = third, .prev_kv = true}),
            "b=y, a/1=z (was x), a/1 deleted (was z)");
  EXPECT_EQ(Changes({.prefix = "a/", .after = first}), "a/1=z, a/1 deleted");
  EXPECT_EQ(Changes({.begin = "b", .end = "c", .after = start_}), "b=y");
  // Neither of these may wait for a change.
  EXPECT_EQ(Changes({.prefix = "none", .after = start_}), "");
  EXPECT_EQ(Changes({.after = last}), "");
  EXPECT_EQ(Changes({.after = last + 1}), "OutOfRange");
  EXPECT_EQ(Changes({.after = first, .until = last + 1}), "OutOfRange");
  EXPECT_EQ(Changes({.after = last, .until = first}), "InvalidArgument");

  ChangeIterator changes = db_->Changes({.after = third});
  Put("later", "v");
  EXPECT_EQ(changes.until(), last);
  ASSERT_TRUE(changes.Valid());
  EXPECT_EQ(changes->kv->key, "c");
  ChangeIterator moved = std::move(changes);
  moved.Next();
  moved.Next();
  EXPECT_FALSE(moved.Valid());
  EXPECT_EQ(Text(*moved), "=");
}

TEST_P(HistoryTest, CompactedChangesAreAnError) {
  const Revision first = Put("a", "1");
  if (start_ == Revision(1)) {
    EXPECT_EQ(Changes({}), "a=1");
  }
  const Revision deleted = Delete("a");
  Put("b", "1");
  ASSERT_EQ(db_->Compact(deleted), Status::Ok());
  EXPECT_EQ(Changes({}), "OutOfRange");
  EXPECT_EQ(Changes({.after = first}), "OutOfRange");
  EXPECT_EQ(Changes({.after = deleted}), "b=1");
}

TEST_P(HistoryTest, ChangesAreReadInPiecesAndNeverSkipped) {
  constexpr int kKeys = 60;
  Fill(kKeys, std::string(100'000, 'v'));
  // Returns whether the iterator reached the end.
  const auto complete = [](ChangeIterator* changes) {
    int read = 0;
    for (const WatchedChange& change : *changes) {
      EXPECT_EQ(change.kv->key, Key(read++));
    }
    EXPECT_EQ(changes->status().ok(), read == kKeys) << changes->status();
    return read == kKeys;
  };
  ChangeIterator all = db_->Changes({.after = start_});
  ChangeIterator overtaken = db_->Changes({.after = start_});
  ChangeIterator orphan = db_->Changes({.after = start_});
  EXPECT_TRUE(complete(&all));
  ASSERT_EQ(db_->Compact(Put("last", "v")), Status::Ok());
  // etcd sends up to 1000 revisions in one response.
  const bool may_be_buffered = IsClient();
  // A shared store's iterator holds the state that it began with.
  EXPECT_TRUE(!complete(&overtaken) || may_be_buffered ||
              TestedKind() == DbKind::kShared);
  store_.Destroy();
  EXPECT_TRUE(!complete(&orphan) || may_be_buffered);
}

TEST_P(HistoryTest, WithSkipGapsAReadOutlastsACompaction) {
  Fill(60, std::string(100'000, 'v'));
  const Revision last = Put("last", "v");
  ChangeIterator changes = db_->Changes({.keys_only = true, .skip_gaps = true});
  ASSERT_EQ(db_->Compact(last - 1), Status::Ok());
  int read = 0;
  for (; changes->kv->key == Key(read); changes.Next()) ++read;
  EXPECT_EQ(Join(changes), "last=");
  EXPECT_EQ(changes.status(), Status::Ok());
  EXPECT_TRUE(read == 60 || changes.gaps().at(0).oldest_revision == last - 1);
}

// Compacts at the first revision of a watch, just before the watch begins.
class CompactingDb : public MinimalDb {
 public:
  using MinimalDb::MinimalDb;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    STRATA_RETURN_IF_ERROR(Compact(request.start));
    return MinimalDb::Watch(request);
  }
};

TEST(DefaultChangesTest, ACompactionAtTheFirstRevisionIsNoticed) {
  const TestStore store(Access::kDirect);
  CompactingDb db(store.db());
  const Revision after = db.Put("a", "1")->revision;
  ASSERT_TRUE(db.Write(WriteBatch().Delete("a").Put("b", "1")).ok());
  EXPECT_EQ(db.Changes({.after = after}).status().code(), Code::kOutOfRange);
  // History starts again instead, from the new compacted revision.
  ASSERT_TRUE(db.Put("b", "2").ok());
  EXPECT_EQ(Join(db.History("b").value()), "b=2");
}

}  // namespace
}  // namespace strata::api_test
