#include "engine/store/deadlines.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/testing/disk_bed.h"

namespace strata::engine {
namespace {

class DeadlinesTest : public ::testing::Test {
 protected:
  using Millis = std::chrono::milliseconds;

  DeadlinesTest() { Open(); }

  void Open() {
    bed_.reset();
    bed_.emplace(&env_, StoreOptions{.batch_changes = 700});
    CHECK(bed_->open());
  }
  void Reopen() {
    bed_->Work(std::chrono::seconds(1));
    Open();
  }
  Store* store() { return bed_->store(); }
  Deadlines* deadlines() { return store()->deadlines(); }

  Status Put(const PutRequest& put) {
    store()->SetStamp({.micros = now_.time_since_epoch().count() * 1000});
    const Status status = store()->Put(put).status();
    bed_->EndEntry();
    return status;
  }
  void Delete(const std::string& key) {
    CHECK_OK(store()->DeleteRange({.range = {.key = key}}));
    bed_->EndEntry();
  }
  // Deletes the keys that are due, and returns them.
  std::set<std::string> Expire(size_t batch) {
    std::set<std::string> expired;
    while (deadlines()->next() <= now_) {
      const Deadlines::Due due = deadlines()->FindDue(now_, batch).value();
      EXPECT_LE(due.keys.size(), batch);
      for (const DueKey& key : due.keys) {
        EXPECT_TRUE(expired.insert(key.key).second) << key.key;
        Delete(key.key);
      }
    }
    return expired;
  }
  void CompactAndSweep(Revision revision) {
    if (revision <= store()->compact_revision()) return;
    CHECK_OK(store()->Compact(revision, nullptr));
    bed_->EndEntry();
    while (deadlines()->WantsSweep()) CHECK_OK(deadlines()->Sweep());
  }
  size_t TableBytes() {
    size_t bytes = 0;
    const auto rows = store()->List(Table::kDeadlines).value();
    for (const auto& [key, value] : rows) bytes += key.size() + value.size();
    return bytes;
  }

  using Model = std::map<std::string, std::optional<DeadlineTime>>;
  void WriteAtRandom(Random* random, Model* model) {
    const std::string key = "k" + std::to_string(random->Below(1500));
    const Millis ttl(1 + random->Below(random->OneIn(2) ? 3 : 100'000));
    const uint64_t dice = random->Below(10);
    if (dice == 0) {
      Delete(key);
      model->erase(key);
    } else if (dice == 1) {
      EXPECT_EQ(Put({.key = key, .ignore_lease = true}).ok(),
                model->contains(key));
    } else if (dice == 2) {
      CHECK_OK(Put({.key = key}));
      (*model)[key] = std::nullopt;
    } else {
      CHECK_OK(Put({.key = key, .ttl = ttl}));
      (*model)[key] = now_ + ttl;
    }
  }
  void CheckAt(Revision revision, const Model& model) {
    for (const auto& [key, deadline] : model) {
      ASSERT_TRUE(store()->ReadDeadline(key, revision).value() == deadline)
          << key << " at " << revision;
    }
  }

  FakeEnv env_;
  std::optional<testing::DiskBed> bed_;
  DeadlineTime now_{Millis(1'700'000'000'000)};
};

TEST_F(DeadlinesTest, MatchAModelWhileTheClockJumps) {
  Random random(67);
  Model model;
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const Model before = model;
    const Revision began = store()->revision();
    for (uint64_t i = random.Below(600); i > 0; --i) {
      WriteAtRandom(&random, &model);
    }
    if (random.OneIn(3)) bed_->Work(std::chrono::seconds(1));
    if (random.OneIn(4)) CompactAndSweep(began);
    if (random.OneIn(5)) Reopen();
    now_ += Millis(random.Below(30'000)) - Millis(10'000);
    std::set<std::string> due;
    std::erase_if(model, [&](const auto& record) {
      return record.second && *record.second <= now_ &&
             due.insert(record.first).second;
    });
    EXPECT_EQ(Expire(1 + random.Below(400)), due);
    CheckAt(Revision(), model);
    CheckAt(began, before);
  }
  EXPECT_EQ(deadlines()->first_foreign(), Revision());
}

TEST_F(DeadlinesTest, OfOverwrittenKeysGoWithTheHistory) {
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 500; ++i) {
      now_ += Millis(1);
      CHECK_OK(Put({.key = std::to_string(i), .ttl = std::chrono::hours(300)}));
    }
    CompactAndSweep(store()->revision());
    EXPECT_LT(TableBytes(), 3u * 500 * 4) << round;
  }
  now_ += std::chrono::hours(300);
  EXPECT_EQ(Expire(100).size(), 500u);
}

TEST_F(DeadlinesTest, AreNotCreatedWithoutATtlOrATime) {
  CHECK_OK(Put({.key = "plain"}));
  CHECK_OK(store()->Put({.key = "from etcd", .ttl = Millis(5)}));
  bed_->EndEntry();
  Reopen();
  EXPECT_EQ(TableBytes(), 0u);
}

TEST_F(DeadlinesTest, NoticeWritesOfAProgramThatDropsThem) {
  CHECK_OK(Put({.key = "a", .ttl = Millis(5)}));
  CHECK_OK(Put({.key = "b", .ttl = Millis(5)}));
  bed_->Work(std::chrono::seconds(1));
  bed_.reset();
  {
    const auto backend = testing::DiskBed::OpenDatabase(&env_).value();
    Batch batch;
    batch.Put(Table::kKey, RevisionKey({Revision(4), 0}, false).view(),
              EncodeKeyValue({.key = "a",
                              .create_revision = Revision(2),
                              .mod_revision = Revision(4),
                              .version = 2}));
    CHECK_OK(backend->Write(batch));
    CHECK_OK(backend->Sync());
  }
  Open();
  EXPECT_EQ(deadlines()->first_foreign(), Revision(4));
  now_ += Millis(5);
  EXPECT_EQ(Expire(10), std::set<std::string>{"b"});
  deadlines()->RaiseCount(5);
  EXPECT_EQ(deadlines()->lost(), 3u);
}

TEST(DeadlineRowsTest, BlocksSurviveEncodingAndRefuseGarbage) {
  const std::vector<PutDeadline> deadlines = {{{Revision(2), 7}, kLastDeadline},
                                              {{Revision(INT64_MAX), 0}, {}}};
  const std::string block = EncodeDeadlineBlock(deadlines);
  EXPECT_TRUE(DecodeDeadlineBlock(block).value() == deadlines);
  EXPECT_FALSE(DecodeDeadlineBlock(block.substr(0, block.size() - 1)).ok());
  EXPECT_FALSE(DecodeDeadlineBlock("\1\1\1").ok());  // before 1970
}

}  // namespace
}  // namespace strata::engine
