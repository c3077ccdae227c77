// Reads that skip most of a store return what reading all of it would.
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/store/diff_reader.h"
#include "engine/store/pinned_reader.h"
#include "engine/testing/index_bed.h"
#include "engine/testing/read_checks.h"

namespace strata::engine {
namespace {

class NarrowReadsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kKeys = 3000;

  static StoreOptions Options(Env* env) {
    StoreOptions options = testing::index_bed::MakeOptions(env, true);
    options.compaction_batch = 100;
    options.index_file.changes = 400;
    options.index_file.piece_bytes = 20'000;
    return options;
  }
  static std::string Key(uint64_t number) {
    return std::to_string(100'000 + number);
  }

  Store& store() { return *bed_.store(); }
  // Puts `count` keys from `first` on, in one revision.
  void Put(uint64_t first, uint64_t count = 1) {
    std::vector<std::string> keys;
    keys.reserve(count);
    const std::string value(count == 1 ? random_.Below(200) : 1, 'v');
    TxnRequest txn;
    for (uint64_t i = 0; i < count; ++i) {
      txn.success.emplace_back(
          PutRequest{.key = keys.emplace_back(Key(first + i)), .value = value});
    }
    CHECK_OK(store().Txn(txn));
    bed_.EndEntry();
  }
  void Change(int count) {
    for (int i = 0; i < count; ++i) {
      const uint64_t first = random_.Below(kKeys);
      const uint64_t keys = random_.OneIn(30) ? random_.Between(1, 200) : 1;
      if (random_.OneIn(3)) {
        CHECK_OK(
            store().DeleteRange({.range = {Key(first), Key(first + keys)}}));
        bed_.EndEntry();
      } else {
        Put(first, keys);
      }
    }
    if (random_.OneIn(3)) bed_.Work(std::chrono::milliseconds(40));
  }
  // More often a recent one.
  Revision ReadableRevision() {
    const Revision now = store().revision();
    const uint64_t span =
        now - std::max(store().compact_revision(), Revision(1));
    return now -
           static_cast<int64_t>(random_.Below(random_.Below(span + 1) + 1));
  }
  KeyRange AnyRange(uint64_t width) {
    const uint64_t first = random_.Below(kKeys);
    const std::string& begin = kept_.emplace_back(Key(first));
    if (random_.OneIn(5)) return {begin, ""};
    if (random_.OneIn(8)) return {begin, testing::index_bed::kAll};
    return {begin, kept_.emplace_back(Key(first + 1 + random_.Below(width)))};
  }
  int ReadAllChanges(const KeyRange& range) {
    return testing::CheckChangeReader(
        store(), std::array{range},
        {.from = Revision(2), .end = store().revision() + 1});
  }
  // The encoded KeyValues at both revisions, if they are not the same.
  using DiffRows = std::vector<std::pair<std::string, std::string>>;
  DiffRows DiffOfRanges(const DiffRequest& request) {
    std::map<std::string, std::pair<std::string, std::string>> keys;
    for (const bool after : {false, true}) {
      const auto all =
          store().Range({.range = request.range,
                         .revision = after ? request.to : request.from});
      for (const std::string_view row : all.value().kvs) {
        auto& rows = keys[std::string(DecodeKeyValue(row).value().key)];
        (after ? rows.second : rows.first) = row;
      }
    }
    DiffRows differing;
    for (const auto& [key, rows] : keys) {
      if (rows.first != rows.second) differing.push_back(rows);
    }
    return differing;
  }

  FakeEnv env_;
  testing::index_bed::Bed bed_{&env_, Options(&env_)};
  Random random_{1};
  std::deque<std::string> kept_;
};

TEST_F(NarrowReadsTest, APageIsAPartOfItsRange) {
  Put(0, kKeys);
  for (int round = 0; round < 300; ++round) {
    Change(5);
    if (round % 100 == 99) bed_.Compact(200);
    RangeRequest page = {
        .range = AnyRange(kKeys / 2),
        .limit = static_cast<int64_t>(random_.Below(4) * 5),
        .revision = ReadableRevision(),
        .sort_order = static_cast<SortOrder>(random_.Below(3)),
        .keys_only = random_.OneIn(3),
        .count_only = random_.OneIn(6),
        .max_bytes = random_.OneIn(3) ? random_.Below(500) : 0};
    if (random_.OneIn(3)) page.min_mod_revision = ReadableRevision();
    if (random_.OneIn(5)) page.min_create_revision = ReadableRevision();
    ASSERT_TRUE(testing::PageAgrees(store(), page)) << round;
  }
}

TEST_F(NarrowReadsTest, ADiffHasWhatDiffersBetweenTwoRanges) {
  Put(0, kKeys);
  for (int round = 0; round < 200; ++round) {
    Change(5);
    if (round % 20 == 0) {  // a queue
      Put(kKeys + 1000 + 10 * round, 200);
      CHECK_OK(store().DeleteRange(
          {.range = {Key(kKeys + 1000), Key(kKeys + 1190 + 10 * round)}}));
      bed_.EndEntry();
    }
    DiffRequest request = {.range = AnyRange(2 * kKeys),
                           .from = ReadableRevision(),
                           .to = ReadableRevision(),
                           .rewritten = true,
                           .max_bytes = random_.Below(3000)};
    if (random_.OneIn(2))
      request.to = std::min(request.from + 5, store().revision());
    const DiffRows expected = DiffOfRanges(request);
    const auto pin = store().Pin();
    const auto diff = DiffReader::New(*pin, request).value();
    if (round % 50 == 49) bed_.Compact(100);
    DiffRows found;
    while (!diff->done()) {
      ASSERT_EQ(diff->Step(1 + random_.Below(300)).status(), Status::Ok());
      // Besides the limits: one key, and the keys of one step of the walk.
      ASSERT_LT(diff->memory_bytes(), 2 * request.max_bytes + 12'000);
      for (const DiffRow& row : diff->TakeRows()) {
        found.emplace_back(row.before, row.after);
      }
      if (random_.OneIn(50)) Change(1);
    }
    ASSERT_EQ(found, expected) << round;
  }
}

TEST_F(NarrowReadsTest, ACompareFindsTheOneKeyThatHasChanged) {
  Put(0, kKeys);
  for (int round = 0; round < 100; ++round) {
    Change(3);
    const bool by_mod = random_.OneIn(2);
    const Revision bound = round % 10 == 0 ? Revision(0) : ReadableRevision();
    TxnRequest txn;
    txn.compare.push_back(
        {.range = AnyRange(300),
         .result = CompareResult::kLess,
         .target = by_mod ? CompareTarget::kMod : CompareTarget::kCreate,
         .number = bound.value()});
    const RangeResult all =
        store().Range({.range = txn.compare[0].range}).value();
    Revision last;
    for (const std::string_view row : all.kvs) {
      const KeyValue kv = DecodeKeyValue(row).value();
      last = std::max(last, by_mod ? kv.mod_revision : kv.create_revision);
    }
    ASSERT_EQ(store().Txn(txn)->succeeded, last < bound) << round;
  }
}

TEST_F(NarrowReadsTest, ChangesOfSomeKeysAreThoseOfAScan) {
  Put(0, kKeys);
  int narrowed = 0;
  for (int round = 0; round < 200; ++round) {
    Change(15);
    if (round % 30 == 29) bed_.Compact(400);
    std::vector<KeyRange> ranges = {AnyRange(100)};
    while (random_.OneIn(2)) ranges.push_back(AnyRange(600));
    const ChangeRequest request = {
        .from =
            round % 30 == 29 ? store().compact_revision() : ReadableRevision(),
        .end = store().revision() + 1 - static_cast<int64_t>(random_.Below(20)),
        .max_changes = random_.Between(1, 100),
        .max_bytes = random_.Between(1, 10'000)};
    const int steps = testing::CheckChangeReader(store(), ranges, request, [&] {
      if (random_.OneIn(10)) Change(1);
    });
    ASSERT_GE(steps, 0) << round;
    narrowed += steps;
  }
  EXPECT_GT(narrowed, 100);
}

TEST_F(NarrowReadsTest, ALongHistoryOfOneKeyIsListedInParts) {
  for (int i = 0; i < 2500; ++i) Put(0);
  // A thousand are listed. A scan is as good for the rest.
  EXPECT_EQ(ReadAllChanges({Key(0), ""}), 1);
}

TEST_F(NarrowReadsTest, ManyChangesAreListedInParts) {
  Put(40'000, 80'000);
  for (uint64_t i = 0; i < 340; ++i) Put(i * 7 % 340 * 100, 100);
  // The first half is listed. A scan is as good for the rest.
  EXPECT_NEAR(ReadAllChanges({Key(0), Key(40'000)}), 17, 1);
}

// The watch hub shares the events of such a revision between all watchers.
TEST_F(NarrowReadsTest, ALargeRevisionIsReadWhole) {
  Put(0, 1000);
  for (uint64_t i = 0; i < 200; ++i) Put(kKeys);
  const ChangeRequest request = {.from = Revision(2), .end = Revision(200)};
  for (const uint64_t keys : {limits::kMaxTxnOps, limits::kMaxTxnOps + 1}) {
    ChangeReader reader(std::array{KeyRange{Key(0), Key(keys)}});
    EXPECT_EQ(reader.Read(store(), request)->changes.size(),
              keys > limits::kMaxTxnOps ? 1000 : keys);
  }
}

TEST_F(NarrowReadsTest, ChangesAreReadDespiteADamagedIndex) {
  for (uint64_t i = 0; i < 1000; ++i) Put(i);
  bed_.Work(std::chrono::seconds(2));
  const std::vector<std::string> files =
      env_.List(testing::index_bed::kDirectory).value();
  for (const std::string& file : files) {
    env_.FlipBit(JoinPath(testing::index_bed::kDirectory, file), 10, 0);
  }
  EXPECT_EQ(ReadAllChanges({Key(0), Key(10)}), 0);
  bed_.Work(std::chrono::seconds(2));
  EXPECT_EQ(store().stats().index_rebuilds, 1u);
  EXPECT_EQ(ReadAllChanges({Key(0), Key(10)}), 1);
}

}  // namespace
}  // namespace strata::engine
