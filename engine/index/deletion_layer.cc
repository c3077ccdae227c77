#include "engine/index/deletion_layer.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace strata::engine {

class DeletionLayer::Cursor final : public LayerCursor {
 public:
  Cursor(const DeletionLayer* layer, bool reverse)
      : layer_(layer), reverse_(reverse) {}

  StatusOr<bool> Seek(std::string_view key) override {
    if (layer_->summary_.last < since_.changed) return false;
    const size_t parts = layer_->parts_.size();
    part_ = parts - layer_->PartsFrom(key).size();
    if (reverse_ && (key.empty() || part_ == parts)) part_ = parts - 1;
    return SeekFromPart(key);
  }

  StatusOr<bool> Next() override {
    ASSIGN_OR_RETURN(const bool valid, keys_->Next());
    if (valid) return Read();
    LeavePart();
    return SeekFromPart({});
  }

 private:
  void LeavePart() { part_ = reverse_ ? part_ - 1 : part_ + 1; }
  StatusOr<bool> SeekFromPart(std::string_view key) {
    for (; part_ < layer_->parts_.size(); LeavePart()) {
      keys_.emplace(layer_->parts_[part_].keys.get(), reverse_);
      ASSIGN_OR_RETURN(const bool valid, keys_->Seek(key));
      if (valid) return Read();
    }
    return false;
  }
  bool Read() {
    record_ = layer_->Tombstone(keys_->key(), keys_->id());
    return true;
  }

  const DeletionLayer* const layer_;
  const bool reverse_;
  size_t part_ = 0;
  std::optional<DeletedKeys::Cursor> keys_;
};

void DeletionLayer::Add(DeletedKeys::Pointer keys) {
  constexpr uint64_t kTombstoneBytes = 16;
  const uint64_t size = keys->size();
  summary_.first = summary_.last = keys->first().main;
  summary_.live -= static_cast<int64_t>(size);
  bytes_ += size * (kTombstoneBytes + keys->begin().size() / 2);
  for (const auto& layer : keys->layers()) {
    if (!std::ranges::contains(sources_, layer.get())) {
      sources_.push_back(layer.get());
    }
  }
  const auto next = parts_.end() - std::ssize(PartsFrom(keys->begin()));
  const uint64_t position = next == parts_.end() ? positions() : next->position;
  for (auto later = next; later != parts_.end(); ++later) {
    later->position += size;
  }
  parts_.insert(next, {std::move(keys), position});
  summary_.keys = summary_.changes = summary_.shadowing = positions() + size;
}

std::span<const DeletionLayer::Part> DeletionLayer::PartsFrom(
    std::string_view key) const {
  const auto ended = [key](const Part& part) {
    return part.keys->end() <= key;
  };
  return {std::ranges::partition_point(parts_, ended), parts_.end()};
}

Status DeletionLayer::damage() const {
  for (const Layer* layer : sources_) RETURN_IF_ERROR(layer->damage());
  return Status::Ok();
}

StatusOr<bool> DeletionLayer::Find(const HashedKey& key, RecordBuffer* buffer,
                                   KeyRecord* record) const {
  const std::span<const Part> parts = PartsFrom(key.key);
  if (parts.empty()) return false;
  const DeletedKeys& keys = *parts.front().keys;
  ASSIGN_OR_RETURN(const bool found, keys.Has(key, buffer, record));
  if (!found) return false;
  ASSIGN_OR_RETURN(const uint64_t rank, keys.RankOf(key.key));
  *record = Tombstone(record->key, keys.IdAt(rank));
  return true;
}

StatusOr<KeyState> DeletionLayer::OlderChange(uint64_t /*older_at*/,
                                              uint64_t /*number*/) const {
  return DataLossError("a deleted range has one change of each key");
}

std::unique_ptr<LayerCursor> DeletionLayer::NewCursor(bool reverse) const {
  return std::make_unique<Cursor>(this, reverse);
}

StatusOr<Layer::Rank> DeletionLayer::RankOf(std::string_view key) const {
  const std::span<const Part> parts = PartsFrom(key);
  if (parts.empty()) return Rank{positions(), summary_.live};
  ASSIGN_OR_RETURN(const uint64_t rank, parts.front().keys->RankOf(key));
  const uint64_t position = parts.front().position + rank;
  return Rank{position, -static_cast<int64_t>(position)};
}

Status DeletionLayer::KeyAt(uint64_t position, std::string* key) const {
  const Part& part =
      *(std::ranges::upper_bound(parts_, position, {}, &Part::position) - 1);
  return part.keys->KeyAt(position - part.position, key);
}

}  // namespace strata::engine
