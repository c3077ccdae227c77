// The cost of a call depends on what it returns and on recent changes, not on
// the size of the store. Each call of Db is made on a small and on a large
// store, and the records that it reads are counted (engine/index/read_probe.h).
// docs/limits.md lists the calls that are exempt.

#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "engine/index/read_probe.h"
#include "strata/db.h"

namespace strata::embed {
namespace {

// The keys under each of "big/" and "queue/". Even the large store has too few
// changes for the index to write a file by itself.
constexpr int kSmallStore = 1024;
constexpr int kLargeStore = 12 * kSmallStore;
constexpr KeyRange kBig = {"big/", "big0"};
constexpr KeyRange kFew = {"few/", "few0"};
constexpr KeyRange kQueue = {"queue/", "queue0"};

std::atomic<int64_t> records_read = 0;

// Flushes, merges and compactions are not a part of any call.
void CountUnlessBackground() {
  thread_local const bool background = [] {
    std::array<char, 16> name = {};
    pthread_getname_np(pthread_self(), name.data(), name.size());
    return std::string_view(name.data()) == "strata-flush";
  }();
  if (!background) ++records_read;
}

std::string NumberedKey(std::string_view prefix, int number) {
  return std::string(prefix) + std::to_string(1'000'000 + number);
}

// Takes a store through its states, and records the cost of each call in each.
class CostSurvey {
 public:
  explicit CostSurvey(int keys) : keys_(keys) { Open(); }

  std::map<std::string, int64_t> Run() {
    Load();
    MeasureAll("after the load");
    WriteOtherKeys();
    MeasureAll("with later changes in memory");
    Open();  // merges the view's revision and the later ones into one file
    MeasureAll("with later changes in a file");
    WriteOtherKeys();
    MeasureAll("with later changes in both");
    CHECK_OK(db_->Compact(loaded_ - keys_ / kBatch));
    MeasureAll("during a compaction");
    CHECK_OK(db_->Shrink());  // waits for it
    MeasureAll("after a compaction");
    Open(/*read_only=*/true);
    MeasureAll("read-only");
    return costs_;
  }

 private:
  static constexpr int kBatch = 4;

  void Open(bool read_only = false) {
    if (db_ != nullptr) CHECK_OK(db_->Close());
    DbOptions options;
    options.env = &env_;
    options.btree.initial_mmap_bytes = 1 << 20;
    options.batch_interval = std::chrono::hours(1);
    options.durability.mode = DurabilityMode::kNone;
    options.read_only = read_only_ = read_only;
    db_ = Db::Open("db", options).value();
  }

  // A queue of which two entries are left, then many keys, and among them a few
  // changes of three others.
  void Load() {
    for (const std::string_view prefix : {"queue/", "big/"}) {
      for (int first = 0; first < keys_; first += kBatch) {
        WriteBatch batch;
        for (int i = first; i < first + kBatch; ++i) {
          batch.Put(NumberedKey(prefix, i), std::string(i % 2 * 200, 'v'));
        }
        if (prefix == "big/" && first % (keys_ / 8) == 0) {
          batch.Put(NumberedKey("few/", first / (keys_ / 8) % 3), "v");
        }
        CHECK_OK(db_->Write(batch));
      }
      if (prefix != "queue/") continue;
      CHECK_OK(db_->DeleteRange(
          {.range = {kQueue.key, NumberedKey("queue/", keys_ - 2)}}));
    }
    loaded_ = db_->revision();
  }

  // Most are outside the ranges that are read, and their number grows with the
  // store. A few are inside.
  void WriteOtherKeys() {
    for (int i = 0; i < keys_ / 16; ++i) {
      CHECK_OK(db_->Put(NumberedKey("other/", i), "v"));
    }
    CHECK_OK(db_->DeleteRange({.range = {"other/", "other0"}}));
    const int middle = keys_ / 2 + ++rounds_;
    CHECK_OK(db_->Put(NumberedKey("big/", keys_ / 4), "again"));
    CHECK_OK(db_->Put(NumberedKey("big/", middle) + "+", "new"));
    CHECK_OK(db_->Delete(NumberedKey("big/", middle)));
    CHECK_OK(db_->Put(NumberedKey("queue/", keys_ + rounds_), "new"));
  }

  void Measure(const std::string& call, const std::function<void()>& run) {
    const int64_t before = records_read;
    run();
    costs_[call + ", " + state_] = records_read - before;
  }

  void MeasureAll(const std::string& state) {
    state_ = state + ", now";
    MeasureReads(db_.get());
    MeasureHistory();
    MeasureDiffs();
    MeasureTxns();
    if (!read_only_) MeasureWrites();
    state_ = state + ", in a view";
    const ReadView view = db_->NewView(loaded_).value();
    MeasureReads(&view);
  }

  template <typename Reader>
  void MeasureReads(Reader* reader) {
    const Revision recent = loaded_ - 2;
    const std::map<std::string, RangeRequest> ranges = {
        {"a page", {.range = kBig, .limit = 10}},
        {"the last page",
         {.range = kBig, .limit = 10, .sort_order = SortOrder::kDescend}},
        {"a page of keys", {.range = kBig, .limit = 10, .keys_only = true}},
        {"a page by bytes", {.range = kBig, .max_bytes = 1000}},
        {"a count", {.range = kBig, .count_only = true}},
        {"recently changed", {.range = kBig, .min_mod_revision = recent}},
        {"recently created", {.range = kBig, .min_create_revision = recent}},
        {"a few keys by value",
         {.range = kFew, .sort_target = SortTarget::kValue}},
        {"a queue", {.range = kQueue}},
        {"a queue's head", {.range = kQueue, .limit = 1}}};
    for (const auto& named : ranges) {
      Measure("Range of " + named.first,
              [&] { CHECK_OK(reader->Range(named.second)); });
    }
    Measure("Get", [&] { CHECK(reader->Get(NumberedKey("big/", 1)).value()); });
    Measure("Get of a missing key", [&] { CHECK(!reader->Get("c").value()); });
    for (const std::string_view prefix : {"big/", "queue/"}) {
      Measure("NewIterator of " + std::string(prefix), [&] {
        Iterator it = reader->NewIterator({.prefix = prefix});
        it.SeekToFirst();
        CHECK(it.Valid());
        it.SeekToLast();
        for (int i = 0; i < 10 && it.Valid(); ++i) it.Prev();
        it.Seek(NumberedKey(prefix, keys_ / 3));
        CHECK(it.Valid());
      });
    }
  }

  void MeasureHistory() {
    const Revision oldest = db_->GetStats()->oldest_revision;
    const auto changes = [&](const ChangesOptions& options, int most) {
      ChangeIterator it = db_->Changes(options);
      int count = 0;
      while (it.Valid() && ++count < most) it.Next();
      CHECK_OK(it.status());
      return count;
    };
    int few = 0;
    Measure("Changes of a few keys",
            [&] { few = changes({.prefix = "few/", .after = oldest}, 100); });
    CHECK_EQ(few, 8);
    Measure("Changes with prev_kv", [&] {
      changes({.prefix = "few/", .after = oldest, .prev_kv = true}, 100);
    });
    Measure("the few Changes of many keys",
            [&] { changes({.prefix = "big/", .after = loaded_}, 100); });
    Measure("the first Changes",
            [&] { changes({.after = loaded_ - 200, .until = loaded_}, 10); });
    Measure("History", [&] { CHECK_OK(db_->History(NumberedKey("few/", 0))); });
    Measure("Watch from the past", [&] {
      const auto watch =
          db_->Watch({.range = kFew, .start = oldest + 1}).value();
      for (int64_t left = few; left > 0;) {
        left -= std::ssize(watch->Next(Duration::max()).value()->changes);
      }
    });
    Measure("the state", [&] {
      CHECK_OK(db_->GetStats());
      CHECK_OK(db_->CurrentRevision());
      CHECK_OK(db_->NewView(oldest));
      CHECK_OK(db_->NewLocalView());
      CHECK_OK(db_->ListLeases());
      CHECK_OK(db_->Refresh());
    });
  }

  void MeasureDiffs() {
    const Revision oldest = db_->GetStats()->oldest_revision;
    const std::map<std::string, DiffOptions> diffs = {
        {"the few changes of many keys", {.prefix = "big/", .from = loaded_}},
        {"a few keys", {.prefix = "few/", .from = oldest}},
        {"a few old revisions", {.from = oldest + 1, .to = oldest + 4}},
        {"a queue", {.prefix = "queue/", .from = oldest}}};
    for (const auto& named : diffs) {
      Measure("Diff of " + named.first, [&] {
        DiffIterator it = db_->Diff(named.second);
        while (it.Valid()) it.Next();
        CHECK_OK(it.status());
      });
    }
    Measure("the first key of a Diff",
            [&] { CHECK(db_->Diff({.from = oldest}).Valid()); });
  }

  void MeasureTxns() {
    for (const bool writes : {false, !read_only_}) {
      Measure(writes ? "Txn with a write" : "Txn", [&] {
        TxnRequest txn;
        txn.compare.push_back({.range = kBig,
                               .result = CompareResult::kLess,
                               .target = CompareTarget::kMod,
                               .number = db_->revision().value()});
        txn.compare.push_back(
            {.range = kQueue, .result = CompareResult::kGreater});
        if (writes) txn.success.emplace_back(PutRequest{.key = "big/txn"});
        txn.success.emplace_back(RangeRequest{.range = kBig, .limit = 10});
        txn.success.emplace_back(RangeRequest{.range = kQueue, .limit = 1});
        CHECK_OK(db_->Txn(txn));
      });
      if (!read_only_) CHECK_OK(db_->Put("w", "v"));
    }
  }

  void MeasureWrites() {
    Measure("Put", [&] { CHECK_OK(db_->Put({.key = "w", .prev_kv = true})); });
    Measure("Update", [&] {
      CHECK_OK(db_->Update("w", [](auto) { return std::string("v"); }));
    });
    Measure("Write", [&] {
      CHECK_OK(db_->Write(WriteBatch().Put("x", "v").DeletePrefix("w")));
    });
    Measure("Delete", [&] { CHECK_OK(db_->Delete("x")); });
    Measure("DeleteRange of deleted keys", [&] {
      const std::string end = NumberedKey("queue/", keys_ - 2);
      CHECK_OK(db_->DeleteRange({.range = {kQueue.key, end}, .prev_kv = true}));
    });
    Measure("a lease's life", [&] {
      const LeaseId lease = db_->GrantLease(1000).value();
      CHECK_OK(db_->Put({.key = "leased", .lease = lease}));
      CHECK_OK(db_->KeepLeaseAlive(lease));
      CHECK_OK(db_->GetLease(lease));
      CHECK_OK(db_->RevokeLease(lease));
    });
  }

  const int keys_;
  FakeEnv env_;
  std::unique_ptr<Db> db_;
  bool read_only_ = false;
  Revision loaded_;  // the view's revision
  int rounds_ = 0;
  std::string state_;
  std::map<std::string, int64_t> costs_;
};

TEST(CostTest, NoCallCostsMoreInALargerStore) {
  engine::read_probe = CountUnlessBackground;
  const auto small = CostSurvey(kSmallStore).Run();
  const auto large = CostSurvey(kLargeStore).Run();
  engine::read_probe = nullptr;
  // Searches get deeper, and the keys fall differently into leaves and layers.
  // A call that reads every change of just the other keys exceeds this.
  constexpr int64_t kSlack = kLargeStore / 32;
  for (const auto& [call, cost] : large) {
    EXPECT_LE(cost, 2 * small.at(call) + kSlack) << call;
  }
  EXPECT_GT(large.at("Range of a page, after the load, now"), 10);
}

int64_t Count(auto iterator) { return std::ranges::distance(iterator); }

// Each key has 16 versions, and one author has 4 changes.
std::map<std::string, int64_t> CostsOfThePast(int keys, bool kept) {
  FakeEnv env;
  DbOptions options;
  options.env = &env;
  options.btree.initial_mmap_bytes = 1 << 20;
  options.durability.mode = DurabilityMode::kNone;
  auto db = Db::Open("db", options).value();
  CHECK_OK(db->Keep({"", kTtlMax}));
  for (int i = 0; i < 16 * keys; ++i) {
    CHECK_OK(db->By(i % (4 * keys) == 7 ? "rare" : "ann")
                 ->Put(NumberedKey("k/", i % keys), "v"));
  }
  if (kept) CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CHECK_OK(db->Close());
  options.read_only = true;  // so that no commit replaces the view
  db = Db::Open("db", options).value();
  const Revision then(int64_t{8} * keys);
  const std::string key = NumberedKey("k/", keys / 2);
  const Timestamp time = *db->Changes({.after = then})->time;
  const std::map<std::string, std::function<bool()>> calls = {
      {"RevisionAt", [&] { return db->RevisionAt(time).value() > then; }},
      {"a rare author",
       [&] {
         ChangeIterator changes = db->Changes({.reverse = true, .by = "rare"});
         return std::ranges::distance(changes) == 4;
       }},
      {"Get", [&] { return db->Get(key, then).value().has_value(); }},
      {"History", [&] { return db->History(key).value().size() == 16; }},
      {"the changes of one key",
       [&] { return Count(db->Changes({.prefix = key})) == 16; }},
      {"an author's changes of one key",
       [&] { return Count(db->Changes({.prefix = key, .by = "ann"})) == 16; }},
      {"a page",
       [&] { return Count(db->Changes({.after = then, .limit = 20})) == 20; }},
      {"a page in reverse",
       [&] {
         return Count(db->Changes(
                    {.until = then, .reverse = true, .limit = 20})) == 20;
       }},
      {"a short Diff",
       [&] { return Count(db->Diff({.from = then, .to = then + 9})) == 0; }},
      {"a narrow Diff",
       [&] {
         return Count(db->Diff({.prefix = key, .from = Revision(1)})) == 1;
       }},
      {"the first keys",
       [&] {
         return db->NewView(then)
                    ->Range(
                        {.range = {"k/", "k0"}, .limit = 10, .uncounted = true})
                    .value()
                    .size() == 10;
       }},
      {"the last key", [&] {
         Iterator at = db->NewIterator({.revision = then});
         at.SeekToLast();
         return at.Valid() && at.key() == NumberedKey("k/", keys - 1);
       }}};
  std::map<std::string, int64_t> costs;
  for (const auto& [name, call] : calls) {
    EXPECT_TRUE(call()) << name;
    records_read = 0;
    call();
    costs[name] = records_read;
  }
  return costs;
}

TEST(CostTest, QuestionsAboutThePastCostNoMoreInALongerHistory) {
  engine::read_probe = CountUnlessBackground;
  for (const bool kept : {false, true}) {
    const auto small = CostsOfThePast(kSmallStore, kept);
    for (const auto& [call, cost] : CostsOfThePast(kLargeStore, kept))
      EXPECT_LE(cost, 3 * small.at(call) + 32)
          << call << (kept ? ", kept" : "");
  }
  engine::read_probe = nullptr;
}

// Ten jobs exist at a time, and their names are scattered.
int64_t CostOfListingJobs(int jobs, bool reverse) {
  FakeEnv env;
  DbOptions options;
  options.env = &env;
  options.btree.initial_mmap_bytes = 1 << 20;
  options.durability.mode = DurabilityMode::kNone;
  const auto db = Db::Open("db", options).value();
  CHECK_OK(db->Keep({"", kTtlMax}));
  const auto name = [jobs](int i) {
    return NumberedKey("j/", i * 7919 % jobs);
  };
  for (int i = 0; i < jobs; ++i) {
    CHECK_OK(db->Write(
        WriteBatch().Put(name(i + 10), std::string(800, 'v')).Delete(name(i))));
  }
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->EraseCompacted());
  records_read = 0;
  int found = 0;
  Iterator at = db->NewIterator({.revision = Revision(jobs / 2)});
  for (reverse ? at.SeekToLast() : at.SeekToFirst(); at.Valid();
       reverse ? at.Prev() : at.Next())
    ++found;
  EXPECT_EQ(found, 10);
  return records_read;
}

TEST(CostTest, AKeptRangeSkipsTheKeysOfOtherTimes) {
  engine::read_probe = CountUnlessBackground;
  for (const bool reverse : {false, true}) {
    EXPECT_LE(CostOfListingJobs(kLargeStore, reverse),
              2 * CostOfListingJobs(kSmallStore, reverse));
  }
  engine::read_probe = nullptr;
}

}  // namespace
}  // namespace strata::embed
