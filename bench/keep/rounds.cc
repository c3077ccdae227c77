#include "bench/keep/rounds.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "bench/cluster/objects.h"
#include "bench/engines/strata_store.h"
#include "bench/engines/suite_data.h"
#include "bench/engines/suite_reads.h"
#include "bench/measure/format.h"
#include "bench/measure/row_runner.h"
#include "strata/db.h"

namespace strata::bench {
namespace {

constexpr size_t kSmallBytes = 100, kDocumentBytes = 1000;
constexpr uint64_t kDocuments = 100, kDays = 365;
constexpr uint64_t kLastChanges = 100;
constexpr size_t kKeptPasses = 9;

std::string KeyIn(std::string_view prefix, uint64_t number) {
  return std::string(prefix) + std::to_string(1'000'000'000 + number);
}

// An empty store has revision 1.
Revision RevisionOfWrite(uint64_t index) {
  return Revision(static_cast<int64_t>(index) + 2);
}

// The store of one round, and the round's results.
class KeptStore {
 public:
  explicit KeptStore(const KeepRound& round)
      : round_(round), runner_(round.monitor) {}

  Db* db() const { return db_.get(); }
  RowRunner& runner() { return runner_; }
  // Those of the writes come first, whenever they were measured.
  std::vector<Metric> Metrics() const {
    std::vector<Metric> metrics = write_metrics_;
    for (const Metric& row : runner_.Metrics()) metrics.push_back(row);
    return metrics;
  }

  Status Create(const std::string& kept_prefix) {
    RETURN_IF_ERROR(Open());
    round_.monitor->Show("writing");
    if (!round_.has_rule) return Status::Ok();
    return db_->Keep({.prefix = kept_prefix,
                      .age = std::chrono::hours(24 * kDays),
                      .max_bytes = uint64_t{1} << 40});
  }

  // JSON text. Each version of a key has about 20 new digits somewhere.
  std::string Value(uint64_t key, uint64_t version, size_t bytes) const {
    std::string value =
        pool_.substr(Scatter(key) % (pool_.size() - bytes), bytes);
    const std::string edit = std::to_string(Scatter(version));
    edit.copy(&value[Scatter(version) % (bytes - edit.size())], edit.size());
    return value;
  }
  // The documents are edited in turn.
  static std::string DocumentKey(uint64_t edit) {
    return KeyIn("conf/", edit % kDocuments);
  }
  std::string Document(uint64_t edit) const {
    return Value(edit % kDocuments, edit, kDocumentBytes);
  }

  Status Expect(std::string_view key, Revision at, std::string_view value) {
    ASSIGN_OR_RETURN(const auto record, db_->Get(key, at));
    return record && (*record)->value == value ? Status::Ok()
                                               : WrongReadError();
  }

  Status Compact(bool wait) {
    RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
    ASSIGN_OR_RETURN(const DbStats stats, db_->GetStats());
    peak_bytes_ = std::max(peak_bytes_, stats.file_bytes);
    RETURN_IF_ERROR(db_->Compact(stats.revision));
    return wait ? AwaitCompaction(db_.get()) : Status::Ok();
  }

  // Ends the writes, and returns the kept bytes.
  StatusOr<uint64_t> MeasureWrites(uint64_t writes) {
    RETURN_IF_ERROR(Compact(/*wait=*/true));
    const double cpu_seconds = meter_.Per(1).cpu_seconds - read_cpu_seconds_;
    RETURN_IF_ERROR(db_->Close());
    RETURN_IF_ERROR(Open());
    ASSIGN_OR_RETURN(const DbStats stats, db_->GetStats());
    ASSIGN_OR_RETURN(const auto rules, db_->ListKeepRules());
    const KeptPrefix kept = rules.empty() ? KeptPrefix() : rules.front();
    write_metrics_ = {
        {"write-cpu", "µs", cpu_seconds * 1e6 / writes},
        {"file-peak", "MiB",
         std::max(peak_bytes_, stats.file_bytes) / kMebibyte},
        {"file-used", "MiB", stats.live_bytes / kMebibyte},
        {"kept", "MiB", kept.bytes / kMebibyte},
        {"kept-versions", "", 1.0 * kept.versions, Better::kNeither}};
    return kept.bytes;
  }

  // `read` gets a new random number in each call.
  TimedRow ReadRow(const std::string& name, uint64_t calls,
                   std::function<Status(uint64_t)> read) {
    auto pass = [this, calls, read = std::move(read),
                 done = uint64_t{0}]() mutable -> StatusOr<MeanCost> {
      const CostMeter meter;
      for (uint64_t i = 0; i < calls; ++i)
        RETURN_IF_ERROR(read(Scatter(++done)));
      read_cpu_seconds_ += meter.Per(1).cpu_seconds;
      return meter.Per(calls);
    };
    return {.name = name, .passes = kKeptPasses, .pass = std::move(pass)};
  }

  TimedRow OpenRow() {
    const auto close = [this] {
      db_.reset();
      return Status::Ok();
    };
    return {.name = "open",
            .passes = kKeptPasses,
            .prepare = close,
            .pass = Timed(1, [this] { return Open(); })};
  }

 private:
  Status Open() {
    DbOptions options;
    options.durability.mode = DurabilityMode::kNone;
    options.quota_bytes = -1;
    ASSIGN_OR_RETURN(db_, Db::Open(round_.directory, options));
    return Status::Ok();
  }

  const KeepRound& round_;
  const std::string pool_ = MakeValuePool(1 << 20, std::nullopt, /*seed=*/1);
  const CostMeter meter_;
  double read_cpu_seconds_ = 0;
  uint64_t peak_bytes_ = 0;
  std::unique_ptr<Db> db_;
  std::vector<Metric> write_metrics_;
  RowRunner runner_;
};

// Each batch edits one document and many small values, and a few batches also
// edit the quiet prefix.
class KeptReads {
 public:
  explicit KeptReads(const KeepRound& round)
      : round_(round),
        width_(std::min<uint64_t>(99, round.keys)),
        batches_(std::max<uint64_t>(2, round.writes / (width_ + 1))),
        keys_(std::min(round.keys, batches_ * width_)),
        store_(round) {}

  StatusOr<std::vector<Metric>> Run() {
    RETURN_IF_ERROR(store_.Create(""));
    RETURN_IF_ERROR(Write());
    if (!round_.has_rule) RETURN_IF_ERROR(TimePast());
    RETURN_IF_ERROR(store_.MeasureWrites(batches_ * (width_ + 1)).status());
    if (round_.has_rule) RETURN_IF_ERROR(TimePast());
    RETURN_IF_ERROR(store_.runner().Run(store_.OpenRow()));
    RETURN_IF_ERROR(TimePresent());
    return store_.Metrics();
  }

 private:
  Status Write() {
    for (uint64_t at = 0; at < batches_; ++at) {
      RETURN_IF_ERROR(round_.monitor->CheckInterrupt());
      // The last interval has kLastChanges of each document.
      if (at > 0 && (batches_ - at) % (kDocuments * kLastChanges) == 0) {
        RETURN_IF_ERROR(store_.Compact(/*wait=*/true));
        if (!round_.has_rule) oldest_ = at;
      }
      WriteBatch batch;
      batch.Put(KeptStore::DocumentKey(at), store_.Document(at));
      for (uint64_t i = at * width_; i < (at + 1) * width_; ++i) {
        batch.Put(KeyIn("data/", i % keys_),
                  store_.Value(i % keys_, i, kSmallBytes));
      }
      if (at % QuietPeriod() == 0)
        batch.Put(KeyIn("quiet/", Scatter(at) % 10), store_.Document(at));
      RETURN_IF_ERROR(store_.db()->Write(batch).status());
    }
    return Status::Ok();
  }

  uint64_t QuietPeriod() const { return (batches_ - 1) / kLastChanges + 1; }

  Status TimePast() {
    const uint64_t span = batches_ - oldest_;
    const auto get = [&](uint64_t random) {
      const uint64_t at = oldest_ + random % span;
      return store_.Expect(KeptStore::DocumentKey(at), RevisionOfWrite(at),
                           store_.Document(at));
    };
    const auto history = [&](uint64_t random) -> Status {
      const uint64_t last = batches_ - 1 - random % std::min(span, kDocuments);
      ASSIGN_OR_RETURN(const auto changes,
                       store_.db()->History(KeptStore::DocumentKey(last),
                                            {.limit = kLastChanges}));
      const uint64_t count = std::min(kLastChanges, last / kDocuments + 1);
      const bool right = changes.size() == count &&
                         changes.back().kv->value ==
                             store_.Document(last - (count - 1) * kDocuments);
      return right ? Status::Ok() : WrongReadError();
    };
    return store_.runner().RunAll({
        store_.ReadRow("get-old", std::min<uint64_t>(span, 1000), get),
        store_.ReadRow("history", 20, history),
        ChangesRow("changes-busy", "conf/",
                   batches_ - std::min(span, kLastChanges), 1),
        ChangesRow("changes-quiet", "quiet/", oldest_, QuietPeriod()),
    });
  }

  // `prefix` has a document in the batches that are multiples of `period`.
  TimedRow ChangesRow(const std::string& row, std::string_view prefix,
                      uint64_t first, uint64_t period) {
    return store_.ReadRow(row, 1, [=, this](uint64_t) -> Status {
      uint64_t next = (first + period - 1) / period * period;
      ChangeIterator changes = store_.db()->Changes(
          {.prefix = prefix, .after = RevisionOfWrite(first) - 1});
      for (const WatchedChange& change : changes) {
        if (change.kv->value != store_.Document(next)) return WrongReadError();
        next += period;
      }
      RETURN_IF_ERROR(changes.status());
      return next >= batches_ ? Status::Ok() : WrongReadError();
    });
  }

  Status TimePresent() {
    std::vector<std::string> keys(keys_), values(keys_);
    for (uint64_t i = batches_ * width_ - keys_; i < batches_ * width_; ++i) {
      keys[i % keys_] = KeyIn("data/", i % keys_);
      values[i % keys_] = store_.Value(i % keys_, i, kSmallBytes);
    }
    const auto get = [&](uint64_t random) {
      return store_.Expect(keys[random % keys_], {}, values[random % keys_]);
    };
    const auto scan = [&](uint64_t) -> Status {
      uint64_t next = 0;
      Iterator at = store_.db()->NewIterator({.prefix = "data/"});
      for (at.SeekToFirst(); at.Valid(); at.Next()) {
        if (next == keys_ || at.value() != values[next++])
          return WrongReadError();
      }
      RETURN_IF_ERROR(at.status());
      return next == keys_ ? Status::Ok() : WrongReadError();
    };
    return store_.runner().RunAll({
        store_.ReadRow("get", 10 * keys_, get),
        store_.ReadRow("scan", 20, scan),
    });
  }

  const KeepRound& round_;
  const uint64_t width_;  // small values in a batch
  const uint64_t batches_;
  const uint64_t keys_;
  uint64_t oldest_ = 0;  // the first batch that is still readable
  KeptStore store_;
};

// Half of the writes are to counters. The others begin and end sessions.
Status WriteBusyKey(const KeptStore& store, uint64_t write, uint64_t keys) {
  Db* const db = store.db();
  if (write % 2 == 0) {
    const std::string key = KeyIn("counter/", Scatter(write) % keys);
    return db->Put(key, std::to_string(write)).status();
  }
  const uint64_t session = write / 4;
  if (write % 4 == 3 && session >= keys)
    return db->Delete(KeyIn("session/", Scatter(session - keys))).status();
  const std::string key = KeyIn("session/", Scatter(session));
  return db->Put(key, store.Value(session, write, kSmallBytes)).status();
}

}  // namespace

StatusOr<std::vector<Metric>> RunKeptReads(const KeepRound& round) {
  return KeptReads(round).Run();
}

StatusOr<std::vector<Metric>> RunKeptPods(const KeepRound& round) {
  constexpr uint64_t kPuts = 5;  // of each pod, before it is deleted
  const uint64_t pods = std::min(round.keys, round.writes / (kPuts + 1) + 1);
  const uint64_t cycle = pods * (kPuts + 1);
  const uint64_t writes = std::max(cycle, round.writes / cycle * cycle);
  const auto pod_of = [&](uint64_t i) { return i / cycle * pods + i % pods; };
  const auto key_of = [&](uint64_t i) { return KeyIn("pods/", pod_of(i)); };
  const auto deletes = [&](uint64_t i) { return i % cycle / pods == kPuts; };
  const auto value_of = [&](uint64_t i) {
    std::string value;
    ForEachPodPiece(Scatter(pod_of(i)), Scatter(i), kPodBytes,
                    [&](std::string_view piece) { value += piece; });
    return value;
  };
  KeptStore store(round);
  RETURN_IF_ERROR(store.Create("pods/"));
  for (uint64_t i = 0; i < writes; ++i) {
    // So the versions of a pod are saved by different compactions.
    if (i > 0 && i % (2 * pods) == 0)
      RETURN_IF_ERROR(store.Compact(/*wait=*/true));
    RETURN_IF_ERROR(deletes(i)
                        ? store.db()->Delete(key_of(i)).status()
                        : store.db()->Put(key_of(i), value_of(i)).status());
  }
  ASSIGN_OR_RETURN(const uint64_t kept, store.MeasureWrites(writes));
  for (uint64_t i = 0; round.has_rule && i < writes; ++i) {
    RETURN_IF_ERROR(round.monitor->CheckInterrupt());
    if (deletes(i)) continue;
    RETURN_IF_ERROR(store.Expect(key_of(i), RevisionOfWrite(i), value_of(i)));
  }
  const uint64_t plain = writes / (kPuts + 1) * kPuts * kPodBytes;
  store.runner().Set("plain", static_cast<double>(plain), "MiB");
  store.runner().Set("kept-share", 100.0 * kept / plain, "%");
  return store.Metrics();
}

StatusOr<std::vector<Metric>> RunKeptYear(const KeepRound& round) {
  constexpr uint64_t kEditsPerDay = 20;
  const uint64_t edits = std::min(round.writes, kDays * kEditsPerDay);
  KeptStore store(round);
  RETURN_IF_ERROR(store.Create("conf/"));
  std::vector<Revision> revisions;
  for (uint64_t edit = 0, write = 0; edit < edits; ++edit) {
    if (edit > 0 && edit % kEditsPerDay == 0)
      RETURN_IF_ERROR(store.Compact(/*wait=*/false));
    ASSIGN_OR_RETURN(
        const PutResult put,
        store.db()->Put(KeptStore::DocumentKey(edit), store.Document(edit)));
    revisions.push_back(put.revision);
    for (; write < round.writes * (edit + 1) / edits; ++write)
      RETURN_IF_ERROR(WriteBusyKey(store, write, round.keys));
  }
  RETURN_IF_ERROR(store.MeasureWrites(round.writes + edits).status());
  for (uint64_t edit = 0; round.has_rule && edit < edits; ++edit) {
    RETURN_IF_ERROR(store.Expect(KeptStore::DocumentKey(edit), revisions[edit],
                                 store.Document(edit)));
  }
  return store.Metrics();
}

}  // namespace strata::bench
