#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "base/testing/file_faults.h"
#include "tests/correctness/whole/endings.h"
#include "tests/correctness/whole/sim_host.h"
#include "tests/correctness/whole/simulations.h"
#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kStoreDirectory[] = "store";
constexpr char kArchiveUrl[] = "file:///archive";

DbOptions DrawDbOptions(Run* run, Topic ending) {
  Random& random = run->random();
  DbOptions options = {
      .btree = {.page_size = run->AnyOf({1024U, 4096U}),
                .freelist_type =
                    run->AnyOf({FreelistType::kArray, FreelistType::kMap}),
                .freelist_sync = random.OneIn(3),
                .initial_mmap_bytes = 0},
      .batch_interval = milliseconds(run->AnyOf({5, 100, 20'000})),
      .batch_changes = run->AnyOf({10U, 200U, 10'000U}),
      .cache_bytes = run->AnyOf({-1, 0, 100'000})};
  if (run->Has(Topic::kDefragmentation)) {
    options.shrink = {.free_bytes = 32 << 10, .step_bytes = 8 << 10};
  }
  if (run->Has(Topic::kLimit)) options.max_txn_ops = random.Between(8, 12);
  // Always keep the last few revisions, so that the test can still read the
  // deletes of expired keys into its model of the store (Truth).
  if (run->Has(Topic::kRetention)) {
    options.auto_compaction = {
        .keep_age = seconds(run->AnyOf({0, 30})),
        .keep_revisions = static_cast<int64_t>(random.Between(40, 100))};
  }
  if (run->Has(Topic::kArchive)) {
    options.archive = {.url = kArchiveUrl,
                       .base_interval = seconds(run->AnyOf({60, 86'400}))};
  } else if (!run->Has(Topic::kCompression) && ending == Topic::kRestore &&
             random.OneIn(2)) {
    options.backend = BackendKind::kLevelDb;
  }
  return options;
}

class EmbeddedSite final : public Site {
 public:
  EmbeddedSite(Run* run, Truth* truth, Duration sync_time = {})
      : run_(*run), random_(run->random()), truth_(*truth) {
    options_.env = &disk_;
    options_.logger = &logger_;
    // Other threads run while a sync takes its time.
    disk_.SetObserver([sync_time](const DiskAccess& access) {
      if (access.operation == DiskOperation::kSync && sync_time > Duration()) {
        SleepFor(sync_time);
      }
    });
    truth_.SetRetention(options_.auto_compaction);
    CHECK_OK(disk_.MakeDirs("archive"));
    CHECK_OK(disk_.SyncDir("/"));
    Open();
  }

  Db* db() override { return db_.get(); }
  Limits limits() const override {
    return {.operations = options_.max_txn_ops};
  }
  bool FilesHave(std::string_view bytes) override {
    return FolderHas(&disk_, kStoreDirectory, bytes);
  }
  bool has_exclusive_transactions() const override { return true; }
  void Disturb() override;
  void CrashDuring(const Crash& crash,
                   const std::function<void()>& work) override;
  bool Excuses(const Status& error) override;
  void End();

 private:
  // The store writes some warnings to standard error if it has no logger.
  class TraceLogger final : public Logger {
   public:
    explicit TraceLogger(Run* run) : run_(run) {}
    bool Enabled(LogLevel level) const override {
      return level >= LogLevel::kWarn;
    }
    void Log(LogLevel /*level*/, std::string_view message,
             std::initializer_list<LogField> fields) override {
      std::string line(message);
      for (const LogField& field : fields) {
        std::visit(
            [&](const auto& value) {
              line += Text(" ", field.name, "=", value);
            },
            field.value);
      }
      run_->Trace("  log: ", line);
    }

   private:
    Run* const run_;
  };

  void Strike(Topic fault);
  void Open();
  void Close(bool cleanly, bool keeps_cache = false);
  void Boot();
  void SetWrongClock();
  void SetClockError(Duration error);
  void FreeDisk();
  void FlipBitOfIndex();
  void DamageLog();
  void Heal();
  void Recover(std::string_view stage);

  Run& run_;
  Random& random_;
  Truth& truth_;
  const Topic ending_ = DrawEnding(&run_);
  const uint64_t steps_per_fault_ = run_.AnyOf({10, 30, 100});
  DbOptions options_ = DrawDbOptions(&run_, ending_);
  TraceLogger logger_{&run_};
  FakeEnv disk_{{.file_bytes_max = uint64_t{256} << 20}};
  std::unique_ptr<Db> db_;
  std::vector<DirectoryImage> older_logs_;
  Duration downtime_{};  // in all
  Duration clock_error_{};
  bool is_full_ = false;
  std::optional<Crash> crash_;  // that CrashDuring waits for
  // Until this time, errors for lack of space are excused. A store notices only
  // after a delay that its disk has space again.
  Time full_until_{};
};

void EmbeddedSite::Open() {
  if (run_.Has(Topic::kCompression)) {
    options_.compression =
        random_.OneIn(4) ? Compression::kNone : Compression::kZstd;
  }
  options_.index_value_bytes = run_.DrawIndexValueBytes();
  auto opened = Db::Open(kStoreDirectory, options_);
  if (!opened.ok()) run_.Fail("the store does not open: ", opened.status());
  db_ = *std::move(opened);
}

// Closes the store. Unless `cleanly` is set, it first cuts the disk's power, so
// that the store can write nothing more, as if it had been killed. Only
// with `keeps_cache` do all unsynced writes then survive.
void EmbeddedSite::Close(bool cleanly, bool keeps_cache) {
  if (!cleanly) disk_.PowerOffAt(1);
  AnnounceClose();
  const Status closed = db_->Close();
  db_ = nullptr;
  if (!closed.ok() && !disk_.powered_off() && MonotonicNow() > full_until_) {
    run_.Fail("the store does not close: ", closed);
  }
  const bool has_crashed = (disk_.powered_off() || !cleanly) && !keeps_cache;
  disk_.Crash(has_crashed ? PowerLoss::Random(random_.Next())
                          : PowerLoss::Everything());
  disk_.PowerOffAt(UINT32_MAX);
  FreeDisk();
}

void EmbeddedSite::Boot() {
  if (run_.Has(Topic::kDowntime) && random_.OneIn(2)) {
    const Duration down = seconds(run_.AnyOf({100, 10'000, 1'000'000}));
    run_.Trace("the machine is down for ", down / seconds(1), " s");
    run_.Note(Topic::kDowntime);
    downtime_ += down;
    SetClockError(clock_error_);
  }
  if (run_.Has(Topic::kWrongClockAtBoot) && random_.OneIn(2)) {
    run_.Note(Topic::kWrongClockAtBoot);
    SetWrongClock();
  }
  Open();
}

// Makes the store's clock wrong. If it is wrong already, it usually keeps its
// error. A clock that is years off may also restart from a slightly earlier
// time, as one without a battery does.
void EmbeddedSite::SetWrongClock() {
  if (clock_error_ == Duration::zero() || random_.OneIn(5)) {
    SetClockError(DrawClockError(&run_));
  } else if (std::chrono::abs(clock_error_) > std::chrono::days(1) &&
             random_.OneIn(2)) {
    SetClockError(clock_error_ - seconds(90));
  }
}

void EmbeddedSite::SetClockError(Duration error) {
  if (error != clock_error_) {
    run_.Trace("the clock is off by ", error / seconds(1), " s");
  }
  clock_error_ = error;
  truth_.NoteClockError(error);
  run_.set_clock_error(error);
  SetHostClockOffset(downtime_ + error);
}

void EmbeddedSite::FreeDisk() {
  if (!std::exchange(is_full_, false)) return;
  run_.Trace("the disk has space again");
  truth_.LoseKeptHistory();
  disk_.SetCapacity(UINT64_MAX);
  full_until_ = MonotonicNow() + seconds(30);
}

// The store must rebuild its index, and no call may fail for that.
void EmbeddedSite::FlipBitOfIndex() {
  const std::string directory = Text(kStoreDirectory, "/member/index");
  const auto names = disk_.List(directory);
  if (!names.ok() || names->empty()) return;
  const std::string path =
      directory + "/" + (*names)[random_.Below(names->size())];
  const auto bytes = ReadFile(&disk_, path, UINT32_MAX);
  if (!bytes.ok() || bytes->empty()) return;
  disk_.FlipBit(path, random_.Below(bytes->size()), 0);
}

// After a close or a kill, one fault in one file of the log must cost no write.
// If the store refuses to open, it must open once the file is back.
void EmbeddedSite::DamageLog() {
  const std::string directory = Text(kStoreDirectory, "/member/wal");
  Close(/*cleanly=*/random_.OneIn(2), /*keeps_cache=*/true);
  DirectoryImage intact = TakeImage(&disk_, directory).value();
  const FileFault fault =
      InjectFileFault(&disk_, directory, older_logs_, &random_).value();
  older_logs_ = {std::move(intact)};
  run_.Trace(fault.description);
  auto opened = Db::Open(kStoreDirectory, options_);
  if (opened.ok()) {
    db_ = *std::move(opened);
    return;
  }
  if (opened.status().code() != Code::kDataLoss) {
    run_.Fail("the damage is reported as ", opened.status());
  }
  CHECK_OK(UndoFileFault(&disk_, fault));
  Open();
}

void EmbeddedSite::Disturb() {
  if (options_.compression == Compression::kZstd)
    run_.Note(Topic::kCompression);
  if (run_.Has(Topic::kRetention)) run_.Note(Topic::kRetention);
  if (run_.Has(Topic::kArchive)) run_.Note(Topic::kArchive);
  if (clock_error_ != Duration::zero()) {
    if (run_.Has(Topic::kWrongClock)) run_.Note(Topic::kWrongClock);
    if (random_.OneIn(15)) SetClockError({});
  }
  if (is_full_) truth_.LoseKeptHistory();
  if (is_full_ && random_.OneIn(10)) FreeDisk();
  if (!random_.OneIn(steps_per_fault_)) return;
  const Topic fault = run_.AnyOf(
      {Topic::kRestart, Topic::kPowerLoss, Topic::kFullDisk, Topic::kBitFlip,
       Topic::kWrongClock, Topic::kWrongClockAtBoot});
  if (run_.Has(fault)) Strike(fault);
}

void EmbeddedSite::Strike(Topic fault) {
  run_.Trace("fault: ", TopicName(fault));
  if (fault != Topic::kWrongClockAtBoot) run_.Note(fault);
  if (fault == Topic::kWrongClock) return SetWrongClock();
  if (fault == Topic::kPowerLoss) {
    if (!disk_.powered_off()) disk_.PowerOffAt(random_.Between(1, 40));
  } else if (fault == Topic::kFullDisk) {
    is_full_ = true;
    full_until_ = Time::max();
    disk_.SetCapacity(disk_.UsedBytes() + random_.Below(100'000));
    truth_.LoseKeptHistory();
  } else if (fault == Topic::kBitFlip && random_.OneIn(2)) {
    DamageLog();
  } else {
    Close(/*cleanly=*/random_.OneIn(2));
    if (fault == Topic::kBitFlip) FlipBitOfIndex();
    Boot();
  }
}

// If the work ends before the crash, Close flushes its writes.
void EmbeddedSite::CrashDuring(const Crash& crash,
                               const std::function<void()>& work) {
  crash_ = crash;
  disk_.PowerOffAt(random_.Between(1, crash.operations));
  work();
  if (!crash_) return;
  AnnounceClose();
  const Status closed = db_->Close();
  if (!closed.ok() && !disk_.powered_off()) {
    run_.Fail("the store does not close: ", closed);
  }
  Recover(disk_.powered_off() ? "in the flush of" : "after");
}

void EmbeddedSite::Recover(std::string_view stage) {
  const std::optional<Crash> crash = std::exchange(crash_, std::nullopt);
  if (crash) {
    run_.Trace("crash: ", crash->is_kill ? "a kill " : "a power loss ", stage,
               " ", crash->during);
  }
  Close(/*cleanly=*/false, /*keeps_cache=*/crash && crash->is_kill);
  Boot();
}

bool EmbeddedSite::Excuses(const Status& error) {
  if (disk_.powered_off()) {
    Recover("in the middle of");
    return true;
  }
  // A call that waits for a compaction gives up if the disk stays full.
  const bool lacks_space = error.code() == Code::kResourceExhausted ||
                           (error.code() == Code::kUnavailable && is_full_);
  if (!lacks_space || MonotonicNow() > full_until_) return false;
  FreeDisk();
  SleepFor(milliseconds(500));
  return true;
}

void EmbeddedSite::Heal() {
  if (disk_.powered_off()) {
    Close(/*cleanly=*/false);
    Open();
  }
  disk_.PowerOffAt(UINT32_MAX);
  FreeDisk();
  SetClockError({});
}

void EmbeddedSite::End() {
  Heal();
  const Scene scene = {.run = &run_, .site = this, .truth = &truth_};
  Follow(scene);
  if (ending_ == Topic::kRestore) {
    const bool of_archive = run_.Has(Topic::kArchive);
    scene.Do("the backup", [&](Db* db) {
      return of_archive ? db->WaitArchived({}, seconds(600))
                        : db->Snapshot("backup");
    });
    // A purge or a change of rules creates no revision, so WaitArchived does
    // not wait for it. A clean close uploads it.
    Close(/*cleanly=*/true);
    return EndWithRestore(&run_, truth_, &disk_,
                          of_archive ? kArchiveUrl : "backup", "restored");
  }
  const bool crashes = random_.OneIn(2);
  Close(/*cleanly=*/!crashes);
  if (ending_ == Topic::kImport) {
    return EndWithImport(&run_, truth_, &disk_, kStoreDirectory, "imported");
  }
  EndWithRepairs(&run_, truth_, disk_, kStoreDirectory, crashes);
}

void SimulateOnOneHost(Run* run, const std::function<void()>& body) {
  auto* const world = new SimWorld();  // outlives the host's threads
  const SimHostOptions host = {.seed = run->random().Next(),
                               .preempt_one_in = run->AnyOf({0U, 100U, 2000U})};
  if (!RunOnSimHost(world, host, std::chrono::hours(2), body)) {
    run->Fail("a call hangs");
  }
}

}  // namespace

Duration DrawClockError(Run* run) {
  using std::chrono::days;
  const auto error =
      run->AnyOf<Duration>({seconds(5), seconds(3600), seconds(3600),
                            seconds(3600), days(800), days(800), days(19'000)});
  return run->random().OneIn(5) ? std::min<Duration>(error, days(800)) : -error;
}

Topics EmbeddedTopics() {
  return ~TopicsOf({Topic::kUser, Topic::kStall, Topic::kNetwork,
                    Topic::kMembership, Topic::kStandby, Topic::kPostgres});
}

void SimulateEmbedded(Run* run) {
  SimulateOnOneHost(run, [run] {
    Truth truth;
    EmbeddedSite site(run, &truth);
    Workload({.run = run, .site = &site, .truth = &truth}).Work();
    site.End();
  });
}

Topics CrashesTopics() {
  return TopicsOf({Topic::kTransaction, Topic::kTtl, Topic::kLease,
                   Topic::kAuthor, Topic::kCompaction, Topic::kCompression});
}

void SimulateCrashes(Run* run) {
  SimulateOnOneHost(run, [run] {
    Truth truth;
    EmbeddedSite site(run, &truth, std::chrono::microseconds(500));
    Workload({.run = run, .site = &site, .truth = &truth}).WorkWithCrashes();
  });
}

}  // namespace strata::whole
