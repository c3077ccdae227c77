#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/key_value.h"

// The rows of Table::kDeadlines. See engine/index/format.md.
namespace strata::engine {

// A wall-clock time, as deadlines are stored. Never before 1970.
using DeadlineTime = std::chrono::sys_time<std::chrono::milliseconds>;
inline constexpr DeadlineTime kNoDeadline = DeadlineTime::max();
// The last one that a Timestamp can hold.
inline constexpr DeadlineTime kLastDeadline =
    std::chrono::floor<std::chrono::milliseconds>(Timestamp::max());

// The deadline of one put.
struct PutDeadline {
  ChangeId put;
  DeadlineTime time;

  bool operator==(const PutDeadline&) const = default;
};

// A block has the deadlines of consecutive puts. Its name is the last put that
// it had when it was written.
std::string DeadlineBlockKey(ChangeId name);
bool ParseDeadlineBlockKey(std::string_view key, ChangeId* name);
// REQUIRES: `deadlines` are in the order of their puts
std::string EncodeDeadlineBlock(std::span<const PutDeadline> deadlines);
StatusOr<std::vector<PutDeadline>> DecodeDeadlineBlock(std::string_view value);

// A row of the queue, which has no value: `block` needs a visit at `time`.
struct QueuedBlock {
  DeadlineTime time;
  ChangeId block;
};
std::string DeadlineQueueKey(const QueuedBlock& queued);
bool ParseDeadlineQueueKey(std::string_view key, QueuedBlock* queued);

// The one row that describes the table.
struct DeadlineSummary {
  static constexpr std::string_view kKey = "s";

  std::string Encode() const;
  static StatusOr<DeadlineSummary> Decode(std::string_view value);

  uint64_t count = 0;      // of the deadlines ever stored
  Revision revision = {};  // of the store, when the row was written

  // The sweep, which removes the deadlines of compacted puts.
  ChangeId sweep_from = {};  // the first block that it has not visited
  Revision swept = {};       // the compaction that it has finished
  int64_t sweep_credit = 0;  // below 0, it starts again at the first block
  bool sweeps_all = false;   // it has done so, and has not yet finished
};

}  // namespace strata::engine
