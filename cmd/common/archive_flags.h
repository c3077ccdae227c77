#pragma once

#include "base/cli/flags.h"
#include "strata/archive_options.h"

namespace strata::line {

// Adds the flags that say how to reach and decrypt an archive, the same in all
// programs: --archive-key-file and --archive-s3-*. The URL is the caller's.
void AddArchiveAccessFlags(ArchiveOptions* options, Flags* flags);

}  // namespace strata::line
