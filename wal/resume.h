#pragma once

#include <memory>

#include "base/logger.h"
#include "base/status.h"
#include "wal/log_files.h"
#include "wal/recovery.h"
#include "wal/wal.h"
#include "wal/writer.h"

namespace strata::wal {

// Prepares a log that was read to its end for appending: saves and cuts off a
// torn end, and makes the records durable. Adds the name of the saved file to
// the image's `cut_tail`, and sets its `ends_at_cut`.
StatusOr<std::unique_ptr<Writer>> ResumeLog(LockedLog log, LogImage* image,
                                            const WalOptions& options,
                                            Logger* logger);

}  // namespace strata::wal
