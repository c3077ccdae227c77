#include "base/time_text.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <set>
#include <span>

#include "base/format.h"
#include "base/local_zone.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;
constexpr int64_t kNanosPerMinute = 60 * kNanosPerSecond;
constexpr int64_t kNanosPerDay = 1440 * kNanosPerMinute;
constexpr int64_t kMostNanos = 9'200'000'000 * kNanosPerSecond;
// The user's clock may be this far from the one that they read the time from.
constexpr int64_t kFutureTolerance = kNanosPerMinute;

constexpr std::string_view kDecimalDigits = "0123456789";
// With the bytes of the micro sign and of mu.
constexpr std::string_view kWordBytes =
    "abcdefghijklmnopqrstuvwxyz\u00b5\u03bc";
constexpr std::array<std::string_view, 7> kWeekdayNames = {
    "monday", "tuesday",  "wednesday", "thursday",
    "friday", "saturday", "sunday"};
constexpr std::array<std::string_view, 12> kMonthNames = {
    "january", "february", "march",     "april",   "may",      "june",
    "july",    "august",   "september", "october", "november", "december"};

// Consumes the parts of a time from lower-case text. A call that returns false
// has consumed nothing.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) {}

  bool done() const { return rest_.empty(); }
  bool Take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  std::string_view TakeAll(std::string_view allowed) {
    const std::string_view run =
        rest_.substr(0, rest_.find_first_not_of(allowed));
    rest_.remove_prefix(run.size());
    return run;
  }
  // A number of `least` to `most` digits, up to `max`.
  bool TakeNumber(size_t least, size_t most, int max, int* number) {
    const auto run = TimeScanner(rest_).TakeAll(kDecimalDigits).substr(0, most);
    const std::optional<int> parsed = ParseInteger<int>(run);
    if (run.size() < least || !parsed || *parsed > max) return false;
    *number = *parsed;
    return Take(run);
  }
  // The digits after a decimal point, in billionths.
  int64_t TakeBillionths() {
    std::string digits(TakeAll(kDecimalDigits));
    digits.resize(9, '0');
    return std::stoll(digits);
  }
  // One of `names`, or three or more of its first letters. They count from 1.
  bool TakeName(std::span<const std::string_view> names, int* number) {
    const std::string_view word = TimeScanner(rest_).TakeAll(kWordBytes);
    for (size_t i = 0; i < names.size() && word.size() >= 3; ++i) {
      if (!names[i].starts_with(word)) continue;
      *number = static_cast<int>(i + 1);
      return Take(word);
    }
    return false;
  }

 private:
  std::string_view rest_;
};

std::optional<int64_t> NanosOfUnit(std::string_view unit) {
  static constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {" ns ", 1},
      {" us \u00b5s \u03bcs ", 1000},
      {" ms msec millisecond milliseconds ", 1'000'000},
      {" s sec secs second seconds ", kNanosPerSecond},
      {" m min mins minute minutes ", kNanosPerMinute},
      {" h hr hrs hour hours ", 60 * kNanosPerMinute},
      {" d day days ", kNanosPerDay},
      {" w week weeks ", 7 * kNanosPerDay},
      {" mo month months ", 365 * kNanosPerDay / 12},
      {" y yr yrs year years ", 365 * kNanosPerDay}};
  const std::string word = std::string(" ").append(unit).append(" ");
  for (const auto& [names, nanos] : kUnits) {
    if (names.contains(word)) return nanos;
  }
  return std::nullopt;
}

// "1.5 hours"
std::optional<int64_t> TakeTerm(TimeScanner* in) {
  const bool one = in->Take("an ") || in->Take("a ");
  const std::string_view whole = one ? "1" : in->TakeAll(kDecimalDigits);
  const bool has_point = in->Take(".");
  if (whole.empty() && TimeScanner(*in).TakeAll(kDecimalDigits).empty()) {
    return std::nullopt;
  }
  const auto billionths =
      static_cast<long double>(has_point ? in->TakeBillionths() : 0);
  in->TakeAll(" ");
  const auto unit = NanosOfUnit(in->TakeAll(kWordBytes));
  const auto count = ParseInteger<int64_t>(whole.empty() ? "0" : whole);
  if (!unit || !count || *count > kMostNanos / *unit) return std::nullopt;
  return *count * *unit +
         std::llround(billionths * static_cast<long double>(*unit) / 1e9L);
}

// A time as it was written. Any part may be missing.
struct WrittenTime {
  std::optional<int64_t> day;  // since 1970
  std::optional<int64_t> days_ago;
  std::optional<int64_t> time_of_day;
  std::optional<int64_t> offset;
  std::string_view zone;  // a name, if there is no offset
};

// "9:30", "09:30:15,25" or "5:29 pm". Only after a T can the hour stand alone.
std::optional<int64_t> TakeTimeOfDay(TimeScanner* in, bool after_t) {
  int hour = 0, minute = 0, second = 0;
  int64_t fraction = 0;
  if (!in->TakeNumber(1, 2, 23, &hour)) return std::nullopt;
  const bool has_minute = in->Take(":");
  if (has_minute && (!in->TakeNumber(2, 2, 59, &minute) ||
                     (in->Take(":") && !in->TakeNumber(2, 2, 60, &second)))) {
    return std::nullopt;
  }
  if (has_minute && (in->Take(".") || in->Take(",")))
    fraction = in->TakeBillionths();
  in->TakeAll(" ");
  in->Take("\u202f");  // the narrow space of some locales
  const std::string_view half = TimeScanner(*in).TakeAll(kWordBytes);
  if (half == "am" || half == "pm") {
    if (hour < 1 || hour > 12) return std::nullopt;
    in->Take(half);
    hour = hour % 12 + (half == "pm" ? 12 : 0);
  } else if (!has_minute && !after_t) {
    return std::nullopt;
  }
  return ((hour * 60 + minute) * 60 + second) * kNanosPerSecond + fraction;
}

// "z", "+01:00", "-03", "cet", or Go's "+0100 cet" and "-0300 -03".
bool TakeZone(TimeScanner* in, WrittenTime* time) {
  in->TakeAll(" ");
  const int64_t sign = in->Take("+") ? 1 : in->Take("-") ? -1 : 0;
  if (sign == 0) {
    time->zone = in->TakeAll("abcdefghijklmnopqrstuvwxyz/_");
    if (time->zone == "z" || time->zone == "utc" || time->zone == "gmt") {
      time->offset = 0;
    }
    return true;
  }
  int hours = 0, minutes = 0;
  if (!in->TakeNumber(2, 2, 23, &hours)) return false;
  const bool has_colon = in->Take(":");
  if (!in->TakeNumber(2, 2, 59, &minutes) && has_colon) return false;
  time->offset = sign * (hours * 60 + minutes) * kNanosPerMinute;
  if (in->Take(sign > 0 ? " +" : " -"))
    return !in->TakeAll(kDecimalDigits).empty();
  const std::string_view name = in->Take(" ") ? in->TakeAll(kWordBytes) : "";
  return name.empty() || name.size() >= 3;  // "pm" is no zone
}

struct WrittenDate {
  int year = 0;
  int month = 0;
  int day = 0;
};

bool TakeYear(TimeScanner* in, WrittenDate* date) {
  in->TakeAll(", ");
  return in->TakeNumber(4, 4, 2261, &date->year);
}

// "2026-03-01", "sun, 1 mar 2026", or "sun mar  1", whose year follows the
// time.
std::optional<WrittenDate> TakeDate(TimeScanner* scanner) {
  TimeScanner in = *scanner;
  WrittenDate date;
  int weekday = 0;
  in.TakeName(kWeekdayNames, &weekday);
  if (TakeYear(&in, &date)) {
    if (!in.Take("-") || !in.TakeNumber(1, 2, 12, &date.month) ||
        !in.Take("-") || !in.TakeNumber(1, 2, 31, &date.day)) {
      return std::nullopt;
    }
  } else {
    const bool day_first = in.TakeNumber(1, 2, 31, &date.day);
    in.TakeAll(" ");
    if (!in.TakeName(kMonthNames, &date.month)) return std::nullopt;
    in.TakeAll(" ");
    if (!day_first && !in.TakeNumber(1, 2, 31, &date.day)) return std::nullopt;
    TakeYear(&in, &date);
  }
  *scanner = in;
  return date;
}

std::optional<WrittenTime> ReadTime(std::string_view lower) {
  if (lower.empty()) return std::nullopt;
  TimeScanner in(lower);
  WrittenTime time;
  std::optional<WrittenDate> date = TakeDate(&in);
  if (!date && in.Take("today")) {
    time.days_ago = 0;
  } else if (!date && in.Take("yesterday")) {
    time.days_ago = 1;
  }
  if (!in.done()) {
    const bool after_t = date && in.Take("t");
    in.TakeAll(", ");
    time.time_of_day = TakeTimeOfDay(&in, after_t);
    // git prints the year before the zone, and date(1) after it.
    if (date && date->year == 0) TakeYear(&in, &*date);
    if (!time.time_of_day || !TakeZone(&in, &time)) return std::nullopt;
    if (date && date->year == 0) TakeYear(&in, &*date);
  }
  if (!in.done()) return std::nullopt;
  if (!date) return time;
  const auto civil = std::chrono::year(date->year) / date->month / date->day;
  if (!civil.ok() || date->year < 1970) return std::nullopt;
  time.day = std::chrono::sys_days(civil).time_since_epoch().count();
  return time;
}

int64_t ZoneOffset(int64_t nanos) {
  return LocalFields(nanos).tm_gmtoff * kNanosPerSecond;
}

// The moments at which the local clock shows `shown`, which is read as if it
// were UTC: none or two when daylight saving time begins or ends.
std::set<int64_t> MomentsShowing(int64_t shown) {
  std::set<int64_t> moments;
  for (const int64_t nearby : {shown - kNanosPerDay, shown + kNanosPerDay}) {
    const int64_t offset = ZoneOffset(nearby);
    if (ZoneOffset(shown - offset) == offset) moments.insert(shown - offset);
  }
  return moments;
}

// A day whose midnight is skipped begins with that jump.
int64_t StartOfDay(int64_t day) {
  const int64_t midnight = day * kNanosPerDay;
  const std::set<int64_t> moments = MomentsShowing(midnight);
  return moments.empty() ? midnight - ZoneOffset(midnight - kNanosPerDay)
                         : *moments.begin();
}

// Abbreviations such as CST have several meanings, so only the local one
// counts.
StatusOr<int64_t> LocalMoment(std::string_view text, int64_t shown,
                              std::string_view zone) {
  std::set<int64_t> moments = MomentsShowing(shown);
  const char* problem = moments.empty()
                            ? " does not occur in this time zone; append"
                            : " occurs twice in this time zone; append";
  if (!zone.empty() && !moments.empty()) {
    std::erase_if(moments, [zone](int64_t moment) {
      return Lower(LocalFields(moment).tm_zone) != zone;
    });
    problem =
        " does not have the local zone's abbreviation; set TZ instead, or use";
  }
  if (moments.size() == 1) return *moments.begin();
  return InvalidArgumentError(
      Format("{}{} an offset such as +01:00", QuotedShort(text), problem));
}

StatusOr<PointInTime> Resolve(std::string_view text, const WrittenTime& time,
                              int64_t now, Tense tense) {
  PointInTime point = {.relative = !time.day, .local = !time.offset};
  if (point.local) RETURN_IF_ERROR(CheckLocalZone());
  const int64_t shown_now =
      now + (point.local ? ZoneOffset(now) : *time.offset);
  const int64_t day =
      time.day.value_or(shown_now / kNanosPerDay - time.days_ago.value_or(0));
  if (!time.time_of_day) {
    point.form = PointInTime::Form::kDay;
    point.nanos = StartOfDay(day);
    point.day_end = StartOfDay(day + 1);
    return point;
  }
  int64_t shown = day * kNanosPerDay + *time.time_of_day;
  if (!time.day && !time.days_ago) {
    point.form = PointInTime::Form::kTimeOfDay;
    // After the clock was set back, a time that it will show may have passed.
    const std::set<int64_t> today =
        point.local ? MomentsShowing(shown) : std::set<int64_t>();
    const int64_t ahead =
        today.empty() ? shown - shown_now : *today.begin() - now;
    if (tense == Tense::kPast && ahead > kFutureTolerance)
      shown -= kNanosPerDay;
  }
  point.nanos = shown - time.offset.value_or(0);
  if (point.local) {
    ASSIGN_OR_RETURN(point.nanos, LocalMoment(text, shown, time.zone));
  }
  return point;
}

StatusOr<PointInTime> ParseAnyTime(std::string_view text, int64_t now,
                                   Tense tense) {
  const std::string lower = Lower(Trimmed(text));
  std::string_view length = lower;
  if (length.ends_with(" ago")) length.remove_suffix(4);
  if (const auto age = ParseAge(lower == "now" ? "0s" : length)) {
    return PointInTime{
        .nanos = now - *age, .form = PointInTime::Form::kAge, .relative = true};
  }
  if (lower.starts_with('@') &&
      lower.find_first_not_of("0123456789.", 1) == std::string::npos) {
    if (const auto since_1970 = ParseAge(lower.substr(1) + "s")) {
      return PointInTime{.nanos = *since_1970};
    }
  }
  if (const auto time = ReadTime(lower))
    return Resolve(text, *time, now, tense);
  return InvalidArgumentError(
      Format("{} is not a valid time; write it as 2h, 9:30, yesterday, "
             "\"2026-03-01 10:00\" or 2026-03-01T10:00:00Z",
             QuotedShort(text)));
}

}  // namespace

std::optional<int64_t> ParseAge(std::string_view text) {
  const std::string lower = Lower(text);
  TimeScanner scanner(lower);
  // No release has read "1y6M", in which M is surely not minutes.
  if (HasCapitalM(text) && lower.contains('y') && !lower.contains("day")) {
    return std::nullopt;
  }
  int64_t age = 0;
  do {
    const std::optional<int64_t> term = TakeTerm(&scanner);
    if (!term || *term > kMostNanos - age) return std::nullopt;
    age += *term;
    scanner.TakeAll(", ");
    scanner.Take("and ");
  } while (!scanner.done());
  return age;
}

bool HasCapitalM(std::string_view text) {
  const auto is_letter = [text](size_t at) {
    return at < text.size() && std::isalpha(text[at] & 0xff) != 0;
  };
  for (size_t at = 1; at < text.size(); ++at) {
    if (text[at] == 'M' && !is_letter(at - 1) && !is_letter(at + 1))
      return true;
  }
  return false;
}

Status RefuseCapitalM(std::string_view text) {
  if (!HasCapitalM(text)) return Status::Ok();
  return InvalidArgumentError(
      Format("the M in {} is ambiguous; write m for minutes, or mo for months",
             QuotedShort(text)));
}

std::optional<int64_t> ParseTimestamp(std::string_view text) {
  const std::string lower = Lower(text);
  const std::optional<WrittenTime> time = ReadTime(lower);
  if (!time || !time->day || !time->offset) return std::nullopt;
  return *time->day * kNanosPerDay + *time->time_of_day - *time->offset;
}

StatusOr<PointInTime> ParsePointInTime(std::string_view text, int64_t now,
                                       Tense tense) {
  ASSIGN_OR_RETURN(const PointInTime point, ParseAnyTime(text, now, tense));
  if (tense == Tense::kAny || point.nanos <= now + kFutureTolerance)
    return point;
  const std::chrono::seconds ahead((point.nanos - now) / kNanosPerSecond);
  return InvalidArgumentError(
      Format("{} is {} in the future; check its date and time zone",
             QuotedShort(text), DurationText(ahead)));
}

}  // namespace strata
