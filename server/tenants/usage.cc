#include "server/tenants/usage.h"

#include <array>
#include <bit>

#include "base/wire.h"
#include "server/tenants/number_fields.h"

namespace strata::server {
namespace {

constexpr uint32_t kFirstUsageNumber = 4;
constexpr std::array kPrefixCounts = {
    &PrefixUsage::keys,       &PrefixUsage::rows,
    &PrefixUsage::live_bytes, &PrefixUsage::history_bytes,
    &PrefixUsage::exceeded,   &PrefixUsage::kept_bytes};
constexpr uint32_t kFirstSpaceNumber = 6;
constexpr std::array kSpaceCounts = {&UsageReport::quota_bytes,
                                     &UsageReport::quota_used_bytes,
                                     &UsageReport::kept_bytes};
constexpr std::array kCallerCounts = {
    &CallerUsage::requests,      &CallerUsage::received_bytes,
    &CallerUsage::written_bytes, &CallerUsage::sent_bytes,
    &CallerUsage::refused,       &CallerUsage::over_limit,
    &CallerUsage::watchers,      &CallerUsage::leases,
    &CallerUsage::delayed};
constexpr uint32_t kFirstRate = 20;
constexpr std::array kCallerRates = {
    &CallerUsage::requests_per_second, &CallerUsage::written_bytes_per_second,
    &CallerUsage::sent_bytes_per_second, &CallerUsage::seconds_per_second};

std::string EncodeUsage(const PrefixUsage& usage) {
  std::string bytes;
  wire::AppendBytes(&bytes, 1, usage.prefix);
  wire::AppendNonZero(&bytes, 2, usage.estimated ? 1 : 0);
  AppendNumberFields(&bytes, kFirstUsageNumber, usage, kPrefixCounts);
  return bytes;
}

bool DecodeUsage(std::string_view bytes, PrefixUsage* usage) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) usage->prefix = field.bytes;
    if (field.number == 2) usage->estimated = field.varint != 0;
    SetNumberField(field, kFirstUsageNumber, kPrefixCounts, usage);
  }
  return reader.ok();
}

std::string EncodeUsage(const CallerUsage& usage) {
  std::string bytes;
  wire::AppendBytes(&bytes, 1, usage.caller);
  wire::AppendNonEmpty(&bytes, 2, usage.address);
  wire::AppendNonZero(&bytes, 3, usage.time.count());
  AppendNumberFields(&bytes, kFirstUsageNumber, usage, kCallerCounts);
  uint32_t number = kFirstRate;
  for (const auto rate : kCallerRates) {
    wire::AppendTag(&bytes, number++, wire::Type::kFixed64);
    AppendLittle64(&bytes, std::bit_cast<uint64_t>(usage.*rate));
  }
  return bytes;
}

bool DecodeUsage(std::string_view bytes, CallerUsage* usage) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) usage->caller = field.bytes;
    if (field.number == 2) usage->address = field.bytes;
    if (field.number == 3) {
      usage->time = Duration(static_cast<int64_t>(field.varint));
    }
    SetNumberField(field, kFirstUsageNumber, kCallerCounts, usage);
    if (const uint32_t i = field.number - kFirstRate; i < kCallerRates.size()) {
      usage->*kCallerRates[i] = std::bit_cast<double>(field.varint);
    }
  }
  return reader.ok();
}

}  // namespace

std::string UsageReport::Encode() const {
  std::string bytes;
  wire::AppendUint(&bytes, 1, member.value());
  wire::AppendNonEmpty(&bytes, 2, limits.Encode());
  for (const auto& each : callers)
    wire::AppendBytes(&bytes, 3, EncodeUsage(each));
  for (const auto& each : limited)
    wire::AppendBytes(&bytes, 4, EncodeUsage(each));
  for (const auto& each : largest)
    wire::AppendBytes(&bytes, 5, EncodeUsage(each));
  AppendNumberFields(&bytes, kFirstSpaceNumber, *this, kSpaceCounts);
  return bytes;
}

StatusOr<UsageReport> UsageReport::Decode(std::string_view bytes) {
  UsageReport report;
  bool valid = true;
  wire::Reader reader(bytes);
  for (wire::Field field; valid && reader.Next(&field);) {
    if (field.number == 1) {
      report.member = MemberId(field.varint);
    } else if (field.number == 2) {
      ASSIGN_OR_RETURN(report.limits, Limits::Decode(field.bytes));
    } else if (field.number == 3) {
      valid = DecodeUsage(field.bytes, &report.callers.emplace_back());
    } else if (field.number == 4) {
      valid = DecodeUsage(field.bytes, &report.limited.emplace_back());
    } else if (field.number == 5) {
      valid = DecodeUsage(field.bytes, &report.largest.emplace_back());
    }
    SetNumberField(field, kFirstSpaceNumber, kSpaceCounts, &report);
  }
  if (valid && reader.ok()) return report;
  return InvalidArgumentError("cannot decode the report of usage");
}

}  // namespace strata::server
