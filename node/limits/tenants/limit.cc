#include "node/limits/tenants/limit.h"

#include <algorithm>
#include <array>

#include "base/format.h"
#include "base/text.h"
#include "node/limits/tenants/fields.h"

namespace strata::node {
namespace {

bool IsCallerName(std::string_view name) {
  const std::array kinds = {kUserCaller, kCertificateCaller, kHostCaller};
  return name == kEveryCaller ||
         std::ranges::any_of(kinds, [name](std::string_view kind) {
           return name.starts_with(kind) && name != kind;
         });
}

}  // namespace

std::string Limits::Encode() const { return wire::Encode(*this); }

StatusOr<Limits> Limits::Decode(std::string_view bytes) {
  Limits limits;
  if (wire::Decode(bytes, &limits)) return limits;
  return InvalidArgumentError("cannot decode the limits");
}

std::string LimitChange::Encode() const { return wire::Encode(*this); }

StatusOr<LimitChange> LimitChange::Decode(std::string_view bytes) {
  LimitChange change;
  if (wire::Decode(bytes, &change)) return change;
  return InvalidArgumentError("cannot decode the change of limits");
}

Status LimitChange::Check() const {
  const std::string longest = std::to_string(Limits::kMaxNameBytes);
  for (const auto& [prefix, limit] : set.prefixes) {
    if (!prefix.empty() && prefix.size() <= Limits::kMaxNameBytes) continue;
    return InvalidArgumentError(
        Format("a prefix must have 1 to {} bytes", longest));
  }
  for (const auto& [name, limit] : set.callers) {
    if (IsCallerName(name) && name.size() <= Limits::kMaxNameBytes) continue;
    return InvalidArgumentError(
        Format("{} is not a caller; use user:NAME, cert:NAME, host:ADDRESS or "
               "*, in at most {} bytes",
               QuotedShort(name), longest));
  }
  return Status::Ok();
}

StatusOr<Limits> LimitChange::ApplyTo(Limits limits) const {
  if (remove_all) limits = Limits();
  for (const auto& [name, limit] : remove.prefixes) limits.prefixes.erase(name);
  for (const auto& [name, limit] : remove.callers) limits.callers.erase(name);
  for (const auto& [name, limit] : set.prefixes) limits.prefixes[name] = limit;
  for (const auto& [name, limit] : set.callers) limits.callers[name] = limit;
  if (limits.prefixes.size() + limits.callers.size() <= Limits::kMaxCount &&
      limits.Encode().size() <= Limits::kMaxEncodedBytes) {
    return limits;
  }
  return FailedPreconditionError(
      Format("a cluster can have {} limits, in {} KiB; remove some first",
             Limits::kMaxCount, Limits::kMaxEncodedBytes >> 10));
}

}  // namespace strata::node
