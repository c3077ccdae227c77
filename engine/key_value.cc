#include "engine/key_value.h"

#include "base/bytes.h"
#include "base/wire.h"

namespace strata::engine {

namespace {

enum Field : uint32_t {
  kKey = 1,
  kCreateRevision = 2,
  kModRevision = 3,
  kVersion = 4,
  kValue = 5,
  kLease = 6,
};

bool StoreField(const wire::Field& field, KeyValue* kv) {
  const bool bytes = field.type == wire::Type::kBytes;
  const auto number = static_cast<int64_t>(field.varint);
  switch (field.number) {
    case kKey:
      kv->key = field.bytes;
      return bytes;
    case kCreateRevision:
      kv->create_revision = Revision(number);
      return !bytes;
    case kModRevision:
      kv->mod_revision = Revision(number);
      return !bytes;
    case kVersion:
      kv->version = number;
      return !bytes;
    case kValue:
      kv->value = field.bytes;
      return bytes;
    case kLease:
      kv->lease = LeaseId(number);
      return !bytes;
    default:
      return true;  // a later release's
  }
}

}  // namespace

bool ParseRevisionKey(std::string_view bytes, ChangeId* id, bool* tombstone) {
  const size_t size = bytes.size();
  if (size != RevisionKey::kBytes && size != RevisionKey::kBytes + 1) {
    return false;
  }
  *tombstone = size > RevisionKey::kBytes;
  if (bytes[8] != '_') return false;
  if (*tombstone && bytes.back() != RevisionKey::kTombstoneMark) return false;
  const uint64_t main = LoadBig64(bytes.data());
  const uint64_t sub = LoadBig64(bytes.data() + 9);
  if (main > INT64_MAX || sub > UINT32_MAX) return false;
  id->main = Revision(static_cast<int64_t>(main));
  id->sub = static_cast<uint32_t>(sub);
  return true;
}

size_t KeyValueSize(const KeyValue& kv) {
  return wire::NonEmptySize(kv.key) +
         wire::NonZeroSize(kv.create_revision.value()) +
         wire::NonZeroSize(kv.mod_revision.value()) +
         wire::NonZeroSize(kv.version) + wire::NonEmptySize(kv.value) +
         wire::NonZeroSize(kv.lease.value());
}

void EncodeKeyValue(const KeyValue& kv, char* out) {
  out = wire::StoreNonEmpty(out, kKey, kv.key);
  out = wire::StoreNonZero(out, kCreateRevision, kv.create_revision.value());
  out = wire::StoreNonZero(out, kModRevision, kv.mod_revision.value());
  out = wire::StoreNonZero(out, kVersion, kv.version);
  out = wire::StoreNonEmpty(out, kValue, kv.value);
  wire::StoreNonZero(out, kLease, kv.lease.value());
}

std::string EncodeKeyValue(const KeyValue& kv) {
  std::string bytes(KeyValueSize(kv), '\0');
  EncodeKeyValue(kv, bytes.data());
  return bytes;
}

StatusOr<KeyValue> DecodeKeyValue(std::string_view bytes) {
  KeyValue kv;
  wire::Reader reader(bytes);
  wire::Field field;
  bool known = true;
  while (known && reader.Next(&field)) known = StoreField(field, &kv);
  if (!known || !reader.ok()) {
    return DataLossError("a stored value is not a valid KeyValue: " +
                         Printable(bytes));
  }
  return kv;
}

bool DecodeKey(std::string_view bytes, std::string_view* key) {
  wire::Reader reader(bytes);
  wire::Field field;
  *key = bytes.substr(0, 0);
  if (!reader.Next(&field)) return reader.ok();
  if (field.number != kKey) return true;
  *key = field.bytes;
  return field.type == wire::Type::kBytes;
}

bool SplitAtValue(std::string_view bytes, std::string_view* before,
                  std::string_view* after) {
  *before = bytes;
  *after = bytes.substr(bytes.size());
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number != kValue) continue;
    if (field.type != wire::Type::kBytes) return false;
    const size_t end = static_cast<size_t>(field.bytes.data() - bytes.data()) +
                       field.bytes.size();
    *before = bytes.substr(0, end - wire::NonEmptySize(field.bytes));
    *after = bytes.substr(end);
    return true;
  }
  return reader.ok();
}

}  // namespace strata::engine
