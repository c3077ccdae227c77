#include "server/tenants/limit.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "base/wire.h"
#include "server/tenants/number_fields.h"

namespace strata::server {
namespace {

constexpr std::array kPrefixNumbers = {&PrefixLimit::bytes, &PrefixLimit::keys};
constexpr std::array kCallerNumbers = {
    &CallerLimits::requests_per_second, &CallerLimits::written_bytes_per_second,
    &CallerLimits::watchers, &CallerLimits::leases,
    &CallerLimits::read_bytes_per_second};
constexpr uint32_t kFirstLimitNumber = 3;

template <typename Map, typename Numbers>
void AppendLimits(std::string* out, uint32_t number, const Map& limits,
                  const Numbers& numbers) {
  for (const auto& [name, limit] : limits) {
    std::string fields;
    wire::AppendBytes(&fields, 1, name);
    wire::AppendNonZero(&fields, 2, limit.report_only ? 1 : 0);
    AppendNumberFields(&fields, kFirstLimitNumber, limit, numbers);
    wire::AppendBytes(out, number, fields);
  }
}

template <typename Map, typename Numbers>
bool DecodeLimit(std::string_view bytes, const Numbers& numbers, Map* limits) {
  std::string name;
  typename Map::mapped_type limit;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) name = field.bytes;
    if (field.number == 2) limit.report_only = field.varint != 0;
    SetNumberField(field, kFirstLimitNumber, numbers, &limit);
  }
  (*limits)[name] = limit;
  return reader.ok();
}

bool IsCallerName(std::string_view name) {
  const std::array kinds = {kUserCaller, kCertificateCaller, kHostCaller};
  return name == kEveryCaller ||
         std::ranges::any_of(kinds, [name](std::string_view kind) {
           return name.starts_with(kind) && name != kind;
         });
}

}  // namespace

std::string Limits::Encode() const {
  std::string bytes;
  AppendLimits(&bytes, 1, prefixes, kPrefixNumbers);
  AppendLimits(&bytes, 2, callers, kCallerNumbers);
  return bytes;
}

StatusOr<Limits> Limits::Decode(std::string_view bytes) {
  Limits limits;
  bool valid = true;
  wire::Reader reader(bytes);
  for (wire::Field field; valid && reader.Next(&field);) {
    if (field.number == 1) {
      valid = DecodeLimit(field.bytes, kPrefixNumbers, &limits.prefixes);
    } else if (field.number == 2) {
      valid = DecodeLimit(field.bytes, kCallerNumbers, &limits.callers);
    }
  }
  if (valid && reader.ok()) return limits;
  return InvalidArgumentError("cannot decode the limits");
}

std::string LimitChange::Encode() const {
  std::string bytes;
  // For the audit log, which does not know this message.
  const Limits& named = set == Limits() ? remove : set;
  if (named.callers.size() == 1)
    wire::AppendBytes(&bytes, 1, named.callers.begin()->first);
  if (named.prefixes.size() == 1)
    wire::AppendBytes(&bytes, 2, named.prefixes.begin()->first);
  wire::AppendUint(&bytes, 3, remove_all ? 1 : 0);
  wire::AppendNonEmpty(&bytes, 4, remove.Encode());
  wire::AppendNonEmpty(&bytes, 5, set.Encode());
  return bytes;
}

StatusOr<LimitChange> LimitChange::Decode(std::string_view bytes) {
  LimitChange change;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 3) change.remove_all = field.varint != 0;
    if (field.number == 4) {
      ASSIGN_OR_RETURN(change.remove, Limits::Decode(field.bytes));
    }
    if (field.number == 5) {
      ASSIGN_OR_RETURN(change.set, Limits::Decode(field.bytes));
    }
  }
  if (reader.ok()) return change;
  return InvalidArgumentError("cannot decode the change of limits");
}

Status LimitChange::Check() const {
  const std::string longest = std::to_string(Limits::kMaxNameBytes);
  for (const auto& [prefix, limit] : set.prefixes) {
    if (!prefix.empty() && prefix.size() <= Limits::kMaxNameBytes) continue;
    return InvalidArgumentError("a prefix must have 1 to " + longest +
                                " bytes");
  }
  for (const auto& [name, limit] : set.callers) {
    if (IsCallerName(name) && name.size() <= Limits::kMaxNameBytes) continue;
    return InvalidArgumentError(QuotedShort(name) +
                                " is not a caller; use user:NAME, cert:NAME, "
                                "host:ADDRESS or *, in at most " +
                                longest + " bytes");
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
      "a cluster can have " + std::to_string(Limits::kMaxCount) +
      " limits, in " + std::to_string(Limits::kMaxEncodedBytes >> 10) +
      " KiB; remove some first");
}

}  // namespace strata::server
