#pragma once

#include "cmd/ctl/command.h"

namespace strata::ctl {

// snapshot save <filename>. The file is replaced only by a complete, verified
// snapshot.
line::Outcome SaveSnapshot(Context& context);

}  // namespace strata::ctl
