#pragma once

#include <string>

#include "base/cli/command.h"

namespace strata::line {

// Returns a command's help; for the root, it lists all commands by group. Lines
// have at most 80 columns.
std::string Help(const Command& command);

// The command's own and inherited flags, under their headings.
std::string FlagsHelp(const Command& command);

// Adds the command `help`.
void AddHelp(Command* root, const std::string& group);

// "stratactl endpoint status"
std::string FullName(const Command& command);

}  // namespace strata::line
