#ifndef STRATA_ENGINE_INDEX_KEY_RECORD_H_
#define STRATA_ENGINE_INDEX_KEY_RECORD_H_

#include <cstdint>
#include <string_view>

#include "engine/index/key_history.h"

namespace strata::engine {

// A key and its history, in one block of memory: the key's bytes lie behind the
// object. In a file (packed_leaf.h) a checksum precedes it:
//
//   checksum:u32 KeyRecord key padding [outside]     ; see KeyHistory
//
// The checksum covers all up to the changes in `outside`.
class KeyRecord {
 public:
  static KeyRecord* New(std::string_view key);
  // Returns a deep copy on the heap.
  static KeyRecord* Copy(const KeyRecord& record);
  static void Delete(KeyRecord* record);

  std::string_view key() const {
    return {reinterpret_cast<const char*>(this + 1), key_size_};
  }

  // The bytes that Pack() needs, a multiple of 8.
  size_t PackedBytes() const;
  // The record then begins kChecksumBytes after `to`, which is zeroed and
  // 8-byte aligned. `seed` is the start value of the checksum.
  static constexpr size_t kChecksumBytes = sizeof(uint32_t);
  void Pack(char* to, uint32_t seed) const;
  // Verifies a record in a file, except for its changes (see
  // KeyHistory::VerifyChanges). Reads nothing at or after `end`.
  // REQUIRES: the object itself is before `end`
  bool Verify(uint32_t seed, const char* end) const;

  KeyHistory history;

 private:
  explicit KeyRecord(size_t key_size)
      : key_size_(static_cast<uint32_t>(key_size)) {}
  ~KeyRecord() = default;

  // From the checksum to the history's block.
  size_t InlineBytes() const;
  std::string_view ChecksummedBytes() const;

  uint32_t key_size_;
};
static_assert(sizeof(KeyRecord) == 28);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_KEY_RECORD_H_
