#include "base/local_zone.h"

#include <sys/stat.h>

#include <cctype>
#include <fstream>
#include <string>
#include <string_view>

#include "base/format.h"
#include "base/posix/environment.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata {
namespace {

constexpr char kSystemZoneFile[] = "/etc/localtime";

bool IsZoneFile(const std::string& path) {
  std::string magic(4, '\0');
  std::ifstream(path).read(magic.data(), std::ssize(magic));
  return magic == "TZif";
}

// POSIX's form needs no file: a name and an offset, as in COT5 or <+03>-3.
bool IsZoneRule(std::string_view zone) {
  size_t at = 0;
  while (at < zone.size() && std::isalpha(zone[at] & 0xff) != 0) ++at;
  if (zone.starts_with('<')) at = zone.find('>') + 1;
  return at >= 3 && zone.find_first_of("+-0123456789", at) == at;
}

}  // namespace

std::tm LocalFields(int64_t nanos) {
  const std::time_t seconds = nanos / 1'000'000'000;
  std::tm fields = {};
  tzset();
  localtime_r(&seconds, &fields);
  return fields;
}

Status CheckLocalZone() {
  auto variables = EnvironmentVariables("TZ");
  struct stat link = {};
  if (lstat(kSystemZoneFile, &link) == 0) {
    variables.emplace("TZ", kSystemZoneFile);
  }
  std::string zone = variables["TZ"];
  if (zone.starts_with(':')) zone.erase(0, 1);
  for (const char* utc : {"", "utc", "gmt", "etc/utc", "etc/gmt"}) {
    if (Lower(zone) == utc) return Status::Ok();
  }
  std::string folder = variables["TZDIR"];
  if (folder.empty()) folder = "/usr/share/zoneinfo";
  if (IsZoneRule(zone) ||
      IsZoneFile(zone.starts_with('/') ? zone : folder + "/" + zone)) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("cannot load the time zone {}; correct TZ, install tzdata, or "
             "give the time an offset such as +01:00",
             QuotedShort(zone)));
}

}  // namespace strata
