#include "cmd/ctl/output/text.h"

#include <array>
#include <cinttypes>
#include <cmath>
#include <cstdio>

namespace strata::ctl {
namespace {

template <typename... Arguments>
std::string Printed(const char* format, Arguments... arguments) {
  char text[64];
  std::snprintf(text, sizeof text, format, arguments...);
  return text;
}

}  // namespace

std::string LeaseText(int64_t lease) {
  if (lease >= 0) return Printed("%016" PRIx64, lease);
  return Printed("-%015" PRIx64, -static_cast<uint64_t>(lease));
}

std::string PaddedId(uint64_t id) { return Printed("%16" PRIx64, id); }

std::string HumanBytes(uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits = {"B",  "kB", "MB", "GB",
                                                 "TB", "PB", "EB"};
  if (bytes < 10) return std::to_string(bytes) + " B";
  const auto size = static_cast<double>(bytes);
  // Uses logarithms, like etcdctl, so 10^9 is printed as "1000 MB".
  const double unit = std::floor(std::log(size) / std::log(1000.0));
  const double value =
      std::floor(size / std::pow(1000.0, unit) * 10 + 0.5) / 10;
  return Printed(value < 10 ? "%.1f %s" : "%.0f %s", value,
                 kUnits[static_cast<size_t>(unit)]);
}

}  // namespace strata::ctl
