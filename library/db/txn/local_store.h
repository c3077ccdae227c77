#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/etcd_errors.h"
#include "base/status.h"
#include "engine/store/read_set.h"
#include "engine/store/sorted_puts.h"
#include "strata/record.h"
#include "strata/write_batch.h"

namespace strata::api {

// Set while a transaction calls Db::NewView, so that the view may have writes
// that still wait for their sync. It passes through the wrappers of a Db.
inline thread_local bool views_see_withheld = false;

// What a store that is not replicated offers to transactions: it checks their
// reads in the writers' turn, and logs only their writes. Its keys are the
// stored ones, and a write's author is current_author. Thread-safe.
class LocalStore {
 public:
  // The newest records of the keys that a conflicting attempt has read. A store
  // whose views cannot see withheld writes gives these to the next attempt, and
  // delays its sync briefly for that attempt's commit.
  struct Preview {
    static constexpr size_t kKeysMax = 64;

    uint64_t writer = 0;  // the store's name for its source; 0: there is none
    Revision revision = {};
    // In the order of the reads. A missing key has no mod_revision.
    std::vector<Record> records = {};
  };
  struct Commit {
    Status Check() const {
      for (const Compare& compare : required) {
        if (compare.range.key.empty()) return EtcdError(Reason::kEmptyKey);
      }
      return Status::Ok();
    }
    std::vector<KeyRange> KeysRead() const {
      std::vector<KeyRange> keys(std::from_range, reads.ranges);
      for (const auto& read : reads.keys) keys.push_back({.key = read.key});
      for (const auto compares : {required, reads.compares}) {
        for (const Compare& compare : compares) keys.push_back(compare.range);
      }
      return keys;
    }

    engine::ReadSet reads = {};
    // If one of these is false, the error is Reason::kRequirementFailed.
    std::span<const Compare> required = {};
    std::string_view ops = {};  // as for engine::Store::Write, and may be empty
    // For max_txn_ops. A range counts once, even if `ops` has it in parts.
    uint64_t writes = 0;
    uint64_t exclusive = 0;  // the argument of BeginExclusive, if any
    // May be called, on any thread, when the next attempt can read the writes.
    // It must not block.
    std::function<void(Revision)> on_applied = nullptr;
    uint64_t previewed_by = 0;   // the writer of this attempt's Preview
    Preview* preview = nullptr;  // a conflict may fill it
    // Counts the keys that one of reads.ranges had at reads.revision.
    std::function<StatusOr<int64_t>(size_t index)> count_range = nullptr;
  };
  struct Addition {
    std::string_view key = {};
    std::string_view name = {};  // of the key, in errors
    int64_t delta = 0;
    std::optional<Duration> ttl = std::nullopt;
  };
  struct Piece {
    engine::SortedPuts puts = {};
    uint64_t batch_puts = 0;  // of its largest batch
  };

  // Whether it is worth asking for a Preview. Constant.
  virtual bool gives_previews() const { return false; }
  // Reads at `*at`. If that is 0, sets it to the current revision.
  virtual StatusOr<std::optional<Record>> ReadAt(std::string_view key,
                                                 Revision* at) = 0;
  // Returns nullopt after a conflict. Any other result is returned only when
  // the writes, and all that came before them, are as durable as any write.
  virtual StatusOr<std::optional<WriteResult>> TryCommit(
      const Commit& commit) = 0;
  // Db::Increment as one step. Nullopt, without any effect, if it has to be a
  // transaction this time.
  virtual StatusOr<std::optional<int64_t>> TryAdd(const Addition& addition) = 0;
  // Writes a piece of a BulkLoader past the log. False, without any effect, if
  // its batches have to go through Db::Write. A piece without batches only asks
  // whether the store takes any.
  virtual StatusOr<bool> TryLoad(const Piece& piece) = 0;
  // Waits until ordinary reads see `revision`, which was seen early.
  virtual Status AwaitDurable(Revision revision) = 0;

  // Holds back all other changes of keys until EndExclusive, which may be
  // repeated. TryCommit may end it too. Returns the newest revision, which may
  // be withheld. `attempt` is as in current_attempt.
  virtual StatusOr<Revision> BeginExclusive(uint64_t attempt) = 0;
  virtual Status EndExclusive(uint64_t attempt) = 0;

 protected:
  ~LocalStore() = default;
};

inline Status RequirementFailedError() {
  return FailedPreconditionError(
             "a condition that the transaction requires does not hold, or a "
             "lock was lost or belongs to another store; nothing was written")
      .WithReason(Reason::kRequirementFailed);
}

inline Status UnsyncedReadError() {
  return UnavailableError(
      "the transaction has read a write that the log has failed to sync");
}

inline Status ExclusiveUnsupportedError() {
  return UnimplementedError(
      "an exclusive transaction needs a writable store from Db::Open that is "
      "neither replicated nor shared; use an ordinary transaction, whose "
      "function may be repeated");
}

}  // namespace strata::api
