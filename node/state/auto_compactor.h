#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/tasks.h"
#include "base/status.h"
#include "base/types.h"
#include "node/common/options.h"

namespace strata::node {

// Compacts as etcd's automatic compaction does.
//
// Periodic mode compacts every hour (or period, if that is shorter) up to the
// revision of a period ago. It goes by the stored times, which survive
// restarts. For revisions without one it notes the current revision ten times
// as often, as etcd does. Revision mode compacts every five minutes and keeps
// the last `revisions`. A failed compaction is retried at the next step. Runs
// on the loop, from Start until destruction.
class AutoCompactor {
 public:
  // `revision` returns the current revision; `compact` proposes a compaction.
  struct Store {
    std::function<Revision()> revision;
    std::function<void(Revision, std::function<void(Status)> done)> compact;
    // Only the leader compacts, but all take notes, as any may lead next.
    std::function<bool()> leads = [] { return true; };
    // HistoryAge::OldestToKeep, or 0 if that would discard nothing.
    std::function<Revision()> aged = [] { return Revision(); };
    // As engine::RevisionBefore, or 0 on an error. Null: nothing was skipped.
    std::function<Revision(int64_t count)> before = nullptr;
  };

  AutoCompactor(const AutoCompaction& keep, Loop* loop, Store store,
                Logger* logger);
  AutoCompactor(const AutoCompactor&) = delete;
  AutoCompactor& operator=(const AutoCompactor&) = delete;

  void Start();

 private:
  // The interval between samples of the revision, and checks for compaction.
  Duration Step() const;
  void Schedule();
  void Look();
  void LookAtNotes();
  void Compact(Revision revision);

  const AutoCompaction keep_;
  Loop* const loop_;
  const Store store_;
  Logger* const logger_;

  // Bound to loop_, from Start on.
  std::deque<Revision> notes_;  // one period's revisions, oldest first
  Time started_{};
  Time next_compaction_{};  // in periodic mode
  Revision last_;

  Tasks tasks_;
};

}  // namespace strata::node
