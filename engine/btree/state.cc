#include "engine/btree/state.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/memory.h"
#include "base/posix/disk_reads.h"
#include "engine/btree/find_many.h"

namespace strata::engine::btree {
namespace {

StatusOr<std::optional<std::string_view>> FindValue(const PageSource& source,
                                                    const Bucket& table,
                                                    std::string_view key) {
  ASSIGN_OR_RETURN(std::optional<Item> item, Find(source, table, key));
  if (!item || item->flags != 0) return std::optional<std::string_view>();
  return std::optional<std::string_view>(item->value);
}

constexpr size_t kKeysTogether = 64;
// The CPU prefetches the rest of a longer row by itself.
constexpr size_t kRowPrefetchBytes = 512;

// The LeafTable, which finds a leaf without reading branch pages, is built
// after a number of searches. A search that reads from the disk counts as this
// many, because it waits for a read that the table would have saved.
constexpr int64_t kColdSearchWeight = 128;

ReadAheadPolicy& ThreadsPolicy() {
  // For each thread, as the kernel's count is. It affects no result.
  thread_local struct {
    ReadAheadPolicy policy;
    uint64_t opened_files = 0;
  } own;
  const uint64_t opened = OpenedFiles();
  if (std::exchange(own.opened_files, opened) != opened) own.policy.Restart();
  return own.policy;
}

bool ParsePut(Table table, std::string_view key, ChangeId* id) {
  bool tombstone = false;
  return table == Table::kKey && ParseRevisionKey(key, id, &tombstone) &&
         !tombstone;
}

// Whether a result of Locate can be read, and is the value of `key`, which
// would precede it on its page. The metas are before every result.
bool IsValueOf(std::string_view key, std::string_view located) {
  return !located.empty() && IsReadable(&located.back()) &&
         std::string_view(located.data() - key.size(), key.size()) == key;
}

}  // namespace

StatusOr<std::unique_ptr<State>> State::Make(
    const PageSource& source, const Meta& meta, const Mark& mark,
    std::shared_ptr<const Mapping> mapping,
    std::shared_ptr<const PageNotes> notes) {
  std::unique_ptr<State> state(
      new State(source, meta, mark, std::move(mapping), std::move(notes)));
  ThreadsPolicy().Restart();
  RETURN_IF_ERROR(state->CheckRoot());
  for (int i = 0; i < kTableCount; ++i) {
    ASSIGN_OR_RETURN(
        state->tables_[i],
        FindBucket(state->verifying_source_, PageId(meta.root.root),
                   TableName(static_cast<Table>(i))));
  }
  return state;
}

StatusOr<std::optional<std::string_view>> StateView::Get(
    Table table, std::string_view key) const {
  return FindValue(state_->verifying_source(), state_->table(table), key);
}

StatusOr<std::optional<std::string_view>> StateView::GetUnverified(
    Table table, std::string_view key) const {
  if (ChangeId id; ParsePut(table, key, &id)) {
    std::string_view value;
    Search({&id, 1}, {&value, 1}, /*may_build=*/false);
    if (IsValueOf(key, value)) return std::optional(value);
  }
  return FindValue(state_->source(), state_->table(table), key);
}

void StateView::GetManyUnverified(Table table,
                                  std::span<const std::string_view> keys,
                                  std::span<std::string_view> values) const {
  for (size_t first = 0; first < keys.size(); first += kKeysTogether) {
    std::array<ChangeId, kKeysTogether> ids;
    std::array<size_t, kKeysTogether> numbers;
    std::array<std::string_view, kKeysTogether> located;
    size_t count = 0;
    for (size_t i = first; i < std::min(first + kKeysTogether, keys.size());
         ++i) {
      if (ParsePut(table, keys[i], &ids[count])) {
        numbers[count++] = i;
      } else if (const auto value = GetUnverified(table, keys[i]); value.ok()) {
        values[i] = value->value_or(values[i]);
      }
    }
    Search(std::span(ids).first(count), std::span(located).first(count),
           /*may_build=*/false);
    for (const std::string_view row : std::span(located).first(count)) {
      PrefetchLines(row.data(), std::min(row.size(), kRowPrefetchBytes));
      if (!row.empty()) PrefetchLines(&row.back(), 1);
    }
    for (size_t i = 0; i < count; ++i) {
      // The caller may not get to use a large value.
      if (located[i].size() <= state_->source().page_size() &&
          IsValueOf(keys[numbers[i]], located[i]))
        values[numbers[i]] = located[i];
    }
  }
}

void StateView::Warm(Table table,
                     std::span<const std::string_view> keys) const {
  std::vector<std::string_view> values(keys.size());
  GetManyUnverified(table, keys, values);
}

std::unique_ptr<View::Iterator> StateView::NewIterator(Table table) const {
  return std::make_unique<Cursor>(&state_->verifying_source(),
                                  &state_->table(table));
}

std::string_view StateView::bytes() const {
  const PageSource& source = state_->source();
  return {source.at(PageId(0)), source.at(source.high_water())};
}

void StateView::Locate(std::span<const ChangeId> puts,
                       std::span<std::string_view> stored) const {
  Search(puts, stored, /*may_build=*/true);
}

void StateView::Search(std::span<const ChangeId> puts,
                       std::span<std::string_view> stored,
                       bool may_build) const {
  ReadAheadPolicy& policy = ThreadsPolicy();
  const auto memory_bytes = [] {
    static const uint64_t bytes = AvailableMemoryBytes();
    return bytes;
  };
  const ReadAhead ahead = policy.Next(puts.size(), StateView::bytes().size(),
                                      ThreadDiskReadBytes, memory_bytes);
  const Bucket& table = state_->table(Table::kKey);
  const LeafTable* const leaves = state_->leaves()->get();
  if (leaves == nullptr && may_build) {
    const int64_t weight = ahead == ReadAhead::kNone ? 1 : kColdSearchWeight;
    state_->leaves()->CountSearches(
        weight * std::ranges::count_if(stored, &std::string_view::empty),
        state_->source(), table, state_->mapping());
  }
  const bool overflow = FindMany(state_->source(), table, puts, stored,
                                 state_->mapping(), ahead, leaves);
  if (ahead != ReadAhead::kNone) policy.NoteOverflow(overflow);
}

}  // namespace strata::engine::btree
