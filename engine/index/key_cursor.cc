#include "engine/index/key_cursor.h"

#include <bit>
#include <optional>
#include <string>

namespace strata::engine {
namespace {

// Fewer deleted keys are quicker to step over than to skip.
constexpr uint64_t kSkipKeys = 32;
// A head is remembered, or extended, after this many steps.
constexpr uint64_t kRememberedSteps = 8;

}  // namespace

Status KeyCursor::Resolve() {
  record_ = nullptr;
  for (size_t i = 0; i < merged_.size(); ++i) {
    const KeyRecord* record = &merged_[i];
    if (record->newest.id > at_) {
      rewound_ = *record;
      ASSIGN_OR_RETURN(const bool old_enough, rewound_.Rewind(at_));
      if (!old_enough) continue;
      record = &rewound_;
    }
    if (record->live()) record_ = record;
    break;
  }
  missing_ = record_ == nullptr ? missing_ + 1 : 0;
  return Status::Ok();
}

Status KeyCursor::Seek(std::string_view key) {
  missing_ = 0;
  RETURN_IF_ERROR(merged_.Seek(key));
  RETURN_IF_ERROR(Resolve());
  in_head_ = remembers_ && record_ == nullptr;
  head_steps_ = 0;
  return Status::Ok();
}

Status KeyCursor::NextAfterMissing() {
  return in_head_ ? NextInHead() : PassMissing();
}

Status KeyCursor::NextInHead() {
  EmptyStretches* const stretches = index_.empty_stretches();
  const bool first = head_steps_++ == 0;
  if (first && stretches->Find(key(), at_, &head_begin_, &head_end_)) {
    RETURN_IF_ERROR(merged_.Seek(head_end_));
    RETURN_IF_ERROR(Resolve());
  } else {
    if (first) head_begin_ = key();
    RETURN_IF_ERROR(PassMissing());
  }
  in_head_ = record_ == nullptr;
  // The caller may stop before the head ends.
  if (Valid() && head_steps_ >= kRememberedSteps &&
      (!in_head_ || std::has_single_bit(head_steps_)) &&
      at_ >= EndOf(index_.newest())) {
    stretches->Remember(head_begin_, key(), index_.newest());
  }
  return Status::Ok();
}

Status KeyCursor::PassMissing() {
  // Attempts that skip nothing become rarer.
  const bool skips = missing_ >= kSkipKeys && std::has_single_bit(missing_);
  RETURN_IF_ERROR(skips ? SkipDeleted() : merged_.Next());
  return Resolve();
}

// If equally many keys exist before two keys, none exists between them. This
// finds the farthest such key in the current key's layer, by bisection.
Status KeyCursor::SkipDeleted() {
  const std::string_view from = key();
  const Layer& layer = *merged_[0].layer;
  ASSIGN_OR_RETURN(const std::optional<std::string> bound,
                   index_.NextMiscounted(from, reverse_, at_));
  ASSIGN_OR_RETURN(const int64_t live, index_.LiveBefore(from, at_.main));
  ASSIGN_OR_RETURN(const Layer::Rank rank, layer.RankOf(from));
  const uint64_t left =
      reverse_ ? rank.position : layer.positions() - 1 - rank.position;
  std::string target;
  std::string probe;
  // The distance `good` can be skipped, and `bad` cannot. The first two probes
  // settle the common cases: a short stretch, and the rest of the layer.
  uint64_t good = 0;
  for (uint64_t bad = left + 1; bad - good > kSkipKeys;) {
    const uint64_t distance = good == 0    ? kSkipKeys
                              : bad > left ? left
                                           : (good + bad) / 2;
    RETURN_IF_ERROR(layer.KeyAt(
        reverse_ ? rank.position - distance : rank.position + distance,
        &probe));
    ASSIGN_OR_RETURN(const int64_t live_there,
                     index_.LiveBefore(probe, at_.main));
    const bool exact = !bound || (reverse_ ? probe > *bound : probe <= *bound);
    if (exact && live_there == live) {
      good = distance;
      target.swap(probe);
    } else {
      bad = distance;
    }
  }
  if (target.empty()) return merged_.Next();
  missing_ = 0;
  return merged_.Seek(target);
}

}  // namespace strata::engine
