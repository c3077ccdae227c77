#ifndef STRATA_ENGINE_KEEP_EDITOR_H_
#define STRATA_ENGINE_KEEP_EDITOR_H_

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/arena.h"
#include "engine/backend.h"
#include "engine/keep/blocks.h"

namespace strata::engine::keep {

// Builds one commit to Table::kKept, and keeps the sizes in `progress` true. It
// does not see its own changes, so it may replace each block only once. Used by
// one thread; unusable after an error.
class Editor {
 public:
  // `compacted` goes with `policy`. The pointers outlive this object.
  Editor(const View* view, const Policy* policy, Revision compacted,
         Progress* progress)
      : view_(*view),
        policy_(*policy),
        compacted_(compacted),
        progress_(progress) {}

  // Whether versions of `key` can follow those that were added.
  bool Accepts(std::string_view key) const;
  // Copies `version`. REQUIRES: it follows the last one, of the same run
  Status AddVersion(uint64_t run, Version version);
  // REQUIRES: they follow all others; at most one call
  Status AppendToJournal(std::vector<JournalEntry> entries);

  // Replace a block by some of its items.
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
  // The last call. The batch lacks `progress`.
  StatusOr<Batch> Finish();

 private:
  static constexpr size_t kWorkMax = 16 << 20;

  Status MergeAdded();
  Status PutVersions(uint64_t run, std::span<const Version> items);
  // `value` is their encoding. Stores smaller blocks if that costs little.
  Status PutOrHalve(uint64_t run, uint64_t owner,
                    std::span<const Version> items, const std::string& value);
  // How many of them to store in each row, so that no row is needlessly large.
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

  // What the last attempt to halve a block has shown: the weight of a block of
  // several keys. It holds for this many more blocks of that owner.
  size_t shared_weight_ = 0;
  int trusted_blocks_ = 0;
  uint64_t tried_owner_ = 0;

  // The versions that belong into `open_`, or after the last block if it is
  // empty.
  uint64_t run_ = kBaseRun;
  std::vector<Version> added_;
  Arena added_bytes_;
  Block<Version> open_;
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_EDITOR_H_
