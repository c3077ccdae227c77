#pragma once

#include <cstddef>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/cli/command.h"
#include "base/status.h"

namespace strata::line {

struct ParsedLine {
  Status status;                       // the first error
  Command* command = nullptr;          // the last one that is named
  std::vector<std::string> arguments;  // without names of commands and flags
  // The number of arguments before a "--"; nullopt if there is none.
  std::optional<size_t> before_dashes;
  bool help = false;     // --help, -h
  bool version = false;  // --version, on a line without errors
};

// Parses a command line without the program's name, and sets the targets of its
// flags and positional arguments. As in cobra, it first finds the command and
// then parses all other words with that command's flags. So a flag may precede
// its command, but there it takes the next word as its value, unless it has an
// "=" or is a switch of the commands named so far.
ParsedLine Parse(Command* root, const std::vector<std::string>& words);

// Handles a line that runs nothing: prints the help or the command's text, or
// returns the usage error. Returns nothing if line.command is to be run. The
// caller handles line.version first.
std::optional<Status> HandleUsage(const ParsedLine& line, std::ostream* out);

// Flushes `out`, reports a failure on `err`, and returns the exit status.
int Report(const Outcome& outcome, std::ostream* out, std::ostream* err);

}  // namespace strata::line
