#include "cmd/text/point_in_time.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <set>
#include <string>

#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"

namespace strata::text {
namespace {

constexpr int64_t kSecondNanos = 1'000'000'000;
constexpr int64_t kDayNanos = 86400 * kSecondNanos;

std::tm LocalFields(int64_t nanos) {
  const std::time_t seconds = nanos / kSecondNanos;
  std::tm fields = {};
  tzset();
  localtime_r(&seconds, &fields);
  return fields;
}

int64_t ZoneOffset(int64_t nanos) {
  return LocalFields(nanos).tm_gmtoff * kSecondNanos;
}

std::string Formatted(const char* format, const std::tm& fields) {
  char text[64];
  return {text, std::strftime(text, sizeof text, format, &fields)};
}

// A time before 1970, or in 2262, comes only from a wrong clock.
int64_t PrintableNanos(Timestamp time) {
  return std::clamp<int64_t>(Duration(time.time_since_epoch()).count(), 0,
                             INT64_MAX - kSecondNanos);
}

std::string FractionText(int64_t nanos, size_t digits) {
  return "." +
         std::to_string(kSecondNanos + nanos % kSecondNanos).substr(1, digits);
}

// `shown` is what the local clock shows, read as if it were UTC.
StatusOr<PointInTime> FromLocalClock(std::string_view text, int64_t shown) {
  std::set<int64_t> times;
  for (const int64_t nearby : {shown - kDayNanos, shown + kDayNanos}) {
    const int64_t offset = ZoneOffset(nearby);
    if (ZoneOffset(shown - offset) == offset) times.insert(shown - offset);
  }
  if (times.size() == 1) return PointInTime{*times.begin(), false};
  return InvalidArgumentError(
      Quoted(text) + (times.empty() ? " does not occur" : " occurs twice") +
      " in this time zone; append an offset such as +01:00");
}

}  // namespace

StatusOr<PointInTime> ParsePointInTime(std::string_view text, int64_t now) {
  const std::string lower = Lower(Trimmed(text));
  if (lower == "now") return PointInTime{now, true};
  if (lower.ends_with(" ago")) {
    const auto age =
        ParseAge(std::string_view(lower).substr(0, lower.size() - 4));
    if (age) return PointInTime{now - *age, true};
  }
  if (const auto time = ParseTimestamp(lower)) return PointInTime{*time, false};
  if (ParseTimestamp(lower + "z")) {
    return InvalidArgumentError(
        Quoted(text) +
        " has no time zone; append Z for UTC, or an offset such as +01:00");
  }
  return InvalidArgumentError(Quoted(text) +
                              " is not a valid time; write it as "
                              "2026-03-01T10:00:00Z or \"10 minutes ago\"");
}

StatusOr<PointInTime> ParseLocalPointInTime(std::string_view text,
                                            int64_t now) {
  StatusOr<PointInTime> zoned = ParsePointInTime(text, now);
  if (zoned.ok()) return zoned;
  const std::string lower = Lower(Trimmed(text));
  if (const auto age = ParseAge(lower)) return PointInTime{now - *age, true};
  const std::string today = Formatted("%F ", LocalFields(now));
  for (const std::string& whole : {lower, lower + " 00:00", today + lower}) {
    if (const auto shown = ParseTimestamp(whole + "z")) {
      return FromLocalClock(text, *shown);
    }
  }
  return InvalidArgumentError(
      Quoted(text) +
      " is not a valid time; write it as 2h, \"10 minutes ago\", "
      "\"2026-03-01 10:00\" or 2026-03-01T10:00:00Z");
}

std::string LocalTimeText(Timestamp time) {
  const int64_t nanos = PrintableNanos(time) + 999'999;
  const std::tm fields = LocalFields(nanos);
  return Formatted("%F %T", fields) + FractionText(nanos, 3) +
         Formatted(" %z", fields);
}

std::string UtcTimeText(Timestamp time) {
  const int64_t nanos = PrintableNanos(time);
  const std::time_t seconds = nanos / kSecondNanos;
  std::tm fields = {};
  gmtime_r(&seconds, &fields);
  return Formatted("%FT%T", fields) + FractionText(nanos, 6) + "Z";
}

}  // namespace strata::text
