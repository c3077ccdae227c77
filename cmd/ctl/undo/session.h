#pragma once

#include "base/cli/outcome.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/undo/cluster_planner.h"
#include "cmd/history/value_printer.h"

namespace strata::ctl::undo {

struct SessionOptions {
  PlanRequest request = {};
  bool resume = false;  // request.path exists; the rest of it is unused
  bool dry_run = false;
  bool yes = false;
  bool json = false;
  bool patch = false;
  history::ValueArguments values = {};
};

// One run of the command: makes or opens a plan, shows it, asks, and applies
// it.
line::Outcome RunSession(Context& context, const SessionOptions& options);

}  // namespace strata::ctl::undo
