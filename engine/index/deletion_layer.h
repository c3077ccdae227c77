#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "engine/index/deleted_keys.h"
#include "engine/index/layer.h"

namespace strata::engine {

// The tombstones of large range deletes of one revision. It stores no record,
// but derives each from the layers that had the key. It changes only during
// that revision, and is merged into a run like a frozen delta.
class DeletionLayer final : public Layer {
 public:
  struct Part {
    DeletedKeys::Pointer keys;
    uint64_t position;  // of its first key
  };

  // REQUIRES: the interval overlaps no other, and the revision is theirs
  void Add(DeletedKeys::Pointer keys);
  // Each Add moves the parts after it, so their number is bounded.
  bool full() const { return parts_.size() >= kMaxParts; }
  // Those that end after `key`, in order.
  std::span<const Part> PartsFrom(std::string_view key) const;

  uint64_t bytes() const override { return bytes_; }
  Status damage() const override;
  StatusOr<bool> Find(const HashedKey& key, RecordBuffer* buffer,
                      KeyRecord* record) const override;
  StatusOr<KeyState> OlderChange(uint64_t older_at,
                                 uint64_t number) const override;
  std::unique_ptr<LayerCursor> NewCursor(bool reverse) const override;
  StatusOr<Rank> RankOf(std::string_view key) const override;
  uint64_t positions() const override { return summary_.keys; }
  Status KeyAt(uint64_t position, std::string* key) const override;
  void WarmFilter(const HashedKey& /*key*/) const override {}
  size_t Warm(std::span<HashedKey> keys, bool /*from_disk*/) const override {
    return keys.size();
  }

 private:
  class Cursor;
  static constexpr size_t kMaxParts = 4096;

  KeyRecord Tombstone(std::string_view key, ChangeId id) const {
    return {
        .key = key, .newest = {.id = id}, .live_before = true, .layer = this};
  }

  std::vector<Part> parts_;
  std::vector<const Layer*> sources_;  // of all parts, each once
  uint64_t bytes_ = 0;                 // about its size as a run
};

}  // namespace strata::engine
