#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/index/key_filter.h"
#include "engine/index/key_record.h"

namespace strata::engine {

struct LayerSummary {
  // Counts a record whose key is new to the layer.
  void AddKey(bool live_now, bool live_before) {
    ++keys;
    live += int{live_now} - int{live_before};
    shadowing += live_before ? 1 : 0;
  }

  // No change is before `first`. With the layers below it, the layer describes
  // the store at `last`.
  Revision first{INT64_MAX};
  Revision last{};
  uint64_t keys = 0;
  uint64_t changes = 0;
  int64_t live = 0;        // the keys that it creates, less those it deletes
  uint64_t shadowing = 0;  // records with KeyRecord::live_before
};

// The index has copies of values up to a configured size. This says which
// values one layer has copies of. The layer may have been written with another
// limit than the current one, and a merge of such layers can leave a mixture.
struct ValueCopies {
  bool Lacks(size_t value_bytes) const { return complete < value_bytes; }
  bool Match(size_t value_bytes) const {
    return !Lacks(value_bytes) && largest <= value_bytes;
  }

  uint16_t complete = UINT16_MAX;  // every value up to this size has a copy
  uint16_t largest = 0;            // no copy is larger
  // The total size of the copies in a file, or 0 if that is unknown.
  uint32_t kibibytes = 0;
};

// How recently some keys have changed. Each subtree of a layer knows an upper
// bound, so a cursor can skip the keys that have not.
struct Recency {
  // Of a change at `revision`, and of one that creates or deletes its key.
  static Recency Changed(Revision revision) { return {revision, {}}; }
  static Recency Toggled(Revision revision) { return {revision, revision}; }

  void Add(Recency other) {
    changed = std::max(changed, other.changed);
    toggled = std::max(toggled, other.toggled);
  }
  bool Reaches(Recency since) const {
    return changed >= since.changed && toggled >= since.toggled;
  }

  Revision changed{};
  Revision toggled{};  // at most `changed`
};

// Walks one layer in one direction. Any change of the layer invalidates its
// position, but it may be destroyed after the layer.
class LayerCursor {
 public:
  virtual ~LayerCursor() = default;

  // Both return false at the end, and DataLoss for damage. Seek moves to the
  // first key >= `key` or, in reverse, to the last key < `key`. An empty key
  // is no bound.
  virtual StatusOr<bool> Seek(std::string_view key) = 0;
  virtual StatusOr<bool> Next() = 0;
  const KeyRecord& record() const { return record_; }
  // Lets the cursor skip records whose changes do not reach `since`. It still
  // returns those that share a leaf with one that does. Call before Seek.
  void SkipBefore(Recency since) { since_ = since; }
  // The positions() of the layers below, for KeyRecord::position.
  void CountFrom(uint64_t position) { first_position_ = position; }
  // The next Seek does not continue the walk so far, so that walk is no reason
  // to read ahead.
  void EndWalk() { walk_ended_ = true; }

 protected:
  bool skips() const { return since_.changed > Revision(0); }

  KeyRecord record_;
  Recency since_;
  uint64_t first_position_ = 0;
  bool walk_ended_ = false;
};

// The changes of a span of revisions, sorted by key: a Delta, a SortedRun or a
// DeletionLayer. Const methods may be called concurrently. The only error is
// DataLoss.
class Layer {
 public:
  // Where a key is, or would be.
  struct Rank {
    // Grows with the key by about one for each record; at most positions().
    uint64_t position = 0;
    int64_t live = 0;  // LayerSummary::live of the smaller keys
  };
  static constexpr size_t kWarmKeys = 16;
  static constexpr size_t kFindKeys = 32;

  virtual ~Layer() = default;

  const LayerSummary& summary() const { return summary_; }
  virtual uint64_t bytes() const = 0;
  // Unset for a layer in memory.
  virtual std::optional<uint64_t> file_id() const { return std::nullopt; }
  ValueCopies copies() const { return copies_; }
  // Returns the error if the layer's file could not be loaded into memory or
  // locked there, as the options asked. The layer is usable anyway.
  virtual Status residence_failure() const { return Status::Ok(); }
  // The first damage that any method has found, with file and offset.
  virtual Status damage() const { return Status::Ok(); }

  // False if the layer has no such key.
  virtual StatusOr<bool> Find(const HashedKey& key, RecordBuffer* buffer,
                              KeyRecord* record) const = 0;
  // Find for at most kFindKeys keys, whose waits for memory and for the disk
  // overlap. `found` gets each key's number and a record that it may change.
  using Found = std::function<Status(size_t, KeyRecord*)>;
  virtual Status FindMany(std::span<const HashedKey> keys,
                          const Found& found) const {
    RecordBuffer buffer;
    KeyRecord record;
    for (size_t i = 0; i < keys.size(); ++i) {
      ASSIGN_OR_RETURN(const bool has, Find(keys[i], &buffer, &record));
      if (has) RETURN_IF_ERROR(found(i, &record));
    }
    return Status::Ok();
  }
  // See KeyRecord::Change.
  virtual StatusOr<KeyState> OlderChange(uint64_t older_at,
                                         uint64_t number) const = 0;
  virtual std::unique_ptr<LayerCursor> NewCursor(bool reverse) const = 0;

  virtual StatusOr<Rank> RankOf(std::string_view key) const = 0;
  virtual uint64_t positions() const = 0;
  // REQUIRES: position < positions()
  virtual Status KeyAt(uint64_t position, std::string* key) const = 0;

  // Prefetches the first bytes that Find reads.
  virtual void WarmFilter(const HashedKey& key) const = 0;
  // Prefetches the rest for at most kWarmKeys keys, into the CPU caches or,
  // with `from_disk`, into memory. Moves the keys that the layer seems to lack
  // to the front, and returns their number.
  virtual size_t Warm(std::span<HashedKey> keys, bool from_disk) const = 0;

  // Sets the id and the checksum of a put that is the layer's last change of
  // some key, most likely this one. False says nothing. See shortcuts.h.
  virtual StatusOr<bool> Guess(const HashedKey& /*key*/,
                               KeyState* /*put*/) const {
    return false;
  }
  // Prefetches what Guess reads.
  virtual void WarmGuess(const HashedKey& /*key*/) const {}

 protected:
  LayerSummary summary_;
  // The default claims that no copy is missing or too large, whatever the
  // limit.
  ValueCopies copies_;
};

// Oldest first. A merge shares its inputs with the index, as it reads them
// without the index's lock.
using Layers = std::vector<std::shared_ptr<const Layer>>;
using LayerSpan = std::span<const std::shared_ptr<const Layer>>;

}  // namespace strata::engine
