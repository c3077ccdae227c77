#pragma once

#include <ostream>
#include <string>

#include "base/cli/flags.h"
#include "base/status.h"
#include "cmd/history/terminal.h"
#include "extras/readable/value.h"

namespace strata::history {

// The flags of every command that shows how values changed.
struct ValueArguments {
  readable::Reveal reveal = {};
  std::string textconv = {};  // a shell command; empty: none
};

// `arguments` outlives the flags.
void AddValueFlags(ValueArguments* arguments, line::Flags* flags);

// Prints readable::Patch. Fails only if the --textconv command does.
Status PrintPatch(readable::OptionalValue before, readable::OptionalValue after,
                  const ValueArguments& arguments, const Palette& palette,
                  std::ostream* out);

}  // namespace strata::history
