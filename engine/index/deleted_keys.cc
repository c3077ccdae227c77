#include "engine/index/deleted_keys.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/index/deletion_layer.h"

namespace strata::engine {
namespace {

Status MiscountedKeys() {
  return DataLossError("the key index miscounts the keys of a range");
}

// A key that is after all keys of the layers.
StatusOr<std::string> EndOfKeys(LayerSpan layers) {
  std::string end;
  std::string last;
  for (const auto& layer : layers) {
    if (layer->positions() == 0) continue;
    RETURN_IF_ERROR(layer->KeyAt(layer->positions() - 1, &last));
    end = std::max(end, last);
  }
  return end + '\0';
}

}  // namespace

StatusOr<bool> DeletedKeys::Cursor::Seek(std::string_view key) {
  if (reverse_ && key.empty()) key = keys_->end_;
  key = std::clamp<std::string_view>(key, keys_->begin_, keys_->end_);
  ASSIGN_OR_RETURN(rank_, keys_->RankOf(key));
  if (reverse_) --rank_;
  if (rank_ >= keys_->size_) return false;
  RETURN_IF_ERROR(merged_.Seek(key));
  return SkipMissing();
}

StatusOr<bool> DeletedKeys::Cursor::Next() {
  rank_ = reverse_ ? rank_ - 1 : rank_ + 1;
  if (rank_ >= keys_->size_) return false;
  RETURN_IF_ERROR(merged_.Next());
  return SkipMissing();
}

StatusOr<bool> DeletedKeys::Cursor::SkipMissing() {
  while (merged_.Valid() && !merged_[0].live()) RETURN_IF_ERROR(merged_.Next());
  if (!merged_.Valid()) return MiscountedKeys();
  if (rank_ + 1 == keys_->size_ && key() >= keys_->end_) {
    return MiscountedKeys();
  }
  return true;
}

StatusOr<std::vector<DeletedKeys::Pointer>> DeletedKeys::Select(
    LayerSpan layers, std::string_view begin, std::string_view end,
    ChangeId first) {
  using Interval = std::pair<std::string, std::string>;
  std::vector<Interval> open = {Interval(begin, end)};
  if (end.empty()) {
    ASSIGN_OR_RETURN(open[0].second, EndOfKeys(layers));
  }
  std::vector<DeletedKeys> parts;
  Layers above;  // the newest first
  const auto add = [&](const std::string& from, const std::string& to) {
    DeletedKeys& part = parts.emplace_back();
    part.begin_ = from;
    part.end_ = to;
    part.layers_.assign(above.rbegin(), above.rend());
  };
  for (const auto& layer : layers | std::views::reverse) {
    const auto* deletion = dynamic_cast<const DeletionLayer*>(layer.get());
    if (deletion == nullptr) {
      above.push_back(layer);
      continue;
    }
    for (auto& [from, to] : std::exchange(open, {})) {
      for (const auto& part : deletion->PartsFrom(from)) {
        const DeletedKeys& earlier = *part.keys;
        if (from >= to || earlier.begin_ >= to) break;
        if (from < earlier.begin_) open.emplace_back(from, earlier.begin_);
        add(std::max(from, earlier.begin_), std::min(to, earlier.end_));
        from = earlier.end_;
      }
      if (from < to) open.emplace_back(std::move(from), std::move(to));
    }
  }
  for (const auto& [from, to] : open) add(from, to);
  std::ranges::sort(parts, {}, &DeletedKeys::begin_);
  std::vector<Pointer> selected;
  for (DeletedKeys& part : parts) {
    RETURN_IF_ERROR(part.Measure());
    if (part.size_ == 0) continue;
    RETURN_IF_ERROR(part.ForEach([](std::string_view /*key*/) {}));
    CHECK_LT(first.sub + part.size_, UINT32_MAX);
    part.first_ = first;
    first = part.IdAt(part.size_);
    selected.push_back(std::make_shared<DeletedKeys>(std::move(part)));
  }
  return selected;
}

Status DeletedKeys::Measure() {
  if (begin_ >= end_) return Status::Ok();
  int64_t live = 0;
  for (auto& layer : std::exchange(layers_, {})) {
    ASSIGN_OR_RETURN(const Layer::Rank low, layer->RankOf(begin_));
    ASSIGN_OR_RETURN(const Layer::Rank high, layer->RankOf(end_));
    if (low.position == high.position) continue;
    live_before_ += low.live;
    live += high.live - low.live;
    layers_.push_back(std::move(layer));
  }
  if (live < 0) return MiscountedKeys();
  size_ = static_cast<uint64_t>(live);
  return Status::Ok();
}

StatusOr<bool> DeletedKeys::Has(const HashedKey& key, RecordBuffer* buffer,
                                KeyRecord* record) const {
  if (key.key < begin_ || key.key >= end_) return false;
  for (const auto& layer : layers_ | std::views::reverse) {
    ASSIGN_OR_RETURN(const bool found, layer->Find(key, buffer, record));
    if (found) return record->live();
  }
  return false;
}

StatusOr<uint64_t> DeletedKeys::RankOf(std::string_view key) const {
  if (key <= begin_) return uint64_t{0};
  if (key >= end_) return size_;
  int64_t live = -live_before_;
  for (const auto& layer : layers_) {
    ASSIGN_OR_RETURN(const Layer::Rank rank, layer->RankOf(key));
    live += rank.live;
  }
  return static_cast<uint64_t>(live);
}

// It is the greatest key of any layer that has no more keys before it.
Status DeletedKeys::KeyAt(uint64_t rank, std::string* key) const {
  key->clear();
  std::string probe;
  for (const auto& layer : layers_) {
    for (uint64_t low = 0, high = layer->positions(); low < high;) {
      const uint64_t middle = (low + high) / 2;
      RETURN_IF_ERROR(layer->KeyAt(middle, &probe));
      ASSIGN_OR_RETURN(const uint64_t before, RankOf(probe));
      if (before > rank) {
        high = middle;
        continue;
      }
      low = middle + 1;
      if (probe > *key) key->swap(probe);
    }
  }
  return Status::Ok();
}

}  // namespace strata::engine
