#pragma once

#include <cstdint>

#include "engine/btree/leaf_pass.h"

namespace strata::engine::btree {

// Decides what each step of a shrink does. All sizes are in pages.
//
//   pack     one pass over all leaves: neighbours that fit into fewer pages are
//            joined; during the pass, new pages are the lowest free ones
//   move     one pass over all leaves: pages beyond the needed length are
//            rewritten to free pages before it
//   settle   three commits that move nothing, so that both metas and every
//            later view use only the new pages; then the file is truncated
//
// It repeats from "move" until the file is short enough or a round made it no
// shorter, even after a second "settle". Views of older states block it after
// "settle", until they are released. Used by one thread.
class Shrinker {
 public:
  // The file as it is now.
  struct File {
    uint64_t high_water = 0;
    uint64_t live = 0;   // used by the newest state
    uint64_t pages = 0;  // of the file
    uint64_t tx = 0;     // of the newest state
    // The oldest view counts as old in the states after this one.
    uint64_t view_is_old_after = UINT64_MAX;
  };
  struct Step {
    Touches touches;
    bool commit = false;   // even if there is nothing to touch
    bool blocked = false;  // by the old view
    bool done = false;
  };

  // `budget` is the approximate number of pages to rewrite in this step.
  StatusOr<Step> Next(const PageSource& source, PageId root, const File& file,
                      uint64_t budget);

 private:
  enum class Phase { kPass, kSettle };

  Step Settle(const File& file);

  Phase phase_ = Phase::kPass;
  LeafPass pass_ = LeafPass::Pack();
  int settled_ = 0;             // commits since the last pass
  bool settled_again_ = false;  // in this round
  int restarts_ = 0;            // of rounds_, after an old view
  uint64_t settled_tx_ = 0;     // the last commit of "settle"
  int rounds_ = 0;              // of moving
  uint64_t before_ = 0;         // the file's pages before the last round
};

}  // namespace strata::engine::btree
