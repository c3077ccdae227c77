#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "engine/arena.h"
#include "engine/backend.h"
#include "engine/index/append_array.h"
#include "engine/index/deleted_keys.h"
#include "engine/index/key_record.h"
#include "engine/key_value.h"
#include "engine/stamp.h"
#include "strata/level.h"

namespace strata::engine {

// Recent changes, not yet in the backend, in the order they were made: those of
// the key table (each change at its revision, none twice), and changes to the
// records of the small tables.
//
// One thread adds; any thread may read concurrently. The returned bytes do not
// move while the Memtable lives.
class Memtable {
 public:
  // `first` is the revision of its first change.
  Memtable(uint64_t sequence, Revision first,
           std::shared_ptr<SpareBlocks> spares = nullptr)
      : sequence_(sequence), first_(first), arena_(std::move(spares)) {}
  ~Memtable();
  Memtable(const Memtable&) = delete;
  Memtable& operator=(const Memtable&) = delete;

  // --- the key table ---

  // Returns a buffer for the next change's value. `id` follows the previous
  // change or begins the next revision. The caller fills the buffer before it
  // shows the change to any reader.
  char* Append(ChangeId id, size_t value_bytes, bool tombstone);
  // The same for all tombstones of `keys`, whose rows are made when they are
  // read. They count as changes(), but not for bytes().
  void Append(DeletedKeys::Pointer keys);
  bool has_deleted_keys() const { return stretches_.size() > 0; }

  Revision first() const { return first_; }
  // The revision after the last one that has begun.
  Revision end() const { return first_ + static_cast<int64_t>(starts_.size()); }
  bool Covers(Revision main) const { return main >= first_; }
  // Nothing if the memtable does not store the change's row.
  std::optional<std::string_view> Find(ChangeId id) const;
  // Begins to fetch what was written after a change. A reader of a queue or a
  // log wants that next. REQUIRES: Covers(id.main)
  void PrefetchAfter(ChangeId id) const;

  // Walks the changes in order. It must not outlive the memtable.
  class Cursor {
   public:
    // Has those from `from` on, before revision `end`. Their revisions must be
    // complete, unless no change is added meanwhile.
    Cursor(const Memtable* memtable, ChangeId from, Revision end);

    // Moves to the next change, at first to the first one. False at the end.
    // DataLoss if the index is damaged where it has deleted keys.
    StatusOr<bool> Next();
    ChangeId id() const { return {next_.main, next_.sub - 1}; }
    bool tombstone() const { return tombstone_; }
    std::string_view row() const { return row_; }
    // Whether row() stays valid while the memtable lives, or only until Next.
    bool stays() const { return row_.data() != made_row_.data(); }
    // Moves over a part's worth of changes, and adds them to `part`, which may
    // borrow from the memtable. Returns false after the last one.
    StatusOr<bool> AddSome(Batch* part);

   private:
    StatusOr<bool> NextDeleted(const DeletedKeys& keys);

    const Memtable* const memtable_;
    // In this order: if no later revision had begun when `revisions_` was read,
    // then none of its changes is among `values_`.
    const size_t values_ = memtable_->values_.size();
    const size_t revisions_ = memtable_->starts_.size();
    const Revision end_;
    ChangeId next_;
    size_t value_ = 0;    // the next of the memtable's values_
    size_t stretch_ = 0;  // the first of its stretches_ that ends after next_
    std::optional<DeletedKeys::Cursor> deleted_;  // in that one
    bool tombstone_ = false;
    std::string_view row_;
    std::string made_row_;
  };
  // Calls `visit` with a Cursor at each of its changes, until `visit` fails.
  template <typename Visit>
  Status ForEach(Revision from, Revision end, const Visit& visit) const {
    for (Cursor at(this, {from, 0}, end);;) {
      ASSIGN_OR_RETURN(const bool valid, at.Next());
      if (!valid) return Status::Ok();
      RETURN_IF_ERROR(visit(at));
    }
  }

  // --- times and users ---

  // Copies the stamp of a revision, before any reader is shown that revision.
  // REQUIRES: stamp.known(), and no revision from `main` on has a stamp
  void AddStamp(Revision main, const Stamp& stamp);
  bool has_stamps() const { return stamps_.size() > 0; }
  // REQUIRES: Covers(main)
  Stamp StampAt(Revision main) const {
    const auto i = static_cast<size_t>(main - first_);
    if (i >= stamps_.size()) return {};
    const StoredStamp& stored = stamps_[i];
    if (stored.names == nullptr) return {.micros = stored.micros};
    return {stored.micros, stored.names->first, stored.names->second};
  }

  // --- the small tables; any thread reads, under records_mutex_ ---

  using RecordKey = std::pair<Table, std::string>;
  using Records = std::map<RecordKey, std::optional<std::string>>;

  void PutRecord(Table table, std::string_view key, std::string_view value);
  void EraseRecord(Table table, std::string_view key);
  // The outer optional is empty if this memtable did not change the record; the
  // inner one is empty if it erased the record.
  std::optional<std::optional<std::string>> FindRecord(
      Table table, std::string_view key) const;
  // The first key from `from` on that this memtable has put or erased.
  std::optional<std::string> ChangedKeyFrom(Table table,
                                            std::string_view from) const;
  // Applies this memtable's puts and erases in `table` to `records`.
  void OverlayRecords(Table table,
                      std::map<std::string, std::string>* records) const;

  // --- the log entries it covers ---

  // The last entry. Only for the adding thread, until that has finished adding.
  void EndEntry(LogIndex index, Term term, uint64_t checksum = 0);
  LogIndex index() const { return index_; }
  // Any thread may call the methods below.
  // Whether there is anything for the backend.
  bool dirty() const { return dirty_.load(std::memory_order_relaxed); }
  uint64_t changes() const { return changes_.load(std::memory_order_relaxed); }
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  uint64_t sequence() const { return sequence_; }

  // Adds all changes for the backend but the key table's rows, and the stamps
  // (FlushTimes in engine/index/time_table.h).
  // REQUIRES: no more changes are added
  void AddRecordsTo(Level level, Batch* batch) const;

 private:
  static constexpr uint64_t kChangeOverhead = 64;

  struct Value {
    const char* data;
    uint32_t size;
    bool tombstone;
  };
  // A user and an author, in arena_.
  using Names = std::pair<std::string_view, std::string_view>;
  struct StoredStamp {
    int64_t micros;
    const Names* names;  // in names_; null: none
  };

  struct Stretch {
    DeletedKeys::Pointer keys;
    size_t values = 0;  // the size of values_ before it
  };

  // Checks that `id` is the next change, which may begin a revision.
  void BeginChange(ChangeId id);
  // The number of stretches that end at or before `id`.
  size_t StretchesBefore(ChangeId id) const;
  // The place in values_ of the first stored row from `id` on, and whether that
  // is the row of `id`. REQUIRES: the revision has begun
  std::pair<size_t, bool> PlaceOf(ChangeId id) const;
  void CountChange(size_t bytes);

  const uint64_t sequence_;
  const Revision first_;
  AppendArray<Value> values_;
  // For each revision from first_ on, where its changes begin in values_.
  AppendArray<uint64_t> starts_;
  AppendArray<StoredStamp> stamps_;  // likewise, up to the last one with a time
  AppendArray<Stretch> stretches_;

  // Used only by the adding thread.
  uint64_t next_sub_ = 0;
  Arena arena_;
  std::set<Names> names_;
  LogIndex index_;
  Term term_;
  uint64_t checksum_ = 0;

  std::atomic<bool> dirty_{false};
  std::atomic<uint64_t> changes_{0};
  std::atomic<uint64_t> bytes_{0};

  mutable Mutex records_mutex_;
  Records records_ GUARDED_BY(records_mutex_);
};

// The readers' view of the store at one moment: the memtables and the backend
// below them. There is no gap between them: a frozen memtable is dropped in the
// same step that installs a view with its changes. Immutable, except that the
// active memtable grows.
struct ReadState {
  std::shared_ptr<Memtable> active;
  // Oldest first; the oldest is being written. Usually there is at most one.
  std::vector<std::shared_ptr<const Memtable>> frozen;
  std::shared_ptr<const View> view;

  // The encoded KeyValue of a change that the index has. DataLoss if the
  // backend lacks it, or has other bytes than the index's checksum describes.
  // `located`, if not empty, comes from Locate() and saves the search.
  StatusOr<std::string_view> Value(const KeyState& key,
                                   std::string_view located = {}) const;
  // Searches the backend for several changes side by side. The results are not
  // verified, and may be empty: pass each to Value().
  // REQUIRES: at most kLocateKeys keys
  static constexpr size_t kLocateKeys = 64;
  using Located = std::array<std::string_view, kLocateKeys>;
  Located Locate(std::span<const KeyState> keys) const;
  StatusOr<std::optional<std::string>> Record(Table table,
                                              std::string_view key) const;
  StatusOr<std::vector<std::pair<std::string, std::string>>> Records(
      Table table) const;
  // The first record whose key is not before `from`.
  StatusOr<std::optional<std::pair<std::string, std::string>>> RecordFrom(
      Table table, std::string from) const;
  // Null if the revision is in the backend.
  const Memtable* MemtableOf(Revision main) const;
  // The backend has all revisions before this one, and no others.
  Revision first_in_memtables() const {
    return frozen.empty() ? active->first() : frozen.front()->first();
  }
  uint64_t memtable_bytes() const;
};

}  // namespace strata::engine
