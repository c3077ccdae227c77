// Several searches of the key index side by side. Each step asks, for all keys,
// for what the next one reads, so they wait for memory or the disk together.

#include <array>
#include <bit>

#include "base/check.h"
#include "base/memory.h"
#include "engine/index/key_index_nodes.h"

namespace strata::engine {
namespace {

// A short history's block, which follows its record in a file.
constexpr size_t kBlockBytes = 64;

}  // namespace

KeyIndex::Leaves KeyIndex::DescendAll(
    std::span<const std::string_view> keys) const {
  CHECK_LE(keys.size(), kWarmKeys);
  std::array<const Node*, kWarmKeys> nodes;
  nodes.fill(root_);
  std::array<Node* const*, kWarmKeys> children = {};
  for (size_t level = 0; level < height_; ++level) {
    for (size_t i = 0; i < keys.size(); ++i) {
      const auto* const inner = static_cast<const Inner*>(nodes[i]);
      children[i] = &inner->children[inner->separators.UpperBound(keys[i])];
      PrefetchLines(children[i], 1);
    }
    for (size_t i = 0; i < keys.size(); ++i) {
      nodes[i] = *children[i];
      if (level + 1 < height_) {
        static_cast<const Inner*>(nodes[i])->separators.WarmHeads();
      } else {
        PrefetchLines(nodes[i], sizeof(Leaf));
      }
    }
  }
  Leaves leaves = {};
  for (size_t i = 0; i < keys.size(); ++i) {
    leaves[i] = static_cast<const Leaf*>(nodes[i]);
  }
  return leaves;
}

void KeyIndex::Prefetch(std::span<const std::string_view> keys) const {
  const Leaves leaves = DescendAll(keys);
  for (const Leaf* const leaf : std::span(leaves).first(keys.size())) {
    const void* const place = PlaceInFile(*leaf);
    for (const auto& file : files_) {
      if (!file->Has(place)) continue;
      if (leaf->packed != nullptr) {
        file->Prefetch(place, leaf->search_bytes);
      } else {
        file->PrefetchLeaf(place);
      }
    }
  }
}

void KeyIndex::Leaf::WarmHeads() const {
  if (packed == nullptr) {
    return PrefetchLines(this, sizeof(OpenLeaf));
  }
  packed->WarmHeads();
  PrefetchLines(patches.get(), std::popcount(patched) * sizeof(void*));
}

const KeyRecord* KeyIndex::Leaf::WarmRecord(std::string_view key) const {
  const size_t slot =
      packed != nullptr
          ? packed->Guess(key, size())
          : static_cast<const OpenLeaf*>(this)->records.Guess(key);
  if (slot >= size()) return nullptr;
  // A record begins anywhere in a cache line.
  const size_t bytes = 2 * sizeof(KeyRecord) + key.size();
  // A search compares with the key in the file, even of a patched record.
  if (packed != nullptr) {
    PrefetchLines(packed->RecordAddress(slot, size()), bytes + kBlockBytes);
    if (!IsPatched(slot)) return nullptr;
  }
  PrefetchLines(record(slot), bytes);
  return record(slot);
}

// They lie anywhere, so it waits for all of them at once.
void KeyIndex::Leaf::WarmOwnRecords() const {
  if (packed != nullptr && patched == 0) return;
  const auto own = [this](size_t slot) {
    return packed == nullptr || IsPatched(slot);
  };
  for (size_t i = 0; i < size(); ++i) {
    if (own(i)) PrefetchLines(record(i), 3 * sizeof(KeyRecord));
  }
  for (size_t i = 0; i < size(); ++i) {
    if (own(i)) record(i)->history.Prefetch();
  }
}

void KeyIndex::Warm(std::span<const std::string_view> keys) const {
  const Leaves leaves = DescendAll(keys);
  for (size_t i = 0; i < keys.size(); ++i) leaves[i]->WarmHeads();
  std::array<const KeyRecord*, kWarmKeys> records = {};
  for (size_t i = 0; i < keys.size(); ++i) {
    records[i] = leaves[i]->WarmRecord(keys[i]);
    if (InFile(records[i])) records[i] = nullptr;  // not verified
  }
  for (const KeyRecord* const record : records) {
    if (record != nullptr) record->history.Prefetch();
  }
  for (const KeyRecord* const record : records) {
    if (record != nullptr) record->history.PrefetchLast();
  }
}

}  // namespace strata::engine
