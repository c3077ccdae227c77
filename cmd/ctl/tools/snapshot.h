#ifndef STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_
#define STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_

#include "cmd/ctl/command.h"

namespace strata::ctl {

// snapshot save <filename>. Under that name stands a whole and checked
// snapshot, or what was there before.
line::Outcome SaveSnapshot(Context& context);

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_
