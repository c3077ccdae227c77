#pragma once

#include <functional>
#include <map>
#include <string>

#include "tests/correctness/whole/run.h"

namespace strata::whole {

struct SiteKind {
  Topics possible;
  // Runs the workload, and may then check a copy of the store. A failed check
  // exits the process.
  std::function<void(Run*)> run;
};

// The main function of a program that runs seeds on one of `sites`, each in a
// process of its own. It prints which pairs of features and faults the runs
// have exercised together, and returns the exit status.
int RunSeeds(int argc, char** argv,
             const std::map<std::string, SiteKind>& sites);

}  // namespace strata::whole
