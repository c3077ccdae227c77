#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/combining_loop.h"
#include "library/embedded/history_sizes.h"
#include "library/embedded/revision_times.h"
#include "node/node.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/history_age.h"
#include "strata/db.h"

namespace strata::embed {

// Implements AutoCompactionOptions, on a thread of its own. The server's
// AutoCompactor follows etcd's schedule, which needs a process that runs for
// minutes or hours.
//
// Ages come from the revisions' own times. Only while the newest revision has
// none, because etcd or release 1.0 wrote it, is the clock sampled instead.
//
// Finish and SaveIfFlushed are called by the thread that closes the store.
class AutoCompaction {
 public:
  // All outlive this object.
  struct Deps {
    const Db* db = nullptr;
    node::Node* node = nullptr;
    CombiningLoop* node_loop = nullptr;
    Env* env = nullptr;
    std::string member_dir = {};
    Logger* logger = nullptr;
    int64_t quota_bytes = 0;  // negative: no limit
    // Set for a replicated store: proposes, and waits only until Close.
    std::function<Status(const etcdserverpb::InternalRaftRequest&)>
        propose_replicated = nullptr;
  };

  AutoCompaction(const AutoCompactionOptions& keep, Deps deps);

  // Discards the history that need not be kept, however little that is. Does
  // not wait for the space. Any thread but the store's own, before Finish.
  //
  // With keep_bytes, it also discards `missing_bytes` of the rest, unless there
  // is a compaction after `freed_to`, whose space is still to come.
  void CompactNow(uint64_t missing_bytes, Revision freed_to);

  // Counts a write. Returns true, to one caller, when so much was written that
  // it should call CheckGrowth: a fast writer cannot wait for a timer.
  bool AddWritten(uint64_t bytes) {
    const auto added = static_cast<int64_t>(bytes);
    const int64_t before = until_check_.fetch_sub(added);
    return before > 0 && before <= added;
  }
  // Compacts if that is due. Any thread, before Finish; with `waits`, none of
  // the store's own.
  void CheckGrowth(bool waits);

  // Stops the thread, and compacts unless that needs another instance; without
  // `thoroughly`, only if it is due. The store's Close frees the space. Call
  // once, before the node is stopped.
  void Finish(bool thoroughly);
  // Writes new samples to the file, unless a power loss could still undo the
  // revisions that they name. Call after the node is stopped.
  void SaveIfFlushed();

 private:
  bool by_age() const { return keep_.keep_age > Duration::zero(); }
  bool by_size() const { return keep_.keep_bytes > 0; }
  void Load();
  void Schedule(Loop* loop);
  void Tick();
  void Sample();
  // The oldest revision to keep; 0 or less: all.
  Revision OldestToKeep();
  Revision OldestByAgeAndCount();
  Revision OldestBySize();
  Revision OldestAfterFreeing(uint64_t bytes);
  // Advances sizes_ by a bounded step. Returns whether it counted anything.
  bool CountSizes();
  void SaveSizes(uint64_t least_unsaved_bytes);
  Revision ExpiredByTimes(int64_t wall_now);
  uint64_t LiveBytes() const;
  bool HasGrown();
  void ScheduleCheck();
  void CompactIfDue(bool forced);
  void CompactTo(Revision keep);
  Status Compact(Revision revision);

  const AutoCompactionOptions keep_;
  const Deps deps_;
  const std::string times_path_;
  const std::string sizes_path_;

  // Bound to loop_ until Finish.
  node::HistoryAge age_;
  RevisionTimes times_;
  HistorySizes sizes_;
  uint64_t unsaved_size_bytes_ = 0;  // that sizes_ has read since it was saved
  bool counting_fails_ = false;
  std::optional<LogIndex> unsaved_;  // the entry of the last unsaved sample
  Time last_compaction_;             // or the start
  uint64_t least_bytes_;             // of live data, since then
  bool has_ticked_ = false;
  std::optional<Time> searched_at_;  // by ExpiredByTimes, which found this:
  Revision expired_;

  std::atomic<int64_t> until_check_ = 0;  // bytes; see AddWritten

  std::unique_ptr<Loop> loop_;  // destroyed first; null after Finish
};

}  // namespace strata::embed
