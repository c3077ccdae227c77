#ifndef STRATA_CMD_LINE_COMPLETION_H_
#define STRATA_CMD_LINE_COMPLETION_H_

#include <string>

#include "cmd/line/command.h"

// Scripts by which shells complete what is typed: commands, flags, and the
// values of flags that have few. They know the tree as it was when they were
// made, and never run the program.
namespace strata::line {

// Adds the command `completion`, for bash, zsh, fish and PowerShell.
void AddCompletion(Command* root, const std::string& group);

}  // namespace strata::line

#endif  // STRATA_CMD_LINE_COMPLETION_H_
