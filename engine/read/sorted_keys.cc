#include "engine/read/sorted_keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"

namespace strata::engine {

SortedKeys::SortedKeys(SortTarget target, SortOrder order, int64_t limit,
                       const ReadState* state)
    : target_(target),
      descend_(order == SortOrder::kDescend),
      limit_(limit <= 0 ? SIZE_MAX : static_cast<size_t>(limit)),
      state_(state) {
  CHECK(target != SortTarget::kKey) << "the walk goes in that order";
}

Status SortedKeys::Fill(const KeyState& key, Row* row) const {
  row->key = key;
  switch (target_) {
    case SortTarget::kVersion:
      row->number = key.version;
      break;
    case SortTarget::kCreate:
      row->number = key.create_revision.value();
      break;
    case SortTarget::kMod:
      row->number = key.id.main.value();
      break;
    case SortTarget::kValue:
      return ReadValue(row);
    case SortTarget::kKey:
      break;
  }
  return Status::Ok();
}

// A view that copies values keeps them, so each is read through its own fork.
Status SortedKeys::ReadValue(Row* row) const {
  std::optional<ReadState> forked;
  if (auto fork = state_->view->Fork()) {
    forked.emplace(*state_).view = std::move(fork);
  }
  const ReadState& state = forked.has_value() ? *forked : *state_;
  ASSIGN_OR_RETURN(const std::string_view bytes, state.Value(row->key));
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(bytes));
  row->value = kv.value;
  if (forked.has_value()) {
    row->copy = std::make_unique_for_overwrite<char[]>(kv.value.size());
    std::ranges::copy(kv.value, row->copy.get());
    row->value = {row->copy.get(), kv.value.size()};
  }
  return Status::Ok();
}

bool SortedKeys::Before(const Row& a, const Row& b) const {
  if (a.number != b.number) return (a.number < b.number) != descend_;
  const int order = a.value.compare(b.value);
  if (order != 0) return (order < 0) != descend_;
  return a.turn < b.turn;
}

Status SortedKeys::Add(const KeyState& key) {
  const auto before = [this](const Row& a, const Row& b) {
    return Before(a, b);
  };
  Row row;
  RETURN_IF_ERROR(Fill(key, &row));
  row.turn = added_++;
  if (rows_.size() < limit_) {
    if (row.copy != nullptr) copied_bytes_ += row.value.size();
    rows_.push_back(std::move(row));
    if (rows_.size() == limit_) {
      std::make_heap(rows_.begin(), rows_.end(), before);
    }
  } else if (Before(row, rows_.front())) {
    std::pop_heap(rows_.begin(), rows_.end(), before);
    Row& worst = rows_.back();
    if (worst.copy != nullptr) copied_bytes_ -= worst.value.size();
    if (row.copy != nullptr) copied_bytes_ += row.value.size();
    worst = std::move(row);
    std::push_heap(rows_.begin(), rows_.end(), before);
  }
  return Status::Ok();
}

std::vector<KeyState> SortedKeys::Take() {
  std::sort(rows_.begin(), rows_.end(),
            [this](const Row& a, const Row& b) { return Before(a, b); });
  std::vector<KeyState> keys;
  keys.reserve(rows_.size());
  for (const Row& row : rows_) keys.push_back(row.key);
  rows_ = std::vector<Row>();
  copied_bytes_ = 0;
  return keys;
}

}  // namespace strata::engine
