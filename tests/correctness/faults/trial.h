#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/testing/file_faults.h"
#include "tests/correctness/faults/lives.h"
#include "tests/correctness/faults/program.h"

namespace strata::faults {

// From the best to the worst. Only the first two are allowed.
enum class Verdict {
  kIntact,    // every call has returned the right result
  kReported,  // some have returned DataLoss instead, which names the file
  kBadError,  // another error, or a refusal that has changed the log
  kCrash,     // or a hang
  kLoss,      // a read has returned a wrong result
};

struct Outcome {
  Verdict verdict = Verdict::kIntact;
  std::string detail = {};
};

enum class Access { kWrite, kReadOnly };

// Tries each fault on its own copy of `remains`; an empty one is the control.
// A trial opens the directory and reads everything. A writer then writes,
// closes, and does all that again, also after a refusal, because the first open
// may have hidden the damage.
//
// Each trial runs in a child process, so that a crash is an outcome.
// REQUIRES: the process has only one thread
std::vector<Outcome> RunTrials(
    const DirectoryKind& kind, const Remains& remains, Access access,
    std::span<const std::optional<FileFault>> faults);

}  // namespace strata::faults
