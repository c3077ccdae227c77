#include "engine/index/key_record.h"

#include <cstring>
#include <new>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::engine {

KeyRecord* KeyRecord::New(std::string_view key) {
  void* memory = ::operator new(sizeof(KeyRecord) + key.size());
  auto* record = new (memory) KeyRecord(key.size());
  // Not memcpy: the empty key may have a null pointer.
  key.copy(reinterpret_cast<char*>(record + 1), key.size());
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

size_t KeyRecord::InlineBytes() const {
  return RoundUpTo8(kChecksumBytes + sizeof(KeyRecord) + key_size_);
}

size_t KeyRecord::PackedBytes() const {
  return InlineBytes() + history.OutsideBytes();
}

std::string_view KeyRecord::ChecksummedBytes() const {
  return {reinterpret_cast<const char*>(this),
          InlineBytes() - kChecksumBytes + history.BlockBytes()};
}

void KeyRecord::Pack(char* to, uint32_t seed) const {
  static_assert(sizeof(KeyHistory) + sizeof(key_size_) == sizeof(KeyRecord));
  char* const object = to + kChecksumBytes;
  history.Pack(object, to + InlineBytes());
  std::memcpy(object + sizeof(KeyHistory), &key_size_, sizeof(key_size_));
  std::memcpy(object + sizeof(KeyRecord), key().data(), key_size_);
  const uint32_t checksum = crc32c::Extend(
      seed, reinterpret_cast<const KeyRecord*>(object)->ChecksummedBytes());
  std::memcpy(to, &checksum, sizeof(checksum));
}

bool KeyRecord::Verify(uint32_t seed, const char* end) const {
  const std::string_view bytes = ChecksummedBytes();
  if (bytes.size() > static_cast<size_t>(end - bytes.data())) return false;
  uint32_t checksum;
  std::memcpy(&checksum, bytes.data() - kChecksumBytes, sizeof(checksum));
  return checksum == crc32c::Extend(seed, bytes);
}

}  // namespace strata::engine
