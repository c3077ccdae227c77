#include "engine/key_value.h"

#include <type_traits>

#include "base/bytes.h"
#include "base/format.h"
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

// Takes the fields of a message in an expected order. A field that is not the
// next one is not taken.
class OrderedFields {
 public:
  explicit OrderedFields(std::string_view bytes)
      : at_(bytes.data()), end_(at_ + bytes.size()) {}

  bool done() const { return at_ == end_; }
  // Whether any `count` numbers end before the message does.
  bool HasRoomFor(ptrdiff_t count) const { return end_ - at_ >= 11 * count; }
  template <bool kChecksEnd = true>
  [[gnu::always_inline]] bool Number(Field field, uint64_t* number,
                                     wire::Type type = wire::Type::kVarint) {
    const auto tag =
        static_cast<char>(field << 3 | static_cast<uint32_t>(type));
    if ((kChecksEnd && done()) || *at_ != tag) [[unlikely]] {
      return false;
    }
    uint64_t value = 0;
    const char* at = at_ + 1;
#pragma GCC unroll 10
    for (int shift = 0; shift < 64; shift += 7) {
      if (kChecksEnd && at == end_) [[unlikely]] {
        return false;
      }
      const auto byte = static_cast<uint8_t>(*at++);
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte >= 0x80) continue;
      *number = value;
      at_ = at;
      return true;
    }
    return false;
  }
  [[gnu::always_inline]] bool Bytes(Field field, std::string_view* bytes) {
    OrderedFields rest = *this;
    uint64_t size = 0;
    if (!rest.Number(field, &size, wire::Type::kBytes) ||
        size > static_cast<uint64_t>(end_ - rest.at_))
      return false;
    *bytes = {rest.at_, size};
    at_ = rest.at_ + size;
    return true;
  }

 private:
  const char* at_;
  const char* end_;
};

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

bool DecodeUsualKeyValue(std::string_view bytes, KeyValue* kv) {
  uint64_t create = 0;
  uint64_t mod = 0;
  uint64_t version = 0;
  uint64_t lease = 0;
  OrderedFields fields(bytes);
  if (!fields.Bytes(kKey, &kv->key)) return false;
  const auto numbers = [&](auto checks_end) {
    return fields.Number<checks_end>(kCreateRevision, &create) &&
           fields.Number<checks_end>(kModRevision, &mod) &&
           fields.Number<checks_end>(kVersion, &version);
  };
  if (!(fields.HasRoomFor(3) ? numbers(std::false_type())
                             : numbers(std::true_type()))) {
    return false;
  }
  if (!fields.Bytes(kValue, &kv->value)) kv->value = {};
  fields.Number(kLease, &lease);
  if (!fields.done()) return false;
  kv->create_revision = Revision(static_cast<int64_t>(create));
  kv->mod_revision = Revision(static_cast<int64_t>(mod));
  kv->version = static_cast<int64_t>(version);
  kv->lease = LeaseId(static_cast<int64_t>(lease));
  return true;
}

KeyCopy KeyCopy::Of(const KeyValue& kv) {
  auto bytes = std::make_shared_for_overwrite<char[]>(kv.key.size() +
                                                      kv.value.size() + 1);
  char* const value = bytes.get() + kv.key.copy(bytes.get(), kv.key.size());
  value[kv.value.copy(value, kv.value.size())] = '\0';
  KeyCopy copy = {kv, std::move(bytes)};
  copy.kv.key = {value - kv.key.size(), kv.key.size()};
  copy.kv.value = {value, kv.value.size()};
  return copy;
}

StatusOr<KeyValue> DecodeKeyValue(std::string_view bytes) {
  KeyValue kv;
  if (DecodeUsualKeyValue(bytes, &kv)) return kv;
  kv = {};
  wire::Reader reader(bytes);
  wire::Field field;
  bool known = true;
  while (known && reader.Next(&field)) known = StoreField(field, &kv);
  if (!known || !reader.ok()) {
    return DataLossError(
        Format("a stored value is not a valid KeyValue: {}", Printable(bytes)));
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
