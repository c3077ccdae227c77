#include "engine/index/key_index.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"
#include "engine/index/key_index_nodes.h"

namespace strata::engine {

namespace {

// The shortest text with left < text <= right.
std::string_view Between(std::string_view left, std::string_view right) {
  size_t i = 0;
  while (i < left.size() && left[i] == right[i]) ++i;
  return right.substr(0, i + 1);
}

uint64_t BitsBelow(size_t bit) {
  return bit >= 64 ? ~uint64_t{0} : (uint64_t{1} << bit) - 1;
}

}  // namespace

KeyIndex::KeyIndex() : root_(new OpenLeaf) { static_assert(kFanout <= 64); }

KeyIndex::~KeyIndex() { DeleteNode(root_, 0); }

void KeyIndex::DeleteNode(Node* node, size_t level) {
  if (level == height_) {
    auto* leaf = static_cast<Leaf*>(node);
    DeleteRecords(*leaf);
    return DeleteLeaf(leaf);
  }
  auto* inner = static_cast<Inner*>(node);
  for (size_t i = 0; i < inner->size(); ++i) {
    DeleteNode(inner->children[i], level + 1);
    if (i > 0) Separator::Delete(inner->separators[i - 1]);
  }
  delete inner;
}

void KeyIndex::DeleteLeaf(Leaf* leaf) {
  if (leaf->packed != nullptr) {
    delete leaf;
  } else {
    delete static_cast<OpenLeaf*>(leaf);
  }
}

void KeyIndex::Swap(KeyIndex* other) {
  std::swap(root_, other->root_);
  std::swap(height_, other->height_);
  std::swap(root_live_, other->root_live_);
  std::swap(size_, other->size_);
  std::swap(changes_, other->changes_);
  std::swap(newest_, other->newest_);
  std::swap(compacted_, other->compacted_);
  std::swap(kept_tombstone_, other->kept_tombstone_);
  std::swap(files_, other->files_);
  damaged_at_ = other->damaged_at_.exchange(damaged_at_);
}

void KeyIndex::DeleteRecord(const KeyRecord* record) {
  if (!InFile(record)) KeyRecord::Delete(const_cast<KeyRecord*>(record));
}

// Does not touch the file.
void KeyIndex::DeleteRecords(const Leaf& leaf) {
  for (int i = 0; i < std::popcount(leaf.patched); ++i) {
    KeyRecord::Delete(leaf.patches[i]);
  }
  if (leaf.packed != nullptr) return;
  for (size_t i = 0; i < leaf.size(); ++i) DeleteRecord(leaf.record(i));
}

// --- searching ---

KeyIndex::Leaf* KeyIndex::Descend(std::string_view key, Path* path) const {
  Node* node = root_;
  path->depth = height_;
  for (size_t level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(node);
    PrefetchLines(inner->children, sizeof(inner->children));
    const size_t slot = inner->separators.UpperBound(key);
    path->nodes[level] = inner;
    path->slots[level] = slot;
    node = inner->children[slot];
  }
  return static_cast<Leaf*>(node);
}

std::string_view KeyIndex::KeyOfNextLeaf(const Path& path) {
  size_t level = path.depth;
  do {
    CHECK_GT(level, 0u);
    --level;
  } while (path.slots[level] + 1 == path.nodes[level]->size());
  return path.nodes[level]->separators[path.slots[level]]->key();
}

StatusOr<const KeyRecord*> KeyIndex::Find(std::string_view key,
                                          ReadAt at) const {
  Path path;
  Verifier verifier(this);
  const Leaf* leaf = Descend(key, &path);
  if (path.depth > 0 && !files_.empty()) {
    const size_t level = path.depth - 1;
    auto& hint = path.nodes[level]->packed_hints[path.slots[level]];
    const PackedLeaf* const hinted = hint.load(std::memory_order_relaxed);
    if (hinted != nullptr) hinted->WarmHeads();
    if (hinted != leaf->packed) {
      hint.store(leaf->packed, std::memory_order_relaxed);
    }
  }
  const size_t slot = leaf->Find(key, &verifier);
  const KeyRecord* const record =
      slot == PackedLeaf::kNowhere ? nullptr : leaf->record(slot);
  if (record != nullptr) verifier.Record(record, at);
  RETURN_IF_ERROR(verifier.status());
  return record;
}

StatusOr<std::optional<KeyState>> KeyIndex::Get(std::string_view key,
                                                Revision at) const {
  ASSIGN_OR_RETURN(const KeyRecord* const record, Find(key, at));
  return record == nullptr ? std::nullopt : record->history.Get(at);
}

StatusOr<uint64_t> KeyIndex::LiveBefore(std::string_view key) const {
  Path path;
  Verifier verifier(this);
  const Leaf* leaf = Descend(key, &path);
  bool found;
  const size_t slot = leaf->LowerBound(key, &found, &verifier);
  RETURN_IF_ERROR(verifier.status());
  uint64_t live = std::popcount(leaf->live & BitsBelow(slot));
  for (size_t level = 0; level < path.depth; ++level) {
    const Inner* inner = path.nodes[level];
    for (size_t i = 0; i < path.slots[level]; ++i) live += inner->live[i];
  }
  return live;
}

StatusOr<uint64_t> KeyIndex::CountLive(const KeyRange& range) const {
  if (range.single()) {
    ASSIGN_OR_RETURN(const KeyRecord* const record, Find(range.key, newest_));
    return uint64_t{record != nullptr && record->history.live()};
  }
  ASSIGN_OR_RETURN(const uint64_t before, LiveBefore(range.key));
  if (range.open_ended()) return root_live_ - before;
  ASSIGN_OR_RETURN(const uint64_t end, LiveBefore(range.end));
  return end > before ? end - before : 0;
}

// --- growing ---

StatusOr<KeyState> KeyIndex::Put(std::string_view key, ChangeId id,
                                 const Encode& encode) {
  Path path;
  Leaf* leaf;
  size_t slot;
  ASSIGN_OR_RETURN(KeyRecord* const record,
                   FindOrAdd(key, &path, &leaf, &slot));
  newest_ = id.main;
  KeyState state = record->history.Put(id);
  if (encode != nullptr) state.checksum = encode(state);
  record->history.SetChecksum(state.checksum);
  CountChange(leaf, slot, path);
  return state;
}

Status KeyIndex::Delete(std::string_view key, ChangeId id) {
  Path path;
  Leaf* leaf;
  size_t slot;
  ASSIGN_OR_RETURN(KeyRecord* const record,
                   FindOrAdd(key, &path, &leaf, &slot));
  CHECK(!record->history.empty()) << "delete of a key that is not known";
  newest_ = std::max(newest_, id.main);
  record->history.Delete(id);
  CountChange(leaf, slot, path);
  return Status::Ok();
}

Status KeyIndex::Restore(std::string_view key, const KeyState& state) {
  Path path;
  Leaf* leaf;
  size_t slot;
  ASSIGN_OR_RETURN(KeyRecord* const record,
                   FindOrAdd(key, &path, &leaf, &slot));
  newest_ = std::max(newest_, state.id.main);
  if (record->history.empty()) {
    record->history.Restore(state.id, state.create_revision, state.version);
  } else {
    record->history.Put(state.id);
  }
  record->history.SetChecksum(state.checksum);
  CountChange(leaf, slot, path);
  return Status::Ok();
}

StatusOr<bool> KeyIndex::RestoreTombstone(std::string_view key, ChangeId id) {
  newest_ = std::max(newest_, id.main);
  ASSIGN_OR_RETURN(const KeyRecord* const known, Find(key, newest_));
  if (known != nullptr) {
    if (!known->history.live()) return false;
    RETURN_IF_ERROR(Delete(key, id));
    return true;
  }
  Path path;
  Leaf* leaf;
  size_t slot;
  ASSIGN_OR_RETURN(KeyRecord* const record,
                   FindOrAdd(key, &path, &leaf, &slot));
  record->history.RestoreTombstone(id);
  return true;
}

StatusOr<KeyRecord*> KeyIndex::FindOrAdd(std::string_view key, Path* path,
                                         Leaf** leaf, size_t* slot) {
  Verifier verifier(this);
  *leaf = Descend(key, path);
  // Inserting a key touches most of an open leaf: wait for memory only once.
  PrefetchLines(*leaf, sizeof(OpenLeaf));
  bool found = false;
  const bool packed = (*leaf)->packed != nullptr;
  if (packed) {
    *slot = (*leaf)->Find(key, &verifier);
    found = *slot != PackedLeaf::kNowhere;
  }
  if (!found) *slot = (*leaf)->LowerBound(key, &found, &verifier);
  if (found) verifier.Record((*leaf)->record(*slot), std::nullopt);
  RETURN_IF_ERROR(verifier.status());
  if (!found) return Add(key, path, leaf, slot);
  return packed ? (*leaf)->Patch(*slot) : Own(Open(*leaf, *path), *slot);
}

// Inserts a new key at `*slot`, which a search has returned.
StatusOr<KeyRecord*> KeyIndex::Add(std::string_view key, Path* path,
                                   Leaf** leaf, size_t* slot) {
  Verifier verifier(this);
  OpenLeaf* open = Open(*leaf, *path);
  // A split, or a shorter common prefix, reads all keys.
  if (open->records.full() || !open->records.SharesPrefix(key, verifier)) {
    verifier.All(*open);
  }
  RETURN_IF_ERROR(verifier.status());
  if (open->records.full()) {
    SplitLeaf(open, *slot, key, *path);
    open = Open(Descend(key, path), *path);
    bool found;
    *slot = open->records.LowerBound(key, &found, PlainKey());
  }
  *leaf = open;
  KeyRecord* record = KeyRecord::New(key);
  open->records.Insert(*slot, record);
  const uint64_t below = open->live & BitsBelow(*slot);
  open->live = below | (open->live & ~BitsBelow(*slot)) << 1;
  ++size_;
  return record;
}

void KeyIndex::CountChange(Leaf* leaf, size_t slot, const Path& path) {
  ++changes_;
  const uint64_t bit = uint64_t{1} << slot;
  const bool now = leaf->record(slot)->history.live();
  if (now == ((leaf->live & bit) != 0)) return;
  leaf->live ^= bit;
  const uint64_t change = now ? 1 : ~uint64_t{0};
  for (size_t level = 0; level < path.depth; ++level) {
    path.nodes[level]->live[path.slots[level]] += change;
  }
  root_live_ += change;
}

// Makes room where `key` belongs, which is at `slot`. Keys that come in order
// leave full leaves behind.
void KeyIndex::SplitLeaf(OpenLeaf* leaf, size_t slot, std::string_view key,
                         const Path& path) {
  const bool append = slot == kFanout && leaf->next == nullptr;
  const size_t from = append ? kFanout : kFanout / 2;
  auto* right = new OpenLeaf;
  auto* separator =
      Separator::New(Between(leaf->records[from - 1]->key(),
                             append ? key : leaf->records[from]->key()));
  leaf->records.MoveTail(from, &right->records);
  right->live = append ? 0 : leaf->live >> from;
  leaf->live &= BitsBelow(from);
  right->changed = true;
  right->file_leaf = leaf->file_leaf;
  right->file_id = leaf->file_id;
  right->next = leaf->next;
  right->prev = leaf;
  if (leaf->next != nullptr) leaf->next->prev = right;
  leaf->next = right;
  AddChild(path, path.depth, separator, right, std::popcount(right->live));
}

// Inserts `child` to the right of the path's node at `level`, from which it was
// split. Invalidates the path.
void KeyIndex::AddChild(const Path& path, size_t level, Separator* separator,
                        Node* child, uint64_t child_live) {
  if (level == 0) return GrowRoot(separator, child, child_live);
  Inner* parent = path.nodes[level - 1];
  size_t slot = path.slots[level - 1];
  parent->live[slot] -= child_live;
  if (parent->size() == kFanout) {
    constexpr size_t kHalf = kFanout / 2;
    auto* right = new Inner;
    parent->separators.MoveTail(kHalf, &right->separators);
    Separator* middle = parent->separators[kHalf - 1];
    parent->separators.Erase(kHalf - 1);
    std::copy(parent->children + kHalf, parent->children + kFanout,
              right->children);
    std::copy(parent->live + kHalf, parent->live + kFanout, right->live);
    uint64_t right_live = 0;
    for (size_t i = 0; i < kHalf; ++i) right_live += right->live[i];
    const bool goes_right = slot >= kHalf;
    // The new child's keys are in neither count yet.
    AddChild(path, level - 1, middle, right,
             right_live + (goes_right ? child_live : 0));
    if (goes_right) {
      parent = right;
      slot -= kHalf;
    }
  }
  const size_t size = parent->size();
  std::copy_backward(parent->children + slot + 1, parent->children + size,
                     parent->children + size + 1);
  std::copy_backward(parent->live + slot + 1, parent->live + size,
                     parent->live + size + 1);
  parent->children[slot + 1] = child;
  parent->live[slot + 1] = child_live;
  parent->separators.Insert(slot, separator);
}

void KeyIndex::GrowRoot(Separator* separator, Node* child,
                        uint64_t child_live) {
  CHECK_LT(height_, kMaxDepth);
  auto* root = new Inner;
  root->children[0] = root_;
  root->live[0] = root_live_ - child_live;
  root->children[1] = child;
  root->live[1] = child_live;
  root->separators.Insert(0, separator);
  root_ = root;
  ++height_;
}

// --- compaction ---

StatusOr<bool> KeyIndex::CompactStep(Revision at, bool keep_tombstone,
                                     size_t max_keys, std::string* resume,
                                     std::vector<RemovedChange>* removed) {
  size_t keys = 0;
  while (keys < max_keys) {
    Path path;
    Leaf* const leaf = Descend(*resume, &path);
    if (!leaf->settled) {
      ReadAhead(*leaf);
      Verifier verifier(this);
      if (!verifier.All(*leaf)) return verifier.status();
    }
    const uint64_t emptied =
        CompactRecords(*leaf, *resume, at, keep_tombstone, removed);
    const bool end = leaf->next == nullptr;
    if (!end) *resume = KeyOfNextLeaf(path);
    keys += leaf->settled ? 1 : leaf->size();
    if (emptied != 0 || leaf->packed == nullptr) {
      OpenLeaf* const open = Open(leaf, path);
      EraseRecords(open, emptied);
      RETURN_IF_ERROR(TidyLeaf(open, path));
    }
    if (!end) continue;
    if (at > compacted_ || (at == compacted_ && !keep_tombstone)) {
      compacted_ = at;
      kept_tombstone_ = keep_tombstone;
    }
    return true;
  }
  return false;
}

// Returns a bit for each record of which nothing is left. The keys before
// `from` are done already: TidyLeaf has merged their leaf with the next.
// REQUIRES: the leaf is verified, or settled
uint64_t KeyIndex::CompactRecords(const Leaf& leaf, std::string_view from,
                                  Revision at, bool keep_tombstone,
                                  std::vector<RemovedChange>* removed) {
  if (leaf.settled) return 0;
  uint64_t emptied = 0;
  size_t first = 0;
  while (first < leaf.size() && leaf.record(first)->key() < from) ++first;
  for (size_t i = first; i < leaf.size(); ++i) {
    const KeyRecord* const record = leaf.record(i);
    const size_t count = record->history.CountForgettable(at, keep_tombstone);
    if (count == 0) continue;
    record->history.List(CountRemoved(*record), count, removed);
    if (count == record->history.size()) {
      emptied |= uint64_t{1} << i;
    } else if (!InFile(record)) {
      const_cast<KeyRecord*>(record)->history.EraseFront(count);
    }
  }
  return emptied;
}

void KeyIndex::EraseRecords(OpenLeaf* leaf, uint64_t slots) {
  for (size_t i = std::bit_width(slots); i-- > 0;) {
    if ((slots >> i & 1) == 0) continue;
    const KeyRecord* const record = leaf->records[i];
    leaf->records.Erase(i);
    leaf->live = (leaf->live & BitsBelow(i)) |
                 (i == 63 ? 0 : leaf->live >> (i + 1) << i);
    DeleteRecord(record);
    --size_;
  }
}

// Merges the next leaf into `leaf` if together they are at most half full.
// Deletes `leaf` if it is empty.
Status KeyIndex::TidyLeaf(OpenLeaf* leaf, const Path& path) {
  if (path.depth == 0) return Status::Ok();
  Verifier verifier(this);
  const size_t level = path.depth - 1;
  Inner* parent = path.nodes[level];
  const size_t slot = path.slots[level];
  if (slot + 1 < parent->size() &&
      leaf->size() + leaf->next->size() <= kFanout / 2 &&
      verifier.All(*leaf->next)) {
    RemoveNext(leaf, path);
  }
  if (leaf->records.size() > 0) return verifier.status();
  if (leaf->prev != nullptr) leaf->prev->next = leaf->next;
  if (leaf->next != nullptr) leaf->next->prev = leaf->prev;
  delete leaf;
  RemoveChild(path, level, slot);
  return verifier.status();
}

void KeyIndex::RemoveNext(OpenLeaf* leaf, const Path& path) {
  const size_t level = path.depth - 1;
  Inner* parent = path.nodes[level];
  const size_t slot = path.slots[level];
  Path to_next = path;
  ++to_next.slots[level];
  OpenLeaf* const next = Open(leaf->next, to_next);
  leaf->live |= next->live << leaf->records.size();
  next->records.MoveTail(0, &leaf->records);
  leaf->next = next->next;
  if (next->next != nullptr) next->next->prev = leaf;
  delete next;
  parent->live[slot] += parent->live[slot + 1];
  parent->live[slot + 1] = 0;
  RemoveChild(path, level, slot + 1);
}

// REQUIRES: the child at `slot` has no live keys and is deleted already
void KeyIndex::RemoveChild(const Path& path, size_t level, size_t slot) {
  Inner* inner = path.nodes[level];
  if (inner->size() == 1) {
    delete inner;
    RemoveChild(path, level - 1, path.slots[level - 1]);
    return;
  }
  const size_t size = inner->size();
  std::copy(inner->children + slot + 1, inner->children + size,
            inner->children + slot);
  std::copy(inner->live + slot + 1, inner->live + size, inner->live + slot);
  const size_t separator = slot == 0 ? 0 : slot - 1;
  Separator::Delete(inner->separators[separator]);
  inner->separators.Erase(separator);
  while (height_ > 0 && static_cast<Inner*>(root_)->size() == 1) {
    auto* old = static_cast<Inner*>(root_);
    root_ = old->children[0];
    --height_;
    delete old;
  }
}

// --- checking ---

void KeyIndex::Check() const {
  uint64_t keys = 0;
  CHECK_EQ(CheckNode(root_, 0, &keys), root_live_);
  CHECK_EQ(keys, size_);
  uint64_t walked = 0;
  const KeyRecord* previous = nullptr;
  for (Cursor cursor = First(); cursor.Valid(); cursor.Next()) {
    CHECK(previous == nullptr || previous->key() < cursor->key());
    previous = &*cursor;
    ++walked;
  }
  CHECK_EQ(walked, size_);
}

uint64_t KeyIndex::CheckNode(const Node* node, size_t level,
                             uint64_t* keys) const {
  if (level == height_) {
    *keys += static_cast<const Leaf*>(node)->size();
    return CheckLeaf(*static_cast<const Leaf*>(node));
  }
  auto* inner = static_cast<const Inner*>(node);
  CHECK(level > 0 || inner->size() > 1);
  uint64_t live = 0;
  for (size_t i = 0; i < inner->size(); ++i) {
    const uint64_t below = CheckNode(inner->children[i], level + 1, keys);
    CHECK_EQ(below, inner->live[i]);
    live += below;
  }
  return live;
}

uint64_t KeyIndex::CheckLeaf(const Leaf& leaf) const {
  CHECK(height_ == 0 || leaf.size() > 0);
  uint64_t live = 0;
  for (size_t i = 0; i < leaf.size(); ++i) {
    const KeyHistory& history = leaf.record(i)->history;
    history.Check();
    CHECK(!history.empty());
    CHECK(Find(leaf.record(i)->key()).value() == leaf.record(i));
    if (history.live()) live |= uint64_t{1} << i;
  }
  CHECK_EQ(live, leaf.live);
  return std::popcount(live);
}

}  // namespace strata::engine
