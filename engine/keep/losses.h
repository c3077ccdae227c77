#ifndef STRATA_ENGINE_KEEP_LOSSES_H_
#define STRATA_ENGINE_KEEP_LOSSES_H_

#include <string_view>
#include <vector>

#include "engine/keep/policy.h"

// What compactions have discarded while the disk was too full to save it, and
// what a repair has not found. A
// list of losses is bounded, sorted and disjoint in its keys. To stay so, it
// calls more unknown than was lost, and never less.
namespace strata::engine::keep {

// The keys are unknown at the revisions in [from, until), and so are their
// changes in [from, until].
struct Loss {
  bool Hides(Revision low, Revision high) const {
    return from <= high && low < until.revision;
  }

  KeyBounds keys = {};
  Revision from = {};
  Floor unlisted = {};  // the first revision that the journal lacks
  Floor until = {};
};
void Fields(auto& io, Loss& m) { io(m.keys, m.from, m.unlisted, m.until); }

// A span with short bounds that has `key`.
KeyBounds LostKeys(std::string_view key);
void AddLoss(const Loss& loss, std::vector<Loss>* losses);
// Widens each loss whose bounds could show a purged key to its rules' prefixes.
void ForgetNames(const KeyBounds& purged, const Policy& policy,
                 std::vector<Loss>* losses);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_LOSSES_H_
