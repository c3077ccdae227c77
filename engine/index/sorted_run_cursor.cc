#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/index/sorted_run_parts.h"
#include "engine/index/walk_ahead.h"

namespace strata::engine {

class SortedRun::Cursor final : public LayerCursor {
 public:
  Cursor(const SortedRun* run, bool reverse)
      : run_(run),
        reverse_(reverse),
        ahead_(run->mapping_.get(), run->bytes_, reverse) {}

  StatusOr<bool> Seek(std::string_view key) override {
    if (std::exchange(walk_ended_, false)) ahead_.Restart();
    earlier_.clear();
    if (run_->footer_.leaves == 0 || run_->summary_.last < since_.changed) {
      return false;
    }
    const bool after = CompareKeys(key, run_->largest_) > 0;
    if (after || key.empty() || CompareKeys(key, run_->smallest_) < 0) {
      if (!key.empty() && after != reverse_) return false;
      return MoveTo(reverse_ ? run_->footer_.leaves - 1 : 0);
    }
    Slot slot;
    if (!run_->Search(key, reverse_ ? kBlockWarmBytes : kCursorWarmBytes,
                      &leaf_, &slot, &buffer_, &record_)) {
      return run_->damage();
    }
    uint64_t number = leaf_.number;
    if (!Skip(&number)) return run_->damage();
    if (number != leaf_.number) return MoveTo(number);
    gap_ = slot.number;
    if (gap_ > kLeafSlots / 2 || reverse_) WarmNextLeaf();
    if (reverse_ || !slot.equal) return Next();
    SetPosition(gap_++);
    return true;
  }

  StatusOr<bool> Next() override {
    if (gap_ == (reverse_ ? 0 : leaf_.size)) return MoveTo(next_leaf());
    if (reverse_) return Previous();
    SetPosition(gap_);
    if (gap_ == leaf_.next) return NextInOrder();
    if (!run_->ReadRecord(&leaf_, gap_++, &buffer_, &record_))
      return run_->damage();
    if (leaf_.next == leaf_.first + 1)
      WarmAfter(leaf_.begin + leaf_.offsets[leaf_.first]);
    return true;
  }

 private:
  // ReadRecord for the slot after the last one read, as in most steps of a
  // scan.
  [[gnu::always_inline]] StatusOr<bool> NextInOrder() {
    const uint16_t offset = leaf_.offsets[gap_];
    if (gap_ == 0 || offset != leaf_.offsets[gap_ - 1]) {
      if (!run_->ReadBlock(leaf_.begin + offset, &leaf_, &buffer_))
        return run_->damage();
      leaf_.first = gap_;
      WarmAfter(leaf_.begin + offset);
    }
    if (!run_->NextRecord(&leaf_, &record_)) return run_->damage();
    record_.live_before = (leaf_.live_before >> gap_ & 1) != 0;
    record_.layer = run_;
    leaf_.next = ++gap_;
    return true;
  }
  // A block can only be decoded forwards, so the records on the way are kept.
  StatusOr<bool> Previous() {
    --gap_;
    if (!earlier_.empty()) {
      record_ = earlier_.back();
      earlier_.pop_back();
      earlier_keys_end_ -= record_.key.size();
      record_.key = {earlier_keys_.data() + earlier_keys_end_,
                     record_.key.size()};
      SetPosition(gap_);
      return true;
    }
    size_t slot = gap_;
    while (slot > 0 && leaf_.offsets[slot - 1] == leaf_.offsets[gap_]) --slot;
    WarmAfter(leaf_.begin + leaf_.offsets[slot]);
    earlier_keys_end_ = 0;
    if (!run_->ReadRecord(&leaf_, slot, &buffer_, &record_))
      return run_->damage();
    for (; slot < gap_; ++slot) {
      const size_t end = earlier_keys_end_ + record_.key.size();
      if (end > earlier_keys_.size()) earlier_keys_.resize(2 * end);
      CopyShort(record_.key,
                &earlier_keys_[std::exchange(earlier_keys_end_, end)]);
      earlier_.push_back(record_);
      if (!run_->NextRecord(&leaf_, &record_)) return run_->damage();
      record_.live_before = (leaf_.live_before >> leaf_.next++ & 1) != 0;
    }
    SetPosition(gap_);
    return true;
  }
  void SetPosition(size_t slot) {
    record_.position = static_cast<uint32_t>(first_position_ +
                                             leaf_.number * kLeafSlots + slot);
  }
  uint64_t next_leaf() const {
    return reverse_ ? uint64_t{leaf_.number} - 1 : uint64_t{leaf_.number} + 1;
  }
  // Called once for each block. A walk's first blocks have been prefetched by
  // its search.
  void WarmAfter(uint64_t offset) const {
    const uint64_t ahead = reverse_
                               ? offset - kCursorWarmBytes
                               : offset + kCursorWarmBytes - kBlockWarmBytes;
    if (ahead < run_->bytes())
      PrefetchLines(&run_->bytes_[ahead], kBlockWarmBytes);
  }
  void WarmNextLeaf() const {
    if (next_leaf() >= run_->footer_.leaves) return;
    PrefetchLines(&run_->bytes_[run_->LeafOffset(next_leaf())], sizeof(Leaf));
  }
  // False for damage.
  bool Skip(uint64_t* number) {
    if (!skips()) return true;
    const uint64_t from = *number;
    if (!run_->FindRecentLeaf(since_, reverse_, number)) return false;
    if (*number != from) ahead_.Restart();
    return true;
  }
  // Moves to the first record of this leaf, or of a later one. No leaf is
  // empty.
  StatusOr<bool> MoveTo(uint64_t number) {
    if (!Skip(&number)) return run_->damage();
    if (number >= run_->footer_.leaves) return false;
    if (!run_->ReadLeaf(number, &leaf_)) return run_->damage();
    gap_ = reverse_ ? leaf_.size : 0;
    ahead_.At(leaf_);
    WarmNextLeaf();
    return Next();
  }

  const SortedRun* const run_;
  const bool reverse_;
  WalkAhead ahead_;
  size_t gap_ = 0;  // the cursor is between this slot and the one before it
  Leaf leaf_;
  RecordBuffer buffer_;
  // In reverse: the records of the block that are before gap_. Their keys are
  // in earlier_keys_, one after the other.
  std::vector<KeyRecord> earlier_;
  std::string earlier_keys_;
  size_t earlier_keys_end_ = 0;
};

std::unique_ptr<LayerCursor> SortedRun::NewCursor(bool reverse) const {
  return std::make_unique<Cursor>(this, reverse);
}

}  // namespace strata::engine
