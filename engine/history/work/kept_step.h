#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "engine/history/editor.h"
#include "engine/history/journal_reader.h"
#include "engine/history/read/recent_rows.h"

namespace strata::engine {

// The kinds of background work on kept history. One commit does one kind.
enum class KeptWork {
  kNone,
  kCheckBuffer,  // removes from the buffer what Strata 1.2 has purged
  // These two begin and continue the removal of aged versions, which are too
  // old to be read, but were left in their blocks for a while.
  kBeginRemoval,
  kContinueRemoval,
  kSweep,  // removes the rows that a change of the policy has made unreadable
  kMerge,  // moves versions out of the write buffer
  kSave,   // copies versions that a compaction is about to erase
};

// The facts from which the next kind of work is chosen.
struct KeptBacklog {
  bool save_is_urgent() const { return unsaved && lacks_space; }

  bool buffer_unchecked = false;  // Layout::unchecked
  bool removal_begun = false;     // a removal of aged versions is unfinished
  bool has_sweep = false;         // the plan has a sweep
  bool purge_unsaved = false;     // that sweep is a purge that waits for a save
  bool unsaved = false;           // a compaction waits for a save
  bool save_begun = false;        // a save is unfinished
  bool saved_last = false;        // the previous step worked on a save
  bool aged_due = false;          // a rule's aged-out versions must go now
  bool merge_due = false;
  bool buffer_full = false;  // saves must wait for merges
  bool lacks_space = false;  // the previous commit did not fit on the disk
};

KeptWork NextKeptWork(const KeptBacklog& backlog);

// Builds the next commit of the background work on kept history: a part of a
// save, of a sweep (kept_sweep.cc) or of a merge (engine/history/runs.h).
//
// A save copies the versions that have ended in (saved, target] from the key
// table. It first goes through the keys, so that it writes each block once, and
// then through the revisions to extend the journal. A save stops at the
// revision of a waiting purge. The sweep that removes the purged rows needs the
// index as it was at that revision, and must run after all those rows have been
// saved.
//
// A step obeys only the plan and the compaction that have been flushed to the
// backend. A crash may undo later ones, and the versions that a step had
// discarded for them would then look as if they had never existed.
class KeptStep {
 public:
  struct Options {
    int64_t rewrite_bytes = 0;  // StoreOptions::kept_rewrite_bytes
    // Merge the whole write buffer into the base run, and write new versions
    // directly to the base run.
    bool drains = false;
    // Remove the versions that are too old to be read now, even if they are too
    // few to be worth rewriting their blocks.
    bool removes_aged = false;
    // Whether merges and removals of old versions go before the copying of new
    // versions in this step. The two take turns.
    bool merges_first = false;
    // The last commit did not fit on the disk, so skip all work that can wait.
    bool lacks_space = false;
    // The time since a commit last failed because the disk was full.
    Duration since_full = Duration::max();
    std::string_view lost_value = {};  // as in WorkOptions
  };
  // Whether there is work apart from saves and sweeps.
  static bool HasUpkeep(const KeptState& kept, const Options& options);

  // `plan` and `compacted` are read from kept->view(). The pointers outlive
  // this object.
  KeptStep(const Keyspace* keyspace, const Deadlines* deadlines,
           const KeptState* kept, const keep::Plan* plan, Revision compacted,
           const Options& options);

  // Returns the commit. Call it once. Fails with Reason::kCompacted if another
  // program has erased versions that should be saved.
  StatusOr<Batch> Run();
  // Whether the commit has further parts, because it lists a large revision.
  bool has_more() const { return next_sub_ > 0; }
  // Returns the next part. REQUIRES: has_more()
  StatusOr<Batch> Continue() { return RunSave(target_); }
  // Whether Run has found work.
  bool worked() const { return worked_; }
  // The progress that holds once the commit is written. REQUIRES: !has_more()
  const keep::Progress& progress() const { return progress_; }
  // The revision up to which Run is copying versions from the key table, or 0
  // if Run did other work.
  Revision target() const { return target_; }
  // Gives up copying the versions up to target(), as on a full disk. Returns
  // the progress to commit instead, which records each affected key's versions
  // as lost.
  StatusOr<keep::Progress> Lose();

 private:
  using Phase = keep::Position::Phase;
  // These are in the units of keep::Editor::AddWork.
  static constexpr size_t kLookupWork = 512;
  static constexpr size_t kRowWork = 128;

  Revision FloorOf(std::string_view key) const {
    return plan_.policy.FloorOf(key, compacted_);
  }
  static bool IsPurge(const keep::Sweep& sweep) {
    return sweep.kind == keep::Sweep::Kind::kPurge;
  }
  // Updates the fields of the progress that follow from the plan alone.
  void UpdateProgress();
  StatusOr<Batch> RunSave(Revision target);
  StatusOr<Batch> RunSweep(const keep::Sweep& sweep);
  std::span<const keep::Sweep> NextSweeps() const;
  // Whether one of `sweeps_` is a purge that removes the changes of `key` at
  // `revision`.
  bool Purges(std::string_view key, Revision revision) const;
  Status PurgeLosses(const keep::Sweep& purge);
  StatusOr<bool> MayHaveKey(const KeyBounds& span, Revision revision);
  Status CheckBuffer();
  Status RemoveAged();

  // Each of these returns false if it has to continue in the next step.
  StatusOr<bool> Save();
  StatusOr<bool> SaveKey(std::string_view key, Revision after);
  StatusOr<bool> SaveJournal();
  StatusOr<bool> Sweep(const keep::Sweep& sweep);
  StatusOr<bool> SweepPhase(const keep::Sweep& sweep);
  StatusOr<bool> SweepRuns(std::span<const keep::Sweep> sweeps,
                           std::string* position);
  StatusOr<bool> SweepMarks(const keep::Sweep& sweep);
  StatusOr<bool> WalkKeys(
      KeyBounds span, Revision since,
      const std::function<StatusOr<bool>(std::string_view key)>& visit);
  StatusOr<bool> WalkRows(const std::string& first, std::string* position,
                          const keep::VisitRow& visit);

  Status SaveVersion(std::string_view key, const KeyState& put,
                     const KeyState& next);
  void LoseVersions(std::string_view key, Revision from, Revision until);
  Status LoseKey(std::string_view key, keep::Loss loss,
                 std::vector<keep::Loss>* losses);
  // Returns whether the versions that `sweep` should remove for their age may
  // stay in their blocks for now. If so, it records them in Progress::aged.
  StatusOr<bool> Defers(const keep::Sweep& sweep);
  // Removes the versions below their floors, and those that are `purged`.
  Status SweepVersions(
      std::string_view key, std::string_view value,
      const std::function<StatusOr<bool>(const keep::Version&)>& purged);
  StatusOr<bool> WasPurged(const keep::Version& version);
  // These two remove what `sweep` discards from one row of the journal, or from
  // one keep::Mark. They return whether later rows may be affected too.
  StatusOr<bool> SweepJournal(const keep::Sweep& sweep, std::string_view key,
                              std::string_view value);
  StatusOr<bool> SweepMark(const keep::Sweep& sweep, std::string_view key,
                           std::string_view value);
  StatusOr<bool> AddMark(std::string_view key, Revision purged);

  const Keyspace& keyspace_;
  const KeptState& kept_;
  const keep::Plan& plan_;
  const Revision compacted_;
  const Options options_;
  RecentRows rows_;
  keep::JournalReader journal_;
  keep::Progress progress_;
  keep::Position& at_ = progress_.position;
  keep::Editor editor_;
  // The sweeps that this step works on. See NextSweeps.
  std::span<const keep::Sweep> sweeps_;
  bool worked_ = false;
  Revision target_;
  // The next change to list of the revision at_.journal_from.
  uint32_t next_sub_ = 0;
};

}  // namespace strata::engine
