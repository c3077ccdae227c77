#include "engine/index/delta.h"

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "base/memory.h"
#include "engine/index/key_slots.h"
#include "engine/index/read_probe.h"

namespace strata::engine {
namespace {

constexpr size_t kDeltaFanout = 64;
// The part of an inner node that a search reads.
constexpr size_t kHeadsBytes = 128 + kDeltaFanout * sizeof(uint64_t);
// The filter is built at this many keys, and fits a CPU's nearest caches. Once
// it is full, it is built again for 160,000 keys. It passes more missing keys
// beyond that.
constexpr uint64_t kFilterFromKeys = 512;
constexpr size_t kSmallFilterLines = 512;
constexpr size_t kLargeFilterLines = 4096;

uint64_t BitsBelow(size_t bit) {
  return bit >= 64 ? ~uint64_t{0} : (uint64_t{1} << bit) - 1;
}

void InsertBit(uint64_t* bits, size_t at, bool bit) {
  const uint64_t below = BitsBelow(at);
  *bits = (*bits & below) | uint64_t{bit} << at | (*bits & ~below) << 1;
}

void AddRank(Layer::Rank* sum, Layer::Rank more) {
  sum->position += more.position;
  sum->live += more.live;
}

}  // namespace

// The shortest prefix of a leaf's first key that is after the keys before it,
// which follows the object. Separators are stored together, so ties between
// long keys do not cost a cache miss at each level.
struct DeltaSeparator {
  std::string_view key() const {
    return {reinterpret_cast<const char*>(this + 1), bytes};
  }

  uint32_t bytes;
};

// The key, and the space for a value, follow the object.
struct Delta::Entry {
  std::string_view key() const {
    return {reinterpret_cast<const char*>(this + 1), key_bytes};
  }
  char* value() { return reinterpret_cast<char*>(this + 1) + key_bytes; }
  void Set(const KeyRecord& change) {
    newest = change.newest;
    lease = change.lease;
    detail = change.detail;
    value_bytes = static_cast<uint16_t>(change.value.size());
    change.value.copy(value(), value_bytes);
  }

  KeyState newest;
  LeaseId lease;
  KeyState* older = nullptr;  // its capacity is a power of two
  uint32_t older_count = 0;
  uint32_t key_bytes = 0;
  uint16_t value_bytes = 0;
  uint16_t value_capacity = 0;
  RowDetail detail = RowDetail::kState;
};

struct Delta::Leaf {
  Rank RankAt(size_t slot) const {
    return {slot, std::popcount(live & BitsBelow(slot)) -
                      std::popcount(live_before & BitsBelow(slot))};
  }

  uint64_t live = 0;  // a bit for each slot
  uint64_t live_before = 0;
  Leaf* next = nullptr;
  Leaf* previous = nullptr;
  KeySlots<Entry, kDeltaFanout, /*kScattered=*/true> entries;
};

// The keys of child i are < separator i <= the keys of child i + 1.
struct Delta::Inner {
  size_t size() const { return separators.size() + 1; }
  Rank RankAt(size_t child) const {
    Rank rank;
    for (size_t i = 0; i < child; ++i) AddRank(&rank, children[i].count);
    return rank;
  }

  struct Child {
    void* node;
    Rank count;
    Recency recency;
  };
  KeySlots<DeltaSeparator, kDeltaFanout - 1, /*kScattered=*/false> separators;
  std::array<Child, kDeltaFanout> children;
};

class Delta::Cursor final : public LayerCursor {
 public:
  Cursor(const Delta* delta, bool reverse) : delta_(delta), reverse_(reverse) {}

  StatusOr<bool> Seek(std::string_view key) override {
    if (delta_->summary_.last < since_.changed) return false;
    if (reverse_ && key.empty()) {
      if (!Enter(delta_->last_leaf_)) return false;
    } else if (SeekInLeaf(key)) {
      return Next();
    } else {
      const Place place = delta_->Locate(key);
      leaf_ = skips() ? RecentLeaf(place) : place.leaf_;
      if (leaf_ == nullptr) return false;
      gap_ = leaf_ == place.leaf_ ? place.slot_ : FirstGap();
    }
    WarmFirst();
    return Next();
  }

  StatusOr<bool> Next() override {
    if (gap_ == (reverse_ ? 0 : leaf_->entries.size())) {
      if (!Enter(reverse_ ? leaf_->previous : leaf_->next)) return false;
      PrefetchLines(reverse_ ? leaf_->previous : leaf_->next, sizeof(Leaf));
      WarmFirst();
    }
    WarmEntry(kAhead);
    delta_->Read(*leaf_, reverse_ ? --gap_ : gap_++, &record_);
    return true;
  }

 private:
  // A seek often stays in the cursor's leaf: at the head of a queue, and in a
  // walk that resumes after a change. Leaves split, but are never freed.
  bool SeekInLeaf(std::string_view key) {
    if (leaf_ == nullptr || skips()) return false;
    bool found = false;
    gap_ = leaf_->entries.LowerBound(key, &found);
    return found || (gap_ > 0 && gap_ < leaf_->entries.size());
  }
  size_t FirstGap() const { return reverse_ ? leaf_->entries.size() : 0; }
  const Leaf* RecentLeaf(const Place& from) const {
    return delta_->RecentLeaf(delta_->root_, 0, &from, since_, reverse_);
  }
  // Moves to the start of `leaf`, or of a later one. False at the end.
  bool Enter(const Leaf* leaf) {
    if (skips() && leaf != nullptr && leaf->entries.size() > 0) {
      leaf = RecentLeaf(delta_->Locate(leaf->entries[0]->key()));
    }
    if (leaf == nullptr) return false;
    leaf_ = leaf;
    gap_ = FirstGap();
    return true;
  }

  // Entries are stored in the order of their arrival, so each is a cache miss.
  static constexpr size_t kAhead = 4;
  void WarmFirst() const {
    for (size_t i = 0; i < kAhead; ++i) WarmEntry(i);
  }
  void WarmEntry(size_t ahead) const {
    const size_t slot = reverse_ ? gap_ - 1 - ahead : gap_ + ahead;
    if (slot < leaf_->entries.size()) PrefetchLines(leaf_->entries[slot], 256);
  }

  const Delta* const delta_;
  const bool reverse_;
  const Leaf* leaf_ = nullptr;
  size_t gap_ = 0;  // the cursor is between this slot and the one before it
};

const KeyState* Delta::Place::newest() const {
  return found_ ? &leaf_->entries[slot_]->newest : nullptr;
}

Delta::Delta()
    : last_leaf_(new (AllocateNode(sizeof(Leaf))) Leaf), root_(last_leaf_) {}

void* Delta::AllocateNode(size_t bytes) {
  bytes_ += bytes;
  return node_arena_.Allocate(bytes);
}

void* Delta::Allocate(size_t bytes) {
  bytes_ += RoundUpTo8(bytes);
  char* const memory = arena_.Allocate(RoundUpTo8(bytes));
  PrefetchLines(memory + bytes, 320);  // for the next entry
  return memory;
}

[[gnu::noinline, gnu::flatten]] Delta::Place Delta::Locate(
    std::string_view key) const {
  Place place;
  void* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* const inner = static_cast<Inner*>(node);
    const size_t child = inner->separators.UpperBound(key);
    place.nodes_[level] = inner;
    place.children_[level] = static_cast<uint8_t>(child);
    node = inner->children[child].node;
  }
  PrefetchLines(node, sizeof(Leaf));
  place.leaf_ = static_cast<Leaf*>(node);
  place.slot_ = place.leaf_->entries.LowerBound(key, &place.found_);
  return place;
}

Delta::Place Delta::LocateToAdd(std::string_view key) const {
  const size_t size = last_leaf_->entries.size();
  if (size == 0 ||
      CompareKeys(key, last_leaf_->entries[size - 1]->key()) <= 0) {
    return Locate(key);
  }
  Place place;
  void* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* const inner = static_cast<Inner*>(node);
    place.nodes_[level] = inner;
    place.children_[level] = static_cast<uint8_t>(inner->size() - 1);
    node = inner->children[inner->size() - 1].node;
  }
  place.leaf_ = last_leaf_;
  place.slot_ = size;
  place.found_ = false;
  return place;
}

// --- changes ---

void Delta::Add(Place* place, const KeyRecord& change, uint64_t hash) {
  summary_.first = std::min(summary_.first, change.newest.id.main);
  EndAt(change.newest.id.main);
  ++summary_.changes;
  if (place->found_) return Update(*place, change);
  Insert(place, change);
  AddToFilter(hash);
}

Delta::Entry* Delta::NewEntry(const KeyRecord& change) {
  const size_t key_bytes = change.key.size();
  auto* const entry =
      new (Allocate(sizeof(Entry) + key_bytes + change.value.size())) Entry;
  entry->key_bytes = static_cast<uint32_t>(key_bytes);
  entry->value_capacity = static_cast<uint16_t>(change.value.size());
  change.key.copy(reinterpret_cast<char*>(entry + 1), key_bytes);
  entry->Set(change);
  return entry;
}

void Delta::Insert(Place* place, const KeyRecord& change) {
  Entry* const entry = NewEntry(change);
  while (place->leaf_->entries.full()) {
    Split(*place, entry);
    *place = Locate(change.key);
  }
  Leaf* const leaf = place->leaf_;
  leaf->entries.Insert(place->slot_, entry);
  InsertBit(&leaf->live, place->slot_, change.live());
  InsertBit(&leaf->live_before, place->slot_, change.live_before);
  Count(*place, {1, int{change.live()} - int{change.live_before}},
        change.newest.id.main);
  summary_.AddKey(change.live(), change.live_before);
}

void Delta::Update(const Place& place, const KeyRecord& change) {
  Entry* entry = place.leaf_->entries[place.slot_];
  const KeyState previous = entry->newest;
  CHECK(previous.id < change.newest.id);
  const size_t count = entry->older_count;
  KeyState* older = entry->older;
  if (count == 0 || std::has_single_bit(count)) {
    older = static_cast<KeyState*>(
        Allocate(std::max<size_t>(1, 2 * count) * sizeof(KeyState)));
    std::copy_n(entry->older, count, older);
  }
  older[count] = previous;
  if (change.value.size() <= entry->value_capacity) {
    entry->Set(change);
  } else {
    entry = NewEntry(change);
    place.leaf_->entries.Replace(place.slot_, entry);
  }
  entry->older = older;
  entry->older_count = static_cast<uint32_t>(count + 1);
  const int created = int{change.live()} - int{!previous.tombstone()};
  Count(place, {0, created}, change.newest.id.main);
  if (created == 0) return;
  place.leaf_->live ^= uint64_t{1} << place.slot_;
  summary_.live += created;
}

void Delta::Count(const Place& place, Rank added, Revision revision) {
  const Recency recency =
      added.live == 0 ? Recency::Changed(revision) : Recency::Toggled(revision);
  for (size_t level = 0; level < height_; ++level) {
    Inner::Child& child = place.nodes_[level]->children[place.children_[level]];
    AddRank(&child.count, added);
    child.recency.Add(recency);
  }
}

// One step towards a free slot in a full leaf: splits the lowest node on the
// path whose parent has space, or else adds a root.
[[gnu::noinline]] void Delta::Split(const Place& place, Entry* coming) {
  constexpr size_t kHalf = kDeltaFanout / 2;
  size_t level = height_;
  while (level > 0 && place.nodes_[level - 1]->separators.full()) --level;
  if (level == 0) {
    CHECK_LT(height_, kMaxHeight);
    auto* const root = new (AllocateNode(sizeof(Inner))) Inner;
    root->children[0] = {
        root_, {summary_.keys, summary_.live}, Recency::Toggled(summary_.last)};
    root_ = root;
    ++height_;
    return;
  }
  Inner::Child added;
  DeltaSeparator* separator = nullptr;
  if (level < height_) {
    Inner* const left = place.nodes_[level];
    auto* const right = new (AllocateNode(sizeof(Inner))) Inner;
    left->separators.MoveTail(kHalf, &right->separators);
    separator = left->separators.PopBack();
    std::copy_n(&left->children[kHalf], kHalf, right->children.begin());
    added = {right, right->RankAt(kHalf), {}};
  } else {
    Leaf* const left = place.leaf_;
    auto* const right = new (AllocateNode(sizeof(Leaf))) Leaf;
    // Keys that arrive in order leave full leaves behind.
    if (left != last_leaf_ || place.slot_ < kDeltaFanout) {
      left->entries.MoveTail(kHalf, &right->entries);
      right->live = left->live >> kHalf;
      right->live_before = left->live_before >> kHalf;
      coming = right->entries[0];
    }
    const std::string_view last =
        left->entries[left->entries.size() - 1]->key();
    const size_t bytes = CommonOfKeys(last, coming->key()) + 1;
    separator = new (AllocateNode(RoundUpTo8(sizeof(DeltaSeparator) + bytes)))
        DeltaSeparator{static_cast<uint32_t>(bytes)};
    coming->key().copy(reinterpret_cast<char*>(separator + 1), bytes);
    right->previous = left;
    right->next = std::exchange(left->next, right);
    (left == last_leaf_ ? last_leaf_ : right->next->previous) = right;
    added = {right, right->RankAt(right->entries.size()), {}};
  }
  Inner* const parent = place.nodes_[level - 1];
  const size_t child = place.children_[level - 1];
  Inner::Child* const children = parent->children.data();
  std::shift_right(children + child + 1, children + parent->size() + 1, 1);
  children[child].count.position -= added.count.position;
  children[child].count.live -= added.count.live;
  // A bound that is too high costs at most one leaf for each later change.
  added.recency = children[child].recency;
  children[child + 1] = added;
  parent->separators.Insert(child, separator);
}

void Delta::AddToFilter(uint64_t hash) {
  const auto add = [this](uint64_t bits) {
    filter_[FilterLine::NumberOf(bits, filter_.size())].Add(bits);
  };
  if (summary_.keys < kFilterFromKeys) return;
  const size_t lines = summary_.keys < kSmallFilterLines * FilterLine::kKeys
                           ? kSmallFilterLines
                           : kLargeFilterLines;
  if (filter_.size() == lines) return add(hash);
  filter_ = std::vector<FilterLine>(lines);
  for (const Leaf* leaf = last_leaf_; leaf != nullptr; leaf = leaf->previous) {
    for (size_t i = 0; i < leaf->entries.size(); ++i)
      PrefetchLines(leaf->entries[i] + 1, 1);
    for (size_t i = 0; i < leaf->entries.size(); ++i) {
      add(HashedKey(leaf->entries[i]->key()).hash);
    }
  }
}

// --- reads ---

bool Delta::MayHave(uint64_t hash) const {
  return filter_.empty() ||
         filter_[FilterLine::NumberOf(hash, filter_.size())].MayHave(hash);
}

const Delta::Leaf* Delta::RecentLeaf(const void* node, size_t level,
                                     const Place* from, Recency since,
                                     bool reverse) const {
  if (level == height_) return static_cast<const Leaf*>(node);
  const auto* const inner = static_cast<const Inner*>(node);
  size_t i = reverse ? inner->size() - 1 : 0;
  if (from != nullptr) i = from->children_[level];
  for (; i < inner->size(); i = reverse ? i - 1 : i + 1, from = nullptr) {
    const Inner::Child& child = inner->children[i];
    if (!child.recency.Reaches(since)) continue;
    const Leaf* const leaf =
        RecentLeaf(child.node, level + 1, from, since, reverse);
    if (leaf != nullptr) return leaf;
  }
  return nullptr;
}

void Delta::Read(const Leaf& leaf, size_t slot, KeyRecord* record) const {
  ProbeRead();
  Entry* const entry = leaf.entries[slot];
  record->key = entry->key();
  record->newest = entry->newest;
  record->lease = entry->lease;
  record->value = {entry->value(), entry->value_bytes};
  record->detail = entry->detail;
  record->live_before = (leaf.live_before >> slot & 1) != 0;
  record->older = entry->older_count;
  record->older_at = reinterpret_cast<uintptr_t>(entry->older);
  record->layer = this;
}

StatusOr<bool> Delta::Find(const HashedKey& key, RecordBuffer* /*buffer*/,
                           KeyRecord* record) const {
  if (!MayHave(key.hash)) return false;
  const Place place = Locate(key.key);
  if (place.found_) Read(*place.leaf_, place.slot_, record);
  return place.found_;
}

Status Delta::FindMany(std::span<const HashedKey> keys,
                       const Found& found) const {
  std::array<std::string_view, kWarmKeys> likely;
  size_t count = 0;
  for (const HashedKey& key : keys) {
    if (MayHave(key.hash)) likely[count++] = key.key;
    if (count == kWarmKeys)
      WarmPlaces({likely.data(), std::exchange(count, 0)});
  }
  WarmPlaces({likely.data(), count});
  return Layer::FindMany(keys, found);
}

StatusOr<KeyState> Delta::OlderChange(uint64_t older_at,
                                      uint64_t number) const {
  ProbeRead();
  return reinterpret_cast<const KeyState*>(older_at)[number];
}

std::unique_ptr<LayerCursor> Delta::NewCursor(bool reverse) const {
  return std::make_unique<Cursor>(this, reverse);
}

StatusOr<Layer::Rank> Delta::RankOf(std::string_view key) const {
  const Place place = Locate(key);
  Rank rank = place.leaf_->RankAt(place.slot_);
  for (size_t level = 0; level < height_; ++level) {
    AddRank(&rank, place.nodes_[level]->RankAt(place.children_[level]));
  }
  return rank;
}

Status Delta::KeyAt(uint64_t position, std::string* key) const {
  const void* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    const Inner::Child* child =
        static_cast<const Inner*>(node)->children.data();
    for (; position >= child->count.position; ++child) {
      position -= child->count.position;
    }
    node = child->node;
  }
  *key = static_cast<const Leaf*>(node)->entries[position]->key();
  return Status::Ok();
}

void Delta::WarmFilter(const HashedKey& key) const {
  if (filter_.empty()) return;
  PrefetchLines(&filter_[FilterLine::NumberOf(key.hash, filter_.size())], 1);
}

// Descends for all keys together, so that their cache misses overlap.
void Delta::WarmPlaces(std::span<const std::string_view> keys) const {
  if (height_ < 2) return;
  std::array<const void*, kWarmKeys> nodes;
  std::array<const Inner::Child*, kWarmKeys> children;
  nodes.fill(root_);
  for (size_t below = height_; below-- > 0;) {
    for (size_t i = 0; i < keys.size(); ++i) {
      const auto* const inner = static_cast<const Inner*>(nodes[i]);
      children[i] = &inner->children[inner->separators.UpperBound(keys[i])];
      PrefetchLines(children[i], 1);
    }
    for (size_t i = 0; i < keys.size(); ++i) {
      nodes[i] = children[i]->node;
      if (below < 2)
        PrefetchLines(nodes[i], below == 0 ? sizeof(Leaf) : kHeadsBytes);
    }
  }
}

size_t Delta::Warm(std::span<HashedKey> keys, bool /*from_disk*/) const {
  if (filter_.empty()) return keys.size();
  const auto has = [this](const HashedKey& key) { return MayHave(key.hash); };
  return std::remove_if(keys.begin(), keys.end(), has) - keys.begin();
}

}  // namespace strata::engine
