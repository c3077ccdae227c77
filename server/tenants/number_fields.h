#ifndef STRATA_SERVER_TENANTS_NUMBER_FIELDS_H_
#define STRATA_SERVER_TENANTS_NUMBER_FIELDS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/wire.h"

namespace strata::server {

// Encodes the listed members of a struct as consecutive protobuf fields, the
// first of which has the number `first`.
template <typename Struct, typename Number, size_t kCount>
void AppendNumberFields(std::string* out, uint32_t first, const Struct& from,
                        const std::array<Number Struct::*, kCount>& members) {
  for (const auto member : members) {
    wire::AppendNonZero(out, first++, static_cast<int64_t>(from.*member));
  }
}

// Ignores a field that is none of them.
template <typename Struct, typename Number, size_t kCount>
void SetNumberField(const wire::Field& field, uint32_t first,
                    const std::array<Number Struct::*, kCount>& members,
                    Struct* to) {
  if (field.number < first || field.number - first >= kCount) return;
  to->*members[field.number - first] = static_cast<Number>(field.varint);
}

}  // namespace strata::server

#endif  // STRATA_SERVER_TENANTS_NUMBER_FIELDS_H_
