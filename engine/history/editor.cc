#include "engine/history/editor.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace strata::engine::keep {
namespace {

// A read decompresses a whole block, which favors small blocks. But a version
// compresses well only next to other versions of its key, which favors large
// ones. As a compromise, WeightOf gives each version a weight that depends on
// its size, and a block is filled up to this total. That is about 256 tiny
// versions, 24 versions of a few KiB, or 48 large ones, up to 2 MiB.
constexpr size_t kBlockWeight = 24 << 10;

size_t WeightOf(const Version& version) {
  const size_t bytes =
      version.kv.key.size() + version.kv.value.size() + version.stamp.by.size();
  return bytes <= 8 << 10 ? std::clamp<size_t>(bytes, 96, 1024)
                          : std::max<size_t>(512, bytes / 85);
}

size_t WeightOf(std::span<const Version> versions) {
  size_t weight = 0;
  for (const Version& version : versions) weight += WeightOf(version);
  return weight;
}

// A row of this size is quick to read. A larger row is halved between two keys
// if the halves together take at most a tenth more space. That is the case for
// unrelated texts, but not for keys whose values resemble each other, such as
// pods.
constexpr size_t kQuickRowBytes = 1500;
constexpr size_t kHalvingTenths = 11;
constexpr int kBlocksPerTrial = 128;
constexpr size_t kLargeRowBytes = 32 << 10;

size_t BytesOf(std::span<const Version> versions) {
  size_t bytes = 0;
  for (const Version& version : versions)
    bytes += version.kv.key.size() + version.kv.value.size();
  return bytes;
}

// Returns the leading versions that have the same key as the first one. It
// stops once their sizes, as WeightOf counts them, reach `weight_max`.
std::span<const Version> FirstOfKey(std::span<const Version> versions,
                                    size_t weight_max) {
  size_t size = 0;
  for (size_t weight = 0; size < versions.size() && weight < weight_max &&
                          versions[size].kv.key == versions[0].kv.key;
       ++size) {
    weight += WeightOf(versions[size]);
  }
  return versions.first(size);
}

// Returns a size close to `part` that divides `total` evenly, so that the last
// block is not tiny.
size_t EvenShare(size_t total, size_t part) {
  return total / std::max<size_t>((total + part / 2) / part, 1);
}

// Returns the versions for the first block. A key with many versions gets
// blocks of its own. Otherwise the block has all versions of several keys, and
// its size is about `shared`, as WeightOf counts it. So a listing reads one
// block for each key, and a full block of one key is never rewritten when that
// key gets new versions.
std::span<const Version> FirstBlock(std::span<const Version> versions,
                                    size_t shared) {
  size_t size = 0;
  for (size_t weight = 0; size < versions.size() && weight < shared;) {
    const auto next = FirstOfKey(versions.subspan(size), 4 * kBlockWeight);
    const size_t more = WeightOf(next);
    if (more >= kBlockWeight / 2) {
      if (size > 0) break;
      return FirstOfKey(next, EvenShare(more, kBlockWeight));
    }
    if (size > 0 && weight + more / 2 > shared) break;
    size += next.size();
    weight += more;
  }
  return versions.first(size);
}

constexpr size_t kJournalBlockEntries = 256;
constexpr size_t kJournalBlockKeyBytes = 64 << 10;
// What each version counts toward a commit's limit of work (Editor::AddWork),
// in addition to its bytes.
constexpr size_t kItemWork = 1024;

std::optional<SummaryRow> SummaryOf(std::span<const JournalEntry> entries) {
  std::optional<SummaryRow> summary;
  for (const JournalEntry& entry : entries) {
    if (!Stamp{.micros = entry.micros}.known()) continue;
    const TimeSpan one = TimeSpan::Of(entry.id.main, entry.micros);
    if (!summary) summary = {one};
    summary->Extend(one);
    summary->Add(entry.writer);
  }
  return summary;
}

void AddEpochs(std::span<const JournalEntry> entries, Progress* progress) {
  Epoch epoch = {.born = kNever};
  // A revision that the last call has begun stays in its epoch.
  if (std::vector<Epoch>& all = progress->epochs;
      !all.empty() && all.back().until == entries.front().id.main) {
    epoch = all.back();
    all.pop_back();
  }
  for (const JournalEntry& entry : entries) {
    if (std::cmp_greater_equal(epoch.changes, kJournalBlockEntries) &&
        entry.id.main != epoch.until)
      progress->AddEpoch(std::exchange(epoch, {.born = kNever}));
    epoch = {entry.id.main, std::min(epoch.born, entry.created),
             epoch.changes + 1};
  }
  progress->AddEpoch(epoch);
}

// Loads the first block at or after the row key `from`. Leaves `block` empty if
// the same run has none.
template <typename Item>
Status LoadFirst(const View& view, const std::string& from,
                 Block<Item>* block) {
  *block = {};
  return ForEachRow(view, from, [&](auto key, auto value) -> StatusOr<bool> {
    if (RunOf(key) != RunOf(from)) return false;
    RETURN_IF_ERROR(block->Load(key, value));
    return false;
  });
}

}  // namespace

bool Editor::Accepts(std::string_view key) const {
  return added_.empty() || Precedes(added_.back(), {.kv = {.key = key}});
}

Status Editor::AddVersion(uint64_t run, Version version) {
  run_ = run;
  if (added_.empty() ||
      (!open_.items().empty() && Precedes(open_.items().back(), version))) {
    RETURN_IF_ERROR(MergeAdded());
    RETURN_IF_ERROR(LoadFirst(
        view_, VersionRowKey(run, version.kv.key, version.begin), &open_));
    AddWork(open_.plain_bytes());
  }
  for (std::string_view* bytes :
       {&version.kv.key, &version.kv.value, &version.stamp.user,
        &version.stamp.by, &version.delete_stamp.user,
        &version.delete_stamp.by}) {
    *bytes = added_bytes_.Copy(*bytes);
    AddWork(bytes->size());
  }
  AddWork(kItemWork);
  added_.push_back(version);
  return Status::Ok();
}

Status Editor::MergeAdded() {
  if (added_.empty()) return Status::Ok();
  const std::vector<Version>& old = open_.items();
  // New versions that all precede a nearly full block get a block of their own.
  // Otherwise the old block is rewritten, which also drops those of its
  // versions that are too old to be read.
  if (old.empty() || (Precedes(added_.back(), old.front()) &&
                      WeightOf(old) >= kBlockWeight * 3 / 4)) {
    RETURN_IF_ERROR(PutVersions(run_, added_));
  } else {
    std::vector<Version> merged;
    merged.reserve(added_.size() + old.size());
    std::ranges::set_union(added_, old, std::back_inserter(merged), Precedes);
    std::erase_if(merged, [this](const Version& version) {
      return version.end.main <= policy_.FloorOf(version.kv.key, compacted_);
    });
    RETURN_IF_ERROR(Replace(open_, merged));
  }
  added_.clear();
  added_bytes_.Clear();
  return Status::Ok();
}

Status Editor::Replace(const Block<Version>& block,
                       std::span<const Version> items) {
  progress_->RemoveBlock(RunOf(block.key()), block.usage());
  batch_.Erase(Table::kKept, block.key());
  return PutVersions(RunOf(block.key()), items);
}

Status Editor::PutVersions(uint64_t run, std::span<const Version> items) {
  while (!items.empty()) {
    // A block has the versions of only one rule, so that its size counts toward
    // one budget.
    const uint64_t owner = policy_.RegionOf(items.front().kv.key).owner;
    std::span<const Version> owned(
        items.begin(), std::ranges::find_if(items, [&](const Version& version) {
          return policy_.RegionOf(version.kv.key).owner != owner;
        }));
    items = items.subspan(owned.size());
    for (size_t weight = WeightOf(owned); !owned.empty();) {
      if (std::exchange(tried_owner_, owner) != owner) trusted_blocks_ = 0;
      if (trusted_blocks_ == 0) shared_weight_ = kBlockWeight;
      const auto block = FirstBlock(owned, EvenShare(weight, shared_weight_));
      ASSIGN_OR_RETURN(const std::string value, encoder_.Encode(block, owner));
      RETURN_IF_ERROR(PutOrHalve(run, owner, block, value));
      weight -= WeightOf(block);
      owned = owned.subspan(block.size());
    }
  }
  return Status::Ok();
}

Status Editor::PutOrHalve(uint64_t run, uint64_t owner,
                          std::span<const Version> items,
                          const std::string& value) {
  // The compressed size counts as work too, because bytes that compress badly
  // take the most CPU time.
  AddWork(4 * value.size());
  if (trusted_blocks_ > 0) {
    --trusted_blocks_;
  } else if (value.size() > kQuickRowBytes &&
             items.front().kv.key != items.back().kv.key) {
    const size_t half = WeightOf(items) / 2;
    const auto front = FirstBlock(items, half);
    const auto back = items.subspan(front.size());
    ASSIGN_OR_RETURN(const std::string first, encoder_.Encode(front, owner));
    ASSIGN_OR_RETURN(const std::string second, encoder_.Encode(back, owner));
    const bool halves =
        10 * (first.size() + second.size()) <= kHalvingTenths * value.size();
    if (halves) {
      shared_weight_ = half;
      RETURN_IF_ERROR(PutOrHalve(run, owner, front, first));
      RETURN_IF_ERROR(PutOrHalve(run, owner, back, second));
    }
    trusted_blocks_ = kBlocksPerTrial;
    if (halves) return Status::Ok();
  }
  ASSIGN_OR_RETURN(const size_t count, VersionsPerRow(items, value.size()));
  if (count == items.size()) return PutRow(run, items.back(), value);
  while (!items.empty()) {
    const auto part = items.first(std::min(count, items.size()));
    ASSIGN_OR_RETURN(const std::string row, encoder_.Encode(part, owner));
    RETURN_IF_ERROR(PutRow(run, part.back(), row));
    items = items.subspan(part.size());
  }
  return Status::Ok();
}

// A large row needs adjacent free pages, which a full disk may not have. So
// versions that have few bytes in common are stored in small rows. That takes
// hardly more space, and when they age out, whole rows can be erased without
// rewriting any.
StatusOr<size_t> Editor::VersionsPerRow(std::span<const Version> items,
                                        size_t encoded_bytes) {
  for (size_t count =
           std::max<size_t>(items.size() * kLargeRowBytes / encoded_bytes, 1);
       2 * count <= items.size(); count *= 2) {
    const auto part = items.first(count);
    ASSIGN_OR_RETURN(const std::string row, encoder_.Encode(part, /*owner=*/0));
    if (10 * row.size() * BytesOf(items) <=
        kHalvingTenths * encoded_bytes * BytesOf(part))
      return count;
  }
  return items.size();
}

Status Editor::PutRow(uint64_t run, const Version& last,
                      const std::string& value) {
  const std::string key = VersionRowKey(run, last.kv.key, last.begin);
  ASSIGN_OR_RETURN(const auto row, DecodeRow<VersionsRow>(key, value));
  batch_.Put(Table::kKept, key, value);
  progress_->AddBlock(run, row, std::ssize(key) + std::ssize(value));
  return Status::Ok();
}

Status Editor::AppendToJournal(std::vector<JournalEntry> entries) {
  if (entries.empty()) return Status::Ok();
  AddEpochs(entries, progress_);
  const std::string last = JournalRowKey(
      kJournalRow, std::exchange(progress_->journal_tail, entries.back().id));
  // The journal's last block is filled up first, so that small saves leave no
  // tiny blocks.
  Block<JournalEntry> tail;
  RETURN_IF_ERROR(LoadFirst(view_, last, &tail));
  if (tail.key() != last || tail.items().size() >= kJournalBlockEntries)
    return PutJournal(entries);
  entries.insert(entries.begin(), tail.items().begin(), tail.items().end());
  return Replace(tail, entries);
}

Status Editor::Replace(const Block<JournalEntry>& block,
                       std::span<const JournalEntry> items) {
  progress_->other_bytes -= block.usage().bytes;
  batch_.Erase(Table::kKept, block.key());
  batch_.Erase(Table::kKept, kSummaryRow + block.key().substr(1));
  return PutJournal(items);
}

Status Editor::PutJournal(std::span<const JournalEntry> items) {
  while (!items.empty()) {
    size_t size = 0;
    for (size_t bytes = 0;
         size < std::min(items.size(), kJournalBlockEntries) &&
         bytes < kJournalBlockKeyBytes;
         ++size) {
      bytes += items[size].key.size();
    }
    const std::string key = JournalRowKey(kJournalRow, items[size - 1].id);
    ASSIGN_OR_RETURN(const std::string value,
                     encoder_.Encode(items.first(size)));
    batch_.Put(Table::kKept, key, value);
    progress_->other_bytes += std::ssize(key) + std::ssize(value);
    if (const auto summary = SummaryOf(items.first(size))) {
      batch_.Put(Table::kKept, kSummaryRow + key.substr(1),
                 EncodeRow(*summary));
    }
    items = items.subspan(size);
  }
  return Status::Ok();
}

void Editor::PutMark(const Mark& mark) {
  const std::string key = RowKeyOf(kMarkRow, mark.key);
  const std::string value = EncodeRow(mark);
  batch_.Put(Table::kKept, key, value);
  progress_->other_bytes += std::ssize(key) + std::ssize(value);
}

void Editor::EraseMark(std::string_view key, std::string_view value) {
  batch_.Erase(Table::kKept, key);
  progress_->other_bytes -= std::ssize(key) + std::ssize(value);
}

StatusOr<Batch> Editor::Finish() {
  RETURN_IF_ERROR(MergeAdded());
  return std::exchange(batch_, {});
}

}  // namespace strata::engine::keep
