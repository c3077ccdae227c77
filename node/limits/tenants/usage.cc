#include "node/limits/tenants/usage.h"

#include "node/limits/tenants/fields.h"

namespace strata::node {

std::string UsageReport::Encode() const { return wire::Encode(*this); }

StatusOr<UsageReport> UsageReport::Decode(std::string_view bytes) {
  UsageReport report;
  if (wire::Decode(bytes, &report)) return report;
  return InvalidArgumentError("cannot decode the report of usage");
}

}  // namespace strata::node
