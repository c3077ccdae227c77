#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/testing/transcript.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/types.h"

// Helpers for raft tests: an in-memory log and readable descriptions.
namespace strata::raft {

// A raft member's durable state, kept in memory.
class MemoryStorage : public LogStorage {
 public:
  LogIndex FirstIndex() const override { return compacted_ + 1; }
  LogIndex LastIndex() const override {
    return compacted_ + static_cast<uint64_t>(entries_.size());
  }
  std::optional<Term> TermAt(LogIndex index) const override;
  Status Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                 std::vector<Entry>* entries) const override;
  SnapshotMetadata NewestSnapshot() const override {
    return snapshot_.metadata;
  }

  const Snapshot& snapshot() const { return snapshot_; }
  // Replaces the log from the index of the first of `entries` on.
  void Append(std::vector<Entry> entries);
  // Drops the entries from `first` on.
  void CutFrom(LogIndex first);
  // Replaces log and snapshot.
  void Install(const Snapshot& snapshot);
  // Saves a snapshot that this member took; keeps the log.
  void Save(Snapshot snapshot) { snapshot_ = std::move(snapshot); }
  // Compacts the entries up to `index`. REQUIRES: a snapshot at or after it
  void CompactTo(LogIndex index);

  HardState hard_state;

 private:
  LogIndex compacted_;
  Term compacted_term_;
  std::vector<Entry> entries_;
  Snapshot snapshot_;
};

// "change +1 -2 ~3 =4 transition=explicit": add, remove, learner, update; and
// "leave".
StatusOr<ConfChangeV2> ParseConfChange(const TranscriptCommand& command);

// "5/2 'a'": index/term and data.
std::string Describe(const Entry& entry);
// "1->2 MsgApp t2 after 4/1: 5/2 'a' commit=4".
std::string Describe(const Message& message);

}  // namespace strata::raft
