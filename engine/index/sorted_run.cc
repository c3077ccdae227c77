#include "engine/index/sorted_run.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/format.h"
#include "base/memory.h"
#include "base/posix/disk_reads.h"
#include "engine/index/shortcuts.h"
#include "engine/index/sorted_run_parts.h"
#include "engine/index/walk_ahead.h"

namespace strata::engine {
namespace {

using run_format::kChecksumBytes;
using run_format::Node;

// Levels of the directory with at most this many nodes are kept in memory.
constexpr uint64_t kCachedNodes = 256;
// The sections after the leaves are prefetched in parts of kHugeReadBytes, each
// once it has been used this many times. By then, its page faults have taken
// about half as long as reading the whole part takes.
constexpr uint8_t kUsesBeforeLoad = 8;

// The number of a node's separators that are at most `key`. Both leave out the
// node's common prefix. Each separator has only the bytes in which it differs
// from the previous one, and most are passed without a look at those.
// REQUIRES: the buffer has two zero bytes somewhere after `separators`, so that
// a faulty varint cannot lead outside of it
size_t CountSeparators(std::string_view separators, std::string_view key) {
  size_t count = 0;
  size_t matched = 0;  // bytes that the previous separator shares with the key
  const char* const end = separators.data() + separators.size();
  for (const char* at = separators.data(); at < end; ++count) {
    const uint64_t shared = TakeVarint(&at);
    if (shared < matched) break;
    const uint64_t size = TakeVarint(&at);
    if (std::cmp_greater(size, end - at)) break;
    const char* const own = std::exchange(at, at + size);
    if (shared > matched) continue;
    if (matched == key.size()) break;
    size_t same = 0;
    if (*own == key[matched]) {
      same = CommonOfKeys({own, size}, {&key[matched], key.size() - matched});
      matched += same;
      if (same == size) continue;
      if (matched == key.size()) break;
    }
    if (static_cast<uint8_t>(key[matched]) < static_cast<uint8_t>(own[same]))
      break;
  }
  return count;
}

// The range of the first `size` heads that equal `head`.
template <typename Head, size_t kCapacity>
[[gnu::always_inline]] inline std::pair<size_t, size_t> EqualHeads(
    const std::array<Head, kCapacity>& heads, size_t size, Head head) {
  // Two rounds of independent comparisons, without branches: the last head of
  // each group, and then one group. Unused heads are not below any other.
  constexpr size_t kGroup = 4;
  size_t group = 0;
#pragma GCC unroll 8
  for (size_t i = kGroup; i < kCapacity; i += kGroup)
    group += heads[i - 1] < head ? 1 : 0;
  size_t below = group * kGroup;
#pragma GCC unroll 4
  for (size_t i = 0; i <= (kCapacity - 1) % kGroup; ++i)
    below += heads[group * kGroup + i] < head ? 1 : 0;
  below = std::min(below, size);
  size_t end = below;
  while (end < size && heads[end] == head) ++end;
  return {below, end};
}

}  // namespace

// --- opening ---

StatusOr<SortedRun::Pointer> SortedRun::Open(File* file, uint64_t id,
                                             const Residence& residence) {
  std::shared_ptr<SortedRun> run(new SortedRun(id));
  run->path_ = file->path();
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size < sizeof(footer_)) {
    return DataLossError(Format("{}: the file is truncated", run->path_));
  }
  RETURN_IF_ERROR(run->Map(file, size, residence));
  RETURN_IF_ERROR(run->ReadFooter());
  run->uses_ = std::vector<std::atomic<uint8_t>>(
      size / kHugeReadBytes - run->sections_at_ / kHugeReadBytes + 1);
  NoteOpenedFile();
  return run;
}

// A file that cannot be locked or loaded is only slower, so it is used anyway.
Status SortedRun::Map(File* file, uint64_t size, const Residence& residence) {
  MapOptions options = {.populate = residence.Populates(size),
                        .lock = residence.lock,
                        .random = true,
                        .zero_on_fault = true};
  auto mapped = file->Map(size, options);
  for (bool* const wish : {&options.lock, &options.populate}) {
    if (mapped.ok() || !std::exchange(*wish, false)) continue;
    residence_failure_ = mapped.status();
    mapped = file->Map(size, options);
  }
  ASSIGN_OR_RETURN(mapping_, std::move(mapped));
  bytes_ = {mapping_->data(), size};
  return Status::Ok();
}

StatusOr<SortedRun::Pointer> SortedRun::InMemory(std::string bytes,
                                                 uint64_t id) {
  std::shared_ptr<SortedRun> run(new SortedRun(id));
  run->memory_ = std::move(bytes);
  run->bytes_ = run->memory_;
  RETURN_IF_ERROR(run->ReadFooter());
  return run;
}

Status SortedRun::ReadFooter() {
  if (!Copy(bytes() - sizeof(footer_), sizeof(footer_), &footer_))
    return damage();
  if (!run_format::Footer::IsReadable(footer_.version) || footer_.id != id_) {
    return DataLossError(Format("{}: unexpected version or file id", path_));
  }
  const uint64_t footer_at = bytes() - sizeof(footer_);
  if (!footer_.FitsBefore(footer_at)) {
    Fail(footer_at);
    return damage();
  }
  summary_ = footer_.summary;
  run_format::Copies copies;
  if (footer_.copies_at() + sizeof(copies) <= footer_.table_at &&
      !Copy(footer_.copies_at(), sizeof(copies), &copies)) {
    return damage();
  }
  copies_ = copies.sizes;
  uint64_t offset = footer_.directory_at;
  for (uint64_t nodes = footer_.leaves; nodes > 1;) {
    levels_.push_back({offset, nodes, {}, {}});
    nodes = (nodes + Node::kFanout - 1) / Node::kFanout;
    if (nodes <= kCachedNodes && !CacheLevel(nodes, &levels_.back()))
      return damage();
    offset += nodes * sizeof(Node);
  }
  if (footer_.leaves == 0) return Status::Ok();
  Leaf last;
  if (!ReadLeaf(footer_.leaves - 1, &last)) return damage();
  const uint64_t end = run_format::Padded(last.end + sizeof(run_format::Leaf));
  if (end < footer_.directory_at)
    shortcut_lines_ = (footer_.directory_at - end) / sizeof(ShortcutLine);
  sections_at_ = std::min(end, footer_.directory_at);
  RETURN_IF_ERROR(KeyAt(0, &smallest_));
  return KeyAt(positions() - 1, &largest_);
}

bool SortedRun::CacheLevel(size_t nodes, DirectoryLevel* level) const {
  level->nodes.resize(nodes);
  std::string& separators = level->separators;
  for (size_t i = 0; i < nodes; ++i) {
    Node& node = level->nodes[i];
    if (!ReadNode(*level, i, &node)) return false;
    if (!node.has_separators()) continue;
    const size_t at = separators.size();
    separators.resize(at + node.heads[1]);
    if (!Copy(std::exchange(node.heads[0], at), node.heads[1], &separators[at]))
      return false;
  }
  separators.append(2, '\0');  // CountSeparators needs two zero bytes
  return true;
}

std::optional<uint64_t> SortedRun::file_id() const {
  return mapping_ == nullptr ? std::nullopt : std::optional(id_);
}

// --- parts ---

Status SortedRun::damage() const {
  const uint64_t offset = damaged_at_;
  if (offset == kUndamaged) return Status::Ok();
  return DataLossError(
      Format("{} offset {}: checksum mismatch", path_, offset));
}

bool SortedRun::Fail(uint64_t offset) const {
  uint64_t none = kUndamaged;
  damaged_at_.compare_exchange_strong(none, std::min(offset, bytes()));
  return false;
}

// Each part is loaded only once, so a store that is short of memory does not
// read megabytes for every get.
[[gnu::always_inline]] inline uint64_t SortedRun::Load(uint64_t offset) const {
  const uint64_t part = offset / kHugeReadBytes - sections_at_ / kHugeReadBytes;
  if (part < uses_.size() &&
      uses_[part].load(std::memory_order_relaxed) < kUsesBeforeLoad &&
      uses_[part].fetch_add(1, std::memory_order_relaxed) + 1 ==
          kUsesBeforeLoad) [[unlikely]] {
    LoadPart(offset);
  }
  return offset;
}

// Prefetches the part of the file around `offset`. It leaves out the sections
// from recency_at() on, which ordinary searches do not need.
void SortedRun::LoadPart(uint64_t offset) const {
  const uint64_t part = offset - offset % kHugeReadBytes;
  const uint64_t begin = std::max(part, sections_at_);
  const uint64_t end = std::min(part + kHugeReadBytes, footer_.recency_at());
  if (begin < end) mapping_->Prefetch(begin, end - begin);
}

uint64_t SortedRun::FilterOffset(uint64_t hash) const {
  return Load(footer_.filter_at +
              FilterLine::NumberOf(hash, footer_.filter_lines) *
                  sizeof(FilterLine));
}

uint64_t SortedRun::ShortcutOffset(const HashedKey& key) const {
  const uint64_t number =
      ShortcutLine::NumberOf(key.hash >> 32, shortcut_lines_);
  return Load(footer_.directory_at -
              (shortcut_lines_ - number) * sizeof(ShortcutLine));
}

uint64_t SortedRun::TableOffset(uint64_t leaf) const {
  return footer_.table_at + leaf * sizeof(uint64_t);
}

uint64_t SortedRun::LeafOffset(uint64_t leaf) const {
  const uint64_t offset = LoadLittle64(&bytes_[TableOffset(leaf)]);
  return offset < footer_.directory_at ? offset : TableOffset(leaf);
}

// The table needs no checksum, because a leaf has its own number.
bool SortedRun::ReadLeaf(uint64_t number, Leaf* leaf) const {
  leaf->end = LeafOffset(number);
  leaf->next = 0;
  run_format::Leaf* const stored = leaf;
  return Copy(leaf->end, sizeof(*stored), stored) &&
         (leaf->number == number || Fail(TableOffset(number))) &&
         (leaf->IsValidAt(leaf->end) || Fail(leaf->end));
}

[[gnu::always_inline]] inline bool SortedRun::ReadNode(
    const DirectoryLevel& level, uint64_t number, Node* node) const {
  const uint64_t offset = level.offset + number * sizeof(Node);
  return Copy(offset, sizeof(Node), node) && (node->IsValid() || Fail(offset));
}

bool SortedRun::ReadRecord(Leaf* leaf, size_t slot, RecordBuffer* buffer,
                           KeyRecord* record) const {
  const uint16_t offset = leaf->offsets[slot];
  size_t next = std::exchange(leaf->next, 0);
  if (next == 0 || leaf->offsets[leaf->first] != offset) {
    if (!ReadBlock(leaf->begin + offset, leaf, buffer)) return false;
    for (next = slot; next > 0 && leaf->offsets[next - 1] == offset;) --next;
    leaf->first = next;
  } else if (slot + 1 < next) {
    leaf->block.Rewind();
    next = leaf->first;
  }
  for (; next <= slot; ++next) {
    if (!NextRecord(leaf, record)) return false;
  }
  leaf->next = next;
  record->live_before = (leaf->live_before >> slot & 1) != 0;
  record->layer = this;
  return true;
}

bool SortedRun::ReadAt(uint64_t position, RecordBuffer* buffer,
                       KeyRecord* record) const {
  Leaf leaf;
  if (!ReadLeaf(position / kLeafSlots, &leaf)) return false;
  const size_t slot = std::min<size_t>(position % kLeafSlots, leaf.size - 1);
  return ReadRecord(&leaf, slot, buffer, record);
}

StatusOr<KeyState> SortedRun::OlderChange(uint64_t older_at,
                                          uint64_t number) const {
  run_format::OlderChange change;
  if (!Copy(older_at + number * sizeof(change), sizeof(change), &change)) {
    return damage();
  }
  return KeyState{.id = {Revision(change.main), change.sub},
                  .create_revision = Revision(change.create),
                  .version = change.version,
                  .checksum = change.row_checksum};
}

// --- searching ---

bool SortedRun::Spans(std::string_view key) const {
  return footer_.leaves > 0 && CompareKeys(smallest_, key) <= 0 &&
         CompareKeys(key, largest_) <= 0;
}

// Climbs while the rest of a node is too old, and descends into the first child
// that is not. In reverse, a number wraps around to one beyond the end.
bool SortedRun::FindRecentLeaf(Recency since, bool reverse,
                               uint64_t* number) const {
  if (footer_.recency_at() == footer_.leased_at) return true;
  const uint64_t step = reverse ? UINT64_MAX : 1;
  uint64_t at = *number;  // a child of `level`
  for (size_t level = 0;
       level < levels_.size() && at < levels_[level].children;) {
    const uint64_t parent = at / Node::kFanout;
    const uint64_t below =
        (levels_[level].offset - footer_.directory_at) / sizeof(Node);
    run_format::RecencyNode node;
    if (!Copy(footer_.recency_at() + (below + parent) * sizeof(node),
              sizeof(node), &node)) {
      return false;
    }
    uint64_t child = at % Node::kFanout;
    while (child < Node::kFanout && !node.children[child].Reaches(since)) {
      child += step;
    }
    at = parent * Node::kFanout + child;
    if (child >= Node::kFanout) {
      ++level;
      at = parent + step;
    } else if (level == 0) {
      *number = at;
      return true;
    } else {
      --level;
      at = std::min(at * Node::kFanout + (reverse ? Node::kFanout - 1 : 0),
                    levels_[level].children - 1);
    }
  }
  *number = footer_.leaves;
  return true;
}

bool SortedRun::FindAmongSeparators(std::string_view key,
                                    const DirectoryLevel& level,
                                    const Node& node, size_t* child) const {
  const uint64_t offset = node.heads[0];
  const uint64_t size = node.heads[1];
  std::array<char, Node::kMaxSeparatorBytes + 2> copy;
  if (level.nodes.empty()) {
    if (offset < bytes()) PrefetchLines(&bytes_[Load(offset)], size);
    if (!Copy(offset, size, copy.data())) return false;
    copy[size] = copy[size + 1] = '\0';
  }
  const char* const part =
      level.nodes.empty() ? copy.data() : &level.separators[offset];
  *child = CountSeparators({part + kChecksumBytes, part + size},
                           key.substr(node.common_bytes()));
  return true;
}

// A key that reaches a node is within the node's bounds, so it has their common
// prefix. Only equal heads need a look at a whole key.
[[gnu::always_inline]] inline bool SortedRun::FindChild(std::string_view key,
                                                        size_t level,
                                                        uint64_t* at) const {
  const uint64_t first = *at * Node::kFanout;
  const DirectoryLevel& nodes = levels_[level];
  Node copy;
  if (nodes.nodes.empty() && !ReadNode(nodes, *at, &copy)) return false;
  const Node& node = nodes.nodes.empty() ? copy : nodes.nodes[*at];
  if (node.common_bytes() > key.size()) return Fail(nodes.offset);
  const size_t children =
      std::min<uint64_t>(Node::kFanout, nodes.children - first);
  if (node.has_separators()) {
    size_t child = 0;
    if (!FindAmongSeparators(key, nodes, node, &child)) return false;
    *at = first + child;
    return child < children || Fail(nodes.offset);
  }
  auto [low, high] =
      EqualHeads(node.heads, children - 1, HeadOfKey(key, node.common));
  while (low < high) {
    const size_t child = (low + high + 1) / 2;
    const uint64_t leaf = (first + child) << (Node::kFanoutBits * level);
    RecordBuffer buffer;
    KeyRecord record;
    WarmLeaf(leaf, kBlockWarmBytes);
    if (!ReadAt(leaf * kLeafSlots, &buffer, &record)) return false;
    if (record.key <= key) {
      low = child;
    } else {
      high = child - 1;
    }
  }
  *at = first + low;
  return true;
}

bool SortedRun::FindLeaf(std::string_view key, uint64_t* number) const {
  uint64_t at = 0;
  for (size_t level = levels_.size(); level-- > 0;) {
    if (level == 0) {
      PrefetchLines(&bytes_[Load(levels_[0].offset + at * sizeof(Node))],
                    sizeof(Node));
      PrefetchLines(&bytes_[Load(TableOffset(at * Node::kFanout))],
                    sizeof(Node));
    }
    if (!FindChild(key, level, &at)) return false;
  }
  *number = at;
  return true;
}

bool SortedRun::FindLeaf(std::string_view key, Leaf* leaf) const {
  uint64_t number = 0;
  if (!FindLeaf(key, &number)) return false;
  if (ThreadReadsFromDisk()) RequestLeaf(number, /*reads_now=*/true);
  WarmLeaf(number, 1);  // the records may have a TLB miss of their own
  return ReadLeaf(number, leaf) &&
         (leaf->common <= key.size() || Fail(leaf->end));
}

bool SortedRun::Search(std::string_view key, size_t warm_bytes, Leaf* leaf,
                       Slot* slot, RecordBuffer* buffer,
                       KeyRecord* record) const {
  if (!FindLeaf(key, leaf)) return false;
  auto [low, high] = EqualHeads(leaf->heads, leaf->size, leaf->HeadOf(key));
  if (low < leaf->size) {
    const size_t equal_bytes =
        leaf->offsets[std::max(low + 1, high) - 1] - leaf->offsets[low];
    PrefetchLines(&bytes_[leaf->begin + leaf->offsets[low]],
                  warm_bytes + std::min(equal_bytes, kCursorWarmBytes));
  }
  while (low < high) {
    const size_t middle = (low + high) / 2;
    if (!ReadRecord(leaf, middle, buffer, record)) return false;
    const int order = CompareKeys(record->key, key);
    if (order == 0) {
      *slot = {.number = middle, .equal = true};
      return true;
    }
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  *slot = {.number = low};
  return true;
}

[[gnu::always_inline]] inline StatusOr<bool> SortedRun::MayHave(
    const HashedKey& key) const {
  FilterLine line;
  if (!Copy(FilterOffset(key.hash), sizeof(line), &line)) return damage();
  return line.MayHave(key.hash) && Spans(key.key);
}

[[gnu::always_inline]] inline size_t SortedRun::NextCandidate(
    const HashedKey& key, const Leaf& leaf, size_t from) const {
  const auto [low, high] =
      EqualHeads(leaf.heads, leaf.size, leaf.HeadOf(key.key));
  for (size_t slot = std::max(low, from); slot < high; ++slot) {
    if (leaf.fingerprints[slot] != static_cast<uint8_t>(key.hash)) continue;
    PrefetchLines(
        &bytes_[leaf.begin + leaf.offsets[slot]],
        kBlockWarmBytes + std::min(key.key.size(), kBlockWarmBytes) / 2);
    return slot;
  }
  return leaf.size;
}

[[gnu::always_inline]] inline StatusOr<bool> SortedRun::FindInLeaf(
    const HashedKey& key, Leaf* leaf, size_t slot, RecordBuffer* buffer,
    KeyRecord* record) const {
  for (; slot < leaf->size; slot = NextCandidate(key, *leaf, slot + 1)) {
    if (!ReadRecord(leaf, slot, buffer, record)) return damage();
    if (CompareKeys(record->key, key.key) == 0) return true;
  }
  return false;
}

StatusOr<bool> SortedRun::Find(const HashedKey& key, RecordBuffer* buffer,
                               KeyRecord* record) const {
  ASSIGN_OR_RETURN(const bool likely, MayHave(key));
  if (!likely) return false;
  Leaf leaf;
  if (!FindLeaf(key.key, &leaf)) return damage();
  return FindInLeaf(key, &leaf, NextCandidate(key, leaf, 0), buffer, record);
}

// Each step is taken for all keys, and requests what their next step reads.
Status SortedRun::FindMany(std::span<const HashedKey> keys,
                           const Found& found) const {
  struct Way {
    const HashedKey* key;
    uint64_t at;  // a node, then a leaf, and then a slot
  };
  std::array<Way, kFindKeys> all;
  size_t count = 0;
  bool from_disk = false;
  for (const HashedKey& key : keys) {
    ASSIGN_OR_RETURN(const bool likely, MayHave(key));
    if (!likely) continue;
    all[count++] = {&key, 0};
    from_disk |= ThreadReadsFromDisk();
  }
  const std::span<Way> ways(all.data(), count);
  for (size_t level = levels_.size(); level-- > 0;) {
    for (Way& way : ways) {
      if (!FindChild(way.key->key, level, &way.at)) return damage();
      if (level == 0) {
        PrefetchLines(&bytes_[Load(TableOffset(way.at))], 1);
      } else if (const DirectoryLevel& below = levels_[level - 1];
                 below.nodes.empty()) {
        PrefetchLines(&bytes_[Load(below.offset + way.at * sizeof(Node))],
                      sizeof(Node));
      } else {
        PrefetchLines(&below.nodes[way.at], sizeof(Node));
      }
    }
  }
  for (const Way& way : ways) {
    if (from_disk) RequestLeaf(way.at, /*reads_now=*/false);
    PrefetchLines(&bytes_[LeafOffset(way.at)], sizeof(run_format::Leaf) + 63);
  }
  std::array<Leaf, kFindKeys> leaves;
  for (Leaf* leaf = leaves.data(); Way& way : ways) {
    if (!ReadLeaf(way.at, leaf) ||
        !(leaf->common <= way.key->key.size() || Fail(leaf->end))) {
      return damage();
    }
    way.at = NextCandidate(*way.key, *leaf++, 0);
  }
  RecordBuffer buffer;
  KeyRecord record;
  for (Leaf* leaf = leaves.data(); const Way& way : ways) {
    ASSIGN_OR_RETURN(const bool has,
                     FindInLeaf(*way.key, leaf++, way.at, &buffer, &record));
    if (has) RETURN_IF_ERROR(found(way.key - keys.data(), &record));
  }
  return Status::Ok();
}

StatusOr<bool> SortedRun::Guess(const HashedKey& key, KeyState* put) const {
  if (shortcut_lines_ == 0) return false;
  // The filter spares a missing key the table, which may be on the disk.
  FilterLine filter;
  if (!Copy(FilterOffset(key.hash), sizeof(filter), &filter)) return damage();
  if (!filter.MayHave(key.hash)) return false;
  ShortcutLine line;
  if (!Copy(ShortcutOffset(key), sizeof(line), &line)) return damage();
  return line.Find(key.hash >> 32, summary_.first, put);
}

StatusOr<Layer::Rank> SortedRun::RankOf(std::string_view key) const {
  if (!Spans(key))
    return key < smallest_ ? Rank() : Rank{positions(), summary_.live};
  Leaf leaf;
  Slot slot;
  RecordBuffer buffer;
  KeyRecord record;
  if (!Search(key, 0, &leaf, &slot, &buffer, &record)) return damage();
  const uint64_t below = (uint64_t{1} << slot.number) - 1;
  return Rank{leaf.number * kLeafSlots + slot.number,
              leaf.live_offset + std::popcount(leaf.live & below) -
                  std::popcount(leaf.live_before & below)};
}

uint64_t SortedRun::positions() const { return footer_.leaves * kLeafSlots; }

Status SortedRun::KeyAt(uint64_t position, std::string* key) const {
  RecordBuffer buffer;
  KeyRecord record;
  if (!ReadAt(position, &buffer, &record)) return damage();
  *key = record.key;
  return Status::Ok();
}

Status SortedRun::ForEachLeased(
    const std::function<Status(const KeyRecord&)>& visit) const {
  WalkAhead ahead(mapping_.get(), bytes_, /*reverse=*/false);
  run_format::LeasedSlots leased;
  Leaf leaf;
  RecordBuffer buffer;
  KeyRecord record;
  const uint64_t end = bytes() - sizeof(footer_);
  for (uint64_t at = footer_.leased_at; at < end; at += sizeof(leased)) {
    if (!Copy(at, sizeof(leased), &leased) ||
        !(leased.leaf < footer_.leaves || Fail(at)) ||
        !ReadLeaf(leased.leaf, &leaf)) {
      return damage();
    }
    ahead.At(leaf);
    for (uint32_t slots = leased.slots; slots != 0; slots &= slots - 1) {
      if (!ReadRecord(&leaf, std::countr_zero(slots), &buffer, &record)) {
        return damage();
      }
      RETURN_IF_ERROR(visit(record));
    }
  }
  return Status::Ok();
}

// --- prefetching ---

// A leaf's records begin where the leaf before it ends.
void SortedRun::WarmLeaf(uint64_t number, size_t record_bytes) const {
  PrefetchLines(&bytes_[LeafOffset(number)], sizeof(Leaf));
  const uint64_t begin =
      number == 0 ? 0 : LeafOffset(number - 1) + sizeof(run_format::Leaf);
  if (begin < bytes()) PrefetchLines(&bytes_[begin], record_bytes);
}

// Without this prefetch, a search waits for the disk twice: for the Leaf, and
// for a record. The prefetch is capped, because long histories can make a leaf
// of any size, of which a search needs little.
//
// With `reads_now`, the caller reads the Leaf next, so the Leaf's page is left
// to a page fault. The kernel does not count a wait for a requested page as a
// major fault, and a cold store would otherwise seem to be in memory.
void SortedRun::RequestLeaf(uint64_t number, bool reads_now) const {
  constexpr uint64_t kPageBytes = 4096;
  if (mapping_ == nullptr) return;
  const uint64_t begin =
      number == 0 ? 0 : LeafOffset(number - 1) + sizeof(run_format::Leaf);
  const auto request = [this](uint64_t from, uint64_t to) {
    if (from >= to) return;
    mapping_->Prefetch(from, std::min<uint64_t>(to - from, UINT16_MAX));
  };
  const uint64_t at = LeafOffset(number);
  const uint64_t end = at + sizeof(run_format::Leaf);
  if (!reads_now) return request(begin, end);
  const uint64_t page = at - at % kPageBytes;
  request(begin, page);
  request(page + kPageBytes, end);
}

void SortedRun::WarmFilter(const HashedKey& key) const {
  PrefetchLines(&bytes_[FilterOffset(key.hash)], 1);
}

void SortedRun::WarmGuess(const HashedKey& key) const {
  PrefetchLines(&bytes_[ShortcutOffset(key)], 1);
}

size_t SortedRun::Warm(std::span<HashedKey> keys, bool from_disk) const {
  std::array<std::pair<HashedKey, uint64_t>, kWarmKeys> found;
  size_t count = 0;
  size_t lacking = 0;
  for (const HashedKey key : keys) {
    FilterLine line;  // only a hint, so it is not verified
    std::memcpy(&line, &bytes_[FilterOffset(key.hash)], sizeof(line));
    uint64_t number = 0;
    if (!line.MayHave(key.hash) || !Spans(key.key) ||
        !FindLeaf(key.key, &number)) {
      keys[lacking++] = key;
    } else if (from_disk && mapping_ != nullptr) {
      RequestLeaf(number, /*reads_now=*/false);
    } else {
      PrefetchLines(&bytes_[LeafOffset(number)], sizeof(Leaf));
      found[count++] = {key, number};
    }
  }
  for (const auto& [key, number] : std::span(found).first(count)) {
    Leaf leaf;
    if (!ReadLeaf(number, &leaf)) break;
    for (size_t slot = 0; slot < leaf.size; ++slot) {
      if (leaf.fingerprints[slot] != static_cast<uint8_t>(key.hash)) continue;
      PrefetchLines(&bytes_[leaf.begin + leaf.offsets[slot]], kBlockWarmBytes);
    }
  }
  return lacking;
}

}  // namespace strata::engine
