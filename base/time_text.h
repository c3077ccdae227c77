#ifndef STRATA_BASE_TIME_TEXT_H_
#define STRATA_BASE_TIME_TEXT_H_

#include <cstdint>
#include <optional>
#include <string_view>

namespace strata {

// "7d", "1h30m", "2 weeks" or "an hour", in lower case, as nanoseconds. The
// units go from seconds to weeks, and the limit is about a hundred years.
std::optional<int64_t> ParseAge(std::string_view text);

// RFC 3339 ("2026-03-01T10:00:00Z", "2026-03-01 11:00+01:00"), as nanoseconds
// since 1970. The time zone is required.
std::optional<int64_t> ParseTimestamp(std::string_view text);

}  // namespace strata

#endif  // STRATA_BASE_TIME_TEXT_H_
