#pragma once

#include "base/status.h"
#include "strata/c_undo.h"
#include "strata/undo.h"

namespace strata::c {

// The result borrows the caller's bytes.
StatusOr<RevertOptions> ToRevertOptions(const strata_revert_options* options);
StatusOr<const strata_revert_result*> PublishRevert(
    StatusOr<RevertResult> done);

}  // namespace strata::c
