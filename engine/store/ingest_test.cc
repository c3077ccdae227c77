// Store::Ingest, against ordinary writes of the same batches.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "base/testing/fake_env.h"
#include "engine/read/stamps.h"
#include "engine/store/deadlines.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store_impl.h"
#include "engine/testing/disk_bed.h"
#include "engine/testing/store_testing.h"

namespace strata::engine {
namespace {

constexpr Stamp kLoadStamp = {.micros = 1'700'000'000'000'000, .by = "loader"};
constexpr LeaseId kLoadLease(7);

std::string LoadKey(int i) { return std::to_string(100'000 + i); }

// A store that gets each piece either way.
class Loaded {
 public:
  explicit Loaded(Env* env) : env_(env) { Open(); }
  void Open() {
    bed_.emplace(env_, StoreOptions{.index_file = {.env = env_,
                                                   .directory = "index",
                                                   .write_on_close = true}});
  }
  Store* store() { return bed_->store(); }
  void Work(Duration time = std::chrono::seconds(20)) { bed_->Work(time); }
  void End() { store()->EndEntry(store()->applied() + 1, Term(1)); }
  void Put(const PutRequest& put) {
    store()->SetStamp({.micros = kLoadStamp.micros});
    CHECK_OK(store()->Put(put));
    End();
  }

  // Loads every `step`th key, in batches of 7. False if it was not written.
  bool Load(bool ingests, int first, int end, int step = 1) {
    const std::string prefix = "p/";
    std::vector<std::string> batches;
    uint64_t puts = 0;
    for (int i = first; i < end; i += step) {
      if (puts++ % 7 == 0) batches.emplace_back();
      AppendOp(&batches.back(), {.key = (ingests ? "" : prefix) + LoadKey(i),
                                 .value = std::string(i * 37 % 300, 'v')});
    }
    if (!ingests) {
      for (const std::string& batch : batches) {
        store()->SetStamp(kLoadStamp);
        CHECK_OK(store()->Write(batch));
        End();
      }
      return true;
    }
    const std::vector<std::string_view> views(batches.begin(), batches.end());
    const Revision before = store()->revision();
    store()->Ingest([&](const Store::IngestPuts& ingest) {
      ingest({views, puts, prefix}, kLoadStamp, store()->applied() + 1, Term(1))
          .status()
          .IgnoreError();
    });
    return store()->revision() > before;
  }

  // All that reads show, of the present and of the past.
  std::string Describe() {
    dynamic_cast<StoreImpl&>(*store()).Check();
    std::string all = Format("hash {} keys {}\n", store()->HashKv({})->hash,
                             store()->stats().keys);
    const auto reader = store()->Pin();
    StampReader stamps(*reader->keyspace());
    const Revision first = std::max(store()->compact_revision(), Revision(1));
    for (Revision at = store()->revision(); at >= first; at = at - 1) {
      const Stamp stamp = stamps.At(at).value();
      all += Format("{} {} {}\n", at, stamp.micros, stamp.by);
      if ((store()->revision() - at) % 97 != 0) continue;
      all += testing::ToString(
          store()->Range({.range = {"a", "z"}, .revision = at}).value());
    }
    for (const std::string& key : store()->leases().Keys(kLoadLease))
      all += key;
    return all;
  }

 private:
  Env* const env_;
  std::optional<testing::DiskBed> bed_;
};

class IngestTest : public ::testing::Test {
 protected:
  template <typename Step>
  void Both(const Step& step) {
    step(&direct_, true);
    step(&usual_, false);
    ASSERT_TRUE(direct_.Describe() == usual_.Describe());
  }
  void Load(int first, int end, int step = 1) {
    Both([&](Loaded* each, bool ingests) {
      EXPECT_TRUE(each->Load(ingests, first, end, step));
    });
  }
  void Reopen() {
    Both([](Loaded* each, bool) {
      CHECK_OK(each->store()->Close());
      each->Open();
    });
  }
  size_t CountFiles() { return direct_env_.List("index")->size(); }

  FakeEnv direct_env_, usual_env_;
  Loaded direct_{&direct_env_}, usual_{&usual_env_};
};

TEST_F(IngestTest, NeedsNoMemtableAndOneFileForEachPiece) {
  Both([](Loaded* each, bool) {
    for (int i = 0; i < 30; ++i) each->Put({.key = "a" + LoadKey(i % 20)});
  });
  Load(0, 1500);
  EXPECT_EQ(CountFiles(), 1u);
  Load(1500, 3000);
  EXPECT_EQ(direct_.store()->memtable_bytes(), 0u);
  EXPECT_EQ(direct_.store()->flushed(), direct_.store()->applied());
  EXPECT_EQ(direct_.store()->stats().puts, 3030u);
  Reopen();
  EXPECT_EQ(CountFiles(), 2u);
}

TEST_F(IngestTest, OverwritesKeysWithTheirLeasesAndDeadlines) {
  Load(0, 900, 3);
  Both([](Loaded* each, bool) {
    CHECK_OK(each->store()->GrantLease({kLoadLease, 100}));
    each->End();
    for (const int i : {3, 4, 5, 2000})
      each->Put({.key = "p/" + LoadKey(i), .lease = kLoadLease});
    each->Put({.key = "p/" + LoadKey(8), .ttl = std::chrono::hours(1)});
    CHECK_OK(each->store()->DeleteRange(
        {.range = {"p/" + LoadKey(50), "p/" + LoadKey(90)}}));
    each->End();
  });
  Load(0, 1000, 2);
  Load(1, 1000, 61);
  EXPECT_EQ(direct_.store()->leases().Keys(kLoadLease).size(), 3u);
  EXPECT_FALSE(direct_.store()->ReadDeadline("p/" + LoadKey(8), {}).value());
  direct_.Open();  // as after a kill
  EXPECT_EQ(direct_.store()->deadlines()->first_foreign(), Revision());
  Both([](Loaded* each, bool) {
    CHECK_OK(each->store()->Compact(each->store()->revision() - 3, nullptr));
    each->End();
    each->Work();
  });
  Load(0, 300);
  Reopen();
}

TEST_F(IngestTest, MergesWaitForTheLoadOrForManyRuns) {
  for (int i = 0; i < 60; ++i) {
    ASSERT_TRUE(direct_.Load(true, i * 20, i * 20 + 20));
    usual_.Load(false, i * 20, i * 20 + 20);
    EXPECT_LE(CountFiles(), 33u);
    direct_.Work(std::chrono::milliseconds(10));
  }
  EXPECT_GT(CountFiles(), 20u);
  direct_.Work();
  EXPECT_LE(CountFiles(), 4u);
  Reopen();
}

TEST_F(IngestTest, DeclinesForAStoreWithAChecksum) {
  direct_.store()->SetChecksum(1);
  EXPECT_FALSE(direct_.Load(true, 0, 100));
}

TEST_F(IngestTest, AFullDiskChangesNothing) {
  Load(0, 100);
  for (const char* const path : {"index/", "db"}) {
    direct_env_.Inject({.operation = DiskOperation::kWrite,
                        .path_part = path,
                        .status = ResourceExhaustedError("full")});
    EXPECT_FALSE(direct_.Load(true, 50, 400));
    EXPECT_EQ(CountFiles(), 1u);
    EXPECT_TRUE(direct_.Describe() == usual_.Describe());
  }
  Load(50, 400);
  Reopen();
}

TEST_F(IngestTest, ACrashLeavesWholePieces) {
  std::vector<std::string> states = {usual_.Describe()};
  for (const int first : {0, 30}) {
    usual_.Load(false, first, first + 60);
    states.push_back(usual_.Describe());
  }
  for (uint64_t point = 1;; ++point) {
    FakeEnv env;
    Loaded loaded(&env);
    env.PowerOffAt(point);
    size_t pieces = loaded.Load(true, 0, 60) ? 1 : 0;
    if (pieces == 1 && loaded.Load(true, 30, 90)) ++pieces;
    for (const PowerLoss& loss : {PowerLoss::Everything(), PowerLoss::Nothing(),
                                  PowerLoss::Random(point)}) {
      const auto after = env.AfterPowerLoss(loss);
      Loaded reopened(after.get());
      const size_t entries = reopened.store()->applied().value();
      ASSERT_GE(entries, pieces) << point;
      ASSERT_TRUE(reopened.Describe() == states.at(entries)) << point;
    }
    if (!env.powered_off()) break;
  }
}

}  // namespace
}  // namespace strata::engine
