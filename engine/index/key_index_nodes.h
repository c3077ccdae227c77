#ifndef STRATA_ENGINE_INDEX_KEY_INDEX_NODES_H_
#define STRATA_ENGINE_INDEX_KEY_INDEX_NODES_H_

#include <atomic>
#include <bit>
#include <memory>
#include <new>
#include <string_view>

#include "engine/index/key_index.h"
#include "engine/index/key_slots.h"

// The nodes of a KeyIndex. Internal to its implementation.
namespace strata::engine {

// The height says whether a node is a leaf.
struct KeyIndex::Node {};

// Only the root may be empty. A leaf stays in its file until a key is added or
// removed, because opening it takes as much memory as ten changed records.
struct KeyIndex::Leaf : Node {
  size_t size() const;
  // REQUIRES: the leaf is verified, or the record is on the heap
  const KeyRecord* record(size_t slot) const;
  // See the methods of the same names in KeySlots. The results are valid only
  // if `verifier` has found no damage.
  size_t LowerBound(std::string_view key, bool* equal,
                    Verifier* verifier) const;
  size_t Find(std::string_view key, Verifier* verifier) const;
  // Two steps that bring what Find() reads into the CPU caches. The second
  // returns the record that it will probably find, unverified, or null.
  void WarmHeads() const;
  const KeyRecord* WarmRecord(std::string_view key) const;
  // Brings the records that are not packed into the CPU caches.
  void WarmOwnRecords() const;
  bool IsPatched(size_t slot) const { return (patched >> slot & 1) != 0; }
  size_t PatchesBefore(size_t slot) const {
    return std::popcount(patched & ((uint64_t{1} << slot) - 1));
  }
  // Makes a new leaf a packed one.
  void LieIn(const PackedLeafEntry& entry) {
    packed = entry.leaf;
    settled = entry.settled;
    packed_size = entry.size;
    search_bytes = entry.search_bytes;
  }
  // Packed leaves only. Returns the record's mutable copy on the heap.
  // REQUIRES: the record is verified
  KeyRecord* Patch(size_t slot);
  // Takes ownership of `record`. REQUIRES: !IsPatched(slot)
  void AddPatch(size_t slot, KeyRecord* record);
  bool HasKeysOf(const PackedLeaf& other) const;

  uint64_t live = 0;  // bit i: record i exists now
  Leaf* next = nullptr;
  Leaf* prev = nullptr;
  // The records in a file; null in an OpenLeaf, which holds them itself.
  const PackedLeaf* packed = nullptr;
  // Packed leaves only. Bit i: record i has changed, and is one of `patches`,
  // which are in the order of their slots.
  uint64_t patched = 0;
  std::unique_ptr<KeyRecord*[]> patches;
  // Packed leaves only; see PackedLeafEntry.
  uint16_t search_bytes = 0;
  uint8_t packed_size : 7 = 0;
  bool settled : 1 = false;
  // The file to which the leaf, or the one that it was split from, was added
  // last (0: none), its number there, and whether it has changed since.
  bool changed = false;
  uint32_t file_leaf = 0;
  uint64_t file_id = 0;
};

// A leaf whose keys can change. Its records are its own or lie in a file.
struct KeyIndex::OpenLeaf : Leaf {
  KeySlots<KeyRecord, kFanout> records;
};

// All keys of child i are < separator i <= all keys of child i + 1.
// The key's bytes follow the object.
struct KeyIndex::Separator {
  static Separator* New(std::string_view key) {
    void* const memory = ::operator new(sizeof(Separator) + key.size());
    auto* const made =
        new (memory) Separator{static_cast<uint32_t>(key.size())};
    key.copy(reinterpret_cast<char*>(made + 1), key.size());
    return made;
  }
  static void Delete(Separator* separator) { ::operator delete(separator); }

  std::string_view key() const {
    return {reinterpret_cast<const char*>(this + 1), bytes};
  }

  const uint32_t bytes;
};

struct KeyIndex::Inner : Node {
  size_t size() const { return separators.size() + 1; }

  KeySlots<Separator, kFanout - 1> separators;
  Node* children[kFanout];
  uint64_t live[kFanout];  // existing keys below each child
  // Leaf::packed of each child, as the last reader found it. Only prefetched,
  // so it may be stale: it lets a reader wait for a leaf and its file together.
  std::atomic<const PackedLeaf*> packed_hints[kFanout] = {};
};

// Verifies the parts of files that one operation uses, and remembers the first
// that is damaged. What is on the heap passes without being read.
class KeyIndex::Verifier {
 public:
  explicit Verifier(const KeyIndex* index) : index_(index) {}

  // All of a leaf but its records.
  bool Header(const PackedLeaf* leaf, size_t size) {
    return index_->FileOf(leaf)->Verify(leaf, size) || Fail(leaf);
  }
  bool Header(const Leaf& leaf) {
    return leaf.packed == nullptr || Header(leaf.packed, leaf.size());
  }
  bool Record(const KeyRecord* record, ReadAt at) {
    const IndexFile* const file = index_->FileOf(record);
    return file == nullptr ||
           (file->Verify(record) && record->history.VerifyChanges(at)) ||
           Fail(record);
  }
  // The key of a record, for searches; empty if the record is damaged.
  std::string_view operator()(const KeyRecord* record) {
    const IndexFile* const file = index_->FileOf(record);
    const bool sound = file == nullptr || file->Verify(record) || Fail(record);
    return sound ? record->key() : std::string_view();
  }
  // A leaf with all its records.
  bool All(const Leaf& leaf) {
    if (index_->files_.empty()) return true;
    if (!Header(leaf)) return false;
    for (size_t i = 0; i < leaf.size(); ++i) {
      if (!Record(leaf.record(i), std::nullopt)) return false;
    }
    return true;
  }
  bool All(const PackedLeafEntry& entry) {
    if (!Header(entry.leaf, entry.size)) return false;
    for (size_t i = 0; i < entry.size; ++i) {
      if (!Record(entry.leaf->record(i), std::nullopt)) return false;
    }
    return true;
  }

  bool ok() const { return damaged_at_ == nullptr; }
  Status status() const {
    return ok() ? Status::Ok()
                : index_->FileOf(damaged_at_)->Damaged(damaged_at_);
  }

 private:
  // Returns false.
  bool Fail(const void* address) {
    if (ok()) damaged_at_ = address;
    const void* none = nullptr;
    index_->damaged_at_.compare_exchange_strong(none, address);
    return false;
  }

  const KeyIndex* const index_;
  const void* damaged_at_ = nullptr;
};

inline const IndexFile* KeyIndex::FileOf(const void* address) const {
  for (const auto& file : files_) {
    if (file->Has(address)) return file.get();
  }
  return nullptr;
}

inline size_t KeyIndex::Leaf::size() const {
  return packed != nullptr ? packed_size
                           : static_cast<const OpenLeaf*>(this)->records.size();
}

inline const KeyRecord* KeyIndex::Leaf::record(size_t slot) const {
  if (packed == nullptr)
    return static_cast<const OpenLeaf*>(this)->records[slot];
  return IsPatched(slot) ? patches[PatchesBefore(slot)] : packed->record(slot);
}

inline size_t KeyIndex::Leaf::LowerBound(std::string_view key, bool* equal,
                                         Verifier* verifier) const {
  *equal = false;
  if (packed == nullptr) {
    const auto& records = static_cast<const OpenLeaf*>(this)->records;
    return records.LowerBound(key, equal, *verifier);
  }
  packed->WarmHeads();
  return verifier->Header(*this) ? packed->LowerBound(key, equal, *verifier)
                                 : 0;
}

inline size_t KeyIndex::Leaf::Find(std::string_view key,
                                   Verifier* verifier) const {
  if (packed == nullptr) {
    return static_cast<const OpenLeaf*>(this)->records.Find(key, *verifier);
  }
  packed->WarmHeads();
  // The record may be on the next page, which costs a TLB miss of its own.
  PrefetchLines(reinterpret_cast<const char*>(packed) + search_bytes - 1, 1);
  return verifier->Header(*this) ? packed->Find(key, *verifier)
                                 : PackedLeaf::kNowhere;
}

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_KEY_INDEX_NODES_H_
