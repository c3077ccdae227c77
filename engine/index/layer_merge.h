#pragma once

#include <functional>
#include <vector>

#include "engine/index/merge_cursor.h"
#include "engine/index/run_writer.h"

namespace strata::engine {

// Writes adjacent, frozen layers as one run, in steps and without a lock. It
// leaves out the changes that a compaction at `swept` has erased, and values
// longer than `value_bytes`. Used by one thread; unusable after an error.
class LayerMerge {
 public:
  // Gives a record its value from the key table, if it can. The value must last
  // until Step returns. Returns the number of bytes that it has read.
  using AddValue = std::function<size_t(KeyRecord*)>;

  // With `add_value`, the new run also gets the copies of values that the
  // inputs lack.
  // REQUIRES: !inputs.empty()
  LayerMerge(LayerSpan inputs, Revision swept, size_t value_bytes,
             RunOutput output, AddValue add_value = nullptr);

  // Writes about one piece. Returns the run when it is complete, else null.
  StatusOr<SortedRun::Pointer> Step();
  // Takes all remaining steps.
  StatusOr<SortedRun::Pointer> Finish();

  const Layers& inputs() const { return inputs_; }
  uint64_t id() const { return id_; }

 private:
  Status AddKey();
  bool NeedsValue(const KeyRecord& record) const;
  // Returns the next change of the current key, and moves past it.
  StatusOr<KeyState> TakeChange();

  const Layers inputs_;
  const Revision swept_;
  const size_t value_bytes_;
  const size_t piece_bytes_;
  const uint64_t id_;
  const AddValue add_value_;
  MergeCursor cursor_;
  RunWriter writer_;
  bool started_ = false;
  uint64_t read_bytes_ = 0;  // what add_value_ has read in this step
  // The current key's older changes that remain to be written, and the next
  // one's record in cursor_ and number there.
  uint64_t older_left_ = 0;
  size_t source_ = 0;
  uint64_t change_ = 0;
};

// The sum of the counts in the layers' summaries.
LayerSummary Total(LayerSpan layers);

// Whether the layers before and from `i` on have changes of the same revision.
// REQUIRES: 0 < i < layers.size()
bool SharesRevision(LayerSpan layers, size_t i);

// Each of these returns how many of the newest layers to merge; 0 for none.

// Merges a layer once the newer ones are a few times as large. So a change is
// rewritten once for each fourfold growth, and the layers stay few.
size_t ChooseBySize(LayerSpan layers);
// Merges as much as has at most twice `changes`, the number of recent changes.
// That speeds up reads at a constant cost per change.
size_t ChooseRecent(LayerSpan layers, uint64_t changes);
// Merges all once half of the changes are overwritten values or `garbage`,
// changes that compactions have erased.
size_t ChooseByGarbage(LayerSpan layers, uint64_t garbage);
// Merges the oldest layer whose copies of values do not match the limit
// `value_bytes`, and all newer layers.
size_t ChooseByCopies(LayerSpan layers, size_t value_bytes);

}  // namespace strata::engine
