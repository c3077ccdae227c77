#include "base/time_text.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <initializer_list>
#include <optional>
#include <string>

#include "base/strings.h"
#include "base/text.h"

namespace strata {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;

// Consumes the parts of a time from lower-case text.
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
  // A number of exactly `digits` digits, up to `max`.
  bool TakeNumber(size_t digits, int max, int* number) {
    if (rest_.size() < digits) return false;
    *number = 0;
    for (const char digit : rest_.substr(0, digits)) {
      if (digit < '0' || digit > '9') return false;
      *number = *number * 10 + (digit - '0');
    }
    rest_.remove_prefix(digits);
    return *number <= max;
  }
  // ".25" in billionths; 0 if there is no fraction.
  int64_t TakeFraction() {
    if (!Take(".")) return 0;
    std::string digits(TakeAll("0123456789"));
    digits.resize(9, '0');
    return std::stoll(digits);
  }

 private:
  std::string_view rest_;
};

std::optional<int64_t> SecondsOfUnit(std::string_view unit) {
  const auto is = [unit](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, unit) != names.end();
  };
  if (is({"s", "sec", "secs", "second", "seconds"})) return 1;
  if (is({"m", "min", "mins", "minute", "minutes"})) return 60;
  if (is({"h", "hr", "hrs", "hour", "hours"})) return 3600;
  if (is({"d", "day", "days"})) return 86400;
  if (is({"w", "week", "weeks"})) return 7 * 86400;
  return std::nullopt;
}

// The date and the time of day, as if they were in UTC.
std::optional<int64_t> TakeDateAndTime(TimeScanner* in) {
  int year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0;
  if (!in->TakeNumber(4, 2261, &year) || year < 1970 || !in->Take("-") ||
      !in->TakeNumber(2, 12, &month) || !in->Take("-") ||
      !in->TakeNumber(2, 31, &day) || !(in->Take("t") || in->Take(" ")) ||
      !in->TakeNumber(2, 23, &hour) || !in->Take(":") ||
      !in->TakeNumber(2, 59, &minute) ||
      (in->Take(":") && !in->TakeNumber(2, 60, &second))) {
    return std::nullopt;
  }
  const auto date = std::chrono::year(year) / month / day;
  if (!date.ok()) return std::nullopt;
  const int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * kNanosPerSecond +
         in->TakeFraction();
}

// The zone's offset in nanoseconds. Go prints "+0000 UTC".
std::optional<int64_t> TakeZone(TimeScanner* in) {
  in->TakeAll(" ");
  if (in->Take("z") || in->Take("utc") || in->Take("gmt")) return 0;
  const int64_t sign = in->Take("+") ? 1 : in->Take("-") ? -1 : 0;
  int hours = 0, minutes = 0;
  if (sign == 0 || !in->TakeNumber(2, 23, &hours)) return std::nullopt;
  if ((in->Take(":") || !in->done()) && !in->TakeNumber(2, 59, &minutes)) {
    return std::nullopt;
  }
  if (hours == 0 && minutes == 0) in->Take(" utc");
  return sign * (hours * 60 + minutes) * 60 * kNanosPerSecond;
}

}  // namespace

std::optional<int64_t> ParseAge(std::string_view text) {
  constexpr int64_t kMaxAgeSeconds = int64_t{100} * 366 * 86400;
  TimeScanner scanner(text);
  int64_t age = 0;
  do {
    const bool one = scanner.Take("an ") || scanner.Take("a ");
    const std::string whole(one ? "1" : scanner.TakeAll("0123456789"));
    if (whole.empty() || whole.size() > 10) return std::nullopt;
    const int64_t fraction = scanner.TakeFraction();
    scanner.TakeAll(" ");
    const auto unit =
        SecondsOfUnit(scanner.TakeAll("abcdefghijklmnopqrstuvwxyz"));
    if (!unit) return std::nullopt;
    const int64_t seconds = std::stoll(whole) * *unit;
    if (seconds > kMaxAgeSeconds - age / kNanosPerSecond) return std::nullopt;
    age += seconds * kNanosPerSecond + fraction * *unit;
    scanner.TakeAll(", ");
    scanner.Take("and ");
  } while (!scanner.done());
  return age;
}

std::optional<int64_t> ParseTimestamp(std::string_view text) {
  const std::string lower = Lower(text);
  TimeScanner scanner(lower);
  const auto local = TakeDateAndTime(&scanner);
  if (!local) return std::nullopt;
  const auto offset = TakeZone(&scanner);
  if (!offset || !scanner.done()) return std::nullopt;
  return *local - *offset;
}

}  // namespace strata
