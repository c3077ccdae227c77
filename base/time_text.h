#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

// The grammars of durations and of times, for every flag, command and binding.
// docs/history-reference.md lists the forms. All numbers are in nanoseconds.
namespace strata {

// "1h30m", "1.5ms", "12 months" or "an hour", in either case, up to 290 years.
// A year has 365 days, and a month is a twelfth of that.
std::optional<int64_t> ParseAge(std::string_view text);
// ParseAge reads the unit M as minutes, but elsewhere it means months. So a
// caller refuses it.
bool HasCapitalM(std::string_view text);
Status RefuseCapitalM(std::string_view text);

// A date and a time with an offset, as in RFC 3339; since 1970.
std::optional<int64_t> ParseTimestamp(std::string_view text);

struct PointInTime {
  enum class Form {
    kInstant,
    kAge,        // "2h", "now"
    kTimeOfDay,  // "9:30"
    kDay,        // "2026-03-01", "yesterday": its first moment
  };

  int64_t nanos = 0;  // since 1970
  Form form = Form::kInstant;
  bool relative = false;  // it depends on when it was parsed
  bool local = false;     // it depends on the process's time zone
  int64_t day_end = 0;    // of a kDay: the first moment of the next one
};

enum class Tense {
  // A time of day is its latest occurrence, and a time that is more than a
  // minute after `now` is an error.
  kPast,
  kAny,  // a time of day is today's
};

// InvalidArgument also for a local time that daylight saving time skips or
// repeats, or whose zone cannot be loaded.
StatusOr<PointInTime> ParsePointInTime(std::string_view text, int64_t now,
                                       Tense tense);

}  // namespace strata
