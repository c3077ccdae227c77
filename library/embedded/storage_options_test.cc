// The options of the storage take effect, and the log says which are in force.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "strata/db.h"

namespace strata {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr int kKeys = 300;
constexpr uint64_t kValueBytes = 2000;
constexpr char kIndex[] = "/store/member/index";

class StorageOptionsTest : public testing::Test {
 protected:
  static std::string Key(int number) { return std::to_string(1000 + number); }
  static std::string Value(int number) {
    return Key(number) + std::string(kValueBytes - 4, 'v');
  }

  std::unique_ptr<Db> Open(DbOptions options) {
    options.env = &env_;
    if (options.backend == BackendKind::kBtree) {
      options.btree.initial_mmap_bytes = 0;
    }
    if (options.logger == Logger::Null()) options.logger = &logger_;
    return Db::Open("/store", options).value();
  }

  void Fill(const DbOptions& options) {
    const auto db = Open(options);
    for (int i = 0; i < kKeys * 10; ++i) {
      // Without many changes, a store writes no index file.
      ASSERT_TRUE(db->Put(Key(i % kKeys), Value(i % kKeys)).ok());
    }
  }

  // Returns whether the index files hold copies of the values. Their size shows
  // that, because the rest of the index is small.
  bool HasCopies() {
    uint64_t bytes = 0;
    const auto names = env_.List(kIndex);
    for (const std::string& name : names.value()) {
      bytes +=
          ReadFile(&env_, JoinPath(kIndex, name), UINT64_MAX).value().size();
    }
    return bytes > kKeys * kValueBytes;
  }

  static void ExpectAllKeys(Db* db) {
    Iterator row = db->NewIterator();
    int count = 0;
    for (row.SeekToFirst(); row.Valid(); row.Next(), ++count) {
      ASSERT_EQ(row.value(), Value(count));
      ASSERT_EQ((*db->Get(Key(count)).value())->value, Value(count));
    }
    EXPECT_EQ(count, kKeys);
  }

  std::vector<std::string> WarningsOf(DbOptions options) {
    RecordingLogger warnings(LogLevel::kWarn);
    options.logger = &warnings;
    Open(options);
    return warnings.lines();
  }

  FakeEnv env_;
  RecordingLogger logger_{LogLevel::kInfo};
};

TEST_F(StorageOptionsTest, ACompressedStoreHasCopiesOnlyIfTheyAreAskedFor) {
  Fill({.compression = Compression::kZstd});
  EXPECT_FALSE(HasCopies());
  Fill({.compression = Compression::kZstd, .index_value_bytes = kValueBytes});
  EXPECT_TRUE(HasCopies());
  ExpectAllKeys(Open({.read_only = true}).get());
  ExpectAllKeys(Open({}).get());
}

TEST_F(StorageOptionsTest, CloseFinishesTheConversionOfASmallStore) {
  Fill({});
  for (const uint64_t limit : {kValueBytes, kValueBytes - 1, uint64_t{65535}}) {
    ExpectAllKeys(Open({.index_value_bytes = limit}).get());
    EXPECT_EQ(HasCopies(), limit >= kValueBytes) << limit;
  }
}

TEST_F(StorageOptionsTest, ShrinkFinishesAConversion) {
  Fill({});
  for (const uint64_t limit : {kValueBytes, uint64_t{0}}) {
    const auto db = Open({.index_value_bytes = limit});
    ASSERT_EQ(db->Shrink().status(), Status::Ok());
    EXPECT_EQ(HasCopies(), limit > 0);
    ExpectAllKeys(db.get());
  }
}

TEST_F(StorageOptionsTest, ALimitAboveTheLargestIsRefused) {
  const auto db =
      Db::Open("/store", {.env = &env_, .index_value_bytes = 65536});
  EXPECT_EQ(db.status().code(), Code::kInvalidArgument);
  EXPECT_THAT(db.status().ToString(), HasSubstr("at most 65535"));
  EXPECT_FALSE(env_.Exists("/store"));
}

TEST_F(StorageOptionsTest, TheLogHasTheSettingsInForce) {
  Open({.btree = {.page_size = 8192}});
  Open({.btree = {.freelist_type = FreelistType::kArray,
                  .freelist_sync = true,
                  .mmap_populate = MmapPopulate::kAuto},
        .compression = Compression::kZstd});
  EXPECT_EQ(logger_.Count("storage settings backend=btree compression=none "
                          "index-value-bytes=128 page-size=8192 "
                          "freelist-type=map freelist-sync=false "
                          "mmap-populate=off mlock=false"),
            1);
  EXPECT_EQ(logger_.Count("storage settings backend=btree compression=zstd "
                          "index-value-bytes=0 page-size=8192 "
                          "freelist-type=array freelist-sync=true "
                          "mmap-populate=auto mlock=false"),
            1);
}

TEST_F(StorageOptionsTest, AnOptionWithoutAnEffectCausesAWarning) {
  EXPECT_THAT(WarningsOf({.btree = {.page_size = 8192}}), IsEmpty());
  EXPECT_THAT(WarningsOf({.btree = {.page_size = 8192}}), IsEmpty());
  EXPECT_THAT(WarningsOf({}), IsEmpty());
  EXPECT_THAT(WarningsOf({.btree = {.page_size = 4096}}),
              ElementsAre(HasSubstr("keeps its page size page-size=8192")));
  EXPECT_THAT(WarningsOf({.leveldb = {.block_cache_bytes = 1 << 20}}),
              ElementsAre(HasSubstr("option=leveldb.block_cache_bytes")));
  EXPECT_THAT(WarningsOf({.btree = {.mlock = true}, .read_only = true}),
              ElementsAre(HasSubstr("ignores the option mlock")));

  ASSERT_EQ(env_.RemoveAll("/store"), Status::Ok());
  EXPECT_THAT(WarningsOf({.backend = BackendKind::kLevelDb}), IsEmpty());
  EXPECT_THAT(WarningsOf({.backend = BackendKind::kLevelDb,
                          .btree = {.freelist_sync = true,
                                    .mmap_populate = MmapPopulate::kOn}}),
              ElementsAre(HasSubstr("backend=leveldb option=freelist_sync"),
                          HasSubstr("backend=leveldb option=mmap_populate")));
}

}  // namespace
}  // namespace strata
