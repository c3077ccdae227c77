#include "strata/level.h"

#include <charconv>

#include "base/format.h"

namespace strata {

StatusOr<Level> Level::Parse(std::string_view text) {
  for (const Level level : {V3_4(), V3_5(), V3_6(), V3_7()}) {
    if (text == level.ToString()) return level;
  }
  return InvalidArgumentError(
      Format("invalid etcd level {}: expected 3.4, 3.5, 3.6 or 3.7", text));
}

StatusOr<Level> Level::OfClusterVersion(std::string_view version) {
  int major = 0;
  int minor = 0;
  const char* const end = version.data() + version.size();
  auto parsed = std::from_chars(version.data(), end, major);
  if (parsed.ec == std::errc() && parsed.ptr != end && *parsed.ptr == '.') {
    parsed = std::from_chars(parsed.ptr + 1, end, minor);
  } else {
    parsed.ec = std::errc::invalid_argument;
  }
  if (parsed.ec != std::errc()) {
    return InvalidArgumentError(Format("invalid cluster version: {}", version));
  }
  if (major < 3 || (major == 3 && minor < 4)) return V3_4();
  if (major == 3 && minor <= V3_7().minor_) return Level(minor);
  return FailedPreconditionError(Format(
      "the cluster is at version {}, but the latest supported version is 3.7",
      version));
}

std::string Level::ToString() const { return "3." + std::to_string(minor_); }

std::string Level::ClusterVersion() const { return ToString() + ".0"; }

std::string Level::ServerVersion() const {
  switch (minor_) {
    case 4:
      return "3.4.45";
    case 5:
      return "3.5.33";
    case 6:
      return "3.6.14";
    default:
      return "3.7.1";
  }
}

}  // namespace strata
