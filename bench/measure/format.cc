#include "bench/measure/format.h"

#include <cmath>
#include <cstdio>
#include <initializer_list>

#include "base/format.h"

namespace strata::bench {
namespace {

std::string FormatScaled(double value, double factor,
                         std::initializer_list<const char*> units) {
  const char* const* unit = units.begin();
  for (; value >= factor && unit + 1 != units.end(); ++unit) value /= factor;
  return Format("{} {}", FormatNumber(value), *unit);
}

}  // namespace

std::string FormatNumber(double value) {
  const double size = std::abs(value);
  const int decimals = size >= 100 || size == std::floor(size) ? 0
                       : size >= 10                            ? 1
                       : size >= 1                             ? 2
                                                               : 3;
  char buffer[32];
  std::snprintf(buffer, sizeof buffer, size < 1e15 ? "%.*f" : "%.*g", decimals,
                size);
  std::string text = buffer;
  if (size >= 100 && size < 1e15) {
    for (size_t at = text.size(); at > 3; at -= 3) text.insert(at - 3, ",");
  }
  return value < 0 ? "-" + text : text;
}

std::string FormatLatency(double nanoseconds) {
  return FormatScaled(nanoseconds, 1000, {"ns", "µs", "ms", "s"});
}

std::string FormatBytes(uint64_t bytes) {
  return FormatScaled(static_cast<double>(bytes), 1024,
                      {"B", "KiB", "MiB", "GiB", "TiB"});
}

}  // namespace strata::bench
