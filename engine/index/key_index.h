#ifndef STRATA_ENGINE_INDEX_KEY_INDEX_H_
#define STRATA_ENGINE_INDEX_KEY_INDEX_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/index/index_file.h"
#include "engine/index/key_record.h"
#include "engine/requests.h"

namespace strata::engine {

// Maps keys to histories, in key order: a B+tree whose inner nodes count the
// keys below them that exist after their last change, so that CountLive costs
// no more than a search.
//
// Not thread-safe: its owner's lock guards it, shared for the const methods. A
// record stays where it is until a compaction empties it.
//
// Parts of the index may be stored in a file, and are verified each time they
// are used. The only error of any method is DataLoss, for a part that fails its
// checksum. A method that fails has changed no history, and the other parts
// remain usable.
class KeyIndex {
 public:
  class Cursor;

  KeyIndex();
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  void Swap(KeyIndex* other);

  // `encode`, unless null, is given the key's new state and returns its
  // KeyState::checksum.
  using Encode = std::function<uint32_t(const KeyState&)>;
  StatusOr<KeyState> Put(std::string_view key, ChangeId id,
                         const Encode& encode = nullptr);
  // REQUIRES: the key exists
  Status Delete(std::string_view key, ChangeId id);

  // Like Put and Delete, for changes read from the key table at open.
  // RestoreTombstone returns false if the key is deleted already; a compaction
  // interrupted by a crash leaves such tombstones. A tombstone of an unknown
  // key may be from the compaction's own revision, and is kept as the key's
  // first change. Each key's changes must come in order. Keys may come in any
  // order, but sorted is best.
  Status Restore(std::string_view key, const KeyState& state);
  StatusOr<bool> RestoreTombstone(std::string_view key, ChangeId id);
  // Whether the key has this change already, as it may in an index loaded from
  // a file. If so, the change needs no Restore.
  StatusOr<bool> Has(std::string_view key, ChangeId id);

  // Nothing if the key does not exist at `at`.
  StatusOr<std::optional<KeyState>> Get(std::string_view key,
                                        Revision at) const;
  // A caller that will use only Get(at) and live() of the histories that it is
  // given passes `at`, so that long histories are not verified in full.
  using ReadAt = std::optional<Revision>;
  // Null if the index has no such key.
  StatusOr<const KeyRecord*> Find(std::string_view key, ReadAt at = {}) const;

  // Brings what changes of `keys` will read into the CPU caches. It waits for
  // memory as often as one search does. REQUIRES: at most kWarmKeys keys
  static constexpr size_t kWarmKeys = 16;
  void Warm(std::span<const std::string_view> keys) const;

  // At the first key >= `key`; at the last key < `key`.
  Cursor LowerBound(std::string_view key, ReadAt at = {}) const;
  Cursor Before(std::string_view key, ReadAt at = {}) const;
  Cursor First(ReadAt at = {}) const;
  Cursor Last(ReadAt at = {}) const;

  // The keys of the range that exist after all changes so far.
  StatusOr<uint64_t> CountLive(const KeyRange& range) const;
  uint64_t live() const { return root_live_; }
  // The number of keys, including deleted keys that are not yet compacted.
  uint64_t size() const { return size_; }
  // How many changes were added, not counting those loaded from a file.
  uint64_t changes() const { return changes_; }
  // The revision of the last change.
  Revision newest() const { return newest_; }

  // Compacts about `max_keys` keys from `*resume` on and advances `*resume`.
  // Returns true at the end of the index; no other compaction may begin before
  // that. See KeyHistory::CountForgettable.
  //
  // A record in a file is not copied to be shortened: it keeps its removed
  // changes, which no read at `at` or later sees, until the next file. Each
  // change is appended to `removed` once all the same.
  StatusOr<bool> CompactStep(Revision at, bool keep_tombstone, size_t max_keys,
                             std::string* resume,
                             std::vector<RemovedChange>* removed);
  // How many of the record's oldest changes finished compactions have removed.
  size_t CountRemoved(const KeyRecord& record) const {
    return record.history.CountForgettable(compacted_, kept_tombstone_);
  }

  // --- in a file ---

  // The size of the newest file; 0 if there is none.
  uint64_t file_bytes() const {
    return files_.empty() ? 0 : files_.back()->bytes();
  }
  // The first damage that any method has found; OK if there was none.
  Status damage() const;
  // Asks the disk for what searches for `keys` will read. Does not wait for it.
  // REQUIRES: at most kWarmKeys keys
  void Prefetch(std::span<const std::string_view> keys) const;

  // Loads the index from the file. REQUIRES: the index is empty
  void Load(std::shared_ptr<const IndexFile> file);
  // Adds about `max_bytes` of leaves to a file, from `*resume` on, and advances
  // `*resume`. Returns true at the end of the index. One thread at a time may
  // call it; a shared lock is enough. Changes made between steps may or may not
  // be in the file. No compaction may run between steps.
  StatusOr<bool> PackStep(size_t max_bytes, std::string* resume,
                          IndexFileWriter* to);
  // Replaces records that are unchanged since the revision of `file` with
  // their copies there, in steps like PackStep. Pass the same file until it
  // returns true. Older files are then unused, and are moved to `released`.
  // Invalidates pointers to records.
  StatusOr<bool> AdoptStep(
      const std::shared_ptr<const IndexFile>& file, size_t max_leaves,
      std::string* resume,
      std::vector<std::shared_ptr<const IndexFile>>* released);

  // Aborts if an invariant is violated.
  void Check() const;

 private:
  static constexpr size_t kFanout = PackedLeaf::kMaxRecords;
  static constexpr size_t kMaxDepth = 16;

  struct Node;
  struct Leaf;
  struct OpenLeaf;
  struct Inner;
  struct Separator;
  class Verifier;
  // The way from the root to a leaf, and the slot taken in each inner node.
  struct Path {
    size_t depth = 0;
    std::array<Inner*, kMaxDepth> nodes;
    std::array<size_t, kMaxDepth> slots;
  };
  using Leaves = std::array<const Leaf*, kWarmKeys>;

  Leaf* Descend(std::string_view key, Path* path) const;
  // The leaf of each key. REQUIRES: at most kWarmKeys keys
  Leaves DescendAll(std::span<const std::string_view> keys) const;
  // The least key that leads to the leaf after the path's. Reads no file.
  // REQUIRES: there is such a leaf
  static std::string_view KeyOfNextLeaf(const Path& path);
  // Returns the leaf in its mutable, in-memory form, and marks it changed.
  // REQUIRES: a packed leaf is verified, with its first record
  OpenLeaf* Open(Leaf* leaf, const Path& path);
  void Replace(Leaf* old, Leaf* leaf, const Path& path);
  // Returns a mutable record, copying it to the heap if it is in a file.
  // REQUIRES: the record is verified
  KeyRecord* Own(OpenLeaf* leaf, size_t slot);
  // Null for an address on the heap.
  const IndexFile* FileOf(const void* address) const;
  bool InFile(const KeyRecord* record) const {
    return FileOf(record) != nullptr;
  }
  void DeleteRecord(const KeyRecord* record);
  void DeleteRecords(const Leaf& leaf);
  void DeleteLeaf(Leaf* leaf);
  // Finds the key's record, or makes one, and says where it is.
  StatusOr<KeyRecord*> FindOrAdd(std::string_view key, Path* path, Leaf** leaf,
                                 size_t* slot);
  StatusOr<KeyRecord*> Add(std::string_view key, Path* path, Leaf** leaf,
                           size_t* slot);
  // Updates the live bit and the counts after a change to the record.
  void CountChange(Leaf* leaf, size_t slot, const Path& path);
  void SplitLeaf(OpenLeaf* leaf, size_t slot, std::string_view key,
                 const Path& path);
  void AddChild(const Path& path, size_t level, Separator* separator,
                Node* child, uint64_t child_live);
  void GrowRoot(Separator* separator, Node* child, uint64_t child_live);
  void RemoveChild(const Path& path, size_t level, size_t slot);
  void RemoveNext(OpenLeaf* leaf, const Path& path);
  uint64_t CompactRecords(const Leaf& leaf, std::string_view from, Revision at,
                          bool keep_tombstone,
                          std::vector<RemovedChange>* removed);
  void EraseRecords(OpenLeaf* leaf, uint64_t slots);
  Status TidyLeaf(OpenLeaf* leaf, const Path& path);
  uint32_t PackLeaf(const Leaf& leaf, IndexFileWriter* to) const;
  Status AdoptLeaf(const IndexFile& file, Leaf* leaf, const Path& path);
  void AdoptRecords(const IndexFile& file, OpenLeaf* leaf);
  // An address in the leaf's part of a file; null if all of it is on the heap.
  const void* PlaceInFile(const Leaf& leaf) const;
  // Prefetches for a scan of all leaves that has reached `leaf`.
  void ReadAhead(const Leaf& leaf) const;
  StatusOr<uint64_t> LiveBefore(std::string_view key) const;
  // Both return the live keys below.
  uint64_t CheckNode(const Node* node, size_t level, uint64_t* keys) const;
  uint64_t CheckLeaf(const Leaf& leaf) const;
  void DeleteNode(Node* node, size_t level);

  Node* root_;
  size_t height_ = 0;  // of inner nodes
  uint64_t root_live_ = 0;
  uint64_t size_ = 0;
  uint64_t changes_ = 0;
  Revision newest_;
  // The arguments of the compaction that has removed the most.
  Revision compacted_;
  bool kept_tombstone_ = true;
  // The files that may hold leaves and records; two while leaves move from one
  // file to the next.
  std::vector<std::shared_ptr<const IndexFile>> files_;
  // The first damaged address, in one of files_; readers set it.
  mutable std::atomic<const void*> damaged_at_ = nullptr;

 public:
  // A place in the index; invalid after any change to it.
  class Cursor {
   public:
    Cursor() = default;
    bool Valid() const { return leaf_ != nullptr; }
    // REQUIRES: Valid()
    const KeyRecord& operator*() const;
    const KeyRecord* operator->() const { return &**this; }
    void Next();
    void Prev();
    // Not OK if the cursor is invalid because of damage.
    const Status& status() const { return status_; }

   private:
    friend class KeyIndex;
    Cursor(const KeyIndex* index, ReadAt at) : index_(index), at_(at) {}
    // Moves to the first key >= `key`, which may be the end of a leaf.
    void Seek(std::string_view key);
    // Moves to a record, or to the end if `leaf` is null, and verifies it.
    void MoveTo(const Leaf* leaf, size_t slot);
    // Like MoveTo, for a walk: prefetches each leaf once, and the one `ahead`.
    void Step(const Leaf* leaf, size_t slot, Leaf* Leaf::*ahead);

    const KeyIndex* index_ = nullptr;
    ReadAt at_;
    const Leaf* leaf_ = nullptr;  // verified
    size_t slot_ = 0;
    const Leaf* prefetched_ = nullptr;
    Status status_;
  };
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_KEY_INDEX_H_
