// Cuts the power at every operation of a run of writes, with many combinations
// of unsynced data surviving. Afterwards the directory must open, pass its
// check, and hold a prefix of the batches that includes all synced ones. Also
// tests disks that fail, fill up or corrupt data.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "base/testing/file_faults.h"
#include "base/testing/sim_loop.h"
#include "engine/backends/leveldb_backend.h"
#include "engine/testing/backend_model.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine {
namespace {

constexpr char kPath[] = "d/leveldb";
// LevelDB's least: tables are written every few batches.
constexpr LeveldbOptions kSmall = {.write_buffer_bytes = 64 << 10};

BatchSeries Story(uint64_t seed, int batches) {
  const auto noise = [](Random* random, int /*batch*/) {
    std::string bytes(random->OneIn(3) ? random->Below(20000) : 300, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random->Next());
    return bytes;
  };
  return {seed, batches, {.puts_max = 6, .value = noise}};
}

StatusOr<std::unique_ptr<Backend>> Open(
    Env* env, const LeveldbOptions& options = kSmall) {
  return OpenLeveldbBackend(env, kPath, options, Logger::Null());
}

std::string FaultOf(Backend* backend) {
  std::string fault;
  Status checked = backend->Check([&](const std::string& f) { fault = f; });
  return checked.ok() ? fault : checked.ToString();
}

// How far a run came: all before `synced` must be there, none from `tried` on.
struct Progress {
  size_t synced = 0;
  size_t tried = 0;
};

// The fault of the backend on `env`; empty if there is none.
std::string Fault(Env* env, const BatchSeries& story, Progress progress) {
  auto backend = Open(env);
  if (!backend.ok()) return backend.ToString();
  if (std::string fault = FaultOf(backend->get()); !fault.empty()) return fault;
  auto model = ReadModel(backend->get());
  if (!model.ok()) return model.ToString();
  size_t written = progress.synced;
  while (written <= progress.tried && *model != story.state(written)) {
    ++written;
  }
  if (written > progress.tried) {
    return "not the state after " + std::to_string(progress.synced) + " to " +
           std::to_string(progress.tried) + " batches";
  }
  // It can be written on, and is the same when it is opened again.
  for (size_t i = written; i < story.size() && i < written + 2; ++i) {
    Status status = (*backend)->Write(story.batches()[i]);
    if (!status.ok()) return status.ToString();
    written = i + 1;
  }
  backend->reset();
  backend = Open(env);
  if (!backend.ok()) return "again: " + backend.ToString();
  model = ReadModel(backend->get());
  if (!model.ok() || *model != story.state(written)) return "after a write";
  return FaultOf(backend->get());
}

// The first fault that losing power now can cause; empty if there is none.
std::string FaultAfterPowerLoss(const FakeEnv& env, const BatchSeries& story,
                                Progress progress) {
  for (const PowerLoss& loss :
       PowerLoss::Sample(env.UnsyncedThings(), /*masked=*/3, /*random=*/6)) {
    auto after = env.AfterPowerLoss(loss);
    std::string fault = Fault(after.get(), story, progress);
    if (!fault.empty()) return fault;
  }
  return "";
}

// Writes until the power is off; every third batch, and the last, is synced.
Progress WriteStory(Env* env, const BatchSeries& story, Progress progress) {
  auto backend = Open(env);
  if (!backend.ok()) return progress;
  for (size_t i = progress.tried; i < story.size(); ++i) {
    progress.tried = i + 1;
    if (!(*backend)->Write(story.batches()[i]).ok()) return progress;
    if (i % 3 != 0 && i + 1 < story.size()) continue;
    if (!(*backend)->Sync().ok()) return progress;
    progress.synced = i + 1;
  }
  return progress;
}

struct CrashRun {
  uint64_t points = 0;
  std::string fault;
};

FakeEnvOptions SmallDisk() { return {.file_bytes_max = 8 << 20}; }

// Power off at every `stride`-th operation of the batches from `from` on.
CrashRun CrashEverywhere(const BatchSeries& story, size_t from,
                         uint64_t stride) {
  FakeEnv start(SmallDisk());
  {
    auto backend = Open(&start);
    CHECK_OK(backend);
    for (size_t i = 0; i < from; ++i) {
      CHECK_OK((*backend)->Write(story.batches()[i]));
    }
    CHECK_OK((*backend)->Sync());
  }
  CrashRun run;
  for (uint64_t point = 1;; point += stride) {
    auto env = start.AfterPowerLoss(PowerLoss::Everything());
    env->PowerOffAt(point);
    const Progress progress =
        WriteStory(env.get(), story, {.synced = from, .tried = from});
    if (!env->powered_off()) return run;
    ++run.points;
    run.fault = FaultAfterPowerLoss(*env, story, progress);
    if (!run.fault.empty()) {
      run.fault = "point " + std::to_string(point) + ": " + run.fault;
      return run;
    }
  }
}

TEST(LeveldbCrashTest, EveryPointOfAYoungDirectory) {
  const CrashRun run = CrashEverywhere(Story(1, 12), 0, 1);
  EXPECT_EQ(run.fault, "");
  EXPECT_GT(run.points, 60u);
}

// Long enough for tables to be merged.
TEST(LeveldbCrashTest, PointsOfAnOlderDirectory) {
  const CrashRun run = CrashEverywhere(Story(2, 60), 36, 3);
  EXPECT_EQ(run.fault, "");
  EXPECT_GT(run.points, 30u);
}

TEST(LeveldbCrashTest, EveryPointOfCreation) {
  const auto story = Story(1, 2);
  for (uint64_t point = 1;; ++point) {
    FakeEnv env(SmallDisk());
    env.PowerOffAt(point);
    Open(&env).status().IgnoreError();  // may be cut off
    if (!env.powered_off()) {
      EXPECT_GT(point, 10u);
      return;
    }
    ASSERT_EQ(FaultAfterPowerLoss(env, story, {}), "") << point;
  }
}

// A mistake is found if some point of some story shows it.
bool Finds(std::string_view name) {
  const planted::Scope mistake(name);
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    if (!CrashEverywhere(Story(seed, 24), 3, 1).fault.empty()) {
      return true;
    }
  }
  return false;
}

TEST(LeveldbCrashTest, PlantedMistakesAreFound) {
  EXPECT_TRUE(Finds("leveldb/no_sync_at_log_close"));
  EXPECT_TRUE(Finds("leveldb/no_directory_sync"));
  EXPECT_TRUE(Finds("leveldb/keep_torn_tail"));
}

// --- A disk that is full, fails, or rots. ---

class LeveldbDiskTest : public testing::Test {
 protected:
  LeveldbDiskTest() : env_(SmallDisk()) { Reopen(); }

  void Reopen() {
    backend_.reset();
    backend_ = Open(&env_).value();
  }

  Status Put(const std::string& key, size_t size = 10) {
    Batch batch;
    batch.Put(Table::kKey, key, std::string(size, 'v'));
    RETURN_IF_ERROR(backend_->Write(batch));
    return backend_->Sync();
  }

  bool Has(const std::string& key) {
    auto view = backend_->NewView();
    CHECK_OK(view);
    auto got = (*view)->Get(Table::kKey, key);
    CHECK_OK(got);
    return got->has_value();
  }

  FakeEnv env_;
  std::unique_ptr<Backend> backend_;
};

TEST_F(LeveldbDiskTest, AFullDiskIsWaitedOutByTheLog) {
  ASSERT_TRUE(Put("a").ok());
  env_.SetCapacity(env_.UsedBytes() + 20000);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Put("big", 2000000).code(), Code::kResourceExhausted);
    EXPECT_FALSE(Has("big"));
    EXPECT_TRUE(Has("a"));
  }
  EXPECT_TRUE(Put("small").ok());
  env_.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(Put("big", 2000000).ok());
  EXPECT_EQ(FaultOf(backend_.get()), "");
  Reopen();
  EXPECT_TRUE(Has("a") && Has("small") && Has("big"));
}

// A new log that finds no space is recoverable too.
TEST_F(LeveldbDiskTest, AFullDiskIsWaitedOutByTheNextLog) {
  Batch large;
  large.Put(Table::kKey, "a", std::string(100000, 'v'));
  ASSERT_TRUE(backend_->Write(large).ok());
  env_.SetCapacity(env_.UsedBytes());
  EXPECT_EQ(Put("b").code(), Code::kResourceExhausted);
  EXPECT_FALSE(Has("b"));
  env_.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(Put("b").ok());
  EXPECT_EQ(FaultOf(backend_.get()), "");
  Reopen();
  EXPECT_TRUE(Has("a") && Has("b"));
}

// After any other failure nothing more is written, and what is on the disk is
// the state before or one after.
TEST_F(LeveldbDiskTest, AFailedOperationIsFinal) {
  ASSERT_TRUE(Put("a").ok());
  const std::vector<DiskOperation> kinds = {
      DiskOperation::kSync, DiskOperation::kWrite, DiskOperation::kCreate,
      DiskOperation::kSyncDir};
  int failures = 0;
  for (DiskOperation kind : kinds) {
    for (uint64_t skip = 0; skip < 8; ++skip) {
      const std::string key =
          "k" + std::to_string(kind == kinds[0]) + std::to_string(skip);
      env_.Inject({.operation = kind, .skip = skip});
      Status status = Put(key, 70000);
      if (status.ok()) status = Put(key + "b", 70000);
      if (status.ok()) status = Put(key + "c", 70000);
      env_.ClearFaults();
      if (status.ok()) continue;
      ++failures;
      EXPECT_NE(status.code(), Code::kResourceExhausted) << status;
      EXPECT_EQ(Put("later"), status);
      EXPECT_EQ(backend_->Sync(), status);
      EXPECT_TRUE(Has("a"));
      Reopen();
      EXPECT_TRUE(Has("a"));
      EXPECT_FALSE(Has("later"));
      EXPECT_EQ(FaultOf(backend_.get()), "");
    }
  }
  EXPECT_GT(failures, 8);
}

TEST_F(LeveldbDiskTest, ASecondOpenIsTurnedAway) {
  EXPECT_EQ(Open(&env_).status().code(), Code::kUnavailable);
}

// --- Damage. ---

std::vector<std::string> FilesOf(Env* env) { return env->List(kPath).value(); }

uint64_t SizeOf(Env* env, const std::string& path) {
  auto file = env->Open(path, OpenMode::kReadOnly);
  CHECK_OK(file);
  return *(*file)->Size();
}

// Whether the flipped bit is refused or reported with the file's name, or
// changes nothing, or (in the newest log) leaves an earlier state.
void ExpectNoticed(FakeEnv* env, const std::string& name,
                   const BatchSeries& story) {
  auto backend = Open(env);
  if (!backend.ok()) {
    EXPECT_EQ(backend.status().code(), Code::kDataLoss) << backend.ToString();
    return;
  }
  const std::string fault = FaultOf(backend->get());
  if (!fault.empty()) {
    EXPECT_NE(fault.find(name), std::string::npos) << fault;
    return;
  }
  auto model = ReadModel(backend->get());
  ASSERT_TRUE(model.ok()) << model.ToString();
  size_t written = story.size();
  const size_t least = name.ends_with(".log") ? 0 : written;
  while (written > least && *model != story.state(written)) --written;
  EXPECT_EQ(*model, story.state(written));
}

TEST(LeveldbDamageTest, FlippedBitsAreNoticed) {
  const auto story = Story(7, 40);
  FakeEnv start(SmallDisk());
  {
    auto backend = Open(&start);
    CHECK_OK(backend);
    for (const Batch& batch : story.batches()) {
      CHECK_OK((*backend)->Write(batch));
    }
    CHECK_OK((*backend)->Sync());
  }
  Random random(1);
  int tables = 0;
  for (const std::string& name : FilesOf(&start)) {
    const std::string path = JoinPath(kPath, name);
    const uint64_t size = SizeOf(&start, path);
    tables += name.ends_with(".ldb");
    for (uint64_t i = 0; i < std::min<uint64_t>(size, 60); ++i) {
      // Half of them near the end, where the footer and the index are.
      const uint64_t at = i % 2 == 0
                              ? random.Below(size)
                              : size - 1 - random.Below(std::min(size, 200ul));
      SCOPED_TRACE(path + " byte " + std::to_string(at));
      auto env = start.AfterPowerLoss(PowerLoss::Everything());
      env->FlipBit(path, at, static_cast<int>(random.Below(8)));
      ExpectNoticed(env.get(), name, story);
      if (testing::Test::HasFailure()) return;
    }
  }
  EXPECT_GT(tables, 2);
}

// A scrub goes through the tables a few at a time and names the damaged one.
TEST(LeveldbDamageTest, AScrubFindsADamagedTable) {
  const auto story = Story(7, 40);
  FakeEnv env(SmallDisk());
  {
    auto backend = Open(&env);
    CHECK_OK(backend);
    for (const Batch& batch : story.batches()) {
      CHECK_OK((*backend)->Write(batch));
    }
  }
  auto backend = Open(&env);
  CHECK_OK(backend);
  const auto scrub = [&backend](int* steps) {
    std::string faults;
    for (bool finished = false; !finished; ++*steps) {
      auto step = (*backend)->ScrubStep(
          1, [&faults](const std::string& fault) { faults += fault; });
      CHECK_OK(step);
      finished = step->finished;
    }
    return faults;
  };
  int steps = 0;
  EXPECT_EQ(scrub(&steps), "");
  EXPECT_GT(steps, 1);
  std::string table;
  for (const std::string& name : FilesOf(&env)) {
    if (name.ends_with(".ldb")) table = name;
  }
  env.FlipBit(JoinPath(kPath, table), 100, 3);
  EXPECT_NE(scrub(&steps).find(table + " offset 0"), std::string::npos);
}

TEST(LeveldbDamageTest, AMissingFileIsNamed) {
  const auto story = Story(7, 40);
  FakeEnv start(SmallDisk());
  {
    auto backend = Open(&start);
    CHECK_OK(backend);
    for (const Batch& batch : story.batches()) {
      CHECK_OK((*backend)->Write(batch));
    }
  }
  for (const std::string& name : FilesOf(&start)) {
    if (name == "LOCK" || name.ends_with(".log")) continue;
    auto env = start.AfterPowerLoss(PowerLoss::Everything());
    CHECK_OK(env->Remove(JoinPath(kPath, name)));
    auto opened = Open(env.get());
    ASSERT_FALSE(opened.ok()) << name;
    EXPECT_EQ(opened.status().code(), Code::kDataLoss) << opened.ToString();
    EXPECT_NE(opened.ToString().find(kPath), std::string::npos);
  }
}

// If the last record is that of a merge, LevelDB only misses the merged tables.
TEST(LeveldbDamageTest, ADamagedEndOfTheManifestIsNamed) {
  FakeEnv start(SmallDisk());
  const auto backend = Open(&start).value();
  const auto story = Story(7, 60);
  int merges = 0;
  for (const Batch& batch : story.batches()) {
    CHECK_OK(backend->Write(batch));
    const auto env = start.AfterPowerLoss(PowerLoss::Everything());
    const std::string path = JoinPath(kPath, FilesOf(env.get()).back());
    ASSERT_TRUE(path.contains("MANIFEST")) << path;
    env->FlipBit(path, SizeOf(env.get(), path) - 1, 0);
    const Status opened = Open(env.get()).status();
    merges += opened.ToString().contains("missing files");
    EXPECT_TRUE(opened.ok() || opened.ToString().contains(path)) << opened;
  }
  EXPECT_GT(merges, 0);
}

// A directory whose manifest needs two logs, because the process was killed
// before the older one had become a table.
class LeveldbGapTest : public testing::Test {
 protected:
  LeveldbGapTest() {
    FakeEnv running(SmallDisk());
    SimWorld world;
    const std::unique_ptr<SimLoop> compactor = world.NewLoop("compactor");
    LeveldbOptions options = kSmall;
    options.compactor = compactor.get();
    const auto backend = Open(&running, options).value();
    const auto fill_a_log = [&] {
      const std::vector<std::string> logs = Named(&running, ".log");
      for (int i = 0; Named(&running, ".log") == logs; ++i) {
        Batch batch;
        batch.Put(Table::kKey, std::to_string(i), std::string(9000, 'v'));
        CHECK_OK(backend->Write(batch));
        CHECK_OK(backend->Sync());
        older_.push_back(TakeImage(&running, kPath).value());
      }
    };
    fill_a_log();
    world.RunUntilIdle();
    fill_a_log();
    env_ = running.AfterPowerLoss(PowerLoss::Everything());
    world.RunUntilIdle();
  }

  static std::vector<std::string> Named(FakeEnv* env, std::string_view part) {
    std::vector<std::string> names = FilesOf(env);
    std::erase_if(names, [&](const auto& one) { return !one.contains(part); });
    return names;
  }

  // Applies faults of one kind to the first file with `part` in its name.
  void ExpectRefused(std::string_view part, FileFaultKind kind) {
    const std::string path = JoinPath(kPath, Named(env_.get(), part).at(0));
    const DirectoryImage healthy = TakeImage(env_.get(), kPath).value();
    Random random(1);
    for (int i = 0; i < 10; ++i) {
      const FileFault fault =
          ChooseFileFault(healthy, older_, path, kind, &random).value();
      if (fault.after && fault.after->used == fault.before.used) continue;
      const auto env = env_->AfterPowerLoss(PowerLoss::Everything());
      CHECK_OK(ApplyFileFault(env.get(), fault));
      const DirectoryImage damaged = TakeImage(env.get(), kPath).value();
      const Status opened = Open(env.get()).status();
      EXPECT_EQ(opened.code(), Code::kDataLoss) << fault.description;
      EXPECT_TRUE(opened.ToString().contains(path)) << opened;
      EXPECT_TRUE(TakeImage(env.get(), kPath).value() == damaged);
    }
  }

  std::unique_ptr<FakeEnv> env_;
  std::vector<DirectoryImage> older_;
};

TEST_F(LeveldbGapTest, TheOlderLogMustBeComplete) {
  ASSERT_EQ(Named(env_.get(), ".log").size(), 2u);
  ExpectRefused(".log", FileFaultKind::kDeletion);
  ExpectRefused(".log", FileFaultKind::kOlderCopy);
  ExpectRefused(".log", FileFaultKind::kCut);
  EXPECT_EQ(Open(env_.get()).status(), Status::Ok());
}

TEST_F(LeveldbGapTest, TheManifestMustBeCurrent) {
  ExpectRefused("MANIFEST", FileFaultKind::kOlderCopy);
  ExpectRefused("MANIFEST", FileFaultKind::kCut);
  ExpectRefused("MANIFEST", FileFaultKind::kZeroedSector);
}

TEST_F(LeveldbGapTest, ADamagedFooterIsNamed) {
  const std::string path = JoinPath(kPath, Named(env_.get(), ".ldb").at(0));
  env_->FlipBit(path, SizeOf(env_.get(), path) - 1, 0);
  const auto backend = Open(env_.get());
  const std::string fault =
      backend.ok() ? ReadModel(backend->get()).ToString() : backend.ToString();
  EXPECT_TRUE(fault.contains(path)) << fault;
}

}  // namespace
}  // namespace strata::engine
