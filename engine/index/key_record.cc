#include "engine/index/key_record.h"

#include <cstring>
#include <new>

#include "base/bytes.h"

namespace strata {

KeyRecord* KeyRecord::New(std::string_view key) {
  void* memory = ::operator new(sizeof(KeyRecord) + key.size());
  auto* record = new (memory) KeyRecord(key.size());
  std::memcpy(static_cast<void*>(record + 1), key.data(), key.size());
  return record;
}

KeyRecord* KeyRecord::Copy(const KeyRecord& record) {
  KeyRecord* const copy = New(record.key());
  copy->history.CopyFrom(record.history);
  return copy;
}

void KeyRecord::Delete(KeyRecord* record) {
  record->~KeyRecord();
  ::operator delete(record);
}

// The object, the key, and the history's block, if any.
size_t KeyRecord::PackedBytes() const {
  return RoundUpTo8(sizeof(KeyRecord) + key_size_) + history.OutsideBytes();
}

void KeyRecord::Pack(char* to) const {
  static_assert(sizeof(KeyHistory) + sizeof(key_size_) == sizeof(KeyRecord));
  history.Pack(to, to + RoundUpTo8(sizeof(KeyRecord) + key_size_));
  std::memcpy(to + sizeof(KeyHistory), &key_size_, sizeof(key_size_));
  std::memcpy(to + sizeof(KeyRecord), key().data(), key_size_);
}

}  // namespace strata
