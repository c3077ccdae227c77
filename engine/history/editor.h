#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/arena.h"
#include "engine/backend.h"
#include "engine/history/blocks.h"

namespace strata::engine::keep {

// Builds one commit to Table::kKept, and updates the sizes in `progress` to
// match. It reads only the view, and does not see its own changes, so a caller
// may replace each block only once. Used by one thread; unusable after an
// error.
class Editor {
 public:
  // `compacted` is the compacted revision of the same state as `policy`. The
  // pointers outlive this object.
  Editor(const View* view, const Policy* policy, Revision compacted,
         Progress* progress)
      : view_(*view),
        policy_(*policy),
        compacted_(compacted),
        progress_(progress) {}

  // Whether versions of `key` sort after all versions that were added so far,
  // as AddVersion requires. Even for keys that come in order, that can be
  // false, because the table sorts very long keys by their hashes.
  bool Accepts(std::string_view key) const;
  // Adds a copy of `version` to the sorted run with the ID `run`.
  // REQUIRES: `version` sorts after the last added version, which is of the
  // same run
  Status AddVersion(uint64_t run, Version version);
  // Only the first call on this object fills up the journal's last block.
  // REQUIRES: `entries` come after all entries that the journal already has
  Status AppendToJournal(std::vector<JournalEntry> entries);

  // These replace a block by blocks with `items`, or erase it if there are
  // none.
  Status Replace(const Block<Version>& block, std::span<const Version> items);
  Status Replace(const Block<JournalEntry>& block,
                 std::span<const JournalEntry> items);

  // REQUIRES: the key has no mark, or it was erased
  void PutMark(const Mark& mark);
  void EraseMark(std::string_view key, std::string_view value);

  // Work is counted in bytes that are read or compressed.
  void AddWork(size_t bytes) { work_ += bytes; }
  // Makes this commit a small one, for a disk that is full.
  void Shorten() { AddWork(kWorkMax - kWorkMax / 64); }
  // Whether the commit has taken long enough.
  bool full() const { return work_ >= kWorkMax; }
  // Returns the commit, to which the caller must add the rows of `progress`.
  // Only AppendToJournal may follow, and then Finish for the commit's next
  // part.
  StatusOr<Batch> Finish();

 private:
  static constexpr size_t kWorkMax = 16 << 20;

  Status MergeAdded();
  Status PutVersions(uint64_t run, std::span<const Version> items);
  // Stores `items`, whose encoding is `value`. It stores them as smaller blocks
  // instead if that takes little more space.
  Status PutOrHalve(uint64_t run, uint64_t owner,
                    std::span<const Version> items, const std::string& value);
  // Returns how many of `items` to store in each row, so that no row is
  // needlessly large.
  StatusOr<size_t> VersionsPerRow(std::span<const Version> items,
                                  size_t encoded_bytes);
  Status PutRow(uint64_t run, const Version& last, const std::string& value);
  Status PutJournal(std::span<const JournalEntry> items);

  const View& view_;
  const Policy& policy_;
  const Revision compacted_;
  Progress* const progress_;
  BlockEncoder encoder_;
  Batch batch_;
  size_t work_ = 0;

  // PutOrHalve tests whether a block can be split in two with little loss of
  // compression. That costs two more compressions, so its outcome is reused.
  // `shared_weight_` is the size, in the units of WeightOf, that the last test
  // chose for blocks with several keys. The next `trusted_blocks_` blocks of
  // the rule with the ID `tried_owner_` get that size without a test.
  size_t shared_weight_ = 0;
  int trusted_blocks_ = 0;
  uint64_t tried_owner_ = 0;

  // `added_` collects the new versions that belong into the stored block
  // `open_` of the run `run_`. If `open_` is empty, they belong after the run's
  // last block.
  uint64_t run_ = kBaseRun;
  std::vector<Version> added_;
  Arena added_bytes_;
  Block<Version> open_;
};

}  // namespace strata::engine::keep
