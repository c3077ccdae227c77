// Commits that are written in parts, plain and compressed.

#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/pinned_backend.h"
#include "engine/key_value.h"
#include "engine/testing/backend_model.h"

namespace strata::engine::btree {
namespace {

constexpr char kPath[] = "db";
constexpr FakeEnvOptions kDisk = {.file_bytes_max = 64 << 20};
constexpr uint64_t kRowsPerPart = 100;
constexpr uint64_t kRowBytes = 1000;

std::string Key(uint64_t revision) {
  const ChangeId id = {Revision(static_cast<int64_t>(revision)), 0};
  return std::string(RevisionKey(id, /*tombstone=*/false).view());
}

std::string Value(uint64_t seed, uint64_t bytes) {
  Random random(seed);
  std::string value = "\n";
  while (value.size() < bytes) AppendBig64(&value, random.Next());
  return value;
}

// Appends `parts` parts after revision `last`, and ends with a meta record.
Backend::Parts Appending(uint64_t last, uint64_t parts,
                         uint64_t row_bytes = kRowBytes) {
  return [=](Batch* part) mutable -> StatusOr<bool> {
    for (uint64_t i = 0; i < kRowsPerPart * kRowBytes; i += row_bytes) {
      ++last;
      part->Put(Table::kKey, Key(last), Value(last, row_bytes));
    }
    if (--parts == 0) part->Put(Table::kMeta, "last", Key(last));
    return parts > 0;
  };
}

BackendModel With(BackendModel model, const Backend::Parts& next) {
  Batch part;
  for (bool more = true; more; part.Clear()) {
    more = next(&part).value();
    for (const auto& [table, erase, key, value] : part.changes()) {
      model[{table, std::string(key)}] = value;
      if (erase) model.erase({table, std::string(key)});
    }
  }
  return model;
}

class DraftTest : public ::testing::TestWithParam<Compression> {
 protected:
  DraftTest() : backend_(Open(&env_)) { Write(Appending(0, 1)); }

  std::unique_ptr<Backend> Open(Env* env) const {
    return OpenBtreeBackend(env, kPath,
                            {.page_size = 1024, .initial_mmap_bytes = 0},
                            Logger::Null(), GetParam())
        .value();
  }
  // Runs copies of `next`.
  void Write(const Backend::Parts& next) {
    model_ = With(std::move(model_), Backend::Parts(next));
    EXPECT_EQ(backend_->WriteParts(Backend::Parts(next)), Status::Ok());
    EXPECT_TRUE(Read(backend_.get()) == model_);
  }
  // The check finds every page that is neither free nor in use.
  static BackendModel Read(Backend* backend) {
    const auto fail = [](const std::string& fault) { ADD_FAILURE() << fault; };
    CHECK_OK(backend->Check(fail));
    CHECK_OK(backend->ScrubStep(UINT64_MAX / 2, fail));
    return ReadModel(backend).value();
  }

  FakeEnv env_{kDisk};
  std::unique_ptr<Backend> backend_;
  BackendModel model_;
};

TEST_P(DraftTest, PagesReachTheFileEarlyAndNobodySeesThem) {
  ASSERT_TRUE(backend_->streams_parts());
  const Backend::Parts rows = Appending(kRowsPerPart, 60);
  const auto watched = [&](Batch* part) {
    StatusOr<bool> more = rows(part);
    if (*more) return more;
    EXPECT_GT(env_.UsedBytes(), 4u << 20);
    EXPECT_TRUE(ReadModel(backend_.get()).value() == model_);
    const auto reader = PinnedBackend::Open(&env_, kPath).value();
    EXPECT_TRUE(ReadModel(reader.get()).value() == model_);
    return more;
  };
  ASSERT_EQ(backend_->WriteParts(watched), Status::Ok());
  EXPECT_TRUE(Read(backend_.get()) ==
              With(model_, Appending(kRowsPerPart, 60)));
  const BackendSizes sizes = backend_->Sizes();
  EXPECT_LT(sizes.file_bytes - sizes.in_use_bytes + sizes.pending_bytes,
            32u << 10);
}

TEST_P(DraftTest, LargeRowsAreWrittenOnce) {
  uint64_t written = 0;
  env_.SetObserver([&written](const DiskAccess& access) {
    if (access.operation == DiskOperation::kWrite) written += access.size;
  });
  for (uint64_t i = 0; i < 5; ++i) Write(Appending(1000 + 2 * i, 2, 500'000));
  EXPECT_LT(written, 5'300'000u);
  env_.SetObserver(nullptr);
}

TEST_P(DraftTest, PartsMayChangeWhatEarlierOnesWrote) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const uint64_t first = seed * 2000;
    Write([random = Random(seed), rows = Appending(first, 20), first,
           count = 0](Batch* part) mutable -> StatusOr<bool> {
      if (++count <= 20) return rows(part).ok();
      const uint64_t from = random.Below(first + 2000);
      for (uint64_t i = random.Below(400); i > 0; --i) {
        const Table table = random.OneIn(9) ? Table::kLease : Table::kKey;
        if (count % 2 == 0) {
          part->Erase(table, Key(from + i));
        } else {
          const uint64_t bytes = random.Below(random.OneIn(9) ? 5000 : 300);
          part->Put(table, Key(from + 2 * i), Value(random.Next(), bytes));
        }
      }
      return count < 60;
    });
  }
}

TEST_P(DraftTest, ARefusedWriteLeavesNothing) {
  const auto ending_with = [](const Backend::Parts& last) -> Backend::Parts {
    return [last, rows = Appending(kRowsPerPart, 99),
            count = 0](Batch* part) mutable {
      return ++count < 30 ? rows(part) : last(part);
    };
  };
  const Status damage = DataLossError("the source is damaged");
  EXPECT_EQ(backend_->WriteParts(ending_with(
                [&damage](Batch*) -> StatusOr<bool> { return damage; })),
            damage);
  EXPECT_LT(env_.UsedBytes(), 1u << 20);
  const auto empty_key = [](Batch* part) -> StatusOr<bool> {
    part->Put(Table::kKey, "", "");
    return false;
  };
  EXPECT_EQ(backend_->WriteParts(ending_with(empty_key)).code(),
            Code::kInvalidArgument);
  const auto throws = [](Batch* part) -> StatusOr<bool> {
    return part->changes().at(0).erase;
  };
  EXPECT_THROW(backend_->WriteParts(ending_with(throws)).IgnoreError(),
               std::out_of_range);
  env_.SetCapacity(env_.UsedBytes() + (1 << 20));
  EXPECT_EQ(backend_->WriteParts(Appending(kRowsPerPart, 60)).code(),
            Code::kResourceExhausted);
  EXPECT_TRUE(Read(backend_.get()) == model_);
  env_.SetCapacity(UINT64_MAX);
  Write(Appending(kRowsPerPart, 20));
}

TEST_P(DraftTest, APowerLossLeavesAllOrNothing) {
  const BackendModel all = With(model_, Appending(kRowsPerPart, 14));
  for (uint64_t point = 1;; ++point) {
    const auto env = env_.AfterPowerLoss(PowerLoss::Mask(0));
    const auto backend = Open(env.get());
    env->PowerOffAt(point);
    const bool ok = backend->WriteParts(Appending(kRowsPerPart, 14)).ok();
    const auto after = env->AfterPowerLoss(PowerLoss::Random(point));
    const BackendModel found = Read(Open(after.get()).get());
    ASSERT_TRUE(found == all || (!ok && found == model_)) << point;
    if (!env->powered_off()) break;
  }
}

TEST_P(DraftTest, AnEarlyPageThatTheDiskLosesIsDamage) {
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = kPath,
               .count = UINT64_MAX,
               .status = Status::Ok()});
  EXPECT_EQ(backend_->WriteParts(Appending(kRowsPerPart, 30)).code(),
            Code::kDataLoss);
}

INSTANTIATE_TEST_SUITE_P(All, DraftTest,
                         ::testing::Values(Compression::kNone,
                                           Compression::kZstd));

}  // namespace
}  // namespace strata::engine::btree
