#ifndef STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_
#define STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_

#include "cmd/ctl/command.h"

namespace strata::ctl {

// snapshot save <filename>. The file is replaced only by a complete, verified
// snapshot.
line::Outcome SaveSnapshot(Context& context);

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_TOOLS_SNAPSHOT_H_
