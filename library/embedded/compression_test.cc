#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "strata/restore.h"

namespace strata {
namespace {

class DbCompressionTest : public testing::Test {
 protected:
  static std::string Key(int number) { return std::to_string(1000 + number); }
  static std::string Value(int number) {
    return Key(number) + std::string(2000, 'v');
  }

  std::unique_ptr<Db> Open(DbOptions options) {
    options.env = &env_;
    options.btree.initial_mmap_bytes = 0;
    return Db::Open("/store", options).value();
  }

  // Adds 200 keys, and returns the size of the store after Close.
  uint64_t Add(Compression compression) {
    auto db = Open({.compression = compression});
    for (int i = 0; i < 200; ++i, ++keys_) {
      EXPECT_TRUE(db->Put(Key(keys_), Value(keys_)).ok());
    }
    EXPECT_TRUE(db->Close().ok());
    return Open({.read_only = true})->GetStats()->live_bytes;
  }

  void ExpectAllKeys(Db* db) const {
    Iterator row = db->NewIterator();
    int count = 0;
    for (row.SeekToFirst(); row.Valid(); row.Next(), ++count) {
      ASSERT_EQ(row.value(), Value(count));
      ASSERT_EQ((*db->Get(Key(count)).value())->value, Value(count));
    }
    EXPECT_EQ(count, keys_);
  }

  FakeEnv env_;
  int keys_ = 0;
};

TEST_F(DbCompressionTest, CanBeTurnedOnAndOff) {
  const uint64_t plain = Add(Compression::kNone);
  const uint64_t mixed = Add(Compression::kZstd);
  EXPECT_LT(mixed, plain + plain / 8);
  EXPECT_GT(Add(Compression::kNone), mixed + plain * 3 / 4);
  const auto writer = Open({});
  ExpectAllKeys(writer.get());
  ExpectAllKeys(Open({.read_only = true}).get());
}

TEST_F(DbCompressionTest, ReadsAreRightWithACacheOfAnySize) {
  Add(Compression::kZstd);
  for (const int64_t cache_bytes : {-1, 1, 100'000, 0}) {
    const auto db = Open({.cache_bytes = cache_bytes});
    ExpectAllKeys(db.get());
    ExpectAllKeys(db.get());
  }
}

TEST_F(DbCompressionTest, ShrinkCompressesExistingValues) {
  const uint64_t plain = Add(Compression::kNone);
  const auto db = Open({.compression = Compression::kZstd});
  ASSERT_EQ(db->Shrink().status(), Status::Ok());
  EXPECT_LT(db->GetStats()->live_bytes, plain / 4);
  ExpectAllKeys(db.get());
}

TEST_F(DbCompressionTest, ARestoreCompresses) {
  const uint64_t plain = Add(Compression::kNone);
  ASSERT_EQ(Open({})->Snapshot("/backup"), Status::Ok());
  ASSERT_EQ(env_.RemoveAll("/store"), Status::Ok());
  ASSERT_TRUE(RestoreBackup("/backup", "/store",
                            {.keep_revision = true,
                             .env = &env_,
                             .compression = Compression::kZstd})
                  .ok());
  const auto db = Open({});
  EXPECT_LT(db->GetStats()->live_bytes, plain / 4);
  ExpectAllKeys(db.get());
}

TEST_F(DbCompressionTest, TheQuotaCountsPlainBytes) {
  ASSERT_LT(Add(Compression::kZstd), 100000u);
  EXPECT_EQ(Open({.quota_bytes = 300000})->Put("k", "v").status().code(),
            Code::kResourceExhausted);
  EXPECT_TRUE(Open({.quota_bytes = 600000})->Put("k", "v").ok());
}

TEST_F(DbCompressionTest, InvalidOptionsAreRefused) {
  for (DbOptions options : {DbOptions{.compression = Compression{2}},
                            DbOptions{.backend = BackendKind::kLevelDb,
                                      .compression = Compression::kZstd}}) {
    options.env = &env_;
    EXPECT_EQ(Db::Open("/store", options).status().code(),
              Code::kInvalidArgument);
    EXPECT_FALSE(env_.Exists("/store"));
  }
}

}  // namespace
}  // namespace strata
