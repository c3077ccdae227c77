// The key index in files: leaves that lie there, and how they come back into
// memory when something in them changes.

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "base/check.h"
#include "engine/index/key_index_nodes.h"

namespace strata::engine {
namespace {

// A leaf's array of patches grows by this many slots at a time.
constexpr size_t kPatchesAtOnce = 4;

// The copy of `record` in a leaf, unless the record has changed since. It may
// have more of the changes that compactions have removed, or fewer.
const KeyRecord* TwinIn(const PackedLeaf& leaf, const KeyRecord& record) {
  const size_t slot = leaf.Find(record.key(), PlainKey());
  if (slot == PackedLeaf::kNowhere) return nullptr;
  const KeyRecord* const copy = leaf.record(slot);
  return copy->history.last() == record.history.last() ? copy : nullptr;
}

}  // namespace

// --- from a file into memory ---

KeyIndex::OpenLeaf* KeyIndex::Open(Leaf* leaf, const Path& path) {
  leaf->changed = true;
  if (leaf->packed == nullptr) return static_cast<OpenLeaf*>(leaf);
  auto* const open = new OpenLeaf;
  const PackedLeaf& packed = *leaf->packed;
  open->records.Assign(packed.size(), packed.common(), packed.heads(),
                       [leaf](size_t i) {
                         // Records in a file stay read-only: see Own().
                         return const_cast<KeyRecord*>(leaf->record(i));
                       });
  Replace(leaf, open, path);
  return open;
}

// Replaces `old` with `leaf`, which has the same records, and deletes `old`.
void KeyIndex::Replace(Leaf* old, Leaf* leaf, const Path& path) {
  leaf->live = old->live;
  leaf->changed = old->changed;
  leaf->file_leaf = old->file_leaf;
  leaf->file_id = old->file_id;
  leaf->next = old->next;
  leaf->prev = old->prev;
  if (leaf->next != nullptr) leaf->next->prev = leaf;
  if (leaf->prev != nullptr) leaf->prev->next = leaf;
  if (path.depth == 0) {
    root_ = leaf;
  } else {
    const size_t level = path.depth - 1;
    path.nodes[level]->children[path.slots[level]] = leaf;
  }
  DeleteLeaf(old);
}

KeyRecord* KeyIndex::Own(OpenLeaf* leaf, size_t slot) {
  KeyRecord* const record = leaf->records[slot];
  if (!InFile(record)) return record;
  KeyRecord* const own = KeyRecord::Copy(*record);
  leaf->records.Replace(slot, own);
  return own;
}

KeyRecord* KeyIndex::Leaf::Patch(size_t slot) {
  changed = true;
  if (!IsPatched(slot)) AddPatch(slot, KeyRecord::Copy(*packed->record(slot)));
  return patches[PatchesBefore(slot)];
}

void KeyIndex::Leaf::AddPatch(size_t slot, KeyRecord* record) {
  const auto count = static_cast<size_t>(std::popcount(patched));
  if (count % kPatchesAtOnce == 0) {
    auto more = std::make_unique<KeyRecord*[]>(count + kPatchesAtOnce);
    std::copy_n(patches.get(), count, more.get());
    patches = std::move(more);
  }
  KeyRecord** const at = patches.get() + PatchesBefore(slot);
  std::shift_right(at, patches.get() + count + 1, 1);
  *at = record;
  patched |= uint64_t{1} << slot;
  settled = false;
}

const void* KeyIndex::PlaceInFile(const Leaf& leaf) const {
  if (leaf.packed != nullptr) return leaf.packed;
  for (size_t i = 0; i < leaf.size(); ++i) {
    if (InFile(leaf.record(i))) return leaf.record(i);
  }
  return nullptr;
}

void KeyIndex::ReadAhead(const Leaf& leaf) const {
  const void* const place = PlaceInFile(leaf);
  if (const IndexFile* const file = FileOf(place)) file->ReadAhead(place);
  leaf.WarmOwnRecords();
}

Status KeyIndex::damage() const {
  const void* const address = damaged_at_;
  return address == nullptr ? Status::Ok() : FileOf(address)->Damaged(address);
}

void KeyIndex::Load(std::shared_ptr<const IndexFile> file) {
  CHECK_EQ(size_, 0u);
  const std::vector<PackedLeafEntry>& entries = file->leaves();
  if (entries.empty()) return;
  DeleteNode(root_, height_);
  // A child for the next level up, with its count of live keys and the
  // separator from its left neighbour.
  struct Child {
    Node* node;
    uint64_t live;
    std::string_view separator;
  };
  std::vector<Child> level;
  level.reserve(entries.size());
  Leaf* before = nullptr;
  for (const PackedLeafEntry& entry : entries) {
    auto* const leaf = new Leaf;
    leaf->live = entry.live;
    leaf->prev = before;
    if (before != nullptr) before->next = leaf;
    leaf->LieIn(entry);
    before = leaf;
    const auto live = static_cast<uint64_t>(std::popcount(entry.live));
    level.push_back({leaf, live, entry.separator});
    root_live_ += live;
  }
  // Leave room in each node, so that the first changes split none.
  constexpr size_t kFill = kFanout * 3 / 4;
  for (height_ = 0; level.size() > 1; ++height_) {
    std::vector<Child> above;
    above.reserve(level.size() / kFill + 1);
    for (size_t begin = 0; begin < level.size(); begin += kFill) {
      const size_t size = std::min(kFill, level.size() - begin);
      const Child* const children = &level[begin];
      auto* const inner = new Inner;
      uint64_t live = 0;
      for (size_t i = 0; i < size; ++i) {
        inner->children[i] = children[i].node;
        inner->live[i] = children[i].live;
        live += children[i].live;
      }
      inner->separators.Assign(size - 1, [children](size_t i) {
        return Separator::New(children[i + 1].separator);
      });
      above.push_back({inner, live, children[0].separator});
    }
    level = std::move(above);
  }
  root_ = level[0].node;
  size_ = file->keys();
  newest_ = file->revision();
  files_.push_back(std::move(file));
}

// --- from memory into a file ---

StatusOr<bool> KeyIndex::PackStep(size_t max_bytes, std::string* resume,
                                  IndexFileWriter* to) {
  const uint64_t begin = to->bytes();
  Path path;
  for (Leaf* leaf = Descend(*resume, &path); leaf != nullptr;
       leaf = leaf->next) {
    ReadAhead(*leaf);
    Verifier verifier(this);
    if (!verifier.All(*leaf)) return verifier.status();
    if (to->bytes() - begin >= max_bytes) {
      *resume = leaf->record(0)->key();
      return false;
    }
    if (leaf->size() == 0) continue;
    leaf->file_leaf = PackLeaf(*leaf, to);
    leaf->file_id = to->id();
    leaf->changed = false;
  }
  return true;
}

// Leaves out the changes that compactions have removed.
uint32_t KeyIndex::PackLeaf(const Leaf& leaf, IndexFileWriter* to) const {
  std::array<const KeyRecord*, kFanout> records = {};
  std::vector<KeyRecord*> shortened;
  for (size_t i = 0; i < leaf.size(); ++i) {
    records[i] = leaf.record(i);
    const size_t count = leaf.settled ? 0 : CountRemoved(*records[i]);
    if (count == 0) continue;
    CHECK_LT(count, records[i]->history.size());
    records[i] = shortened.emplace_back(KeyRecord::Copy(*records[i]));
    shortened.back()->history.EraseFront(count);
  }
  const uint32_t number =
      to->AddLeaf(std::span(records).first(leaf.size()), leaf.live);
  for (KeyRecord* const record : shortened) KeyRecord::Delete(record);
  return number;
}

StatusOr<bool> KeyIndex::AdoptStep(
    const std::shared_ptr<const IndexFile>& file, size_t max_leaves,
    std::string* resume,
    std::vector<std::shared_ptr<const IndexFile>>* released) {
  RETURN_IF_ERROR(damage());  // its file must stay
  if (files_.empty() || files_.back() != file) files_.push_back(file);
  for (size_t i = 0; i < max_leaves; ++i) {
    Path path;
    Leaf* const leaf = Descend(*resume, &path);
    const bool end = leaf->next == nullptr;
    if (!end) *resume = KeyOfNextLeaf(path);
    RETURN_IF_ERROR(AdoptLeaf(*file, leaf, path));
    if (!end) continue;
    released->assign(files_.begin(), files_.end() - 1);
    files_ = {file};
    return true;
  }
  return false;
}

bool KeyIndex::Leaf::HasKeysOf(const PackedLeaf& other) const {
  if (size() != other.size()) return false;
  for (size_t i = 0; i < size(); ++i) {
    if (record(i)->key() != other.record(i)->key()) return false;
  }
  return true;
}

// Under writes to random keys nearly every leaf changes while a file is
// written, but few of its records do: those become its patches. Writes wait
// meanwhile, so the files are read only for a leaf whose keys may have changed.
Status KeyIndex::AdoptLeaf(const IndexFile& file, Leaf* leaf,
                           const Path& path) {
  Verifier verifier(this);
  if (leaf->file_id != file.id()) {
    if (verifier.All(*leaf)) AdoptRecords(file, Open(leaf, path));
    return verifier.status();
  }
  const PackedLeafEntry& entry = file.leaves()[leaf->file_leaf];
  const bool open = leaf->packed == nullptr;
  if (open && leaf->changed) {
    ReadAhead(*leaf);
    file.ReadAhead(entry.leaf);
    if (!verifier.All(*leaf) || !verifier.All(entry)) return verifier.status();
    if (!leaf->HasKeysOf(*entry.leaf)) {
      AdoptRecords(file, Open(leaf, path));
      return Status::Ok();
    }
  }
  auto* const packed = new Leaf;
  packed->LieIn(entry);
  const size_t end = open ? leaf->size() : std::bit_width(leaf->patched);
  for (size_t i = 0; i < end; ++i) {
    if (open ? InFile(leaf->record(i)) : !leaf->IsPatched(i)) continue;
    auto* const own = const_cast<KeyRecord*>(leaf->record(i));
    if (leaf->changed && own->history.last().main > file.revision()) {
      packed->AddPatch(i, own);
    } else {
      KeyRecord::Delete(own);
    }
  }
  Replace(leaf, packed, path);
  return Status::Ok();
}

// Adopts the records of a leaf whose keys differ from those in the file.
// REQUIRES: the leaf and its copy in the file are verified
void KeyIndex::AdoptRecords(const IndexFile& file, OpenLeaf* leaf) {
  const PackedLeaf* const packed = leaf->file_id == file.id()
                                       ? file.leaves()[leaf->file_leaf].leaf
                                       : nullptr;
  for (size_t i = 0; i < leaf->size(); ++i) {
    const KeyRecord* const record = leaf->records[i];
    if (file.Has(record)) continue;
    const KeyRecord* const twin =
        packed == nullptr ? nullptr : TwinIn(*packed, *record);
    if (twin == nullptr) {
      Own(leaf, i);  // an older file is about to go
    } else {
      leaf->records.Replace(i, const_cast<KeyRecord*>(twin));
      DeleteRecord(record);
    }
  }
}

// Changes are replayed in order, so comparing with the last one is enough.
StatusOr<bool> KeyIndex::Has(std::string_view key, ChangeId id) {
  ASSIGN_OR_RETURN(const KeyRecord* const known, Find(key, id.main));
  if (known == nullptr || known->history.last() < id) return false;
  newest_ = std::max(newest_, id.main);
  return true;
}

}  // namespace strata::engine
