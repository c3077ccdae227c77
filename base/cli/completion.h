#pragma once

#include <string>

#include "base/cli/command.h"

// Generates shell completion scripts for commands, flags, and the values of
// flags that have few. A script contains the command tree as of its generation,
// and never runs the program.
namespace strata::line {

// Adds the command `completion`, for bash, zsh, fish and PowerShell.
void AddCompletion(Command* root, const std::string& group);

}  // namespace strata::line
