#ifndef STRATA_CMD_TEXT_POINT_IN_TIME_H_
#define STRATA_CMD_TEXT_POINT_IN_TIME_H_

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace strata::text {

struct PointInTime {
  int64_t nanos = 0;      // since 1970
  bool relative = false;  // it depends on when it was parsed
};

// Parses RFC 3339 ("2026-03-01T10:00:00Z", "2026-03-01 11:00+01:00"), or a time
// relative to `now`: "10 minutes ago", "1h30m ago", "now". A date without a
// time zone is ambiguous, and InvalidArgument.
StatusOr<PointInTime> ParsePointInTime(std::string_view text, int64_t now);

}  // namespace strata::text

#endif  // STRATA_CMD_TEXT_POINT_IN_TIME_H_
