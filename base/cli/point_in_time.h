#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time_text.h"
#include "strata/types.h"

namespace strata::text {

int64_t SystemNanos();  // since 1970

// ParsePointInTime, which also refuses the ambiguous unit M.
StatusOr<PointInTime> ParseTimeFlag(std::string_view text, Tense tense,
                                    int64_t now = SystemNanos());
// The same in the past tense, but it takes a future date: a restore judges that
// by the archive, because this machine's clock may be behind.
StatusOr<PointInTime> ParseRestoreTime(std::string_view text, int64_t now);

// "2026-03-01 11:00:00.250 +0100", in the process's time zone. It is rounded
// up, so that a read at a change's printed time sees that change.
std::string LocalTimeText(Timestamp time);
// "2026-03-01T10:00:00.249513Z"
std::string UtcTimeText(Timestamp time);

}  // namespace strata::text
