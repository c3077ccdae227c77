#pragma once

#include <ostream>
#include <string>
#include <vector>

#include "base/cli/command.h"
#include "bench/commands/flag_use.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// The environment of a stratabench command.
struct Context {
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  Monitor* monitor = nullptr;
  FlagUse* flags = nullptr;
  std::string command_line = {};            // as a shell would accept it
  std::vector<std::string> arguments = {};  // without commands and flags
};

// bench/stratabench.cc builds the tree, with one Add function per command.
using Command = line::CommandOf<Context>;

}  // namespace strata::bench
