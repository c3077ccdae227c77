#include "base/cli/point_in_time.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>

#include "base/local_zone.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::text {
namespace {

constexpr int64_t kSecondNanos = 1'000'000'000;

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

}  // namespace

int64_t SystemNanos() {
  return Duration(std::chrono::system_clock::now().time_since_epoch()).count();
}

StatusOr<PointInTime> ParseTimeFlag(std::string_view text, Tense tense,
                                    int64_t now) {
  RETURN_IF_ERROR(RefuseCapitalM(text));
  return ParsePointInTime(text, now, tense);
}

StatusOr<PointInTime> ParseRestoreTime(std::string_view text, int64_t now) {
  StatusOr<PointInTime> past = ParseTimeFlag(text, Tense::kPast, now);
  if (past.ok()) return past;
  StatusOr<PointInTime> any = ParseTimeFlag(text, Tense::kAny, now);
  return any.ok() && any->form != PointInTime::Form::kTimeOfDay ? any : past;
}

std::string LocalTimeText(Timestamp time) {
  const int64_t nanos = PrintableNanos(time) + 999'999;
  const std::tm fields = LocalFields(nanos);
  return Formatted("%F %T", fields) + FractionText(nanos, 3) +
         Formatted(" %z", fields);
}

std::string UtcTimeText(Timestamp time) {
  const int64_t nanos = PrintableNanos(time);
  return UtcText(nanos / kSecondNanos, "%FT%T") + FractionText(nanos, 6) + "Z";
}

}  // namespace strata::text
