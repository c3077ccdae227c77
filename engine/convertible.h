#ifndef STRATA_ENGINE_CONVERTIBLE_H_
#define STRATA_ENGINE_CONVERTIBLE_H_

#include <cstdint>

#include "base/status.h"

namespace strata::engine {

// Implemented by a Backend that compresses new rows, and can do the same for
// those that were written without compression. Views show the same rows before
// and after. Called from the thread of Backend::Write().
class Convertible {
 public:
  virtual ~Convertible() = default;

  // The span of revisions whose rows remain to be examined; 0 if there are
  // none. After a crash the conversion resumes where it was.
  virtual uint64_t RevisionsToConvert() = 0;
  // Examines about `max_bytes` of the oldest such rows, in one commit. Fails as
  // Backend::ShrinkStep() does.
  virtual Status ConvertStep(uint64_t max_bytes) = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_CONVERTIBLE_H_
