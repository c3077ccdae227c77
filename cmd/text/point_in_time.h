#ifndef STRATA_CMD_TEXT_POINT_IN_TIME_H_
#define STRATA_CMD_TEXT_POINT_IN_TIME_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "strata/types.h"

namespace strata::text {

struct PointInTime {
  int64_t nanos = 0;      // since 1970
  bool relative = false;  // it depends on when it was parsed
};

// Parses RFC 3339 ("2026-03-01T10:00:00Z", "2026-03-01 11:00+01:00"), or a time
// relative to `now`: "10 minutes ago", "1h30m ago", "now". A date without a
// time zone is ambiguous, and InvalidArgument.
StatusOr<PointInTime> ParsePointInTime(std::string_view text, int64_t now);

// Also takes an age without "ago" ("2h"), and times in the process's time zone:
// "2026-03-01 10:00", "2026-03-01" (its midnight) and "10:00" (today). One that
// daylight saving time skips or repeats is InvalidArgument. For commands that
// only read, or show what they will write.
StatusOr<PointInTime> ParseLocalPointInTime(std::string_view text, int64_t now);

// "2026-03-01 11:00:00.250 +0100", in the process's time zone. It is rounded
// up, so that a read at a change's printed time sees that change.
std::string LocalTimeText(Timestamp time);
// "2026-03-01T10:00:00.249513Z"
std::string UtcTimeText(Timestamp time);

}  // namespace strata::text

#endif  // STRATA_CMD_TEXT_POINT_IN_TIME_H_
