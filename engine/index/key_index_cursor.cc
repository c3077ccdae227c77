// Walking the key index in key order.

#include <algorithm>

#include "base/memory.h"
#include "engine/index/key_index_nodes.h"

namespace strata::engine {

KeyIndex::Cursor KeyIndex::LowerBound(std::string_view key, ReadAt at) const {
  Cursor cursor(this, at);
  cursor.Seek(key);
  if (!cursor.Valid()) return cursor;
  if (cursor.slot_ < cursor.leaf_->size()) {
    cursor.MoveTo(cursor.leaf_, cursor.slot_);
  } else {
    cursor.MoveTo(cursor.leaf_->next, 0);
  }
  return cursor;
}

KeyIndex::Cursor KeyIndex::Before(std::string_view key, ReadAt at) const {
  Cursor cursor(this, at);
  cursor.Seek(key);
  if (cursor.Valid()) cursor.Prev();
  return cursor;
}

KeyIndex::Cursor KeyIndex::First(ReadAt at) const {
  return LowerBound(std::string_view(), at);
}

KeyIndex::Cursor KeyIndex::Last(ReadAt at) const {
  const Node* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* inner = static_cast<const Inner*>(node);
    node = inner->children[inner->size() - 1];
  }
  auto* leaf = static_cast<const Leaf*>(node);
  Cursor cursor(this, at);
  if (leaf->size() > 0) cursor.MoveTo(leaf, leaf->size() - 1);
  return cursor;
}

const KeyRecord& KeyIndex::Cursor::operator*() const {
  return *leaf_->record(slot_);
}

void KeyIndex::Cursor::Seek(std::string_view key) {
  Path path;
  Verifier verifier(index_);
  const Leaf* const leaf = index_->Descend(key, &path);
  bool found;
  slot_ = leaf->LowerBound(key, &found, &verifier);
  leaf_ = verifier.ok() ? leaf : nullptr;
  status_ = verifier.status();
}

void KeyIndex::Cursor::MoveTo(const Leaf* leaf, size_t slot) {
  Verifier verifier(index_);
  if (leaf != nullptr && (leaf == leaf_ || verifier.Header(*leaf))) {
    verifier.Record(leaf->record(slot), at_);
  }
  leaf_ = verifier.ok() ? leaf : nullptr;
  slot_ = slot;
  if (!verifier.ok()) status_ = verifier.status();
}

void KeyIndex::Cursor::Step(const Leaf* leaf, size_t slot, Leaf* Leaf::*ahead) {
  // Of a leaf with long keys or histories, a walk reads only a part.
  constexpr size_t kPackedBytes = 4 << 10;
  if (leaf != nullptr && leaf != prefetched_) {
    prefetched_ = leaf;
    const bool packed = leaf->packed != nullptr;
    PrefetchLines(leaf->*ahead, packed ? sizeof(Leaf) : sizeof(OpenLeaf));
    if (packed) {
      PrefetchLines(leaf->packed,
                    std::min<size_t>(leaf->search_bytes, kPackedBytes));
    }
    leaf->WarmOwnRecords();
  }
  MoveTo(leaf, slot);
}

void KeyIndex::Cursor::Next() {
  if (slot_ + 1 < leaf_->size()) return Step(leaf_, slot_ + 1, &Leaf::next);
  Step(leaf_->next, 0, &Leaf::next);
}

void KeyIndex::Cursor::Prev() {
  if (slot_ > 0) return Step(leaf_, slot_ - 1, &Leaf::prev);
  const Leaf* const before = leaf_->prev;
  Step(before, before == nullptr ? 0 : before->size() - 1, &Leaf::prev);
}

}  // namespace strata::engine
