#include "engine/index/merge_cursor.h"

#include <algorithm>

#include "engine/index/key_slots.h"

namespace strata::engine {

MergeCursor::MergeCursor(LayerSpan layers, bool reverse, Recency since)
    : reverse_(reverse) {
  sources_.reserve(layers.size());
  uint64_t positions = 0;
  for (const auto& layer : layers) {
    sources_.push_back({layer->NewCursor(reverse), sources_.size()});
    sources_.back().cursor->SkipBefore(since);
    sources_.back().cursor->CountFrom(positions);
    positions += layer->positions();
  }
}

inline void MergeCursor::Reorder(size_t i, bool valid) {
  for (; i + 1 < valid_; ++i) {
    const int order = valid ? CompareKeys((*this)[i].key, (*this)[i + 1].key)
                      : reverse_ ? -1
                                 : 1;
    const bool equal = order == 0;
    if (equal ? sources_[i].layer > sources_[i + 1].layer
              : (order < 0) != reverse_) {
      sources_[i].equals_next = equal;
      return;
    }
    sources_[i].cursor.swap(sources_[i + 1].cursor);
    std::swap(sources_[i].layer, sources_[i + 1].layer);
    // If it equals its old successor, the moving source equals or passes both.
    sources_[i].equals_next = equal || sources_[i + 1].equals_next;
  }
  sources_[i].equals_next = false;
  if (!valid) --valid_;
}

inline void MergeCursor::CountMatches() {
  matches_ = std::min<size_t>(1, valid_);
  while (matches_ < valid_ && sources_[matches_ - 1].equals_next) ++matches_;
}

Status MergeCursor::Seek(std::string_view key) {
  matches_ = 0;
  valid_ = sources_.size();
  for (size_t i = valid_; i-- > 0;) {
    ASSIGN_OR_RETURN(const bool valid, sources_[i].cursor->Seek(key));
    Reorder(i, valid);
  }
  CountMatches();
  return Status::Ok();
}

Status MergeCursor::NextOfSeveral() {
  for (size_t i = std::exchange(matches_, 0); i-- > 0;) {
    ASSIGN_OR_RETURN(const bool valid, sources_[i].cursor->Next());
    Reorder(i, valid);
  }
  CountMatches();
  return Status::Ok();
}

Status MergeCursor::Changes(Revision from, Revision to,
                            std::vector<KeyState>* changes) const {
  changes->clear();
  bool complete = false;
  for (size_t i = 0; i < size() && !complete; ++i) {
    ASSIGN_OR_RETURN(uint64_t count, (*this)[i].CountUpTo(EndOf(to)));
    while (count > 0 && !complete) {
      ASSIGN_OR_RETURN(const KeyState change, (*this)[i].Change(--count));
      changes->push_back(change);
      complete = change.id.main <= from;
    }
  }
  std::ranges::reverse(*changes);
  return Status::Ok();
}

}  // namespace strata::engine
