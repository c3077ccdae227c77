#pragma once

#include <string>

#include "extras/kubernetes/judge.h"
#include "extras/kubernetes/object.h"
#include "strata/requests.h"

namespace strata::kubernetes {

// The parts of the user's command line that a suggested command repeats. Each
// flag follows a space.
struct CommandLine {
  std::string connection = {};
  std::string archive = {};  // --archive, if the past is read from one
  std::string revert = {};   // the whole command, if it is a revert
};

// The command with which a user takes the object back to the revision `past`,
// if the plan has left it with such a verdict. Empty if there is none.
std::string CommandFor(Verdict::Kind kind, const Object& object, Revision past,
                       const CommandLine& line);

}  // namespace strata::kubernetes
