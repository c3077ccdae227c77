#pragma once

#include <istream>
#include <ostream>
#include <string>
#include <string_view>

#include "base/cli/outcome.h"
#include "base/strings.h"

namespace strata::line {

// Fails with Exit::kInterrupted unless the user agrees. `in` may be null.
inline Outcome Confirm(std::istream* in, std::ostream* err,
                       std::string_view question) {
  *err << question << " [y/N] " << std::flush;
  std::string answer;
  std::string refusal = "not confirmed";
  if (in == nullptr || !std::getline(*in, answer)) {
    *err << "\n";
    refusal += "; pass --yes to apply without a prompt";
  }
  answer = Lower(Trimmed(answer));
  if (answer == "y" || answer == "yes") return {};
  return {Status(Code::kCanceled, refusal), Exit::kInterrupted};
}

}  // namespace strata::line
