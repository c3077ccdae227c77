// Writes recognizable secrets among other data, erases them, and searches every
// file of an embedded store.

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "tests/correctness/plants/planted.h"
#include "tests/server/erase/search.h"

namespace strata::erase_testing {
namespace {

using Paths = std::set<std::string>;

// In every secret key and value, and long enough to enter a dictionary.
constexpr char kSecret[] = "Secret-7f3a9c1e5b8d2046-hunter2";
constexpr char kDatabase[] = "/store/member/snap/db";

class SecretsTest : public testing::Test {
 protected:
  void Open() {
    db_.reset();
    options_.env = &env_;
    options_.btree.initial_mmap_bytes = 0;
    options_.shrink.free_fraction = 1;
    options_.max_txn_ops = 10000;
    db_ = Db::Open("/store", options_).value();
  }

  // Small enough for the index, for a leaf, or for overflow pages.
  std::string Filler() {
    const uint64_t bytes = random_.Below(random_.OneIn(2)    ? 60
                                         : random_.OneIn(30) ? 9000
                                                             : 500);
    std::string text;
    while (text.size() < bytes)
      text += "field" + std::to_string(random_.Below(999));
    return text;
  }

  // Each open leaves an index file. Some keys are secret, and some values.
  void Fill() {
    for (int opens = 0; opens < 2; ++opens) {
      Open();
      for (int batches = 0; batches < 12; ++batches) {
        WriteBatch batch;
        for (int i = 0; i < 100; ++i) {
          std::string key = std::to_string(random_.Next());
          std::string value = Filler();
          if (random_.OneIn(12)) key += kSecret;
          if (random_.OneIn(6)) value += kSecret + std::to_string(i);
          batch.Put(key, model_[key] = value);
        }
        CHECK_OK(db_->Write(batch));
      }
    }
    Open();
  }

  void ReplaceSecretsAndCompact() {
    WriteBatch batch;
    for (auto row = model_.begin(); row != model_.end();) {
      const bool in_value = row->second.find(kSecret) != std::string::npos;
      if (row->first.ends_with(kSecret) || (in_value && random_.OneIn(2))) {
        batch.Delete(row->first);
        row = model_.erase(row);
        continue;
      }
      if (in_value) batch.Put(row->first, row->second = Filler());
      ++row;
    }
    CHECK_OK(db_->Write(batch));
    CHECK_OK(db_->Compact(db_->Put("last", model_["last"] = "v")->revision));
  }

  // Leaves the secret in free pages that a shrink neither fills nor cuts off.
  void FreeAFewPages() {
    Open();
    std::string secrets;
    while (secrets.size() < 200000) secrets += kSecret;
    CHECK_OK(db_->Put("a", model_["a"] = secrets));
    for (const char* key : {"b", "c", "d", "e"}) {
      CHECK_OK(db_->Put(key, model_[key] = std::string(1 << 20, '.')));
    }
    Open();
    ReplaceSecretsAndCompact();
  }

  // Writes between the steps.
  EraseResult Erase() {
    return db_
        ->EraseCompacted([this](const EraseProgress& now) {
          steps_.insert(now.step);
          const std::string key = std::to_string(random_.Below(50));
          return db_->Put(key, model_[key] = Filler()).ok();
        })
        .value();
  }

  Paths Find(const std::string& path = "/store") {
    return search_.Find(path, kSecret);
  }
  bool IsIn(const std::string& part) {
    return !Find("/store/member/" + part).empty();
  }

  void ExpectModel() {
    std::map<std::string, std::string> rows;
    Iterator row = db_->NewIterator();
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      rows.emplace(row.key(), row.value());
    }
    EXPECT_TRUE(rows == model_) << row.status();
  }

  FakeEnv env_{{.file_bytes_max = 128 << 20}};
  Search search_{&env_};
  Random random_{1};
  DbOptions options_;
  std::map<std::string, std::string> model_;
  std::set<EraseStep> steps_;
  std::unique_ptr<Db> db_;
};

struct SecretsCase {
  BackendKind backend = BackendKind::kBtree;
  Compression compression = Compression::kNone;
  bool freelist_sync = false;
  std::optional<uint64_t> index_value_bytes = std::nullopt;
  uint64_t seed = 0;
};

class EachStoreTest : public SecretsTest,
                      public testing::WithParamInterface<SecretsCase> {
 protected:
  EachStoreTest() {
    options_.backend = GetParam().backend;
    options_.compression = GetParam().compression;
    options_.btree.freelist_sync = GetParam().freelist_sync;
    options_.index_value_bytes = GetParam().index_value_bytes;
    random_ = Random(GetParam().seed);
  }
};

INSTANTIATE_TEST_SUITE_P(
    Stores, EachStoreTest,
    testing::Values(SecretsCase{.seed = 1},
                    SecretsCase{.freelist_sync = true, .seed = 2},
                    SecretsCase{.compression = Compression::kZstd, .seed = 3},
                    SecretsCase{.backend = BackendKind::kLevelDb, .seed = 4},
                    SecretsCase{.compression = Compression::kZstd,
                                .index_value_bytes = 16000,
                                .seed = 5}));

// The secret is only in values, so the index can hold it only as a copy of a
// value. The erasure must remove such copies even if they were written under an
// earlier setting of index_value_bytes.
TEST_F(SecretsTest, AnErasureReachesTheCopiesOfAnEarlierLimit) {
  options_.index_value_bytes = 16000;
  Open();
  for (int i = 0; i < 5000; ++i) {
    const std::string key = std::to_string(i);
    CHECK_OK(db_->Put(key, model_[key] = std::string(300, '.') + kSecret));
  }
  options_.index_value_bytes.reset();
  Open();
  ASSERT_TRUE(IsIn("index"));
  ReplaceSecretsAndCompact();
  Erase();
  EXPECT_EQ(Find(), Paths());
  ExpectModel();
}

TEST_P(EachStoreTest, NoFileKeepsASecret) {
  Fill();
  ASSERT_TRUE(IsIn("index"));
  ASSERT_TRUE(IsIn("snap"));
  ASSERT_EQ(search_.in_dictionary(),
            options_.compression == Compression::kZstd);
  CHECK_OK(db_->Put("logged", model_["logged"] = kSecret));
  ReplaceSecretsAndCompact();
  ASSERT_TRUE(IsIn("wal"));
  const EraseResult result = Erase();
  EXPECT_EQ(result.revision, db_->GetStats()->oldest_revision);
  EXPECT_FALSE(result.keeps_deleted_keys);
  EXPECT_TRUE(result.remnants.empty());
  EXPECT_EQ(steps_.size(), 4u);
  const auto crashed = env_.AfterPowerLoss(PowerLoss::Nothing());
  EXPECT_EQ(Find(), Paths());
  EXPECT_EQ(Search(crashed.get()).Find("/store", kSecret), Paths());
  ExpectModel();
  Open();
  ExpectModel();
  EXPECT_EQ(Find(), Paths());
}

TEST_P(EachStoreTest, APurgeReachesWhatAnErasureLeaves) {
  const std::string gone = std::string("ann/") + kSecret;
  Open();
  CHECK_OK(db_->Keep({.age = Duration::max()}));
  const Revision first = db_->Put("bob", "old")->revision;
  for (int i = 0; i < 1200; ++i) {
    CHECK_OK(db_->Put(i % 2 == 0 ? gone : "ann/token", Filler() + kSecret));
    if (i % 400 == 0) Open();
  }
  CHECK_OK(db_->Put("ann/token", model_["ann/token"] = "new"));
  CHECK_OK(db_->Compact(db_->Put("bob", model_["bob"] = "new")->revision));
  const EraseResult erased = db_->EraseCompacted().value();
  ASSERT_EQ(erased.remnants.size(), 1U);
  EXPECT_EQ(erased.remnants[0].kind, Remnant::Kind::kKept);
  CHECK_OK(db_->Delete(gone));
  ASSERT_TRUE(IsIn("snap"));

  const PurgeRequest ann = {.key = "ann/", .prefix = true};
  const auto cancel = [](const EraseProgress&) { return false; };
  EXPECT_EQ(db_->Purge(ann, cancel).status().code(), Code::kCanceled);
  Open();
  EXPECT_TRUE(db_->History(gone).value().empty());
  EXPECT_TRUE(db_->Purge(ann).value().remnants.empty());
  EXPECT_EQ(Find(), Paths());
  Open();
  ExpectModel();
  EXPECT_EQ(db_->Get("bob", first).value().value()->value, "old");
}

TEST_P(EachStoreTest, ShrinkClearsTheDatabase) {
  Fill();
  ASSERT_TRUE(IsIn("snap"));
  ReplaceSecretsAndCompact();
  CHECK_OK(db_->Shrink());
  EXPECT_EQ(Find("/store/member/snap"), Paths());
  ExpectModel();
}

TEST_F(SecretsTest, FreePagesThatAreTooFewToShrinkAreWiped) {
  FreeAFewPages();
  CHECK_OK(db_->EraseCompacted());
  EXPECT_EQ(Find(), Paths());
  ExpectModel();
}

TEST_F(SecretsTest, AShrinkThatDoesNotWipeIsFound) {
  const planted::Scope bug("btree/free_pages_not_wiped");
  FreeAFewPages();
  CHECK_OK(db_->EraseCompacted());
  EXPECT_EQ(Find(), Paths{kDatabase});
}

TEST_F(SecretsTest, RowsStayCompressedIfCompressionIsOff) {
  options_.compression = Compression::kZstd;
  Fill();
  const uint64_t before = db_->GetStats()->live_bytes;
  options_.compression = Compression::kNone;
  Open();
  ReplaceSecretsAndCompact();
  Erase();
  EXPECT_EQ(Find(), Paths());
  EXPECT_LT(db_->GetStats()->live_bytes, before * 3 / 2);
  Open();
  ExpectModel();
}

TEST_F(SecretsTest, TheMemoryBackendReportsItsLog) {
  options_.backend = BackendKind::kMem;
  Fill();
  ReplaceSecretsAndCompact();
  const EraseResult result = Erase();
  ASSERT_EQ(result.remnants.size(), 1u);
  EXPECT_EQ(result.remnants[0].kind, Remnant::Kind::kLog);
  EXPECT_EQ(Find(), Find("/store/member/wal"));
  Open();
  ExpectModel();
}

TEST_F(SecretsTest, ACopyOfALogThatStaysIsReported) {
  options_.backend = BackendKind::kMem;
  Open();
  CHECK_OK(env_.MakeDirs("/store/member/wal.bak"));
  const std::vector<std::string> names = env_.List("/store/member/wal").value();
  for (const std::string& name : names)
    CHECK_OK(WriteFileAtomically(&env_, "/store/member/wal.bak/" + name, "x"));
  const EraseResult result = Erase();
  ASSERT_EQ(result.remnants.size(), 2u);
  EXPECT_TRUE(
      result.remnants[0].description.starts_with("/store/member/wal.bak "));
}

TEST_F(SecretsTest, TemporaryFilesGoAndOthersAreReported) {
  Open();
  CHECK_OK(env_.MakeDirs("/store/member/set-aside/1"));
  for (const char* name :
       {"snap/db.tmp.123", "snap/tmp456", "snap/db.copy", "set-aside/1/old"}) {
    CHECK_OK(
        WriteFileAtomically(&env_, JoinPath("/store/member", name), kSecret));
  }
  const EraseResult result = Erase();
  EXPECT_EQ(Find(), (Paths{"/store/member/set-aside/1/old",
                           "/store/member/snap/db.copy"}));
  ASSERT_EQ(result.remnants.size(), 2u);
  EXPECT_EQ(result.remnants[0].kind, Remnant::Kind::kFiles);
  EXPECT_TRUE(
      result.remnants[0].description.starts_with("/store/member/set-aside "));
  EXPECT_TRUE(result.remnants[1].description.starts_with(
      "/store/member/snap/db.copy "));
}

TEST_F(SecretsTest, KeysThatTheCompactedRevisionDeletedAreReported) {
  Open();
  CHECK_OK(db_->Put(kSecret, "v"));
  CHECK_OK(db_->Compact(db_->Delete(kSecret)->revision));
  EXPECT_TRUE(Erase().keeps_deleted_keys);
  EXPECT_EQ(Find(), Paths{kDatabase});
  CHECK_OK(db_->Compact(db_->revision()));
  EXPECT_FALSE(Erase().keeps_deleted_keys);
  EXPECT_EQ(Find(), Paths());
}

TEST_F(SecretsTest, CancelingAndMisuseAreErrors) {
  Open();
  const auto canceled = db_->EraseCompacted([this](const EraseProgress&) {
    EXPECT_EQ(db_->Close().code(), Code::kFailedPrecondition);
    EXPECT_EQ(db_->EraseCompacted().status().code(), Code::kFailedPrecondition);
    return false;
  });
  EXPECT_EQ(canceled.status().code(), Code::kCanceled);
  const auto reader = Db::Open("/store", {.env = &env_, .read_only = true});
  EXPECT_EQ(reader.value()->EraseCompacted().status().code(),
            Code::kFailedPrecondition);
  EXPECT_TRUE(Db::Open("", {.in_memory = true})
                  .value()
                  ->EraseCompacted()
                  ->remnants.empty());
  CHECK_OK(db_->Close());
  EXPECT_EQ(db_->EraseCompacted().status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::erase_testing
