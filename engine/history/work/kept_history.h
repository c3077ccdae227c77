#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "engine/background/worker.h"
#include "engine/history/policy.h"
#include "engine/history/work/kept_step.h"
#include "engine/read/keyspace.h"
#include "engine/store/applied_state.h"
#include "engine/store/open_store.h"
#include "engine/store/restore.h"

namespace strata::engine {

// Owns a store's kept history (engine/history/README.md). The apply thread
// changes the plan, which says what history is readable, and readers obey it
// immediately. Background work then copies and removes rows accordingly, one
// KeptStep at a time. The compactor erases no row before this work has copied
// the versions that must be kept.
//
// A store that has never had a rule or a purge has no plan, and this class then
// does nothing.
class KeptHistory {
 public:
  // `on_idle` is called on the worker when no versions are left to copy or to
  // remove. The pointers outlive this object.
  KeptHistory(Worker* worker, Backend* backend, AppliedState* state,
              const WorkOptions& work, int64_t rewrite_bytes,
              std::function<void()> on_idle, Logger* logger)
      : worker_(worker),
        backend_(backend),
        state_(state),
        keyspace_(state->keyspace()),
        yields_(work.yields_disk),
        spares_cpu_(work.spares_cpu),
        lost_value_(work.lost_value),
        rewrite_bytes_(rewrite_bytes),
        on_idle_(std::move(on_idle)),
        logger_(logger) {}

  // Call once, after the state has been opened and before the compactor is.
  Status Open(const Restored& restored);

  // --- the apply thread ---

  // Applies a log entry to the plan. `compacted` is the compacted revision
  // after that entry. For a purge, the caller must then start that compaction.
  Status Apply(const keep::KeepChange& change, Revision compacted);
  // Call this for each compaction that a user requests. A purge compacts the
  // whole store, but keeps the other keys readable until a user compacts too.
  // Returns whether this compaction discards such history.
  // REQUIRES: `revision` exists
  bool Release(Revision revision);

  // --- any thread ---

  // See BackendSizes::kept_bytes.
  uint64_t page_bytes() const {
    return page_bytes_.load(std::memory_order_relaxed);
  }

  // Reports that a caller waits for the compaction at `revision`. The versions
  // that it would erase are then copied at full speed, and not throttled.
  void Hurry(Revision revision) { awaited_.store(revision.value()); }

  // Removes the versions that are too old to be read but are still stored, as
  // far as the disk's space allows. It then calls `next`, perhaps on the
  // worker. With `drains` it also merges the write buffer into the base run.
  void Tidy(bool drains, std::function<void()> next);

  // --- work ---

  // Starts the work if there is any. Call this after each flush.
  void Wake() REQUIRES(kWork);
  // Updates how much of Table::kKept counts toward the quota (see
  // ExemptFromQuota). Call this when a compaction has erased its rows.
  void CountHeld() REQUIRES(kWork);
  // Works for up to a second, so that kept history makes progress even if
  // programs open the store only for a moment.
  void Close() REQUIRES(kWork);
  // Completes all waiting calls of Tidy. Later calls complete immediately.
  void EndRequests() REQUIRES(kWork);

 private:
  struct Request {
    bool IsMetBy(const keep::Progress& progress) const {
      return progress.aged.empty() && !(drains && progress.has_buffer());
    }

    bool drains;
    std::function<void()> next;
  };

  void SetPlan(const KeptState& old, keep::Policy policy,
               std::vector<keep::Sweep> added);
  void Publish(keep::Progress progress);
  // Discards the readers' cache of row positions, keep::KnownRows. Pass
  // `is_stable` if no commit is changing the table; readers then get an empty
  // cache to fill again.
  void ResetKnownRows(bool is_stable);
  void ExemptFromQuota(const keep::Progress& progress);
  void RecordGap(const keep::Floor& gap, const char* cause,
                 keep::Progress* progress) const;

  KeptStep::Options StepOptions() const REQUIRES(kWork);
  // Completes the waiting calls of Tidy whose work is done. With `all`, it
  // completes the others too.
  void AnswerRequests(bool all) REQUIRES(kWork);
  void FlushPlan() REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  // Whether the work may slow down to spare the clients.
  bool CanWait() const REQUIRES(kWork);
  // Returns the pause before the next step, or nothing if none is needed.
  std::optional<Duration> Advance() REQUIRES(kWork);
  // Returns whether there was work.
  StatusOr<bool> RunStep() REQUIRES(kWork);
  Status Commit(Batch batch, keep::Progress progress,
                const keep::Progress& before, KeptStep* step = nullptr)
      REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  AppliedState* const state_;
  Keyspace* const keyspace_;
  const bool yields_;
  const bool spares_cpu_;
  const std::string_view lost_value_;
  const int64_t rewrite_bytes_;
  const std::function<void()> on_idle_;
  Logger* const logger_;
  std::atomic<uint64_t> page_bytes_ = 0;
  std::atomic<int64_t> awaited_ = 0;  // see Hurry
  // The size of the versions that are stored only because a purge has compacted
  // further than users have. It was measured when the key table last had no
  // second copy of them. See ExemptFromQuota.
  std::atomic<int64_t> held_bytes_ = 0;

  mutable Mutex mutex_;
  std::vector<Request> requests_ GUARDED_BY(mutex_);
  bool closed_ GUARDED_BY(mutex_) = false;

  // Whether the last step worked on a save, which copies versions from the key
  // table. Saves take turns with merges of the write buffer.
  bool saved_last_ GUARDED_BY(kWork) = false;
  // When a commit last failed because the disk was full.
  std::optional<Time> full_at_ GUARDED_BY(kWork);
  bool posted_ GUARDED_BY(kWork) = false;
  // Whether Open has found that another program has compacted kept versions
  // away, and no commit has recorded that yet.
  bool unrecorded_gap_ GUARDED_BY(kWork) = false;
  // The number of consecutive commits that did not fit on the disk.
  int no_space_ GUARDED_BY(kWork) = 0;
  // How many of the commits that `no_space_` counts were copying versions for a
  // compaction. After too many, those versions are given up.
  int failed_saves_ GUARDED_BY(kWork) = 0;
};

}  // namespace strata::engine
