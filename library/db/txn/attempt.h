#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/status.h"
#include "library/db/key_intervals.h"
#include "library/db/txn/footprint.h"
#include "library/db/txn/lock_spans.h"
#include "strata/transaction.h"

namespace strata::api {

// One attempt of a Transaction: what it has read, and what it would write.
//
// Invariant: all reads are of one revision. The compares of Request() hold only
// if the same reads would return the same records at the commit, which makes
// the commit the transaction's place in the serial order. A range needs two
// kinds: one for the whole range finds new and changed keys, but only a compare
// of its own, or of the range's count, finds that a key was deleted.
//
// Used by one thread at a time.
class Attempt {
 public:
  // With `hold`, it reads from a view, which may outlast a compaction.
  Attempt(Db* db, bool hold) : db_(db), hold_(hold) {}

  StatusOr<std::optional<Record>> Get(std::string_view key);
  StatusOr<std::vector<Record>> Range(const TransactionRange& request);
  Status Put(const PutRequest& request);
  Status Delete(const KeyRange& range);
  Status DeleteExceptLocks(const KeyRange& range);
  void Require(const Compare& condition);
  // `txn` owns this attempt. It is defined with Db::Revert.
  StatusOr<RevertResult> Revert(Transaction& txn, const RevertOptions& options);

  // For reads that the caller has made by itself, at one revision. `count` is
  // the number of keys in the range, or 0 if each is added with NoteKey.
  void NoteRevision(Revision revision) { revision_ = revision; }
  void NoteRange(const KeyBounds& keys, int64_t count);
  void NoteKey(std::string_view key, Revision mod_revision) {
    read_keys_.emplace(key, mod_revision);
  }

  // A revert puts the value that `key` had at `past`.
  void NoteRestored(std::string key, Revision past) {
    restored_.emplace_back(std::move(key), past);
  }
  // Whether such a value has been purged since. It is defined with Db::Revert.
  StatusOr<bool> RestoresPurged() const;

  Revision revision() const { return revision_; }  // 0 before the first read
  bool outdated() const { return outdated_; }
  bool needs_commit() const { return write_count() > 0 || !required_.empty(); }
  // Request() has more operations if a deleted range contains a put.
  size_t write_count() const {
    return puts_.size() + deleted_keys_.size() + deleted_ranges_.size();
  }

  // These borrow from this object.
  TxnRequest Request();
  std::vector<Compare> Requirements() const;
  // In the keys of the store in which this one's have `prefix`.
  Footprint FootprintUnder(const std::string& prefix) const;

 private:
  struct Write {
    Record record;
    std::optional<Duration> ttl;
    bool ignore_lease;
  };
  struct Requirement {
    Compare compare;  // its strings are not to be used
    std::string key, end, value;
  };

  StatusOr<RangeResult> Read(RangeRequest request);
  // The first `limit` stored keys or more, without those that were overwritten.
  StatusOr<std::vector<Record>> ReadStored(KeyBounds bounds, int64_t limit,
                                           bool reverse);
  std::vector<Record> OwnPuts(const KeyBounds& bounds, int64_t limit,
                              bool reverse) const;
  bool Overwritten(std::string_view key) const;
  StatusOr<std::vector<LockSpans::Span>> FindLocks(const KeyBounds& bounds);
  void SplitDeletedRanges();

  Db* const db_;
  const bool hold_;
  std::optional<ReadView> view_;
  Revision revision_;
  bool outdated_ = false;

  // The mod_revision of each key that was read; 0 if it did not exist.
  std::map<std::string, Revision, std::less<>> read_keys_;
  KeyIntervals read_ranges_;
  std::vector<std::pair<KeyBounds, int64_t>> counted_;
  std::vector<LockSpans::Span> cleared_;  // each must keep its kind
  std::vector<Requirement> required_;
  std::vector<std::pair<std::string, Revision>> restored_;

  // A put is newer than any deleted range that contains its key. A deleted key
  // is in neither.
  std::map<std::string, Write, std::less<>> puts_;
  std::set<std::string, std::less<>> deleted_keys_;
  KeyIntervals deleted_ranges_;
  // Where every stored key is known to be overwritten, so reads skip it.
  KeyIntervals hidden_;

  // The last Request borrows these.
  std::vector<KeyBounds> compared_ranges_;
  std::vector<KeyBounds> deleted_pieces_;
};

// The open attempt. REQUIRES: `txn` is from Transaction::Begin
Attempt& AttemptOf(Transaction& txn);

inline Status TooManyConflicts(int attempts) {
  return Status(
      Code::kAborted,
      Format(
          "another writer changed a key that was read in each of {} attempts",
          attempts));
}

}  // namespace strata::api
