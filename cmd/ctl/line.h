#pragma once

#include "base/cli/command.h"
#include "base/cli/parse.h"

// The shared command-line parser, as stratactl's commands use it.
namespace strata::ctl {

class Context;

using Command = line::CommandOf<Context>;
using line::Flag;
using line::Flags;
using line::ParsedLine;

// The headings under which the help lists commands.
struct Group {
  static constexpr char kKeys[] = "Keys, leases and locks";
  static constexpr char kHistory[] = "History";
  static constexpr char kCluster[] = "Members";
  static constexpr char kAccess[] = "Authentication";
  static constexpr char kTools[] = "Tools";
};

}  // namespace strata::ctl
