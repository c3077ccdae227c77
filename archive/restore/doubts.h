#ifndef STRATA_ARCHIVE_RESTORE_DOUBTS_H_
#define STRATA_ARCHIVE_RESTORE_DOUBTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "archive/format/catalog.h"

namespace strata::archive {

// Why the state that `chosen` has for `time` may not be the one that the
// cluster had then, as warnings.
std::vector<std::string> DoubtsAboutTime(const Catalog& catalog,
                                         const TimelineInfo& chosen,
                                         int64_t time);

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_RESTORE_DOUBTS_H_
