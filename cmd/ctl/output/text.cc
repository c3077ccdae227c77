#include "cmd/ctl/output/text.h"

#include <cinttypes>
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

}  // namespace strata::ctl
