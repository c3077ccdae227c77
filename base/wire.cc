#include "base/wire.h"

#include "base/check.h"

namespace strata::wire {

void AppendTag(std::string* out, uint32_t field, Type type) {
  CHECK(field > 0 && field <= kMaxFieldNumber) << field;
  AppendVarint64(out, uint64_t{field} << 3 | static_cast<uint64_t>(type));
}

void AppendUint(std::string* out, uint32_t field, uint64_t value) {
  AppendTag(out, field, Type::kVarint);
  AppendVarint64(out, value);
}

void AppendInt(std::string* out, uint32_t field, int64_t value) {
  AppendUint(out, field, static_cast<uint64_t>(value));
}

void AppendBytes(std::string* out, uint32_t field, std::string_view value) {
  AppendTag(out, field, Type::kBytes);
  AppendVarint64(out, value.size());
  out->append(value);
}

}  // namespace strata::wire
