#pragma once

#include <cstddef>
#include <forward_list>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/status.h"
#include "engine/store/plain_ops.h"
#include "library/db/key_intervals.h"
#include "library/db/txn/footprint.h"
#include "library/db/txn/local_access.h"
#include "library/db/txn/lock_spans.h"
#include "strata/transaction.h"

namespace strata::api {

// One attempt of a Transaction: what it has read, and what it would write.
//
// Invariant: all reads are of one revision. The commit succeeds only if the
// same reads would return the same records then, which makes the commit the
// transaction's place in the serial order. A LocalStore finds any change of a
// range in its index, which the attempt's view keeps complete. A Txn needs two
// kinds of compare for a range: one for the whole range finds new and changed
// keys, but only a compare of its own, or of the range's count, finds that a
// key was deleted.
//
// Used by one thread at a time. attempt_commit.cc has what a commit needs.
class Attempt {
 public:
  struct Options {
    // It reads from a view, which may outlast a compaction.
    bool hold = false;
    // That view has the writes that wait for their sync. Needs a LocalStore.
    bool sees_withheld = false;
    Revision revision = {};  // 0: that of the first read
    // With the program's keys. Needs sees_withheld.
    LocalStore::Preview preview = {};
  };
  // `local` is null if `db` has no LocalStore. Both outlive this object.
  Attempt(Db* db, const LocalAccess* local, Options options)
      : db_(db),
        local_(local),
        hold_(options.hold),
        sees_withheld_(options.sees_withheld),
        has_read_(options.revision != Revision()),
        revision_(options.revision),
        preview_(std::move(options.preview)) {}
  ~Attempt() { EndIterators(); }
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  StatusOr<std::optional<Record>> Get(std::string_view key);
  StatusOr<FoundRecords> GetMany(std::span<const std::string_view> keys);
  StatusOr<std::vector<Record>> Range(const TransactionRange& request);
  Iterator NewIterator(const IteratorOptions& options);
  Status Put(const PutRequest& request);
  Status Delete(const KeyRange& range);
  Status DeleteExceptLocks(const KeyRange& range);
  void Require(const Compare& condition);
  // `txn` owns this attempt. It is defined with Db::Revert.
  StatusOr<RevertResult> Revert(Transaction& txn, const RevertOptions& options);
  // Their later moves fail.
  void EndIterators();
  // Frees their memory.
  void DropWrites();

  // Waits until the Db's own calls can read revision(), and keeps it so. After
  // an error they fail.
  Status AwaitDurable();

  // For reads that the caller has made by itself, at one revision. `count` is
  // the number of keys in the range, or 0 if each is added with NoteKey.
  void NoteRevision(Revision revision);
  void NoteRange(const KeyBounds& keys, int64_t count);
  void NoteKey(std::string_view key, Revision mod_revision) {
    noted_keys_.emplace_back(key, mod_revision);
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
  bool fits_preview() const {
    return read_keys_.size() <= LocalStore::Preview::kKeysMax &&
           read_ranges_.empty() && passed_.empty() && noted_keys_.empty() &&
           noted_ranges_.empty() && cleared_.empty();
  }
  // A commit has more operations if a deleted range contains a put.
  size_t write_count() const {
    return puts_.size() + deleted_keys_.size() + deleted_ranges_.size();
  }

  // For a Db without a LocalStore. These borrow from this object.
  TxnRequest Request();
  std::vector<Compare> Requirements() const;
  // LocalStore::TryCommit, with the reads and the writes added to `commit`.
  StatusOr<std::optional<WriteResult>> CommitLocally(LocalStore::Commit commit);
  // In the keys of the store in which this one's have `prefix`.
  Footprint FootprintUnder(const std::string& prefix);

 private:
  class Pages;
  class Source;
  struct Write {
    std::string value;
    LeaseId lease;
    std::optional<Duration> ttl;
    bool ignore_lease;
  };
  // Memory for keys that is freed all at once. A few keys need no allocation.
  template <size_t kFirstBytes>
  class Memory : public std::pmr::monotonic_buffer_resource {
   public:
    Memory() : monotonic_buffer_resource(first_, kFirstBytes) {}
    std::string_view Copy(std::string_view key) {
      auto* const copy = static_cast<char*>(allocate(key.size(), 1));
      return {copy, key.copy(copy, key.size())};
    }

   private:
    alignas(std::max_align_t) std::byte first_[kFirstBytes];
  };
  using Puts = std::pmr::map<std::string_view, Write>;
  // Each with its mod_revision, or 0 if it did not exist.
  using Keys = std::vector<std::pair<std::string, Revision>>;
  struct Requirement {
    Compare compare;  // its strings are not to be used
    std::string key, end, value;
  };

  // The part of `bounds` that a read in that direction covers up to and
  // including `key`, and the part that follows.
  static KeyBounds Through(const KeyBounds& bounds, std::string_view key,
                           bool reverse);
  static KeyBounds Beyond(const KeyBounds& bounds, std::string_view key,
                          bool reverse);
  // Fails if a span has gained a key of another kind since revision_.
  Compare KeepsItsKind(const LockSpans::Span& span) const;

  Status OpenView();
  Status NoteOutdated(Status status);  // returns its argument
  StatusOr<RangeResult> Read(RangeRequest request);
  // Null if the preview lacks the key, or is of another revision.
  const Record* ReadPreviewed(std::string_view key);
  StatusOr<std::optional<Record>> ReadKey(std::string_view key);
  void AddRead(std::string_view key, Revision mod_revision);
  // The first `limit` stored keys or more, without those that were overwritten.
  StatusOr<std::vector<Record>> ReadStored(KeyBounds bounds, int64_t limit,
                                           bool reverse);
  Puts::iterator FindPut(std::string_view key);  // its lower bound
  std::vector<Record> OwnPuts(const KeyBounds& bounds, int64_t limit,
                              bool reverse) const;
  bool IsDeleted(std::string_view key) const {
    return deleted_keys_.contains(key) || deleted_ranges_.Contains(key);
  }
  bool Overwritten(std::string_view key) const {
    return puts_.contains(key) || IsDeleted(key);
  }
  StatusOr<std::vector<LockSpans::Span>> FindLocks(const KeyBounds& bounds);

  void RemoveRepeatedReads();
  // Makes read_ranges_ complete, and returns them.
  const std::vector<KeyBounds>& ListReadRanges();
  // For the noted reads and the cleared spans.
  void AddOwnCompares(std::vector<Compare>* compares) const;
  // Calls `visit` with each PlainOp of the commit.
  template <typename Visit>
  void ForEachWrite(const Visit& visit);

  Db* const db_;
  const LocalAccess* const local_;
  const bool hold_;
  bool sees_withheld_;
  bool has_read_;  // a view must be of revision_
  std::optional<ReadView> view_;
  Revision revision_;
  const LocalStore::Preview preview_;
  bool outdated_ = false;
  std::shared_ptr<Attempt*> for_iterators_;  // points to null once they end

  Memory<128> read_memory_;
  // With a LocalStore, none for the keys of ranges.
  std::vector<engine::ReadSet::Key> read_keys_;
  std::unique_ptr<std::string> distinct_bytes_;  // those not in read_memory_
  size_t distinct_reads_ = 0;  // when repeated ones were last removed
  KeyIntervals read_ranges_;
  std::forward_list<KeyBounds> passed_;  // by each iterator since its last seek
  Keys noted_keys_;
  std::vector<std::pair<KeyBounds, int64_t>> noted_ranges_;
  std::vector<LockSpans::Span> cleared_;  // each must keep its kind
  std::vector<Requirement> required_;
  Keys restored_;

  // A put is newer than any deleted range that contains its key. A deleted key
  // is in neither.
  Memory<640> write_memory_;
  Puts puts_{&write_memory_};
  std::pmr::set<std::string_view> deleted_keys_{&write_memory_};
  KeyIntervals deleted_ranges_;
  // Where every stored key is known to be overwritten, so reads skip it.
  KeyIntervals hidden_;

  // A commit borrows these.
  std::vector<KeyBounds> listed_ranges_;
  std::vector<KeyBounds> deleted_pieces_;
};

// The open attempt, after its AwaitDurable.
// REQUIRES: `txn` is from Transaction::Begin
Attempt& AttemptOf(Transaction& txn);

inline Status TooManyConflicts(int attempts) {
  return Status(
      Code::kAborted,
      Format(
          "another writer changed a key that was read in each of {} attempts",
          attempts));
}

// Returns the entries of a map whose keys are in `bounds`, as two iterators.
template <typename Map>
auto EntriesIn(Map& map, const KeyBounds& bounds) {
  return std::pair(
      map.lower_bound(bounds.begin),
      bounds.end.empty() ? map.end() : map.lower_bound(bounds.end));
}

}  // namespace strata::api
