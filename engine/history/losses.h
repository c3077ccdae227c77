#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/history/policy.h"

// A loss describes versions that should be kept, but are missing: a compaction
// discarded them while the disk was too full to save them, or a repair did not
// find them.
//
// A list of losses has a bounded size, is sorted by key, and has no overlapping
// key ranges. To keep it so, neighboring losses are merged. The list may
// therefore report more history as unknown than was lost, but never less.
namespace strata::engine::keep {

// The state of the keys is unknown at the revisions in [from, until), and their
// changes are unknown in [from, until].
struct Loss {
  bool Hides(Revision low, Revision high) const {
    return from <= high && low < until.revision;
  }

  KeyBounds keys = {};
  Revision from = {};
  // The first revision whose change is also missing from the journal, the list
  // of kept changes. The first lost version may have begun earlier, at `from`.
  // The revision is kNever if only values are lost, and the journal is
  // complete.
  Floor unlisted = {};
  Floor until = {};
};
void Fields(auto& io, Loss& m) { io(m.keys, m.from, m.unlisted, m.until); }

// Returns the key range under which a loss of `key` is recorded. For a long
// key, that is all keys with the same first bytes, which keeps the list of
// losses small.
KeyBounds LostKeys(std::string_view key);
void AddLoss(const Loss& loss, std::vector<Loss>* losses);
// Widens each loss whose bounds could reveal the name of a purged key. Such a
// bound moves to the nearest one that is stored anyway: that of another loss,
// or of the prefix of the key's rule. For example, the purge of "c/17" turns
// the losses ["c/10", "c/14") and ["c/17", "c/19") into ["c/10", "c/14") and
// ["c/14", "c/19"). The loss of a single key stays if `is_public` says that the
// store still has that key's name.
void ForgetNames(const KeyBounds& purged, const Policy& policy,
                 const std::function<bool(const std::string&)>& is_public,
                 std::vector<Loss>* losses);

}  // namespace strata::engine::keep
