#ifndef STRATA_ENGINE_KEEP_WORK_KEPT_HISTORY_H_
#define STRATA_ENGINE_KEEP_WORK_KEPT_HISTORY_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "engine/keep/policy.h"
#include "engine/keep/work/kept_step.h"
#include "engine/keyspace/keyspace.h"
#include "engine/store/applied_state.h"
#include "engine/store/open_store.h"
#include "engine/store/restore.h"
#include "engine/work/worker.h"

namespace strata::engine {

// Owns a store's kept history (engine/keep/format.md). The apply thread changes
// the plan, which readers obey immediately. Work carries it out, one KeptStep
// at a time, and the compactor erases nothing that it has not saved.
//
// A store that has never had a rule or a purge has no plan, and this does
// nothing.
class KeptHistory {
 public:
  // `on_idle` is called, as work, when all is saved and swept. The pointers
  // outlive this object.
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

  // A purge must be followed by the compaction at `compacted`.
  Status Apply(const keep::KeepChange& change, Revision compacted);
  // Call for each compaction that a user requests. Returns whether it discards
  // history that a purge has saved. REQUIRES: `revision` exists
  bool Release(Revision revision);

  // --- any thread ---

  // See BackendSizes::kept_bytes.
  uint64_t page_bytes() const {
    return page_bytes_.load(std::memory_order_relaxed);
  }

  // A caller waits for the compaction at `revision`, so it is saved at full
  // speed.
  void Hurry(Revision revision) { awaited_.store(revision.value()); }

  // Removes the aged versions, as far as the disk allows, and then calls
  // `next`, perhaps as work. With `drains` it also empties the write buffer,
  // and uses none for some minutes, so that Strata 1.2 can take over.
  void Tidy(bool drains, std::function<void()> next);

  // --- work ---

  // After each flush.
  void Wake() REQUIRES(kWork);
  // When a compaction has erased its rows.
  void CountHeld() REQUIRES(kWork);
  // Works briefly, so that programs that run for a moment make progress.
  void Close() REQUIRES(kWork);
  // Lets no call of Tidy wait any more.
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
  // Readers forget where the rows are. If the table `is_stable`, they learn it
  // again.
  void ResetKnownRows(bool is_stable);
  void ExemptFromQuota(const keep::Progress& progress);
  void RecordGap(const keep::Floor& gap, const char* cause,
                 keep::Progress* progress) const;

  KeptStep::Options StepOptions() const REQUIRES(kWork);
  // Those that are met, or with `all` any.
  void AnswerRequests(bool all) REQUIRES(kWork);
  void FlushPlan() REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  bool CanWait() const REQUIRES(kWork);
  // Returns the pause before the next step, or nothing if none is needed.
  std::optional<Duration> Advance() REQUIRES(kWork);
  // Returns whether there was work.
  StatusOr<bool> RunStep() REQUIRES(kWork);
  Status Commit(Batch batch, keep::Progress progress,
                const keep::Progress& before) REQUIRES(kWork);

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
  // What purges held when the key table last had no second copy of it.
  std::atomic<int64_t> held_bytes_ = 0;

  mutable Mutex mutex_;
  std::vector<Request> requests_ GUARDED_BY(mutex_);
  std::optional<Time> drained_at_ GUARDED_BY(mutex_);
  bool closed_ GUARDED_BY(mutex_) = false;

  bool saved_last_ GUARDED_BY(kWork) = false;  // saves and merges take turns
  std::optional<Time> full_at_ GUARDED_BY(kWork);  // a commit did not fit
  bool posted_ GUARDED_BY(kWork) = false;
  bool unrecorded_gap_ GUARDED_BY(kWork) = false;
  int no_space_ GUARDED_BY(kWork) = 0;  // consecutive commits that did not fit
  int failed_saves_ GUARDED_BY(kWork) = 0;  // among them
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_WORK_KEPT_HISTORY_H_
