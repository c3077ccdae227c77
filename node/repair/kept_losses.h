#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "node/repair/attempt.h"
#include "node/repair/kept_view.h"

namespace strata::node::repair {

using KeyFilter = std::function<bool(std::string_view key)>;

// Finds the lost versions of the keys that `is_damaged` selects, by comparing
// the journal (the list of kept changes) with the stored versions. It reports
// each version that the journal lists and the store lacks, and adds its key and
// lifetime to `losses`, so that reads there are refused. Returns whether any
// version is lost.
//
//   journal of k    put 10    put 20    put 30    delete 40
//   versions        10-20     missing   30-40               k is lost in 20-30
StatusOr<bool> FindLostVersions(KeptView* kept, const KeyFilter& is_damaged,
                                std::vector<engine::keep::Loss>* losses,
                                Attempt* attempt);

// A purge leaves a row, the mark, which says that the key's earlier past is
// unknown. If the mark is lost, reads would wrongly find that the key did not
// exist then. So for each key that `may_lack_mark` selects, this adds the time
// before its first listed change to `losses`, unless the key still has a mark
// or an earlier version. Returns whether it has added any loss.
StatusOr<bool> ReplaceLostMarks(KeptView* kept, const KeyFilter& may_lack_mark,
                                std::vector<engine::keep::Loss>* losses);

// Adds a range of revisions in which any key may have lost versions.
// keep::AddLoss would merge it with all existing losses, and so refuse reads of
// every key at revisions that only one key has lost. This adds it separately
// for each range of keys instead.
void AddLossOfAllKeys(const engine::keep::Loss& added,
                      std::vector<engine::keep::Loss>* losses);

}  // namespace strata::node::repair
