// Tests which values the index files have copies of, as the size limit for
// copies changes. The tests look for each value in the bytes of the files.

#include "engine/store/index_copies.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "engine/store/restore_batch.h"
#include "engine/testing/index_bed.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::index_bed::kDirectory;
using Sizes = std::set<size_t>;

constexpr std::array<size_t, 5> kSizes = {30, 128, 129, 1000, UINT16_MAX};
constexpr int kKeys = 25;

class IndexCopiesTest : public ::testing::Test {
 protected:
  // Opens the store with this size limit for copies of values in the index.
  // Pass nullopt to open it as a user who sets no limit does.
  void Open(std::optional<uint16_t> limit) {
    bed_.reset();
    StoreOptions options = testing::index_bed::MakeOptions(env_.get(), true);
    options.index_file.piece_bytes = 64 << 10;
    options.index_file.write_on_close = true;
    options.index_file.converts = limit.has_value();
    if (limit) options.index_file.value_bytes = *limit;
    bed_.emplace(env_.get(), options, &logger_);
  }

  void Put(int number, size_t size) {
    const std::string key = "key" + std::to_string(number);
    std::string& value = model_[key] = "value " + std::to_string(++puts_) + ":";
    value.resize(size, '.');
    CHECK_OK(bed_->store()->Put({.key = key, .value = value}));
    bed_->EndEntry();
  }

  void Fill(std::optional<uint16_t> limit) {
    Open(limit);
    for (int i = 0; i < kKeys; ++i) Put(i, kSizes[i % kSizes.size()]);
    Settle();
  }

  void Settle() { bed_->Work(seconds(30)); }

  std::string Read(const std::string& path) {
    return ReadFile(env_.get(), path, UINT64_MAX).value();
  }

  std::string IndexBytes() {
    std::string bytes;
    const auto names = env_->List(kDirectory);
    for (const std::string& name : names.value()) {
      bytes += Read(JoinPath(kDirectory, name));
    }
    return bytes;
  }

  // The sizes of the current values that have a copy or, if `copied` is false,
  // that have none.
  Sizes SizesOfValues(bool copied = true) {
    const std::string bytes = IndexBytes();
    Sizes sizes;
    for (const auto& [key, value] : model_) {
      if ((bytes.find(value) != std::string::npos) == copied) {
        sizes.insert(value.size());
      }
    }
    return sizes;
  }

  void ExpectCopiesUpTo(size_t limit) {
    Sizes within, above;
    for (const auto& [key, value] : model_) {
      (value.size() <= limit ? within : above).insert(value.size());
    }
    EXPECT_EQ(SizesOfValues(), within);
    EXPECT_EQ(SizesOfValues(/*copied=*/false), above);
    ExpectRightValues();
  }

  void ExpectRightValues() {
    for (const auto& [key, value] : model_) {
      const auto found = bed_->store()->Range({.range = {key, {}}});
      ASSERT_EQ(found.status(), Status::Ok());
      ASSERT_EQ(found->kvs.size(), 1u);
      ASSERT_TRUE(DecodeKeyValue(found->kvs[0])->value == value) << key;
    }
  }

  std::unique_ptr<FakeEnv> env_ = std::make_unique<FakeEnv>();
  RecordingLogger logger_{LogLevel::kInfo};
  std::optional<testing::DiskBed> bed_;
  std::map<std::string, std::string> model_;
  int puts_ = 0;
};

TEST_F(IndexCopiesTest, TheFilesFollowTheLimitUpAndDown) {
  Fill(std::nullopt);
  ExpectCopiesUpTo(128);
  for (const uint16_t limit : {1000, 0, UINT16_MAX, 129, 999}) {
    SCOPED_TRACE(limit);
    Open(limit);
    ExpectRightValues();
    Settle();
    ExpectCopiesUpTo(limit);
  }
  EXPECT_EQ(logger_.Count("rewrote index files"), 5);
}

TEST_F(IndexCopiesTest, TheSameLimitOrNoneRewritesNothing) {
  Fill(1000);
  const auto names = env_->List(kDirectory).value();
  for (const auto limit : {std::optional<uint16_t>(1000), {}}) {
    Open(limit);
    Settle();
    EXPECT_EQ(env_->List(kDirectory).value(), names);
    ExpectCopiesUpTo(1000);
  }
}

TEST_F(IndexCopiesTest, AConversionSurvivesAPowerLossAtAnyPoint) {
  Fill(0);
  bed_.reset();
  const std::unique_ptr<FakeEnv> before = std::move(env_);
  uint64_t point = 1;
  for (bool lost_power = true; lost_power; ++point) {
    SCOPED_TRACE(point);
    bed_.reset();
    env_ = before->AfterPowerLoss(PowerLoss::Everything());
    env_->PowerOffAt(point);
    Open(UINT16_MAX);
    Settle();
    lost_power = env_->powered_off();
    bed_.reset();
    env_ = env_->AfterPowerLoss(PowerLoss::Random(point));
    Open(UINT16_MAX);
    Settle();
    ExpectCopiesUpTo(UINT16_MAX);
  }
  EXPECT_GT(point, 8u);
}

TEST_F(IndexCopiesTest, AConversionWaitsForDiskSpace) {
  Fill(0);
  env_->SetCapacity(env_->UsedBytes() + 200'000);
  Open(UINT16_MAX);
  Settle();
  ExpectCopiesUpTo(0);
  EXPECT_EQ(logger_.Count("the disk lacks the space"), 1);
  const uint64_t operations = env_->operations();
  Settle();
  EXPECT_EQ(env_->operations(), operations)
      << "it must not try again and again";

  env_->SetCapacity(uint64_t{1} << 30);
  Put(kKeys, 100'000);  // any write makes it check the free space again
  Settle();
  ExpectCopiesUpTo(UINT16_MAX);
}

TEST_F(IndexCopiesTest, DroppingTheCopiesNeedsLittleSpace) {
  Fill(UINT16_MAX);
  env_->SetCapacity(env_->UsedBytes() + 100'000);
  Open(0);
  Settle();
  ExpectCopiesUpTo(0);
}

TEST_F(IndexCopiesTest, ARebuildReadsLargeValuesInSmallBatches) {
  Open(0);
  for (int i = 0; i < 300; ++i) Put(i, UINT16_MAX);
  Settle();
  bed_.reset();
  const auto backend = testing::DiskBed::OpenDatabase(env_.get()).value();
  const auto view = backend->NewView().value();
  const auto row = view->NewIterator(Table::kKey);
  row->SeekToFirst();
  RestoreBatch batch(UINT16_MAX);
  ASSERT_EQ(batch.Read(row.get(), RestoreBatch::kUsualRows), Status::Ok());
  EXPECT_EQ(batch.size(), RestoreBatch::kMaxKeptBytes / UINT16_MAX + 1);
}

TEST_F(IndexCopiesTest, ADamagedRowGetsNoCopyAndIsStillReported) {
  Fill(0);
  Open(UINT16_MAX);
  const size_t at = Read("db").find(model_["key4"]);
  ASSERT_NE(at, std::string::npos);
  env_->FlipBit("db", at + 30'000, 1);
  Settle();
  EXPECT_EQ(IndexBytes().find(model_["key4"].substr(0, 20)), std::string::npos);
  EXPECT_EQ(bed_->store()->Range({.range = {"key4", {}}}).status().code(),
            Code::kDataLoss);
}

TEST_F(IndexCopiesTest, TheCopiesThatABurstSkipsAreAddedAfterIt) {
  constexpr size_t kSize = 20'000;
  Open(UINT16_MAX);
  // The loop writes 40 MB a second, a rate that replaces all of the store's
  // values 80 times a second.
  for (int i = 0; i < 1000; ++i) {
    Put(i % kKeys, kSize);
    if (i % 2 == 0) bed_->Work(milliseconds(1));
  }
  EXPECT_EQ(SizesOfValues(), Sizes());
  ExpectRightValues();
  Settle();
  ExpectCopiesUpTo(UINT16_MAX);
}

TEST(OverwriteBurstTest, IsFastAndReplacesTheStore) {
  const auto is_burst = [](uint64_t megabytes_per_second, uint64_t keys) {
    OverwriteBurst burst(seconds(1));
    burst.Note({}, keys);
    burst.Note({Time() + seconds(1), megabytes_per_second << 20, 50'000}, keys);
    return burst.active();
  };
  EXPECT_TRUE(is_burst(50, 100'000));
  EXPECT_FALSE(is_burst(5, 100'000));
  EXPECT_FALSE(is_burst(50, 10'000'000));
}

}  // namespace
}  // namespace strata::engine
