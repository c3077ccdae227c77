#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>

#include "base/status.h"
#include "node/replication/shared/shared_context.h"

namespace strata::node {

// Serves linearizable reads. All reads that wait share the next call of
// LastIndex, which begins after they arrived, and then wait until that index is
// applied. Bound to the loop, except where noted.
class ReadBarrier {
 public:
  using Done = std::function<void(const Status&)>;

  explicit ReadBarrier(SharedContext* context)
      : context_(context), thread_(context, "strata-barrier") {}

  // Replicator::ReadIndex. Any thread.
  void Add(const Done& done);
  // Completes the reads whose index is applied.
  void Answer();
  // Whether a read waits for entries to be applied.
  bool is_behind() const { return !confirmed_.empty(); }
  // Fails the reads whose deadline is not after `time`.
  void Fail(const Status& why, Time time = Time::max());
  void Join() { thread_.Join(); }

 private:
  struct Read {
    Done done = nullptr;
    Time deadline = {};
    LogIndex index = {};
  };
  using Reads = std::deque<Read>;  // in the order of their deadlines

  void Ask();
  void Confirm(LogIndex read_before, LogIndex applied_before,
               const StatusOr<uint64_t>& last);
  void AnswerFirst(Reads* reads, const Status& status);

  SharedContext* const context_;
  std::atomic<uint64_t> pending_ = 0;
  Reads next_;       // wait for the next call
  Reads asked_;      // wait for the call in flight
  Reads confirmed_;  // wait until their index is applied
  CallThread thread_;
};

}  // namespace strata::node
