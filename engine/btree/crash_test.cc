// Cuts the power at every operation of a run of commits, with many combinations
// of unsynced data surviving. Afterwards the file must open, pass its check,
// and hold a prefix of the batches that includes all acknowledged ones.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/testing/database_fixture.h"
#include "engine/btree/testing/file_testing.h"
#include "engine/testing/backend_model.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr char kPath[] = "d/db";

BatchSeries Story(uint64_t seed, int batches, int drain = 1000) {
  const auto letters = [](Random* random, int batch) {
    const uint64_t size = random->OneIn(6) ? random->Below(9000) : 200;
    return std::string(size, static_cast<char>('a' + batch % 26));
  };
  return {seed, batches, {.puts_max = 8, .value = letters, .drain = drain}};
}

// How a file is opened.
struct Kind {
  BtreeOptions options = {};
  SearchOptions search = {};

  // The open does not find the free pages.
  bool searches() const { return search.walked_bytes == 0; }
};

// Commits leave the search to others.
constexpr SearchOptions kSearched = {
    .walked_bytes = 0, .pages_per_commit = 0, .growth_max = 1000};

StatusOr<std::unique_ptr<Backend>> Open(Env* env, const Kind& kind) {
  return OpenDatabase(env, kPath, kind.options, Logger::Null(), kind.search);
}

uint64_t FileBytes(Env* env) {
  return env->Open(kPath, OpenMode::kReadOnly).value()->Size().value();
}

// Whether the file has all pages that either meta names, as a way back to the
// older one's state needs.
std::string FaultOfLength(Env* env) {
  if (!env->Exists(kPath)) return "";  // the power went before it was made
  auto file = env->Open(kPath, OpenMode::kReadOnly);
  if (!file.ok()) return file.ToString();
  uint64_t page_size = 0;
  for (int slot = 0; slot < 2; ++slot) {
    char bytes[kHeaderBytes + sizeof(Meta)];
    CHECK_OK((*file)->ReadAt(slot * page_size, sizeof bytes, bytes));
    Meta meta;
    std::string fault = DecodeMeta(bytes, slot, &meta);
    if (!fault.empty()) return fault;
    page_size = meta.page_size;
    if (meta.high_water * page_size > FileBytes(env)) {
      return "the file ends before the pages of meta " + std::to_string(slot);
    }
  }
  return "";
}

// The fault of the database on `env`, given that `acknowledged` batches of
// `story` were acknowledged; empty if there is none.
std::string Fault(Env* env, const BatchSeries& story, size_t acknowledged,
                  const Kind& kind) {
  std::string fault = FaultOfLength(env);
  if (!fault.empty()) return fault;
  auto backend = Open(env, kind);
  if (!backend.ok()) return backend.ToString();
  // A check would end the search.
  if (!kind.searches()) {
    CHECK_OK((*backend)->Check([&](const std::string& f) { fault = f; }));
    if (!fault.empty()) return fault;
  }
  auto model = ReadModel(backend->get());
  if (!model.ok()) return model.ToString();
  size_t written = acknowledged;
  const size_t last = std::min(acknowledged + 1, story.batches().size());
  while (written <= last && *model != story.state(written)) ++written;
  if (written > last) {
    return "not the state after " + std::to_string(acknowledged) +
           " or one more batches";
  }
  // The file can be written on.
  for (size_t i = written; i < story.batches().size() && i < written + 2; ++i) {
    Status status = (*backend)->Write(story.batches()[i]);
    if (!status.ok()) return status.ToString();
    model = ReadModel(backend->get());
    if (!model.ok() || *model != story.state(i + 1)) return "after a write";
  }
  CHECK_OK((*backend)->Check([&](const std::string& f) { fault = f; }));
  return fault;
}

// The first fault that losing power now can cause; empty if there is none.
std::string FaultAfterPowerLoss(const FakeEnv& env, const BatchSeries& story,
                                size_t acknowledged, const Kind& kind) {
  for (const PowerLoss& loss :
       PowerLoss::Sample(env.UnsyncedThings(), /*masked=*/4, /*random=*/12)) {
    auto after = env.AfterPowerLoss(loss);
    std::string fault = Fault(after.get(), story, acknowledged, kind);
    if (!fault.empty()) return fault;
  }
  return "";
}

// How a scenario runs: with shrink steps after each batch, and a complete
// shrink after the last.
struct RunOptions {
  Kind kind = {};
  std::string_view mistake = {};  // "": none
  bool shrink = false;
  bool foreign = false;  // bbolt wrote the earlier batches
};

// False if the power is off.
bool Shrink(Backend* backend, int steps) {
  for (int i = 0; i < steps; ++i) {
    auto progress = backend->ShrinkStep(64 << 10);
    if (!progress.ok()) return false;
    if (progress->done) break;
  }
  return true;
}

// Writes the batches from `from` on until the power is off; how many were
// acknowledged in all.
size_t WriteStory(Env* env, const BatchSeries& story, size_t from,
                  const RunOptions& run_options) {
  const planted::Scope mistake(run_options.mistake);
  auto backend = Open(env, run_options.kind);
  if (!backend.ok()) return from;
  for (size_t i = from; i < story.batches().size(); ++i) {
    if (!(*backend)->Write(story.batches()[i]).ok()) return i;
    if (run_options.kind.searches()) {
      CHECK_OK((*backend)->ScrubStep(1, [](const std::string&) {}));
    }
    if (run_options.shrink && !Shrink(backend->get(), 2)) return i + 1;
  }
  if (run_options.shrink) Shrink(backend->get(), 200);
  return story.batches().size();
}

struct CrashRun {
  uint64_t points = 0;
  uint64_t cuts = 0;  // of the file, by the run that no power loss ended
  std::string fault;
};

// Power off at every operation of the batches from `from` on.
CrashRun CrashEverywhere(const BatchSeries& story, size_t from,
                         RunOptions run_options) {
  run_options.kind.options.initial_mmap_bytes = 0;
  const Kind& kind = run_options.kind;
  FakeEnv start;
  CHECK_OK(start.MakeDirs("d"));
  {
    auto backend = Open(&start, kind);
    CHECK_OK(backend);
    for (size_t i = 0; i < from; ++i) {
      CHECK_OK((*backend)->Write(story.batches()[i]));
    }
  }
  if (run_options.foreign) {
    auto bytes = ReadFile(&start, kPath, 64 << 20);
    CHECK_OK(bytes);
    CHECK_OK(WriteFileAtomically(&start, kPath, WithoutChecksums(*bytes)));
  }
  CrashRun run;
  for (;;) {
    auto env = start.AfterPowerLoss(PowerLoss::Everything());
    env->PowerOffAt(run.points + 1);
    run.cuts = 0;
    uint64_t length = FileBytes(env.get());
    env->SetObserver([&](const DiskAccess& access) {
      if (access.operation != DiskOperation::kResize) return;
      run.cuts += access.size < length ? 1 : 0;
      length = access.size;
    });
    const size_t acknowledged = WriteStory(env.get(), story, from, run_options);
    if (!env->powered_off()) return run;
    ++run.points;
    run.fault = FaultAfterPowerLoss(*env, story, acknowledged, kind);
    if (!run.fault.empty()) {
      run.fault = "point " + std::to_string(run.points) + ": " + run.fault;
      return run;
    }
  }
}

class CrashTest : public testing::TestWithParam<Kind> {};

INSTANTIATE_TEST_SUITE_P(
    Options, CrashTest,
    testing::Values(Kind{}, Kind{.search = kSearched},
                    Kind{{.freelist_type = FreelistType::kArray,
                          .freelist_sync = true}},
                    Kind{{.page_size = 1024, .freelist_sync = true}}));

TEST_P(CrashTest, EveryPointOfYoungFile) {
  const auto story = Story(1, 8);
  CrashRun run = CrashEverywhere(story, 0, {.kind = GetParam()});
  EXPECT_EQ(run.fault, "");
  EXPECT_GT(run.points, 40u);
}

TEST_P(CrashTest, EveryPointOfOlderFile) {
  const auto story = Story(2, 40);
  CrashRun run = CrashEverywhere(story, 32, {.kind = GetParam()});
  EXPECT_EQ(run.fault, "");
  EXPECT_GT(run.points, 40u);
}

// The mark that every page has a checksum is never there too early.
TEST_P(CrashTest, EveryPointOfForeignFile) {
  const auto story = Story(3, 22);
  RunOptions run_options = {.kind = GetParam(), .foreign = true};
  CrashRun run = CrashEverywhere(story, 14, run_options);
  EXPECT_EQ(run.fault, "");
  EXPECT_GE(run.points, 30u);
  run_options.mistake = "btree/mark_at_once";
  EXPECT_NE(CrashEverywhere(story, 14, run_options).fault, "");
}

TEST_P(CrashTest, EveryPointOfShrinking) {
  const auto story = Story(3, 26, /*drain=*/23);
  CrashRun run =
      CrashEverywhere(story, 22, {.kind = GetParam(), .shrink = true});
  EXPECT_EQ(run.fault, "");
  EXPECT_GT(run.points, 40u);
  EXPECT_GT(run.cuts, 0u);
}

// A mistake is found if some point of some story shows it.
bool Finds(std::string_view mistake, const Kind& kind, bool shrink = false) {
  const RunOptions run_options = {
      .kind = kind, .mistake = mistake, .shrink = shrink};
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const auto story = Story(seed, 16, shrink ? 12 : 1000);
    if (!CrashEverywhere(story, 4, run_options).fault.empty()) return true;
  }
  return false;
}

TEST_P(CrashTest, PlantedMistakesAreFound) {
  EXPECT_TRUE(Finds("btree/no_page_sync", GetParam()));
  EXPECT_TRUE(Finds("btree/no_growth_sync", GetParam()));
  EXPECT_TRUE(Finds("btree/meta_before_pages", GetParam()));
  EXPECT_TRUE(Finds("btree/reuse_at_once", GetParam()));
  EXPECT_TRUE(Finds("btree/no_page_sync", GetParam(), /*shrink=*/true));
  EXPECT_TRUE(Finds("btree/reuse_at_once", GetParam(), /*shrink=*/true));
  EXPECT_TRUE(Finds("btree/cut_under_meta", GetParam(), /*shrink=*/true));
}

// One page of several that belong together is given out.
TEST(CrashOfSearchTest, APageInUseThatIsGivenOutIsFound) {
  EXPECT_TRUE(Finds("btree/follower_given_out", {.search = kSearched}));
}

TEST(CrashOfCreationTest, EveryPoint) {
  const auto story = Story(1, 2);
  const Kind kind = {{.initial_mmap_bytes = 0}};
  for (uint64_t point = 1;; ++point) {
    FakeEnv env;
    CHECK_OK(env.MakeDirs("d"));
    env.PowerOffAt(point);
    Open(&env, kind).status().IgnoreError();  // may be cut off
    if (!env.powered_off()) {
      EXPECT_GT(point, 5u);
      return;
    }
    EXPECT_EQ(FaultAfterPowerLoss(env, story, 0, kind), "") << point;
  }
}

// Once OpenDatabase() has returned, the new file's name is durable.
TEST(CrashOfCreationTest, TheNameIsDurable) {
  FakeEnv env;
  CHECK_OK(env.MakeDirs("d"));
  CHECK_OK(Open(&env, {{.initial_mmap_bytes = 0}}));
  EXPECT_TRUE(env.AfterPowerLoss(PowerLoss::Nothing())->Exists(kPath));
}

// --- The order of a commit, as the disk sees it. ---

std::string OrderOf(FakeEnv* env, Backend* backend, const Batch& batch) {
  std::string order;
  uint64_t page_size = 4096;
  env->SetObserver([&](const DiskAccess& access) {
    char letter = 0;
    switch (access.operation) {
      case DiskOperation::kWrite:
        letter = access.offset < 2 * page_size ? 'm' : 'p';
        break;
      case DiskOperation::kSync:
        letter = 's';
        break;
      case DiskOperation::kResize:
        letter = 'g';
        break;
      case DiskOperation::kRead:
        return;
      default:
        letter = '?';
    }
    if (letter != 'p' || order.empty() || order.back() != 'p') order += letter;
  });
  EXPECT_TRUE(backend->Write(batch).ok());
  env->SetObserver({});
  return order;
}

TEST(CommitTest, Order) {
  FakeEnv env;
  CHECK_OK(env.MakeDirs("d"));
  auto backend = Open(&env, {{.initial_mmap_bytes = 0}});
  CHECK_OK(backend);
  Batch small;
  small.Put(Table::kMeta, "a", "1");
  Batch large;
  large.Put(Table::kKey, "a", std::string(100000, 'v'));
  OrderOf(&env, backend->get(), small);
  OrderOf(&env, backend->get(), small);
  OrderOf(&env, backend->get(), small);
  EXPECT_EQ(OrderOf(&env, backend->get(), small), "psms");
  EXPECT_EQ(OrderOf(&env, backend->get(), large), "gspsms");
  EXPECT_EQ(OrderOf(&env, backend->get(), Batch()), "");
}

// --- A disk that is full or fails. ---

class FailingDiskTest : public DatabaseFixture {
 protected:
  void SetUp() override { Reopen(); }

  void Reopen() { OpenWith(kind_.options); }

  Status Put(const std::string& key, size_t size = 10) {
    Batch batch;
    batch.Put(Table::kKey, key, std::string(size, 'v'));
    return backend_->Write(batch);
  }

  bool Has(const std::string& key) {
    return NewView()->Get(Table::kKey, key).value().has_value();
  }

  const Kind kind_ = {{.initial_mmap_bytes = 0}};
};

TEST_F(FailingDiskTest, AFullDiskIsWaitedOut) {
  ASSERT_TRUE(Put("a").ok());
  env_.SetCapacity(env_.UsedBytes() + 20000);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Put("big", 200000).code(), Code::kResourceExhausted);
    EXPECT_FALSE(Has("big"));
    EXPECT_TRUE(Has("a"));
    ExpectSound();
  }
  EXPECT_TRUE(Put("small").ok());
  env_.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(Put("big", 200000).ok());
  ExpectSound();
  Reopen();
  EXPECT_TRUE(Has("a") && Has("small") && Has("big"));
  ExpectSound();
}

// After any other failure nothing more is written, and what is on the disk is
// the state before or the one after.
TEST_F(FailingDiskTest, AFailedOperationIsFinal) {
  ASSERT_TRUE(Put("a").ok());
  const std::vector<DiskOperation> kinds = {
      DiskOperation::kResize, DiskOperation::kSync, DiskOperation::kWrite};
  int failures = 0;
  for (DiskOperation kind : kinds) {
    for (uint64_t skip = 0; skip < 4; ++skip) {
      const std::string key = "k" + std::to_string(++failures);
      env_.Inject({.operation = kind, .skip = skip});
      Status status = Put(key, 100000 * failures);
      env_.ClearFaults();
      if (status.ok()) continue;
      EXPECT_EQ(status.code(), Code::kDataLoss);
      EXPECT_FALSE(IsDamage(status));
      EXPECT_EQ(Put("later"), status);
      EXPECT_EQ(backend_->Sync(), status);
      EXPECT_FALSE(Has(key));
      EXPECT_TRUE(Has("a"));
      Reopen();
      EXPECT_TRUE(Has("a"));
      EXPECT_FALSE(Has("later"));
      ExpectSound();
    }
  }
}

// A sync that fails for want of space is final too.
TEST_F(FailingDiskTest, ASyncThatFindsNoSpaceIsFinal) {
  env_.Inject({.operation = DiskOperation::kSync,
               .status = ResourceExhaustedError("no space")});
  const Status status = Put("a");
  EXPECT_EQ(status.code(), Code::kUnknown);
  EXPECT_FALSE(IsDamage(status));
  EXPECT_EQ(Put("b"), status);
}

// A copy-on-write file system may refuse any write, also that of the meta.
TEST_F(FailingDiskTest, AnOverwriteThatFindsNoSpaceIsWaitedOut) {
  for (uint64_t skip = 0;; ++skip) {
    const std::string key = "k" + std::to_string(skip);
    env_.Inject({.operation = DiskOperation::kWrite,
                 .skip = skip,
                 .status = ResourceExhaustedError("no space")});
    const Status status = Put(key);
    env_.ClearFaults();
    if (status.ok()) break;
    ASSERT_EQ(status.code(), Code::kResourceExhausted) << status;
    EXPECT_TRUE(Put("later").ok());
    Reopen();
    EXPECT_FALSE(Has(key));
    ExpectSound();
  }
}

TEST_F(FailingDiskTest, ASecondOpenIsTurnedAway) {
  EXPECT_EQ(Open(&env_, kind_).status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::engine::btree
