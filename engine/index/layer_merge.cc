#include "engine/index/layer_merge.h"

namespace strata::engine {
namespace {

// Beyond this many layers, merges come earlier.
constexpr size_t kManyLayers = 10;
// Keys that are left out write nothing, so each counts as this many bytes.
constexpr size_t kMinRecordBytes = 64;
// Searching the key table for a value may read from the disk, so it counts as
// this many bytes toward the size of a step.
constexpr size_t kRowSearchBytes = 512;

// Returns the size, at most `value_bytes`, up to which every value has a copy
// in all of the layers.
size_t CompleteBytes(LayerSpan layers, size_t value_bytes) {
  for (const auto& layer : layers) {
    value_bytes = std::min<size_t>(value_bytes, layer->copies().complete);
  }
  return value_bytes;
}

}  // namespace

LayerMerge::LayerMerge(LayerSpan inputs, Revision swept, size_t value_bytes,
                       RunOutput output, AddValue add_value)
    : inputs_(inputs.begin(), inputs.end()),
      swept_(swept),
      value_bytes_(value_bytes),
      piece_bytes_(output.piece_bytes),
      id_(output.id),
      add_value_(std::move(add_value)),
      cursor_(inputs_, /*reverse=*/false),
      writer_(std::move(output), Total(inputs_).keys,
              static_cast<uint16_t>(add_value_ != nullptr
                                        ? value_bytes
                                        : CompleteBytes(inputs, value_bytes))) {
}

StatusOr<SortedRun::Pointer> LayerMerge::Step() {
  if (!std::exchange(started_, true)) RETURN_IF_ERROR(cursor_.Seek({}));
  const uint64_t begin = writer_.bytes();
  read_bytes_ = 0;
  for (uint64_t keys = 0; cursor_.Valid(); ++keys) {
    if (std::max({writer_.bytes() - begin, keys * kMinRecordBytes,
                  read_bytes_}) > piece_bytes_) {
      return SortedRun::Pointer();
    }
    if (older_left_ == 0) {
      RETURN_IF_ERROR(AddKey());
    } else {
      ASSIGN_OR_RETURN(const KeyState change, TakeChange());
      RETURN_IF_ERROR(writer_.AddOlder(change));
      --older_left_;
    }
    if (older_left_ == 0) RETURN_IF_ERROR(cursor_.Next());
  }
  return writer_.Finish(inputs_.back()->summary().last);
}

StatusOr<SortedRun::Pointer> LayerMerge::Finish() {
  for (;;) {
    StatusOr<SortedRun::Pointer> run = Step();
    if (!run.ok() || *run != nullptr) return run;
  }
}

// Whether the record's value must be read from the key table for a copy. If its
// layer lacks no copies, a value without one is simply too large.
bool LayerMerge::NeedsValue(const KeyRecord& record) const {
  return add_value_ != nullptr && record.live() &&
         record.detail != RowDetail::kValue &&
         record.layer->copies().Lacks(value_bytes_);
}

Status LayerMerge::AddKey() {
  const KeyRecord& newest = cursor_[0];
  if (cursor_.size() == 1 && newest.older == 0 && newest.live() &&
      newest.value.size() <= value_bytes_ && !NeedsValue(newest)) {
    return writer_.Add(newest);
  }
  KeyRecord record = newest;
  record.live_before = cursor_[cursor_.size() - 1].live_before;
  if (NeedsValue(record)) read_bytes_ += kRowSearchBytes + add_value_(&record);
  record.LimitValue(value_bytes_);
  // The changes from the last one at or before swept_ on are kept.
  uint64_t kept = 0;
  for (size_t i = 0; i < cursor_.size(); ++i) {
    ASSIGN_OR_RETURN(const uint64_t old, cursor_[i].CountUpTo(EndOf(swept_)));
    source_ = i;
    change_ = old > 0 ? old - 1 : 0;
    kept += cursor_[i].older + 1 - change_;
    if (old > 0) break;
  }
  ASSIGN_OR_RETURN(const KeyState oldest, cursor_[source_].Change(change_));
  const bool erased = oldest.tombstone() && oldest.id.main < swept_;
  // An erased tombstone stays while it hides a put in a lower layer.
  if (erased && !record.live_before) {
    if (--kept == 0) return Status::Ok();
    ++change_;
  }
  record.older = older_left_ = kept - 1;
  return writer_.Add(record);
}

StatusOr<KeyState> LayerMerge::TakeChange() {
  if (change_ > cursor_[source_].older) {
    --source_;
    change_ = 0;
  }
  return cursor_[source_].Change(change_++);
}

LayerSummary Total(LayerSpan layers) {
  LayerSummary total;
  for (const auto& layer : layers) {
    total.keys += layer->summary().keys;
    total.changes += layer->summary().changes;
    total.live += layer->summary().live;
    total.shadowing += layer->summary().shadowing;
  }
  return total;
}

bool SharesRevision(LayerSpan layers, size_t i) {
  return layers[i]->summary().first <= layers[i - 1]->summary().last;
}

size_t ChooseBySize(LayerSpan layers) {
  // Three newer layers of about the same size reach 2.5, and two do not.
  const double ratio = layers.size() > kManyLayers ? 1 : 2.5;
  uint64_t newer = Total(layers).changes;
  for (size_t i = 0; i + 1 < layers.size(); ++i) {
    const uint64_t own = layers[i]->summary().changes;
    newer -= own;
    if (static_cast<double>(newer) >= ratio * static_cast<double>(own)) {
      return layers.size() - i;
    }
  }
  return 0;
}

size_t ChooseRecent(LayerSpan layers, uint64_t changes) {
  for (size_t count = layers.size(); count > 1; --count) {
    if (Total(layers.last(count)).changes <= 2 * changes) return count;
  }
  return 0;
}

size_t ChooseByGarbage(LayerSpan layers, uint64_t garbage) {
  const LayerSummary total = Total(layers);
  const uint64_t waste = std::max(garbage, total.shadowing);
  return waste > 0 && 2 * waste >= total.changes ? layers.size() : 0;
}

size_t ChooseByCopies(LayerSpan layers, size_t value_bytes) {
  return layers.end() - std::ranges::find_if(layers, [&](const auto& layer) {
           return !layer->copies().Match(value_bytes);
         });
}

}  // namespace strata::engine
