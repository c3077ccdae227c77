#ifndef STRATA_ENGINE_INDEX_KEY_HISTORY_H_
#define STRATA_ENGINE_INDEX_KEY_HISTORY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "engine/key_value.h"

namespace strata::engine {

// A change that a compaction took out of the index; it can be erased from the
// key table.
struct RemovedChange {
  Revision main;
  uint32_t sub = 0;
  bool tombstone = false;

  ChangeId id() const { return {main, sub}; }
  friend auto operator<=>(const RemovedChange&, const RemovedChange&) = default;
};
static_assert(sizeof(RemovedChange) == 16);

// What the index knows of a key at a revision.
struct KeyState {
  ChangeId id;  // of the last change at or before the revision
  Revision create_revision;
  int64_t version = 0;
  uint32_t checksum = 0;  // CRC-32C of the change's encoded KeyValue
};

// The changes of one key, in order: generations, each a run of puts that ends
// with a tombstone if the key was deleted.
//
//   put 2, put 4, delete 6, put 8      generations {2, 4, 6t}, {8}
//   at 5: change 4, create 2, version 2      at 7: no such key
//
// Guarded by its owner's lock. One change, which is what a compaction
// leaves of most keys, takes 24 bytes; more lie in a block of their own, 20
// bytes each.
class KeyHistory {
 public:
  KeyHistory() = default;
  ~KeyHistory() { Release(); }
  KeyHistory(const KeyHistory&) = delete;
  KeyHistory& operator=(const KeyHistory&) = delete;

  bool empty() const { return version_ == kEmpty; }
  // Whether the key exists after its last change.
  bool live() const;

  // REQUIRES: `id` is after every other change
  KeyState Put(ChangeId id);
  // Sets KeyState::checksum of the last change.
  void SetChecksum(uint32_t checksum);
  // REQUIRES: live(), and `id` is after every other change
  void Delete(ChangeId id);

  // Restores, at open, the key's oldest change left in the key table. Its
  // KeyValue tells what came before it in its generation.
  // REQUIRES: empty()
  void Restore(ChangeId id, Revision create_revision, int64_t version);
  void RestoreTombstone(ChangeId id);

  // Nothing if the key does not exist at `at`.
  std::optional<KeyState> Get(Revision at) const;
  // The same for the moment before change `id`, which may be inside a revision.
  std::optional<KeyState> GetBefore(ChangeId id) const;
  // The changes at or after `from`, in order. Only the last change of each
  // revision is included.
  std::vector<ChangeId> Since(Revision from) const;
  // The last `max` changes at or before `at`, the newest first; only the last
  // change of each revision. A tombstone has the version 0.
  std::vector<KeyState> Last(Revision at, size_t max) const;

  // How many of the oldest changes no read at `at` or later can see: all before
  // the last change at or before `at`, and that one too if it is a tombstone
  // (unless it is exactly at `at` and `keep_tombstone`).
  size_t CountForgettable(Revision at, bool keep_tombstone) const;
  // Appends the changes from number `begin` to before `end`; the oldest is 0.
  void List(size_t begin, size_t end, std::vector<RemovedChange>* to) const;
  // Forgets the `count` oldest changes. REQUIRES: 0 < count <= size()
  void EraseFront(size_t count);

  // Asks for the first changes that lie outside of the object to be cached.
  void Prefetch() const;
  // Asks for the last one. Reads what Prefetch() has asked for.
  void PrefetchLast() const;

  size_t size() const;
  // "{2.0 4.0 6.0t} {8.0}", a generation's first known version in front of it
  // if it is not 1: "v3{9.0}".
  std::string ToString() const;
  // Aborts if an invariant is violated.
  void Check() const;

  // --- in a file (packed_leaf.h), where a history can be read, not changed ---

  // Changes stored outside the object have a checksum for each group of
  // kGroup, so that reading a long history does not verify all of it:
  //
  //   outside = Block Change* checksum:u32*    ; padded to a multiple of 8
  //
  // Bytes needed for them; 0 if there are none.
  size_t OutsideBytes() const;
  // Writes the object to `to`, and its changes to `outside`, which comes after
  // `to` and is 8-byte aligned. Their distance must never change.
  void Pack(char* to, char* outside) const;
  // Makes this an in-memory copy of `packed`. REQUIRES: empty()
  void CopyFrom(const KeyHistory& packed);
  // The bytes of the Block, which the owner's checksum must cover; 0 if there
  // is none. Reads only the object.
  size_t BlockBytes() const { return version_ == kNear ? sizeof(Block) : 0; }
  // Verifies the changes that live() and Get(*at) read; without `at`, all.
  // REQUIRES: the object and its Block are verified
  bool VerifyChanges(std::optional<Revision> at) const;

  // The id of the last change. REQUIRES: !empty()
  ChangeId last() const { return spread().last().id(); }

 private:
  // `ordinal` counts the puts of a generation from the oldest that is left,
  // which is 1; a tombstone has 0.
  struct [[gnu::packed, gnu::aligned(4)]] Change {
    int64_t main;
    uint32_t sub;
    uint32_t ordinal;
    uint32_t checksum = 0;

    bool tombstone() const { return ordinal == 0; }
    ChangeId id() const { return {Revision(main), sub}; }
  };
  static_assert(sizeof(Change) == 20);
  static constexpr size_t kGroup = 16;

  // Holds the changes if there are several, or one that does not fit inline.
  struct Block {
    uint32_t size;
    uint32_t capacity;
    // When the oldest generation was created, and how many of its puts
    // were forgotten.
    int64_t first_create;
    int64_t first_forgotten;

    Change* changes() { return reinterpret_cast<Change*>(this + 1); }
    const Change* changes() const {
      return reinterpret_cast<const Change*>(this + 1);
    }
    size_t groups() const { return (size + kGroup - 1) / kGroup; }
    uint32_t ChecksumOf(size_t group) const;
    // In a file only.
    bool Verify(size_t group) const;
  };
  static_assert(sizeof(Block) % alignof(Change) == 0);

  // A view of a whole history in either form. Borrows from the history.
  struct Spread {
    uint32_t size = 0;
    int64_t first_create = 0;
    int64_t first_forgotten = 0;
    const Change* block = nullptr;  // null: `only` is the only change
    Change only = {};

    const Change& operator[](size_t i) const {
      return block == nullptr ? only : block[i];
    }
    const Change& last() const { return (*this)[size - 1]; }
    // The number of changes at or before `at`.
    size_t CountUpTo(Revision at) const;
    // The key's state after the change at `index`, which must be a put.
    KeyState StateOf(size_t index) const;
  };

  // Special values of version_. Any other value is the version of the only
  // change (0: a tombstone).
  static constexpr uint32_t kEmpty = UINT32_MAX;
  static constexpr uint32_t kBlock = UINT32_MAX - 1;
  static constexpr uint32_t kNear = UINT32_MAX - 2;

  bool in_block() const { return version_ == kBlock || version_ == kNear; }
  Block* block() const;
  Spread spread() const;
  // Stores the first change. False if it does not fit into the object.
  bool StoreInline(const Change& change, int64_t create, int64_t version);
  void StoreFirst(const Change& change, int64_t create, int64_t version);
  void Append(const Change& change);
  void Replace(const Spread& left);
  void MoveToBlock(const Spread& from, uint32_t capacity);
  void Release();

  // Split into halves, so that the object needs only 4-byte alignment. With one
  // change, place_ holds its revision (48 bits) and sub (16), and create_ the
  // create revision. With a block, place_ holds the block's address or, in a
  // file, its offset from this object.
  std::array<uint32_t, 2> place_ = {};
  std::array<uint32_t, 2> create_ = {};
  uint32_t version_ = kEmpty;
  uint32_t checksum_ = 0;  // of the only change
};
static_assert(sizeof(KeyHistory) == 24 && alignof(KeyHistory) == 4);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_KEY_HISTORY_H_
