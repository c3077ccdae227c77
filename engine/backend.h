#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/arena.h"
#include "strata/storage_options.h"

namespace strata::engine {

// The tables of a store: etcd's bbolt buckets, by etcd's names.
enum class Table : uint8_t {
  kKey,             // "key": revision -> KeyValue
  kMeta,            // "meta": consistent_index, compaction state, ...
  kLease,           // "lease"
  kAlarm,           // "alarm"
  kCluster,         // "cluster": clusterVersion
  kMembers,         // "members"
  kMembersRemoved,  // "members_removed"
  kAuth,            // "auth"
  kAuthUsers,       // "authUsers"
  kAuthRoles,       // "authRoles"

  // Side tables, which only Strata knows (engine/README.md). Their buckets are
  // created with their first row, and no hash covers them. The LevelDB backend
  // stores these numbers.
  kTimes,      // "strataTimes": engine/index/format.md
  kDeadlines,  // "strataDeadlines"
  kLimits,     // "strataLimits"
  kKept,       // "strataKept": engine/history/format.md
};
inline constexpr int kEtcdTableCount = 10;
inline constexpr int kTableCount = 14;

constexpr bool IsSideTable(Table table) {
  return static_cast<int>(table) >= kEtcdTableCount;
}

std::string_view TableName(Table table);

// The size limits of one change, as in bbolt. A key has at least one byte.
inline constexpr uint64_t kMaxBackendKeyBytes = 32768;
inline constexpr uint64_t kMaxBackendValueBytes = (uint64_t{1} << 31) - 2;

// Changes that become visible and durable together, applied in order.
// Can be moved, not copied. Used by one thread.
class Batch {
 public:
  // The bytes are the batch's, or borrowed.
  struct Change {
    Table table;
    bool erase;
    std::string_view key;
    std::string_view value;
  };

  void Put(Table table, std::string_view key, std::string_view value) {
    PutBorrowed(table, key, arena_.Copy(value));
  }
  // As Put, but `value` is not copied: it must outlive the batch.
  void PutBorrowed(Table table, std::string_view key, std::string_view value) {
    changes_.emplace_back(table, false, arena_.Copy(key), value);
  }
  void Erase(Table table, std::string_view key);  // a missing key is fine
  // Copies the changes of `other`, with their bytes.
  void Append(const Batch& other);
  const std::vector<Change>& changes() const { return changes_; }
  bool empty() const { return changes_.empty(); }
  // Keeps memory for the next changes.
  void Clear() {
    arena_.Clear();
    changes_.clear();
  }

 private:
  Arena arena_;
  std::vector<Change> changes_;
};

// InvalidArgument if a key or value is outside the limits above.
Status CheckBatch(const Batch& batch);

class MappedView;  // engine/mapped_view.h

// One immutable state of the backend: that after some Write(). It costs no
// copy, but the space it refers to is not reused while it lives, so release it
// soon. Thread-safe. Must be destroyed before its Backend.
//
// The result of Get() stays valid while the View lives. A read that meets
// damage returns DataLoss, naming file and offset.
class View {
 public:
  // Walks one table in key order. Used by one thread; not valid after its View.
  // key() and value() stay valid until it moves; if stays(), while the View
  // lives.
  class Iterator {
   public:
    virtual ~Iterator() = default;
    virtual void SeekToFirst() = 0;
    // To the first key >= `key`.
    virtual void Seek(std::string_view key) = 0;
    virtual bool Valid() const = 0;
    virtual void Next() = 0;                     // REQUIRES: Valid()
    virtual std::string_view key() const = 0;    // REQUIRES: Valid()
    virtual std::string_view value() const = 0;  // REQUIRES: Valid()
    // Not OK if the walk ended because of damage.
    virtual Status status() const = 0;
    virtual bool stays() const { return true; }
  };

  virtual ~View() = default;

  virtual StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const = 0;
  // Like Get(), but may miss damage. For a caller that has a checksum of the
  // value, and calls Get() if the value is missing or does not match.
  virtual StatusOr<std::optional<std::string_view>> GetUnverified(
      Table table, std::string_view key) const {
    return Get(table, key);
  }
  // Like GetUnverified() for each key, but faster, because the searches' cache
  // misses overlap. May leave any of `values` unchanged; the caller then looks
  // up that key separately.
  // REQUIRES: values.size() == keys.size()
  virtual void GetManyUnverified(Table /*table*/,
                                 std::span<const std::string_view> /*keys*/,
                                 std::span<std::string_view> /*values*/) const {
  }
  // A hint that Get() will be called for these keys next, so that their cache
  // misses can overlap. More than kWarmKeys gain nothing.
  static constexpr size_t kWarmKeys = 16;
  virtual void Warm(Table /*table*/,
                    std::span<const std::string_view> /*keys*/) const {}
  virtual std::unique_ptr<Iterator> NewIterator(Table table) const = 0;

  // A view of the same state for one task. If Get() has to copy values into the
  // view, the copies are freed with the fork, and not with a view that may be
  // long-lived. Null if Get() copies nothing, so that no fork is needed.
  virtual std::shared_ptr<const View> Fork() const { return nullptr; }

  // This state as it is in a mapped file; null if its rows are not there.
  virtual const MappedView* mapped() const { return nullptr; }
  // Whether a Get() of the key table may decompress its row.
  virtual bool decompresses() const { return false; }
};

struct BackendSizes {
  // Up to the last page ever used, as etcd counts the size of its database;
  // the file itself may be longer, having grown in steps.
  uint64_t file_bytes = 0;
  uint64_t in_use_bytes = 0;  // of them not free
  // The part of those that only older states use. Free once their views end.
  uint64_t pending_bytes = 0;
  // By how much the current rows would be larger without compression.
  uint64_t saved_bytes = 0;
  // About the part in use that rules keep. Only a Store sets it.
  uint64_t kept_bytes = 0;
  // The rows' size before the backend's own compression. Only LevelDB sets it.
  uint64_t uncompressed_bytes = 0;
  uint32_t page_bytes = 0;  // 0 if the backend has no pages
};

// The progress of a scrub.
struct ScrubProgress {
  uint64_t checked_bytes = 0;  // by this step
  uint64_t position = 0;       // in the file
  bool finished = false;       // a pass ended; the next step starts another
};

// Where the store keeps its tables. Interchangeable: one suite
// (engine/testing/backend_suite.h) tests every implementation.
//
// After a crash its state is that after a prefix of the Write()s, with at least
// all before the last Sync() that returned OK.
//
// Write, Sync, Check and ScrubStep come from one thread at a time (the
// flusher); NewView and Sizes from any thread. After a Write or Sync that
// failed, the state on disk is still such a prefix; every later Write and Sync
// fails with the same error, unless the error was kResourceExhausted (a full
// disk), which may be tried again.
class Backend {
 public:
  virtual ~Backend() = default;

  virtual StatusOr<std::shared_ptr<const View>> NewView() = 0;
  // When it returns OK, new views have the batch. A batch that fails
  // CheckBatch() is refused and changes nothing, not even later writes.
  virtual Status Write(const Batch& batch) = 0;
  // One Write of all the changes that `next` supplies. It fills the empty
  // `part`, which may borrow until its next call, and returns whether more
  // follow. After its error, or a part that fails CheckBatch(), nothing has
  // changed, and the backend is usable. It may read the backend, but not write.
  using Parts = std::function<StatusOr<bool>(Batch* part)>;
  virtual Status WriteParts(const Parts& next);
  // Whether WriteParts needs memory for only a few parts, provided that the key
  // table's rows ascend. Otherwise it copies all of them.
  virtual bool streams_parts() const { return false; }
  virtual Status Sync() = 0;

  // Walks everything and reports each fault found (as text naming the place) to
  // `report`. Not OK only if the walk itself could not be done.
  virtual Status Check(
      const std::function<void(const std::string&)>& report) = 0;

  // A consistent copy of `view` as a bbolt-format file, written piece by piece
  // in file order; `sink` may fail, which ends the copy. A piece may be empty.
  // The copy has no byte that `view` does not show. From any thread.
  // REQUIRES: `view` is one of this backend's.
  using Sink = std::function<Status(std::string_view piece)>;
  virtual Status WriteSnapshot(const View& view, const Sink& sink) = 0;

  // Verifies the checksums of about `max_bytes` more of the data in use, from
  // where the last step stopped, and reports faults as Check() does; later
  // reads of a place with a fault fail. From the writing thread. A backend
  // without checksums has nothing to do.
  virtual StatusOr<ScrubProgress> ScrubStep(
      uint64_t max_bytes,
      const std::function<void(const std::string&)>& report);

  virtual BackendSizes Sizes() const = 0;

  // One bounded step of shrinking the file, or of reducing the number of files.
  // One commit moves and merges about `max_bytes` of pages, and the file is
  // truncated where no view, and no state that a crash may restore, uses it.
  // The first step begins a shrink, which ends when a step returns `done` or
  // with EndShrink(). Writes may come between steps. From the thread of
  // Write(), and fails as that does.
  virtual StatusOr<ShrinkProgress> ShrinkStep(uint64_t max_bytes);
  // Like ShrinkStep(), but once a step returns `done`, the files hold no part
  // of a key table's row that was erased before the first step. A view that
  // shows such a row blocks it.
  virtual StatusOr<ShrinkProgress> PurgeStep(uint64_t max_bytes) {
    return ShrinkStep(max_bytes);
  }
  virtual void EndShrink() {}

  // The oldest first. From the thread of Write().
  virtual std::vector<OldView> OldViews() const { return {}; }
};

}  // namespace strata::engine
