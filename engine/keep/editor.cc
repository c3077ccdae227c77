#include "engine/keep/editor.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace strata::engine::keep {
namespace {

// A read decompresses a whole block, and a version is small only next to its
// key's others. So a block has about 256 tiny versions, 24 of a few KiB, or 48
// large ones, up to 2 MiB.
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

// The number of versions in the first block. It rather ends with a key, because
// a full block that begins with a key's newest version is not written again.
size_t FirstBlockSize(std::span<const Version> versions, size_t total) {
  if (total <= kBlockWeight * 3 / 2) return versions.size();
  const size_t even = total / ((total + kBlockWeight / 2) / kBlockWeight);
  size_t size = 1;
  for (size_t weight = WeightOf(versions[0]); size < versions.size();
       weight += WeightOf(versions[size++])) {
    const bool new_key = versions[size].kv.key != versions[size - 1].kv.key;
    if (weight >= (new_key ? even * 2 / 3 : even)) break;
  }
  return size;
}

constexpr size_t kJournalBlockEntries = 1024;
constexpr size_t kJournalBlockKeyBytes = 64 << 10;
// The work of an item, apart from its bytes.
constexpr size_t kItemWork = 1024;

std::optional<TimeSpan> SummaryOf(std::span<const JournalEntry> entries) {
  std::optional<TimeSpan> summary;
  for (const JournalEntry& entry : entries) {
    if (!Stamp{.micros = entry.micros}.known()) continue;
    const TimeSpan one = TimeSpan::Of(entry.id.main, entry.micros);
    if (!summary) summary = one;
    summary->Extend(one);
  }
  return summary;
}

// Loads the first block from `from` on, if there is one.
template <typename Item>
Status LoadFirst(const View& view, const std::string& from,
                 Block<Item>* block) {
  *block = {};
  return ForEachRow(view, from,
                    [block](auto key, auto value) -> StatusOr<bool> {
                      RETURN_IF_ERROR(block->Load(key, value));
                      return false;
                    });
}

}  // namespace

bool Editor::Accepts(std::string_view key) const {
  return added_.empty() || Precedes(added_.back(), {.kv = {.key = key}});
}

Status Editor::AddVersion(Version version) {
  if (added_.empty() ||
      (!open_.items().empty() && Precedes(open_.items().back(), version))) {
    RETURN_IF_ERROR(MergeAdded());
    RETURN_IF_ERROR(
        LoadFirst(view_, VersionRowKey(version.kv.key, version.begin), &open_));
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
  if (old.empty() ||
      (Precedes(added_.back(), old.front()) && WeightOf(old) >= kBlockWeight)) {
    RETURN_IF_ERROR(PutVersions(added_));
  } else {
    std::vector<Version> merged;
    std::ranges::set_union(added_, old, std::back_inserter(merged), Precedes);
    RETURN_IF_ERROR(Replace(open_, merged));
  }
  added_.clear();
  added_bytes_.Clear();
  return Status::Ok();
}

Status Editor::Replace(const Block<Version>& block,
                       std::span<const Version> items) {
  const Usage& usage = block.usage();
  progress_->AddUsage({usage.owner, -usage.bytes, -usage.versions});
  batch_.Erase(Table::kKept, block.key());
  return PutVersions(items);
}

Status Editor::PutVersions(std::span<const Version> items) {
  while (!items.empty()) {
    const uint64_t owner = policy_.RegionOf(items.front().kv.key).owner;
    std::span<const Version> owned(
        items.begin(), std::ranges::find_if(items, [&](const Version& version) {
          return policy_.RegionOf(version.kv.key).owner != owner;
        }));
    items = items.subspan(owned.size());
    for (size_t weight = WeightOf(owned); !owned.empty();) {
      const auto block = owned.first(FirstBlockSize(owned, weight));
      const std::string key =
          VersionRowKey(block.back().kv.key, block.back().begin);
      ASSIGN_OR_RETURN(const std::string value, encoder_.Encode(block, owner));
      batch_.Put(Table::kKept, key, value);
      progress_->AddUsage(
          {owner, std::ssize(key) + std::ssize(value), std::ssize(block)});
      AddWork(4 * value.size());  // the bytes that compress badly are slow
      weight -= WeightOf(block);
      owned = owned.subspan(block.size());
    }
  }
  return Status::Ok();
}

Status Editor::AppendToJournal(std::vector<JournalEntry> entries) {
  if (entries.empty()) return Status::Ok();
  const std::string last = JournalRowKey(
      kJournalRow, std::exchange(progress_->journal_tail, entries.back().id));
  Block<JournalEntry> tail;
  RETURN_IF_ERROR(LoadFirst(view_, last, &tail));
  if (tail.key() != last) return PutJournal(entries);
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
  return std::move(batch_);
}

}  // namespace strata::engine::keep
