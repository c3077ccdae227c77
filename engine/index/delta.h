#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "engine/arena.h"
#include "engine/index/layer.h"

namespace strata::engine {

// The layer that takes new changes: a B+tree in an arena, from which nothing is
// removed. Its inner nodes count the keys below them, and know their Recency.
// Not thread-safe.
class Delta final : public Layer {
  struct Entry;
  struct Leaf;
  struct Inner;
  static constexpr size_t kMaxHeight = 12;

 public:
  // The result of a search; invalid after any change.
  class Place {
   public:
    // The key's last change in this layer, or null.
    const KeyState* newest() const;

   private:
    friend class Delta;
    std::array<Inner*, kMaxHeight> nodes_;  // from the root down
    std::array<uint8_t, kMaxHeight> children_;
    Leaf* leaf_;
    size_t slot_;
    bool found_;
  };

  Delta();

  Place Locate(std::string_view key) const;
  // The same, and quicker for keys that arrive in order.
  Place LocateToAdd(std::string_view key) const;
  // Prefetches the places of at most kWarmKeys keys.
  void WarmPlaces(std::span<const std::string_view> keys) const;
  // Adds the newest change of `change`, whose live_before counts only if the
  // key is new here. REQUIRES: it is after the key's other changes
  void Add(Place* place, const KeyRecord& change, uint64_t hash);
  // Records that a value of more than `bytes` was added without a copy in the
  // index, so that a later merge knows to add the copy.
  void LackCopiesAbove(uint16_t bytes) { copies_.complete = bytes; }
  // Records that no change up to `revision` will follow.
  void EndAt(Revision revision) {
    summary_.last = std::max(summary_.last, revision);
  }

  uint64_t bytes() const override { return bytes_; }
  StatusOr<bool> Find(const HashedKey& key, RecordBuffer* buffer,
                      KeyRecord* record) const override;
  Status FindMany(std::span<const HashedKey> keys,
                  const Found& found) const override;
  StatusOr<KeyState> OlderChange(uint64_t older_at,
                                 uint64_t number) const override;
  std::unique_ptr<LayerCursor> NewCursor(bool reverse) const override;
  StatusOr<Rank> RankOf(std::string_view key) const override;
  uint64_t positions() const override { return summary_.keys; }
  Status KeyAt(uint64_t position, std::string* key) const override;
  void WarmFilter(const HashedKey& key) const override;
  size_t Warm(std::span<HashedKey> keys, bool from_disk) const override;

 private:
  class Cursor;

  void* Allocate(size_t bytes);
  void* AllocateNode(size_t bytes);
  Entry* NewEntry(const KeyRecord& change);
  void Insert(Place* place, const KeyRecord& change);
  void Update(const Place& place, const KeyRecord& change);
  void Count(const Place& place, Rank added, Revision revision);
  void Split(const Place& place, Entry* coming);
  void AddToFilter(uint64_t hash);
  bool MayHave(uint64_t hash) const;
  // The first leaf under `node`, in the direction, that may reach `since`, or
  // null. Begins at `from`, unless that is null.
  const Leaf* RecentLeaf(const void* node, size_t level, const Place* from,
                         Recency since, bool reverse) const;
  void Read(const Leaf& leaf, size_t slot, KeyRecord* record) const;

  Arena arena_{/*spares=*/nullptr};
  // Apart from the entries, so that a search touches few pages.
  Arena node_arena_{/*spares=*/nullptr};
  uint64_t bytes_ = 0;
  Leaf* last_leaf_;
  void* root_;
  size_t height_ = 0;               // levels of inner nodes
  std::vector<FilterLine> filter_;  // empty while the tree is small
};

}  // namespace strata::engine
