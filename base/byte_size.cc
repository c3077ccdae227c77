#include "base/byte_size.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>

#include "base/strings.h"

namespace strata {
namespace {

std::optional<uint64_t> BytesPerUnit(std::string_view text) {
  std::string unit = Lower(text);
  if (unit.ends_with('b')) unit.pop_back();
  if (unit.empty()) return 1;
  uint64_t decimal = 1, binary = 1;
  for (const char prefix : {'k', 'm', 'g', 't', 'p'}) {
    decimal *= 1000;
    binary *= 1024;
    if (unit == std::string{prefix}) return decimal;
    if (unit == std::string{prefix, 'i'}) return binary;
  }
  return std::nullopt;
}

std::string_view TakeWhile(std::string_view set, std::string_view* text) {
  const std::string_view taken = text->substr(0, text->find_first_not_of(set));
  text->remove_prefix(taken.size());
  return taken;
}

}  // namespace

StatusOr<uint64_t> ParseByteSize(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string_view whole = TakeWhile(kDigits, &text);
  const size_t points = TakeWhile(".", &text).size();
  const std::string_view fraction = TakeWhile(kDigits, &text);
  TakeWhile(" \t", &text);
  const std::optional<uint64_t> unit = BytesPerUnit(text);
  if (whole.empty() || !unit || points != (fraction.empty() ? 0u : 1u) ||
      (points > 0 && *unit == 1)) {
    return InvalidArgumentError(
        "expected a number of bytes, such as 1048576, 512MB or 8GiB");
  }
  constexpr uint64_t kMax = std::numeric_limits<int64_t>::max();
  uint64_t bytes = 0;
  for (const char digit : whole) {
    if (bytes > kMax / 10)
      return InvalidArgumentError("value out of range")
          .WithReason(Reason::kNumberOutOfRange);
    bytes = bytes * 10 + (digit - '0') * *unit;
  }
  uint64_t part = 0;
  std::for_each(fraction.rbegin(), fraction.rend(), [&](char digit) {
    part = (part + (digit - '0') * *unit) / 10;
  });
  if (bytes + part > kMax)
    return InvalidArgumentError("value out of range")
        .WithReason(Reason::kNumberOutOfRange);
  return bytes + part;
}

}  // namespace strata
