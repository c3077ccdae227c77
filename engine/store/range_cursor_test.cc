#include "engine/read/range_cursor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "engine/index/read_probe.h"
#include "engine/store/pinned_reader.h"
#include "engine/testing/index_bed.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::index_bed::Bed;
using testing::index_bed::kAll;
using testing::index_bed::kDirectory;

using Model = std::map<std::string, std::string>;
using Pairs = std::vector<std::pair<std::string, std::string>>;

StoreOptions WithCache(Env* env) {
  StoreOptions options =
      testing::index_bed::MakeOptions(env, /*index_files=*/true);
  options.cache_bytes = 1 << 20;
  options.index_file.write_on_close = true;  // for the shortcuts
  return options;
}

// A store, and what it held at each revision.
class RangeCursorTest : public ::testing::Test {
 protected:
  Store* store() { return bed_.store(); }

  // One revision that puts, or with an empty value deletes, each key.
  void Write(const Model& changes) {
    Model next = models_.rbegin()->second;
    TxnRequest txn;
    for (const auto& [key, value] : changes) {
      if (value.empty()) {
        txn.success.emplace_back(DeleteRangeRequest{.range = {key, {}}});
        next.erase(key);
      } else {
        txn.success.emplace_back(PutRequest{.key = key, .value = value});
        next[key] = value;
      }
    }
    models_[store()->Txn(txn).value().revision] = std::move(next);
    bed_.EndEntry();
  }

  std::string RandomKey() { return "k" + std::to_string(random_.Below(400)); }

  // Revisions of all sizes, with rows of all sizes.
  void WriteRandomly() {
    Model changes;
    for (uint64_t i = random_.OneIn(2) ? 0 : random_.Below(40); i < 40;
         i += random_.OneIn(8) ? 40 : 1) {
      const size_t padding = random_.Below(random_.OneIn(30) ? 3000 : 30);
      changes[RandomKey()] = random_.OneIn(4) ? ""
                                              : std::to_string(random_.Next()) +
                                                    std::string(padding, 'v');
    }
    Write(changes);
  }

  void FlipInIndexFiles() {
    const auto names = env_.List(kDirectory);
    if (!names.ok()) return;
    for (const std::string& name : *names) {
      const std::string path = JoinPath(kDirectory, name);
      const size_t size = ReadFile(&env_, path, 1 << 30).value().size();
      if (size > 0) env_.FlipBit(path, random_.Below(size), 0);
    }
  }

  // Reads [begin, end) page by page, and calls `between` after each page.
  static StatusOr<Pairs> Walk(
      RangeCursor* cursor, std::string begin, std::string end, bool reverse,
      const std::function<void(const std::vector<KeyValue>&)>& between,
      size_t expected_keys = 0) {
    cursor->Restart(expected_keys);
    Pairs pairs;
    std::vector<KeyValue> page;
    for (bool more = true; more;) {
      ASSIGN_OR_RETURN(more, cursor->Read({begin, end}, reverse, &page));
      between(page);
      for (const KeyValue& kv : page) pairs.emplace_back(kv.key, kv.value);
      if (more && reverse) end = page.back().key;
      if (more && !reverse) begin = std::string(page.back().key) + '\0';
    }
    if (reverse) std::ranges::reverse(pairs);
    return pairs;
  }

  StatusOr<Pairs> WalkAll(
      bool reverse,
      const std::function<void(const std::vector<KeyValue>&)>& between) {
    const auto reader = store()->Pin();
    RangeCursor cursor(reader->keyspace(), reader->revision(),
                       /*keys_only=*/false);
    return Walk(&cursor, "k", std::string(kAll), reverse, between);
  }

  // Empty if the key is missing.
  std::string Get(std::string_view key, Revision at = {}) {
    return std::string(store()->CopyKey(key, at).value().kv.value);
  }

  FakeEnv env_;
  Bed bed_{&env_, WithCache(&env_)};
  Random random_{1};
  std::map<Revision, Model> models_ = {{Revision(1), {}}};
};

// Between pages the store writes, flushes, replaces its index file, rebuilds a
// damaged one, compacts past the cursor's revision and shrinks.
TEST_F(RangeCursorTest, MatchesAModelWhileTheStoreChanges) {
  const auto disturb = [this](const std::vector<KeyValue>&) {
    WriteRandomly();
    if (random_.OneIn(10)) bed_.Compact(static_cast<int64_t>(random_.Below(9)));
    if (random_.OneIn(20)) store()->Shrink(nullptr, [](const auto&) {});
    if (random_.OneIn(10)) FlipInIndexFiles();
    bed_.Work(milliseconds(random_.OneIn(3) ? 110 : 1));
  };
  for (int round = 0; round < 80; ++round) {
    const auto reader = store()->Pin();
    models_.erase(models_.begin(), models_.lower_bound(reader->compacted()));
    const auto& [at, model] =
        *std::next(models_.begin(), random_.Below(models_.size()));
    const std::string begin = random_.OneIn(2) ? "k" : RandomKey();
    const std::string end =
        std::max(begin + "0", random_.OneIn(2) ? "l" : RandomKey());
    const bool keys_only = random_.OneIn(5);
    Pairs expected(model.lower_bound(begin), model.lower_bound(end));
    for (auto& [key, value] : expected) {
      if (keys_only) value.clear();
    }
    auto cursor = reader->keyspace()->cursors.Take(at, keys_only);
    const auto got = Walk(cursor.get(), begin, end, round % 2 == 1, disturb,
                          /*expected_keys=*/round / 2);
    ASSERT_TRUE(got.ok()) << round << ": " << got.ToString();
    ASSERT_EQ(*got, expected) << round;
    reader->keyspace()->cursors.Return(std::move(cursor));
    for (const auto& [key, value] : models_.rbegin()->second) {
      ASSERT_EQ(store()->CopyKey(key, Revision()).value().kv.value, value);
    }
  }
  EXPECT_GT(store()->stats().index_rebuilds, 0u);
  EXPECT_GT(store()->compact_revision(), Revision(1));
}

// Values of one size, so that a stale place often holds another whole row.
TEST_F(RangeCursorTest, GetsMatchAModelWhateverWasGuessed) {
  const auto key = [this] { return "k" + std::to_string(random_.Below(30)); };
  for (int round = 0; round < 1500; ++round) {
    const std::string value =
        std::to_string(1000 + round) + std::string(200, 'v');
    Write({{key(), random_.OneIn(3) ? "" : value}});
    if (random_.OneIn(60)) bed_.Compact(static_cast<int64_t>(random_.Below(9)));
    if (random_.OneIn(200)) store()->Shrink(nullptr, [](const auto&) {});
    if (random_.OneIn(300)) FlipInIndexFiles();
    bed_.Work(milliseconds(random_.OneIn(5) ? 110 : 1));
    models_.erase(models_.begin(),
                  models_.lower_bound(store()->compact_revision()));
    for (int read = 0; read < 6; ++read) {
      const auto& [at, model] = *std::next(
          models_.rbegin(), read % 2 == 0 ? 0 : random_.Below(models_.size()));
      const std::string name = key();
      ASSERT_EQ(Get(name, at), model.contains(name) ? model.at(name) : "")
          << round;
      if (!random_.OneIn(50)) continue;
      const auto reader = store()->Pin();
      RangeCursor cursor(reader->keyspace(), at, /*keys_only=*/false);
      ASSERT_EQ(Walk(&cursor, "k", "l", false, [](const auto&) {}).value(),
                Pairs(model.begin(), model.end()));
    }
  }
}

TEST_F(RangeCursorTest, AFirstGetReadsTwoLinesOfTheIndexAndItsRow) {
  const std::string value(200, 'v');
  Model keys;
  for (int i = 0; i < 500; ++i) keys["k" + std::to_string(i)] = value;
  Write(keys);
  bed_.Work(seconds(1));
  static size_t reads;
  read_probe = [] { ++reads; };
  size_t short_gets = 0;
  for (const auto& [key, expected] : keys) {
    reads = 0;
    EXPECT_EQ(Get(key), expected);
    short_gets += reads == 3 ? 1 : 0;
  }
  read_probe = nullptr;
  EXPECT_GT(short_gets, keys.size() * 85 / 100);
}

// Some of these keys share a line and a tag, and the other key's row is erased.
TEST_F(RangeCursorTest, AWrongGuessIsNeitherAResultNorDamage) {
  Model keys;
  Model deletes;
  for (int i = 0; i < 3000; ++i) {
    const std::string key = "k" + std::to_string(i);
    keys[key] = key + std::string(200, 'v');
    if (i % 10 == 0) deletes[key] = "";
  }
  Write(keys);
  bed_.Work(seconds(5));
  Write(deletes);
  bed_.Compact(0);
  bed_.Work(seconds(5));
  const auto count_wrong = [&] {
    return std::ranges::count_if(keys, [&](const auto& pair) {
      return Get(pair.first) !=
             (deletes.contains(pair.first) ? "" : pair.second);
    });
  };
  EXPECT_EQ(count_wrong(), 0);
  const planted::Scope bug("rows/trust_guess");
  EXPECT_GT(count_wrong(), 0);
}

TEST_F(RangeCursorTest, AShortcutDoesNotReviveAKeyWhoseDeleteIsCompacted) {
  const std::string value(200, 'v');
  Model keys;
  for (int i = 0; i < 100; ++i) keys["k" + std::to_string(i)] = value;
  Write(keys);
  bed_.Work(seconds(1));
  ASSERT_EQ(Get("k5"), value);
  // Keeps the row's page from being overwritten.
  const RangeResult pinned = store()->Range({.range = {"k5", {}}}).value();
  Write({{"k5", ""}});
  Write({{"other", value}});
  bed_.Compact(0);
  bed_.Work(seconds(1));
  store()->PurgeIndex([](const Status& status) { CHECK_OK(status); });
  bed_.Work(seconds(5));
  EXPECT_EQ(Get("k5"), "");
}

// Their rows have the same checksum and revision too.
TEST_F(RangeCursorTest, KeysWithTheSameCrcAreKeptApart) {
  std::map<uint32_t, std::string> by_crc;
  std::string twin;
  do {
    twin = "k" + std::to_string(random_.Next() | uint64_t{3} << 62);
  } while (by_crc.emplace(crc32c::Value(twin), twin).second);
  const std::string key = by_crc[crc32c::Value(twin)];
  const std::string value(200, 'v');
  const Model both = {{key, value}, {twin, value}};
  Write(both);
  bed_.Work(seconds(1));
  ASSERT_EQ(Get(key), value);
  EXPECT_EQ(WalkAll(/*reverse=*/false, [](const auto&) {}).value(),
            Pairs(both.begin(), both.end()));
  EXPECT_EQ(store()->CopyKey(key, Revision()).value().kv.key, key);
  Write({{key, ""}});
  EXPECT_EQ(store()->CopyKey(twin, Revision()).value().kv.key, twin);
  EXPECT_EQ(Get(key), "");
}

// Each walk ends after a page, and the next one has another revision, so that
// it may need other layers.
TEST_F(RangeCursorTest, ASpareCursorKeepsNothingOfItsLastWalk) {
  const auto reader = store()->Pin();
  SpareCursors& spares = reader->keyspace()->cursors;
  const auto count_wrong_walks = [&] {
    int wrong = 0;
    for (int round = 0; round < 600; ++round) {
      if (random_.OneIn(8)) WriteRandomly();
      if (random_.OneIn(20)) bed_.Work(milliseconds(110));
      const auto& [at, model] =
          *std::next(models_.begin(), random_.Below(models_.size()));
      const std::string begin = RandomKey();
      auto cursor = spares.Take(at, /*keys_only=*/false);
      cursor->Restart(random_.Below(12));
      std::vector<KeyValue> page;
      const bool more =
          cursor->Read({begin, "l"}, /*reverse=*/false, &page).value();
      Pairs got;
      for (const KeyValue& kv : page) got.emplace_back(kv.key, kv.value);
      Pairs expected(model.lower_bound(begin), model.end());
      if (more) expected.resize(got.size());
      wrong += got != expected ? 1 : 0;
      spares.Return(std::move(cursor));
    }
    return wrong;
  };
  EXPECT_EQ(count_wrong_walks(), 0);
  const planted::Scope bug("rows/spare_keeps_revision");
  EXPECT_GT(count_wrong_walks(), 0);
}

TEST_F(RangeCursorTest, ACursorIsNotKeptAfterALargeRowOrAnError) {
  const std::string damaged(200, 'd');
  Write({{"a", std::string(200, 'a')},
         {"b", std::string(100'000, 'b')},
         {"c", damaged}});
  bed_.Work(seconds(1));
  const auto reusable_after = [this](const std::string& key) {
    const auto reader = store()->Pin();
    RangeCursor cursor(reader->keyspace(), reader->revision(), false);
    std::vector<KeyValue> page;
    EXPECT_EQ(cursor.Read({key, key + "0"}, /*reverse=*/false, &page).ok(),
              key != "c");
    return cursor.reusable();
  };
  EXPECT_TRUE(reusable_after("a"));
  EXPECT_FALSE(reusable_after("b"));
  env_.FlipBit("db", ReadFile(&env_, "db", 1 << 30).value().find(damaged), 0);
  EXPECT_FALSE(reusable_after("c"));
}

TEST_F(RangeCursorTest, TheFirstPageHasTheExpectedKeys) {
  Model keys;
  for (int i = 0; i < 100; ++i)
    keys["k" + std::to_string(i)] = std::string(800, 'v');
  Write(keys);
  const auto reader = store()->Pin();
  RangeCursor cursor(reader->keyspace(), reader->revision(), false);
  std::vector<KeyValue> page;
  for (const size_t expected : {1, 10}) {
    cursor.Restart(expected);
    EXPECT_TRUE(cursor.Read({"k", "l"}, /*reverse=*/false, &page).value());
    EXPECT_EQ(page.size(), expected);
  }
}

TEST_F(RangeCursorTest, PagesGrowToTheirBound) {
  Model keys;
  for (int i = 0; i < 800; ++i) keys["k" + std::to_string(i)] = "v";
  Write(keys);
  for (const bool reverse : {false, true}) {
    std::vector<size_t> sizes;
    const auto got = WalkAll(
        reverse, [&](const auto& page) { sizes.push_back(page.size()); });
    EXPECT_EQ(got.value(), Pairs(keys.begin(), keys.end()));
    EXPECT_THAT(sizes,
                ::testing::ElementsAre(4, 8, 16, 32, 64, 128, 256, 256, 36));
  }
}

TEST_F(RangeCursorTest, MemoryIsOnePageOrOneLargeValue) {
  Model keys = {{"k", std::string(3 * RangeCursor::kPageBytes, 'v')}};
  for (int i = 0; i < 40; ++i) {
    keys["k" + std::to_string(i)] = std::string(30'000, 'v');
  }
  Write(keys);
  const auto got = WalkAll(/*reverse=*/false, [&](const auto& page) {
    if (page.empty()) return;
    if (page[0].key == "k") {
      EXPECT_EQ(page.size(), 1u);
    } else {
      EXPECT_LE((page.size() - 1) * 30'000, RangeCursor::kPageBytes);
    }
  });
  EXPECT_TRUE(got.value() == Pairs(keys.begin(), keys.end()));
}

TEST_F(RangeCursorTest, WalksPastManyKeysOfALaterRevision) {
  const Model ends = {{"k", "first"}, {"kz", "last"}};
  Write(ends);
  const auto reader = store()->Pin();
  Model keys;
  for (int i = 0; i < 2500; ++i) keys["k" + std::to_string(i)] = "v";
  Write(keys);
  RangeCursor cursor(reader->keyspace(), reader->revision(), false);
  for (const bool reverse : {false, true}) {
    EXPECT_EQ(*Walk(&cursor, "a", "z", reverse, [](const auto&) {}),
              Pairs(ends.begin(), ends.end()));
  }
}

TEST_F(RangeCursorTest, ARowThatIsDamagedAfterItsFirstUseIsAnError) {
  Model keys;
  for (int i = 0; i < 300; ++i) {
    keys["k" + std::to_string(i)] =
        "value of " + std::to_string(i) + std::string(200, '.');
  }
  Write(keys);
  bed_.Work(seconds(1));
  const auto ignore = [](const auto&) {};
  ASSERT_TRUE(WalkAll(/*reverse=*/false, ignore).ok());
  const std::string file = ReadFile(&env_, "db", 1 << 30).value();
  env_.FlipBit("db", file.find("value of 170."), 0);
  for (const bool reverse : {false, true}) {
    const Status status = WalkAll(reverse, ignore).status();
    EXPECT_EQ(status.code(), Code::kDataLoss);
    EXPECT_THAT(status.message(), ::testing::HasSubstr("db offset "));
  }
  EXPECT_EQ(store()->CopyKey("k170", Revision()).status().code(),
            Code::kDataLoss);
  const planted::Scope bug("rows/trust_cached_place");
  EXPECT_TRUE(store()->CopyKey("k170", Revision()).ok());
}

TEST_F(RangeCursorTest, WalksListTheirPlacesAndGetsDoNot) {
  Model keys;
  for (int i = 0; i < 100; ++i)
    keys["k" + std::to_string(i)] = std::string(200, 'v');
  Write(keys);
  bed_.Work(seconds(1));
  const PlaceList& places = store()->Pin()->keyspace()->places;
  ASSERT_EQ(Get("k1"), keys["k1"]);
  EXPECT_EQ(places.bytes(), 0u);
  ASSERT_TRUE(WalkAll(/*reverse=*/false, [](const auto&) {}).ok());
  EXPECT_GT(places.bytes(), 0u);
}

// Each compaction moves the rows that stay, and later ones reuse their pages.
TEST_F(RangeCursorTest, RowsAreFoundAfterTheyHaveMoved) {
  for (int round = 0; round < 30; ++round) {
    Model keys;
    for (int i = 0; i < 60; ++i) {
      keys[RandomKey()] =
          std::to_string(random_.Next()) + std::string(200, 'v');
    }
    Write(keys);
    bed_.Compact(0);
    if (round % 10 == 9) store()->Shrink(nullptr, [](const auto&) {});
    bed_.Work(seconds(1));
    const Model& model = models_.rbegin()->second;
    ASSERT_EQ(WalkAll(round % 2 == 0, [](const auto&) {}).value(),
              Pairs(model.begin(), model.end()));
  }
}

TEST_F(RangeCursorTest, ACopiedValueEndsWithAZeroByte) {
  ASSERT_TRUE(store()->GrantLease({.id = LeaseId(7), .ttl_seconds = 60}).ok());
  for (const size_t size : {0, 1, 128, 129, 5000}) {
    const std::string value(size, 'v');
    ASSERT_TRUE(
        store()->Put({.key = "k", .value = value, .lease = LeaseId(7)}).ok());
    const Revision put = store()->revision();
    Write({{"k", "later"}});
    for (int read = 0; read < 3; ++read) {
      const auto [kv, bytes] = store()->CopyKey("k", put).value();
      EXPECT_EQ(std::string_view(kv.value.data(), size + 1), value + '\0');
      EXPECT_EQ(kv.key, "k");
      EXPECT_EQ(kv.lease, LeaseId(7));
      bed_.Work(seconds(1));
    }
  }
}

TEST_F(RangeCursorTest, AShortWalkCopiesFewLargeRows) {
  Model keys;
  for (int i = 0; i < 100; ++i)
    keys["k" + std::to_string(i)] = std::string(8000, 'v');
  Write(keys);
  size_t copied = 0;
  const auto check = [&](const std::vector<KeyValue>& page) {
    EXPECT_LE(page.size(), 2 + copied / 4);
    copied += page.size();
  };
  ASSERT_TRUE(WalkAll(/*reverse=*/false, check).ok());
  EXPECT_EQ(copied, 100u);
}

TEST(PinnedReaderTest, ACompactionThatItBlocksSeldomWakesUp) {
  FakeEnv env;
  SimWorld world;
  const auto flusher = world.NewLoop("flusher");
  StoreOptions options;
  options.flusher = flusher.get();
  const auto store =
      Store::Open(Bed::OpenDatabase(&env).value(), options, Logger::Null())
          .value();
  auto reader = store->Pin();
  bool done = false;
  ASSERT_TRUE(store->Put({.key = "k", .value = "v"}).ok());
  store->EndEntry(LogIndex(1), Term(1));
  ASSERT_TRUE(store->Compact(store->revision(), [&] { done = true; }).ok());
  store->EndEntry(LogIndex(2), Term(1));
  world.RunFor(seconds(60));
  const uint64_t steps = world.steps();
  world.RunFor(seconds(60));
  EXPECT_LT(world.steps() - steps, 200u);
  EXPECT_FALSE(done);
  reader = nullptr;
  world.RunFor(seconds(2));
  EXPECT_TRUE(done);
  flusher->Halt();
}

}  // namespace
}  // namespace strata::engine
