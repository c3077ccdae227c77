#ifndef STRATA_ENGINE_INDEX_KEY_RECORD_H_
#define STRATA_ENGINE_INDEX_KEY_RECORD_H_

#include <cstdint>
#include <string_view>

#include "engine/index/key_history.h"

namespace strata {

// A key and its history, in one block of memory: the key's bytes lie behind the
// object. The layout in a file is the same (packed_leaf.h).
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
  void Pack(char* to) const;

  KeyHistory history;

 private:
  explicit KeyRecord(size_t key_size)
      : key_size_(static_cast<uint32_t>(key_size)) {}
  ~KeyRecord() = default;

  uint32_t key_size_;
};
static_assert(sizeof(KeyRecord) == 24);

}  // namespace strata

#endif  // STRATA_ENGINE_INDEX_KEY_RECORD_H_
