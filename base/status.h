#pragma once

#include "base/check.h"
#include "strata/status.h"

// Short names for Strata's own code. The public headers define neither.
#define RETURN_IF_ERROR STRATA_RETURN_IF_ERROR
#define ASSIGN_OR_RETURN STRATA_ASSIGN_OR_RETURN

namespace strata {

// Whether stored bytes are wrong, unreadable or missing. This is the only test
// for damage: the code DataLoss also covers failed writes and newer formats.
// A full disk, a denied access, a shortage and a cold object are never damage.
bool IsDamage(const Status& status);

// The result of a write or a sync. Its failure does not show that stored bytes
// are wrong, so it is not damage. If they are, the next read finds out.
Status AsWriteError(Status status);
// The same, if the failure leaves a file's state unknown. Even a full disk then
// loses the code ResourceExhausted, which invites a retry.
Status AsFinalWriteError(Status status);

}  // namespace strata
