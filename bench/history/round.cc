#include "bench/history/round.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>

#include "base/format.h"
#include "bench/engines/engines.h"
#include "bench/engines/suite_reads.h"
#include "bench/history/block_floor.h"
#include "bench/measure/process_stat.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {
namespace {

// Five minutes at seven writes a second.
constexpr int64_t kCheckpointChanges = 2000;
constexpr size_t kRepeatedPasses = 3;
constexpr uint64_t kUndoneFolders = 20;
// Reads are timed in batches, whose results stay in the CPU's cache.
constexpr size_t kResultBatchBytes = 64 << 10;

// The arguments of one read. Each row uses some of them.
struct PastCall {
  int64_t at = 0;
  int64_t micros = 0;  // when `at` was current
  int64_t later = 0;   // 100 revisions after `at`
  std::string_view key = {};
  std::string folder = {};
  std::string author = {};
  std::string scan_prefix = {};
};

struct PastRow {
  const char* name;
  size_t calls;  // in a pass; no more than there are different arguments
  Status (*read)(VersionedReader&, const PastCall&, const RowSink&);
};

constexpr PastRow kPastRows[] = {
    {"get", 1000,
     [](auto& store, auto& call, auto& sink) {
       return store.Get(call.key, call.at, sink);
     }},
    {"get-time", 1000,
     [](auto& store, auto& call, auto& sink) {
       return store.GetAtTime(call.key, call.micros, sink);
     }},
    {"key", 200,
     [](auto& store, auto& call, auto& sink) {
       return store.Changes({ChangeQuery::kKey, call.key, 20}, sink);
     }},
    {"page", kHistoryFolders,
     [](auto& store, auto& call, auto& sink) {
       return store.Changes({ChangeQuery::kFolder, call.folder, 50}, sink);
     }},
    {"page-old", kHistoryFolders,
     [](auto& store, auto& call, auto& sink) {
       return store.Changes({ChangeQuery::kFolder, call.folder, 50, call.at},
                            sink);
     }},
    {"page-floor", kHistoryFolders,
     [](auto& store, auto& call, auto& sink) {
       return store.Changes(
           {ChangeQuery::kFolder, call.folder, 50, call.at, /*unindexed=*/true},
           sink);
     }},
    {"author", kHistoryAuthors,
     [](auto& store, auto& call, auto& sink) {
       return store.Changes({ChangeQuery::kAuthor, call.author, 50}, sink);
     }},
    {"rare-author", 1,
     [](auto& store, auto&, auto& sink) {
       return store.Changes({ChangeQuery::kAuthor, kRareAuthor, kRareChanges},
                            sink);
     }},
    {"scan", 20,
     [](auto& store, auto& call, auto& sink) {
       return store.Scan({call.scan_prefix, call.at, 500}, sink);
     }},
    {"head", 100,
     [](auto& store, auto& call, auto& sink) {
       return store.Scan({.at = call.at, .limit = 10}, sink);
     }},
    {"tail", 100,
     [](auto& store, auto& call, auto& sink) {
       return store.Scan({.at = call.at, .limit = 10, .reverse = true}, sink);
     }},
    {"diff", 50,
     [](auto& store, auto& call, auto& sink) {
       return store.Diff(call.at, call.later, sink);
     }},
};

int64_t WallMicros() {
  return std::chrono::system_clock::now().time_since_epoch() /
         std::chrono::microseconds(1);
}

// Copies each row, as a user would.
RowSink CopyRowsTo(std::string* out) {
  return [out](auto key, auto value, auto author) {
    for (const std::string_view field : {key, value, author})
      out->append(field).push_back('\0');
  };
}

class HistorySuite {
 public:
  explicit HistorySuite(const HistoryRound& round)
      : round_(round),
        changes_(round.shape.changes),
        model_(round.shape, round.seed),
        runner_(round.monitor) {}

  StatusOr<Measurement> Run() {
    RETURN_IF_ERROR(MeasureWrites());
    if (!store_reads_) return Result();
    Random seeds(~round_.seed);
    for (const PastRow& row : kPastRows) {
      const uint64_t seed = seeds.Next();
      if (!Wants(row.name)) continue;
      RETURN_IF_ERROR(MeasureRead(row, seed).WithContext(row.name));
    }
    if (Wants("block-floor")) RETURN_IF_ERROR(MeasureFloor());
    if (Wants("undo")) RETURN_IF_ERROR(MeasureUndo().WithContext("undo"));
    return Result();
  }

 private:
  bool Wants(const std::string& row) const {
    return std::ranges::count(round_.rows, row) > 0;
  }
  Measurement Result() const {
    Measurement result{.metrics = runner_.Metrics()};
    if (!written_by_device_) LeaveWritesUnjudged(&result);
    return result;
  }
  void AddBytes(const std::string& row, double total,
                Better better = Better::kLower) {
    runner_.Set(row, total / changes_, "B", better);
  }
  void StartTimeLimit() { deadline_ = Clock::now() + round_.row_limit; }
  bool HasTime() const { return Clock::now() < deadline_; }

  Status Reopen() {
    store_.reset();
    ASSIGN_OR_RETURN(store_, round_.open(round_.options));
    return Status::Ok();
  }

  Status Write(int64_t first, int64_t last) {
    // A short run needs shorter intervals, or it would read no kept revision.
    const int64_t interval =
        std::clamp<int64_t>(changes_ / 4, 1, kCheckpointChanges);
    for (int64_t at = first; at <= last; ++at) {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      KeyVersion change = model_.ChangeAt(at);
      plain_bytes_ += change.key.size() + change.value.size();
      // A time must identify one revision.
      while (change.micros <= committed_micros_) change.micros = WallMicros();
      RETURN_IF_ERROR(store_->Commit(change));
      committed_micros_ = WallMicros();
      model_.SetTime(at, committed_micros_);
      const int64_t left = model_.last_revision() - at;
      if (left % interval != 0 || at < interval) continue;
      round_.monitor->Show(Format("writing, {} left", left));
      RETURN_IF_ERROR(store_->Checkpoint(
          {.compact_to = at - interval,
           .ended_versions = model_.EndedVersions(at - interval),
           .last = left == 0,
           .monitor = round_.monitor}));
    }
    return Status::Ok();
  }

  Status MeasureWrites() {
    const std::string& directory = round_.options.directory;
    const int64_t last = model_.last_revision(), fifth = (changes_ + 4) / 5;
    const WrittenBytes before = CountWrittenBytes(directory);
    const CostMeter whole;
    RETURN_IF_ERROR(Reopen());
    RETURN_IF_ERROR(Write(kFirstChange, last - fifth));
    store_reads_ = store_->has_history();
    const CostMeter late;
    RETURN_IF_ERROR(Write(last - fifth + 1, last));
    RETURN_IF_ERROR(AwaitQuiet(directory, *round_.monitor).status());
    store_.reset();
    runner_.Set("write", whole.Per(changes_).cpu_seconds);
    runner_.Set("write-late", late.Per(fifth).cpu_seconds);
    AddBytes("plain", plain_bytes_, Better::kNeither);
    AddBytes("written", CountWrittenBytes(directory).bytes - before.bytes);
    written_by_device_ = before.of_device;
    AddBytes("space", AllocatedBytes(directory));
    return Status::Ok();
  }

  // The revisions are from 30 to 70 % of the history.
  std::vector<PastCall> DrawCalls(size_t count, uint64_t seed) {
    Random random(seed);
    // With many keys, a scan covers ten folders, so that scans differ.
    const size_t prefix_bytes =
        kHistoryRoot.size() + (round_.shape.keys >= 6000 ? 1 : 0);
    std::vector<PastCall> calls(std::min<size_t>(count, changes_));
    for (size_t i = 0; i < calls.size(); ++i) {
      const int64_t at =
          kFirstChange + random.Between(changes_ * 3 / 10, changes_ * 7 / 10);
      const std::string folder = FolderName(i * 37);  // each once, scattered
      calls[i] = {.at = at,
                  .micros = model_.ChangeAt(at).micros,
                  .later = std::min(at + 100, model_.last_revision()),
                  .key = model_.PickKey(at, &random),
                  .folder = folder,
                  .author = AuthorName(i),
                  .scan_prefix = folder.substr(0, prefix_bytes)};
    }
    return calls;
  }

  // Returns the mean CPU time of a call, and drops the calls for which the row
  // has no time. It makes at least one.
  StatusOr<MeanCost> Pass(const PastRow& row, std::vector<PastCall>* calls) {
    const RowSink read = CopyRowsTo(&read_), expect = CopyRowsTo(&expected_);
    double seconds = 0;
    size_t done = 0, checked = 0;
    const auto more = [&] { return done < calls->size() && HasTime(); };
    do {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      read_.clear();
      expected_.clear();
      const CostMeter meter;
      do {
        RETURN_IF_ERROR(row.read(*store_, (*calls)[done++], read));
      } while (read_.size() < kResultBatchBytes && more());
      seconds += meter.Per(1).cpu_seconds;
      for (; checked < done; ++checked)
        RETURN_IF_ERROR(row.read(model_, (*calls)[checked], expect));
      if (read_ != expected_) return WrongReadError();
    } while (more());
    calls->resize(done);
    return MeanCost{.cpu_seconds = seconds / done};
  }

  Status MeasureRead(const PastRow& row, uint64_t seed) {
    const std::string name = row.name;
    std::vector<PastCall> calls = DrawCalls(row.calls, seed);
    const TimedPass pass = [&] { return Pass(row, &calls); };
    const auto reopen = [this] {
      RETURN_IF_ERROR(Reopen());
      StartTimeLimit();
      return Status::Ok();
    };
    // A cache may admit a block only at its second read. A slow row would have
    // no time for a third.
    const auto warm_up = [&] {
      StartTimeLimit();
      RETURN_IF_ERROR(pass().status());
      StartTimeLimit();
      return Status::Ok();
    };
    return runner_.RunAll({
        {.name = name + "-first",
         .clock = &MeanCost::cpu_seconds,
         .prepare = reopen,
         .pass = pass},
        {.name = name,
         .clock = &MeanCost::cpu_seconds,
         .passes = kRepeatedPasses,
         .has_time = [this] { return HasTime(); },
         .warm_up = warm_up,
         .pass = pass},
    });
  }

  Status MeasureFloor() {
    ASSIGN_OR_RETURN(
        const double seconds,
        BlockFloor(&model_, round_.options.directory + "/floor", round_.seed));
    runner_.Set("block-floor", seconds);
    return Status::Ok();
  }

  // It comes last, because the model does not record its writes.
  Status MeasureUndo() {
    const int64_t to = kFirstChange + changes_ / 2;
    const int64_t last = model_.last_revision();
    RETURN_IF_ERROR(Reopen());
    round_.monitor->Show("undo");
    StartTimeLimit();
    std::vector<std::string> folders;
    int64_t written = 0;
    const CostMeter meter;
    do {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      folders.push_back(FolderName(folders.size()));
      const KeyVersion stamp{.author = "operator",
                             .revision = last + written + 1,
                             .micros = WallMicros()};
      ASSIGN_OR_RETURN(const int64_t keys,
                       store_->Undo(folders.back(), to, stamp));
      written += keys;
    } while (folders.size() < kUndoneFolders && HasTime());
    runner_.Set("undo", meter.Per(std::max<int64_t>(written, 1)).cpu_seconds);
    return CheckUndo(folders, to, written);
  }

  Status CheckUndo(std::span<const std::string> folders, int64_t to,
                   int64_t written) {
    for (const std::string& folder : folders) {
      std::string present, past;
      RETURN_IF_ERROR(store_->Scan({folder}, CopyRowsTo(&present)));
      RETURN_IF_ERROR(model_.Scan({folder, to}, CopyRowsTo(&past)));
      if (present != past) return WrongReadError();
    }
    int64_t rows = 0;
    const auto count = [&](std::string_view key, auto, auto) {
      rows += std::ranges::count(folders, key.substr(0, kFolderBytes));
    };
    RETURN_IF_ERROR(model_.Diff(to, model_.last_revision(), count));
    return rows == 2 * written ? Status::Ok() : WrongReadError();
  }

  const HistoryRound& round_;
  const int64_t changes_;
  HistoryModel model_;
  std::unique_ptr<VersionedStore> store_;
  bool store_reads_ = true;
  uint64_t plain_bytes_ = 0;
  int64_t committed_micros_ = 0;
  Clock::time_point deadline_;  // of the current row
  // Filled once, so that no row pays for its page faults.
  std::string read_ = std::string(1 << 20, ' ');
  std::string expected_;
  bool written_by_device_ = true;
  RowRunner runner_;
};

}  // namespace

std::vector<std::string> HistoryRowNames() {
  std::vector<std::string> names = {"write", "block-floor", "undo"};
  for (const PastRow& row : kPastRows) names.emplace_back(row.name);
  return names;
}

StatusOr<Measurement> RunHistoryRound(const HistoryRound& round) {
  return HistorySuite(round).Run();
}

}  // namespace strata::bench
