#include "cmd/text/point_in_time.h"

#include <string>

#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"

namespace strata::text {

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

}  // namespace strata::text
