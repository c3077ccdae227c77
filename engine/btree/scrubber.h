#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "engine/backend.h"
#include "engine/btree/freelist.h"
#include "engine/btree/page/page.h"
#include "engine/btree/transaction.h"

namespace strata::engine::btree {

// Incrementally checks the pages that the current state uses, in repeated
// passes over the file, while commits continue. Also tracks whether all of them
// have checksums. Used by the writing thread.
class Scrubber {
 public:
  using Report = std::function<void(const std::string& fault)>;

  // Call once, with the opened state. `free` are its unused pages.
  void Start(PageId high_water, const std::vector<PageRun>& free);
  // Corrects pages that were assumed to be in use.
  // REQUIRES: no pass has begun
  void SetUnused(const std::vector<PageRun>& runs);
  // All pages in use were just checked, and the results are in the notes.
  void AllChecked() { all_checked_ = true; }
  // A commit wrote pages, with checksums, and freed others.
  void Commit(const Transaction& tx, PageNotes* notes);

  // Whether every page of the current state is known to have a checksum.
  bool AllHaveChecksums(const PageNotes& notes) const;

  // The next step begins a pass.
  bool at_start() const { return position_ == kFirst; }
  // REQUIRES: `source` is that of the current state, and checks each use
  ScrubProgress Step(const PageSource& source, uint64_t max_bytes,
                     const Report& report);

 private:
  static constexpr uint64_t kFirst = 2;  // behind the metas
  static constexpr uint64_t kBits = 64;

  void SetUsed(PageRun run, bool used);
  // The first page in use from `id` on; `end` if there is none before it.
  uint64_t NextUsed(uint64_t id, uint64_t end) const;
  // Checks the page at position_, and advances it. Returns the pages examined.
  uint64_t CheckOne(const PageSource& source, const Report& report);

  std::vector<uint64_t> used_;  // a bit for each page
  // The position of the pass. It is never inside a page's overflow.
  uint64_t position_ = kFirst;
  // A fault was found, and no page since has had its own number in its header.
  bool lost_ = false;
  bool pass_faultless_ = true;
  bool all_checked_ = false;
};

}  // namespace strata::engine::btree
