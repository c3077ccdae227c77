#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "engine/index/layer.h"
#include "engine/index/run_format.h"
#include "engine/residence.h"

namespace strata::engine {

// An immutable layer, in a mapped file (format.md) or in memory. Thread-safe.
// It stays readable if its file is removed.
//
// The kernel may read the file again at any time, so no byte is used in place:
// each read copies the parts that it needs and verifies the copies. A valid
// checksum does not vouch for a part's sizes and offsets, so those are checked
// too: a faulty file may give wrong records, but no access outside of it.
class SortedRun final : public Layer {
 public:
  using Pointer = std::shared_ptr<const SortedRun>;

  // Opens an index file. That takes constant time, unless `residence` asks to
  // load the file into memory. Returns DataLoss if the file is incomplete, has
  // another format version, or is not the one with this id.
  static StatusOr<Pointer> Open(File* file, uint64_t id,
                                const Residence& residence = {});
  static StatusOr<Pointer> InMemory(std::string bytes, uint64_t id);

  // Visits the records whose newest change has a lease, until `visit` fails.
  Status ForEachLeased(
      const std::function<Status(const KeyRecord&)>& visit) const;

  uint64_t bytes() const override { return bytes_.size(); }
  std::optional<uint64_t> file_id() const override;
  Status residence_failure() const override { return residence_failure_; }
  Status damage() const override;
  StatusOr<bool> Find(const HashedKey& key, RecordBuffer* buffer,
                      KeyRecord* record) const override;
  Status FindMany(std::span<const HashedKey> keys,
                  const Found& found) const override;
  StatusOr<KeyState> OlderChange(uint64_t older_at,
                                 uint64_t number) const override;
  std::unique_ptr<LayerCursor> NewCursor(bool reverse) const override;
  StatusOr<Rank> RankOf(std::string_view key) const override;
  uint64_t positions() const override;
  Status KeyAt(uint64_t position, std::string* key) const override;
  void WarmFilter(const HashedKey& key) const override;
  size_t Warm(std::span<HashedKey> keys, bool from_disk) const override;
  StatusOr<bool> Guess(const HashedKey& key, KeyState* put) const override;
  void WarmGuess(const HashedKey& key) const override;

 private:
  class Cursor;
  struct Leaf;
  struct Slot;
  struct DirectoryLevel {
    uint64_t offset;
    uint64_t children;                    // of all its nodes
    std::vector<run_format::Node> nodes;  // verified; only of a small level
    std::string separators;  // of those nodes, which have offsets into this
  };
  static constexpr uint64_t kUndamaged = UINT64_MAX;

  explicit SortedRun(uint64_t id) : id_(id) {}
  Status Map(File* file, uint64_t size, const Residence& residence);
  Status ReadFooter();
  bool CacheLevel(size_t nodes, DirectoryLevel* level) const;
  bool Spans(std::string_view key) const;
  StatusOr<bool> MayHave(const HashedKey& key) const;
  // Counts a use of the sections after the leaves, and returns `offset`
  // unchanged. Every search needs those sections, and they are a small share of
  // the file, so a large part of them is prefetched once it has been used a few
  // times.
  uint64_t Load(uint64_t offset) const;
  void LoadPart(uint64_t offset) const;
  uint64_t FilterOffset(uint64_t hash) const;
  uint64_t ShortcutOffset(const HashedKey& key) const;
  uint64_t TableOffset(uint64_t leaf) const;
  uint64_t LeafOffset(uint64_t leaf) const;  // within the file, but unverified

  void WarmLeaf(uint64_t number, size_t record_bytes) const;
  // Begins to read the leaf and its records from the disk.
  void RequestLeaf(uint64_t number, bool reads_now) const;

  // These return false if they meet damage, which damage() then describes.
  bool Fail(uint64_t offset) const;
  bool Copy(uint64_t offset, size_t bytes, void* to) const;
  bool ReadLeaf(uint64_t number, Leaf* leaf) const;
  bool ReadNode(const DirectoryLevel& level, uint64_t number,
                run_format::Node* node) const;
  // Reads the next record of the block that is open in `leaf`.
  bool NextRecord(Leaf* leaf, KeyRecord* record) const;
  bool ReadBlock(uint64_t offset, Leaf* leaf, RecordBuffer* buffer) const;
  // All calls for one read of a leaf must have the same `buffer` and `record`.
  bool ReadRecord(Leaf* leaf, size_t slot, RecordBuffer* buffer,
                  KeyRecord* record) const;
  bool ReadAt(uint64_t position, RecordBuffer* buffer, KeyRecord* record) const;
  // Advances `*number`, in the direction, to the first leaf that may reach
  // `since`, or to the number of leaves.
  bool FindRecentLeaf(Recency since, bool reverse, uint64_t* number) const;
  // Replaces `*at`, a node of `level`, with its child that leads to `key`.
  bool FindChild(std::string_view key, size_t level, uint64_t* at) const;
  bool FindAmongSeparators(std::string_view key, const DirectoryLevel& level,
                           const run_format::Node& node, size_t* child) const;
  // The last leaf whose first key is <= `key`. REQUIRES: Spans(key)
  bool FindLeaf(std::string_view key, uint64_t* number) const;
  bool FindLeaf(std::string_view key, Leaf* leaf) const;
  // The first slot from `from` on whose head and fingerprint are the key's, or
  // the leaf's size. Prefetches its record.
  size_t NextCandidate(const HashedKey& key, const Leaf& leaf,
                       size_t from) const;
  // Reads that slot and the later candidates, until one has the key.
  StatusOr<bool> FindInLeaf(const HashedKey& key, Leaf* leaf, size_t slot,
                            RecordBuffer* buffer, KeyRecord* record) const;
  // Also finds the first slot with a key >= `key`. If they are equal, `record`
  // is that slot's. Prefetches `warm_bytes` from there. REQUIRES: Spans(key)
  bool Search(std::string_view key, size_t warm_bytes, Leaf* leaf, Slot* slot,
              RecordBuffer* buffer, KeyRecord* record) const;

  // Constant after Open.
  const uint64_t id_;
  std::string path_ = "the key index in memory";
  std::unique_ptr<Mapping> mapping_;
  std::string memory_;
  std::string_view bytes_;  // of one of those two
  Status residence_failure_;
  run_format::Footer footer_;
  uint64_t sections_at_ = 0;            // the offset at which the leaves end
  std::vector<DirectoryLevel> levels_;  // the lowest first
  std::string smallest_;
  std::string largest_;
  uint64_t shortcut_lines_ = 0;

  // For each part of the file that Load can prefetch, the number of its uses so
  // far. The count stops when the part is prefetched.
  mutable std::vector<std::atomic<uint8_t>> uses_;
  mutable std::atomic<uint64_t> damaged_at_ = kUndamaged;
};

}  // namespace strata::engine
