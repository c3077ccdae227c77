#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "engine/key_value.h"

namespace strata::engine {

class Layer;  // engine/index/layer.h

// The bound that includes all changes of `revision`.
inline ChangeId EndOf(Revision revision) { return {revision, UINT32_MAX}; }
inline ChangeId ChangeBefore(ChangeId id) {
  return id.sub > 0 ? ChangeId{id.main, id.sub - 1} : EndOf(id.main - 1);
}

// A key after one of its changes.
struct KeyState {
  bool tombstone() const { return version == 0; }

  ChangeId id = {};
  Revision create_revision = {};
  int64_t version = 0;
  uint32_t checksum = 0;  // CRC-32C of the change's row in the key table
};

// A change that a compaction erases from the key table.
struct RemovedChange {
  Revision main;
  uint32_t sub = 0;
  bool tombstone = false;

  ChangeId id() const { return {main, sub}; }
  friend auto operator<=>(const RemovedChange&, const RemovedChange&) = default;
};
static_assert(sizeof(RemovedChange) == 16);

// How much of a change's row the index has. Each includes the one before.
enum class RowDetail : uint8_t {
  kState,  // the KeyState
  kLease,  // all but the value
  kValue,  // all: the key table need not be read
};

inline constexpr uint32_t kNoPosition = UINT32_MAX;

// The changes of one key in one layer of the index. It borrows from the layer,
// and from the cursor or RecordBuffer with which it was read.
struct KeyRecord {
  bool live() const { return !newest.tombstone(); }
  // Whether a read can be served without the key table.
  bool Serves(bool keys_only) const {
    return detail >= (keys_only ? RowDetail::kLease : RowDetail::kValue);
  }
  // REQUIRES: Serves(keys_only)
  KeyValue ToKeyValue(bool keys_only) const {
    return {.key = key,
            .create_revision = newest.create_revision,
            .mod_revision = newest.id.main,
            .version = newest.version,
            .value = keys_only ? std::string_view() : value,
            .lease = lease};
  }
  // A walk of the index holds a lock for a bounded number of keys. Returns how
  // many keys this record counts as. A large value counts for more, because the
  // walk verifies the checksum of its copy even if it needs only keys.
  size_t weight() const { return 1 + value.size() / 1024; }
  // Forgets a value that is longer than `max_bytes`.
  void LimitValue(size_t max_bytes) {
    if (value.size() <= max_bytes) return;
    value = {};
    detail = RowDetail::kLease;
  }

  // The oldest change is number 0, and `newest` is number `older`.
  StatusOr<KeyState> Change(uint64_t number) const;
  // The number of changes at or before `at`.
  StatusOr<uint64_t> CountUpTo(ChangeId at) const;
  // Forgets the changes after `at`. False if none would be left.
  StatusOr<bool> Rewind(ChangeId at);

  std::string_view key = {};
  KeyState newest = {};
  LeaseId lease = {};
  std::string_view value = {};  // empty unless `detail` is kValue
  RowDetail detail = RowDetail::kState;
  bool live_before = false;  // the key exists in the layers below
  // From a cursor over runs: the record's number among those of all the runs,
  // which stays the same until they are merged. Only a hint.
  uint32_t position = kNoPosition;
  uint64_t older = 0;     // the number of changes before `newest`
  uint64_t older_at = 0;  // their location, which `layer` interprets
  const Layer* layer = nullptr;
};

// Memory for the verified copy of one record, and of those stored with it.
class RecordBuffer {
 public:
  // Invalidates the previous result.
  char* Reserve(size_t bytes) {
    if (bytes <= small_.size()) return small_.data();
    if (bytes > capacity_) {
      large_ = std::make_unique_for_overwrite<char[]>(bytes);
      capacity_ = bytes;
    }
    return large_.get();
  }

 private:
  std::array<char, 704> small_;
  std::unique_ptr<char[]> large_;
  size_t capacity_ = 0;  // of large_
};

}  // namespace strata::engine
