#pragma once

#include <functional>
#include <map>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/read_index.h"
#include "raft/shell/counters.h"

namespace strata::raft {

// The linearizable reads that a raft member has accepted and not yet answered.
// A read waits for two things, one after the other: raft finds the index at
// which the read is safe, then this member applies that index. Each read is
// answered once, and none waits longer than its deadline.
//
// Used by Replica and its Shell, on the node's loop only.
class WaitingReads {
 public:
  using Done = std::function<void(const Status&)>;

  // `counters` outlives this object.
  explicit WaitingReads(ShellCounters* counters) : counters_(counters) {}

  // Returns the id that identifies the next read to raft.
  ReadId NextId() { return ++last_id_; }
  // Whether limits::kMaxPendingReads wait. Raft has a bound too, but counts
  // only the reads that it has not answered.
  bool full() const;
  // Fails a read because too many are waiting.
  void Refuse(const Done& done);
  // REQUIRES: raft has been asked for `id`, which came from the last NextId,
  // and deadlines never go back.
  void Add(ReadId id, Done done, Time deadline);

  // Raft's response: the read is safe once `index` is applied.
  void SafeFrom(LogIndex index, ReadId id) { safe_.emplace(index, id); }
  // Raft's other response: no leader has confirmed the read in time.
  void Lost(ReadId id);
  // Completes the reads that are safe now that `applied` is applied.
  void AnswerUpTo(LogIndex applied);
  // Ends the wait of every read whose deadline has passed.
  void Expire(Time now);
  void GiveUpAll(const Status& why);

 private:
  struct Read {
    Done done;
    Time deadline{};
  };
  using Reads = std::map<ReadId, Read>;

  void Answer(Reads::iterator read, const Status& status);

  ShellCounters* const counters_;
  ReadId last_id_;
  Reads reads_;  // by id, so by deadline too
  // The reads that raft has confirmed. Some of them may have been given up.
  std::multimap<LogIndex, ReadId> safe_;
};

}  // namespace strata::raft
