#ifndef STRATA_ENGINE_STORE_KEPT_STEP_H_
#define STRATA_ENGINE_STORE_KEPT_STEP_H_

#include <string>
#include <string_view>

#include "engine/keep/editor.h"
#include "engine/store/recent_rows.h"

namespace strata::engine {

// The next commit of the background work on kept history: a part of a save or
// of a sweep.
//
// A save copies the versions that have ended in (saved, target] from the key
// table. It goes by key, so that it writes each block once, and then by
// revision for the journal. It stops at a purge, whose sweep needs the index at
// that revision, and must come after all that it removes.
//
// It obeys only the plan and the compaction that the backend has. A crash may
// take later ones back, and what they had discarded would then look absent.
class KeptStep {
 public:
  // `plan` and `compacted` are those of kept->view(). All outlive this object.
  KeptStep(const Keyspace* keyspace, const Deadlines* deadlines,
           const KeptState* kept, const keep::Plan* plan, Revision compacted);

  // Call once. Reason::kCompacted if versions to be saved are gone.
  StatusOr<Batch> Run();
  // Whether Run has found work.
  bool worked() const { return worked_; }
  // After the commit.
  const keep::Progress& progress() const { return progress_; }
  // The end of the save that Run has worked on, or 0.
  Revision target() const { return target_; }

 private:
  using Phase = keep::Position::Phase;

  Revision FloorOf(std::string_view key) const {
    return plan_.policy.FloorOf(key, compacted_);
  }
  // Each of these returns false if it has to continue in the next step.
  StatusOr<bool> Save();
  StatusOr<bool> SaveKey(std::string_view key, Revision after);
  StatusOr<bool> SaveJournal();
  StatusOr<bool> Sweep(const keep::Sweep& sweep);
  StatusOr<bool> SweepPhase(const keep::Sweep& sweep);
  template <typename Visit>
  StatusOr<bool> WalkKeys(keep::KeySpan span, Revision since,
                          const Visit& visit);
  StatusOr<bool> WalkRows(const std::string& first,
                          const keep::VisitRow& visit);

  Status SaveVersion(std::string_view key, const KeyState& put,
                     const KeyState& next);
  // These return whether later rows may concern the sweep.
  StatusOr<bool> SweepVersions(const keep::Sweep& sweep, std::string_view key,
                               std::string_view value);
  StatusOr<bool> SweepJournal(const keep::Sweep& sweep, std::string_view key,
                              std::string_view value);
  StatusOr<bool> SweepMark(const keep::Sweep& sweep, std::string_view key,
                           std::string_view value);
  StatusOr<bool> AddMark(std::string_view key, Revision purged);

  const Keyspace& keyspace_;
  const KeptState& kept_;
  const keep::Plan& plan_;
  const Revision compacted_;
  RecentRows rows_;
  keep::Progress progress_;
  keep::Position& at_ = progress_.position;
  keep::Editor editor_;
  bool worked_ = false;
  Revision target_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_KEPT_STEP_H_
