#include "base/wire.h"

#include "base/check.h"

namespace strata::wire {

void AppendTag(std::string* out, uint32_t field, Type type) {
  CHECK(field > 0 && field <= kMaxFieldNumber) << field;
  AppendVarint64(out, uint64_t{field} << 3 | static_cast<uint64_t>(type));
}

void AppendUint(std::string* out, uint32_t field, uint64_t value) {
  CHECK(field > 0 && field <= kMaxFieldNumber) << field;
  char head[kMaxHeadBytes];
  out->append(head, StoreUint(head, field, value) - head);
}

void AppendInt(std::string* out, uint32_t field, int64_t value) {
  AppendUint(out, field, static_cast<uint64_t>(value));
}

void AppendLength(std::string* out, uint32_t field, uint64_t bytes) {
  CHECK(field > 0 && field <= kMaxFieldNumber) << field;
  char head[kMaxHeadBytes];
  out->append(head, StoreLength(head, field, bytes) - head);
}

void AppendBytes(std::string* out, uint32_t field, std::string_view value) {
  CHECK(field > 0 && field <= kMaxFieldNumber) << field;
  char head[kMaxHeadBytes];
  out->append(head, StoreLength(head, field, value.size()) - head);
  out->append(value);
}

}  // namespace strata::wire
