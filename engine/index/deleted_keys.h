#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/index/layer.h"
#include "engine/index/merge_cursor.h"

namespace strata::engine {

// The keys that a range delete has removed from one interval, in constant
// memory: those that exist in some immutable layers, which it keeps. The key
// with rank n among them has the tombstone first() + n.
//
// Immutable and thread-safe. The only error is DataLoss.
class DeletedKeys {
 public:
  using Pointer = std::shared_ptr<const DeletedKeys>;

  // Walks the keys in one direction.
  class Cursor {
   public:
    Cursor(const DeletedKeys* keys, bool reverse)
        : keys_(keys), reverse_(reverse), merged_(keys->layers_, reverse) {}

    // As for LayerCursor.
    StatusOr<bool> Seek(std::string_view key);
    StatusOr<bool> Next();
    std::string_view key() const { return merged_.key(); }
    ChangeId id() const { return keys_->IdAt(rank_); }

   private:
    StatusOr<bool> SkipMissing();

    const DeletedKeys* const keys_;
    const bool reverse_;
    MergeCursor merged_;
    uint64_t rank_ = 0;
  };

  // The keys of [begin, end) that exist in `layers`, in key order, with
  // tombstones from `first` on. An empty `end` is no bound. It reads all of
  // them once, so that damage is found while the index can still be rebuilt.
  //
  // No result refers to a DeletionLayer: where one has deleted keys, only the
  // layers above it count. So a search does not recurse, however many deletes
  // are stacked.
  static StatusOr<std::vector<Pointer>> Select(LayerSpan layers,
                                               std::string_view begin,
                                               std::string_view end,
                                               ChangeId first);

  const std::string& begin() const { return begin_; }
  const std::string& end() const { return end_; }
  ChangeId first() const { return first_; }
  uint64_t size() const { return size_; }  // never 0
  ChangeId IdAt(uint64_t rank) const {
    return {first_.main, static_cast<uint32_t>(first_.sub + rank)};
  }
  const Layers& layers() const { return layers_; }

  StatusOr<bool> Has(const HashedKey& key, RecordBuffer* buffer,
                     KeyRecord* record) const;
  // The number of its keys before `key`.
  StatusOr<uint64_t> RankOf(std::string_view key) const;
  // REQUIRES: rank < size()
  Status KeyAt(uint64_t rank, std::string* key) const;
  // Calls `visit` with each key, in order.
  template <typename Visit>
  Status ForEach(const Visit& visit) const {
    Cursor at(this, /*reverse=*/false);
    for (StatusOr<bool> valid = at.Seek({});; valid = at.Next()) {
      if (!valid.ok() || !*valid) return valid.status();
      visit(at.key());
    }
  }

 private:
  // Leaves out the layers that have no key of the interval, and counts.
  Status Measure();

  std::string begin_;
  std::string end_;
  Layers layers_;
  int64_t live_before_ = 0;  // the sum of the layers' ranks of begin_
  ChangeId first_;
  uint64_t size_ = 0;
};

}  // namespace strata::engine
