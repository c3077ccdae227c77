// Fuzzes the grammars of times and ages, in a zone with daylight saving time.
// The parsers agree with each other and with the printers, and an error quotes
// the text.

#include <cstdlib>
#include <ctime>
#include <string>
#include <vector>

#include "base/cli/point_in_time.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata {
namespace {

constexpr int64_t kMinute = 60'000'000'000;
// 2026-10-25T01:10:00Z, ten minutes after the local clock was set back.
constexpr int64_t kNow = 29'881'510 * kMinute;
// The grammar has no year after 2261.
constexpr int64_t kYear2262 = 153'577'440 * kMinute;

void TestAge(std::string_view text) {
  const std::optional<int64_t> age = ParseAge(text);
  if (!age) return;
  CHECK_GE(*age, 0);
  CHECK(ParseAge(std::to_string(*age) + "ns") == age);
  if (Trimmed(text) != text) return;
  CHECK_EQ(ParsePointInTime(text, kNow, Tense::kPast).value().nanos,
           kNow - *age);
}

void TestTimestamp(std::string_view text) {
  const std::optional<int64_t> nanos = ParseTimestamp(text);
  if (!nanos || *nanos < 0 || *nanos >= kYear2262) return;
  const std::string printed = text::UtcTimeText(Timestamp(Duration(*nanos)));
  CHECK(ParseTimestamp(printed) == *nanos - *nanos % 1000) << printed;
  CHECK_EQ(ParsePointInTime(text, kNow, Tense::kAny).value().nanos, *nanos);
}

void TestPointInTime(std::string_view text, Tense tense) {
  const StatusOr<PointInTime> point = ParsePointInTime(text, kNow, tense);
  fuzz::CheckError(point.status(), Code::kInvalidArgument, QuotedShort(text));
  if (!point.ok()) return;
  CHECK(tense == Tense::kAny || point->nanos <= kNow + kMinute);
  if (point->form != PointInTime::Form::kDay) return;
  const int64_t hours = (point->day_end - point->nanos) / (60 * kMinute);
  CHECK(23 <= hours && hours <= 25) << hours;
}

}  // namespace
}  // namespace strata

namespace strata::fuzz {

std::vector<std::string> Samples() {
  return {"1h30m",
          "an hour and 1.5 ms ago",
          "290 years, 2\u00b5s",
          "now",
          "@1772370000.25",
          "yesterday 5:29 pm",
          "2:30 CEST",
          "2026-03-29",
          "2261-12-31T23:59:60,5-23:59",
          "1970-01-01T00Z",
          "Sun, 1 Mar 2026 10:00:00 +0100 CET",
          "Sun Mar  1 10:00:00 2026 -0300"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // A time zone in this POSIX form needs no zoneinfo files.
  static const int kZoneSet = setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
  CHECK_EQ(kZoneSet, 0);
  tzset();
  const std::string_view text = strata::fuzz::BytesOf(data, size);
  strata::TestAge(text);
  strata::TestTimestamp(text);
  strata::TestPointInTime(text, strata::Tense::kPast);
  strata::TestPointInTime(text, strata::Tense::kAny);
  return 0;
}
