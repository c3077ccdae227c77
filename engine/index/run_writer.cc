#include "engine/index/run_writer.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/crc32c.h"
#include "base/memory.h"
#include "base/wire.h"
#include "engine/index/shortcuts.h"

namespace strata::engine {
namespace {

// With the default piece a write is 2 MiB, the size of a large page.
constexpr uint64_t kPiecesPerWrite = 4;
constexpr size_t kSmallBufferBytes = 64 << 10;
// More older changes end their block, so that a long history needs no memory.
constexpr size_t kMaxWaitingChanges = 32;
// A search on the disk reads a whole leaf. Up to about this size, that takes no
// longer than reading one page.
constexpr size_t kMaxLeafValueBytes = 12 << 10;
// A run in memory is copied to free its spare capacity, unless it is larger.
constexpr size_t kMaxTrimmedBytes = 64 << 20;

// Rounded up to four significant bits, so that the filter can be halved.
uint64_t FilterLinesFor(uint64_t keys) {
  const uint64_t lines = keys / FilterLine::kKeys + 1;
  const uint64_t unit = std::max<uint64_t>(1, std::bit_floor(lines) / 8);
  return (lines + unit - 1) / unit * unit;
}

// Whether two of the keys that bound a node's children have the same head.
bool HasEqualHeads(const std::vector<std::string>& keys, std::string_view bound,
                   size_t common) {
  for (size_t i = 0; i < keys.size(); ++i) {
    const std::string_view next = i + 1 < keys.size() ? keys[i + 1] : bound;
    if (keys[i] != next &&
        HeadOfKey(keys[i], common) == HeadOfKey(next, common))
      return true;
  }
  return false;
}

// Leaves room for the checksum.
std::string EncodeSeparators(const std::vector<std::string>& keys,
                             size_t common) {
  std::string part(run_format::kChecksumBytes, '\0');
  std::string_view previous;
  for (size_t child = 1; child < keys.size(); ++child) {
    const auto key = std::string_view(keys[child]).substr(common);
    const size_t shared = CommonOfKeys(previous, key);
    AppendVarint64(&part, shared);
    AppendVarint64(&part, key.size() - shared);
    part += key.substr(shared);
    previous = key;
  }
  return part;
}

}  // namespace

RunWriter::RunWriter(RunOutput output, uint64_t max_keys,
                     uint16_t complete_bytes)
    : output_(std::move(output)),
      filter_(FilterLinesFor(max_keys)),
      copies_{.sizes = {.complete = complete_bytes}} {}

// --- bytes ---

char* RunWriter::Extend(size_t bytes) {
  pending_ += bytes;
  if (pending_ > buffer_.size()) {
    // Growing by steps would touch three times the fresh memory.
    if (output_.file != nullptr && pending_ > kSmallBufferBytes) {
      buffer_.reserve(output_.piece_bytes * kPiecesPerWrite +
                      kSmallBufferBytes);
    }
    buffer_.resize(pending_ + 4096);
  }
  PrefetchLines(buffer_.data() + std::min(pending_ + 512, buffer_.size()), 192);
  return &buffer_[pending_ - bytes];
}

Status RunWriter::Seal(size_t bytes) {
  char* const part = &buffer_[pending_ - bytes];
  const uint32_t seed = run_format::Seed(output_.id, this->bytes() - bytes);
  StoreLittle32(part, crc32c::Extend(seed, {part + run_format::kChecksumBytes,
                                            part + bytes}));
  return pending_ < output_.piece_bytes * kPiecesPerWrite ? Status::Ok()
                                                          : WritePieces();
}

template <typename Part>
Status RunWriter::Append(const Part& part) {
  std::memcpy(Extend(sizeof(part)), &part, sizeof(part));
  return Seal(sizeof(part));
}

// Aligned writes let the kernel cache and map the file in large pages, which
// saves reads most of their TLB misses.
Status RunWriter::WritePieces() {
  if (output_.file == nullptr) return Status::Ok();
  const size_t bytes =
      pending_ -
      pending_ % std::max<size_t>(1, output_.piece_bytes * kPiecesPerWrite);
  if (bytes == 0) return Status::Ok();
  if (output_.paced) {
    RETURN_IF_ERROR(output_.file->Sync());
  }
  RETURN_IF_ERROR(output_.file->WriteAt(written_, {buffer_.data(), bytes}));
  output_.file->StartWriteback();
  written_ += bytes;
  pending_ -= bytes;
  std::memmove(buffer_.data(), buffer_.data() + bytes, pending_);
  return Status::Ok();
}

// --- leaves ---

Status RunWriter::Add(const KeyRecord& record) {
  if (!block_.Accepts(record)) RETURN_IF_ERROR(EndBlock());
  if (leaf_.size == leaf_.heads.size() || bytes() - leaf_.begin > UINT16_MAX ||
      leaf_value_bytes_ > kMaxLeafValueBytes) {
    RETURN_IF_ERROR(EndLeaf(record.key));
  }
  leaf_value_bytes_ += record.value.size();
  value_bytes_ += record.value.size();
  copies_.sizes.largest = std::max(copies_.sizes.largest,
                                   static_cast<uint16_t>(record.value.size()));
  const size_t slot = leaf_.size++;
  leaf_.offsets[slot] = static_cast<uint16_t>(bytes() - leaf_.begin);
  leaf_.live |= uint32_t{record.live()} << slot;
  leaf_.live_before |= uint32_t{record.live_before} << slot;
  leased_slots_ |= uint32_t{record.lease != LeaseId()} << slot;
  key_offsets_[slot + 1] = keys_.append(record.key).size();
  hashes_[slot] = HashedKey(record.key).hash;
  PrefetchLines(&filter_[FilterLine::NumberOf(hashes_[slot], filter_.size())],
                1);
  if (output_.shortcuts && record.live() &&
      !record.Serves(/*keys_only=*/false)) {
    shortcuts_.push_back({record.newest.id.main, record.newest.id.sub,
                          static_cast<uint32_t>(hashes_[slot] >> 32),
                          record.newest.checksum});
  }

  LayerSummary& summary = footer_.summary;
  summary.AddKey(record.live(), record.live_before);
  summary.changes += record.older + 1;
  summary.first = std::min(summary.first, record.newest.id.main);
  live_ = record.live_before;
  older_left_ = record.older;
  if (older_left_ == 0) {
    NoteChange(record.newest);
  } else {
    newest_ = record.newest;
  }
  block_.Add(record);
  return Status::Ok();
}

void RunWriter::NoteChange(const KeyState& change) {
  const bool was_live = std::exchange(live_, !change.tombstone());
  leaf_recency_.Add(live_ == was_live ? Recency::Changed(change.id.main)
                                      : Recency::Toggled(change.id.main));
}

Status RunWriter::AddOlder(const KeyState& change) {
  NoteChange(change);
  if (--older_left_ == 0) NoteChange(newest_);
  footer_.summary.first = std::min(footer_.summary.first, change.id.main);
  block_older_.push_back({.checksum = 0,
                          .row_checksum = change.checksum,
                          .sub = change.id.sub,
                          .main = change.id.main.value(),
                          .create = change.create_revision.value(),
                          .version = change.version});
  return block_.empty() || block_older_.size() > kMaxWaitingChanges
             ? EndBlock()
             : Status::Ok();
}

Status RunWriter::EndBlock() {
  if (const std::string_view records = block_.bytes(); !records.empty()) {
    const size_t bytes = run_format::kChecksumBytes +
                         VarintSize(records.size()) + records.size();
    records.copy(wire::StoreVarint(Extend(bytes) + run_format::kChecksumBytes,
                                   records.size()),
                 records.size());
    block_.Clear();
    RETURN_IF_ERROR(Seal(bytes));
  }
  for (const auto& change : block_older_) RETURN_IF_ERROR(Append(change));
  block_older_.clear();
  return Status::Ok();
}

std::string_view RunWriter::KeyOfSlot(size_t slot) const {
  return {keys_.data() + key_offsets_[slot],
          keys_.data() + key_offsets_[slot + 1]};
}

Status RunWriter::EndLeaf(std::string_view bound) {
  RETURN_IF_ERROR(EndBlock());
  leaf_.number = static_cast<uint32_t>(table_.size());
  leaf_.common = static_cast<uint32_t>(CommonOfKeys(KeyOfSlot(0), bound));
  leaf_.heads.fill(UINT32_MAX);
  for (size_t slot = 0; slot < leaf_.size; ++slot) {
    leaf_.heads[slot] = leaf_.HeadOf(KeyOfSlot(slot));
    const uint64_t hash = hashes_[slot];
    leaf_.fingerprints[slot] = static_cast<uint8_t>(hash);
    filter_[FilterLine::NumberOf(hash, filter_.size())].Add(hash);
  }
  if (leased_slots_ != 0) leased_.push_back({0, leaf_.number, leased_slots_});
  AddChild(0, std::string(KeyOfSlot(0)));
  table_.push_back(bytes());
  recency_.push_back(std::exchange(leaf_recency_, {}));
  RETURN_IF_ERROR(Append(leaf_));
  leaf_ = {};
  leaf_.begin = bytes();
  leaf_.live_offset = footer_.summary.live;
  leased_slots_ = 0;
  leaf_value_bytes_ = 0;
  keys_.clear();
  return Status::Ok();
}

// --- the sections after the leaves ---

void RunWriter::AddChild(size_t level, std::string first_key) {
  if (level == directory_.size()) directory_.emplace_back();
  if (directory_[level].first_keys.size() == run_format::Node::kFanout) {
    EndNode(level, first_key);
  }
  directory_[level].first_keys.push_back(std::move(first_key));
}

void RunWriter::EndNode(size_t level, std::string_view bound) {
  std::vector<std::string>& keys = directory_[level].first_keys;
  run_format::Node& node = directory_[level].nodes.emplace_back();
  node.common = static_cast<uint32_t>(CommonOfKeys(keys[0], bound));
  node.heads.fill(UINT64_MAX);
  for (size_t child = 1; child < keys.size(); ++child) {
    node.heads[child - 1] = HeadOfKey(keys[child], node.common);
  }
  if (HasEqualHeads(keys, bound, node.common)) {
    const std::string part = EncodeSeparators(keys, node.common);
    if (part.size() <= run_format::Node::kMaxSeparatorBytes) {
      node.common |= run_format::Node::kHasSeparators;
      node.heads = {separators_.size(), part.size()};
      separators_ += part;
    }
  }
  std::string first_key = std::move(keys[0]);
  keys.clear();
  AddChild(level + 1, std::move(first_key));
}

// A merge may have kept far fewer keys than its inputs had.
void RunWriter::ShrinkFilter() {
  while (filter_.size() % 2 == 0 &&
         filter_.size() / 2 * FilterLine::kKeys >= footer_.summary.keys) {
    for (size_t line = 0; line < filter_.size() / 2; ++line) {
      std::ranges::transform(filter_[2 * line].words,
                             filter_[2 * line + 1].words,
                             filter_[line].words.begin(), std::bit_or());
    }
    filter_.resize(filter_.size() / 2);
  }
}

// Each level of recency_ is replaced in place by the one above it.
Status RunWriter::AppendRecency() {
  constexpr size_t kFanout = run_format::Node::kFanout;
  while (recency_.size() > 1) {
    size_t nodes = 0;
    for (size_t first = 0; first < recency_.size(); first += kFanout) {
      run_format::RecencyNode node;
      std::copy_n(&recency_[first], std::min(kFanout, recency_.size() - first),
                  node.children.begin());
      RETURN_IF_ERROR(Append(node));
      Recency all;
      for (const Recency child : node.children) all.Add(child);
      recency_[nodes++] = all;
    }
    recency_.resize(nodes);
  }
  return Status::Ok();
}

void RunWriter::Pad() {
  const size_t padding = run_format::Padded(bytes()) - bytes();
  std::fill_n(Extend(padding), padding, '\0');
}

// Gets of the other keys read the table in vain, so a few keys get none.
Status RunWriter::AppendShortcuts() {
  constexpr size_t kAhead = 16;
  if (shortcuts_.size() <= footer_.summary.keys / 8) return Status::Ok();
  // An even number of lines needs no padding.
  std::vector<ShortcutLine> lines(
      shortcuts_.size() / ShortcutLine::kKeys / 2 * 2 + 2);
  const auto line_of = [&lines](const Shortcut& shortcut) {
    return &lines[ShortcutLine::NumberOf(shortcut.hash, lines.size())];
  };
  for (; !shortcuts_.empty(); shortcuts_.pop_front()) {
    if (shortcuts_.size() > kAhead)
      PrefetchLines(line_of(shortcuts_[kAhead]), 1);
    const Shortcut& next = shortcuts_.front();
    const auto packed =
        ShortcutLine::Pack({next.main, next.sub}, footer_.summary.first);
    if (packed) line_of(next)->Add(next.hash, *packed, next.row_checksum);
  }
  for (const ShortcutLine& line : lines) RETURN_IF_ERROR(Append(line));
  return Status::Ok();
}

Status RunWriter::AppendDirectory(std::string_view last_key) {
  using run_format::Node;
  footer_.directory_at = bytes();
  uint64_t separators_at = bytes();
  size_t levels = 0;
  for (size_t children = table_.size(); children > 1; ++levels) {
    EndNode(levels, last_key);
    children = directory_[levels].nodes.size();
    separators_at += children * sizeof(Node);
  }
  std::vector<std::pair<uint64_t, uint64_t>> parts;
  for (size_t level = 0; level < levels; ++level) {
    for (Node node : directory_[level].nodes) {
      if ((node.common & Node::kHasSeparators) != 0) {
        parts.emplace_back(node.heads[0], node.heads[1]);
        node.heads[0] = separators_at;
        separators_at += node.heads[1];
      }
      RETURN_IF_ERROR(Append(node));
    }
  }
  for (const auto& [offset, size] : parts) {
    separators_.copy(Extend(size), size, offset);
    RETURN_IF_ERROR(Seal(size));
  }
  Pad();
  return Status::Ok();
}

Status RunWriter::AppendSections(std::string_view last_key) {
  Pad();
  RETURN_IF_ERROR(AppendShortcuts());
  RETURN_IF_ERROR(AppendDirectory(last_key));
  ShrinkFilter();
  footer_.filter_at = bytes();
  footer_.filter_lines = filter_.size();
  for (const FilterLine& line : filter_) RETURN_IF_ERROR(Append(line));
  copies_.sizes.kibibytes =
      static_cast<uint32_t>(std::min<uint64_t>(value_bytes_ >> 10, UINT32_MAX));
  RETURN_IF_ERROR(Append(copies_));
  footer_.table_at = bytes();
  footer_.leaves = table_.size();
  for (const uint64_t offset : table_) {
    StoreLittle64(Extend(sizeof(offset)), offset);
    RETURN_IF_ERROR(WritePieces());
  }
  RETURN_IF_ERROR(AppendRecency());
  footer_.leased_at = bytes();
  for (const auto& slots : leased_) RETURN_IF_ERROR(Append(slots));
  return Append(footer_);
}

StatusOr<SortedRun::Pointer> RunWriter::Finish(Revision last) {
  footer_.id = output_.id;
  footer_.summary.last = last;
  const std::string last_key(leaf_.size > 0 ? KeyOfSlot(leaf_.size - 1) : "");
  if (leaf_.size > 0) RETURN_IF_ERROR(EndLeaf(last_key));
  RETURN_IF_ERROR(AppendSections(last_key));
  buffer_.resize(pending_);
  if (output_.file == nullptr) {
    if (pending_ <= kMaxTrimmedBytes) buffer_.shrink_to_fit();
    return SortedRun::InMemory(std::move(buffer_), output_.id);
  }
  if (pending_ > 0) RETURN_IF_ERROR(output_.file->WriteAt(written_, buffer_));
  RETURN_IF_ERROR(output_.file->Sync());
  return SortedRun::Open(output_.file.get(), output_.id, output_.residence);
}

}  // namespace strata::engine
