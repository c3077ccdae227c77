#pragma once

#include <string>

#include "base/cli/flags.h"
#include "base/cli/numbers.h"

namespace strata::history {

// Adds `older` as another name of the text flag `current`. The older name keeps
// working for scripts, but the help does not list it. `flags` must not move
// afterwards.
inline void AddOlderSpelling(const std::string& older,
                             const std::string& current, line::Flags* flags) {
  const auto set = [flags, current](const std::string& value) {
    return flags->Find(current)->SetAsPflag(value);
  };
  flags->AddCustom(older, "", "", set, line::Kind::kText)->hidden = true;
}

// Adds --prefix as a boolean flag, for the commands that were released that
// way. The prefix itself is then a positional argument, so `--prefix conf/`
// works as in other commands, but `--prefix=conf/` cannot.
inline void AddPrefixSwitch(bool* target, const std::string& help,
                            line::Flags* flags) {
  const auto parse = [](const std::string& value) -> StatusOr<bool> {
    StatusOr<bool> on = line::ParseBool(value);
    if (on.ok()) return on;
    return on.status().WithHint("write --prefix " + value + ", with a space");
  };
  flags->AddCustom("prefix", "false", help, line::Store(target, parse),
                   line::Kind::kSwitch);
}

}  // namespace strata::history
