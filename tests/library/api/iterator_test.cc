#include "strata/iterator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <iterator>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/key_value.h"
#include "strata/sources.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

static_assert(std::ranges::input_range<Iterator>);
static_assert(std::ranges::input_range<ChangeIterator>);

class IteratorTest : public ApiTest {
 protected:
  void PutKeys(std::initializer_list<std::string_view> keys) {
    WriteBatch batch;
    for (const std::string_view key : keys) batch.Put(key, "v");
    ASSERT_TRUE(db_->Write(batch).ok());
  }
};
INSTANTIATE_TEST_SUITE_P(, IteratorTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(IteratorTest, SeeksAndSteps) {
  PutKeys({"b", "d", "f"});
  Iterator it = db_->NewIterator();
  EXPECT_FALSE(it.Valid());
  EXPECT_EQ(it.revision(), db_->revision());
  it.Seek("c");
  EXPECT_EQ(it.key(), "d");
  EXPECT_EQ(it.value(), "v");
  EXPECT_EQ(it->version, 1);
  it.Prev();
  EXPECT_EQ(it.key(), "b");
  it.SeekForPrev("e");
  EXPECT_EQ(it.key(), "d");
  it.Seek(it.key());
  EXPECT_EQ(it.key(), "d");
  it.SeekForPrev(it.key());
  it.Next();
  EXPECT_EQ(it.key(), "f");
  it.Next();
  EXPECT_FALSE(it.Valid());
  it.SeekToLast();
  EXPECT_EQ(it.key(), "f");
  it.SeekToFirst();
  EXPECT_EQ(it.key(), "b");
  it.SeekForPrev("a");
  EXPECT_FALSE(it.Valid());
  it.SeekForPrev("");
  EXPECT_FALSE(it.Valid());
  EXPECT_EQ(it.status(), Status::Ok());
}

TEST_P(IteratorTest, OptionsSelectKeysAndAreCopied) {
  PutKeys({"a", "b/1", "b/2", "b/3", "c"});
  EXPECT_EQ(Join(db_->NewIterator({.begin = "b/3"})), "b/3=v, c=v");
  EXPECT_EQ(Join(db_->NewIterator({.end = "b/2"})), "a=v, b/1=v");
  EXPECT_EQ(Join(db_->NewIterator({.begin = "c", .end = "a"})), "");
  EXPECT_EQ(Join(db_->NewIterator({.prefix = "a", .keys_only = true})), "a=");
  std::string prefix = "b/";
  Iterator it = db_->NewIterator({.prefix = prefix, .begin = "b/2"});
  prefix = "zz";
  EXPECT_EQ(Join(it), "b/2=v, b/3=v");
  it.Seek("a");
  EXPECT_EQ(it.key(), "b/2");
  it.SeekForPrev("z");
  EXPECT_EQ(it.key(), "b/3");
}

TEST_P(IteratorTest, ALoopStartsAtThePositionOrAtTheEdge) {
  PutKeys({"a", "b", "c"});
  Iterator it = db_->NewIterator();
  EXPECT_EQ(Join(it.Reversed()), "c=v, b=v, a=v");
  EXPECT_EQ(Join(it), "a=v, b=v, c=v");
  it.Seek("b");
  EXPECT_EQ(Join(it.Reversed()), "b=v, a=v");
  for (const KeyValue& kv : it) {
    if (kv.key == "b") break;
  }
  EXPECT_EQ(Join(it), "b=v, c=v");
  it.Seek("z");
  EXPECT_EQ(Join(it), "");
}

TEST_P(IteratorTest, ReadsManyPagesAtOneRevision) {
  constexpr int kKeys = 600;
  Fill(kKeys, std::string(5000, 'v'));
  Iterator it = db_->NewIterator();
  int i = 0;
  for (const KeyValue& kv : it) {
    if (i == 0) {
      ASSERT_TRUE(db_->Write(WriteBatch().DeletePrefix("k").Put("z", "")).ok());
    }
    ASSERT_EQ(kv.key, Key(i++));
    ASSERT_EQ(kv.value.size(), 5000);
  }
  EXPECT_EQ(i, kKeys);
  for (const KeyValue& kv : it.Reversed()) ASSERT_EQ(kv.key, Key(--i));
  EXPECT_EQ(i, 0);
  EXPECT_EQ(it.status(), Status::Ok());

  Iterator past = db_->NewIterator({.revision = it.revision()});
  past.SeekToFirst();
  const Record kept = Record::Copy(*past);
  past.SeekToLast();
  EXPECT_EQ(past.key(), Key(kKeys - 1));
  EXPECT_EQ(kept->key, Key(0));
}

TEST_P(IteratorTest, ABadRevisionIsInTheStatusAndStays) {
  const Revision first = Put("a", "1");
  const Revision second = Put("a", "2");
  ASSERT_EQ(db_->Compact(second), Status::Ok());
  for (const Revision revision : {first, second + 1}) {
    EXPECT_EQ(db_->NewView(revision).status().code(), Code::kOutOfRange);
    Iterator it = db_->NewIterator({.revision = revision});
    EXPECT_EQ(Join(it), "");
    it.SeekToLast();
    EXPECT_FALSE(it.Valid());
    EXPECT_EQ(it.status().code(), Code::kOutOfRange);
    EXPECT_EQ(it.revision(), Revision());
  }
}

// NOLINTBEGIN(bugprone-use-after-move)
TEST_P(IteratorTest, MisuseIsHarmless) {
  PutKeys({"a", "b"});
  Iterator it = db_->NewIterator();
  it.Next();
  it.Prev();
  EXPECT_FALSE(it.Valid());
  EXPECT_EQ(Text(*it), "=");
  it.SeekToFirst();
  Iterator moved = std::move(it);
  EXPECT_EQ(Join(moved), "a=v, b=v");
  EXPECT_EQ(Join(it), "");
  EXPECT_EQ(it.status().code(), Code::kFailedPrecondition);

  ReadView view = db_->NewView().value();
  const ReadView taken = std::move(view);
  EXPECT_EQ(Text(view.Get("a")), "FailedPrecondition");
  EXPECT_EQ(view.NewIterator().status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(Text(taken.Get("")), "InvalidArgument");
}
// NOLINTEND(bugprone-use-after-move)

TEST_P(IteratorTest, OutlivesItsDb) {
  Fill(300, std::string(20'000, 'v'));
  const ReadView view = db_->NewView().value();
  Iterator closed = db_->NewIterator();
  Iterator destroyed = db_->NewIterator();
  closed.SeekToFirst();
  destroyed.SeekToLast();
  const auto fails = [&](Iterator* it, auto&& range) {
    int read = 0;
    for (const KeyValue& kv : range) {
      EXPECT_TRUE(kv.value == std::string(20'000, 'v'));
      ++read;
    }
    EXPECT_GT(read, 0);
    EXPECT_LT(read, 300);
    EXPECT_FALSE(it->status().ok());
    EXPECT_FALSE(view.Get(Key(0)).ok());
  };
  ASSERT_EQ(store_.Close(), Status::Ok());
  fails(&closed, closed);
  EXPECT_FALSE(db_->NewIterator().status().ok());
  store_.Destroy();
  fails(&destroyed, destroyed.Reversed());
}

TEST_P(IteratorTest, AViewReadsOneRevision) {
  const Revision first = Put("a", "1");
  const ReadView view = db_->NewView().value();
  const Revision second = Put("a", "2");
  Put("b", "1");
  EXPECT_EQ(view.revision(), first);
  EXPECT_EQ(Text(view.Get("a")), "a=1");
  EXPECT_EQ(Text(view.Get("b")), "(none)");
  EXPECT_EQ(Join(view.NewIterator({.revision = first})), "a=1");
  const RangeResult all = view.Range({.range = {"a", "z"}}).value();
  EXPECT_EQ(all.count, 1);
  EXPECT_EQ(all.revision, first);
  EXPECT_EQ(view.Range({.range = {"a"}, .revision = second}).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(view.NewIterator({.revision = second}).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(Join(db_->NewView(second)->NewIterator()), "a=2");
}

TEST_P(IteratorTest, AViewSurvivesACompactionOnlyIfEmbedded) {
  Put("a", "1");
  const ReadView view = db_->NewView().value();
  Iterator it = db_->NewIterator();
  ASSERT_EQ(db_->Compact(Put("a", "2")), Status::Ok());
  EXPECT_EQ(Text(db_->Get("a", view.revision())), "OutOfRange");
  const bool held = store_.holds_revisions();
  EXPECT_EQ(Text(view.Get("a")), held ? "a=1" : "OutOfRange");
  EXPECT_EQ(Join(it), held ? "a=1" : "");
  EXPECT_EQ(it.status().code(), held ? Code::kOk : Code::kOutOfRange);
}

TEST_P(IteratorTest, ThreadsShareAViewWhileTheDbChangesAndCloses) {
  Fill(50, "old");
  const ReadView view = db_->NewView().value();
  std::atomic<int> scans = 0;
  std::atomic<int> ended = 0;
  const auto scan = [&] {
    for (;; ++scans) {
      Iterator it = view.NewIterator();
      const auto old = std::ranges::count(it, "old", &KeyValue::value);
      if (!it.status().ok()) break;
      EXPECT_EQ(old, 50);
    }
    ++ended;
  };
  std::thread one(scan);
  std::thread two(scan);
  while (scans < 20 && ended == 0) {
    Fill(50, "new");
    if (store_.holds_revisions()) {
      EXPECT_EQ(db_->Compact(db_->revision()), Status::Ok());
    }
  }
  EXPECT_EQ(ended, 0);
  EXPECT_EQ(store_.Close(), Status::Ok());
  one.join();
  two.join();
}

TEST(EmbeddedViewTest, SpaceIsFreedWhenTheLastUserOfAViewIsGone) {
  if (!IsLocal()) GTEST_SKIP() << "not applicable: not local";
  const TestStore store(Access::kDirect,
                        {.batch_interval = std::chrono::milliseconds(1)});
  Db* const db = store.db();
  const auto flushed = [&] { return db->GetStats()->unflushed_bytes == 0; };
  ASSERT_TRUE(db->Put("big", std::string(1'000'000, 'v')).ok());
  auto it = std::make_unique<Iterator>(db->NewView()->NewIterator());
  ASSERT_EQ(db->Compact(db->Delete("big")->revision), Status::Ok());
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(db->Put("other", "v").ok());
    ASSERT_TRUE(Eventually(flushed));
  }
  EXPECT_GT(db->GetStats()->live_bytes, 1'000'000);
  it->SeekToFirst();
  EXPECT_EQ(it->value().size(), 1'000'000);
  it = nullptr;
  EXPECT_TRUE(Eventually([&] { return db->GetStats()->live_bytes < 500'000; }));
}

// Has the keys "1000000" and up, and counts the keys that etcd would load.
class SortingSource : public ViewSource {
 public:
  explicit SortingSource(int keys) {
    for (int i = 0; i < keys; ++i) {
      keys_.push_back(std::to_string(1'000'000 + i));
      encoded_.push_back(engine::EncodeKeyValue({.key = keys_.back()}));
    }
  }

  Revision revision() const override { return Revision(1); }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    const auto index = [&](std::string_view key) -> int64_t {
      return std::lower_bound(keys_.begin(), keys_.end(), key) - keys_.begin();
    };
    const int64_t begin = index(request.range.key);
    const int64_t end = request.range.open_ended() ? std::ssize(keys_)
                                                   : index(request.range.end);
    const int64_t size = std::min(end - begin, request.limit);
    const bool descending = request.sort_order == SortOrder::kDescend;
    RangeResult result;
    result.count = end - begin;
    result.more = size < result.count;
    for (int64_t i = 0; i < size; ++i) {
      result.kvs.push_back(encoded_[descending ? end - 1 - i : begin + i]);
    }
    loaded += descending ? result.count : size;
    largest_page = std::max(largest_page, size);
    return result;
  }

  mutable int64_t loaded = 0;
  mutable int64_t largest_page = 0;

 private:
  std::vector<std::string> keys_;
  std::vector<std::string> encoded_;
};

TEST(DefaultPagesTest, AReverseScanIsLinearAndPagesAreBounded) {
  constexpr int kKeys = 100'000;
  const auto source = std::make_shared<SortingSource>(kKeys);
  Iterator it(source, {});
  int next = kKeys;
  for (const KeyValue& kv : it.Reversed()) {
    ASSERT_EQ(kv.key, std::to_string(1'000'000 + --next));
  }
  EXPECT_EQ(next, 0);
  EXPECT_LT(source->loaded, 5 * kKeys);  // 15 * kKeys if each page sorts all
  EXPECT_LE(source->largest_page, 4096);
}

}  // namespace
}  // namespace strata::api_test
